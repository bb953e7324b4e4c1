# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'machines/log', 'suite': 'log', 'name': 'log-@0@', 'names': ['log_command', 'log_state', 'ordered_log'],
  'needs': log_dep}
unit_tests += {'folder': 'machines/log', 'suite': 'log', 'name': 'log-@0@', 'file': 'test_log_@0@.c',
  'names': ['member', 'protocol'], 'needs': [server_dep, journal_test_dep]}
