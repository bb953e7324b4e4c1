# SPDX-License-Identifier: MIT
# gRPC's calls without a socket or a clock.
if not with_calls
  calls_dep = []
  subdir_done()
endif
calls_lib = static_library('calls', 'arena.c', 'fair_queue.c', 'grpc.c', 'grpc_counters.c', 'grpc_local.c', 'grpc_methods.c',
  'grpc_parse.c', 'grpc_status.c', 'grpc_token.c',
  dependencies: [base_dep, protobuf_c_dep], kwargs: library_rules)
calls_dep = declare_dependency(link_with: calls_lib, include_directories: include_directories('.'), dependencies: [base_dep, protobuf_c_dep])
