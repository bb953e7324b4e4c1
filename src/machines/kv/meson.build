# SPDX-License-Identifier: MIT
kv_subfolders = [include_directories('.', 'compare', 'delta', 'image', 'index', 'keys', 'leases', 'records', 'repair', 'snapshot', 'users'),
  features_store_subfolders]
kv_sources = [
  'command.c', 'command_decode.c', 'kv.c', 'kv_alarm.c', 'kv_extension.c', 'kv_files.c', 'member_list.c',
  'compare/hash.c', 'compare/kv_digest.c', 'compare/kv_scrub.c',
  'delta/delta_sum.c', 'delta/delta_load.c', 'delta/delta_write.c',
  'image/image_load.c',
  'image/image_out.c', 'image/image_slabs.c', 'image/image_write.c',
  'index/index.c', 'index/index_inner.c', 'index/index_leaf.c', 'index/key_index.c', 'index/key_merge.c', 'index/key_slice.c',
  'keys/change.c', 'keys/change_bytes.c', 'keys/compaction.c', 'keys/deletion.c', 'keys/kv_walk.c', 'keys/range.c',
  'keys/span.c', 'keys/txn.c', 'keys/watch.c',
  'leases/kv_lease.c', 'leases/lease.c', 'leases/lease_keys.c',
  'records/kv_record.c', 'records/slab_file.c', 'records/slab_folder.c', 'records/slab_job.c', 'records/slab_read.c',
  'records/slab_sums.c', 'records/store.c', 'records/store_filed.c', 'records/store_move.c',
  'repair/image_load_damage.c', 'repair/kv_doubts.c', 'repair/kv_repair.c', 'repair/kv_reindex.c', 'repair/kv_salvage.c',
  'repair/spare_values.c',
  'snapshot/key_states.c', 'snapshot/kv_build.c', 'snapshot/snapshot_format.c',
  'snapshot/snapshot_load.c', 'snapshot/snapshot_read.c', 'snapshot/snapshot_write.c',
  'users/accounts.c', 'users/kv_auth.c', 'users/name_table.c', 'users/permissions.c',
]
kv_sources = not with_units ? files(kv_sources) : custom_target(command: [write_units, kv_sources],
  output: run_command(units, ' '.join(kv_sources), check: true).stdout().split())
kv_lib = static_library('kv', kv_sources,
  features_store,
  include_directories: kv_subfolders, dependencies: base_dep, pic: true)
kv_dep = declare_dependency(link_with: kv_lib, include_directories: kv_subfolders, dependencies: base_dep)
