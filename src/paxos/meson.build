paxos_sources = [
  'acceptor.c', 'catchup.c', 'commander.c', 'configuration.c', 'election.c', 'give_way.c', 'invariants.c', 'leader.c',
  'leadership.c', 'log.c', 'message.c', 'numbers.c', 'open.c', 'outbox.c', 'paxos.c', 'peer_settings.c', 'reads.c', 'receive.c',
  'reconfigure.c', 'repair.c', 'replica.c', 'requests.c', 'restore.c', 'save.c', 'scout.c', 'synod.c', 'synod_open.c', 'take.c',
  'timers.c',
]
paxos_sources = not with_units ? files(paxos_sources) : custom_target(command: [write_units, paxos_sources],
  output: run_command(units, ' '.join(paxos_sources), check: true).stdout().split())
paxos_lib = static_library('paxos', paxos_sources,
  dependencies: base_dep, kwargs: library_rules)
paxos_dep = declare_dependency(link_with: paxos_lib, include_directories: include_directories('.'), dependencies: base_dep)
