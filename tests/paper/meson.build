unit_tests += {'folder': 'paper', 'suite': 'paper', 'names': ['consensus', 'invariants', 'rules', 'stress'], 'needs': cores_dep}
test('table', import('python').find_installation(), suite: 'paper', args: [files('test_table.py'), meson.project_source_root()])
