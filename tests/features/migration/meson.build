# SPDX-License-Identifier: MIT
test_mover = executable('test_mover', 'test_mover.c', 'mover_tests.c', 'test_mover_back.c', 'test_mover_clients.c',
  'test_mover_faults.c', 'test_mover_fence.c', 'test_mover_late.c', 'test_mover_leases.c', 'test_mover_pause.c', 'test_mover_tend.c',
  dependencies: [sim_etcd_dep, cmocka_dep])
test('server-mover', test_mover, suite: 'server', timeout: 120)
test('server-pace', executable('test_pace', 'test_pace.c', dependencies: [etcd_dep, cmocka_dep]), suite: 'server')

test_relay_rights = executable('test_relay_rights', 'test_relay_rights.c', dependencies: [etcd_dep, cmocka_dep])
test('etcd-relay_rights', test_relay_rights, suite: 'etcd')

test('etcd-relay_answers', executable('test_relay_answers', 'test_relay_answers.c', dependencies: [sim_etcd_dep, cmocka_dep]),
  suite: 'etcd')
test('migrate_print', executable('test_migrate_print', 'test_migrate_print.c', dependencies: [cmd_dep, cmocka_dep]), suite: 'cmd')
