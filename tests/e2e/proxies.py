# SPDX-License-Identifier: MIT
"""proxies.py -- real proxies that give all members one address.

DECREE_TEST_PROXY=KIND puts one in front of each cluster of a test; see Cluster.endpoints. All kinds but "guide" have their
program's default settings, so they make no health checks.
"""
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import unittest

from ports import free_ports
from wait import wait_until

CHOSEN = os.environ.get("DECREE_TEST_PROXY")


def find(name, source):
    path = os.pathsep.join([os.environ["PATH"], "/usr/sbin", os.path.join(os.environ["DECREE_BUILD"], "traefik", "bin")])
    program = shutil.which(name, path=path)
    if program is None:
        raise unittest.SkipTest(f"{name} is not installed ({source})")
    return program


def nginx(folder, address, members, listen, location, master="off"):
    (folder / "nginx.conf").write_text(f"""
        daemon off; master_process {master}; pid pid; error_log stderr; events {{}}
        http {{
            access_log off;
            {"".join(f"{name}_temp_path {name};" for name in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])}
            upstream members {{ {"".join(f"server {member};" for member in members)} }}
            server {{ listen {address} {listen}; location / {{ {location}; }} }}
        }}""")
    return [find("nginx", "nginx-light"), "-e", "stderr", "-p", folder, "-c", "nginx.conf"]


def haproxy_with(folder, text):
    (folder / "haproxy.cfg").write_text(text)
    return [find("haproxy", "haproxy"), "-n", "200", "-f", "haproxy.cfg"]  # Without -n, its memory grows with `ulimit -Hn`.


def haproxy(folder, address, members, mode, options=""):
    servers = "".join(f"  server n{i} {member} {options}\n" for i, member in enumerate(members))
    return haproxy_with(folder, f"listen members\n  mode {mode}\n  bind {address}\n{servers}")


def guide(folder, address, members):
    page = pathlib.Path(os.environ["DECREE_SOURCE"], "docs", "running", "clusters.md").read_text(encoding="utf-8")
    text, addresses = re.search("```haproxy\n(.*?)```", page, re.DOTALL)[1], iter([address, *members])
    return haproxy_with(folder, re.sub(r"\S+:\d+", lambda _: next(addresses), text))


def traefik(folder, address, members):
    (folder / "routes.toml").write_text(f"""
        http.routers.all = {{rule = "PathPrefix(`/`)", service = "members"}}
        http.services.members.loadBalancer.servers = [{", ".join(f'{{url = "h2c://{member}"}}' for member in members)}]""")
    return [find("traefik", "tests/e2e/traefik_fetch build/traefik"), "--global.checkNewVersion=false",
            "--global.sendAnonymousUsage=false", f"--entryPoints.all.address={address}", "--providers.file.filename=routes.toml"]


KINDS = {
    "nginx-http": lambda *place: nginx(*place, "", "proxy_pass http://members; proxy_http_version 1.1"),
    "nginx-grpc": lambda *place: nginx(*place, "http2", "grpc_pass grpc://members"),
    # Only a master can reload. Its workers would survive if it got SIGKILL.
    "nginx-master": lambda *place: ["setpriv", "--pdeathsig", "TERM", *nginx(*place, "http2", "grpc_pass grpc://members", "on")],
    "haproxy-tcp": lambda *place: haproxy(*place, "tcp"),
    "haproxy-h2": lambda *place: haproxy(*place, "http", "proto h2"),
    "send-proxy": lambda *place: haproxy(*place, "tcp", "send-proxy"),
    "send-proxy-v2": lambda *place: haproxy(*place, "tcp", "send-proxy-v2"),
    "traefik": traefik,
    "guide": guide,
}


class Proxy:
    def __init__(self, kind, parent, members, prefix, port=None):
        folder = pathlib.Path(parent, "proxy")
        folder.mkdir(exist_ok=True)
        self.kind, self.port, self.log = kind, port or free_ports(1)[0], folder / "log"
        self.endpoint, self.processes = f"127.0.0.1:{self.port}", []
        self.line = [*prefix, *KINDS[kind](folder, self.endpoint, members)]
        self.start()

    def start(self, *arguments):
        with open(self.log, "ab") as log:
            self.processes.append(subprocess.Popen([*self.line, *arguments], cwd=self.log.parent, stdin=subprocess.DEVNULL,
                                                   stdout=log, stderr=log))
        wait_until(self.is_ready, 60, f"{self.kind} serves")

    def reload(self):
        """Returns when a new process serves, and the old one only finishes its open calls."""
        old = self.processes[-1]
        if self.kind == "nginx-master":
            children = pathlib.Path(f"/proc/{old.pid}/task/{old.pid}/children")
            worker, = wait_until(children.read_text, 60, "it has a worker").split()
            old.send_signal(signal.SIGHUP)
            wait_until(lambda: "shutting down" in pathlib.Path(f"/proc/{worker}/cmdline").read_text(), 60, "the worker stops")
        else:
            self.start("-sf", str(old.pid))
            wait_until(lambda: f"({old.pid}) : Proxy members stopped" in self.log.read_text(), 60, "the old process stops")

    def is_ready(self):
        assert self.processes[-1].poll() is None, self.log.read_text()
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=30) as connection:
                if self.kind != "traefik":
                    return True
                connection.sendall(b"GET /version HTTP/1.0\r\nHost: localhost\r\n\r\n")  # It listens before it has its routes.
                return b" 404 " not in connection.recv(64)
        except OSError:
            return False

    def close(self):
        for process in self.processes:
            process.send_signal(signal.SIGTERM if self.kind == "nginx-master" else signal.SIGKILL)
            process.wait()
