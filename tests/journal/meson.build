# SPDX-License-Identifier: MIT
journal_test_lib = static_library('journal_test', 'checkpoint_fixture.c', 'fake_direct.c', 'fake_disk.c', 'gated_fs.c',
  'journal_fixture.c',
  dependencies: [journal_dep, cmocka_dep])
journal_test_dep = declare_dependency(link_with: journal_test_lib, include_directories: '.', dependencies: journal_dep)

unit_tests += {'folder': 'journal', 'suite': 'journal',
  'names': ['burst', 'checkpoint', 'cut', 'cut_tables', 'directories', 'faults', 'fetch', 'format', 'fs_direct', 'fs_trial',
    'identity', 'members_file', 'reuse', 'salvage', 'schedule', 'segment_maker', 'upkeep'], 'needs': journal_test_dep}
unit_tests += {'folder': 'journal', 'suite': 'journal', 'priority': 1, 'names': ['recovery']}
unit_tests += {'folder': 'journal', 'suite': 'journal', 'marks': 'threads',
  'names': ['journal_checkpoints', 'journal_direct', 'journal_thread']}
unit_tests += {'folder': 'journal', 'suite': 'journal', 'names': ['schedule_checkpoints', 'schedule_world', 'schedule_writes']}
unit_tests += {'folder': 'journal', 'suite': 'journal', 'program': 'schedule_no_memory', 'names': ['schedule_no_memory'],
  'needs': [journal_dep, declare_dependency(link_args: '-Wl,--wrap=realloc')]}
