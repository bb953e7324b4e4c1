# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'io/rpc', 'suite': 'rpc', 'name': 'rpc-@0@',
  'names': ['grpc_client', 'http1_client', 'http1_reader', 'http2_beside_nghttp2', 'protobuf_json'],
  'with': files('http2_pair.c', 'rpc_server_grpc.c', 'rpc_server_http1.c'), 'needs': [rpc_dep, proto_dep, jansson_dep]}
unit_tests += {'folder': 'io/rpc', 'suite': 'rpc', 'marks': 'threads', 'name': 'rpc-@0@', 'names': ['tls_clients'],
  'needs': channel_bed_dep}
unit_tests += {'folder': 'io/rpc', 'suite': 'rpc', 'program': 'fake_hosts', 'name': 'rpc-@0@', 'names': ['client_socket'],
  'needs': rpc_dep}

rpc_server = executable('rpc_server', 'rpc_server.c', 'rpc_server_grpc.c', 'rpc_server_http1.c', dependencies: rpc_dep,
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'])

rpc_http2 = files('test_grpc_streams.py', 'test_http2_frames.py', 'test_http2_web.py', 'test_limits.py')
rpc_http1 = files('test_http1.py', 'test_no_memory.py', 'test_tls.py')
foreach name, cases : {'http1': [rpc_http1, '-m', 'not thorough'], 'http2': [rpc_http2, '-m', 'not thorough'],
    'long': [rpc_http1, rpc_http2, '-m', 'thorough']}
  test('rpc-' + name, import('python').find_installation(), suite: ['rpc', 'processes'] + (name == 'long' ? ['thorough'] : []),
    timeout: 180, depends: rpc_server, priority: 1,
    env: {'RPC_SERVER': rpc_server.full_path(), 'PYTHONDONTWRITEBYTECODE': '1',
      'PYTHONPATH': ':'.join([meson.project_source_root() / 'tests', meson.project_source_root() / 'tests' / 'e2e'])},
    args: [files('../../run_pytest.py'), cases])
endforeach
