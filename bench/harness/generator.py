# SPDX-License-Identifier: MIT
"""bench/kube_load as a process that takes one step after the other. Its head explains the steps and their figures."""
import contextlib
from collections.abc import Sequence
from typing import NamedTuple

from harness.cluster import Cluster
from harness.workspace import Failure, finish

Values = dict[str, float]


class Kind(NamedTuple):
    name: str
    keys: int
    least_bytes: int
    most_bytes: int
    per_second: float = 1


def values_of(text: str) -> Values:
    """The programs of bench/ print names and values in turn."""
    words = text.split()
    return dict(zip(words[::2], map(float, words[1::2])))


class Generator:
    """Its servers connect to these members in turn. It ends with its cluster at the latest."""

    def __init__(self, cluster: Cluster, kinds: Sequence[Kind], members: Sequence[int], servers: int = 5,
                 prefix: Sequence[str] = (), flags: Sequence[str] = ()) -> None:
        self.cluster, self.kinds, self.members = cluster, kinds, members
        self.command = [*prefix, cluster.bench.built("bench/kube_load"), *(["-t"] if cluster.ca else []), "-s", servers, *flags,
                        *(f"-k{name}:{keys}:{least}-{most}:{rate}" for name, keys, least, most, rate in kinds),
                        ",".join(map(cluster.endpoint, members))]
        self.process = cluster.bench.workspace.talk_to(*self.command)
        cluster.clients.append(self.process)

    def step(self, *steps: str) -> Values:
        """Returns the figures of the last one."""
        assert self.process.stdin is not None and self.process.stdout is not None
        for step in steps:
            with contextlib.suppress(BrokenPipeError):
                print(step, file=self.process.stdin, flush=True)
            if not (line := self.process.stdout.readline()):
                self.cluster.check_alive()
                finish(self.process)
                raise Failure(f"bench/kube_load has ended in the step {step}")
        return values_of(line)

    def beside(self, step: str) -> Values:
        """A list or a backup has a process of its own, so that its large answers do not delay the reading of the others."""
        return values_of(self.cluster.bench.workspace.output(*self.command, step).removeprefix(f"{step}: "))

    def close(self) -> None:
        finish(self.process)
