# SPDX-License-Identifier: MIT
"""test_machines.py -- a member on ordinary machines and in containers. It runs with ports and mounts of its own."""
import base64
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import time

import pytest

from needs import need_ipv6
from nodes import DECREE, WITH_PARENT

pytestmark = pytest.mark.usefixtures("sandbox")

TIMEOUT = 30
# This prefix drops all capabilities, so that the modes of files hold for root too.
UNPRIVILEGED = ["setpriv", "--bounding-set=-all", "--inh-caps=-all", "--pdeathsig=KILL"]


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@contextlib.contextmanager
def serving(*arguments, under=()):
    words = [*WITH_PARENT, *under, DECREE, "serve", "--heartbeat-ms=10", "--election-ms=100", *arguments]
    with subprocess.Popen(words, stdout=subprocess.PIPE) as member:
        try:
            assert member.stdout.readline().startswith(b"ready ")
            yield member
            member.terminate()
            assert member.wait(TIMEOUT) == 0
        finally:
            member.kill()


def decree(*arguments):
    return subprocess.run([DECREE, *arguments], stdout=subprocess.PIPE, text=True, timeout=TIMEOUT, check=True).stdout


@pytest.mark.parametrize("transport, more", [("tcp", ""), ("http", ""), ("grpc", ",[::1]:2379")])
def test_the_wildcard_of_ipv4_includes_ipv6(transport, more):
    need_ipv6()
    with serving("--transport", transport, "--listen=0.0.0.0:2379" + more, "--cluster=n1=[::1]:2380", "--log-listen=0.0.0.0:2382",
                 "--listen-peer-urls=http://0.0.0.0:2380", "--listen-metrics-urls=http://0.0.0.0:2381"):
        for port in range(2379, 2383):
            for host in ("127.0.0.1", "::1"):
                socket.create_connection((host, port), TIMEOUT).close()


def opens(host, port):
    try:
        socket.create_connection((host, port), TIMEOUT).close()
    except ConnectionRefusedError:
        return False
    return True


def with_hosts(name, addresses):
    """Returns a prefix for commands to which `name` stands for these addresses."""
    with open("hosts", "w", encoding="ascii") as hosts:
        hosts.writelines(f"{address} {name}\n" for address in addresses)
    with open("host.conf", "w", encoding="ascii") as options:
        options.write("multi on\n")
    return ["unshare", "--mount", "env", "RESOLV_HOST_CONF=host.conf",
            "sh", "-c", 'mount --bind hosts /etc/hosts && exec "$@"', "-"]


@pytest.mark.parametrize("transport, addresses", [
    ("tcp", ["127.0.0.1"]), ("tcp", ["::1"]), ("tcp", ["192.0.2.1", "127.0.0.1", "::1", "127.0.0.2", "2001:db8::1"]),
    ("http", ["127.0.0.1", "::1"]), ("grpc", ["::1", "127.0.0.1"])])
def test_every_port_listens_on_all_own_addresses_of_a_name(transport, addresses):
    need_ipv6()
    with serving("--transport", transport, "--listen=localhost:2379", "--cluster=n1=localhost:2380",
                 "--log-listen=localhost:2382", "--listen-metrics-urls=http://localhost:2381", "--failpoints=localhost:2383",
                 under=with_hosts("localhost", addresses)):
        for port in range(2379, 2384):
            for host in ("127.0.0.1", "127.0.0.2", "::1"):
                assert opens(host, port) == (host in addresses), (host, port)


def test_a_name_is_refused_if_another_program_has_one_of_its_addresses():
    need_ipv6()
    with socket.create_server(("::1", 2379), family=socket.AF_INET6):
        done = subprocess.run([*with_hosts("both", ["127.0.0.1", "::1"]), DECREE, "serve", "--listen=both:2379"],
                              capture_output=True, text=True, timeout=TIMEOUT)
    assert done.returncode == 74 and "[::1]:2379: another program listens there" in done.stderr, done.stderr


@pytest.mark.parametrize("hosts", [("0.0.0.0", "127.0.0.1"), ("127.0.0.1", "0.0.0.0"), ("0.0.0.0", "[::]", "127.0.0.1")])
def test_a_wildcard_beside_an_address_on_one_port(hosts):
    def urls(port):
        return ",".join(f"http://{host}:{port}" for host in hosts)

    with serving("--listen", urls(2379), "--listen-peer-urls", urls(2380), "--listen-metrics-urls", urls(2381)):
        assert all(opens(host, port) for host in ("127.0.0.1", "127.0.0.2") for port in (2379, 2380, 2381))
        second = subprocess.run([DECREE, "serve", "--data=second", "--listen", urls(2379), "--cluster=n1=127.0.0.1:2390"],
                                capture_output=True, text=True, timeout=TIMEOUT)
        assert second.returncode == 74 and "address already in use" in second.stderr


@pytest.mark.parametrize("zone", ["%25lo", "%lo", "%251"])
def test_a_zone_is_read_in_both_spellings_and_advertised_as_in_a_url(zone):
    need_ipv6()
    subprocess.run(["ip", "address", "replace", "fe80::1/64", "dev", "lo", "nodad"], check=True)
    peer, client = (f"http://[fe80::1{zone}]:{port}" for port in (2380, 2379))
    with serving("--name=a", f"--initial-cluster=a={peer}", f"--initial-advertise-peer-urls={peer}", f"--listen-peer-urls={peer}",
                 f"--listen-client-urls={client},http://127.0.0.1:2379", f"--advertise-client-urls={client}"):
        assert decree("--endpoints", client, "put", "city", "Paris") == "OK\n"
        (member,) = json.loads(decree("member", "list", "-w", "json"))["members"]
        assert member["peerURLs"] + member["clientURLs"] == [url.replace("%lo", "%25lo") for url in (peer, client)]
        assert subprocess.run(["etcdctl", "endpoint", "health", "--cluster"], timeout=TIMEOUT).returncode == 0


