# SPDX-License-Identifier: MIT
# The services that need a network port are tested in tests/server/.
unit_tests += {'folder': 'etcd', 'suite': 'etcd', 'name': 'etcd-@0@',
  'names': ['auto_compaction', 'chosen_ids', 'compaction_pace', 'disk_guard', 'kv_messages', 'lessor_pair',
    'lock_queues', 'member_changes', 'observe', 'range_sort', 'shares', 'snapshot_sum', 'txn_duplicates', 'write_pace'],
  'with': files('modelled_log.c'), 'needs': sim_etcd_dep}
unit_tests += {'folder': 'etcd', 'suite': 'etcd', 'name': 'etcd-writer', 'names': ['etcd_writer'],
  'with': files('bolt_checker.c'), 'needs': kv_help_dep}
