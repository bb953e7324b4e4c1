# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'os', 'suite': 'os', 'marks': 'threads', 'names': ['os'], 'needs': os_dep}
unit_tests += {'folder': 'os', 'suite': 'os', 'timeout': 180, 'names': ['cpu_quota', 'memory_limit'], 'needs': node_dep}
