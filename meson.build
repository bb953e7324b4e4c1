# SPDX-License-Identifier: MIT
# One static library per layer. A layer sees only the include folders of the layers below it: each
# *_dep carries its own folder and nothing else, and headers are included by their plain names.
project('decree', 'c',
  version: '0.7.0', # include/decree/version.h has it too
  license: 'MIT',
  meson_version: '>=1.0',
  # c2x is C23, by the name that Debian 12's Meson knows too.
  default_options: ['c_std=c2x', 'warning_level=3', 'buildtype=debugoptimized', 'b_ndebug=false', 'b_pie=true'])

cc = meson.get_compiler('c')
compiler_check = run_command(files('scripts/check-compiler'), cc.cmd_array(), check: false)
if compiler_check.returncode() != 0
  error(compiler_check.stderr())
endif

# ---- the parts that are built; see meson_options.txt ----

is_top = not meson.is_subproject()
transports = get_option('transports')
with_calls = 'http' in transports or 'grpc' in transports # the port of either takes the calls of both
with_tls = get_option('tls').disable_auto_if(not with_calls).allowed()
is_whole = with_tls and 'tcp' in transports and 'http' in transports and 'grpc' in transports

# A part that is left out loses its sources, but keeps its include folders. So the other files keep their command lines, and
# only those that include built_parts.h are compiled again.
without = get_option('without')
has = {}
foreach part : ['backup', 'groups', 'insight', 'lab', 'migration', 'origins', 'simulator', 'takeover']
  has += {part: part not in without and 'all' not in without}
endforeach
has += {'lab': has['lab'] and has['simulator']}
only_headers = {'includes': true, 'compile_args': true} # for the partial_dependency() of such a part

with_program = false
with_python = false
with_tests = false
# A parent's -Dauto_features=enabled would switch all three on.
if is_top or not get_option('auto_features').enabled()
  with_program = get_option('program').disable_auto_if(not is_top).require(is_whole,
    error_message: 'the program needs -Dtransports=tcp,http,grpc and -Dtls=enabled').allowed()
  with_python = get_option('python').disable_auto_if(not is_top).allowed()
  cmocka_dep = dependency('cmocka', required: get_option('tests').require(is_top and with_program,
    error_message: 'the tests need -Dprogram=enabled, and do not run in a subproject'))
  with_tests = cmocka_dep.found()
endif

# ---- the compiler ----

add_project_arguments('-Wconversion', '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes',
  '-Wvla', language: 'c')
add_project_arguments('-D_GNU_SOURCE', language: 'c')
if get_option('b_ndebug') != 'false'
  add_project_arguments('-UNDEBUG', language: 'c') # a member that breaks an invariant must stop
endif

# Fortified calls would hide their accesses from a sanitizer, so such a build does not name its optimiser here.
optimiser = get_option('optimization') == 'plain' or get_option('b_sanitize') != 'none' ? [] : '-O' + get_option('optimization')
hardening = run_command(files('scripts/hardening'), cc.cmd_array(), optimiser, get_option('c_args'), check: true).stdout().split('\n')
add_project_arguments(hardening[0].split(), language: 'c')
add_project_link_arguments(hardening[1].split(), language: 'c')

# Each layer passes its sources through this script. A unit names its sources by their paths from the build folder.
with_units = is_top and get_option('units')
units = find_program('scripts/units')
write_units = [units, '@CURRENT_SOURCE_DIR@', '@OUTPUT@', '--']
add_project_arguments(with_units ? '-iquote.' : [], language: 'c')
# With these, scripts/archive can drop the parts of a unit that a member does not need.
section_args = with_units ? ['-ffunction-sections', '-fdata-sections'] : []

# See scripts/profile-build. Its load has no simulator, for example, and its profile may be of earlier sources. So functions
# without counts are optimised as usual, and all code that has run counts as hot. gcc's warnings of overflows are then about
# paths that it has copied, and that cannot be taken.
profile_args = []
if is_top and get_option('b_pgo') == 'use' and cc.get_id() == 'gcc'
  profile_args = ['-fprofile-partial-training', '--param=hot-bb-count-ws-permille=1000', '-fno-plt',
    '-Wno-missing-profile', '-Wno-coverage-mismatch', '-Wno-stringop-overflow']
  add_project_arguments(profile_args, language: 'c')
  add_project_link_arguments(profile_args, language: 'c')
endif

