# SPDX-License-Identifier: MIT
version_header = configure_file(input: 'version.h.in', output: 'version.h',
  configuration: {'DECREE_VERSION': meson.project_version()})
cmd_subfolders = [include_directories('.', 'auth', 'cert', 'check', 'children', 'completions', 'demo', 'embedded', 'folder', 'keys', 'lab', 'lease',
  'maintenance', 'members', 'mirror', 'options', 'print', 'registers', 'serve', 'sim', 'text', 'watch'), features_cmd_subfolders]
cmd_sources = [
  'advice.c', 'command_feature.c', 'command_hints.c', 'commands.c', 'exit_status.c',
  'auth/auth_part.c', 'auth/auth_print.c', 'auth/cmd_auth.c', 'auth/cmd_role.c', 'auth/cmd_user.c', 'auth/new_password.c',
  'cert/cert_subject.c',
  'cert/cert_store.c', 'cert/cmd_cert.c',
  'check/check_tally.c', 'check/cmd_check.c',
  'children/pid_file.c', 'children/run_folder.c',
  'completions/cmd_completion.c', 'completions/completion_words.c',
  'demo/cmd_demo.c', 'demo/demo_cluster.c', 'demo/demo_load.c',
  'embedded/embedded_backend.c', 'embedded/embedded_link.c',
  'folder/base_file.c', 'folder/base_store.c', 'folder/etcd_file.c', 'folder/etcd_folder.c', 'folder/etcd_snapshot.c',
  'folder/file_store.c', 'folder/folder_layout.c', 'folder/folder_remains.c', 'folder/folder_salvage.c',
  'folder/given_snapshot.c', 'folder/lost_commands.c', 'folder/recovery_trial.c', 'folder/snapshot_extras.c',
  'folder/snapshot_target.c',
  'keys/cmd_compact.c', 'keys/cmd_del.c', 'keys/cmd_get.c', 'keys/cmd_put.c', 'keys/cmd_txn.c', 'keys/key_request.c',
  'lease/cmd_elect.c', 'lease/cmd_lease.c', 'lease/cmd_lock.c', 'lease/lock_job.c', 'lease/lock_session.c',
  'maintenance/cmd_alarm.c', 'maintenance/cmd_defrag.c', 'maintenance/cmd_endpoint.c', 'maintenance/cmd_hash.c',
  'maintenance/cmd_move_leader.c', 'maintenance/cmd_snapshot.c', 'maintenance/cmd_status.c', 'maintenance/endpoint_health.c',
  'maintenance/etcdutl.c', 'maintenance/snapshot_convert.c',
  'maintenance/snapshot_restore.c', 'maintenance/snapshot_save.c',
  'maintenance/snapshot_status.c',
  'members/cmd_member.c', 'members/cmd_recover.c', 'members/member_etcd.c', 'members/member_hints.c',
  'members/member_plan.c', 'members/member_print.c', 'members/member_report.c',
  'mirror/cmd_make_mirror.c',
  'options/busy_port.c', 'options/client_access.c', 'options/client_connection.c', 'options/client_hints.c',
  'options/client_options.c', 'options/client_task.c', 'options/command_line.c', 'options/command_words.c', 'options/duration.c',
  'options/each_endpoint.c', 'options/etcdctl_name.c', 'options/go_flags.c', 'options/input.c', 'options/line_words.c',
  'options/password_input.c', 'options/range_arguments.c', 'options/user_program.c',
  'print/go_quote.c', 'print/message_fields.c', 'print/message_json.c', 'print/output.c', 'print/output_finish.c',
  'print/progress.c', 'print/screen.c', 'print/short_text.c', 'print/table.c',
  'registers/cmd_register.c',
  'serve/cmd_serve.c', 'serve/data_folder.c', 'serve/etcd_config_file.c', 'serve/etcd_lines.c', 'serve/etcd_urls.c',
  'serve/flag_rows.c', 'serve/log_file.c', 'serve/log_outputs.c', 'serve/replica_markers.c', 'serve/replica_start.c',
  'serve/forced_start.c', 'serve/open_ports.c', 'serve/serve_arguments.c', 'serve/serve_flags.c', 'serve/serve_security.c',
  'serve/serve_settings.c', 'serve/serve_slips.c', 'serve/shared_flags.c', 'serve/tls_flags.c',
  'text/environment.c', 'text/text_file.c', 'text/text_lines.c', 'text/text_lookalike.c', 'text/text_number.c',
  'watch/cmd_watch.c',
]
cmd_sim_sources = [
  'sim/cmd_sim.c', 'sim/finding.c', 'sim/sim_proto_wire.c', 'sim/soak.c',
  'sim/soak_plan.c', 'sim/soak_worker.c',
]
cmd_sources += has['simulator'] ? cmd_sim_sources : []
cmd_sources += has['lab'] ? 'lab/cmd_lab.c' : []
cmd_sim_dep = has['simulator'] ? sim_etcd_dep : sim_etcd_dep.partial_dependency(kwargs: only_headers)
cmd_dependencies = [client_dep, server_dep, cmd_sim_dep, journal_dep, jansson_dep, yaml_dep, thread_dep, argp_dep, features_cmd_needs,
  meson.get_compiler('c').find_library('m', required: false)]

# All but main() and the pages is a library, so that the tests can have it too.
cmd_sources = not with_units ? files(cmd_sources) : custom_target(command: [write_units, cmd_sources],
  output: run_command(units, ' '.join(cmd_sources), check: true).stdout().split())
cmd_lib = static_library('cmd', cmd_sources,
  features_cmd, version_header, include_directories: cmd_subfolders, dependencies: cmd_dependencies, c_args: cmd_args)
no_pages_lib = static_library('no_pages', no_pages_c, dependencies: server_dep)
cmd_dep = declare_dependency(link_with: [cmd_lib, no_pages_lib], include_directories: cmd_subfolders, dependencies: cmd_dependencies)
cmd_main = files('main.c')
