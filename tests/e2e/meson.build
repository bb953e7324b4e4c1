# SPDX-License-Identifier: MIT
# Real processes, judged by clients that are not ours. Meson's own Python is the system's, which has the modules.
e2e_python = import('python').find_installation()
e2e_environment = {
  'DECREE': decree_exe.full_path(),
  'DECREE_BUILD': meson.project_build_root(),
  'DECREE_SOURCE': meson.project_source_root(),
  'PYTHONDONTWRITEBYTECODE': '1',
}
pytest = files('../run_pytest.py')

failing_disk = shared_module('failing_disk', 'failing_disk.c', dependencies: cc.find_library('dl', required: false),
  gnu_symbol_visibility: 'default', override_options: ['b_sanitize=none', 'b_lto=false'])
wrong_clock = shared_module('wrong_clock', 'wrong_clock.c', dependencies: cc.find_library('dl', required: false),
  override_options: ['b_sanitize=none', 'b_lto=false'])
# With _FORTIFY_SOURCE, the headers define some of its functions themselves.
file_errors = shared_module('file_errors', 'file_errors.c', dependencies: cc.find_library('dl', required: false),
  c_args: '-U_FORTIFY_SOURCE', gnu_symbol_visibility: 'default', override_options: ['b_sanitize=none', 'b_lto=false'])
silent_resolver = shared_module('silent_resolver', 'silent_resolver.c', dependencies: cc.find_library('dl', required: false),
  override_options: ['b_sanitize=none', 'b_lto=false'])
no_threads = shared_module('no_threads', 'no_threads.c', dependencies: cc.find_library('dl', required: false),
  override_options: ['b_sanitize=none', 'b_lto=false'])

# Each name stands for the file test_NAME.py. `make test` runs these, except for the cases with the mark `thorough`.
e2e_usual = ['abuse', 'admin_outputs', 'as_etcd', 'auth_commands', 'backup', 'cert', 'command_line', 'compacted', 'etcd_names',
  'etcdctl', 'etcdctl_scripts', 'failing_disk', 'files', 'finding_servers', 'from_etcd', 'full_disk', 'gateway', 'helps', 'http2',
  'insight', 'kill', 'lock', 'log', 'login', 'machines', 'maintenance', 'member_command', 'metrics', 'migrate',
  'partition', 'pictures', 'readme', 'refusals', 'remedies', 'rights', 'snapshot', 'stop', 'surroundings',
  'synod', 'tls', 'to_etcd', 'watch', 'watch_command', 'write_reasons']
# These take long or need further packages, and `make test` has another test of the same part.
e2e_thorough = ['admin_tools', 'alerts', 'hidden_troubles', 'auto_join', 'backup_doubts', 'backup_faults',
  'backup_owner', 'certificate_forms', 'checkpoint', 'client_access', 'damage', 'demo', 'divergence',
  'migrate_fence', 'parted_etcd', 'peer_troubles',
  'etcd_members', 'etcdctl_habits', 'failpoints', 'folders', 'lease', 'log_security', 'members', 'memory', 'peer_tls', 'register',
  'relay', 'slow_links', 'start_scripts', 'synod_partition', 'takeover', 'tls_advice', 'transports', 'users_certificates']
e2e_usual += ['founding', 'identities', 'txn_text', 'warm_grpc']
e2e_thorough += ['relay_restarts', 'relay_scripted', 'restored_slabs']
e2e_thorough += ['changing_limit', 'lost_links', 'old_copies', 'register_trust', 'streams']
e2e_thorough += ['damaged_states', 'lone_damage', 'small_disks']
e2e_thorough += ['balancers', 'freeing_room', 'unread_lists', 'watch_memory']
e2e_thorough += ['call_memory', 'reloads']

# These need ports and mounts of their own.
e2e_sandboxed = ['as_etcd', 'cert', 'demo', 'files', 'finding_servers', 'folders', 'full_disk', 'machines', 'partition', 'readme',
  'small_disks', 'start_scripts', 'synod_partition', 'users_certificates']
e2e_sandboxed += ['freeing_room']
e2e_usual += ['etcd_unit', 'open_ports']
e2e_sandboxed += ['etcd_unit', 'open_ports']
e2e_sandboxed += ['changing_limit', 'surroundings']
e2e_thorough += ['handled_files', 'lost_files']
e2e_sandboxed += ['handled_files', 'lost_files']
e2e_thorough += ['backup_copy', 'recipes']
e2e_sandboxed += ['alerts', 'recipes']
# These take longest, so they begin first, in this order.
e2e_first = ['remedies', 'readme', 'backup', 'migrate', 'insight', 'full_disk', 'synod', 'partition', 'snapshot', 'lock', 'kill',
  'backup_doubts', 'backup_faults', 'checkpoint', 'lease', 'memory', 'register', 'takeover']
