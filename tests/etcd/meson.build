# SPDX-License-Identifier: MIT
# The services that need a network port are tested in tests/server/.
foreach name : ['auto_compaction', 'chosen_ids', 'compaction_pace', 'kv_messages', 'range_sort', 'txn_duplicates',
                'disk_guard', 'write_pace']
  test('etcd-' + name, executable('test_' + name, 'test_' + name + '.c', dependencies: [etcd_dep, cmocka_dep]),
    suite: 'etcd', timeout: 60)
endforeach

lessor_pair = executable('test_lessor_pair', 'test_lessor_pair.c', dependencies: [etcd_dep, cmocka_dep])
test('etcd-lessor_pair', lessor_pair, suite: 'etcd', timeout: 60)

test_shares = executable('test_shares', 'test_shares.c', 'modelled_log.c', dependencies: [sim_etcd_dep, cmocka_dep])
test('etcd-shares', test_shares, suite: 'etcd', timeout: 60)
test('etcd-observe', executable('test_observe', 'test_observe.c', 'modelled_log.c', dependencies: [sim_etcd_dep, cmocka_dep]),
  suite: 'etcd', timeout: 60)

etcd_writer = executable('test_etcd_writer', 'test_etcd_writer.c', 'bolt_checker.c', include_directories: '../machines/kv',
  dependencies: [sim_etcd_dep, cmocka_dep])
test('etcd-writer', etcd_writer, suite: 'etcd', timeout: 60)
