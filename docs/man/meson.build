# SPDX-License-Identifier: MIT
# The manual is made from the helps and the public headers, so it cannot differ from them. Each output is a folder of pages.
manual_python = [find_program('python3'), '-B']
manual = [custom_target('man3', output: 'man3', input: public_headers, depend_files: 'roff.py',
  command: [manual_python, files('header_pages.py'), meson.project_version(), '@OUTPUT@', '@INPUT@'],
  install: true, install_dir: get_option('mandir'))]
if is_variable('decree_exe') and meson.can_run_host_binaries()
  emulator = meson.is_cross_build() ? find_program('exe_wrapper', required: false) : disabler()
  manual += custom_target('man1', output: 'man1',
    depend_files: ['roff.py', 'decree.1.in', 'decree-log.1.in', 'decree-master.1.in', 'decree-serve.1.in', 'decree-synod.1.in'],
    command: [manual_python, files('command_pages.py'), decree_exe, meson.project_version(), '@OUTPUT@', emulator.found() ? emulator : []],
    install: true, install_dir: get_option('mandir'))
endif
