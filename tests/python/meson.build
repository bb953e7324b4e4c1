# SPDX-License-Identifier: MIT
# These tests run the Python package with the library of this build. An interpreter cannot load a library that has
# sanitizers.
if with_python
  python_environment = e2e_environment + {'DECREE_LIBRARY': decree_shared.full_path(), 'FAILING_DISK': failing_disk.full_path(),
    'PYTHONPATH': meson.project_source_root() / 'python', 'CC': ' '.join(cc.cmd_array())}
  python_files = files('test_abi.py', 'test_arguments.py', 'test_failures.py', 'test_install.py', 'test_lifetime.py',
    'test_log.py', 'test_node.py', 'test_replicated.py', 'test_simulate.py', 'test_sockets.py', 'test_upgrades.py',
    'test_values.py', 'test_changes.py', 'test_slips.py', 'test_ordinary.py', 'test_service.py', 'test_fields.py')
  python_suites = ['python', 'processes', 'unsanitized']
  test('python', e2e_python, suite: python_suites, timeout: 300, depends: [decree_exe, decree_shared, failing_disk], env: python_environment,
    priority: 20, args: [pytest, python_files, '-m', 'not thorough'])
  test('python-long', e2e_python, suite: python_suites + 'thorough', timeout: 600, depends: decree_shared, env: python_environment,
    args: [pytest, python_files, '-m', 'thorough'])
  test('python-with-last-release', e2e_python, suite: python_suites + 'thorough', timeout: 300, depends: decree_shared,
    env: python_environment, args: [pytest, files('test_earlier.py')])
endif
