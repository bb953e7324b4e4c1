# SPDX-License-Identifier: MIT
foreach name : ['arena', 'grpc_local', 'grpc_methods', 'grpc_parse']
  test('calls-' + name, executable('test_' + name, 'test_' + name + '.c', dependencies: [calls_dep, proto_dep, cmocka_dep]),
    suite: 'calls', timeout: 60)
endforeach
