# SPDX-License-Identifier: MIT
lab_play = executable('lab-play', 'lab_play.c', dependencies: lab_dep)
test('lab-golden', import('python').find_installation(), args: [files('test_golden.py'), lab_play], suite: ['lab', 'golden'],
  timeout: 120)

unit_tests += {'folder': 'lab', 'suite': 'lab', 'name': 'lab-@0@', 'timeout': 180, 'names': ['checker', 'input', 'random'],
  'with': files('transcript.c'), 'needs': [lab_dep, jansson_dep]}

test('lab-finding', import('python').find_installation(), args: [files('test_finding.py'), simulate, lab_play], suite: 'lab',
  timeout: 120)
