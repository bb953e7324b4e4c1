# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'io/rpc', 'suite': 'rpc', 'name': 'rpc-@0@',
  'names': ['grpc_client', 'http1_client', 'http1_reader', 'http2_beside_nghttp2', 'protobuf_json', 'request_budget'],
  'with': files('http2_pair.c', 'rpc_server_grpc.c', 'rpc_server_http1.c'), 'needs': [rpc_dep, proto_dep]}
unit_tests += {'folder': 'io/rpc', 'suite': 'rpc', 'marks': 'threads', 'name': 'rpc-@0@', 'names': ['tls_clients'],
  'needs': channel_bed_dep}
unit_tests += {'folder': 'io/rpc', 'suite': 'rpc', 'program': 'fake_hosts', 'name': 'rpc-@0@', 'names': ['client_socket'],
  'needs': rpc_dep}
unit_tests += {'folder': 'io/rpc', 'suite': 'rpc', 'program': 'roster_parser', 'name': 'rpc-@0@_roster',
  'names': ['http1_reader'],
  'with': files('../../../src/io/rpc/http1/http1_reader.c', '../../../src/io/rpc/http1/http1_parser_roster.c'),
  'needs': declare_dependency(include_directories: rpc_rooms, compile_args: '-DROSTER_PARSER')}

rpc_server = executable('rpc_server', 'rpc_server.c', 'rpc_server_grpc.c', 'rpc_server_http1.c', dependencies: rpc_dep,
  link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'])

rpc_python = import('python').find_installation()
foreach name : ['grpc_streams', 'http1', 'http2_frames', 'http2_web', 'limits', 'no_memory', 'tls']
  test('rpc-' + name, rpc_python, suite: ['rpc', 'processes'], timeout: 120, depends: rpc_server,
    env: {'RPC_SERVER': rpc_server.full_path(), 'PYTHONDONTWRITEBYTECODE': '1',
      'PYTHONPATH': ':'.join([meson.project_source_root() / 'tests', meson.project_source_root() / 'tests' / 'e2e'])},
    args: ['-m', 'pytest', '-q', '-rA', '--show-capture=stdout', '-p', 'no:cacheprovider', files('test_' + name + '.py')])
endforeach
