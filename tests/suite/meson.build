# SPDX-License-Identifier: MIT
# Makes one program for each suite from the rows of `unit_tests`, and one test for each name in a row. A row has these keys:
#
# | key | value |
# |---|---|
# | folder, names | the test NAME is the file tests/FOLDER/test_NAME.c, which has a main() |
# | suite, marks | the suite, and further ones such as threads |
# | needs, with | the dependencies, and further sources |
# | program | for tests that replace a function, and so cannot share their suite's program |
# | file, name | other patterns for the file and the name of the test; @0@ is NAME |
# | args, timeout, priority | as for Meson's test() |
suite_dep = declare_dependency(dependencies: cmocka_dep, compile_args: ['-include', meson.current_source_dir() / 'suite_file.h'],
  link_args: '-Wl,--wrap=_cmocka_run_group_tests',
  link_whole: static_library('suite_main', 'suite_main.c', dependencies: cmocka_dep))

rows_of_programs = {}
foreach row : unit_tests
  program = row.get('program', row['suite'])
  rows_of_programs += {program: rows_of_programs.get(program, []) + [row]}
endforeach

suite_programs = {}
foreach program, rows : rows_of_programs
  sources = []
  folders = ['..']
  needs = [suite_dep]
  foreach row : rows
    folders += '..' / row['folder']
    needs += row.get('needs', [])
    sources += row.get('with', [])
    foreach name : row['names']
      sources += '..' / row['folder'] / row.get('file', 'test_@0@.c').format(name)
    endforeach
  endforeach
  suite_programs += {program: executable(program, sources, include_directories: folders, dependencies: needs)}
  foreach row : rows
    suites = [row['suite']] + row.get('marks', [])
    foreach name : row['names']
      # Tests without threads never wait. They come last, so the processors stay busy to the end.
      test(row.get('name', '@0@').format(name), suite_programs[program], suite: suites,
        args: [row.get('file', 'test_@0@.c').format(name), row.get('args', [])], timeout: row.get('timeout', 60),
        priority: row.get('priority', 'threads' in suites ? 0 : -1))
    endforeach
  endforeach
endforeach

test('suite-one_case', suite_programs['base'], suite: 'base', args: ['test_array.c', '--case', '*a*'])
test('suite-misspelt_case', find_program('sh'), suite: 'base',
  args: ['-c', '"$0" test_array.c --case nothing; test $? = 64', suite_programs['base']])
