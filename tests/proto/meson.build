# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'proto', 'suite': 'proto', 'program': 'calls', 'name': 'proto-@0@', 'names': ['numbers'],
  'needs': proto_dep}
