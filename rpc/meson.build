# SPDX-License-Identifier: MIT
# HTTP and gRPC, server and client; knows nothing of what is asked.
rpc_rooms = include_directories('.', 'grpc', 'http', 'http1', 'http2', 'json')
# Distributions have added this function to older versions.
rpc_args = []
if meson.get_compiler('c').has_function('nghttp2_option_set_stream_reset_rate_limit', dependencies: nghttp2_dep)
  rpc_args += '-DHAVE_NGHTTP2_RESET_RATE_LIMIT'
endif
rpc_lib = static_library('rpc',
  'arena.c', 'client_socket.c', 'endpoints.c', 'http_port.c',
  'grpc/deadline_wheel.c', 'grpc/grpc.c', 'grpc/grpc_admission.c', 'grpc/grpc_client.c', 'grpc/grpc_client_call.c', 'grpc/grpc_counters.c',
  'grpc/grpc_deadline.c', 'grpc/grpc_local.c', 'grpc/grpc_local_stream.c', 'grpc/grpc_methods.c',
  'grpc/grpc_parse.c', 'grpc/grpc_status.c', 'grpc/grpc_stream.c', 'grpc/reply.c',
  'http/http_call.c',
  'http1/http1_answer.c', 'http1/http1_client.c', 'http1/http1_connection.c', 'http1/http1_parse.c',
  'http1/http1_server.c',
  'http2/http2_answer.c', 'http2/http2_connection.c', 'http2/http2_server.c', 'http2/http2_stream.c',
  'http2/http2_limits.c', 'http2/http2_web_answer.c', 'http2/http2_web_call.c', 'http2/http2_web_client.c',
  'http2/http2_web_head.c', 'http2/pool_memory.c',
  'json/base64.c', 'json/json_number.c', 'json/protobuf_json_read.c', 'json/protobuf_json_write.c',
  include_directories: rpc_rooms, c_args: rpc_args,
  dependencies: [base_dep, loop_dep, tls_dep, nghttp2_dep, http_parser_dep, protobuf_c_dep, jansson_dep], pic: true)
rpc_dep = declare_dependency(link_with: rpc_lib, include_directories: rpc_rooms,
  dependencies: [base_dep, loop_dep, tls_dep, nghttp2_dep, http_parser_dep, protobuf_c_dep, jansson_dep])
