# SPDX-License-Identifier: MIT
"""Members in networks that are a round trip of 20 ms apart.

    near: members 0 and 1 -- TUN device -- bench/delay_line -- TUN device -- far: member 2

A third network has such a line to each of these, for the third voter of two sites.

The packets are delayed below TCP, so acknowledgements take as long as data. The case runs in a second process, inside a network
namespace of its own, which sends its results as lines of JSON. The client is always in the network of the member that it calls.
"""
import contextlib
import dataclasses
import itertools
import json
import os
import socket
import statistics
import subprocess
import sys
import time

from harness.bench import Bench, Figure, Options, Turn
from harness.cluster import Cluster, Decree, Place, running, systems
from harness.loads import GET_CALL, PUT_CALL, Call, call_turn
from harness.messages import PUT, put_request
from harness.results import Result
from harness.workspace import Failure, Unsupported, Workspace, finish, wait_ready

ROUND_TRIP_US = 20000
RETURN_S = 6  # The puts after the old leader's return last this long. decree gives the lead back after 3 s.
NEAR, FAR, THIRD = "10.0.0.1", "10.0.0.2", "10.0.0.3"
TUN = "/dev/net/tun"
# For each scene: the member that leads, and the member that the client calls.
SCENES = {"one follower away": (0, 0), "client at the far follower": (0, 2), "both followers away": (2, 2)}


def distance(bench: Bench) -> None:
    unshare = [bench.installed("unshare"), "--net", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    try:
        bench.workspace.output(*unshare, "true")
    except Failure as failure:
        raise Unsupported(f"this user may not make network namespaces; run the case as root: {failure}") from None
    if not os.access(TUN, os.R_OK | os.W_OK):
        raise Unsupported(f"{TUN} is missing, or this user may not open it; run the case as root, or load the module tun")
    options = dataclasses.replace(bench.options, dir=bench.workspace.folder)
    inside = bench.workspace.spawn(*unshare, sys.executable, "-c", "from cases.distance import main; main()",
                                   json.dumps(dataclasses.asdict(options)), cwd=os.path.dirname(os.path.dirname(__file__)),
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert inside.stdout is not None
    for line in inside.stdout:
        bench.listener.results([Result(**result) for result in json.loads(line)])
    finish(inside)


class JsonListener:
    def results(self, results: list[Result]) -> None:
        print(json.dumps([dataclasses.asdict(result) for result in results]), flush=True)

    def step(self, text: str) -> None:
        """This case has no long steps."""


def new_network(bench: Bench, address: str) -> tuple[Place, int]:
    """Creates a network namespace. Returns its place, and the id of the process that keeps it alive."""
    holder = bench.workspace.talk_to(bench.installed("unshare"), "--net", "sh", "-c", "echo ready 1; exec cat")
    wait_ready(holder)
    return Place(address, (bench.installed("nsenter"), f"--net=/proc/{holder.pid}/ns/net")), holder.pid


def connect_networks(bench: Bench) -> tuple[Place, Place]:
    """Creates the far and the third network, joins all three with delay lines, and returns the places of these two."""
    workspace, ip = bench.workspace, bench.installed("ip")
    networks = [(Place(NEAR), os.getpid()), new_network(bench, FAR), new_network(bench, THIRD)]
    for a, b in itertools.combinations(range(len(networks)), 2):
        wait_ready(workspace.talk_to(bench.built("bench/delay_line"), f"line{a}{b}", f"line{b}{a}", ROUND_TRIP_US // 2))
        for here, there in ((a, b), (b, a)):
            (place, pid), device = networks[here], f"line{here}{there}"
            workspace.output(ip, "link", "set", device, "netns", pid)
            workspace.output(*place.prefix, ip, "address", "add", place.host, "peer", networks[there][0].host, "dev", device)
            for name in ("lo", device):
                workspace.output(*place.prefix, ip, "link", "set", name, "up")
    return networks[1][0], networks[2][0]


def measure_round_trip_us() -> float:
    """Measures the round trip to the far network, by connecting to a closed port: the refusal takes one round trip."""
    times = []
    for _ in range(9):
        with socket.socket() as probe, contextlib.suppress(ConnectionRefusedError):
            probe.settimeout(5)
            began = time.monotonic()
            probe.connect((FAR, 9))
        times.append((time.monotonic() - began) * 1e6)
    return statistics.median(times)


def turn_in_round_trips(cluster: Cluster, call: Call, leader: int, member: int, round_trip_us: float) -> Turn:
    def turn() -> list[Figure]:
        cluster.move_leader(leader)
        latency, = call_turn(cluster, call, 1, with_cpu=False, member=member)()
        if not cluster.leads(leader):
            raise Failure("the leader has changed during the turn")
        return [Figure(latency.measure, latency.value / round_trip_us, "round trips")]
    return turn


class TwoSites(Decree):
    def command(self, i: int) -> list[object]:
        return [*super().command(i), "--lead", ("first", "normal", "last")[i]]


def turn_after_outage(cluster: Cluster, round_trip_us: float) -> Turn:
    """Returns a turn that kills the leader, member 0, restarts it, and then measures puts at that member."""
    def turn() -> list[Figure]:
        cluster.move_leader(0)
        cluster.kill(0)
        cluster.read(1)
        cluster.start(0)
        cluster.read(0)
        began, times = time.monotonic(), []
        while (now := time.monotonic()) < began + RETURN_S:
            cluster.call(0, PUT, put_request())
            times.append((time.monotonic() - now) * 1e6 / round_trip_us)
        return [Figure("slowest put", max(times), "round trips"),
                Figure("put afterwards", statistics.median(times[-20:]), "round trips")]
    return turn


def measure(bench: Bench) -> None:
    far, third = connect_networks(bench)
    round_trip_us = measure_round_trip_us()
    bench.record("between the networks", "decree", [Figure("round trip", round_trip_us, "us")])
    with running(bench, places=[Place(NEAR), Place(NEAR), far]) as clusters:
        for scene, (leader, member) in SCENES.items():
            for call in (PUT_CALL, GET_CALL):
                turns = {cluster.name: turn_in_round_trips(cluster, call, leader, member, round_trip_us) for cluster in clusters}
                bench.compare(f"{scene}, {call.name}", turns, 1)
    with running(bench, [TwoSites, *systems(bench)[1:]], [Place(NEAR), far, third]) as clusters:
        bench.compare("two sites, after an outage of the first",
                      {cluster.name: turn_after_outage(cluster, round_trip_us) for cluster in clusters}, 1)


def main() -> None:
    options = Options(**json.loads(sys.argv[1]))
    try:
        with contextlib.closing(Workspace(options.dir)) as workspace:
            measure(Bench(options, "distance", workspace, JsonListener()))
    except Failure as failure:
        sys.exit(str(failure))
