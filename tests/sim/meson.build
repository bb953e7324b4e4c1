# SPDX-License-Identifier: MIT
simulate_main = static_library('simulate_main', 'simulate.c', dependencies: cmd_dep)
simulate = executable('simulate', link_whole: simulate_main, dependencies: cmd_dep, link_args: fast_link_args)

unit_tests += {'folder': 'sim', 'suite': 'sim', 'name': 'sim-@0@',
  'names': ['broadcast_checkers', 'check_register', 'checkers', 'disk', 'linearizability', 'run', 'world'], 'needs': sim_dep}
unit_tests += {'folder': 'sim', 'suite': 'sim', 'name': 'sim-user', 'timeout': 180, 'names': ['user'],
  'with': files('flawed_machine.c'), 'needs': thread_dep}
unit_tests += {'folder': 'sim', 'suite': 'sim', 'name': 'sim-user-disk', 'timeout': 180, 'names': ['user_disk'],
  'with': files('ledger.c')}
unit_tests += {'folder': 'sim', 'suite': 'sim', 'name': 'sim-user-requests', 'timeout': 180, 'names': ['user_requests']}
unit_tests += {'folder': 'sim', 'suite': 'sim', 'name': 'sim-user-clock', 'timeout': 180, 'names': ['user_clock'],
  'with': files('lender.c')}
unit_tests += {'folder': 'sim', 'suite': 'sim', 'marks': 'thorough', 'name': 'sim-user-versions', 'timeout': 300,
  'names': ['user_versions'], 'with': files('purse.c')}
unit_tests += {'folder': 'sim', 'suite': 'sim', 'name': 'sim-etcd-checkers', 'names': ['etcd_checkers'], 'needs': sim_etcd_dep}

# Of many runs only the first are repeated with the sanitizers.
unsanitized = ['sim', 'unsanitized']
# `make test` has the first seeds of each kind, and `make test-all` also these.
further_seeds = unsanitized + 'thorough'

test('sim-seeds-1..50', simulate, args: ['--seeds', '1..50'], suite: 'sim', timeout: 180)
test('sim-seeds-51..250', simulate, args: ['--seeds', '51..250'], suite: ['sim', thorough_unless_sanitized], timeout: 360, priority: 1)
# This run once failed when the next decision needed peers that lacked the slots of the leader's last DECIDE record.
test('sim-seed-50063847', simulate, args: ['--files', '0', '--seed', '50063847'], suite: unsanitized, timeout: 180)
# This run once failed when the sender of a checkpoint was cut off, and the other peers had an equal one.
test('sim-seed-70149215', simulate, args: ['--files', '0', '--seed', '70149215'], suite: unsanitized, timeout: 180)
# In this run a member has not stored its term, and a checkpoint drops the votes of that term just before the power fails.
test('sim-seed-915178847619', simulate, args: ['--etcd', '--seed', '915178847619'], suite: unsanitized, timeout: 180)
foreach range : ['251..500', '501..750', '751..1000']
  test('sim-seeds-' + range, simulate, args: ['--seeds', range], suite: further_seeds, timeout: 180)
endforeach

# Runs with chosen options. Each has the seeds of `make test`, the further seeds, and its options.
frequent_cuts = ['--checkpoint-bytes', '16k', '--tail-bytes', '0', '--segment-bytes', '16k']
cuts_under_faults = frequent_cuts + ['--checkpoint-crash', '30%', '--partition', '300ms']
foreach name, run : {
  # Journals that are cut all the time, in partitions and with broken disks: members miss what they need, and load it.
  'checkpoints': ['1..10', '11..100', cuts_under_faults],
  # Files of running nodes are deleted, copied, hidden and put back all the time.
  'files': ['1..4', '5..60', [frequent_cuts, '--files', '150ms', '--spare-bytes', '64k']],
  # Segments whose files are reused, and direct writes of sectors.
  'reuse': ['1..4', '5..12', [frequent_cuts, '--spare-bytes', '128k', '--direct-writes', '50%', '--value-bytes', '2500']],
  # Machines with local checkpoints pass their states as streams. Some starts lack that ability, as in a rolling upgrade.
  'streams': ['1..8', '9..30', [cuts_under_faults, '--exchange', '90%']],
  # Frequent repairs. In some runs the checkpoint is older than the first slot, because the registers have filled the journal.
  'repairs': ['1..10', '11..40', ['--nodes', '3', '--founders', '0', '--damage', '100ms', '--change', '0', '--wipe', '0',
    '--register-clients', '8', '--value-bytes', '3000', '--operations', '200', '--checkpoint-bytes', '16k']],
  # The last founder starts late, and the others lose their folders before and after that.
  'founding': ['1..6', '7..60', ['--roster', '1', '--nodes', '3', '--founders', '0', '--late-founder', '1', '--by-quorum', '0',
    '--wipe', '200ms', '--broadcast', '0']],
  'divergence': ['1..10', '11..40', ['--diverge', '300ms', '--checkpoint-bytes', '16k']],
  'changed-apply': ['1..6', '7..30', ['--changed-apply', '30%', '--crash', '300ms']],
  'wire-1': ['1..4', '5..60', ['--wire', '1']],
  'wire-2': ['1..4', '5..60', ['--wire', '2']],
  # Slab files rot at most starts, beside all other faults of the seeds.
  'etcd-slab-rot': ['1..8', '9..20', ['--etcd', '--slab-rot', '70%', '--slab-bytes', '100k', '--checkpoint-bytes', '4k',
    '--crash', '300ms']],
}
  foreach range, suites : {run[0]: unsanitized, run[1]: further_seeds}
    test('sim-' + name + '-' + range, simulate, args: ['--seeds', range, run[2]], suite: suites, timeout: 180)
  endforeach
