# SPDX-License-Identifier: MIT
# Names and addresses that behave as the test wants. This replaces getaddrinfo(), so its users share the program fake_hosts.
fake_host_dep = declare_dependency(include_directories: include_directories('.'), dependencies: loop_dep,
  sources: files('fake_resolver.c', 'silent_address.c'))

unit_tests += {'folder': 'io/loop', 'suite': 'loop', 'name': 'loop-@0@', 'names': ['loop_part', 'spinner'],
  'needs': [base_dep, loop_dep]}
unit_tests += {'folder': 'io/loop', 'suite': 'loop', 'program': 'fake_hosts', 'name': 'loop-@0@', 'names': ['dial'],
  'needs': [base_dep, fake_host_dep]}