# For each layer of libdecree. The arguments of a target come last, so they outweigh those of a parent project.
library_args = is_top ? section_args : ['-UNDEBUG', '-fvisibility=default', '-w']
library_rules = {'pic': true, 'c_args': library_args, 'override_options': ['c_std=c2x', 'unity=off']}

# With a sanitizer, the optimiser takes half of a file's time. Code in which the tests spend little time goes without it.
cold_args = []
if get_option('b_sanitize') != 'none' and get_option('optimization') == '1'
  cold_args = cc.get_id() == 'gcc' ? ['-Og'] : ['-O0']
endif
cold_rules = library_rules + {'c_args': library_args + cold_args}
cmd_args = get_option('quick') and get_option('optimization') == '2' ? ['-Og'] : cold_args

# No fuzzer runs the simulator, so their build compiles it only for clang's warnings.
with_libfuzzer = '-fsanitize=fuzzer-no-link' in get_option('c_args')
sim_args = with_libfuzzer ? ['-O0', '-fno-sanitize=all'] : []

public_inc = include_directories('include')
public_headers = []
foreach name : ['broadcast', 'disk', 'error', 'groups', 'log', 'machine', 'member', 'node', 'paxos', 'register', 'sim', 'storage',
    'synod', 'transport', 'version']
  if has.get(name == 'sim' ? 'simulator' : name, true)
    public_headers += files('include/decree' / name + '.h')
  endif
endforeach

# ---- other libraries ----

uv_dep = dependency(get_option('prefer_static') ? ['libuv-static', 'libuv'] : 'libuv', version: '>=1.44')
xxhash_dep = dependency('libxxhash', required: false) # only its header is used
if not xxhash_dep.found()
  cc.has_header('xxhash.h', required: true)
endif
thread_dep = dependency('threads')
decree_needs = [uv_dep, thread_dep]
decree_link_names = ['uv'] # the same, for pkg-config and CMake

if with_tls
  crypto_dep = dependency('libcrypto')
  ssl_dep = dependency('libssl', version: '>=3.0')
  decree_needs += [ssl_dep, crypto_dep]
  decree_link_names += ['ssl', 'crypto']
endif

http_parser = 'none'
if with_calls
  http_parser = get_option('http_parser')
  if http_parser != 'http-parser'
    http_parser_dep = dependency('libllhttp', version: '>=9.2.1', required: http_parser == 'llhttp')
    http_parser = http_parser_dep.found() ? 'llhttp' : 'http-parser'
  endif
  if http_parser == 'http-parser'
    http_parser_dep = cc.find_library('http_parser', has_headers: 'http_parser.h', required: false)
    assert(http_parser_dep.found(),
      'the transports http and grpc need llhttp or http-parser; install one, or set -Dtransports=tcp')
  endif
  nghttp2_dep = dependency('libnghttp2')
  protobuf_c_dep = dependency('libprotobuf-c')
  decree_needs += [nghttp2_dep, http_parser_dep, protobuf_c_dep]
  decree_link_names += ['nghttp2', http_parser.underscorify(), 'protobuf-c']
endif

if with_program
  crypt_dep = dependency('libcrypt', required: false)
  if not crypt_dep.found()
    crypt_dep = cc.find_library('crypt', has_headers: 'crypt.h') # musl's own
  endif
  # Only glibc has argp. Alpine's package of it is argp-standalone.
  argp_dep = cc.has_function('argp_parse') ? [] : cc.find_library('argp', has_headers: 'argp.h')
  jansson_dep = dependency('jansson')
  yaml_dep = dependency('yaml-0.1')
endif

# ---- the layers ----

subdir('src/base')
subdir('src/os')
subdir('src/paxos')
subdir('src/register')
subdir('src/machines/broadcast')
subdir('src/machines/log')
subdir('src/member')
subdir('src/journal')
subdir('src/member/start')
subdir('src/proto')
subdir('src/calls')
subdir('src/io')
subdir('src/features')
subdir('src/api')
subdir('src/sim')

# ---- libdecree: the layers so far, which show decree_* and nothing else ----

# Each is a member of libdecree.a, which a program carries only if it calls a public function of these layers.
archive_members = {'base': [base_lib], 'cores': [paxos_lib, register_lib], 'node': [net_lib, host_lib, api_lib]}
decree_parts = [base_lib, os_lib, paxos_lib, register_lib, broadcast_lib, log_lib, journal_lib, loop_lib, tls_lib, rpc_lib, net_lib,
  engine_lib, start_lib, host_lib, api_lib] + features_libraries + (with_calls ? [proto_lib, calls_lib] : [])
