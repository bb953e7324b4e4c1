# The table NAME.txt has the test mutants-NAME. affected.py relies on that.
mutants_python = import('python').find_installation()
mutants_folders = [meson.project_build_root(), meson.project_source_root()]

# The simulator has to find each mutant of these tables within the seeds that tests/sim runs.
foreach table, seeds : {'checkpoints': 500, 'divergence': 500, 'drills': 100, 'engine': 500, 'etcd': 1000, 'journal': 500, 'members': 500,
    'migration_seeds': 320, 'mutants': 1000, 'registers': 500, 'roster': 500, 'settings': 500, 'slabs': 200, 'start': 500}
  test('mutants-' + table, mutants_python, suite: ['mutants', 'thorough'], timeout: 600, depends: [simulate, simulate_main],
    args: [files('run.py'), mutants_folders, files(table + '.txt'), '1..@0@'.format(seeds)])
endforeach

# A test program has to find each mutant of these tables.
foreach table, program : {'applier': test_sim_applier, 'delta': delta_test, 'groups': test_groups_sim, 'leases': lessor_pair,
    'migration': test_mover,
    'offers': test_engine_offers, 'reuse': test_journal_reuse, 'slab_files': slab_files_test,
    'relay': test_relay_rights, 'replicas': test_replica_plan, 'shares': test_shares, 'shortage': test_shortage,
    'owner': test_owner_plan, 'streams': test_engine_streams, 'synod': test_synod, 'users': auth_stories, 'versions': test_sim_versions}
  test('mutants-' + table, mutants_python, suite: ['mutants', 'thorough'], timeout: 600, depends: program,
    args: [files('run_test.py'), mutants_folders, files(table + '.txt'), program.full_path().replace(mutants_folders[0] + '/', '')])
endforeach

# These few show in `make test` that the simulator finds mistakes.
test('mutants-sample', mutants_python, suite: 'mutants', timeout: 600, depends: [simulate, simulate_main],
  args: [files('run.py'), mutants_folders, files('mutants.txt'), '1..1000', 'skip_sync_before_p2b', 'count_vote_twice'])
test('mutants-affected', mutants_python, suite: 'mutants', timeout: 60, args: ['-B', files('test_affected.py')])
test('mutants-changes', mutants_python, suite: 'mutants', timeout: 60, args: ['-B', files('../mutation/test_changes.py')])
test('mutants-switches', mutants_python, suite: 'mutants', timeout: 60, args: ['-B', files('../mutation/test_switches.py')])
