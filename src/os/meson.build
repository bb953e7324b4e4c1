# SPDX-License-Identifier: MIT
# All that knows the operating system, in the form that the option `os` chooses.
os_form = get_option('os')
if os_form == 'auto'
  os_form = host_machine.system() == 'linux' ? 'linux' : 'posix'
endif
os_shared = files('os_common.c', 'standard_files.c', 'thread_util.c')
os_forms = {'linux': os_shared + files('os_linux.c'), 'posix': os_shared + files('os_posix.c')}
os_lib = static_library('os', os_forms[os_form], dependencies: thread_dep, kwargs: library_rules)
os_dep = declare_dependency(link_with: os_lib, include_directories: include_directories('.'), dependencies: thread_dep)

# They need libuv, which the journal does not, so they are a part of the host's library.
os_limit_sources = files('cpu_quota.c', 'memory_limit.c')

# How a shared library shows only the names in decree.map, and is never unloaded. The linker of macOS takes patterns
# instead of versions, and there os_posix.c keeps the library loaded.
if host_machine.system() == 'darwin'
  os_library_args = ['-Wl,-exported_symbols_list,' + meson.current_source_dir() / 'exports_macos.txt']
else
  os_library_args = ['-Wl,-z,nodelete', '-Wl,--version-script=' + meson.project_source_root() / 'decree.map']
endif

# musl takes the size of each thread's stack from this option; its default of 128 KiB is too small for the program.
os_program_args = cc.get_define('__GLIBC__', prefix: '#include <limits.h>') == '' ? ['-Wl,-z,stack-size=8388608'] : []
