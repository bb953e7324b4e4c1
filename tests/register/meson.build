# SPDX-License-Identifier: MIT
register_bed = static_library('register_bed', 'register_bed.c', dependencies: register_dep)
register_bed_dep = declare_dependency(link_with: register_bed, include_directories: include_directories('.'),
  dependencies: register_dep)
foreach name : ['catch_up', 'contention', 'marks', 'members', 'members_random', 'numbers', 'parts', 'registers', 'rewrite', 'rules', 'runs']
  test('register-' + name, executable('test_register_' + name, 'test_' + name + '.c',
    dependencies: [register_bed_dep, cmocka_dep]), suite: 'register', timeout: 60)
endforeach
test('register-no_memory', executable('test_register_no_memory', 'test_no_memory.c', dependencies: [register_bed_dep, cmocka_dep],
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc', '-Wl,--wrap=decree_registers_step']),
  suite: 'register', timeout: 120)
test('register-backup', executable('test_register_backup', 'test_backup.c', dependencies: [register_bed_dep, engine_dep, cmocka_dep]),
  suite: 'register', timeout: 60)
