# SPDX-License-Identifier: MIT
# The functions of decree/node.h, log.h and broadcast.h.
api_needs = [host_dep, broadcast_dep, log_dep]
api_lib = static_library('api',
  'broadcast.c', 'log.c', 'log_board.c', 'log_subscription.c', 'machines.c', 'member_forms.c',
  'node.c', 'node_members.c', 'open_released.c', 'open_shorter.c',
  dependencies: api_needs, kwargs: cold_rules)
node_dep = declare_dependency(link_with: api_lib, include_directories: include_directories('.'), dependencies: api_needs)
