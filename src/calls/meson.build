# SPDX-License-Identifier: MIT
# gRPC's calls without a socket or a clock.
if not with_calls
  calls_dep = []
  subdir_done()
endif
calls_sources = [
  'arena.c', 'client_budget.c', 'fair_queue.c', 'grpc.c', 'grpc_counters.c', 'grpc_local.c', 'grpc_methods.c', 'grpc_parse.c',
  'grpc_memory.c', 'grpc_status.c', 'grpc_token.c', 'spool.c', 'spool_send.c',
]
calls_sources = not with_units ? files(calls_sources) : custom_target(command: [write_units, calls_sources],
  output: run_command(units, ' '.join(calls_sources), check: true).stdout().split())
calls_lib = static_library('calls', calls_sources,
  dependencies: [base_dep, protobuf_c_dep], kwargs: library_rules)
calls_dep = declare_dependency(link_with: calls_lib, include_directories: include_directories('.'), dependencies: [base_dep, protobuf_c_dep])
