# SPDX-License-Identifier: MIT
test('cmd', executable('test_cmd', 'test_cmd.c', dependencies: [cmd_dep, cmocka_dep]), suite: 'cmd', timeout: 60)
test('serve', import('python').find_installation(), suite: ['cmd', 'processes'], timeout: 120,
  args: [files('test_serve.py'), decree_exe])
test('closed_pipe', import('python').find_installation(), suite: ['cmd', 'processes'], timeout: 120,
  args: [files('test_closed_pipe.py'), decree_exe])
test('json_answers', import('python').find_installation(), suite: ['cmd', 'processes'], timeout: 120,
  args: [files('test_json_answers.py'), decree_exe, files('json_answers.txt')])
test('etcd_flags', executable('test_etcd_flags', 'test_etcd_flags.c', dependencies: [cmd_dep, cmocka_dep]),
  suite: 'cmd', timeout: 60)
test('printing', executable('test_printing', 'test_printing.c', dependencies: [cmd_dep, cmocka_dep]), suite: 'cmd', timeout: 60)
foreach name : ['check_tally', 'config_file', 'text', 'tls_flags']
  test(name, executable('test_' + name, 'test_' + name + '.c', dependencies: [cmd_dep, cmocka_dep]), suite: 'cmd', timeout: 60)
endforeach
