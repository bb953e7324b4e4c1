kv_help_lib = static_library('kv_help', 'kv_help.c', 'kv_model.c', dependencies: kv_dep)
kv_help_dep = declare_dependency(link_with: kv_help_lib, include_directories: include_directories('.'), dependencies: kv_dep)

foreach name : ['auth_model', 'auth_snapshot', 'command', 'compaction', 'deletion', 'digest', 'hash', 'image', 'index', 'key_index', 'kv', 'kv_memory', 'kv_slab_files', 'lease', 'lease_keys', 'members', 'snapshot', 'store', 'watch']
  test(name, executable(name + '_test', name + '_test.c', dependencies: [kv_help_dep, cmocka_dep]),
    suite: 'kv', timeout: 60)
endforeach
delta_test = executable('delta_test', 'delta_test.c', dependencies: [kv_help_dep, cmocka_dep])
test('delta', delta_test, suite: 'kv', timeout: 60)
auth_stories = executable('auth_test', 'auth_test.c', dependencies: [kv_help_dep, cmocka_dep])
test('auth_stories', auth_stories, suite: 'kv', timeout: 60)
test('kv_history', executable('kv_history_test', 'kv_history_test.c', 'kv_history_image.c', 'kv_history_reader.c', 'kv_history_snapshot.c', 'kv_history_txn.c', dependencies: [kv_help_dep, cmocka_dep]),
  suite: 'kv', timeout: 180)
