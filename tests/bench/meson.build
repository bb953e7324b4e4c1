# SPDX-License-Identifier: MIT
test('bench-scripts', import('python').find_installation(), suite: ['bench', 'thorough'], timeout: 120,
  args: ['-B', files('test_scripts.py')])
test('bench-kubernetes', import('python').find_installation(), suite: ['bench', 'thorough'], args: ['-B', files('test_kubernetes.py')])
