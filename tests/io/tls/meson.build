# SPDX-License-Identifier: MIT
# This library is for the tests that need certificates.
tls_fixture_dep = declare_dependency(include_directories: include_directories('.'), dependencies: tls_dep,
  link_with: static_library('tls_fixture', 'tls_fixture.c', dependencies: tls_dep))

channel_bed_dep = declare_dependency(dependencies: [tls_fixture_dep, cmocka_dep],
  link_with: static_library('channel_bed', 'channel_bed.c', dependencies: [tls_fixture_dep, cmocka_dep]))

unit_tests += {'folder': 'io/tls', 'suite': 'tls', 'marks': 'threads', 'name': 'tls-@0@',
  'names': ['channel', 'channel_handshake', 'reload'], 'with': files('tls_trial.c'), 'needs': channel_bed_dep}
unit_tests += {'folder': 'io/tls', 'suite': 'tls', 'name': 'tls-@0@', 'names': ['exit', 'files', 'session']}
# This program loads the library by itself, so it must not be linked with OpenSSL.
test('tls-unload', executable('test_tls_unload', 'test_unload.c'), args: decree_shared, suite: ['tls', 'unsanitized'], timeout: 60)
