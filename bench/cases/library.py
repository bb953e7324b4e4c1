# SPDX-License-Identifier: MIT
"""The library and the ordered log beside libraft: three processes, commands of 256 bytes, one command for each call."""
import json
import os
import socket
import statistics
from functools import partial

from harness.bench import Bench, Figure, Turn
from harness.cluster import ELECTION_MS, HEARTBEAT_MS, Cluster, running
from harness.generator import Values, values_of
from harness.loads import CPU, LATENCY, RATE, Speed, at_leader, close_rounds, floor_turn, headline, program_turn
from harness.workspace import Failure

# A turn with one command under way lasts this many times --seconds. In its first second, decree writes the zeros of a segment
# that lasts for 13 s, and a turn of one second would bear all of that.
ONE_COMMAND_TIMES = 5
WORK_NS = "400"  # each member's simulated work for a command; at 1,000,000 a second, three take 1.2 cores
RATE_PROGRAMS = {"decree": ["rate_bench"], "floor": ["floor_rate"], "floor with work": ["floor_rate", WORK_NS]}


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


def library_busy(bench: Bench) -> None:
    """Measures single commands beside one, and then two, programs for each core that compute without a pause."""
    turns = {name: program_turn(bench, program, 1, 1, times=ONE_COMMAND_TIMES)
             for name, program in (("decree", "node_bench"), ("libraft", "raft_bench"))}
    for load in (1, 2):
        for _ in os.sched_getaffinity(0):
            bench.workspace.spawn("sh", "-c", "while :; do :; done")  # It ends with the workspace.
        bench.compare(f"library on a host with {load} busy threads for each core", turns, close_rounds(bench))


def rate_turn(bench: Bench, system: str, thousands: int, turns: list[Values]) -> list[Figure]:
    program, *work = RATE_PROGRAMS[system]
    got = values_of(bench.workspace.output(bench.built(f"bench/{program}"), thousands, bench.options.seconds,
                                           bench.workspace.new_folder(), *work))
    turns.append(got)
    figures = [Figure(name, got[f"{name}_us"], "us") for name in ("p50", "p99", "p999")]
    return figures + [Figure(RATE, got["per_second"], "/s"), Figure(CPU, got["cpu_us"], "us")] if system == "decree" else figures


def library_rate(bench: Bench) -> None:
    """Finds the highest rates with a p99 of 5 and of 50 ms. A rate is judged by the median of its turns.

    It continues after a rate that misses the limit, because a stall can cause that.
    """
    highest = {system: dict.fromkeys((5, 50), 0) for system in RATE_PROGRAMS}
    left = list(RATE_PROGRAMS)
    for thousands in (10, 100, 250, 500, 750, 1000, 1250):
        turns: dict[str, list[Values]] = {system: [] for system in left}
        bench.compare(f"library, 64 bytes at {thousands * 1000:,}/s",
                      {system: partial(rate_turn, bench, system, thousands, turns[system]) for system in left})
        for system, got in turns.items():
            if not got or max(turn["p50_us"] for turn in got) >= 1_000_000:  # A higher rate would outlast the program's limit.
                left.remove(system)
                continue
            p99_us = statistics.median(turn["p99_us"] for turn in got)
            highest[system].update({ms: thousands * 1000 for ms in highest[system] if p99_us <= 1000 * ms})
    for system, rates in highest.items():
        bench.record("library, 64 bytes", system,
                     [Figure(f"highest rate with a p99 of {ms} ms", rate, "/s") for ms, rate in rates.items()])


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
