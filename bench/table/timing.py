# SPDX-License-Identifier: MIT
"""Times one turn of one row."""
import resource
import time

from harness.bench import Figure
from table.rows import Measure, Row
from table.sites import Site

TURN_PART = 0.1  # A turn repeats its work for this part of --seconds.
REST_S, RESTS_MAX = 0.11, 100  # etcd commits its database every 0.1 s.
CALM_SHARE = 0.05


def ended_cpu_s() -> float:
    """Returns the CPU time of all child processes that have ended: commands, and members that were stopped."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def clock_s(site: Site, measure: Measure) -> float:
    if measure is Measure.WALL:
        return time.monotonic()
    servers_s = 0 if measure is Measure.COMMAND_CPU else site.cpu_seconds()
    return servers_s + (0 if measure is Measure.SERVER_CPU else ended_cpu_s())


def rest(site: Site) -> None:
    """Waits until the members have done the work that follows writes."""
    for _ in range(RESTS_MAX):
        before = site.cpu_seconds()
        time.sleep(REST_S * min(site.bench.options.seconds, 1))
        if site.cpu_seconds() - before < REST_S * CALM_SHARE:
            return


def seconds_of(site: Site, row: Row) -> float:
    work = row.prepare(site)
    if row.measure in (Measure.CPU_PER_CALL, Measure.WALL_PER_CALL):
        figure = work()
        assert isinstance(figure, float)
        return figure
    counts_servers = row.measure in (Measure.SERVER_CPU, Measure.ALL_CPU)
    if row.once:
        rest(site)
    count, end, before = 1, time.monotonic() + TURN_PART * site.bench.options.seconds, clock_s(site, row.measure)
    work()
    if not row.once and time.monotonic() < end:  # Short work begins again, now that its connection is open.
        count, before = 0, clock_s(site, row.measure)
        while count == 0 or time.monotonic() < end:
            work()
            count += 1
    if row.writes and counts_servers:
        rest(site)
    return (clock_s(site, row.measure) - before) / count


def turn(site: Site, row: Row) -> list[Figure]:
    site.interface = row.interface
    with site.after_turn:
        seconds = seconds_of(site, row)
    return [Figure(row.measure.value, seconds * 1e6, "us")]
