# SPDX-License-Identifier: MIT
# The package is installed for the prefix's own interpreter, as in a venv, or else for the system's.
python_for_package = find_program(get_option('prefix') / 'bin/python3', '/usr/bin/python3', 'python3', native: true)
python_paths = run_command(python_for_package, files('install_paths.py'), get_option('prefix'), get_option('libdir'),
  get_option('python.purelibdir'), check: true).stdout().split('\n')

install_subdir('decree', install_dir: python_paths[0], strip_directory: true, exclude_directories: '__pycache__',
  install_tag: 'python-runtime')

# libdir.txt tells the package where the library is. In /usr the dynamic linker finds the library by itself, and without that file
# the package is the same for all architectures.
if get_option('prefix') != '/usr'
  configure_file(input: 'libdir.txt.in', output: 'libdir.txt', configuration: {'WAY': python_paths[1]},
    install_dir: python_paths[0], install_tag: 'python-runtime')
endif
