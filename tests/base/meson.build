# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'base', 'suite': 'base',
  'names': ['array', 'bytes', 'base', 'deadline_wheel', 'histogram', 'id_table', 'membership', 'refusal_log',
    'tasks', 'text_decoder', 'utf8'], 'needs': base_dep}
