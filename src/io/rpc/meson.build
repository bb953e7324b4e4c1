# SPDX-License-Identifier: MIT
# HTTP and gRPC, server and client; knows nothing of what is asked.
rpc_subfolders = include_directories('.', 'grpc', 'http', 'http1', 'http2', 'json')

rpc_parsers = {'llhttp': 'http1/http1_parser_llhttp.c', 'http-parser': 'http1/http1_parser_legacy.c'}
rpc_sources = ['client_socket.c', 'endpoints.c']
rpc_call_sources = [
  'http_port.c',
  'grpc/grpc_client.c', 'grpc/grpc_port.c', 'grpc/reply.c',
  'http/http_call.c',
  'http1/http1_call.c', 'http1/http1_client.c', 'http1/http1_connection.c', 'http1/http1_parse.c',
  'http1/http1_reader.c', 'http1/http1_server.c',
  'http2/http2_answer.c', 'http2/http2_connection.c', 'http2/http2_server.c', 'http2/http2_stream.c',
  'http2/http2_flow.c', 'http2/http2_limits.c', 'http2/http2_pings.c', 'http2/http2_turn.c',
  'http2/http2_web_answer.c', 'http2/http2_web_call.c', 'http2/http2_web_client.c',
  'http2/http2_web_head.c', 'http2/http2_reader.c', 'http2/http2_receive.c', 'http2/http2_send.c', 'http2/http2_writer.c',
  'json/json_number.c', 'json/json_parse.c', 'json/json_writer.c', 'json/protobuf_json_read.c', 'json/protobuf_json_write.c',
]
rpc_needs = [base_dep, loop_dep, tls_dep]
if with_calls
  rpc_sources += rpc_call_sources + rpc_parsers[http_parser]
  rpc_needs += [calls_dep, nghttp2_dep, http_parser_dep, protobuf_c_dep]
endif

rpc_sources = not with_units ? files(rpc_sources) : custom_target(command: [write_units, rpc_sources],
  output: run_command(units, ' '.join(rpc_sources), check: true).stdout().split())
rpc_lib = static_library('rpc', rpc_sources,
  include_directories: rpc_subfolders, dependencies: rpc_needs, kwargs: library_rules)
rpc_dep = declare_dependency(link_with: rpc_lib, include_directories: rpc_subfolders, dependencies: rpc_needs)
