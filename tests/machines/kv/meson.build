kv_help_lib = static_library('kv_help', 'kv_help.c', 'kv_model.c', dependencies: kv_dep)
kv_help_dep = declare_dependency(link_with: kv_help_lib, include_directories: include_directories('.'), dependencies: kv_dep)

unit_tests += {'folder': 'machines/kv', 'suite': 'kv', 'file': '@0@_test.c',
  'names': ['auth_model', 'auth_snapshot', 'command', 'compaction', 'deletion', 'delta', 'digest', 'hash', 'index', 'key_index',
    'kv', 'kv_build', 'kv_memory', 'lease', 'lease_keys', 'members', 'snapshot', 'store', 'watch'], 'needs': kv_help_dep}
unit_tests += {'folder': 'machines/kv', 'suite': 'kv', 'name': 'auth_stories', 'file': '@0@_test.c', 'names': ['auth']}
unit_tests += {'folder': 'machines/kv', 'suite': 'kv', 'file': '@0@_test.c', 'marks': thorough_unless_sanitized, 'timeout': 180,
  'names': ['kv_history'],
  'with': files('kv_history_image.c', 'kv_history_reader.c', 'kv_history_snapshot.c', 'kv_history_txn.c')}
# These tests keep slab files on the simulator's disk.
unit_tests += {'folder': 'machines/kv', 'suite': 'kv', 'file': '@0@_test.c', 'timeout': 120,
  'names': ['image', 'image_damage', 'kv_doubts', 'kv_salvage', 'kv_slab_faults', 'kv_slab_files'], 'needs': sim_etcd_dep}
