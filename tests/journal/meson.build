# SPDX-License-Identifier: MIT
journal_test_lib = static_library('journal_test', 'checkpoint_fixture.c', 'fake_direct.c', 'fake_disk.c', 'gated_fs.c',
  'journal_fixture.c',
  dependencies: [journal_dep, cmocka_dep])
foreach name : ['burst', 'checkpoint', 'cut', 'cut_tables', 'faults', 'fetch', 'format', 'fs_direct', 'fs_trial', 'identity',
    'journal_checkpoints', 'journal_direct', 'journal_thread', 'members_file', 'recovery', 'reuse', 'salvage', 'schedule',
    'segment_maker']
  exe = executable('test_journal_' + name, 'test_' + name + '.c', link_with: journal_test_lib,
    dependencies: [journal_dep, cmocka_dep])
  if name == 'reuse'
    test_journal_reuse = exe
  endif
  has_threads = name.startswith('journal_')
  test(name, exe, suite: has_threads ? ['journal', 'threads'] : 'journal', timeout: 60, priority: name == 'recovery' ? 1 : 0)
endforeach
