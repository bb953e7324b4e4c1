# SPDX-License-Identifier: MIT
# What the groups of a process share, without threads and sockets.
sharing_needs = [engine_dep, journal_dep, net_dep]
sharing_pure = ['bundle.c', 'group_sleep.c', 'shared_links.c', 'shared_log.c']
sharing_lib = static_library('sharing', sharing_pure, 'group.c', 'group_folders.c', 'group_journal.c', 'parked_fs.c',
  'shared_replay.c', 'sharing.c', 'waking_line.c', dependencies: sharing_needs, kwargs: library_rules)
# Only tests/tidy uses it.
sharing_pure_lib = static_library('sharing_pure', objects: [sharing_lib.extract_objects(sharing_pure), journal_lib.extract_objects('record.c')])
sharing_dep = declare_dependency(link_with: sharing_lib, include_directories: include_directories('.'), dependencies: sharing_needs)
