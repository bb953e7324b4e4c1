# SPDX-License-Identifier: MIT
# The codec, and the transports over it.
net_subfolders = include_directories('.', 'call', 'memory', 'tcp', 'user')
net_sources = [
  'chunk.c', 'codec.c', 'decode.c', 'drop_log.c', 'encode.c', 'fields.c', 'link_pace.c', 'link_silence.c', 'peer_link.c',
  'peer_links.c', 'peer_network.c', 'roster_fetch.c', 'send_queue.c', 'value_block.c',
  'memory/memory_hub.c',
  'user/user_frame.c', 'user/user_transport.c',
]
if with_calls
  net_sources += ['peer_proto.c', 'call/call_transport.c']
endif

# Each transport has an open function and sources. peer_network.c gets the function, or NULL.
network_opens = configuration_data()
foreach name, network : {
  'tcp': ['tcp_open', ['tcp/tcp_inbound.c', 'tcp/tcp_votes.c', 'tcp/tcp_wire.c']],
  'http': ['http_transport_open', ['call/http_transport.c']],
  'grpc': ['grpc_transport_open', ['call/grpc_transport.c']],
}
  network_opens.set('NETWORK_OPEN_' + name.to_upper(), name in transports ? network[0] : 'NULL')
  net_sources += name in transports ? network[1] : []
endforeach
configure_file(output: 'network_opens.h', configuration: network_opens)

net_sources = not with_units ? files(net_sources) : custom_target(command: [write_units, net_sources],
  output: run_command(units, ' '.join(net_sources), check: true).stdout().split())
net_lib = static_library('net', net_sources,
  include_directories: net_subfolders,
  dependencies: [base_dep, port_dep, proto_dep, rpc_dep, loop_dep, thread_dep], kwargs: library_rules)
net_dep = declare_dependency(link_with: net_lib, include_directories: net_subfolders,
  dependencies: [base_dep, port_dep, paxos_dep, proto_dep, rpc_dep, loop_dep, thread_dep])