if has['simulator']
  archive_members += {'sim': [sim_lib]}
  decree_parts += sim_lib
endif
library_kind = is_top ? 'both' : get_option('default_library')

# It is never unloaded, because OpenSSL keeps a callback of tls_session.c after the last node has closed.
decree_shared = shared_library('decree', link_whole: decree_parts, dependencies: decree_needs,
  link_args: os_library_args, link_depends: 'decree.map',
  soversion: '1', build_by_default: library_kind != 'static', install: library_kind != 'static')

archive_command = [files('scripts/archive'), '@OUTPUT@', '--layers', decree_parts]
# Unless a variable or a cross file names a tool, the compiler knows the right one, which may not be in PATH.
foreach role : ['ar', 'nm', 'objcopy']
  # Only gcc-nm is sure to have the plugin that reads what gcc leaves for the link to optimise.
  tool = role == 'nm' and cc.get_id() == 'gcc' and get_option('b_lto') ? 'gcc-nm' : role
  compilers_own = run_command(cc.cmd_array(), '-print-prog-name=' + tool, check: false).stdout().strip()
  archive_command += ['--' + role, find_program(compilers_own.startswith('/') ? compilers_own : tool, tool)]
endforeach
foreach name, layers : archive_members
  archive_command += ['--member', name, layers]
endforeach
archive_command += ['--cc', cc.cmd_array(), get_option('b_lto') ? '-flto' : [], profile_args, section_args]
archive_command += cc.get_id() == 'gcc' ? '-flinker-output=nolto-rel' : []
foreach argument : get_option('c_link_args')
  foreach prefix : ['-m', '--target=', '--sysroot=', '-flto', '-ffile-prefix-map=']
    archive_command += argument.startswith(prefix) ? argument : []
  endforeach
endforeach
decree_archive = custom_target('libdecree.a', output: 'libdecree.a', command: archive_command,
  build_by_default: is_top, install: is_top, install_dir: get_option('libdir'), install_tag: 'devel')
installed = [decree_shared, decree_archive]
subdir('packaging/link')

# ---- the rest ----

if with_program
  subdir('src/machines/kv')
  subdir('src/client')
  subdir('src/etcd_files')
  subdir('src/etcd')
  subdir('src/sim/etcd')
  subdir('src/server')
  subdir('web/ui')
  subdir('src/cmd')
  if '-static-pie' in get_option('c_link_args')
    cmd_dependencies += declare_dependency(sources: files('packaging/static/any_linux.c'), link_args: '-Wl,--wrap=dlopen')
  endif
  decree_exe = executable('decree', cmd_main, version_header, pages_c, link_with: cmd_lib, include_directories: cmd_subfolders,
    dependencies: cmd_dependencies, link_args: os_program_args, install: true)
  subdir('src/cmd/completions')
  subdir('packaging')
  installed += [decree_exe, completions]
endif

if with_program and not meson.can_run_host_binaries()
  message('The program writes its own completions and manual pages. They are left out, because the cross file has no exe_wrapper.')
endif
if is_top
  subdir('docs/man')
  alias_target('installed', installed + manual) # `make install` builds this
endif
if is_top and with_program
  subdir('examples')
  if without == []
    subdir('bench')
  endif
endif
if with_python
  subdir('python')
endif
if with_tests
  # The tests take longer to compile and to link than to run. lld cannot read what gcc leaves for the link to optimise.
  has_lld = not get_option('b_lto') and not meson.is_cross_build() and cc.has_link_argument('-fuse-ld=lld')
  fast_link_args = has_lld ? ['-fuse-ld=lld'] : []
  # cmocka 2 deprecates checks whose successors cmocka 1 lacks.
  cmocka_args = cmocka_dep.version().version_compare('>=2') ? ['-DCMOCKA_DISABLE_DEPRECATION_WARNINGS'] : []
  cmocka_dep = declare_dependency(dependencies: cmocka_dep, link_args: fast_link_args,
    compile_args: cmocka_args + (get_option('optimization') == '2' ? ['-Og'] : cold_args))
  if without == []
    subdir('web/lab')
  endif
  subdir('tests')
endif

summary({'transports': transports, 'tls': with_tls, 'http_parser': http_parser, 'program': with_program,
  'without': without == [] ? 'nothing' : without,
  'pages': get_option('pages'), 'units': with_units, 'python': with_python, 'tests': with_tests}, bool_yn: true, list_sep: ', ')
