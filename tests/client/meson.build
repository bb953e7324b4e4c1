# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'client', 'suite': 'client', 'marks': 'threads', 'program': 'fake_hosts', 'names': ['client'],
  'with': files('fake_server.c'), 'needs': [client_dep, fake_host_dep]}
