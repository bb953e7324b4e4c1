# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'features/insight', 'suite': 'etcd', 'name': 'etcd-@0@', 'names': ['insight', 'judgement', 'load'],
  'needs': cores_dep}
