# SPDX-License-Identifier: MIT
# `decree sim --etcd`. Only the program and the tests link it: libdecree and the lab have no store and no services.
sim_etcd_sources = [
  'check_hashes.c', 'check_leases.c', 'check_lessors.c', 'check_locks.c', 'check_restores.c', 'check_txns.c', 'check_watches.c',
  'client_archivist.c', 'client_inspector.c', 'client_keepers.c', 'client_keys.c', 'client_leases.c', 'client_observer.c',
  'client_registers.c', 'client_watches.c', 'drill.c', 'drill_calls.c', 'drill_disks.c', 'drill_elections.c', 'drill_events.c', 'drill_files.c',
  'drill_journals.c', 'drill_lists.c', 'drill_loads.c', 'drill_members.c', 'drill_quotas.c', 'drill_requests.c', 'drill_root.c',
  'drill_salvage.c', 'drill_snapshots.c', 'drill_tails.c', 'etcd_checks.c', 'etcd_client.c', 'etcd_fakes.c', 'etcd_faults.c',
  'etcd_links.c', 'etcd_members.c', 'etcd_recovery.c', 'etcd_replicas.c', 'etcd_slabs.c', 'etcd_wire.c',
  'model_op.c', 'model_rights.c', 'model_store.c', 'sim_etcd.c', 'sim_slabs.c',
]
sim_etcd_sources = not with_units ? files(sim_etcd_sources) : custom_target(command: [write_units, sim_etcd_sources],
  output: run_command(units, ' '.join(sim_etcd_sources), check: true).stdout().split())
sim_etcd_lib = static_library('sim_etcd', sim_etcd_sources,
  features_sim, include_directories: features_sim_subfolders,
  dependencies: [sim_dep, etcd_dep], c_args: sim_args, build_by_default: has['simulator'])
sim_etcd_dep = declare_dependency(link_with: sim_etcd_lib, include_directories: [include_directories('.'), features_sim_subfolders],
  dependencies: [sim_dep, etcd_dep])
