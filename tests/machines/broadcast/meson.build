# SPDX-License-Identifier: MIT
foreach name : ['holdback', 'properties']
  test(name, executable('test_broadcast_' + name, 'test_' + name + '.c',
    dependencies: [broadcast_dep, cores_dep, cmocka_dep]), suite: 'broadcast', timeout: 60)
endforeach
foreach name : ['broadcast', 'over_own_transport']
  test(name, executable('test_broadcast_' + name, 'test_' + name + '.c', dependencies: [node_dep, cmocka_dep]),
    suite: ['broadcast', 'threads'], timeout: 120)
endforeach
