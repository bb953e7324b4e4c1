# SPDX-License-Identifier: MIT
# The journal: its format, recovery, its schedule, and the threads that carry that out.
journal_pure = ['checkpoint_policy.c', 'journal_schedule.c', 'journal_schedule_cuts.c', 'store_error.c']
journal_sources = [
  'appender.c', 'aside.c', 'checkpoint.c', 'directory.c', 'disk_journal.c', 'disk_journal_cut.c', 'disk_journal_open.c',
  'disk_journal_small.c', 'end_marker.c', 'fetch.c', 'format.c', 'frame.c', 'fs.c', 'fs_direct.c', 'fs_owner.c', 'fs_split.c',
  'fs_trial.c', 'fs_util.c', 'identity.c', 'journal_driver.c', 'journal_jobs.c', 'journal_thread.c', 'members_file.c',
  'recovery.c', 'salvage.c', 'segment.c', 'segment_scan.c', 'segment_table.c', 'slot_index.c',
  'system_pages.c', 'file_watch.c', 'file_watch_threads.c',
]
journal_records = files('record.c') # pure too; the groups use it
journal_sources = not with_units ? files(journal_sources) : custom_target(command: [write_units, journal_sources],
  output: run_command(units, ' '.join(journal_sources), check: true).stdout().split())
journal_lib = static_library('journal', journal_sources,
  journal_pure, journal_records, dependencies: [base_dep, port_dep, paxos_dep, os_dep], kwargs: library_rules)
# Only tests/tidy uses it, to check that the schedule asks the system for nothing but memory.
journal_pure_lib = static_library('journal_pure', objects: journal_lib.extract_objects(journal_pure))
journal_dep = declare_dependency(link_with: journal_lib, include_directories: include_directories('.'),
  dependencies: [base_dep, port_dep, paxos_dep, thread_dep])
