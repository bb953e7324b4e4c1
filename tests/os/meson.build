# SPDX-License-Identifier: MIT
unit_tests += {'folder': 'os', 'suite': 'os', 'marks': 'threads', 'names': ['os'], 'needs': os_dep}
unit_tests += {'folder': 'os', 'suite': 'os', 'timeout': 180, 'names': ['cpu_quota', 'memory_limit'], 'needs': node_dep}

# Some tests run once more, with the plain POSIX implementation of src/os/. That is linked whole, so the linker takes nothing
# from the implementation that the build has chosen.
if os_form != 'posix'
  posix_dep = declare_dependency(link_whole: static_library('os_posix', os_forms['posix'], dependencies: thread_dep))
  foreach name, folder : {'os': 'os', 'node': 'api', 'spill_heap': 'io/host'}
    unit_tests += {'folder': folder, 'suite': 'os', 'marks': 'unsanitized', 'program': 'posix', 'name': 'posix-@0@', 'timeout': 180,
      'priority': 0, 'names': [name], 'needs': [posix_dep, node_dep]}
  endforeach
endif
