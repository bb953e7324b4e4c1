# SPDX-License-Identifier: MIT
# The Python package over the library of this build. An interpreter cannot load a library that has sanitizers.
if with_python
  test('python', e2e_python, suite: ['python', 'processes', 'unsanitized'], timeout: 300, depends: [decree_shared, failing_disk],
    env: e2e_environment + {'DECREE_LIBRARY': decree_shared.full_path(), 'PYTHONPATH': meson.project_source_root() / 'python',
      'FAILING_DISK': failing_disk.full_path(), 'CC': ' '.join(cc.cmd_array())},
    args: [pytest, files('test_abi.py', 'test_arguments.py', 'test_failures.py', 'test_install.py', 'test_lifetime.py',
      'test_log.py', 'test_node.py', 'test_replicated.py', 'test_simulate.py', 'test_sockets.py')])
endif
