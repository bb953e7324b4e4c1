# SPDX-License-Identifier: MIT
# The commands of decree's predecessors: basic-paxos, paxoskv, the chat log and spaxos.
features_services_rooms += include_directories('service')
features_services += files(
  'service/paxoskv_service.c')
features_cmd_rooms += include_directories('chat', 'log', 'synod')
features_cmd += files('synod/origins_program.c',
  'chat/chat_log.c', 'chat/cmd_master.c', 'chat/cmd_process.c', 'chat/cmd_stopall.c', 'chat/master.c', 'chat/master_child.c',
  'chat/master_script.c', 'chat/process_server.c',
  'log/cmd_log.c', 'log/log_config.c', 'log/log_tls.c',
  'synod/cmd_synod.c', 'synod/synod_arguments.c', 'synod/synod_get.c', 'synod/synod_json.c', 'synod/synod_lines.c',
  'synod/synod_text.c', 'synod/synod_warnings.c')

synod_host_lib = static_library('synod_host', 'threads/synod_host.c', 'threads/synod_journal.c', 'threads/synod_spec.c',
  dependencies: host_dep, kwargs: cold_rules)
synod_host_dep = declare_dependency(link_with: synod_host_lib, include_directories: 'threads', dependencies: host_dep)
features_cmd_needs += synod_host_dep
