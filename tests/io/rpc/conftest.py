# SPDX-License-Identifier: MIT
"""conftest.py -- an rpc_server for each test that asks for one; it must live to the end of the test and end well."""
import os
import signal
import subprocess

import pytest

import plain_malloc  # noqa: F401, for its effect
import warm_grpc  # noqa: F401, for its effect
from needs import forget_other_servers

forget_other_servers()

# A sanitizer keeps what was freed; with little of that the tests can look at how much memory there is in use.
# The last value of an option counts.
os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=1"


class Server:
    def __init__(self, *options):
        self.process = subprocess.Popen([os.environ["RPC_SERVER"], *options], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        line = self.process.stdout.readline()
        assert line.startswith("listening on "), line
        self.port = int(line.split()[-1])
        self.stopped = False

    def resident_bytes(self):
        with open(f"/proc/{self.process.pid}/statm", encoding="ascii") as file:
            return int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE")

    def logged(self):
        """Stops a server that has log=1, and returns its log."""
        self.stop()
        self.stopped = True
        return self.process.stdout.read()

    def stop(self):
        if self.stopped:
            return
        assert self.process.poll() is None, "the server died"
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(20) == 0


def pytest_configure(config):
    config.addinivalue_line("markers", "thorough: takes long, and `make test` has another case of the same part")


@pytest.fixture
def start():
    servers = []

    def start_one(*options):
        servers.append(Server(*options))
        return servers[-1]

    yield start_one
    try:
        for server in servers:
            server.stop()
    finally:
        for server in servers:
            server.process.kill()
            server.process.wait()
            server.process.stdin.close()
            server.process.stdout.close()


@pytest.fixture
def server(start):
    return start()
