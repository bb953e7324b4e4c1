# SPDX-License-Identifier: MIT
# The simulator: whole nodes in a virtual world, and the checkers that judge what they do.
sim_sources = [
  'sim_choice.c', 'sim_damage_scenario.c', 'sim_give_way_scenario.c', 'sim_lead_scenario.c', 'sim_member_scenario.c', 'sim_options.c', 'sim_register_scenario.c', 'sim_run.c',
  'sim_scenario.c',
  'check/check_broadcast.c', 'check/check_configurations.c',
  'check/check_linearizability.c', 'check/check_log.c',
  'check/check_proposals.c', 'check/check_register.c',
  'check/message_table.c', 'check/verdict.c',
  'cluster/broadcasts.c', 'cluster/liveness.c', 'cluster/sim_cluster.c', 'cluster/sim_journal.c',
  'cluster/sim_machine.c', 'cluster/sim_member.c', 'cluster/sim_member_witness.c', 'cluster/sim_node.c',
  'cluster/sim_node_open.c',
  'cluster/sim_requests.c', 'cluster/sim_state.c', 'cluster/sim_transport.c', 'cluster/sim_witness.c', 'cluster/workload.c',
  'cluster/sim_exchange.c', 'cluster/sim_tally.c',
  'draw/sim_describe.c', 'draw/sim_svg.c', 'draw/sim_svg_draw.c', 'draw/sim_trace.c',
  'faults/admin.c', 'faults/admin_risk.c',
  'faults/faults.c', 'faults/folder_damage.c', 'faults/second_run.c',
  'registers/register_clients.c', 'registers/register_liveness.c',
  'user/user_clients.c', 'user/user_clock.c', 'user/user_compare.c', 'user/user_machine.c', 'user/user_node.c',
  'user/user_disk.c', 'user/user_disk_node.c', 'user/user_disk_trials.c', 'user/user_folder.c',
  'user/user_options.c', 'user/user_report.c', 'user/user_results.c',
  'user/user_run.c', 'user/user_trials.c', 'user/user_upgrade.c',
  'world/disk.c', 'world/disk_file.c', 'world/disk_names.c', 'world/network.c', 'world/packet_control.c',
  'world/sim_wire.c', 'world/world.c',
]
sim_inc = include_directories('.', 'check', 'cluster', 'draw', 'faults', 'registers', 'world')
sim_sources = not with_units ? files(sim_sources) : custom_target(command: [write_units, sim_sources],
  output: run_command(units, ' '.join(sim_sources), check: true).stdout().split())
sim_lib = static_library('sim', sim_sources,
  include_directories: sim_inc, build_by_default: has['simulator'],
  dependencies: [base_dep, paxos_dep, register_dep, broadcast_dep, port_dep, journal_dep, net_dep, start_dep],
  kwargs: library_rules + {'c_args': library_args + sim_args})
sim_dep = declare_dependency(link_with: sim_lib, include_directories: sim_inc,
  dependencies: [base_dep, paxos_dep, register_dep, broadcast_dep, port_dep, journal_dep, net_dep, start_dep])
