# SPDX-License-Identifier: MIT
tidy_python = import('python').find_installation()
root = meson.project_source_root()

foreach check : ['layers', 'rooms', 'names', 'private', 'banned', 'heads', 'sizes', 'leftovers', 'dead', 'public', 'pages',
    'events', 'features', 'registers', 'findings', 'errors', 'tables', 'wording', 'format']
  test('tidy-' + check, tidy_python, args: [files('tidy.py'), check, root], suite: ['tidy', 'style', 'thorough'], timeout: 60)
endforeach
test('tidy-symbols', tidy_python, suite: 'tidy', timeout: 60,
  args: [files('tidy.py'), 'symbols', root, base_lib, paxos_lib, register_lib, broadcast_lib, log_lib, kv_lib,
    calls_lib, proto_lib, descriptor_lib, engine_lib, etcd_lib])
test('tidy-symbols-journal', tidy_python, suite: 'tidy', timeout: 60, args: [files('tidy.py'), 'symbols', root, journal_pure_lib])
test('tidy-symbols-groups', tidy_python, suite: 'tidy', timeout: 60,
  args: [files('tidy.py'), 'symbols', root, sharing_pure_lib, base_lib, paxos_lib, register_lib, engine_lib])
if not with_units # it needs an object for each file, as `make test-all` has
  test('tidy-calls', tidy_python, suite: ['tidy', 'thorough'], timeout: 60,
    args: [files('tidy.py'), 'calls', root, base_lib, paxos_lib, register_lib, broadcast_lib, log_lib, kv_lib, journal_lib,
      calls_lib, etcd_lib, engine_lib, start_lib, loop_lib, rpc_lib, net_lib, client_lib, host_lib, api_lib])
endif
test('tidy-exports', tidy_python, suite: 'tidy', timeout: 60,
  args: [files('tidy.py'), 'exports', root, decree_shared, decree_archive])
test('tidy-finds', tidy_python, args: files('test_tidy.py'), suite: ['tidy', 'style', 'thorough'], timeout: 60)
