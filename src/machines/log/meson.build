# SPDX-License-Identifier: MIT
# The ordered log as a state machine: pure.
log_lib = static_library('log', 'log_command.c', 'log_items.c', 'log_state.c', 'ordered_log.c',
  include_directories: [public_inc, include_directories('.')], dependencies: base_dep, kwargs: library_rules)
log_dep = declare_dependency(link_with: log_lib, include_directories: [public_inc, include_directories('.')],
  dependencies: base_dep)