endforeach

foreach name : ['quorum_loss', 'constrained_election', 'chained', 'chained_five', 'howard_abraham', 'etcd_8129', 'cloudflare',
    'large_packets', 'slow_links',
    'returning_node', 'frozen_leader', 'slow_disk_leader', 'full_disk', 'stale_read', 'power_loss', 'busy_disk',
    'wiped_disk', 'wiped_alone', 'foreign_folder', 'removed_returns', 'all_others_replaced', 'recovery',
    'last_member', 'repair_waits', 'stale_roster', 'moved_files', 'founders_wait', 'founders_wiped', 'sole_founder',
    'follower_removed', 'late_founder', 'unheard_member', 'slow_heartbeats', 'two_sites', 'flapping_site', 'last_resort',
    'leader_sends_small', 'leader_gets_small', 'first_sends_small', 'no_better_leader', 'crawling_links']
  test('sim-scenario-' + name, simulate, args: ['--scenario', name, '--seed', '1'], suite: unsanitized, timeout: 120)
  test('sim-scenario-' + name + '-2..3', simulate, args: ['--scenario', name, '--seeds', '2..3'], suite: further_seeds, timeout: 120)
endforeach

# Four kinds of harm, for each file of a folder and for all at once.
test('sim-scenario-lost_file', simulate, args: ['--scenario', 'lost_file', '--seeds', '0..3'], suite: 'sim', timeout: 180)
test('sim-scenario-lost_file-4..47', simulate, args: ['--scenario', 'lost_file', '--seeds', '4..47'], suite: further_seeds, timeout: 180)

foreach name : ['old_folder', 'late_witness', 'no_witness', 'wrong_voter']
  test('sim-scenario-' + name, simulate, args: ['--scenario', name, '--seeds', '1..6'], suite: unsanitized, timeout: 120)
  test('sim-scenario-' + name + '-7..24', simulate, args: ['--scenario', name, '--seeds', '7..24'], suite: further_seeds, timeout: 300)
endforeach

# A deletion is chosen inside a rival's run, which its proposer completes. The lower versions must be gone before the answer.
test('sim-deletion-in-a-run', simulate, args: ['--registers', '--seed', '8205057'], suite: unsanitized, timeout: 120)

# All subsets of damaged pairs: three records at three nodes, two at four and at five.
foreach nodes, seeds : {'3': '0..511', '4': '0..255', '5': '0..1023'}
  test('sim-damaged-records-' + nodes, simulate, args: ['--scenario', 'damaged_records', '--nodes', nodes, '--seeds', seeds],
    suite: further_seeds, timeout: 120)
endforeach
test('sim-svg', import('python').find_installation(), suite: unsanitized, timeout: 180, args: [files('test_svg.py'), simulate])
simulate_broken = executable('simulate_broken', 'broken_runs.c', link_whole: simulate_main, dependencies: cmd_dep,
  link_args: '-Wl,--wrap=sim_run')
test('sim-soak', import('python').find_installation(), suite: unsanitized + 'thorough', timeout: 300, args: [files('test_soak.py'), simulate_broken],
  env: {'PYTHONPATH': meson.project_source_root() / 'tests/e2e'})

test('sim-etcd-seeds-1..30', simulate, args: ['--etcd', '--seeds', '1..30'], suite: 'sim', timeout: 180)
foreach range : ['31..150', '151..325', '326..500']
  test('sim-etcd-seeds-' + range, simulate, args: ['--etcd', '--seeds', range], suite: further_seeds, timeout: 180)
