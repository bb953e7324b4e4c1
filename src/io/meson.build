# SPDX-License-Identifier: MIT
subdir('loop')
subdir('tls')
subdir('rpc')
subdir('net')

# A member on a libuv loop.
host_subfolders = include_directories('failpoints', 'host', 'members', 'system')
host_needs = [start_dep, engine_dep, base_dep, journal_dep, net_dep, loop_dep, thread_dep]
host_sources = [
  'failpoints/failpoints.c',
  'host/export_file.c', 'host/host_base.c',
  'host/host.c', 'host/host_carrier.c', 'host/host_common.c', 'host/host_engine.c', 'host/host_events.c',
  'host/host_members.c', 'host/host_metrics.c', 'host/host_observe.c', 'host/host_open.c',
  'host/host_callers.c', 'host/host_recover.c', 'host/host_start.c', 'host/host_transport.c',
  'host/request_queue.c', 'host/volatile_journal.c',
  'system/data_files.c', 'system/go_values.c', 'system/logger_stderr.c', 'system/machine_threads.c',
  'system/spare_file.c', 'system/spill_heap.c', 'system/unnamed_file.c',
]
host_sources = not with_units ? files(host_sources) : custom_target(command: [write_units, host_sources],
  output: run_command(units, ' '.join(host_sources), check: true).stdout().split())
host_lib = static_library('host', host_sources,
  with_tls ? 'members/peer_certificates.c' : 'members/peer_certificates_none.c', os_limit_sources,
  include_directories: host_subfolders, dependencies: host_needs, kwargs: cold_rules)
host_dep = declare_dependency(link_with: host_lib, include_directories: [public_inc, host_subfolders], dependencies: host_needs)

# Only the server has --auto-join.
replicas_sources = ['replicas/replica_admit.c', 'replicas/replica_call.c', 'replicas/replica_wait.c']
replicas_sources = not with_units ? files(replicas_sources) : custom_target(command: [write_units, replicas_sources],
  output: run_command(units, ' '.join(replicas_sources), check: true).stdout().split())
replicas_lib = static_library('replicas', replicas_sources,
  dependencies: host_dep, build_by_default: false, pic: true)
replicas_dep = declare_dependency(link_with: replicas_lib, include_directories: include_directories('replicas'), dependencies: host_dep)
