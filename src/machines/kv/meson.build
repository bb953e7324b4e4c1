# SPDX-License-Identifier: MIT
kv_lib = static_library('kv',
  'change_feed.c', 'change_replay.c', 'history_digest.c',
  'accounts.c', 'kv_auth.c', 'name_table.c', 'permissions.c', 'snapshot_auth.c',
  'change.c', 'command.c', 'command_decode.c', 'compaction.c', 'deletion.c', 'hash.c', 'image_leaves.c', 'image_load.c',
  'image_load_damage.c', 'image_load_leaves.c', 'image_load_records.c', 'image_out.c', 'image_slabs.c', 'image_write.c', 'index.c', 'index_inner.c',
  'index_leaf.c', 'key_index.c', 'key_merge.c', 'key_sort.c', 'kv.c', 'kv_alarm.c', 'kv_build.c', 'kv_lease.c', 'kv_record.c', 'lease.c', 'lease_keys.c',
  'member_list.c', 'range.c', 'snapshot_format.c', 'snapshot_load.c', 'snapshot_read.c', 'snapshot_write.c', 'span.c', 'store.c',
  'migration.c', 'migration_copy.c', 'users_difference.c', 'kv_digest.c', 'kv_scrub.c', 'kv_walk.c', 'slab_sums.c',
  'kv_usage.c', 'kv_salvage.c', 'salvage_files.c', 'salvage_image.c',
  'delta_sum.c', 'delta_switch.c', 'delta_take.c', 'delta_write.c',
  'image_list.c', 'image_load_list.c', 'key_slice.c', 'kv_mend.c', 'kv_reindex.c', 'slab_file.c', 'slab_folder.c', 'slab_job.c', 'store_filed.c',
  'kv_doubts.c', 'kv_files.c', 'slab_read.c', 'store_move.c', 'store_gap.c', 'txn.c', 'watch.c',
  include_directories: include_directories('.'), dependencies: base_dep, pic: true)
kv_dep = declare_dependency(link_with: kv_lib, include_directories: include_directories('.'), dependencies: base_dep)
