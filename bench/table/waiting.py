# SPDX-License-Identifier: MIT
"""Clients that wait at one member: for a lock, for an election's leader, or for a change."""
import contextlib
import queue
from typing import Any

from harness.cluster import open_channel
from harness.generator import values_of
from harness.loads import at_leader
from table.changes import grant_leases
from table.clients import CALLS_UNDER_WAY, Grpc, Work, expect, failing_as
from table.rows import COMMAND, Measure, Row, Scene, also_json
from table.sites import Site

PROCLAMATIONS, WATCHED_PUTS = 3, 20


def crowd(site: Site) -> list[Grpc]:
    """Returns a client for each waiter. They share connections."""
    clients = [Grpc(site.after_turn.enter_context(open_channel(site.cluster.endpoint(0))))
               for _ in range(0, site.size, CALLS_UNDER_WAY)]
    for client in clients:
        client.ask("Maintenance/Status")
    return [clients[i // CALLS_UNDER_WAY] for i in range(site.size)]


def passing_lock(site: Site) -> Work:
    clients, name, holders = crowd(site), site.word().encode(), queue.SimpleQueue[Any]()
    client = site.grpc()

    def pass_on() -> None:
        calls = [each.begin("Lock/Lock", {"name": name, "lease": i + 1}) for i, each in enumerate(clients)]
        for call in calls:
            call.add_done_callback(holders.put)
        site.cluster.retry(lambda: expect("waiters", client.count(name), site.size))
        with failing_as("Lock/Lock"):
            for _ in calls:
                client.ask("Lock/Unlock", key=client.decode("Lock/Lock", holders.get().result()).key)
    return pass_on


def observing(site: Site) -> Work:
    """The member restarts after each turn. Once many observers have left etcd 3.7.5 together, later ones can wait for ever."""
    site.after_turn.callback(site.cluster.start_us, 0)
    site.after_turn.callback(site.cluster.kill, 0)
    clients, name, client = crowd(site), site.word().encode(), site.grpc()
    leader = client.ask("Election/Campaign", name=name, lease=1, value=b"0").leader

    def observe() -> None:
        with contextlib.ExitStack() as stack:
            streams = [stack.enter_context(each.stream("Election/Observe", name=name)) for each in clients]
            for number in range(PROCLAMATIONS + 1):
                if number > 0:
                    client.ask("Election/Proclaim", leader=leader, value=b"%d" % number)
                values = [client.decode("Election/Observe", next(stream, b"")).kv.value for stream in streams]
                expect("observers with the new value", values.count(b"%d" % number), site.size)
    return observe


def watching(site: Site) -> Work:
    line = [*at_leader(site.cluster, "watch_load"), 1, site.size, "latency", WATCHED_PUTS]
    return lambda: values_of(site.bench.workspace.output(*line))


def locking(site: Site) -> Work:
    client, name = site.client(), site.word().encode()
    return lambda: client.ask("Lock/Unlock", key=client.ask("Lock/Lock", name=name, lease=1).key)


def electing(site: Site) -> Work:
    client, name = site.client(), site.word().encode()

    def elect() -> None:
        leader = client.ask("Election/Campaign", name=name, lease=1, value=b"me").leader
        with client.stream("Election/Observe", name=name) as answers:
            expect("bytes from Observe", len(next(answers, b"")), len(name))
        client.ask("Election/Resign", leader=leader)
    return elect


WAITERS = Scene("waiters", 10, 300, grant_leases, grown=3000, rows=[
    Row("all take a lock in turn", passing_lock, once=True, writes=True, grows=True),
    Row(f"all observe {PROCLAMATIONS} proclamations", observing, once=True, writes=True, grows=True),
    Row(f"all watch {WATCHED_PUTS} puts", watching, once=True, writes=True, grows=True),
    *also_json(Row("take a free lock, and release it", locking, writes=True, is_sized=False),
               Row("campaign, observe and resign", electing, writes=True, is_sized=False)),
    Row("lock", lambda site: site.command("lock", site.word(), "true"), COMMAND, Measure.COMMAND_CPU, writes=True,
        is_sized=False),
])
