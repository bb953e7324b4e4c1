# SPDX-License-Identifier: MIT
net_bed = static_library('net_bed', 'bed.c', 'bed_links.c', 'bed_user.c', 'loop_node.c', 'message_tools.c',
  dependencies: [net_dep, tls_fixture_dep, cmocka_dep], build_by_default: false)
net_test_deps = [net_dep, tls_fixture_dep, cmocka_dep]
with_threads = ['call', 'memory_threads', 'tcp', 'user_transport']
with_fake_hosts = ['call', 'link_proof', 'peer_links', 'peer_tls']
foreach name : ['call', 'codec', 'golden_frames', 'http_abuse', 'inbox', 'link_proof', 'memory_threads', 'peer_links', 'peer_proto', 'peer_tls', 'send_queue', 'tcp', 'tcp_abuse', 'user_transport']
  test(name, executable('test_net_' + name, 'test_' + name + '.c', link_with: net_bed, include_directories: '../..',
    c_args: name == 'tcp' ? '-DOS_FORM="@0@"'.format(os_form) : [], dependencies: net_test_deps + (name in with_fake_hosts ? [fake_host_dep] : [])),
    suite: ['net'] + (name in with_threads ? ['threads'] : []) + (name == 'link_proof' ? ['thorough'] : []), timeout: 60)
endforeach

conformance = executable('test_net_conformance', 'test_conformance.c', link_with: net_bed, dependencies: net_test_deps)
foreach kind : ['http', 'grpc', 'tcp', 'TLS', 'memory', 'user', 'user, in pieces']
  test('conformance, ' + kind, conformance, args: kind, suite: 'net', timeout: 60, priority: 1)
endforeach

test('no_memory', executable('test_net_no_memory', 'test_no_memory.c', link_with: net_bed, dependencies: net_test_deps,
  link_args: '-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup'), suite: 'net', timeout: 60)
