# SPDX-License-Identifier: MIT
"""replicas.py -- servers with --auto-join. Replica n has the address 127.0.0.1n."""
import json
import os
import re
import shutil
import subprocess

import pytest

from nodes import DECREE, Cluster, Node
from ports import free_ports
from wait import holds_for, wait_until

SECONDS = 60
QUICK = ["--heartbeat-ms=20", "--election-ms=400", "--bcrypt-cost=4", "--spin-us=0"]


class Replicas(Cluster):
    def __init__(self, folder):
        client_port, self.port = free_ports(2)
        nodes = [Node(f"db-{n}", str(folder), client_port, self.port, f"127.0.0.1{n}") for n in range(5)]
        super().__init__(folder, 0, QUICK, nodes)
        self.folder, self.count, self.flags = folder, 3, []

    def run(self, *numbers):
        for number in numbers:
            node = self.nodes[number]
            open(node.log, "wb").close()
            node.serve("--name", node.name, f"--auto-join=db-{{n}}=127.0.0.1{{n}}:{self.port}", f"--replicas={self.count}",
                       *self.arguments)

    def lose(self, *numbers):
        for number in numbers:
            self.nodes[number].kill()
            shutil.rmtree(self.nodes[number].data, ignore_errors=True)

    def ask(self, number, *words):
        done = subprocess.run([DECREE, *words, "--endpoints", self.nodes[number].endpoint, *self.flags], capture_output=True,
                              text=True, timeout=SECONDS)
        return done.stdout if done.returncode == 0 else ""

    def voters(self, *numbers):
        """Waits until each of these replicas logs that they are the only members, and all vote. Returns their ids by name."""
        names = ",".join(f"db-{number}" for number in numbers)

        def is_settled(node):
            lines = re.findall(r'state=(\w+) voters="(.*)" learners="(.*)"', node.text_of_log())
            return lines and (lines[-1][0], ",".join(sorted(lines[-1][1].split(","))), lines[-1][2]) == ("settled", names, "")

        wait_until(lambda: all(is_settled(self.nodes[number]) for number in numbers), SECONDS, f"the voters are {names}")
        listed = wait_until(lambda: self.ask(numbers[0], "member", "list", "-w", "json"), SECONDS, "the members are listed")
        return {member["name"]: member["ID"] for member in json.loads(listed)["members"]}

    def put_city(self):
        wait_until(lambda: self.ask(0, "put", "city", "Paris"), SECONDS, "a write succeeds")

    def has_city(self, *numbers):
        return all(wait_until(lambda n=n: self.ask(n, "get", "city"), SECONDS, "a read finds the key") == "city\nParis\n"
                   for n in numbers)

    def logs(self, number, text):
        wait_until(lambda: text in self.nodes[number].text_of_log(), SECONDS, f"db-{number} logs: {text}")

    def stay_empty(self, *numbers):
        holds_for(lambda: all(self.nodes[n].is_running() and not os.path.exists(self.nodes[n].data) for n in numbers), 0.7,
                  "the replicas wait, and store nothing")


@pytest.fixture
def replicas(tmp_path, request):
    cluster = Replicas(tmp_path)
    yield cluster
    if getattr(request.node, "failed", True):
        cluster.print_logs()
    cluster.close()
