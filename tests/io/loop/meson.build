# SPDX-License-Identifier: MIT
# For tests of programs that connect: names and addresses that behave as the test wants.
fake_host_dep = declare_dependency(include_directories: include_directories('.'), dependencies: loop_dep,
  sources: files('fake_resolver.c', 'silent_address.c'))

foreach name : ['dial', 'loop_part', 'spinner']
  test('loop-' + name, executable('test_loop_' + name, 'test_' + name + '.c',
    dependencies: [base_dep, loop_dep, name == 'dial' ? fake_host_dep : [], cmocka_dep]), suite: 'loop', timeout: 60)
endforeach
