# SPDX-License-Identifier: MIT
# In the build of `make fuzz` each program has libFuzzer, and its test is a fixed number of runs that takes a few seconds. In all
# other builds its test runs only its seeds and the inputs in failed/NAME/.

# Only the coverage of decree's own code guides a fuzzer.
fuzz_args = with_libfuzzer ? ['-DWITH_LIBFUZZER', '-fno-sanitize=fuzzer-no-link'] : []
fuzz_link_args = ['-Wl,--wrap=checksum,--wrap=checksum_end'] + (with_libfuzzer ? ['-fsanitize=fuzzer'] : [])

fuzz_main = static_library('fuzz_main', 'fuzz.c', c_args: fuzz_args, dependencies: base_dep)
fuzz_store = declare_dependency(dependencies: kv_dep,
  link_with: static_library('fuzz_store', 'sample_store.c', c_args: fuzz_args, dependencies: kv_dep))
fuzz_node = declare_dependency(dependencies: [engine_dep, net_dep], link_with: static_library('fuzz_node',
  'sample_node.c', 'sample_scenes.c', c_args: fuzz_args, dependencies: [engine_dep, net_dep]))

fuzzers = []
foreach name, needs : {
  'backup': {'runs': 10000, 'source': 'fuzz_backup.c', 'with': [fuzz_store, etcd_dep]},
  'checkpoint': {'runs': 20000, 'source': 'fuzz_checkpoint.c', 'with': [fuzz_node, fuzz_store, node_dep]},
  'commands': {'runs': 2000, 'source': 'fuzz_commands.c', 'with': [fuzz_store, server_dep, broadcast_dep]},
  'database': {'runs': 20000, 'source': 'fuzz_database.c', 'with': [fuzz_store, etcd_dep]},
  'delta': {'runs': 10000, 'source': 'fuzz_delta.c', 'with': fuzz_store},
  'export': {'runs': 20000, 'source': 'fuzz_export.c', 'with': node_dep},
  'groups': {'runs': 50000, 'source': 'fuzz_groups.c', 'with': sharing_dep},
  'http': {'runs': 20000, 'source': 'fuzz_http.c', 'with': rpc_dep},
  'http2': {'runs': 10000, 'source': 'fuzz_http2.c', 'with': rpc_dep},
  'journal': {'runs': 2000, 'source': ['fuzz_journal.c', '../journal/fake_disk.c'], 'with': [fuzz_node, journal_dep]},
  'json': {'runs': 50000, 'source': 'fuzz_json.c', 'with': server_dep},
  'lines': {'runs': 2000, 'source': 'fuzz_lines.c', 'with': server_dep,
    'wraps': ['listen_address_open', 'log_backend_propose', 'log_backend_read']},
  'snapshot': {'runs': 40000, 'source': 'fuzz_snapshot.c', 'with': fuzz_store},
  'takeover': {'runs': 5000, 'source': 'fuzz_takeover.c', 'with': [etcd_dep, takeover_plan_dep]},
  'txn': {'runs': 3000, 'source': 'fuzz_txn.c', 'with': cmd_dep,
    'wraps': ['argp_error', 'argp_parse', 'client_ask', 'exit']},
  'wire': {'runs': 2000, 'source': 'fuzz_wire.c', 'with': fuzz_node},
}
  wraps = []
  foreach function : needs.get('wraps', [])
    wraps += '-Wl,--wrap=' + function
  endforeach
  fuzzer = executable('fuzz_' + name, needs['source'], link_whole: fuzz_main, dependencies: needs['with'],
    include_directories: '../journal', c_args: fuzz_args, link_args: fuzz_link_args + wraps)
  fuzzers += fuzzer
  failed = meson.current_source_dir() / 'failed' / name
  if with_libfuzzer
    test('fuzz-' + name, files('run')[0], args: ['--runs', needs['runs'].to_string(), fuzzer], suite: 'fuzz', timeout: 120)
  else
    test('fuzz-' + name, fuzzer, args: import('fs').is_dir(failed) ? [failed] : [], timeout: 60,
      suite: ['fuzz', name == 'http' ? 'rpc' : [], thorough_unless_sanitized])
  endif
endforeach
alias_target('fuzzers', fuzzers)
