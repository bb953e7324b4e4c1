# SPDX-License-Identifier: MIT
test('etcd-insight', executable('test_insight', 'test_insight.c', dependencies: [etcd_dep, cmocka_dep]), suite: 'etcd', timeout: 60)
test('etcd-judgement', executable('test_judgement', 'test_judgement.c', dependencies: [etcd_dep, cores_dep, cmocka_dep]),
  suite: 'etcd', timeout: 60)
test('etcd-load', executable('test_load', 'test_load.c', dependencies: [etcd_dep, kv_help_dep, cmocka_dep]), suite: 'etcd', timeout: 60)
