# SPDX-License-Identifier: MIT
# Real processes, judged by clients that are not ours. Meson's own Python is the system's, which has the modules.
e2e_python = import('python').find_installation()
e2e_environment = {
  'DECREE': decree_exe.full_path(),
  'DECREE_BUILD': meson.project_build_root(),
  'DECREE_SOURCE': meson.project_source_root(),
  'PYTHONDONTWRITEBYTECODE': '1',
}
pytest = ['-m', 'pytest', '-q', '-rA', '--show-capture=stdout', '-p', 'no:cacheprovider']

foreach name : ['abuse', 'admin_outputs', 'admin_tools', 'auth_commands', 'certificate_forms', 'checkpoint', 'client_access', 'command_line', 'compacted', 'damage', 'divergence', 'etcd_members', 'etcdctl', 'etcdctl_habits', 'failpoints', 'from_etcd', 'gateway', 'helps', 'http2', 'kill', 'lease', 'lock', 'log', 'log_security', 'login', 'maintenance', 'member_command', 'members', 'metrics', 'migrate', 'old_copies', 'peer_tls', 'pictures', 'refusals', 'register', 'register_trust', 'relay', 'rights', 'slow_links', 'snapshot', 'stop', 'synod', 'tls', 'tls_advice', 'to_etcd', 'transports', 'watch', 'watch_command']
  test('e2e-' + name, e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
    priority: name in ['etcdctl_habits', 'kill', 'lease', 'lock', 'register', 'synod'] ? 1 : 0, # what takes long begins first
    args: [pytest, files('test_' + name + '.py')])
endforeach

# These need ports and mounts of their own.
foreach name : ['as_etcd', 'cert', 'demo', 'files', 'full_disk', 'machines', 'partition', 'readme', 'start_scripts', 'synod_partition', 'users_certificates']
  test('e2e-' + name, e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: [decree_exe, decree_archive, decree_shared], env: e2e_environment,
    args: [files('sandbox.py'), pytest, files('test_' + name + '.py')])
endforeach

test('e2e-backup', e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment, priority: 1,
  args: [pytest, files('test_backup.py')])

test('e2e-streams', e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_streams.py')])

test('e2e-auto_join', e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_auto_join.py')])

failing_disk = shared_module('failing_disk', 'failing_disk.c', dependencies: cc.find_library('dl', required: false),
  gnu_symbol_visibility: 'default', override_options: ['b_sanitize=none', 'b_lto=false'])
foreach name : ['failing_disk', 'insight']
  test('e2e-' + name, e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: [decree_exe, failing_disk],
    env: e2e_environment + {'FAILING_DISK': failing_disk.full_path()}, args: [pytest, files('test_' + name + '.py')])
endforeach

test('e2e-memory', e2e_python, suite: ['e2e', 'processes'], timeout: 900, depends: decree_exe, priority: 1,
  env: e2e_environment, args: [pytest, files('test_memory.py')])

test('e2e-manual', e2e_python, suite: 'e2e', timeout: 180, depends: [manual, decree_shared], env: e2e_environment,
  args: [pytest, files('test_manual.py')])

foreach name, prefix : {'etcdctl_scripts': [], 'finding_servers': files('sandbox.py')}
  test('e2e-' + name, e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
    args: [prefix, pytest, files('test_' + name + '.py')])
endforeach

foreach name, prefix : {'takeover': [], 'folders': files('sandbox.py')}
  test('e2e-' + name, e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
    args: [prefix, pytest, files('test_' + name + '.py')])
endforeach
test('e2e-takeover_under_load', e2e_python, suite: 'slow', timeout: 300, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_takeover_under_load.py')])
test('e2e-slab_files', e2e_python, suite: 'slow', timeout: 600, depends: decree_exe, env: e2e_environment,
  args: [files('sandbox.py'), pytest, files('test_slab_files.py')])
test('e2e-slab_files-damage', e2e_python, suite: ['e2e', 'processes'], timeout: 180, depends: decree_exe, env: e2e_environment,
  args: [pytest, files('test_slab_files.py'), '-k', 'does_not_stop or missing'])
