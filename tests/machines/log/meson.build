# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'machines/log', 'suite': 'log', 'name': 'log-@0@', 'needs': [log_dep, server_dep, journal_test_dep],
  'names': ['log_command', 'log_member', 'log_protocol', 'log_state', 'ordered_log']}
