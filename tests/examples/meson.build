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
