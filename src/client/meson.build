# SPDX-License-Identifier: MIT
client_sources = [
  'client.c', 'client_calls.c', 'client_contend.c', 'client_login.c', 'client_session.c', 'client_stream.c', 'client_watch.c',
  'http_get.c', 'srv_discovery.c',
]
client_sources = not with_units ? files(client_sources) : custom_target(command: [write_units, client_sources],
  output: run_command(units, ' '.join(client_sources), check: true).stdout().split())
client_lib = static_library('client', client_sources,
  include_directories: include_directories('.'), dependencies: [base_dep, proto_dep, rpc_dep, meson.get_compiler('c').find_library('resolv')],
  c_args: cold_args)
client_dep = declare_dependency(link_with: client_lib, include_directories: include_directories('.'),
  dependencies: [base_dep, proto_dep, rpc_dep])
