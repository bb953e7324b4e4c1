# SPDX-License-Identifier: MIT
test('bench-scripts', import('python').find_installation(), suite: ['bench', 'thorough'], timeout: 120,
  args: ['-B', files('test_scripts.py')])
test('bench-kubernetes', import('python').find_installation(), suite: ['bench', 'thorough'], args: ['-B', files('test_kubernetes.py')])
test('bench-table', import('python').find_installation(), suite: ['bench', 'processes', 'thorough'], timeout: 120, depends: decree_exe,
  env: {'DECREE_BUILD': meson.project_build_root()}, args: ['-B', files('test_table.py')])
