# SPDX-License-Identifier: MIT
# These tests build programs as users do. Such programs have no sanitizer, so they cannot load a library that has one.
link_member = executable('member', 'parent/member.c', dependencies: [decree_shared_dep, thread_dep])
link_use_part = executable('use_part', 'use_part.c', dependencies: [decree_shared_dep, thread_dep])

# The thorough tests need a compiler of C++ or Go, CMake, git or pip, or they compile the whole library.
foreach name, part : {
  'headers': ['test_headers.py', '', true],
  'installed': ['test_installed.py', 'not cpp and not cmake', false],
  'installed-cpp-cmake': ['test_installed.py', 'cpp or cmake', true],
  'plain': ['test_from_sources.py', 'plain', true],
  'smallest': ['test_smallest.py', '', true],
  'fetch-content': ['test_from_sources.py', 'fetch_content', true],
  'pip': ['test_from_sources.py', 'pip', true],
  'bindings': ['test_bindings.py', 'not go', false],
  'bindings-go': ['test_bindings.py', 'go', true],
  'subproject': ['test_subproject.py', '', true],
  'released-manual': ['test_released_manual.py', '', true],
}
  test('link-' + name, import('python').find_installation(), timeout: 600,
    suite: ['link', 'processes', 'unsanitized'] + (part[2] ? ['thorough'] : []),
    depends: [link_member, link_use_part, decree_archive], priority: name == 'subproject' ? 1 : 0,
    env: {'DECREE_BUILD': meson.project_build_root(), 'DECREE_RELEASE': meson.project_version(),
      'PYTHONDONTWRITEBYTECODE': '1', 'PYTHONPATH': meson.project_source_root() / 'tests'},
    args: [files('../run_pytest.py'), files(part[0]), '-k', part[1]])
endforeach

test('link-hardened', import('python').find_installation(), suite: ['link', 'unsanitized'],
  args: [files('hardened.py'), get_option('optimization') in ['0', 'plain'] ? '--unoptimised' : [], decree_exe, decree_shared])
