# SPDX-License-Identifier: MIT
# etcd's services without I/O, for the server and for the simulator.
etcd_subfolders = [include_directories('.', 'about', 'keys', 'lease', 'lock', 'login', 'maintenance', 'registers', 'rights', 'shares',
  'store', 'watch', 'wire', '../etcd_files'), features_services_subfolders]
etcd_needs = [base_dep, kv_dep, proto_dep, calls_dep, engine_dep]
etcd_sources = [
  'backend.c', 'etcd.c', 'etcd_errors.c', 'async_call.c', 'memory_budget.c', 'service_feature.c', 'services.c', 'shown.c',
  'write_cost.c',
  'about/health_service.c', 'about/proto_files.c', 'about/reflection_service.c',
  'keys/answer.c', 'keys/kv_messages.c', 'keys/kv_propose.c', 'keys/kv_service.c', 'keys/page_counts.c',
  'keys/range_reader.c', 'keys/range_sort.c', 'keys/range_stream.c', 'keys/txn_duplicates.c', 'keys/txn_request.c',
  'keys/txn_service.c',
  'lease/lease_service.c', 'lease/lease_table.c', 'lease/lessor.c', 'lease/lessor_deadlines.c',
  'lease/lessor_errands.c', 'lease/lessor_messages.c', 'lease/lessor_requests.c',
  'lock/election_observe.c', 'lock/lock_contender.c', 'lock/lock_keys.c', 'lock/lock_queues.c', 'lock/lock_service.c',
  'login/auth_service.c',
  'maintenance/auto_compactor.c', 'maintenance/cluster_service.c', 'maintenance/maintenance_service.c',
  'maintenance/members_service.c', 'maintenance/publisher.c', 'maintenance/snapshot_service.c', 'maintenance/snapshot_sum.c',
  'registers/register_errors.c', 'registers/register_load.c', 'registers/register_service.c',
  'rights/auth_state.c', 'rights/auth_tokens.c', 'rights/caller.c', 'rights/login_cache.c', 'rights/password_hash.c',
  'rights/rights.c', 'rights/rights_barrier.c', 'rights/simple_token.c', 'rights/token_table.c',
  'shares/call_share.c', 'shares/read_shares.c', 'shares/write_shares.c', 'shares/write_window.c',
  'store/compaction_pace.c', 'store/disk_guard.c', 'store/joint_exchange.c', 'store/kv_backend.c', 'store/kv_exchange.c',
  'store/kv_losses.c', 'store/kv_repair_schedule.c', 'store/kv_quota.c', 'store/kv_stores.c', 'store/write_pace.c',
  'watch/watch_batch.c', 'watch/watch_hub.c', 'watch/watch_lag.c', 'watch/watch_large.c', 'watch/watch_messages.c',
  'watch/watch_places.c', 'watch/watch_service.c', 'watch/watcher.c',
  'wire/protobuf_wire.c',
]
etcd_sources = not with_units ? files(etcd_sources) : custom_target(command: [write_units, etcd_sources],
  output: run_command(units, ' '.join(etcd_sources), check: true).stdout().split())
etcd_lib = static_library('etcd', etcd_sources,
  etcd_files_sources, features_services, link_with: descriptor_lib,
  include_directories: etcd_subfolders, dependencies: etcd_needs, pic: true)
etcd_dep = declare_dependency(link_with: etcd_lib, include_directories: etcd_subfolders, dependencies: etcd_needs)
