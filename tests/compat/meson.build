# SPDX-License-Identifier: MIT
# Programs and data of earlier releases; see README.md.
compat_python = import('python').find_installation()
first_programs = ['use_broadcast', 'use_cores', 'use_log', 'use_node']
programs_of_releases = {
  '0.1.0': first_programs,
  '0.2.0': first_programs + ['use_members', 'use_sim', 'use_snapshots'],
  # No struct of 0.2.0 has changed since, so a later release needs only programs for its new functions.
  '0.3.0': ['use_disk', 'use_extras', 'use_groups', 'use_storage'],
  '0.4.0': ['use_machine'],
  '0.5.0': ['use_digest'],
}
notebook = executable('notebook', 'notebook.c', include_directories: '0.3.0/include', link_with: decree_shared)
editor = executable('editor', 'editor.c', include_directories: '0.4.0/include', link_with: decree_shared)
tally = executable('tally', 'tally.c', include_directories: '0.5.0/include', link_with: decree_shared)

# The addresses of a synod, of added members and of a followed etcd are a part of their data, so they need all ports for themselves.
with_addresses = '(synod or changed or migration)'
# An interpreter cannot load a library that has sanitizers.
possible_scenes = with_python and get_option('b_sanitize') == 'none' ? '' : ' and not replicated'

foreach release, names : programs_of_releases
  # They are compiled with the headers of the release into one program, and linked with what is built here.
  released_sources = ['released.c']
  released_uses = '-DUSES='
  foreach name : names
    released_sources += name + '.c'
    released_uses += 'USE(' + name + ')'
  endforeach
  stem = 'released_' + release.underscorify()
  with_shared = executable(stem, released_sources, c_args: released_uses, include_directories: release / 'include',
    link_with: decree_shared, dependencies: [cmocka_dep, thread_dep])
  with_static = executable(stem + '_static', objects: with_shared.extract_objects(released_sources), link_with: decree_archive,
    link_language: 'c', dependencies: [cmocka_dep, decree_needs])
  test('compat-' + release + '-programs', with_shared, suite: ['compat', 'threads'], timeout: 120)
  test('compat-' + release + '-programs-static', with_static, suite: ['compat', 'unsanitized'], timeout: 120)
  test('compat-' + release + '-declarations', compat_python, suite: 'compat', timeout: 60,
    args: [files('test_declarations.py'), meson.current_source_dir() / release, meson.project_source_root() / 'include', cc.cmd_array()])
endforeach

# Data folders that the releases have written, opened by today's programs.
test('compat-data', e2e_python, suite: ['compat', 'e2e', 'processes'], timeout: 600, priority: 20, env: e2e_environment,
  depends: [decree_exe, decree_shared, example_own_transport, notebook, editor, tally],
  args: [pytest, files('test_data.py'), '-k', 'not ' + with_addresses + possible_scenes])
test('compat-data-addresses', e2e_python, suite: ['compat', 'e2e', 'processes'], timeout: 360, priority: 1, depends: decree_exe,
  env: e2e_environment, args: [files('../e2e/sandbox.py'), pytest, files('test_data.py'), '-k', with_addresses])
test('compat-symbols', compat_python, suite: 'compat', timeout: 60, args: [files('test_symbols.py'), decree_shared])

# A release and today's program in one cluster. To build a release takes minutes, so only `make slow` runs this.
test('compat-upgrade', e2e_python, suite: 'slow', timeout: 1800, is_parallel: false, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_upgrade.py'), '-k', 'not without_room'])
test('compat-upgrade-full-disk', e2e_python, suite: 'slow', timeout: 1800, is_parallel: false, depends: decree_exe, env: e2e_environment,
  args: [files('../e2e/sandbox.py'), pytest, files('test_upgrade.py'), '-k', 'without_room'])
