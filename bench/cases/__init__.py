# SPDX-License-Identifier: MIT
"""The cases of bench/run, in the order in which they run."""
from collections.abc import Callable
from typing import NamedTuple

from cases import (calls, ceiling, distance, files, groups, growth, keys, kubernetes, library,
                   migration, neighbours, ordinary, python, release, size, table, turns, watches)
from harness.bench import Bench, Options


class Case(NamedTuple):
    run: Callable[[Bench], None]
    is_default: bool
    summary: str
    # The remaining fields estimate the case's time on two cores; see estimate_s().
    fixed_s: float
    turns: float = 0  # the number of timed measurements in each round
    single_turns: float = 0  # the number of those that run only once
    per_million_keys_s: float = 0  # seconds for each million of --keys
    per_million_max_keys_s: float = 0
    lastings: float = 0  # the number of loads that take --lasting-seconds
    per_gb_s: float = 0  # seconds for each GB of --store-gb

    def estimate_s(self, options: Options) -> float:
        turns = self.turns * options.rounds + self.single_turns
        return (self.fixed_s + turns * (options.seconds + 0.15) + self.per_million_keys_s * options.keys / 1e6
                + self.per_million_max_keys_s * options.max_keys / 1e6 + self.lastings * options.lasting_seconds
                + self.per_gb_s * sum(size * (3 if options.has_etcd and size <= options.etcd_gb else 1)
                                      for size in options.store_gb))


CASES = {
    "headline": Case(calls.headline_rows, True, "put, txn, get of one client; lasting gets and puts of 1000", 8, 27, lastings=4),
    "nodes": Case(kubernetes.nodes, True, "Kubernetes' node leases: sustained rate, p99 under disturbances", 140, lastings=6),
    "pods": Case(kubernetes.pods, True, "the same with large pods; a member that was away, and a new one", 380, lastings=6),
    "size": Case(size.size, True, "one member with --store-gb: bytes written, memory, disk, restart", 10, per_gb_s=40),
    "release": Case(release.release, False, "gets, puts, txns with ranges and a restart, beside --earlier", 40, 20),
    "idle": Case(size.idle, True, "writes, CPU time and memory of an idle member", 3, lastings=0.65),
    "ordinary": Case(ordinary.ordinary, True, "CPU time at 100 to 10,000 guarded puts a second", 20, 24),
    "neighbours": Case(neighbours.neighbours, True, "the p99 of 200 writes a second beside greedy clients", 90, 170),
    "txns": Case(calls.txns, True, "compare and put, by 1, 100 and 1000 clients", 4, 7),
    "keepalive": Case(calls.keepalive, True, "keep-alives of 1, 100 and 1000 leases", 2, 7),
    "values": Case(calls.values, True, "lasting puts of 4 KiB and 64 KiB, by 100 clients", 10, 2, lastings=4),
    "tls": Case(calls.tls, True, "the same calls with TLS for clients and between members", 24, 20),
    "library": Case(library.library, True, "the library beside libraft", 1, 54),
    "members": Case(growth.members, True, "puts with 3, 5 and 7 members", 12, 8, 4),
    "distance": Case(distance.distance, True, "members that are a round trip of 20 ms apart; two sites", 30, 0, 12),
    "clients": Case(growth.clients, True, "puts and gets of 1 to 10,000 clients", 10, 0, 20),
    "watches": Case(watches.watches, True, "a put until 1 to 10,000 watches have it", 6, 0, 10),
    "cores": Case(growth.cores, True, "the members on 1, 2 and 4 cores", 6, 0, 8),
    "keys": Case(keys.keys, True, "10,000 to 10,000,000 keys: memory, restart, rates, a large deletion", 16, 0, 14, 35, 18),
    "table": Case(table.table, False, "each feature through each interface, the worst rows first; needs etcd 3.7", 600),
    "etcd_files": Case(files.etcd_files, False, "status, restore and takeover of etcd's database of --file-bytes", 200),
    "migration": Case(migration.migration, False, "the longest write while --file-bytes move in and back", 200, lastings=2),
    "ceiling": Case(ceiling.ceiling, False, "the CPU time of the leader's loop for each kind of call, with TLS", 20, 18),
    "turns": Case(turns.turns, False, "the longest turn of the loop in CPU time, while leases, watches and keys grow", 60,
                  per_million_keys_s=60, per_million_max_keys_s=15),
    "python": Case(python.python, False, "the Python package beside PySyncObj, and beside that of --earlier", 300),
    "groups": Case(groups.groups, False, "1,000 idle groups in a process; 100 busy ones beside one", 80),
}
