# SPDX-License-Identifier: MIT
# For tests that need certificates.
tls_fixture_dep = declare_dependency(include_directories: include_directories('.'), dependencies: tls_dep,
  link_with: static_library('tls_fixture', 'tls_fixture.c', dependencies: tls_dep))
