# SPDX-License-Identifier: MIT
test_mover = executable('test_mover', 'test_mover.c', '../../server/memory_backend.c', include_directories: '../../server',
  dependencies: [etcd_dep, sim_etcd_dep, loop_dep, cmocka_dep])
test('server-mover', test_mover, suite: 'server', timeout: 120)
