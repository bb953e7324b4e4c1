# SPDX-License-Identifier: MIT
# These tests run the Python package with the library of this build. An interpreter cannot load a library that has
# sanitizers.
if with_python
  python_environment = e2e_environment + {'DECREE_LIBRARY': decree_shared.full_path(), 'FAILING_DISK': failing_disk.full_path(),
    'PYTHONPATH': meson.project_source_root() / 'python', 'CC': ' '.join(cc.cmd_array())}
  python_files = files('test_abi.py', 'test_arguments.py', 'test_failures.py', 'test_install.py', 'test_lifetime.py',
    'test_log.py', 'test_node.py', 'test_replicated.py', 'test_simulate.py', 'test_sockets.py', 'test_upgrades.py',
    'test_values.py', 'test_changes.py', 'test_slips.py', 'test_ordinary.py')
  python_suites = ['python', 'processes', 'unsanitized']
  test('python', e2e_python, suite: python_suites, timeout: 300, depends: [decree_shared, failing_disk], env: python_environment,
    priority: 20, args: [pytest, python_files, '-m', 'not thorough'])
  test('python-long', e2e_python, suite: python_suites + 'thorough', timeout: 600, depends: decree_shared, env: python_environment,
    args: [pytest, python_files, '-m', 'thorough'])
  test('python-with-release-0.5.0', e2e_python, suite: python_suites + 'thorough', timeout: 300, depends: decree_shared,
    env: python_environment, args: [pytest, files('test_earlier.py')])

  # The tests of the releases run unchanged, without the cases below. Those of the ABI and of the installation are not kept,
  # nor is a file of 0.4.0 that 0.5.0 has too.
  python_left_out = {
    '0.4.0': [
      # These use private names or bytes.
      '(says_so and load)', 'test_the_note_catches_up', 'test_hostile_bytes', 'test_harmless_differences',
      # 0.5.0 refuses a read that writes. It also refuses a wrong replay, because a lagging peer's state may be wrong too.
      'test_states_are_compared_by_default', 'test_a_wrong_replay_gives_way'],
    '0.5.0': [
      # As in 0.4.0, a call that changes an attribute of its class returns its result.
      '(what_is_not_saved and (Bank.total or Bank.fresh or Base.books or Bank.ids))'],
  }
  foreach release, cases : python_left_out
    test('compat-python-' + release, e2e_python, suite: ['compat', 'processes', 'unsanitized', 'thorough'], timeout: 600,
      depends: [decree_shared, failing_disk],
      env: python_environment + {'PYTHONPATH': python_environment['PYTHONPATH'] + ':' + meson.project_source_root() / 'tests'},
      args: [pytest, meson.project_source_root() / 'tests/compat' / release / 'python', '-k', 'not ' + ' and not '.join(cases)])
  endforeach
endif
