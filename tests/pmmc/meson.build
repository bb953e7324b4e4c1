# SPDX-License-Identifier: MIT
# The chat log and its master, as people use them: whole scripts, and what goes wrong in them.
pmmc_commands = files('test_master.py', 'test_process.py', 'test_stopall.py')
foreach run : [['scripts', ['unsanitized'], files('test_scripts.py')], ['commands', [], [pmmc_commands, '-m', 'not thorough']],
    ['long', ['thorough'], [pmmc_commands, '-m', 'thorough']]]
  test('pmmc-' + run[0], e2e_python, timeout: 180, depends: decree_exe, env: e2e_environment,
    suite: ['pmmc', 'processes'] + run[1], args: [pytest, run[2]])
endforeach