# Runs a command under a filter that kills it at any call of systemd's group @resources.
WITHOUT_RESOURCES = """
import ctypes, os, sys
seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p
allow, kill = ctypes.c_uint32(0x7FFF0000), ctypes.c_uint32(0x80000000)
rules = ctypes.c_void_p(seccomp.seccomp_init(allow))
for name in b"ioprio_set mbind migrate_pages move_pages nice sched_setaffinity sched_setattr sched_setparam".split() + \\
        b"sched_setscheduler set_mempolicy setpriority setrlimit".split():
    assert seccomp.seccomp_rule_add(rules, kill, seccomp.seccomp_syscall_resolve_name(name), 0) == 0
assert seccomp.seccomp_load(rules) == 0
os.execvp(sys.argv[1], sys.argv[1:])
"""


def test_a_member_serves_under_a_filter_of_the_calls_that_change_resources():
    filtered = [sys.executable, "-c", WITHOUT_RESOURCES]
    assert subprocess.run([*filtered, "nice", "true"], timeout=TIMEOUT).returncode == -signal.SIGSYS
    with serving("--bcrypt-cost=4", under=filtered):
        decree("user", "add", "root:secret")
        decree("user", "grant-role", "root", "root")
        decree("auth", "enable")
        decree("--user=root:secret", "put", "city", "Paris")
        decree("--user=root:secret", "snapshot", "save", "saved")


@pytest.mark.parametrize("option, seconds", [("", 7000), (",ttl=1m", 60)])
def test_the_life_of_a_jwt(tmp_path, option, seconds):
    (tmp_path / "secret").write_bytes(os.urandom(64))
    with serving("--bcrypt-cost=4", "--auth-token-ttl=7000", "--auth-token=jwt,sign-method=HS256,priv-key=secret" + option):
        decree("user", "add", "root:secret")
        decree("auth", "enable")
        before, token = time.time(), decree("auth", "token", "--user=root:secret")
        claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
        assert before - 1 <= claims["exp"] - seconds <= time.time() + 1


def test_missing_parents_and_a_new_volume():
    with serving("--data=a//b/c/"):
        decree("put", "city", "Paris")
        decree("snapshot", "save", "saved")
    os.makedirs("volume/lost+found", 0)
    os.symlink("volume", "link")
    for folder in ("d/e/f", "link"):
        decree("snapshot", "restore", "saved", "--data", folder)
        with serving("--data", folder, under=UNPRIVILEGED):
            assert decree("get", "city") == "city\nParis\n"


@pytest.mark.parametrize("mode, name", [(0o111, "old"), (0o311, "new")])
def test_a_parent_that_cannot_be_read(mode, name):
    os.makedirs("parent/old")
    os.chmod("parent", mode)
    with serving("--data", "parent/" + name, under=UNPRIVILEGED):
        decree("put", "city", "Paris")


def test_a_volume_in_a_file_system_without_sync():
    """Uses /proc as a file system that cannot sync folders. A read-only root on squashfs is a real case of that."""
    with serving("--data=/proc/fs", under=["unshare", "--mount", "sh", "-c", 'mount -t tmpfs tmpfs /proc/fs && exec "$@"', "-"]):
        decree("put", "city", "Paris")


def test_useless_folders_are_explained(tmp_path):
    os.mkdir("closed", 0o500)
    os.symlink("unmounted", "link")
    (tmp_path / "file").touch()
    for name, words in (("closed", "has owner 0 and mode 500"), ("link", "is a link to nothing"), ("file", "is not a folder")):
        done = subprocess.run([*UNPRIVILEGED, DECREE, "serve", "--data", name], capture_output=True, text=True, timeout=TIMEOUT)
        assert done.returncode == 74 and words in done.stderr, done.stderr


def test_a_limit_of_file_size_is_an_error():
    done = subprocess.run(["prlimit", "--fsize=1000", DECREE, "serve"], capture_output=True, text=True, timeout=TIMEOUT)
    assert done.returncode == 74 and "File too large" in done.stderr, done.stderr
    with serving():
        decree("put", "city", "Paris")


def test_clients_of_all_ports_leave_descriptors_for_the_journal():
    with serving("--log-listen=127.0.0.1:2382", under=["prlimit", "--nofile=160"]) as member, contextlib.ExitStack() as stack:
        for port in (2379, 2382):
            clients = [stack.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT)) for _ in range(100)]
            assert clients[-1].recv(1) == b""
        assert len(os.listdir(f"/proc/{member.pid}/fd")) < 150


def test_the_first_process_of_a_container_ends_by_a_signal_while_it_starts():
    with socket.create_server(("127.0.0.1", 2390)) as peer:
        peer.settimeout(TIMEOUT)
        words = ["unshare", "--pid", "--kill-child", DECREE, "serve", "--cluster=n1=127.0.0.1:2380,n2=127.0.0.1:2390", "--join"]
        with subprocess.Popen(words) as container:
            try:
                with peer.accept()[0], open(f"/proc/{container.pid}/task/{container.pid}/children") as children:
                    os.kill(int(children.read()), signal.SIGTERM)
                    assert container.wait(TIMEOUT) == 128 + signal.SIGTERM
            finally:
                container.kill()
