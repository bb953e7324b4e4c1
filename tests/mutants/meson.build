# SPDX-License-Identifier: MIT
# Each sabotage has to be found within the seeds that tests/sim runs. They take what the others leave of the processors, who
# wait more than they work.
test('mutants', import('python').find_installation(), suite: 'mutants', timeout: 600, priority: 1,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('mutants.txt'), '1..1000'],
  depends: [simulate, simulate_main])
test('mutants-registers', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('registers.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-engine', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('engine.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-checkpoints', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('checkpoints.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-journal', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('journal.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-members', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('members.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-roster', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('roster.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-divergence', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('divergence.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-start', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('start.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-settings', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('settings.txt'), '1..500'],
  depends: [simulate, simulate_main])
test('mutants-etcd', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('etcd.txt'), '1..1000'],
  depends: [simulate, simulate_main])
test('mutants-leases', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('leases.txt'),
    'tests/etcd/test_lessor_pair'],
  depends: lessor_pair)
test('mutants-users', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('users.txt'), 'tests/machines/kv/auth_test'],
  depends: auth_stories)
test('mutants-offers', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('offers.txt'),
    'tests/member/test_engine_offers'],
  depends: test_engine_offers)
test('mutants-synod', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('synod.txt'), 'tests/paxos/test_synod'],
  depends: test_synod)
test('mutants-migration', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('migration.txt'), 'tests/server/test_mover'],
  depends: test_mover)
test('mutants-groups', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('groups.txt'), 'tests/groups/test_groups_sim'],
  depends: test_groups_sim)
test('mutants-reuse', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('reuse.txt'),
    'tests/journal/test_journal_reuse'],
  depends: test_journal_reuse)
test('mutants-applier', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('applier.txt'),
    'tests/sim/test_sim_applier'],
  depends: test_sim_applier)
test('mutants-streams', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('streams.txt'),
    'tests/member/test_engine_streams'],
  depends: test_engine_streams)
test('mutants-delta', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('delta.txt'), 'tests/machines/kv/delta_test'],
  depends: delta_test)
test('mutants-slabs', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run.py'), meson.project_build_root(), meson.project_source_root(), files('slabs.txt'), '1..200'],
  depends: [simulate, simulate_main])
test('mutants-slab-files', import('python').find_installation(), suite: 'mutants', timeout: 600,
  args: [files('run_test.py'), meson.project_build_root(), meson.project_source_root(), files('slab_files.txt'),
    'tests/machines/kv/kv_slab_files_test'],
  depends: slab_files_test)
