# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'features/backup', 'suite': 'etcd', 'name': 'etcd-@0@', 'names': ['backup'],
  'with': files('../../fuzz/sample_store.c'), 'needs': declare_dependency(include_directories: '../../fuzz')}
unit_tests += {'folder': 'features/backup', 'suite': 'etcd', 'name': 'etcd-@0@', 'names': ['extras_feed']}
unit_tests += {'folder': 'features/backup', 'suite': 'cmd', 'names': ['backup_text']}
unit_tests += {'folder': 'features/backup', 'suite': 'kv', 'file': '@0@_test.c', 'names': ['history_digest']}
