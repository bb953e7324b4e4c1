# SPDX-License-Identifier: MIT
test('os', executable('test_os', 'test_os.c', dependencies: [os_dep, cmocka_dep]), suite: ['os', 'threads'], timeout: 60)
foreach name : ['cpu_quota', 'memory_limit']
  test(name, executable('test_' + name, 'test_' + name + '.c', include_directories: '..', dependencies: [node_dep, cmocka_dep]),
    suite: 'os', timeout: 180)
endforeach

# Some tests run once more, with the plain POSIX implementation of src/os/. That is linked whole, so the linker takes nothing
# from the implementation that the build has chosen.
if os_form != 'posix'
  posix_lib = static_library('os_posix', os_forms['posix'], dependencies: thread_dep)
  foreach name, source : {'os': 'test_os.c', 'node': '../api/test_node.c', 'spill_heap': '../io/host/test_spill_heap.c'}
    test('posix-' + name, executable('test_posix_' + name, source, include_directories: '..', link_whole: posix_lib,
      dependencies: [node_dep, cmocka_dep]), suite: ['os', 'unsanitized'], timeout: 180)
  endforeach
endif
