# SPDX-License-Identifier: MIT
"""as_etcd.py -- fixtures that run the program under etcd's names, for tests that have all ports to themselves."""
import os
import subprocess

import pytest

from nodes import DECREE, WITH_PARENT
from wait import wait_until

SECONDS = 60


class Member:
    """Member i has the client port 400i and the peer port 700i, unless flags say otherwise."""

    def __init__(self, folder, i, flags, variables):
        self.i, self.endpoint, self.path = i, f"127.0.0.1:400{i}", folder / f"out{i}"
        usual = ["--name", f"m{i}", "--listen-client-urls", f"http://{self.endpoint}", "--heartbeat-interval=20",
                 "--election-timeout=200", "--log-format=text",
                 "--initial-advertise-peer-urls", f"http://127.0.0.1:700{i}"]
        with open(self.path, "wb") as file:
            self.process = subprocess.Popen([*WITH_PARENT, folder / "etcd", *usual, *flags], cwd=folder, stdin=subprocess.DEVNULL,
                                            stdout=file, stderr=file, env=dict(os.environ, **variables))

    @property
    def log(self):
        return self.path.read_text()

    def says(self, words):
        wait_until(lambda: self.process.poll() is not None or words in self.log, SECONDS, f"m{self.i} says {words}")
        assert words in self.log, self.log
        return self

    def serves(self):
        return self.says("ready to serve client requests")

    def refusal(self):
        assert self.process.wait(SECONDS) != 0
        return self.log

    def stop(self):
        self.process.terminate()
        assert self.process.wait(SECONDS) == 0


@pytest.fixture
def etcd(tmp_path):
    """Starts a member in the test's folder."""
    members = []

    def start(i, *flags, **variables):
        members.append(Member(tmp_path, i, flags, variables))
        return members[-1]

    for name in ("etcd", "etcdctl"):
        (tmp_path / name).symlink_to(DECREE)
    yield start
    for member in members:
        member.process.kill()
        member.process.wait()
    for path in sorted({member.path for member in members}):
        print(f"--- {path.name}:\n{path.read_text()[-5000:]}")


@pytest.fixture
def etcdctl(etcd, tmp_path):
    def run(*words, at="127.0.0.1:4001", **variables):
        return subprocess.run([tmp_path / "etcdctl", "--endpoints", at, *words], capture_output=True, text=True, timeout=SECONDS,
                              cwd=tmp_path, env=dict(os.environ, **variables), check=False)
    return run
