# SPDX-License-Identifier: MIT
# The functions of decree/node.h, member.h, groups.h, storage.h, log.h and broadcast.h.
api_subfolders = include_directories('.', 'admin', 'storage')
api_needs = [host_dep, features_api_needs, broadcast_dep, log_dep]
api_sources = [
  'broadcast.c', 'log.c', 'log_board.c', 'machines.c', 'member_forms.c', 'node.c', 'node_export.c', 'node_files.c',
  'node_members.c', 'node_recover.c', 'node_wait.c',
  'admin/admin_job.c', 'admin/admin_port.c', 'admin/admin_wire.c', 'admin/metrics_node.c', 'admin/metrics_text.c',
  'storage/power_disk.c', 'storage/storage_check.c', 'storage/storage_fs.c',
]
api_sources = not with_units ? files(api_sources) : custom_target(command: [write_units, api_sources],
  output: run_command(units, ' '.join(api_sources), check: true).stdout().split())
api_lib = static_library('api', api_sources,
  'node_watch.c', # a test replaces one of its functions, which the linker cannot do within a unit
  features_api, include_directories: api_subfolders, dependencies: api_needs, kwargs: cold_rules)
node_dep = declare_dependency(link_with: api_lib, include_directories: api_subfolders, dependencies: api_needs)
