# SPDX-License-Identifier: MIT
test('etcd-backup', executable('test_backup', 'test_backup.c', '../../fuzz/sample_store.c', include_directories: '../../fuzz',
  dependencies: [etcd_dep, cmocka_dep]), suite: 'etcd', timeout: 60)
test('backup_text', executable('test_backup_text', 'test_backup_text.c', dependencies: [cmd_dep, cmocka_dep]), suite: 'cmd', timeout: 60)
test('history_digest', executable('history_digest_test', 'history_digest_test.c', dependencies: [kv_help_dep, cmocka_dep]),
  suite: 'kv', timeout: 60)
