# SPDX-License-Identifier: MIT
with_threads = ['failpoints', 'host', 'request_queue']
foreach name : ['failpoints', 'host', 'logger_stderr', 'request_queue']
  test(name, executable('test_' + name, 'test_' + name + '.c', include_directories: '../..', dependencies: [node_dep, cmocka_dep]),
    suite: name in with_threads ? ['host', 'threads'] : 'host', timeout: 60)
endforeach
test('host_members', executable('test_host_members', 'test_host_members.c', include_directories: '../..',
  dependencies: [node_dep, cmocka_dep]), suite: ['host', 'threads'], timeout: 180, priority: 1)
foreach name : ['spill_heap']
  test(name, executable('test_' + name, 'test_' + name + '.c', dependencies: [node_dep, cmocka_dep]), suite: 'host', timeout: 180)
endforeach
