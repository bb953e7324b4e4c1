# SPDX-License-Identifier: MIT
# The functions of decree/node.h, member.h, groups.h, storage.h, log.h and broadcast.h.
api_rooms = include_directories('.', 'storage')
api_needs = [host_dep, features_api_needs, broadcast_dep, log_dep]
api_lib = static_library('api',
  'broadcast.c', 'log.c', 'log_board.c', 'log_subscription.c', 'machines.c', 'member_forms.c',
  'node.c', 'node_members.c', 'open_released.c', 'open_shorter.c',
  'node_files.c', 'node_orders.c', 'node_recover.c', 'node_wait.c', 'node_watch.c',
  'storage/power_disk.c', 'storage/storage_check.c', 'storage/storage_fs.c',
  features_api,
  include_directories: api_rooms, dependencies: api_needs, kwargs: cold_rules)
node_dep = declare_dependency(link_with: api_lib, include_directories: api_rooms, dependencies: api_needs)
