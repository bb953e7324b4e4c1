# SPDX-License-Identifier: MIT
net_bed = static_library('net_bed', 'bed.c', 'bed_links.c', 'bed_user.c', 'loop_node.c', 'message_tools.c',
  dependencies: [net_dep, tls_fixture_dep, cmocka_dep], build_by_default: false)
net_bed_dep = declare_dependency(link_with: net_bed, dependencies: [net_dep, tls_fixture_dep])

unit_tests += {'folder': 'io/net', 'suite': 'net',
  'names': ['codec', 'golden_frames', 'http_abuse', 'inbox', 'peer_proto', 'send_queue', 'tcp_abuse'], 'needs': net_bed_dep}
unit_tests += {'folder': 'io/net', 'suite': 'net', 'marks': 'threads', 'names': ['memory_threads', 'tcp', 'user_transport']}
foreach kind : ['http', 'grpc', 'tcp', 'TLS', 'memory', 'user', 'user, in pieces']
  unit_tests += {'folder': 'io/net', 'suite': 'net', 'name': 'conformance, ' + kind, 'args': kind, 'priority': 1,
    'names': ['conformance']}
endforeach
unit_tests += {'folder': 'io/net', 'suite': 'net', 'program': 'fake_hosts', 'names': ['peer_links', 'peer_tls'],
  'needs': net_bed_dep}
unit_tests += {'folder': 'io/net', 'suite': 'net', 'marks': 'threads', 'program': 'fake_hosts', 'names': ['call']}
unit_tests += {'folder': 'io/net', 'suite': 'net', 'marks': 'thorough', 'program': 'fake_hosts', 'names': ['link_proof']}
unit_tests += {'folder': 'io/net', 'suite': 'net', 'program': 'net_no_memory', 'names': ['no_memory'],
  'needs': [net_bed_dep, declare_dependency(link_args: '-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup')]}
