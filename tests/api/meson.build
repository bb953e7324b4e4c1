# SPDX-License-Identifier: MIT
foreach name : ['log', 'machines', 'node', 'node_registers']
  test(name, executable('test_' + name, 'test_' + name + '.c', include_directories: '..', dependencies: [node_dep, cmocka_dep]),
    suite: name == 'machines' ? 'api' : ['api', 'threads'], timeout: 180)
endforeach
test('node_members', executable('test_node_members', 'test_node_members.c', 'member_bed.c', include_directories: '..',
  dependencies: [node_dep, tls_fixture_dep, cmocka_dep]), suite: ['api', 'threads'], timeout: 180, priority: 1)
# This test links the real log and broadcast with a fake node.
test('machine_states', executable('test_machine_states', 'test_machine_states.c', '../../src/api/broadcast.c',
    '../../src/api/log.c', '../../src/api/log_board.c', '../../src/api/log_subscription.c',
    '../../src/api/machines.c', include_directories: '../../src/api',
    dependencies: [broadcast_dep, log_dep, uv_dep, thread_dep, cmocka_dep]),
  suite: ['api', 'threads'], timeout: 60)
test('node_failures', executable('test_node_failures', 'test_failures.c', dependencies: [node_dep, cmocka_dep],
    link_args: '-Wl,--wrap=fdatasync,--wrap=statfs,--wrap=statfs64,--wrap=malloc,--wrap=calloc,--wrap=realloc'),
  suite: ['api', 'threads'], timeout: 60)
test('node_tls', executable('test_node_tls', 'test_node_tls.c', 'member_bed.c', include_directories: '..',
  dependencies: [node_dep, tls_fixture_dep, cmocka_dep]), suite: ['api', 'threads'], timeout: 180)
test('node_settings', executable('test_node_settings', 'test_node_settings.c', include_directories: '..',
  dependencies: [node_dep, cmocka_dep]), suite: ['api', 'threads'], timeout: 360, priority: 1)
test('storage', executable('test_storage', 'test_storage.c', dependencies: [node_dep, cmocka_dep]), suite: 'api', timeout: 60)
test('driven_member', executable('test_member', 'test_member.c', '../io/loop/fake_resolver.c', include_directories: ['..', '../io/loop'],
  dependencies: [node_dep, cmocka_dep]), suite: ['api', 'threads'], timeout: 180)
test('groups', executable('test_groups', 'test_groups.c', include_directories: '..', dependencies: [node_dep, cmocka_dep],
  link_args: '-Wl,--wrap=fdatasync,--wrap=fsync,--wrap=node_watch_order'), suite: ['api', 'threads'], timeout: 120)
test('groups_process', executable('test_groups_process', 'test_groups_process.c', include_directories: '..',
  dependencies: [node_dep, cmocka_dep], link_args: '-Wl,--wrap=fdatasync,--wrap=fsync,--wrap=os_write_at,--wrap=os_reserve'),
  suite: ['api', 'threads', 'thorough'], timeout: 180)
test('library_lost_links', executable('test_lost_links', 'test_lost_links.c', include_directories: '..',
  dependencies: [node_dep, cmocka_dep]), suite: ['api', 'threads', 'thorough'], timeout: 120)
test('disk_machine', executable('test_disk_machine', 'test_disk_machine.c', '../sim/ledger.c', include_directories: '../sim',
  dependencies: [node_dep, cmocka_dep]), suite: ['api', 'threads'], timeout: 180)
test('machine_versions', executable('test_versions', 'test_versions.c', '../sim/purse.c', include_directories: '../sim',
  dependencies: [node_dep, cmocka_dep]), suite: ['api', 'threads', 'thorough'], timeout: 180)
