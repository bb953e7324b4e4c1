# SPDX-License-Identifier: MIT
# The ways in which other projects find libdecree: Meson, pkg-config and CMake. See docs/embedding/linking.md.

archive_needs = []
foreach need : decree_needs
  archive_needs += need.partial_dependency(link_args: true, links: true)
endforeach
decree_static_dep = declare_dependency(link_with: decree_archive, include_directories: public_inc, dependencies: archive_needs)
decree_shared_dep = declare_dependency(link_with: decree_shared, include_directories: public_inc)
decree_dep = library_kind == 'static' ? decree_static_dep : decree_shared_dep
# The first override also answers a dependency() that does not choose.
meson.override_dependency('decree', decree_dep, static: library_kind == 'static')
if library_kind != 'static'
  meson.override_dependency('decree', decree_static_dep, static: true)
endif

if not is_top
  subdir_done()
endif

install_headers(public_headers, subdir: 'decree')

# These are flags and not Requires.private, for which `pkg-config --cflags` would need each library's own package.
static_flags = []
foreach name : decree_link_names
  static_flags += '-l' + name
endforeach
static_flags += '-pthread'

# A static OpenSSL needs further libraries, which differ between systems.
openssl_flags = []
pkg_config = find_program('pkg-config', 'pkgconf', required: false)
if with_tls and pkg_config.found() and not meson.is_cross_build()
  openssl_flags = run_command(pkg_config, '--static', '--libs', 'libcrypto', check: false).stdout().split()
endif

pkgconfig = import('pkgconfig')
pkgconfig.generate(decree_shared, name: 'decree', description: 'Paxos for C: a replicated log to embed',
  libraries_private: static_flags + openssl_flags)
pkgconfig.generate(name: 'decree-static', description: 'Paxos for C: libdecree.a, with the libraries that it needs',
  libraries: ['-L${libdir}', '-l:libdecree.a'] + static_flags, libraries_private: openssl_flags)

# Meson's module for these files would make CMake a requirement of the build.
foreach name : ['decree-config.cmake', 'decree-config-version.cmake']
  configure_file(input: name + '.in', output: name, install_dir: get_option('libdir') / 'cmake/decree', install_tag: 'devel',
    configuration: {
      'VERSION': meson.project_version(),
      'MAJOR': meson.project_version().split('.')[0],
      'POINTER_BYTES': cc.sizeof('void *'),
      'LIBDIR': get_option('prefix') / get_option('libdir'),
      'INCLUDEDIR': get_option('prefix') / get_option('includedir'),
      'STATIC_FLAGS': ';'.join(static_flags),
      'COMPONENTS': ' '.join(transports + (with_tls ? ['tls'] : [])),
    })
endforeach
