# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'machines/broadcast', 'suite': 'broadcast', 'names': ['holdback', 'properties'],
  'needs': [broadcast_dep, cores_dep]}
unit_tests += {'folder': 'machines/broadcast', 'suite': 'broadcast', 'marks': 'threads', 'timeout': 120,
  'names': ['broadcast', 'over_own_transport'], 'needs': node_dep}
