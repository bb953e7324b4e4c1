# SPDX-License-Identifier: MIT
# The lab's C code, built natively for its tests. It is no part of libdecree.
lab_sources = files(
  'lab_run.c', 'lab_checker.c', 'lab_report.c', 'lab_json.c', 'lab_network.c', 'lab_script.c',
  'cluster/cluster_chosen.c', 'cluster/cluster_messages.c', 'cluster/cluster_names.c', 'cluster/cluster_operator.c',
  'cluster/cluster_records.c', 'cluster/cluster_register.c', 'cluster/cluster_requests.c', 'cluster/cluster_states.c',
  'cluster/cluster_timers.c', 'cluster/cluster_traffic.c', 'cluster/lab_cluster.c',
  'synod/synod_cluster.c', 'synod/synod_disk.c', 'synod/synod_node.c', 'synod/synod_view.c',
)
lab_inc = include_directories('.')
lab_lib = static_library('lab', lab_sources, include_directories: lab_inc, dependencies: sim_dep)
lab_dep = declare_dependency(link_with: lab_lib, include_directories: lab_inc, dependencies: sim_dep)

# Only build-wasm links these two files. This target exists to give clang-tidy and editors their flags.
static_library('lab_wasm', 'wasm/lab_exports.c', 'wasm/lab_no_files.c', dependencies: lab_dep, build_by_default: false)
