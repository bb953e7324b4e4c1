# The folders add their tests in C to this list, of which suite/ makes the programs.
unit_tests = []
# The mark of long tests that CI runs under the sanitizers, although `make test` leaves them out.
thorough_unless_sanitized = get_option('b_sanitize') == 'none' ? ['thorough'] : []

# `make test` leaves out the suite "thorough", which `make test-all` runs: see docs/internals/tests.md.
# `meson test` runs all but what takes minutes and needs whole programs for itself; naming the suite runs that.
# The limit of a test suits a usual machine. It is there for hangs, so a slow or busy machine gets four times as much.
# A Python case that hangs prints the stacks of its threads before Meson ends it.
add_test_setup('all', is_default: true, exclude_suites: ['slow'], timeout_multiplier: 4,
  env: {'PYTEST_ADDOPTS': '-o faulthandler_timeout=300'})

if without != []
  message('Parts are left out, so only the tests of the kernel are built.')
  foreach folder : ['base', 'paxos', 'register', 'paper', 'machines/kv', 'machines/broadcast', 'journal', 'machines/log', 'member',
      'member/start', 'calls', 'etcd', 'suite']
    subdir(folder)
  endforeach
  if 'all' in without
    test('e2e-parts', import('python').find_installation(), suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe,
      env: {'DECREE': decree_exe.full_path(), 'DECREE_SOURCE': meson.project_source_root(),
        'DECREE_BUILD': meson.project_build_root(), 'PYTHONDONTWRITEBYTECODE': '1'},
      args: files('run_pytest.py', 'e2e/test_parts.py'))
  endif
  subdir_done()
endif

subdir('base')
subdir('io/loop')
subdir('io/tls')
subdir('paxos')
subdir('register')
subdir('paper')
subdir('golden')
subdir('machines/kv')
subdir('machines/broadcast')
subdir('journal')
subdir('machines/log')
subdir('io/net')
subdir('member')
subdir('member/start')
subdir('io/host')
subdir('api')
subdir('proto')
subdir('calls')
subdir('io/rpc')
subdir('etcd')
subdir('server')
subdir('client')
subdir('sim')
subdir('os')
subdir('cross')
subdir('features')
subdir('fuzz')
subdir('lab')
subdir('cmd')
subdir('suite')
subdir('mutants')
subdir('model')
subdir('tidy')
subdir('scripts')
subdir('bench')
subdir('examples')
subdir('link')
subdir('e2e')
subdir('ui')
subdir('go')
subdir('clients')
subdir('compat')
subdir('pmmc')
subdir('python')
