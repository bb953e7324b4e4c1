# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'features/migration', 'suite': 'server', 'name': 'server-@0@', 'timeout': 120,
  'names': ['mover', 'pace'],
  'with': files('mover_tests.c', 'test_mover_back.c', 'test_mover_clients.c', 'test_mover_faults.c', 'test_mover_fence.c',
    'test_mover_late.c', 'test_mover_leases.c', 'test_mover_pause.c', 'test_mover_tend.c', 'test_mover_voters.c'),
  'needs': sim_etcd_dep}
unit_tests += {'folder': 'features/migration', 'suite': 'etcd', 'name': 'etcd-@0@', 'names': ['relay_answers', 'relay_rights']}
unit_tests += {'folder': 'features/migration', 'suite': 'cmd', 'names': ['migrate_print']}
