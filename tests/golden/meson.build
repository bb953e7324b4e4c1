# Each script is a test; `golden --rewrite FILE` writes what happens now into it, for a person to read.
golden = executable('golden', 'golden.c', 'golden_command.c', 'golden_print.c', 'golden_script.c', dependencies: cores_dep)
golden_scripts = [
  'ack_waits',
  'base_lost',
  'campaign',
  'catch_up',
  'catch_up_fetch',
  'cut_keeps_promise',
  'cut_keeps_votes',
  'disk_behind',
  'duel',
  'exactly_once',
  'far_away',
  'first_election',
  'flexible_quorums',
  'forwarding',
  'hand_over',
  'highest_ballot',
  'load_keeps_promise',
  'load_performs_once',
  'load_refuses_older',
  'load_resigns',
  'load_serves_no_votes',
  'load_then_votes',
  'lower_leader',
  'members_all_replaced',
  'members_change_survives',
  'members_frozen_leader',
  'members_join_and_leave',
  'members_stale_scout',
  'members_the_last_one',
  'members_two_changes',
  'noop_in_gap',
  'on_demand',
  'p1a_waits',
  'p1b_waits',
  'p2b_waits',
  'preemption',
  'proposed_again',
  'read_after_boot',
  'read_void',
  'reads',
  'refusal_is_no_promise',
  'relay',
  'restart',
  'slow_pages',
  'stalled_journal',
  'stands_down',
  'votes_before_catch_up',
]
foreach script : golden_scripts
  test(script, golden, args: files(script + '.txt'), suite: 'golden', timeout: 60)
endforeach

golden_registers = executable('golden_registers', 'golden_registers.c', 'golden_command.c', 'golden_script.c', dependencies: register_bed_dep)
foreach script : ['busy_key', 'compaction', 'concurrent_sets', 'exactly_once', 'help', 'one_proposer', 'restart', 'set_and_get',
    'move_fence', 'move_own_vote', 'repair_all_voters', 'repair_late_answer', 'two_proposers']
  test('registers-' + script, golden_registers, args: files('registers/' + script + '.txt'), suite: 'golden', timeout: 60)
endforeach
