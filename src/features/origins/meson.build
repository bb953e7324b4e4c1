# SPDX-License-Identifier: MIT
# The commands of decree's predecessors: basic-paxos, paxoskv, the chat log and spaxos.
features_services_subfolders += include_directories('service')
features_services += ['origins/service/paxoskv_service.c']
features_cmd_subfolders += include_directories('chat', 'log', 'synod')
features_cmd += [
  'origins/chat/chat_log.c', 'origins/chat/cmd_master.c', 'origins/chat/cmd_process.c', 'origins/chat/cmd_stopall.c',
  'origins/chat/master.c', 'origins/chat/master_child.c', 'origins/chat/master_script.c', 'origins/chat/process_server.c',
  'origins/log/cmd_log.c', 'origins/log/log_config.c', 'origins/log/log_tls.c',
  'origins/synod/cmd_synod.c', 'origins/synod/origins_program.c', 'origins/synod/synod_arguments.c',
  'origins/synod/synod_get.c', 'origins/synod/synod_json.c', 'origins/synod/synod_lines.c', 'origins/synod/synod_text.c',
  'origins/synod/synod_warnings.c',
]

synod_host_sources = ['threads/synod_host.c', 'threads/synod_journal.c', 'threads/synod_spec.c']
synod_host_sources = not with_units ? files(synod_host_sources) : custom_target(command: [write_units, synod_host_sources],
  output: run_command(units, ' '.join(synod_host_sources), check: true).stdout().split())
synod_host_lib = static_library('synod_host', synod_host_sources,
  dependencies: host_dep, build_by_default: has['origins'], kwargs: cold_rules)
synod_host_dep = declare_dependency(link_with: synod_host_lib, include_directories: 'threads', dependencies: host_dep)
features_cmd_needs += has['origins'] ? synod_host_dep : synod_host_dep.partial_dependency(kwargs: only_headers)
