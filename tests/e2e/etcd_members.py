# SPDX-License-Identifier: MIT
"""etcd_members.py -- a member that runs as etcd or as decree, with the same flags on the same folder."""
import contextlib
import fcntl
import hashlib
import signal
import subprocess

import rpc
from etcd_files import program
from nodes import DECREE, WITH_PARENT, free_ports
from wait import wait_until


class Member:
    def __init__(self, parent, name):
        self.name, self.data, self.log = name, parent / name, parent / f"{name}.log"
        self.endpoint, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
        self.url = f"http://{peer}"
        self.flags = ["--initial-cluster", f"{name}={self.url}"]
        self.process = self.client = None

    def start(self, command, *more):
        assert self.process is None
        self.client = rpc.Client(self.endpoint)
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [*WITH_PARENT, command, "--name", self.name, "--data-dir", self.data,
                 "--listen-client-urls", f"http://{self.endpoint}", "--advertise-client-urls", f"http://{self.endpoint}",
                 "--listen-peer-urls", self.url,
                 "--initial-advertise-peer-urls", self.url, "--heartbeat-interval", "20", "--election-timeout", "200",
                 "--bcrypt-cost", "4", *self.flags, *more], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    def as_etcd(self, *more):
        return self.start(program("etcd"), *more)

    def as_decree(self, *more):
        return self.start(DECREE, "--log-format=text", *more)

    def says(self, words):
        wait_until(lambda: self.process.poll() is not None or words in self.text(), 60, f"{self.name} logs '{words}'")
        assert words in self.text(), self.text()
        return self

    def serves(self):
        return self.says("ready to serve client requests").answers()

    def answers(self):
        def has_answered():
            try:
                return self.client.range(b"x", serializable=True)
            except rpc.Failure as failure:
                return "user name is empty" in str(failure)
        wait_until(has_answered, 60, f"{self.name} answers")
        return self

    def text(self):
        return self.log.read_text(encoding="utf-8", errors="replace")

    def ended(self):
        status = self.process.wait(60)
        self.client.close()
        self.process = None
        return status

    def stop(self):
        self.client.close()
        self.process.terminate()
        return self.ended()

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.ended()

    def refusal(self, *more, status=78):
        assert self.as_decree(*more).ended() == status, self.text()
        return self.text().splitlines()[-1]

    def etcdctl(self, *words):
        return subprocess.run([program("etcdctl"), "--endpoints", self.endpoint, *map(str, words)], timeout=60,
                              capture_output=True, text=True, check=False)


@contextlib.contextmanager
def held_conversion(member):
    """Starts decree, and blocks it while it converts etcd's data, until the `with` block ends. A Linux file lease on
    base.snapshot.part makes decree's open() of that file wait."""
    part = member.data / "member/decree/base.snapshot.part"
    part.parent.mkdir()
    part.touch()
    with open(part, "rb") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # the lease's holder gets SIGURG, which is ignored by default
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        member.as_decree()
        wait_until(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) == fcntl.F_UNLCK, 60, f"{member.name} opens its base")
        yield


def files_in(folder):
    """Returns the size and a checksum of each file, by name. The checksum covers only the first MiB, since etcd fills its log
    files with zeros in advance."""
    def summary(path):
        with open(path, "rb") as file:
            return path.stat().st_size, hashlib.sha256(file.read(1 << 20)).digest()
    return {str(path.relative_to(folder)): path.is_file() and not path.is_symlink() and summary(path)
            for path in folder.rglob("*")}
