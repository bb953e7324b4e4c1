# SPDX-License-Identifier: MIT
# Total order broadcast on the log: pure.
broadcast_sources = ['envelope.c', 'holdback.c', 'holdback_state.c', 'sender.c']
broadcast_sources = not with_units ? files(broadcast_sources) : custom_target(command: [write_units, broadcast_sources],
  output: run_command(units, ' '.join(broadcast_sources), check: true).stdout().split())
broadcast_lib = static_library('broadcast', broadcast_sources,
  include_directories: [public_inc, include_directories('.')], dependencies: base_dep, kwargs: library_rules)
broadcast_dep = declare_dependency(link_with: broadcast_lib, include_directories: [public_inc, include_directories('.')],
  dependencies: base_dep)
