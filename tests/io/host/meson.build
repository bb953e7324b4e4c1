# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'io/host', 'suite': 'host', 'timeout': 180, 'names': ['logger_stderr', 'spill_heap'], 'needs': node_dep}
unit_tests += {'folder': 'io/host', 'suite': 'host', 'marks': 'threads', 'names': ['failpoints', 'host', 'request_queue']}
unit_tests += {'folder': 'io/host', 'suite': 'host', 'marks': 'threads', 'timeout': 180, 'priority': 1, 'names': ['host_members']}
