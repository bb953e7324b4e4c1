# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'calls', 'suite': 'calls', 'name': 'calls-@0@',
  'names': ['arena', 'client_budget', 'grpc_local', 'grpc_methods', 'grpc_parse'], 'needs': [calls_dep, proto_dep]}
