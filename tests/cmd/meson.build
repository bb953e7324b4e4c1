# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'cmd', 'suite': 'cmd',
  'names': ['advice', 'check_tally', 'cmd', 'config_file', 'etcd_flags', 'parsers', 'printing', 'text', 'tls_flags'], 'needs': cmd_dep}
# It replaces argp_parse(), so it shares no program.
unit_tests += {'folder': 'cmd', 'suite': 'cmd', 'program': 'option_names', 'names': ['option_names'], 'needs': cmd_dep}
test('serve', import('python').find_installation(), suite: ['cmd', 'processes'], timeout: 120,
  args: [files('test_serve.py'), decree_exe])
test('closed_pipe', import('python').find_installation(), suite: ['cmd', 'processes'], timeout: 120,
  args: [files('test_closed_pipe.py'), decree_exe])
test('json_answers', import('python').find_installation(), suite: ['cmd', 'processes'], timeout: 120,
  args: [files('test_json_answers.py'), decree_exe, files('json_answers.txt')])