e2e_priorities = {}
foreach name : e2e_first
  e2e_priorities += {name: e2e_first.length() - e2e_priorities.keys().length()}
endforeach

foreach name : e2e_usual + e2e_thorough
  # Each part has the end of its name, its further suites, and the choice of its cases.
  parts = [['', name in e2e_thorough ? ['thorough'] : [], []]]
  if name in e2e_usual and import('fs').read('test_' + name + '.py').contains('thorough')
    parts = [['', [], ['-m', 'not thorough']], ['-long', ['thorough'], ['-m', 'thorough']]]
  endif
  foreach part : parts
    test('e2e-' + name + part[0], e2e_python, suite: ['e2e', 'processes'] + part[1],
      timeout: name in ['backup_doubts', 'backup_faults', 'backup_owner', 'call_memory', 'lost_files', 'memory', 'recipes',
        'small_disks', 'unread_lists'] ? 900 : 180,
      priority: e2e_priorities.get(name, 0),
      depends: [decree_exe, decree_archive, decree_shared, failing_disk, no_threads, silent_resolver, wrong_clock],
      env: e2e_environment + {'FAILING_DISK': failing_disk.full_path(), 'SILENT_RESOLVER': silent_resolver.full_path(),
        'WRONG_CLOCK': wrong_clock.full_path(), 'NO_THREADS': no_threads.full_path()},
      args: [name in e2e_sandboxed ? files('sandbox.py') : [], pytest, files('test_' + name + '.py'), part[2]])
  endforeach
endforeach

embedder = executable('embedder', 'embedder.c', link_with: decree_shared, include_directories: public_inc)
test('e2e-embedded', e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: [decree_exe, embedder],
  env: e2e_environment + {'EMBEDDER': embedder.full_path()}, args: [pytest, files('test_embedded.py')])
test('e2e-manual', e2e_python, suite: ['e2e', 'thorough'], timeout: 180, depends: [manual, decree_shared], env: e2e_environment,
  args: [pytest, files('test_manual.py')])
test('e2e-file_errors', e2e_python, suite: ['e2e', 'processes', 'thorough'], timeout: 300,
  depends: [decree_exe, failing_disk, file_errors],
  env: e2e_environment + {'FAILING_DISK': failing_disk.full_path(), 'FILE_ERRORS': file_errors.full_path()},
  args: [pytest, files('test_file_errors.py')])
# This case shows the takeover in `make test`.
test('e2e-takeover-one', e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_takeover.py'), '-k', 'goes_on_where_etcd_was'])
test('e2e-takeover_under_load', e2e_python, suite: 'slow', timeout: 300, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_takeover_under_load.py')])
test('e2e-slab_files', e2e_python, suite: 'slow', timeout: 600, depends: decree_exe, env: e2e_environment,
  args: [files('sandbox.py'), pytest, files('test_slab_files.py')])
test('e2e-slab_files-damage', e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_slab_files.py'), '-k', 'does_not_stop or missing'])

# The tests of the commands and of the JSON gateway run again through real proxies; see proxies.py.
e2e_commands = files('test_admin_tools.py', 'test_auth_commands.py', 'test_command_line.py', 'test_etcdctl_scripts.py',
  'test_lock.py', 'test_maintenance.py', 'test_member_command.py', 'test_snapshot.py', 'test_watch_command.py')
# nginx's port for gRPC takes neither HTTP/1.1 nor requests above 1 MiB.
e2e_only_grpc = ['-k', 'not (datascale or at_the_gateway or failures_have_exit_statuses)']
foreach kind : ['nginx-http', 'nginx-grpc', 'haproxy-tcp', 'haproxy-h2', 'traefik']
  test('e2e-through-' + kind, e2e_python, suite: ['e2e', 'processes', 'thorough'], timeout: 300, depends: decree_exe,
    env: e2e_environment + {'DECREE_TEST_PROXY': kind},
    args: [pytest, kind == 'nginx-http' ? [] : e2e_commands, kind == 'nginx-grpc' ? e2e_only_grpc : files('test_gateway.py'),
      '-m', 'not thorough and not direct'])
endforeach
