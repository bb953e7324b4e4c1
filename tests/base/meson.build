# SPDX-License-Identifier: MIT
foreach name : ['array', 'bytes', 'base', 'deadline_wheel', 'histogram', 'membership', 'refusal_log', 'sized', 'tasks', 'text_decoder', 'utf8']
  test(name, executable('test_' + name, 'test_' + name + '.c', dependencies: [base_dep, cmocka_dep]), suite: 'base', timeout: 60)
endforeach
