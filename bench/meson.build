# Built by `make bench` only.
raw_http2 = files('raw_fields.c', 'raw_http2.c', 'raw_tls.c')
math_dep = cc.find_library('m', required: false)
benchmarks = [
  executable('load', 'load.c', dependencies: [uv_dep, nghttp2_dep], build_by_default: false),
  executable('log_bench', 'log_bench.c', 'three.c', dependencies: node_dep, build_by_default: false),
  executable('image_load', 'image_load.c', dependencies: server_dep, build_by_default: false),
  executable('groups_bench', 'groups_bench.c', dependencies: node_dep, build_by_default: false),
  executable('etcd_file', 'etcd_file.c', dependencies: server_dep, build_by_default: false),
  executable('floor', 'floor.c', 'floor_disk.c', dependencies: [base_dep, math_dep], build_by_default: false),
  executable('floor_bandwidth', 'floor_bandwidth.c', 'floor_disk.c', dependencies: dependency('threads'), build_by_default: false),
  executable('floor_rate', 'floor_rate.c', 'floor_disk.c', dependencies: dependency('threads'), build_by_default: false),
  executable('watch_load', 'watch_load.c', raw_http2, dependencies: ssl_dep, build_by_default: false),
  executable('kube_load', 'kube_load.c', 'kube_objects.c', 'kube_traffic.c', raw_http2, dependencies: [base_dep, ssl_dep, math_dep],
    build_by_default: false),
  executable('lease_load', 'lease_load.c', raw_http2, dependencies: ssl_dep, build_by_default: false),
  shared_module('turn_meter', 'turn_meter.c', name_prefix: '', dependencies: cc.find_library('dl', required: false),
    build_by_default: false),
  executable('delay_line', 'delay_line.c', build_by_default: false),
  executable('node_bench', 'node_bench.c', 'three.c', dependencies: node_dep, build_by_default: false),
  executable('node_bench_polling', 'node_bench.c', 'three.c', c_args: '-DSPIN_US=250u', dependencies: node_dep, build_by_default: false),
]
raft_dep = dependency('raft', required: false) # a peer to compare with, never linked into decree
if raft_dep.found()
  has_version = cc.has_member('struct raft_uv_transport', 'version', prefix: '#include <raft/uv.h>',
    args: '-D_GNU_SOURCE', dependencies: [raft_dep, uv_dep])
  benchmarks += executable('raft_bench', 'raft_bench.c', 'three.c', dependencies: [raft_dep, uv_dep],
    c_args: has_version ? ['-DHAS_TRANSPORT_VERSION'] : [], build_by_default: false)
endif
alias_target('benchmarks', benchmarks, decree_shared)
