# SPDX-License-Identifier: MIT
test_groups_sim = executable('test_groups_sim', 'test_groups_sim.c', 'sim_process.c', dependencies: [sharing_dep, sim_dep])
test('groups_sim', test_groups_sim, suite: 'groups', timeout: 120)
test('lead_spread', executable('test_lead_spread', 'test_lead_spread.c', dependencies: [sharing_dep, cmocka_dep]), suite: 'groups')
test('log_fold', executable('test_log_fold', 'test_log_fold.c', dependencies: [sharing_dep, cmocka_dep]), suite: 'groups')
