# SPDX-License-Identifier: MIT
# The journal: its format, recovery, and the thread around it.
journal_lib = static_library('journal', 'aside.c', 'checkpoint.c', 'checkpoint_burst.c', 'checkpoint_maker.c', 'checkpoint_writer.c', 'disk_journal.c', 'disk_journal_cut.c',
  'directory.c', 'disk_journal_erase.c', 'disk_journal_open.c', 'end_mark.c', 'fetch.c', 'format.c', 'frame.c',
  'fs.c', 'fs_direct.c', 'fs_util.c', 'identity.c', 'journal_checkpoint.c', 'journal_direct.c', 'journal_failure.c',
  'journal_sender.c', 'journal_thread.c', 'journal_writer.c', 'record.c', 'recovery.c', 'segment.c',
  'journal_members.c', 'members_file.c', 'salvage.c', 'salvage_read.c', 'salvage_scan.c',
  'segment_maker.c', 'segment_scan.c', 'segment_table.c', 'slot_index.c', 'store_error.c', 'thread_util.c',
  dependencies: [base_dep, port_dep, paxos_dep, thread_dep], kwargs: library_rules)
journal_dep = declare_dependency(link_with: journal_lib, include_directories: include_directories('.'),
  dependencies: [base_dep, port_dep, paxos_dep, thread_dep])
