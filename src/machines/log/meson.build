# SPDX-License-Identifier: MIT
# The ordered log as a state machine: pure.
log_sources = ['log_command.c', 'log_items.c', 'log_state.c', 'ordered_log.c']
log_sources = not with_units ? files(log_sources) : custom_target(command: [write_units, log_sources],
  output: run_command(units, ' '.join(log_sources), check: true).stdout().split())
log_lib = static_library('log', log_sources,
  include_directories: [public_inc, include_directories('.')], dependencies: base_dep, kwargs: library_rules)
log_dep = declare_dependency(link_with: log_lib, include_directories: [public_inc, include_directories('.')],
  dependencies: base_dep)
