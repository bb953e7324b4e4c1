# SPDX-License-Identifier: MIT
"""The library and its ordered log beside libraft. Each program starts three members of its own."""
from functools import partial

from harness.generator import values_of
from table import floors
from table.rows import LIBRARY, Measure, Row, Scene
from table.sites import Site


def run(program: str, measure: Measure, site: Site) -> float:
    bench = site.bench
    got = values_of(bench.workspace.output(bench.built(f"bench/{program if site.is_ours else 'raft_bench'}"), site.size,
                                           bench.options.seconds, site.folder))
    return got["cpu_us"] / 1e6 if measure is Measure.CPU_PER_CALL else 1 / got["per_second"]


def row(name: str, program: str, measure: Measure, has_floor: bool = False) -> Row:
    return Row(name, lambda site: partial(run, program, measure, site), LIBRARY, measure,
               floor=partial(floors.hops_and_syncs, "library", "asleep_us") if has_floor else None)


SCENES = [
    Scene("command under way", 1, 1, lambda _: None, is_exact=True, peer="libraft", rows=[
        row("propose", "node_bench", Measure.WALL_PER_CALL, has_floor=True),
        row("append to the ordered log", "log_bench", Measure.WALL_PER_CALL, has_floor=True)]),
    Scene("commands under way", 10, 1000, lambda _: None, peer="libraft", rows=[
        row("propose", "node_bench", Measure.CPU_PER_CALL),
        row("append to the ordered log", "log_bench", Measure.CPU_PER_CALL)]),
]
