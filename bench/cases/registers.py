# SPDX-License-Identifier: MIT
"""Sets of registers beside puts into the log."""
from harness.bench import Bench
from harness.cluster import Decree, running
from harness.loads import keyed_turn
from harness.messages import PUT

METHODS = {"decree": "/decree.v1.Register/Set", "put into the log": PUT}


def registers(bench: Bench) -> None:
    """Compares sets of registers with puts, each on its own cluster. Otherwise checkpoints of one would write the other's
    data."""
    for title, clients, keys in (("1 client", 1, 1), ("100 clients, 100 keys", 100, 100), ("100 clients, one key", 100, 1)):
        with running(bench, [Decree, Decree]) as clusters:
            bench.compare(f"register set, {title}", {system: keyed_turn(cluster, method, clients, keys)
                                                     for cluster, (system, method) in zip(clusters, METHODS.items())})
