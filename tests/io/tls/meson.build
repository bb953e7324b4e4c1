# SPDX-License-Identifier: MIT
# This library is for the tests that need certificates.
tls_fixture_dep = declare_dependency(include_directories: include_directories('.'), dependencies: tls_dep,
  link_with: static_library('tls_fixture', 'tls_fixture.c', dependencies: tls_dep))

channel_bed_dep = declare_dependency(dependencies: [tls_fixture_dep, cmocka_dep],
  link_with: static_library('channel_bed', 'channel_bed.c', dependencies: [tls_fixture_dep, cmocka_dep]))
foreach name : ['channel', 'channel_handshake']
  test('tls-' + name, executable('test_tls_' + name, 'test_' + name + '.c', dependencies: channel_bed_dep),
    suite: ['tls', 'threads'], timeout: 60)
endforeach

foreach name : ['files', 'reload', 'session']
  test('tls-' + name, executable('test_tls_' + name, 'test_' + name + '.c', 'tls_trial.c',
    dependencies: [tls_fixture_dep, cmocka_dep]), suite: name == 'reload' ? ['tls', 'threads'] : 'tls', timeout: 60)
endforeach

test('tls-exit', executable('test_tls_exit', 'test_exit.c', dependencies: tls_fixture_dep), suite: 'tls', timeout: 60)
test('tls-unload', executable('test_tls_unload', 'test_unload.c'), args: decree_shared, suite: ['tls', 'unsanitized'], timeout: 60)
