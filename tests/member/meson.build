# SPDX-License-Identifier: MIT
test_engine_offers = executable('test_engine_offers', 'test_engine_offers.c', dependencies: [engine_dep, cmocka_dep])
test('engine_offers', test_engine_offers, suite: 'member', timeout: 60)
test_engine_streams = executable('test_engine_streams', 'test_engine_streams.c', 'stream_bed.c',
  dependencies: [engine_dep, cmocka_dep])
test('engine_streams', test_engine_streams, suite: 'member', timeout: 60)
foreach name : ['engine_sleep', 'engine_stalls']
  test(name, executable('test_' + name, 'test_' + name + '.c', 'stream_bed.c', dependencies: [engine_dep, cmocka_dep]),
    suite: 'member', timeout: 60)
endforeach
foreach name : ['cluster_spec', 'engine', 'engine_checkpoint', 'lineage', 'lsn_map', 'messages', 'roster']
  test(name, executable('test_' + name, 'test_' + name + '.c', include_directories: '..', dependencies: [host_dep, cmocka_dep]),
    suite: 'member', timeout: 60)
endforeach
test('engine_registers', executable('test_engine_registers', 'test_engine_registers.c', 'register_world.c',
  dependencies: [host_dep, cmocka_dep]), suite: 'member', timeout: 60, priority: 1)
test_shortage = executable('test_shortage', 'test_shortage.c', dependencies: [engine_dep, cmocka_dep])
test('shortage', test_shortage, suite: 'member', timeout: 60)
