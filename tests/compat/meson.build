# SPDX-License-Identifier: MIT
# Programs and data of earlier releases; see README.md.
compat_python = import('python').find_installation()
first_programs = ['use_broadcast', 'use_cores', 'use_log', 'use_node']
programs_of_releases = {'0.1.0': first_programs, '0.2.0': first_programs + ['use_members', 'use_sim', 'use_snapshots']}

foreach release, names : programs_of_releases
  # They are compiled with the headers of the release, and linked with what is built here.
  foreach name : names
    stem = 'released_' + release.underscorify() + '_' + name
    test('compat-' + release + '-' + name, executable(stem, name + '.c', include_directories: release / 'include',
      link_with: decree_shared, dependencies: [cmocka_dep, thread_dep]), suite: ['compat', 'threads'], timeout: 60)
    test('compat-' + release + '-' + name + '-static', executable(stem + '_static', name + '.c', include_directories: release / 'include',
      link_with: decree_archive, dependencies: [cmocka_dep, decree_needs]), suite: ['compat', 'unsanitized'], timeout: 60)
  endforeach
  test('compat-' + release + '-declarations', compat_python, suite: 'compat', timeout: 60,
    args: [files('test_declarations.py'), meson.current_source_dir() / release, meson.project_source_root() / 'include', cc.cmd_array()])

  # Data folders that the release has written, opened by today's programs.
  test('compat-' + release + '-data', e2e_python, suite: ['compat', 'e2e', 'processes'], timeout: 360,
    depends: [decree_exe, example_own_transport], env: e2e_environment,
    args: [pytest, files('test_data.py'), '-k', '(' + release + ' or there_are) and not synod and not changed'])
endforeach
# The addresses of a synod and of added members are a part of their data, so they need all ports for themselves.
test('compat-data-addresses', e2e_python, suite: ['compat', 'e2e', 'processes'], timeout: 360, depends: decree_exe, env: e2e_environment,
  args: [files('../e2e/sandbox.py'), pytest, files('test_data.py'), '-k', 'synod or changed'])
test('compat-symbols', compat_python, suite: 'compat', timeout: 60, args: [files('test_symbols.py'), decree_shared])

# A release and today's program in one cluster. To build a release takes minutes, so only `make slow` runs this.
test('compat-upgrade', e2e_python, suite: 'slow', timeout: 1800, is_parallel: false, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_upgrade.py'), '-k', 'not without_room'])
test('compat-upgrade-full-disk', e2e_python, suite: 'slow', timeout: 1800, is_parallel: false, depends: decree_exe, env: e2e_environment,
  args: [files('../e2e/sandbox.py'), pytest, files('test_upgrade.py'), '-k', 'without_room'])
