# SPDX-License-Identifier: MIT
# Connections with or without TLS, and their certificates.
tls_channel_sources = ['channel.c', 'channel_handshake.c', 'channel_rotation.c', 'channel_wire.c']

tls_context_sources = ['tls_certificate.c', 'tls_check.c', 'tls_context.c', 'tls_expiry.c', 'tls_explain.c',
  'tls_file.c', 'tls_fitness.c', 'tls_folder.c', 'tls_issue.c', 'tls_items.c', 'tls_rules.c', 'tls_save.c',
  'tls_session.c', 'tls_set.c', 'tls_system.c', 'tls_tickets.c', 'tls_verify.c', 'tls_watch.c']

tls_sources = with_tls ? tls_channel_sources + tls_context_sources : ['channel_plain.c']
tls_needs = [base_dep, loop_dep] + (with_tls ? [ssl_dep, crypto_dep] : [])

tls_sources += ['channel_tcp.c', 'listener.c']
tls_sources = not with_units ? files(tls_sources) : custom_target(command: [write_units, tls_sources],
  output: run_command(units, ' '.join(tls_sources), check: true).stdout().split())
tls_lib = static_library('tls', tls_sources,
  dependencies: tls_needs, kwargs: cold_rules)
tls_dep = declare_dependency(link_with: tls_lib, include_directories: include_directories('.'), dependencies: tls_needs)
