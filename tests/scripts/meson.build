# SPDX-License-Identifier: MIT
test('scripts-results', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 60,
  args: [files('test_results.py'), files('../../scripts/test-results')])
test('scripts-install', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 120,
  args: [files('test_install.py'), meson.project_source_root()])
test('scripts-without-apt', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 60,
  args: [files('test_without_apt.py'), meson.project_source_root()])
test('scripts-profile', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 120,
  args: [files('test_profile.py'), files('../../scripts/profile-build')])
test('scripts-run-tests', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 120,
  args: [files('test_run_tests.py'), files('../../scripts/run-tests')])
test('scripts-steps', import('python').find_installation(), suite: 'scripts', timeout: 60,
  args: [files('test_steps.py'), files('../../.ci/steps.sh')])
test('scripts-release', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 60,
  args: ['-B', files('../release/test_judge.py')])
test('scripts-copy-manual', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 60,
  args: ['-B', files('test_copy_manual.py'), meson.project_source_root()])
test('scripts-compiler', import('python').find_installation(), suite: ['scripts', 'thorough'], timeout: 60,
  args: [files('test_compiler.py'), meson.project_source_root()])
