# SPDX-License-Identifier: MIT
register_bed = static_library('register_bed', 'register_bed.c', dependencies: register_dep)
register_bed_dep = declare_dependency(link_with: register_bed, include_directories: include_directories('.'),
  dependencies: register_dep)

unit_tests += {'folder': 'register', 'suite': 'register', 'name': 'register-@0@',
  'names': ['backup', 'catch_up', 'contention', 'lies', 'marks', 'members', 'numbers', 'parts', 'registers',
    'rules', 'runs'], 'needs': [register_bed_dep, engine_dep]}
unit_tests += {'folder': 'register', 'suite': 'register', 'program': 'register_no_memory', 'name': 'register-@0@', 'timeout': 120,
  'names': ['no_memory'],
  'needs': [register_bed_dep, declare_dependency(link_args:
    '-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=decree_registers_step')]}
unit_tests += {'folder': 'register', 'suite': 'register', 'marks': thorough_unless_sanitized, 'name': 'register-@0@',
  'names': ['members_random', 'rewrite']}
