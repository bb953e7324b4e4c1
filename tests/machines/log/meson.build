# SPDX-License-Identifier: MIT
foreach name : ['log_command', 'log_state', 'ordered_log']
  test('log-' + name, executable('test_' + name, 'test_' + name + '.c', dependencies: [log_dep, cmocka_dep]),
    suite: 'log', timeout: 60)
endforeach
test('log-member', executable('test_log_member', 'test_log_member.c', link_with: journal_test_lib,
    include_directories: ['../..', '../../journal'], dependencies: [server_dep, journal_dep, cmocka_dep]),
  suite: 'log', timeout: 60)
test('log-protocol', executable('test_log_protocol', 'test_log_protocol.c', dependencies: [server_dep, cmocka_dep]),
  suite: 'log', timeout: 60)
