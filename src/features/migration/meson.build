# SPDX-License-Identifier: MIT
# The live migration from etcd, and the way back.
features_store_rooms += include_directories('store')
features_store += files(
  'store/migration.c', 'store/migration_copy.c', 'store/users_difference.c')
features_services_rooms += include_directories('mover', 'relay')
features_services += files(
  'mover/alarm_fence.c', 'mover/etcd_lock.c', 'mover/etcd_rescue.c', 'mover/pace.c', 'mover/snapshot_hash.c', 'mover/fence.c', 'relay/relay_fence.c',
  'mover/first_copy.c', 'mover/metrics_page.c', 'mover/migration_check.c', 'mover/move_back.c', 'mover/move_in.c',
  'mover/mover.c', 'mover/mover_base.c', 'mover/mover_leases.c', 'mover/other_clients.c', 'mover/remote.c',
  'mover/remote_users.c', 'mover/replay.c', 'mover/replay_leases.c', 'mover/return_users.c', 'mover/tell_users.c',
  'relay/passage_answer.c', 'relay/passage_queue.c', 'relay/passage_request.c', 'relay/passage_state.c',
  'relay/migration_service.c', 'relay/relay.c', 'relay/relay_hearing.c', 'relay/relay_passage.c',
  'relay/relay_rights.c', 'relay/relay_spools.c')
features_server_rooms += include_directories('threads')
features_server += files(
  'threads/etcd_link.c', 'threads/migration_host.c', 'threads/mover_thread.c', 'threads/source_tls.c',
  'threads/migration_server.c', 'threads/relay_link.c')
features_sim_rooms += include_directories('sim')
features_sim += files('sim/move_backend.c', 'sim/move_etcd.c', 'sim/move_ports.c', 'sim/move_run.c', 'sim/move_world.c')
features_cmd_rooms += include_directories('cmd')
features_cmd += files('cmd/migration_program.c',
  'cmd/cmd_migrate.c', 'cmd/migrate_arguments.c', 'cmd/migrate_print.c')
