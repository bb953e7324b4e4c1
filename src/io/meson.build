# SPDX-License-Identifier: MIT
subdir('loop')
subdir('tls')
subdir('rpc')
subdir('net')

# A member on a libuv loop.
host_rooms = include_directories('failpoints', 'host', 'members', 'system')
host_needs = [start_dep, engine_dep, base_dep, journal_dep, net_dep, loop_dep, thread_dep]
host_lib = static_library('host',
  'failpoints/failpoints.c', 'failpoints/failpoints_fs.c',
  'host/host.c', 'host/host_base.c', 'host/host_carrier.c',
  'host/host_common.c', 'host/host_engine.c', 'host/host_metrics.c', 'host/host_observe.c',
  'host/host_open.c', 'host/host_order.c', 'host/late_network.c', 'host/request_block.c', 'host/request_queue.c',
  'host/volatile_journal.c',
  'host/host_events.c', 'host/host_members.c', 'host/host_recover.c', 'host/host_start.c', 'host/host_transport.c',
  with_tls ? 'members/peer_certificates.c' : 'members/peer_certificates_none.c',
  'system/data_files.c', 'system/go_values.c', 'system/log_details.c', 'system/logger_stderr.c', 'system/spare_file.c',
  'system/machine_threads.c', os_limit_sources, 'system/spill_heap.c', 'system/unnamed_file.c',
  include_directories: host_rooms, dependencies: host_needs, kwargs: cold_rules)
host_dep = declare_dependency(link_with: host_lib, include_directories: [public_inc, host_rooms], dependencies: host_needs)

# Only the server has --auto-join.
replicas_lib = static_library('replicas', 'replicas/replica_admit.c', 'replicas/replica_call.c', 'replicas/replica_wait.c',
  dependencies: host_dep, build_by_default: false, pic: true)
replicas_dep = declare_dependency(link_with: replicas_lib, include_directories: include_directories('replicas'), dependencies: host_dep)
