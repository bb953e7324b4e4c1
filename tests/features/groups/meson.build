# SPDX-License-Identifier: MIT
test_groups_sim = executable('test_groups_sim', 'test_groups_sim.c', 'sim_process.c', dependencies: [sharing_dep, sim_dep])
test('groups_sim', test_groups_sim, suite: 'groups', timeout: 120, priority: 1)
foreach name : ['lead_spread', 'log_fold', 'shared_entries', 'shared_links']
  test(name, executable('test_' + name, 'test_' + name + '.c', dependencies: [sharing_dep, cmocka_dep]), suite: 'groups')
endforeach
