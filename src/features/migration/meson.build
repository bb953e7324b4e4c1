# SPDX-License-Identifier: MIT
# The live migration from etcd, and the way back.
features_store_subfolders += include_directories('store')
features_store += ['migration/store/migration.c', 'migration/store/users_difference.c']
features_services_subfolders += include_directories('mover', 'relay')
features_services += [
  'migration/mover/alarm_fence.c', 'migration/mover/etcd_comparison.c',
  'migration/mover/etcd_lock.c', 'migration/mover/etcd_rescue.c', 'migration/mover/fence.c',
  'migration/mover/first_copy.c', 'migration/mover/metrics_page.c', 'migration/mover/migration_check.c',
  'migration/mover/move_back.c', 'migration/mover/move_in.c', 'migration/mover/mover.c', 'migration/mover/mover_base.c',
  'migration/mover/other_clients.c', 'migration/mover/pace.c', 'migration/mover/remote.c',
  'migration/mover/remote_users.c', 'migration/mover/replay.c', 'migration/mover/replay_leases.c',
  'migration/mover/return_users.c', 'migration/mover/snapshot_hash.c',
  'migration/relay/migration_service.c',
  'migration/relay/relay.c',
  'migration/relay/relay_fence.c', 'migration/relay/rights_check.c', 'migration/relay/relayed_call.c',
  'migration/relay/relay_rights.c', 'migration/relay/relay_spools.c',
]
features_server_subfolders += include_directories('threads')
features_server += [
  'migration/threads/etcd_link.c', 'migration/threads/migration_server.c',
  'migration/threads/mover_thread.c', 'migration/threads/relay_link.c', 'migration/threads/source_tls.c',
]
features_sim_subfolders += include_directories('sim')
features_sim += [
  'migration/sim/move_actors.c', 'migration/sim/move_backend.c', 'migration/sim/move_etcd.c', 'migration/sim/move_report.c',
  'migration/sim/move_run.c', 'migration/sim/move_voters.c', 'migration/sim/move_world.c',
]
features_cmd_subfolders += include_directories('cmd')
features_cmd += [
  'migration/cmd/cmd_migrate.c', 'migration/cmd/migrate_arguments.c', 'migration/cmd/migrate_print.c',
  'migration/cmd/migration_program.c',
]
