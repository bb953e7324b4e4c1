# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'features/groups', 'suite': 'groups', 'args': ['1', '10'], 'names': ['groups_sim'],
  'with': files('sim_process.c'), 'needs': [sharing_dep, sim_dep]}
unit_tests += {'folder': 'features/groups', 'suite': 'groups', 'marks': thorough_unless_sanitized, 'name': '@0@-11..40',
  'args': ['11', '40'], 'timeout': 120, 'priority': 1, 'names': ['groups_sim']}
unit_tests += {'folder': 'features/groups', 'suite': 'groups',
  'names': ['lead_spread', 'log_fold', 'shared_entries', 'shared_links', 'waking_line']}
