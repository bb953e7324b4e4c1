# SPDX-License-Identifier: MIT
# The member without I/O, for the host and for the simulator. It knows the ports alone.
engine_inc = include_directories('.', 'annex', 'apply', 'change', 'checkpoint', 'clock', 'compare', 'cores', 'engine', 'peers', 'registers', 'repair', 'roster', 'transfer')
engine_sources = [
  'messages.c', 'write_admission.c',
  'annex/annex.c', 'annex/answers.c', 'annex/sessions.c', 'annex/wrapper.c',
  'apply/applier.c', 'apply/applier_founding.c', 'apply/applier_state.c', 'apply/machine_job.c', 'apply/replay_check.c',
  'change/reconfigurer.c', 'change/switcher.c', 'change/versions.c',
  'checkpoint/export_format.c', 'checkpoint/loader.c', 'checkpoint/saver.c',
  'clock/timekeeper.c',
  'compare/compare.c', 'compare/scrubber.c',
  'cores/log_core.c', 'cores/lsn_map.c',
  'engine/engine.c', 'engine/engine_checkpoints.c', 'engine/engine_effects.c', 'engine/engine_founders.c',
  'engine/engine_annex.c', 'engine/engine_clock.c', 'engine/engine_export.c', 'engine/engine_machine.c',
  'engine/engine_members.c', 'engine/engine_open.c', 'engine/engine_receive.c', 'engine/engine_replay.c',
  'engine/engine_rest.c', 'engine/engine_room.c', 'engine/engine_send.c', 'engine/engine_versions.c',
  'peers/abilities.c', 'peers/start_history.c', 'peers/rollback_check.c', 'peers/peers.c', 'peers/preference.c',
  'peers/stall.c', 'peers/succession.c',
  'registers/engine_registers.c', 'registers/register_backup.c',
  'repair/vote_pause.c', 'repair/backlog.c', 'repair/member_repair.c', 'repair/disk_pressure.c',
  'roster/cluster_spec.c', 'roster/roster.c', 'roster/roster_change.c', 'roster/member_metadata.c',
  'transfer/follow.c', 'transfer/state_sender.c', 'transfer/state_receiver.c',
]
engine_sources = not with_units ? files(engine_sources) : custom_target(command: [write_units, engine_sources],
  output: run_command(units, ' '.join(engine_sources), check: true).stdout().split())
engine_lib = static_library('engine', engine_sources,
  include_directories: [public_inc, engine_inc],
  dependencies: [base_dep, paxos_dep, register_dep, port_dep], kwargs: library_rules)
engine_dep = declare_dependency(link_with: engine_lib, include_directories: [public_inc, engine_inc],
  dependencies: [base_dep, paxos_dep, register_dep, port_dep])
