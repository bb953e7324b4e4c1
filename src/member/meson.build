# SPDX-License-Identifier: MIT
# The member without I/O, for the host and for the simulator. It knows the ports alone.
engine_inc = include_directories('engine', 'roster')
engine_lib = static_library('engine',
  'engine/engine.c', 'engine/engine_checkpoint.c', 'engine/engine_loader.c', 'engine/engine_open.c', 'engine/engine_registers.c', 'engine/engine_transfer.c', 'engine/lsn_map.c',
  'engine/engine_catch_up.c', 'engine/engine_change.c', 'engine/engine_follow.c', 'engine/engine_greet.c', 'engine/engine_marks.c', 'engine/engine_members.c', 'engine/engine_peers.c',
  'engine/engine_repair.c', 'engine/engine_steward.c', 'engine/engine_survey.c', 'engine/engine_votes.c', 'engine/salvaged_votes.c',
  'engine/engine_abilities.c', 'engine/engine_compare.c', 'engine/engine_scrub.c', 'engine/engine_verdict.c', 'roster/samples.c',
  'roster/cluster_spec.c', 'roster/greeting.c', 'roster/lineage.c', 'roster/roster.c', 'roster/roster_bytes.c', 'roster/roster_change.c', 'roster/roster_move.c', 'roster/standing.c',
  include_directories: [public_inc, engine_inc],
  dependencies: [base_dep, paxos_dep, register_dep, port_dep], kwargs: library_rules)
engine_dep = declare_dependency(link_with: engine_lib, include_directories: [public_inc, engine_inc],
  dependencies: [base_dep, paxos_dep, register_dep, port_dep])
