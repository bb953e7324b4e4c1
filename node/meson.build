# SPDX-License-Identifier: MIT
# Two libraries: the engine, which knows ports alone, for the host and for the simulator; and the host with libuv.
engine_inc = include_directories('engine', 'roster')
engine_lib = static_library('engine',
  'engine/engine.c', 'engine/engine_checkpoint.c', 'engine/engine_loader.c', 'engine/engine_open.c', 'engine/engine_registers.c', 'engine/engine_transfer.c', 'engine/lsn_map.c',
  'engine/engine_catch_up.c', 'engine/engine_change.c', 'engine/engine_follow.c', 'engine/engine_greet.c', 'engine/engine_marks.c', 'engine/engine_members.c', 'engine/engine_peers.c',
  'engine/engine_repair.c', 'engine/engine_steward.c', 'engine/engine_survey.c', 'engine/engine_votes.c', 'engine/salvaged_votes.c',
  'engine/engine_abilities.c', 'engine/engine_compare.c', 'engine/engine_scrub.c', 'engine/engine_verdict.c', 'roster/samples.c',
  'roster/greeting.c', 'roster/lineage.c', 'roster/roster.c', 'roster/roster_bytes.c', 'roster/roster_change.c', 'roster/roster_move.c', 'roster/standing.c',
  include_directories: [public_inc, engine_inc],
  dependencies: [base_dep, paxos_dep, register_dep, port_dep], kwargs: library_rules)
engine_dep = declare_dependency(link_with: engine_lib, include_directories: [public_inc, engine_inc],
  dependencies: [base_dep, paxos_dep, register_dep, port_dep])

node_rooms = include_directories('api', 'failpoints', 'host', 'members', 'synod', 'system')
node_lib = static_library('node',
  'api/broadcast.c', 'api/log.c', 'api/log_board.c', 'api/log_board_state.c', 'api/log_subscription.c', 'api/machines.c', 'api/machines_state.c', 'api/node.c', 'api/open_released.c',
  'api/member_forms.c', 'api/node_members.c', 'api/open_shorter.c',
  'failpoints/failpoints.c', 'failpoints/failpoints_fs.c',
  'host/host.c', 'host/host_common.c', 'host/host_engine.c', 'host/host_metrics.c', 'host/host_observe.c',
  'host/host_open.c', 'host/request_queue.c', 'host/solo_transport.c', 'host/volatile_journal.c',
  'host/host_events.c', 'host/host_folder.c', 'host/host_join.c', 'host/host_members.c', 'host/host_recover.c', 'host/host_replay.c', 'host/host_transport.c',
  'members/admission.c', 'members/cluster_spec.c', 'members/synod_spec.c',
  with_tls ? 'members/peer_certificates.c' : 'members/peer_certificates_none.c',
  'synod/synod_host.c', 'synod/synod_host_open.c', 'synod/synod_journal.c',
  'system/cpu_quota.c', 'system/data_files.c', 'system/log_details.c', 'system/logger_stderr.c', 'system/slab_files.c',
  'system/memory_limit.c', 'system/spill_heap.c', 'system/spilled_value.c', 'system/unnamed_file.c',
  include_directories: node_rooms,
  dependencies: [engine_dep, base_dep, broadcast_dep, log_dep, store_dep, net_dep, loop_dep, thread_dep], kwargs: library_rules)
node_dep = declare_dependency(link_with: node_lib, include_directories: [public_inc, node_rooms],
  dependencies: [engine_dep, base_dep, broadcast_dep, log_dep, store_dep, net_dep, loop_dep, thread_dep])
