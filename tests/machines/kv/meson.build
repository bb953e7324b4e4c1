kv_help_lib = static_library('kv_help', 'kv_help.c', 'kv_model.c', dependencies: kv_dep)
kv_help_dep = declare_dependency(link_with: kv_help_lib, include_directories: include_directories('.'), dependencies: kv_dep)

foreach name : ['auth_model', 'auth_snapshot', 'command', 'compaction', 'deletion', 'digest', 'hash', 'index', 'key_index', 'kv', 'kv_build', 'kv_memory', 'lease', 'lease_keys', 'members', 'snapshot', 'store', 'watch']
  test(name, executable(name + '_test', name + '_test.c', dependencies: [kv_help_dep, cmocka_dep]),
    suite: 'kv', timeout: 60)
endforeach
delta_test = executable('delta_test', 'delta_test.c', dependencies: [kv_help_dep, cmocka_dep])
test('delta', delta_test, suite: 'kv', timeout: 60)
# These tests keep slab files on the simulator's disk.
test('image', executable('image_test', 'image_test.c', dependencies: [kv_help_dep, sim_etcd_dep, cmocka_dep]), suite: 'kv', timeout: 60)
slab_files_test = executable('kv_slab_files_test', 'kv_slab_files_test.c', dependencies: [kv_help_dep, sim_etcd_dep, cmocka_dep])
test('kv_slab_files', slab_files_test, suite: 'kv', timeout: 120)
test('kv_slab_faults', executable('kv_slab_faults_test', 'kv_slab_faults_test.c', dependencies: [kv_help_dep, sim_etcd_dep, cmocka_dep]),
  suite: 'kv', timeout: 60)
test('image_damage', executable('image_damage_test', 'image_damage_test.c', dependencies: [kv_help_dep, sim_etcd_dep, cmocka_dep]),
  suite: 'kv', timeout: 60)
test('kv_salvage', executable('kv_salvage_test', 'kv_salvage_test.c', dependencies: [kv_help_dep, sim_etcd_dep, cmocka_dep]),
  suite: 'kv', timeout: 60)
test('kv_doubts', executable('kv_doubts_test', 'kv_doubts_test.c', dependencies: [kv_help_dep, sim_etcd_dep, cmocka_dep]),
  suite: 'kv', timeout: 60)
auth_stories = executable('auth_test', 'auth_test.c', dependencies: [kv_help_dep, cmocka_dep])
test('auth_stories', auth_stories, suite: 'kv', timeout: 60)
test('kv_history', executable('kv_history_test', 'kv_history_test.c', 'kv_history_image.c', 'kv_history_reader.c', 'kv_history_snapshot.c', 'kv_history_txn.c', dependencies: [kv_help_dep, cmocka_dep]),
  suite: 'kv', timeout: 180)
