# SPDX-License-Identifier: MIT
mover_world = static_library('mover_world', 'mover_world.c', '../../server/memory_backend.c', include_directories: '../../server',
  dependencies: [etcd_dep, sim_etcd_dep, loop_dep, cmocka_dep])
mover_world_dep = declare_dependency(link_with: mover_world, include_directories: '../../server',
  dependencies: [etcd_dep, sim_etcd_dep, loop_dep, cmocka_dep])
test_mover = executable('test_mover', 'test_mover.c', dependencies: mover_world_dep)
test_mover_seeds = executable('test_mover_seeds', 'test_mover_seeds.c', dependencies: mover_world_dep)
test('server-mover_seeds', test_mover_seeds, suite: 'server', timeout: 120)
test('server-mover', test_mover, suite: 'server', timeout: 120)
test('server-pace', executable('test_pace', 'test_pace.c', dependencies: [etcd_dep, cmocka_dep]), suite: 'server')

test_relay_rights = executable('test_relay_rights', 'test_relay_rights.c', dependencies: [etcd_dep, cmocka_dep])
test('etcd-relay_rights', test_relay_rights, suite: 'etcd')
