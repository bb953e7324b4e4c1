# SPDX-License-Identifier: MIT
"""Times each feature through each interface, beside the peer, at a small and a large size. The rows are in bench/table/."""
import contextlib
import math
import random
import re
from collections.abc import Mapping, Sequence
from functools import partial

from harness.bench import Bench, Figure, Options, Turn
from harness.ranking import FLOOR, TENTH
from harness.results import OURS, PROBLEM, Result
from harness.workspace import Failure
from table import accounts, calls, changes, handshakes, library, lines, members, stores, waiting
from table.rows import Row, Scene
from table.sites import Site
from table.timing import turn

SCENES = [stores.KEYS, stores.PODS, changes.CHANGES, changes.LEASES, calls.VALUES, calls.CLIENTS, accounts.ACCOUNTS,
          waiting.WAITERS, *handshakes.SCENES, lines.LOG, members.FOUNDING, members.FAILURES, *library.SCENES]
SPREAD = 1.25  # The seed varies each size by up to this factor.


def drawn_size(options: Options, scene: Scene, size: int) -> int:
    """Fewer --distinct-keys than the default shrink the sizes, down to the scene's small one."""
    if scene.is_exact:
        return size
    scaled = max(size * options.distinct_keys / Options.distinct_keys, scene.small)
    return round(scaled * math.pow(SPREAD, random.Random(f"{options.seed} {scene.unit} {size}").uniform(-1, 1)))


def chosen_rows(options: Options, scene: Scene, stage: str) -> list[Row]:
    """Returns the rows of a stage that match --rows. Those that only read go first, while both histories are the same."""
    rows = [row for row in scene.rows if {"small": True, "large": row.is_sized, "growth": row.grows}[stage]
            and re.search(options.rows, f"{row.interface}, {row.name}, {scene.unit}, {stage}")]
    return sorted(rows, key=lambda row: row.writes)


def floor_turn(bench: Bench, row: Row) -> list[Figure]:
    assert row.floor is not None
    return [Figure(row.measure.value, row.floor(bench) * 1e6, "us")]


def measure(bench: Bench, scene: Scene, rows: Sequence[Row], sizes: Mapping[str, int]) -> None:
    """Sets the scene up for each of these systems at its size, and lets them take turns in each row."""
    with contextlib.ExitStack() as stack:
        sites = {system: stack.enter_context(contextlib.closing(Site(bench, system != scene.peer, size)))
                 for system, size in sizes.items()}
        for site in sites.values():
            scene.set_up(site)
        for row in rows:
            turns: dict[str, Turn] = {system: partial(turn, site, row) for system, site in sites.items()}
            if row.floor is not None and scene.peer in sites:
                turns[FLOOR] = partial(floor_turn, bench, row)
            size = f"{sizes[TENTH]:,} to {sizes[OURS]:,}" if TENTH in sizes else f"{sizes[OURS]:,}"
            bench.compare(f"{row.interface}, {row.name}" + f", {size} {scene.unit}" * row.is_sized, turns)


def stages(options: Options, scene: Scene) -> dict[str, dict[str, int]]:
    """Returns the size of each system in each stage."""
    systems = [OURS, scene.peer] if options.has_etcd else [OURS]
    small, large, tenth = (drawn_size(options, scene, size) for size in (scene.small, scene.large, scene.grown // 10))
    return {"small": dict.fromkeys(systems, small), **({"large": dict.fromkeys(systems, large)} if large != small else {}),
            **({"growth": {OURS: 10 * tenth, TENTH: tenth}} if scene.grown else {})}


def table(bench: Bench) -> None:
    plan = [(scene, rows, sizes) for scene in SCENES for stage, sizes in stages(bench.options, scene).items()
            if (rows := chosen_rows(bench.options, scene, stage))]
    if not plan:
        raise Failure(f"no row matches --rows '{bench.options.rows}'; a row has a name such as 'gRPC, keys only, pods, large'")
    for scene, rows, sizes in plan:
        try:
            measure(bench, scene, rows, sizes)
        except Failure as failure:
            bench.listener.results([Result("table failed", group=PROBLEM, note=f"{sizes[OURS]:,} {scene.unit}: {failure}")])
