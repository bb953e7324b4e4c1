# SPDX-License-Identifier: MIT
foreach name : ['http1_client', 'http1_reader', 'protobuf_json', 'request_budget']
  test('rpc-' + name, executable('test_rpc_' + name, 'test_' + name + '.c', dependencies: [rpc_dep, proto_dep, cmocka_dep]),
    suite: 'rpc', timeout: 60)
endforeach

test('rpc-http1_reader_roster', executable('test_rpc_http1_reader_roster', 'test_http1_reader.c',
  '../../../src/io/rpc/http1/http1_reader.c', '../../../src/io/rpc/http1/http1_parser_roster.c', c_args: '-DROSTER_PARSER',
  include_directories: rpc_rooms, dependencies: cmocka_dep), suite: 'rpc', timeout: 60)

test('rpc-http2_beside_nghttp2', executable('test_rpc_http2_beside_nghttp2', 'test_http2_beside_nghttp2.c', 'http2_pair.c',
  dependencies: rpc_dep), suite: 'rpc', timeout: 60)

test('rpc-client_socket', executable('test_rpc_client_socket', 'test_client_socket.c',
  dependencies: [rpc_dep, fake_host_dep, cmocka_dep]), suite: 'rpc', timeout: 60)

test('rpc-grpc_client', executable('test_rpc_grpc_client', 'test_grpc_client.c', 'rpc_server_grpc.c',
  dependencies: [rpc_dep, cmocka_dep]), suite: 'rpc', timeout: 60)

test('rpc-tls_clients', executable('test_rpc_tls_clients', 'test_tls_clients.c', 'rpc_server_grpc.c', 'rpc_server_http1.c',
  dependencies: [rpc_dep, channel_bed_dep]), suite: ['rpc', 'threads'], timeout: 60)

rpc_server = executable('rpc_server', 'rpc_server.c', 'rpc_server_grpc.c', 'rpc_server_http1.c', dependencies: rpc_dep,
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'])

rpc_python = import('python').find_installation()
foreach name : ['grpc_streams', 'http1', 'http2_frames', 'http2_web', 'limits', 'no_memory', 'tls']
  test('rpc-' + name, rpc_python, suite: ['rpc', 'processes'], timeout: 120, depends: rpc_server,
    env: {'RPC_SERVER': rpc_server.full_path(), 'PYTHONDONTWRITEBYTECODE': '1',
      'PYTHONPATH': ':'.join([meson.project_source_root() / 'tests', meson.project_source_root() / 'tests' / 'e2e'])},
    args: ['-m', 'pytest', '-q', '-rA', '--show-capture=stdout', '-p', 'no:cacheprovider', files('test_' + name + '.py')])
endforeach
