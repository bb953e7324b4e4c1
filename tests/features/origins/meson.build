# SPDX-License-Identifier: MIT
test('chat', executable('test_chat', 'test_chat.c', dependencies: [cmd_dep, cmocka_dep]), suite: 'cmd', timeout: 60)
test('synod_arguments', executable('test_synod_arguments', 'test_synod_arguments.c', dependencies: [cmd_dep, cmocka_dep]),
  suite: 'cmd', timeout: 60)
test('synod_spec', executable('test_synod_spec', 'test_synod_spec.c', dependencies: [synod_host_dep, node_dep, cmocka_dep]),
  suite: 'host', timeout: 60)
# These tests use the fake disk of the journal's tests. The longer one comes first, so that it starts first.
foreach name : ['synod_host', 'synod_journal']
  test(name, executable('test_' + name, 'test_' + name + '.c', link_with: journal_test_lib,
      include_directories: ['../..', '../../journal'], dependencies: [synod_host_dep, node_dep, cmocka_dep]),
    suite: name == 'synod_host' ? ['host', 'threads'] : 'host', timeout: 120, priority: 1)
endforeach
