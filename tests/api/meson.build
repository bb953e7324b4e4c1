# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'api', 'suite': 'api', 'timeout': 180, 'names': ['machines', 'storage'], 'needs': node_dep}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'timeout': 180,
  'names': ['log', 'node', 'node_registers', 'node_tls', 'disk_machine', 'node_requests', 'small_calls'], 'with': files('member_bed.c', '../sim/ledger.c'),
  'needs': [node_dep, tls_fixture_dep, declare_dependency(include_directories: '../sim')]}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'timeout': 180, 'priority': 1, 'names': ['node_members']}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': ['threads'] + thorough_unless_sanitized, 'timeout': 360, 'priority': 1,
  'names': ['node_settings']}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': ['threads', 'thorough'], 'name': 'library_@0@', 'timeout': 120,
  'names': ['lost_links']}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': ['threads', 'thorough'], 'name': 'machine_@0@', 'timeout': 180,
  'names': ['replays', 'versions'], 'with': files('../sim/purse.c')}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'name': 'library_@0@', 'timeout': 120, 'names': ['defaults']}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'program': 'fake_hosts', 'name': 'driven_@0@', 'timeout': 180,
  'names': ['member'], 'needs': [node_dep, fake_host_dep]}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'program': 'machine_time', 'name': 'machine_@0@', 'timeout': 180,
  'names': ['time'], 'with': files('../sim/lender.c'),
  'needs': [node_dep, declare_dependency(include_directories: '../sim', link_args: '-Wl,--wrap=clock_gettime')]}
# This test links the real log and broadcast with a fake node.
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'program': 'machine_states', 'names': ['machine_states'],
  'with': files('../../src/api/broadcast.c', '../../src/api/log.c', '../../src/api/log_board.c',
    '../../src/api/machines.c'),
  'needs': [broadcast_dep, log_dep, port_dep, uv_dep, thread_dep, declare_dependency(include_directories: api_subfolders)]}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'program': 'node_failures', 'name': 'node_@0@',
  'names': ['failures'],
  'needs': [node_dep, declare_dependency(link_args:
    '-Wl,--wrap=fdatasync,--wrap=statfs,--wrap=statfs64,--wrap=malloc,--wrap=calloc,--wrap=realloc')]}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'program': 'api_groups', 'timeout': 120, 'names': ['groups'],
  'needs': [node_dep, declare_dependency(link_args: '-Wl,--wrap=fdatasync,--wrap=fsync,--wrap=node_watch_order')]}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': ['threads', 'thorough'], 'program': 'groups_process', 'timeout': 180,
  'names': ['groups_process'],
  'needs': [node_dep, declare_dependency(link_args: '-Wl,--wrap=fdatasync,--wrap=fsync,--wrap=os_write_at,--wrap=os_reserve')]}
unit_tests += {'folder': 'api', 'suite': 'api', 'marks': 'threads', 'program': 'any_process', 'timeout': 120, 'names': ['any_process'],
  'needs': [node_dep, declare_dependency(link_args: '-Wl,--wrap=pthread_create,--wrap=uv_thread_create')]}
