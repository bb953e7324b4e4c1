# SPDX-License-Identifier: MIT
"""Controls the load generator bench/kube_load, one step after the other. kube_load.c explains the steps and their figures."""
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
    """Parses the output of a program of bench/, in which names and values alternate."""
    words = text.split()
    return dict(zip(words[::2], map(float, words[1::2])))


class Generator:
    """A running bench/kube_load. Its simulated API servers connect to these members in turn. It ends with its cluster."""

    def __init__(self, cluster: Cluster, kinds: Sequence[Kind], members: Sequence[int], servers: int = 5,
                 prefix: Sequence[str] = (), flags: Sequence[str] = ()) -> None:
        self.cluster, self.kinds, self.members = cluster, kinds, members
        self.command = [*prefix, cluster.bench.built("bench/kube_load"), *(["-t"] if cluster.ca else []), "-s", servers, *flags,
                        *(f"-k{name}:{keys}:{least}-{most}:{rate}" for name, keys, least, most, rate in kinds),
                        ",".join(map(cluster.endpoint, members))]
        self.process = cluster.bench.workspace.talk_to(*self.command)
        cluster.clients.append(self.process)

    def step(self, *steps: str) -> Values:
        """Runs these steps, and returns the figures of the last one."""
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
        """Runs a list call or a backup in a separate process, so that its large answers do not delay the measured calls."""
        return values_of(self.cluster.bench.workspace.output(*self.command, step).removeprefix(f"{step}: "))

    def close(self) -> None:
        finish(self.process)
