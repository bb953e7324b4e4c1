# SPDX-License-Identifier: MIT
# Data and members of earlier releases; see README.md.
notebook = executable('notebook', 'notebook.c', include_directories: public_inc, link_with: decree_shared)
editor = executable('editor', 'editor.c', include_directories: public_inc, link_with: decree_shared)
tally = executable('tally', 'tally.c', include_directories: public_inc, link_with: decree_shared)

# The addresses of a synod, of added members and of a followed etcd are a part of their data, so they need all ports for themselves.
with_addresses = '(synod or changed or migration)'
# An interpreter cannot load a library that has sanitizers.
possible_scenes = with_python and get_option('b_sanitize') == 'none' ? '' : ' and not replicated and not witnessed'

# Data folders that the releases have written, opened by today's programs.
test('compat-data', e2e_python, suite: ['compat', 'e2e', 'processes'], timeout: 600, priority: 20, env: e2e_environment,
  depends: [decree_exe, decree_shared, example_own_transport, notebook, editor, tally],
  args: [pytest, files('test_data.py'), '-k', 'not ' + with_addresses + possible_scenes])
test('compat-data-addresses', e2e_python, suite: ['compat', 'e2e', 'processes'], timeout: 360, priority: 1, depends: decree_exe,
  env: e2e_environment, args: [files('../e2e/sandbox.py'), pytest, files('test_data.py'), '-k', with_addresses])

# A release and today's program in one cluster. To build a release takes minutes, so only `make slow` runs this.
test('compat-upgrade', e2e_python, suite: 'slow', timeout: 1800, is_parallel: false, env: e2e_environment,
  depends: [decree_exe, example_sharded_store], args: [pytest, files('test_upgrade.py'), '-k', 'not (without_room or usual_setups)'])
test('compat-upgrade-sandboxed', e2e_python, suite: 'slow', timeout: 1800, is_parallel: false, depends: decree_exe, env: e2e_environment,
  args: [files('../e2e/sandbox.py'), pytest, files('test_upgrade.py'), '-k', 'without_room or usual_setups'])
