# SPDX-License-Identifier: MIT
# The codec, and the transports over it.
net_rooms = include_directories('.', 'call', 'memory', 'tcp', 'user')
net_lib = static_library('net',
  'chunk.c', 'codec.c', 'decode.c', 'encode.c', 'encoded_queue.c', 'fields.c', 'peer_link.c', 'peer_link_tls.c', 'peer_links.c',
  'peer_network.c', 'peer_proto.c', 'roster_fetch.c', 'send_queue.c', 'value_block.c',
  'call/call_answers.c', 'call/call_server.c', 'call/call_transport.c', 'call/grpc_inbound.c', 'call/grpc_transport.c',
  'call/http_inbound.c', 'call/http_transport.c',
  'memory/memory_hub.c',
  'tcp/tcp.c', 'tcp/tcp_inbound.c', 'tcp/tcp_listener.c', 'tcp/tcp_question.c',
  'tcp/tcp_wire.c',
  'user/user_frame.c', 'user/user_transport.c',
  include_directories: net_rooms,
  dependencies: [base_dep, port_dep, proto_dep, rpc_dep, loop_dep, thread_dep], pic: true)
net_dep = declare_dependency(link_with: net_lib, include_directories: net_rooms,
  dependencies: [base_dep, port_dep, paxos_dep, proto_dep, rpc_dep, loop_dep, thread_dep])
