# SPDX-License-Identifier: MIT
# The start of a member, for the host and for the simulator. It reaches files only through the journal.
start_needs = [engine_dep, journal_dep]
start_sources = ['owner_plan.c', 'replica_plan.c', 'start.c', 'start_plan.c', 'start_refusal.c']
start_sources = not with_units ? files(start_sources) : custom_target(command: [write_units, start_sources],
  output: run_command(units, ' '.join(start_sources), check: true).stdout().split())
start_lib = static_library('start', start_sources,
  dependencies: start_needs, kwargs: library_rules)
start_dep = declare_dependency(link_with: start_lib, include_directories: include_directories('.'), dependencies: start_needs)
