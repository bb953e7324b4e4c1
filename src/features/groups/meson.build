# SPDX-License-Identifier: MIT
# Many groups in one process. This is the only feature that belongs to libdecree.

# What the groups of a process share, without threads and sockets.
sharing_needs = [engine_dep, journal_dep, net_dep]
sharing_pure = ['sharing/bundle.c', 'sharing/disk_notes.c', 'sharing/founding.c', 'sharing/group_lead.c', 'sharing/group_sleep.c',
  'sharing/lead_spread.c', 'sharing/shared_links.c', 'sharing/shared_log.c']
sharing_sources = [
  'sharing/group.c', 'sharing/housekeeping.c', 'sharing/group_folders.c', 'sharing/group_journal.c', 'sharing/log_fold.c',
  'sharing/parked_fs.c', 'sharing/shared_replay.c', 'sharing/sharing.c', 'sharing/waking_line.c',
]
sharing_sources = not with_units ? files(sharing_sources) : custom_target(command: [write_units, sharing_sources],
  output: run_command(units, ' '.join(sharing_sources), check: true).stdout().split())
sharing_lib = static_library('sharing', sharing_sources,
  sharing_pure, dependencies: sharing_needs, build_by_default: has['groups'], kwargs: library_rules)
# Only tests/tidy uses it.
sharing_pure_lib = static_library('sharing_pure', build_by_default: has['groups'],
  objects: [sharing_lib.extract_objects(sharing_pure), journal_lib.extract_objects(journal_records)])
sharing_dep = declare_dependency(link_with: sharing_lib, include_directories: 'sharing', dependencies: sharing_needs)

# The groups of a process on threads and sockets.
groups_needs = [sharing_dep, host_dep]
groups_sources = ['threads/thread_pool.c', 'threads/groups_host.c', 'threads/hosted_group.c']
groups_sources = not with_units ? files(groups_sources) : custom_target(command: [write_units, groups_sources],
  output: run_command(units, ' '.join(groups_sources), check: true).stdout().split())
groups_lib = static_library('groups', groups_sources,
  dependencies: groups_needs, build_by_default: has['groups'], kwargs: cold_rules)
groups_dep = declare_dependency(link_with: groups_lib, include_directories: 'threads', dependencies: groups_needs)

features_api_needs += has['groups'] ? groups_dep : groups_dep.partial_dependency(kwargs: only_headers)
if has['groups']
  features_api += files('api/groups.c')
  features_libraries += [sharing_lib, groups_lib]
endif
