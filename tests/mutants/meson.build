# The table NAME.txt has the test mutants-NAME. affected.py relies on that.
mutants_python = import('python').find_installation()
mutants_folders = [meson.project_build_root(), meson.project_source_root()]

# The simulator has to find each mutant of these tables within the seeds that tests/sim runs.
foreach table, seeds : {'checkpoints': 500, 'divergence': 500, 'drills': 100, 'engine': 500, 'etcd': 1000, 'journal': 500, 'members': 500,
    'migration_seeds': 320, 'mutants': 1000, 'registers': 500, 'roster': 500, 'settings': 500, 'slabs': 200, 'start': 500}
  test('mutants-' + table, mutants_python, suite: ['mutants', 'thorough'], timeout: 600, depends: simulate,
    args: [files('run.py'), mutants_folders, files(table + '.txt'), '1..@0@'.format(seeds)])
  test('sim-controls-' + table, mutants_python, suite: ['sim', 'thorough', 'unsanitized'], timeout: 600,
    args: ['-B', files('controls.py'), simulate, files(table + '.txt'), table in ['etcd', 'drills'] ? ['--etcd', '--drill', '0'] : []])
endforeach

# A file of tests, in the program of its suite, has to find each mutant of these tables.
foreach table, finder : {
  'applier': ['sim', ['test_user_disk.c', '--case', 'a_sound*']],
  'clock': ['sim', ['test_user_clock.c', '--case', 'a_sound_machine_passes']],
  'delta': ['kv', 'delta_test.c'],
  'groups': ['groups', 'test_groups_sim.c'],
  'leases': ['etcd', 'test_lessor_pair.c'],
  'migration': ['server', 'test_mover.c'],
  'offers': ['member', 'test_engine_offers.c'],
  'owner': ['member', 'test_owner_plan.c'],
  'relay': ['etcd', 'test_relay_rights.c'],
  'replicas': ['member', 'test_replica_plan.c'],
  'requests': ['sim', ['test_user_requests.c', '--case', 'a_sound*']],
  'reuse': ['journal', 'test_reuse.c'],
  'shares': ['etcd', 'test_shares.c'],
  'disk_pressure': ['member', 'test_disk_pressure.c'],
  'slab_files': ['kv', 'kv_slab_files_test.c'],
  'streams': ['member', 'test_engine_streams.c'],
  'synod': ['paxos', 'test_synod.c'],
  'users': ['kv', 'auth_test.c'],
  'versions': ['sim', ['test_user_versions.c', '--case', 'a_sound*']],
}
  test('mutants-' + table, mutants_python, suite: ['mutants', 'thorough'], timeout: 600, depends: suite_programs[finder[0]],
    args: [files('run_test.py'), mutants_folders, files(table + '.txt'), ' '.join(['tests/suite' / finder[0], finder[1]])])
endforeach

# These few show in `make test` that the simulator finds mistakes.
test('mutants-sample', mutants_python, suite: 'mutants', timeout: 600, depends: simulate,
  args: [files('run.py'), mutants_folders, files('mutants.txt'), '1..1000', 'skip_sync_before_p2b', 'count_vote_twice'])
test('mutants-affected', mutants_python, suite: 'mutants', timeout: 60, args: ['-B', files('test_affected.py')])
test('mutants-changes', mutants_python, suite: ['mutants', 'thorough'], timeout: 60, args: ['-B', files('../mutation/test_changes.py')])
test('mutants-switches', mutants_python, suite: ['mutants', 'thorough'], timeout: 60, args: ['-B', files('../mutation/test_switches.py')])

# Each branch of these parts has to be taken by a test.
foreach part, programs : {
  'paxos': [suite_programs['paxos'], suite_programs['paxos_no_memory'], suite_programs['paper'], golden],
  'journal': [suite_programs['journal'], suite_programs['schedule_no_memory']],
}
  test('branches-' + part, mutants_python, suite: ['mutants', 'thorough', 'unsanitized'], timeout: 120, depends: programs,
    args: ['-B', files('branches.py'), meson.project_build_root(), part])
endforeach
