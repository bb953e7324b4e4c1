# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'member/start', 'suite': 'member', 'names': ['owner_plan', 'replica_plan', 'start_plan'],
  'needs': start_dep}
unit_tests += {'folder': 'member/start', 'suite': 'member', 'args': files('../../../docs/reference/refusals.md'),
  'names': ['start_refusals'], 'with': files('start_bed.c', '../../../src/cmd/advice.c', '../../../src/cmd/exit_status.c'),
  'needs': [sim_dep, takeover_plan_dep, declare_dependency(include_directories: cmd_subfolders)]}
