# SPDX-License-Identifier: MIT
"""The life of members: they start, stop, fail, hand over the lead, and join."""
import itertools
import time

from harness.messages import PUT, put_request
from harness.usage import evict, files_of
from table.clients import Grpc, Work, expect
from table.rows import SERVE, Measure, Row, Scene
from table.sites import Site

ATTEMPT_S = 0.25


def write_at(site: Site, member: int) -> None:
    site.cluster.retry(lambda: site.cluster.call(member, PUT, put_request(), ATTEMPT_S))


def cold_restart(site: Site) -> Work:
    site.cluster.kill(0)
    evict(files_of(site.cluster, 0))
    return lambda: site.cluster.start_us(0)


def stopping(site: Site) -> Work:
    """The client leaves first. Both systems would wait for it, since an idle client of Python does not answer."""
    process = site.cluster.processes[0]
    site.cluster.disconnect(0)
    site.after_turn.callback(site.cluster.start_us, 0)

    def stop() -> None:
        process.terminate()
        process.wait()
    return stop


def idling(site: Site) -> Work:
    return lambda: time.sleep(min(site.bench.options.seconds, 1))


def joining(site: Site) -> Work:
    cluster, client = site.cluster, site.grpc()

    def leave(identity: int) -> None:
        cluster.retry(client.work("Cluster/MemberRemove", ID=identity))
        cluster.drop_last_member()
        cluster.wait_ready()

    def join() -> None:
        new = cluster.add_place()
        identity = client.ask("Cluster/MemberAdd", peerURLs=[f"http://{cluster.peer_endpoint(new)}"], isLearner=True).member.ID
        site.after_turn.callback(leave, identity)
        cluster.start(new)
        cluster.retry(client.work("Cluster/MemberPromote", ID=identity))
        write_at(site, new)
        expect("keys", Grpc(cluster.channel(new)).count(site.prefix), len(site.keys))
    return join


def restarting_follower(site: Site) -> Work:
    follower = site.member(follows=True)
    site.cluster.kill(follower)

    def restart() -> None:
        site.cluster.start(follower)
        write_at(site, follower)
    return restart


def restarting_all(site: Site) -> Work:
    for i in site.cluster.members:
        site.cluster.kill(i)
    site.after_turn.callback(site.cluster.wait_ready)

    def restart() -> None:
        for i in site.cluster.members:
            site.cluster.start(i)
        write_at(site, 0)
    return restart


def killing_leader(site: Site) -> Work:
    cluster, leader = site.cluster, site.member()
    others = itertools.cycle(i for i in cluster.members if i != leader)
    site.after_turn.callback(cluster.start_us, leader)

    def kill() -> None:
        cluster.kill(leader)
        cluster.retry(lambda: cluster.call(next(others), PUT, put_request(), ATTEMPT_S))
    return kill


def moving_leader(site: Site) -> Work:
    follower = site.member(follows=True)

    def move() -> None:
        site.cluster.move_leader(follower)
        write_at(site, follower)
    return move


def founding(site: Site) -> Work:
    def found() -> None:
        site.start(site.size)
        site.after_turn.callback(site.stop)
    return found


FOUNDING = Scene("new members", 1, 3, lambda _: None, is_exact=True, rows=[
    Row("first start, and a write", founding, SERVE, Measure.WALL, once=True),
    Row("first start, and a write", founding, SERVE, Measure.SERVER_CPU, once=True),
])
FAILURES = Scene("members", 3, 5, lambda site: site.start(site.size), is_exact=True, rows=[
    Row("move the leader, and write", moving_leader, measure=Measure.WALL, once=True),
    Row("restart a follower, and write there", restarting_follower, SERVE, Measure.WALL, once=True),
    Row("restart all, and write", restarting_all, SERVE, Measure.WALL, once=True),
    Row("kill the leader, and write", killing_leader, SERVE, Measure.WALL, once=True),
])
