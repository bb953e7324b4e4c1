# SPDX-License-Identifier: MIT
foreach name : ['gateway_body', 'gateway_large', 'jwt_token', 'kv_stores', 'line_server', 'method_table', 'ports']
  test('server-' + name, executable('test_' + name, 'test_' + name + '.c', dependencies: [server_dep, cmocka_dep]),
    suite: 'server', timeout: 60)
endforeach

foreach name : ['late', 'lessor', 'tokens']
  test('server-' + name, executable('test_' + name, 'test_' + name + '.c', 'memory_backend.c',
    dependencies: [server_dep, cmocka_dep]), suite: 'server', timeout: 60)
endforeach

# They name their sources, so that `make tsan` does not compile the whole server.
foreach name, sources : {
    'audit_log': files('../../src/server/auth/audit_log.c'),
    'auth_workers': files('../../src/server/auth/auth_workers.c'),
    'late_syncs': files('../../src/io/slabs/late_syncs.c'),
    'safe_map': files('../../src/io/slabs/safe_map.c', '../../src/io/slabs/sudden_end.c'),
    'space_meter': files('../../src/server/space_meter.c'),
    'start_report': files('../../src/server/start_report.c', '../../src/server/notify.c')}
  test('server-' + name, executable('test_' + name, 'test_' + name + '.c', sources, include_directories: [server_rooms, etcd_rooms],
      dependencies: [kv_dep, node_dep, cmocka_dep]),
    suite: ['server', 'threads'], timeout: 60)
endforeach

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
test('server-watch_history', executable('test_watch_history', 'test_watch_history.c', 'memory_backend.c',
  dependencies: [server_dep, kv_help_dep, cmocka_dep]), suite: 'server', timeout: 60)
test('log_backend', executable('test_log_backend', 'test_log_backend.c', dependencies: [server_dep, kv_help_dep, cmocka_dep]),
  suite: 'server', timeout: 60)
foreach name : ['json_pieces', 'memory_budget']
  test('server-' + name, executable('test_' + name, 'test_' + name + '.c', dependencies: [server_dep, cmocka_dep]),
    suite: 'server', timeout: 180)
endforeach
