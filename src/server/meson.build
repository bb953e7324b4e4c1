# SPDX-License-Identifier: MIT
server_subfolders = [include_directories('.', '../io/slabs', 'auth', 'lines', 'web'), features_server_subfolders]
zlib_dep = dependency('zlib')
server_needs = [etcd_dep, base_dep, paxos_dep, kv_dep, log_dep, loop_dep, proto_dep, node_dep, rpc_dep, crypto_dep, crypt_dep, zlib_dep,
  replicas_dep, features_server_needs]
server_sources = [
  'base_extras.c', 'base_image.c', 'disk_watch.c', 'etcd_front.c', 'failed_journal.c', 'failpoint_port.c', 'host_store.c',
  'member_extras.c', 'member_exchange.c', 'member_memory.c', 'notify.c', 'request_inflate.c', 'serve.c', 'serve_limit.c',
  'serve_listen.c', 'serve_ready.c', 'serve_stop.c', 'serve_tls.c', 'serve_warnings.c', 'server_feature.c', 'sha256.c',
  'snapshot_file.c', 'space_meter.c', 'start_report.c', 'store_checks.c', 'system_ports.c',
  '../io/slabs/late_syncs.c', '../io/slabs/safe_map.c', '../io/slabs/slab_files.c', '../io/slabs/sudden_end.c',
  'auth/audit_log.c', 'auth/auth_workers.c', 'auth/jwt_keys.c', 'auth/jwt_token.c', 'auth/secret_file.c',
  'lines/line_server.c', 'lines/log_gather.c', 'lines/log_member.c', 'lines/log_protocol.c',
  'lines/log_rights.c', 'lines/log_service.c', 'lines/log_session.c',
  'web/console.c', 'web/gateway.c', 'web/gateway_body.c', 'web/gateway_large.c', 'web/gateway_pieces.c', 'web/gateway_stream.c',
  'web/gateway_wait.c', 'web/health.c', 'web/json_pieces.c', 'web/metrics.c', 'web/metrics_grpc.c',
  'web/metrics_process.c', 'web/page.c', 'web/web.c', 'web/web_access.c',
]
server_sources = not with_units ? files(server_sources) : custom_target(command: [write_units, server_sources],
  output: run_command(units, ' '.join(server_sources), check: true).stdout().split())
server_lib = static_library('server', server_sources,
  'lines/log_backend.c', # a fuzzer replaces its functions, which the linker cannot do within a unit
  features_server, include_directories: server_subfolders, dependencies: server_needs, pic: true, c_args: cold_args)
server_dep = declare_dependency(link_with: server_lib, include_directories: server_subfolders, dependencies: server_needs)
