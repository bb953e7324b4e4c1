# SPDX-License-Identifier: MIT
client_lib = static_library('client', 'client.c', 'client_calls.c', 'client_lease.c', 'client_members.c', 'client_session.c', 'client_snapshot.c', 'client_watch.c',
  'client_auth.c', 'client_contend.c', 'client_login.c', 'client_stream.c', 'http_get.c', 'client_keepalive.c', 'srv_discovery.c',
  include_directories: include_directories('.'), dependencies: [base_dep, proto_dep, rpc_dep, meson.get_compiler('c').find_library('resolv')])
client_dep = declare_dependency(link_with: client_lib, include_directories: include_directories('.'),
  dependencies: [base_dep, proto_dep, rpc_dep])
