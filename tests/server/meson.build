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
  'needs': [kv_dep, node_dep, declare_dependency(include_directories: [server_rooms, etcd_rooms])]}

memory_server = executable('memory_server', 'memory_server.c', 'memory_backend.c', dependencies: server_dep,
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'])

# These take long, and `make test` has another test of the same service.
server_thorough = ['flow', 'gateway', 'lock', 'snapshot', 'watch_like_etcd']
server_python = import('python').find_installation()
foreach name : ['auth', 'calls', 'cluster', 'compression', 'election', 'every_field', 'flow', 'gateway', 'gateway_requests', 'gateway_streams', 'hostile', 'jwt', 'lease', 'leaderless', 'like_etcd', 'lock', 'lock_like_etcd', 'maintenance', 'metrics', 'no_memory', 'range_stream', 'slices', 'snapshot', 'reflection', 'rights', 'turns', 'watch', 'watch_large', 'watch_like_etcd', 'web_access']
  test('server-' + name, server_python, suite: ['server', 'processes'] + (name in server_thorough ? ['thorough'] : []),
    timeout: 120, depends: memory_server,
    priority: name in ['lease', 'lock'] ? 1 : 0, # what takes long begins first
    env: {
      'MEMORY_SERVER': memory_server.full_path(),
      'RPC_TESTS': meson.project_source_root() / 'tests' / 'io' / 'rpc',
      'E2E_FOLDER': meson.project_source_root() / 'tests' / 'e2e',
      'DECREE_SOURCE': meson.project_source_root(),
      'PYTHONDONTWRITEBYTECODE': '1',
    },
    args: ['-m', 'pytest', '-q', '-rA', '--show-capture=stdout', '-p', 'no:cacheprovider',
      files('test_' + name + '.py')])
endforeach
