# cores.c: a few cores moved by hand, and alone.c: one core whose roles are driven alone, for all tests of the core.
cores_lib = static_library('cores', 'alone.c', 'books.c', 'cores.c', 'cores_members.c', 'cores_snapshot.c',
  dependencies: paxos_dep)
cores_dep = declare_dependency(link_with: cores_lib, include_directories: include_directories('.'),
  dependencies: paxos_dep)

unit_tests += {'folder': 'paxos', 'suite': 'paxos',
  'names': ['acceptor', 'catchup', 'commander', 'election', 'log', 'message', 'numbers', 'open', 'outbox', 'peer_settings',
    'reads', 'reconfigure', 'replica', 'requests', 'scout', 'stuck_leader', 'synod', 'window'], 'needs': cores_dep}
unit_tests += {'folder': 'paxos', 'suite': 'paxos', 'name': 'core_@0@',
  'names': ['busy_turn', 'checker', 'give_way', 'limits', 'odd_input', 'repair', 'rest', 'save', 'waits']}
unit_tests += {'folder': 'paxos', 'suite': 'paxos', 'name': 'core_@0@', 'program': 'paxos_no_memory', 'names': ['no_memory'],
  'needs': [cores_dep, declare_dependency(link_args: '-Wl,--wrap=malloc,--wrap=calloc')]}
