# SPDX-License-Identifier: MIT
os_lib = static_library('os', 'os.c', 'standard_files.c', 'thread_util.c', dependencies: thread_dep, kwargs: library_rules)
os_dep = declare_dependency(link_with: os_lib, include_directories: include_directories('.'), dependencies: thread_dep)

# They need libuv, which the journal does not, so they are a part of the host's library.
os_limit_sources = files('cpu_quota.c', 'memory_limit.c')

# The shared library shows only the names in decree.map, and is never unloaded.
os_library_args = ['-Wl,-z,nodelete', '-Wl,--version-script=' + meson.project_source_root() / 'decree.map']

# musl takes the size of each thread's stack from this option; its default of 128 KiB is too small for the program.
os_program_args = cc.get_define('__GLIBC__', prefix: '#include <limits.h>') == '' ? ['-Wl,-z,stack-size=8388608'] : []
