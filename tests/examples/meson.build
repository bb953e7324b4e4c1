# SPDX-License-Identifier: MIT
test('examples', import('python').find_installation(), suite: ['examples', 'processes', 'threads'], timeout: 120,
  args: [files('test_examples.py'), example_counter, example_cluster_in_memory, example_poll_loop, example_own_storage])
test('example-log_tail', import('python').find_installation(), suite: ['examples', 'processes', 'threads'], timeout: 120,
  args: [files('test_log_tail.py'), example_log_tail])
test('broadcast-examples', import('python').find_installation(), suite: ['examples', 'processes', 'threads'], timeout: 120,
  args: [files('test_broadcast_examples.py'), example_hello_broadcast, example_kv_broadcast, example_own_transport,
    example_consensus])
test('example-sim_bank', import('python').find_installation(), suite: 'examples', timeout: 120,
  args: [files('test_sim_bank.py'), example_sim_bank])
test('example-bank', import('python').find_installation(), suite: ['examples', 'processes', 'threads', 'thorough'], timeout: 180,
  args: [files('test_bank.py'), example_banks])
faulty_bank = executable('faulty_bank', '../../examples/bank.c', c_args: ['-DRELEASE=2', '-DEUROS_MAX=50'],
  include_directories: public_inc, dependencies: [node_dep.partial_dependency(link_args: true, links: true), thread_dep])
test('example-faulty-bank', import('python').find_installation(), suite: ['examples', 'processes', 'threads', 'thorough'], timeout: 180,
  args: [files('test_faulty_bank.py'), example_banks[0], faulty_bank])
test('example-sharded_store', import('python').find_installation(), suite: ['examples', 'threads'], timeout: 120,
  args: [files('test_sharded_store.py'), example_sharded_store])

if sqlite_dep.found()
  sqlite_simulation = executable('test_sqlite_machine', 'test_sqlite_machine.c', '../../examples/sqlite_machine.c',
    '../../examples/sqlite_connection.c',
    c_args: '-DMILLION_STEPS_MAX=1', include_directories: '../../examples', dependencies: [sim_dep, sqlite_dep, thread_dep])
  test('example-sqlite-simulated', sqlite_simulation, suite: 'examples', timeout: 120)
  test('example-sqlite-simulated-long', sqlite_simulation, args: '60', suite: 'slow', timeout: 600)
  test('example-sqlite', import('python').find_installation(), suite: ['examples', 'processes', 'threads'], timeout: 120,
    args: [files('test_sqlite.py'), example_sqlite])
else
  test('example-sqlite', find_program('sh'), suite: 'examples', args: ['-c', 'echo "it needs libsqlite3-dev"; exit 77'])
endif
