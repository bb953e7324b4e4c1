# SPDX-License-Identifier: MIT
test('takeover_plan', executable('test_takeover_plan', 'test_takeover_plan.c', dependencies: [takeover_plan_dep, cmocka_dep]),
  suite: 'member', timeout: 60)
