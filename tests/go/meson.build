# SPDX-License-Identifier: MIT
# Go programs on etcd's own client, as Debian packages it: one program, built once, whose tests run by topic.
go_sources = ['cluster', 'concurrency', 'kubernetes', 'kubernetes_load', 'kv', 'lease', 'maintenance', 'migrate', 'pressure', 'rights', 'txn', 'watch', 'wrappers']
go_files = []
foreach name : go_sources
  go_files += files(name + '_test.go')
endforeach
go_tests = custom_target('go_tests', input: go_files, output: 'go_tests', build_by_default: false,
  command: [files('build'), meson.current_source_dir(), '@OUTPUT@'])
go_run = find_program('run')

foreach name : ['Concurrency', 'KV', 'Kubernetes', 'Lease', 'Maintenance', 'Migrate', 'Pressure', 'Rights', 'Txn', 'Watch', 'Wrapper']
  test('go-' + name.to_lower(), go_run, suite: ['go', 'processes', 'thorough'], timeout: 240, depends: decree_exe, env: {'DECREE': decree_exe.full_path()},
    args: [go_tests, '-test.run', '^Test' + name, '-test.v', '-test.timeout', '900s'])
endforeach

test('go-migration_kills', go_run, suite: 'slow', timeout: 900, is_parallel: false, depends: decree_exe, env: {'DECREE': decree_exe.full_path()},
  args: [go_tests, '-test.run', '^TestSlowMigration', '-test.v', '-test.timeout', '3600s'])
