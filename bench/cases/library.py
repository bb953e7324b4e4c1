# SPDX-License-Identifier: MIT
"""The library and the ordered log beside libraft: three processes, commands of 256 bytes, one command for each call."""
import json
import socket
from functools import partial

from harness.bench import Bench, Figure, Turn
from harness.cluster import ELECTION_MS, HEARTBEAT_MS, Cluster, running
from harness.generator import values_of
from harness.loads import CPU, LATENCY, Speed, at_leader, close_rounds, floor_turn, headline, program_turn
from harness.workspace import Failure

# A turn with one command under way lasts this many times --seconds. In its first second, decree writes the zeros of a segment
# that lasts for 13 s, and a turn of one second would bear all of that.
ONE_COMMAND_TIMES = 5


def floor_asleep(bench: Bench) -> list[Figure]:
    """Measures the lowest possible latency of a library that sleeps instead of polling."""
    got = values_of(bench.workspace.output(bench.built("bench/floor"), "library", 2 * bench.options.seconds,
                                           bench.workspace.new_folder()))
    return [Figure(LATENCY, got["asleep_us"], "us")]


def library(bench: Bench) -> None:
    for outstanding in (1, 1000):
        times = ONE_COMMAND_TIMES if outstanding == 1 else 1
        turns = {"decree": program_turn(bench, "node_bench", outstanding, outstanding, times=times),
                 "libraft": program_turn(bench, "raft_bench", outstanding, outstanding, times=times)}
        if outstanding == 1:
            turns["floor"] = floor_turn(bench, "library")
            turns["floor asleep"] = partial(floor_asleep, bench)
        bench.compare(f"library, {outstanding} outstanding", turns, close_rounds(bench) if outstanding == 1 else 0)
        if outstanding == 1:
            bench.compare("library with polling, 1 outstanding",
                          {"decree": program_turn(bench, "node_bench_polling", 1, 1, times=times),
                           "libraft": turns["libraft"]})


class LogMembers(Cluster):
    """Members that run `decree log`, which has a protocol of lines."""
    name = "decree log"

    def command(self, i: int) -> list[object]:
        with open(f"{self.folder}/{i}.json", "w", encoding="utf-8") as file:
            json.dump({"selfid": i + 1, "path": self.data_folder(i),
                       "groups": [{"id": j + 1, "ip": self.places[j].host, "port": self.peer_ports[j]} for j in self.members],
                       "stimeout": {"heartbeat": HEARTBEAT_MS, "instimeoutbase": ELECTION_MS, "instimeoutrange": 1}}, file)
        return [self.bench.built("decree"), "log", file.name, self.endpoint(i)]

    def leads(self, i: int) -> bool:
        try:
            with socket.create_connection((self.places[i].host, self.ports[i]), timeout=2) as client:
                client.sendall(b"STATUS\n")
                return f" leader=n{i + 1} ".encode() in client.recv(4096)
        except OSError as error:
            raise Failure(f"{self.name}, member {i}: {error}") from None

    def wait_ready(self) -> None:
        self.leader()


def lines_turn(bench: Bench, outstanding: int) -> Turn:
    """Returns a turn that loads `decree log` with bench/log_lines, which checks every answer."""
    def turn() -> list[Figure]:
        with running(bench, [LogMembers]) as (cluster,):
            before = cluster.cpu_seconds()
            got = values_of(bench.workspace.output(*at_leader(cluster, "log_lines"), outstanding, bench.options.seconds))
            return [headline(outstanding, Speed(got["per_second"], got["mean_us"])),
                    Figure(CPU, (cluster.cpu_seconds() - before) * 1e6 / got["count"], "us")]
    return turn


def log(bench: Bench) -> None:
    for outstanding in (1, 100, 1000):
        raft = program_turn(bench, "raft_bench", outstanding, outstanding)
        for way, ours in (("library", program_turn(bench, "log_bench", outstanding, outstanding)),
                          ("lines", lines_turn(bench, outstanding))):
            bench.compare(f"log by {way}, {outstanding} outstanding", {"decree": ours, "libraft": raft})
