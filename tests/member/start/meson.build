# SPDX-License-Identifier: MIT
foreach name : ['cluster_spec', 'start_plan']
  test(name, executable('test_' + name, 'test_' + name + '.c', dependencies: [start_dep, cmocka_dep]), suite: 'member', timeout: 60)
endforeach
test('start_refusals', executable('test_start_refusals', 'test_start_refusals.c', '../../../src/cmd/exit_status.c',
    include_directories: cmd_rooms, dependencies: [sim_dep, cmocka_dep]),
  args: files('../../../docs/refusals.md'), suite: 'member', timeout: 60)
