# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'server', 'suite': 'server', 'name': 'server-@0@',
  'names': ['gateway_body', 'gateway_large', 'jwt_token', 'kv_stores', 'late', 'lessor', 'line_server', 'method_table', 'ports',
    'tokens', 'watch_history'], 'with': files('memory_backend.c'), 'needs': [server_dep, kv_help_dep]}
unit_tests += {'folder': 'server', 'suite': 'server', 'name': 'server-@0@', 'timeout': 180,
  'names': ['json_pieces', 'memory_budget']}
unit_tests += {'folder': 'server', 'suite': 'server', 'names': ['log_backend']}

# These name their sources, so that `make tsan` does not compile the whole server.
unit_tests += {'folder': 'server', 'suite': 'server', 'marks': 'threads', 'program': 'server_threads', 'name': 'server-@0@',
  'names': ['audit_log', 'auth_workers', 'late_syncs', 'safe_map', 'space_meter', 'start_report'],
  'with': files('../../src/server/auth/audit_log.c', '../../src/server/auth/auth_workers.c', '../../src/io/slabs/late_syncs.c',
    '../../src/io/slabs/safe_map.c', '../../src/io/slabs/sudden_end.c', '../../src/server/space_meter.c',
    '../../src/server/start_report.c', '../../src/server/notify.c'),
  'needs': [kv_dep, node_dep, declare_dependency(include_directories: [server_subfolders, etcd_subfolders])]}

memory_server = executable('memory_server', 'memory_server.c', 'memory_backend.c', dependencies: server_dep,
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'])

# Each name stands for the file test_NAME.py. A start of pytest with gRPC costs as much as a small file, so files share one.
server_groups = {
  'kv': ['calls', 'compression', 'leaderless', 'like_etcd', 'neighbours', 'range_stream', 'slices', 'turns'],
  'watch': ['watch', 'watch_large', 'cluster', 'maintenance', 'metrics', 'reflection'],
  'lease': ['lease', 'election', 'lock_like_etcd'],
  'rights': ['rights', 'auth', 'jwt'],
  'hostile': ['hostile', 'every_field', 'gateway_requests', 'gateway_streams', 'no_memory', 'web_access'],
}
# These take long, and `make test` has another test of the same service. So do the cases with the mark `thorough`.
server_thorough = ['flow', 'gateway', 'lock', 'snapshot', 'watch_like_etcd']
server_runs = []
server_marked = []
foreach group, names : server_groups
  paths = []
  foreach name : names
    paths += files('test_' + name + '.py')
    server_marked += import('fs').read('test_' + name + '.py').contains('mark.thorough') ? paths[-1] : []
  endforeach
  server_runs += [[group, [], [paths, '-m', 'not thorough']]]
endforeach
server_runs += [['long', ['thorough'], [server_marked, '-m', 'thorough']]]
foreach name : server_thorough
  server_runs += [[name, ['thorough'], files('test_' + name + '.py')]]
endforeach
foreach run : server_runs
  test('server-' + run[0], import('python').find_installation(), suite: ['server', 'processes'] + run[1],
    timeout: 300, depends: memory_server, priority: 1,
    env: {
      'MEMORY_SERVER': memory_server.full_path(),
      'RPC_TESTS': meson.project_source_root() / 'tests' / 'io' / 'rpc',
      'E2E_FOLDER': meson.project_source_root() / 'tests' / 'e2e',
      'DECREE_SOURCE': meson.project_source_root(),
      'PYTHONDONTWRITEBYTECODE': '1',
    },
    args: [files('../run_pytest.py'), run[2]])
endforeach
