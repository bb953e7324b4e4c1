# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'features/takeover', 'suite': 'member', 'names': ['takeover_plan'], 'needs': takeover_plan_dep}
