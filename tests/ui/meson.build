# SPDX-License-Identifier: MIT
# The lab and the console. The tests in a browser are in web/ui/tests/, beside the modules that they import.
decree_without_pages = executable('decree_without_pages', objects: decree_exe.extract_objects(cmd_main), dependencies: cmd_dep)
ui_environment = e2e_environment + {'DECREE_UI': pages_folder, 'DECREE_WITHOUT_PAGES': decree_without_pages.full_path()}

if with_pages
  test('ui-serving', e2e_python, suite: ['ui', 'processes'], timeout: 180, depends: [decree_exe, decree_without_pages],
    env: ui_environment, args: [pytest, files('../e2e/test_pages.py')])
endif

if not with_pages
  test('ui', find_program('sh'), suite: 'ui', args: ['-c', 'echo "SKIPPED: this build has no pages; make lab builds them"; exit 77'])
else
  # Meson would have glibc fill all memory of Node.js with a pattern. The tests ask for that only when they start decree.
  foreach name : ['lab', 'lab-long', 'console', 'console-long', 'firefox'] # the projects of web/ui/playwright.config.ts
    test('ui-' + name, find_program('env'), suite: ['ui', 'processes'] + (name in ['lab', 'console'] ? [] : ['thorough']),
      timeout: 900, priority: 20, depends: decree_exe, env: ui_environment + {'MALLOC_PERTURB_': '0'},
      workdir: meson.project_source_root() / 'web/ui', args: ['node_modules/.bin/playwright', 'test', '--project', name])
  endforeach
endif