endforeach

# Options beyond those that seeds draw: a sync takes twenty heartbeats, and the times of all leases exceed the size of a command.
test('sim-etcd-slow-disks', simulate, suite: unsanitized, timeout: 180, args: ['--etcd', '--calm', '--drill', '0', '--sync-time', '400ms',
  '--heartbeat', '20ms', '--election', '3s', '--seconds', '20s', '--lease-time', '8s', '--clients', '1', '--watchers', '0', '--seeds', '1..3'])
test('sim-etcd-loads', simulate, suite: 'sim', timeout: 180, args: ['--etcd', '--calm', '--drill', '11', '--operations', '10', '--seeds', '1..5'])
test('sim-etcd-many-leases', simulate, suite: unsanitized, timeout: 180, args: ['--etcd', '--calm', '--drill', '0', '--sessions', '16',
  '--value-bytes', '1k', '--seconds', '60s', '--lease-time', '60s', '--think', '1ms', '--operations', '20000', '--clients', '1', '--watchers', '0',
  '--seed', '2'])

test('sim-migration-seeds-1..320', simulate, args: ['--migration', '--seeds', '1..320'], suite: 'sim', timeout: 180)
test('sim-migration', import('python').find_installation(), suite: further_seeds, timeout: 180, args: [files('test_migration.py'), simulate])

# Each of these single runs once reached a rare case, which its comment tells. A change of timing gives a run another course, so
# direct tests and mutants guard the mends in the shipped code.
# These options take away what the seeds have come to draw since.
even_pace = ['--terms', '0', '--timer-slack', '0', '--hasty-records', '0']
etcd_alone = even_pace + ['--etcd', '--leaf-keys', '0', '--key-bytes', '0', '--odd-values', '0', '--dead-link', '0', '--snapshot', '0', '--inspect', '0',
  '--outage', '0', '--auto-join', '0', '--recover', '0', '--drill', '0']
without_files = etcd_alone + ['--exchange', '0', '--slab-bytes', '0', '--spare-bytes', '0', '--value-bytes', '2k']
other_faults_off = ['--change', '0', '--wipe', '0', '--damage', '0', '--old-copy', '0', '--diverge', '0', '--founders', '0',
  '--late-founder', '0', '--reload', '0']
rot_alone = etcd_alone + other_faults_off + ['--slab-bytes', '40k', '--value-bytes', '4k']
# The last synced watch left its group during the search through a large revision, and later events came twice.
test('sim-etcd-seed-8091114', simulate, suite: 'sim', timeout: 180, args: [without_files, '--seed', '8091114', '--keys', '6',
  '--checkpoint-bytes', '10484'])
# A compaction took values that a slow observer had got already, and the observer missed later ones.
test('sim-etcd-seed-8104064', simulate, suite: 'sim', timeout: 180, args: [without_files, '--seed', '8104064', '--keys', '8',
  '--checkpoint-bytes', '0'])
foreach seed : [
    '1005610', # The store forgot a former member during the drill.
    '1005819', # A leader with a full disk gave up its store.
    '1009775', # Damage turned the revision of a record into that of the key's write before.
    '1013113', # A member saved its state while commands waited for a repair, and later reported that state.
    '1018641', # The votes of a member with a full disk used up their memory.
    '1018821', # The store reached the revision of a RangeStream between the request and its first slice.
    '1123034', # The store was replaced while a checkpoint waited for its slab files.
    '1125599', # A member with a wrong checksum of its commands took a state that its core had passed.
    '1212460', # The faults ended while the leader still held the objection of a restarted member.
    '945304245528', # A new member could not write the file "synced", and took its folder for damaged after a crash.
    '945304298130', # Behind a link that was cut in one direction, a member counted as unable to vote for ever.
]
  test('sim-etcd-seed-' + seed, simulate, suite: unsanitized, timeout: 180, args: ['--etcd', '--terms', '0', '--seed', seed])
endforeach
# A member took a state with a damaged value. The options let slab files rot at most starts, during long partitions.
test('sim-etcd-damaged-state-seed-287', simulate, suite: 'sim', timeout: 180, args: [rot_alone, '--seed', '287', '--keys', '10', '--nodes', '3',
  '--slab-rot', '90%', '--spare-bytes', '0', '--checkpoint-bytes', '1k', '--crash', '1500ms', '--partition', '3s', '--partition-time', '6s',
  '--election', '100ms', '--seconds', '20s'])
