# SPDX-License-Identifier: MIT
# Total order broadcast on the log: pure.
broadcast_sources = ['envelope.c', 'holdback.c', 'holdback_state.c', 'sender.c']
broadcast_lib = static_library('broadcast', run_command(units, ' '.join(broadcast_sources), check: true).stdout().split('\n'),
  include_directories: [public_inc, include_directories('.')], dependencies: base_dep, kwargs: library_rules)
broadcast_dep = declare_dependency(link_with: broadcast_lib, include_directories: [public_inc, include_directories('.')],
  dependencies: base_dep)
