# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'features/origins', 'suite': 'cmd', 'names': ['chat', 'synod_arguments']}
unit_tests += {'folder': 'features/origins', 'suite': 'host', 'timeout': 120, 'names': ['synod_journal', 'synod_spec'],
  'needs': [synod_host_dep, journal_test_dep]}
unit_tests += {'folder': 'features/origins', 'suite': 'host', 'marks': 'threads', 'timeout': 120, 'priority': 1,
  'names': ['synod_host']}