damaged_states = ['--etcd', '--terms', '0',
  '--calm', '--drill', '0', '--roster', '1', '--nodes', '3', '--watchers', '0', '--sessions', '0', '--users', '0',
  '--compact', '0', '--exchange', '100%', '--slab-rot', '100%', '--slab-bytes', '40k', '--value-bytes', '4k', '--odd-values', '100%',
  '--checkpoint-bytes', '1k', '--tail-bytes', '0', '--segment-bytes', '16k', '--log-slots-max', '16', '--crash', '400ms',
  '--partition', '1s', '--partition-time', '4s', '--election', '100ms', '--seconds', '20s', '--write-fails', '10%']
# In the first run, a member took a state with a damaged value. In the second it refused one, because the write of its file failed.
# In the third, the only good copy of the value was in a vote of the member that took the state.
foreach seed : ['3', '14', '21']
  test('sim-etcd-damaged-state-seed-' + seed, simulate, suite: 'sim', timeout: 180, args: [damaged_states, '--seed', seed])
endforeach
# Only a damaged member knew the first decisions, and its journal no longer had them.
test('sim-etcd-slab-rot-seed-23', simulate, suite: 'sim', timeout: 180, args: ['--etcd', '--seed', '23', '--nodes', '3', '--slab-rot', '90%',
  '--slab-bytes', '40k', '--checkpoint-bytes', '1k', '--power', '150ms', '--partition', '200ms', '--value-bytes', '4k', other_faults_off,
  even_pace])
# Two members were damaged beyond mending, and each first asked the other for its state.
test('sim-etcd-seed-290003908', simulate, suite: 'sim', timeout: 180, args: [rot_alone, '--seed', '290003908', '--keys', '6',
  '--slab-rot', '80%', '--checkpoint-bytes', '4k', '--checkpoint-crash', '20%', '--crash', '300ms', '--partition', '700ms',
  '--compact', '150ms', '--spare-bytes', '64k'])
# A start found damage in its journal while commands waited for a damaged slab file.
test('sim-etcd-seed-429', simulate, suite: 'sim', timeout: 180, args: ['--etcd', '--seed', '429', even_pace])
# A leader that needed no other vote was cut off, and only its own diagnosis still named it.
test('sim-etcd-seed-1544', simulate, suite: 'sim', timeout: 180, args: ['--etcd', '--seed', '1544', even_pace])
# Accepted damage brought back a lease, and the journal had a put that had failed for lack of it.
test('sim-etcd-seed-40033', simulate, suite: 'sim', timeout: 180, args: ['--etcd', '--seed', '40033', '--drill', '8', even_pace])

test('register-seeds-1..40', simulate, args: ['--registers', '--seeds', '1..40'], suite: 'sim', timeout: 180)
test('register-seeds-41..170', simulate, args: ['--registers', '--seeds', '41..170'], suite: ['sim', thorough_unless_sanitized],
  timeout: 180, priority: 1)
foreach range : ['171..340', '341..500']
  test('register-seeds-' + range, simulate, args: ['--registers', '--seeds', range], suite: further_seeds, timeout: 180)
endforeach
# A node restarts while messages of earlier ballots are still under way, so it needs the promises in its journal.
test('register-quick-restarts', simulate, suite: further_seeds, timeout: 180, args: ['--registers', '--roster', '0', '--nodes', '3',
  '--keys', '1', '--clients', '5', '--crash', '100ms', '--crash-time', '1ms', '--delay-spread', '100ms', '--loss', '10%', '--seeds', '101..200'])
# In these runs, many operations compete for the runs of one key. In the last one, the final gets complete a run.
foreach seed : ['60019960', '60027071', '60039009', '70026872', '60035383']
  test('register-seed-' + seed, simulate, args: ['--registers', '--register-mix', '0', '--files', '0', '--seed', seed],
    suite: unsanitized, timeout: 180)
endforeach
test('register-seed-with-tiny-pages', simulate, args: ['--registers', '--seed', '871', '--nodes', '5', '--keys', '1', '--keep-versions', '0',
  '--register-burst', '60%', '--register-mix', '0', '--roster', '1', '--founders', '1', '--change', '1s'], suite: unsanitized, timeout: 180)
test('register-scenario-killed_in_turn', simulate, args: ['--registers', '--scenario', 'killed_in_turn', '--seeds', '1..4'],
  suite: unsanitized, timeout: 120)
foreach wire : ['1', '2']
  test('register-seeds-wire-' + wire, simulate, args: ['--registers', '--wire', wire, '--seeds', '501..520'], suite: further_seeds, timeout: 180)
endforeach
