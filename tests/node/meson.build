# SPDX-License-Identifier: MIT
with_threads = ['failpoints', 'slab_files', 'host', 'log', 'node', 'node_registers', 'request_queue', 'synod_host']
foreach name : ['cluster_spec', 'cpu_quota', 'engine', 'engine_checkpoint', 'failpoints', 'slab_files', 'host', 'lineage', 'log', 'logger_stderr', 'lsn_map', 'machines', 'node', 'node_registers', 'request_queue', 'roster', 'synod_spec']
  test(name, executable('test_node_' + name, 'test_' + name + '.c', include_directories: '..', dependencies: [node_dep, cmocka_dep]),
    suite: name in with_threads ? ['node', 'threads'] : 'node', timeout: 60)
endforeach
# What takes long begins first. Over the fake disk of the journal's own tests.
foreach name : ['synod_host', 'synod_journal']
  test(name, executable('test_node_' + name, 'test_' + name + '.c', link_with: store_test_lib,
    include_directories: ['..', '../store'], dependencies: [node_dep, cmocka_dep]), suite: name in with_threads ? ['node', 'threads'] : 'node',
    timeout: 120, priority: 1)
endforeach
test('engine_registers', executable('test_node_engine_registers', 'test_engine_registers.c', 'register_world.c',
  dependencies: [node_dep, cmocka_dep]), suite: 'node', timeout: 60, priority: 1)
test('node_members', executable('test_node_node_members', 'test_node_members.c', 'member_bed.c', include_directories: '..',
  dependencies: [node_dep, tls_fixture_dep, cmocka_dep]), suite: ['node', 'threads'], timeout: 180, priority: 1)
# The real log and broadcast, but a node of the test's own.
test('machine_states', executable('test_node_machine_states', 'test_machine_states.c', '../../node/api/broadcast.c',
    '../../node/api/log.c', '../../node/api/log_board.c', '../../node/api/log_board_state.c', '../../node/api/log_subscription.c',
    '../../node/api/machines.c', '../../node/api/machines_state.c', include_directories: '../../node/api',
    dependencies: [broadcast_dep, log_dep, uv_dep, thread_dep, cmocka_dep]),
  suite: ['node', 'threads'], timeout: 60)
test('node_failures', executable('test_node_failures', 'test_failures.c', dependencies: [node_dep, cmocka_dep],
    link_args: '-Wl,--wrap=fdatasync,--wrap=statfs64,--wrap=malloc,--wrap=calloc,--wrap=realloc'),
  suite: ['node', 'threads'], timeout: 60)
test('admission', executable('test_node_admission', 'test_admission.c', dependencies: [node_dep, cmocka_dep]), suite: 'node')
test('host_members', executable('test_node_host_members', 'test_host_members.c', include_directories: '..',
  dependencies: [node_dep, cmocka_dep]), suite: ['node', 'threads'], timeout: 180, priority: 1)
test('node_tls', executable('test_node_node_tls', 'test_node_tls.c', 'member_bed.c', include_directories: '..',
  dependencies: [node_dep, tls_fixture_dep, cmocka_dep]), suite: ['node', 'threads'], timeout: 180)
foreach name : ['memory_limit', 'spill_heap']
  test(name, executable('test_node_' + name, 'test_' + name + '.c', dependencies: [node_dep, cmocka_dep]), suite: 'node', timeout: 180)
endforeach
test('node_settings', executable('test_node_node_settings', 'test_node_settings.c', include_directories: '..',
  dependencies: [node_dep, cmocka_dep]), suite: ['node', 'threads'], timeout: 360)
