# SPDX-License-Identifier: MIT
test('start_plan', executable('test_start_plan', 'test_start_plan.c', dependencies: [start_dep, cmocka_dep]), suite: 'member', timeout: 60)
test_replica_plan = executable('test_replica_plan', 'test_replica_plan.c', dependencies: [start_dep, cmocka_dep])
test('replica_plan', test_replica_plan, suite: 'member', timeout: 60)
test('start_refusals', executable('test_start_refusals', 'test_start_refusals.c', 'start_bed.c', '../../../src/cmd/exit_status.c',
    include_directories: cmd_rooms, dependencies: [sim_dep, takeover_plan_dep, cmocka_dep]),
  args: files('../../../docs/reference/refusals.md'), suite: 'member', timeout: 60)
test_owner_plan = executable('test_owner_plan', 'test_owner_plan.c', dependencies: [start_dep, cmocka_dep])
test('owner_plan', test_owner_plan, suite: 'member', timeout: 60)
