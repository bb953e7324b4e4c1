# SPDX-License-Identifier: MIT
"""test_lock.py -- locks and elections of three nodes: by our command line, by etcdctl, and by both at once."""
import contextlib
import json
import os
import pty
import select
import signal
import socket
import subprocess
import sys
import threading

import grpc
import pytest

import rpc
from concurrency import Concurrency
from nodes import DECREE, WITH_PARENT, free_ports
from wait import holds_for, wait_until

SECONDS = 60


def decree(cluster, *arguments):
    return subprocess.Popen([*WITH_PARENT, DECREE, arguments[0], "--endpoints", cluster.endpoints, *arguments[1:]],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def etcdctl(cluster, *arguments):
    return subprocess.Popen([*WITH_PARENT, "etcdctl", "--endpoints", cluster.endpoints, *arguments],
                            env=dict(os.environ, ETCDCTL_API="3"), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def end(process, number, status):
    process.send_signal(number)
    output = process.communicate(timeout=SECONDS)
    assert process.returncode == status, output
    return output


def keys(cluster, prefix):
    return [kv.key for kv in cluster.nodes[0].client.range(prefix, prefix[:-1] + b"0", timeout=SECONDS).kvs]


def test_lock_runs_a_command(cluster):
    process = decree(cluster, "lock", "l", "sh", "-c", 'echo "$ETCD_LOCK_KEY $ETCD_LOCK_REV $1"; exit 7', "x", "--json")
    output, _ = process.communicate(timeout=SECONDS)
    key, revision, argument = output.split()
    assert (process.returncode, argument, key[:2]) == (7, "--json", "l/") and int(revision) > 1
    assert keys(cluster, b"l/") == []
    missing = decree(cluster, "lock", "l", "/no/such/program")
    assert "No such file" in missing.communicate(timeout=SECONDS)[1] and missing.returncode == 127


def test_holders_of_both_kinds_take_turns(cluster):
    held = decree(cluster, "lock", "l")
    assert held.stdout.readline().startswith("l/")
    theirs = etcdctl(cluster, "lock", "l", "echo", "theirs")
    wait_until(lambda: len(keys(cluster, b"l/")) == 2, SECONDS, "etcdctl stands in line")
    ours = decree(cluster, "lock", "l")
    wait_until(lambda: len(keys(cluster, b"l/")) == 3, SECONDS, "and another of ours")
    assert theirs.poll() is None
    end(held, signal.SIGINT, 0)
    assert "theirs" in theirs.communicate(timeout=SECONDS)[0] and theirs.returncode == 0
    assert ours.stdout.readline().startswith("l/")
    waiting = decree(cluster, "lock", "l")
    wait_until(lambda: len(keys(cluster, b"l/")) == 2, SECONDS, "one more")
    end(waiting, signal.SIGTERM, 1)
    wait_until(lambda: len(keys(cluster, b"l/")) == 1, SECONDS, "who gives up leaves nothing")
    end(ours, signal.SIGTERM, 0)
    wait_until(lambda: keys(cluster, b"l/") == [], SECONDS, "all is free")


@pytest.mark.thorough
def test_who_reads_the_key_may_end_it_at_once(cluster):
    for command in ["lock", "elect"] * 10:
        held = decree(cluster, command, "h", *["one"] * (command == "elect"))
        assert held.stdout.readline().startswith("h/")
        end(held, signal.SIGTERM, 0)


def test_elections(cluster):
    observer = decree(cluster, "elect", "--listen", "e")
    first = decree(cluster, "elect", "e", "one")
    assert first.stdout.readline().startswith("e/") and first.stdout.readline() == "one\n"
    seen = [observer.stdout.readline() for _ in range(2)]  # it looks on before the first one goes
    second = decree(cluster, "elect", "--json", "e", "two")
    theirs = etcdctl(cluster, "elect", "e", "three")
    wait_until(lambda: len(keys(cluster, b"e/")) == 3, SECONDS, "they stand in line")
    end(first, signal.SIGINT, 0)
    seen += [observer.stdout.readline() for _ in range(2)]
    assert seen[1] == "one\n" and seen[3] in ("two\n", "three\n")
    for process in (second, theirs) if seen[3] == "two\n" else (theirs, second):
        line = process.stdout.readline()
        assert line.startswith("e/") or json.loads(line)["kvs"][0]["value"] == "dHdv"
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=SECONDS)
    end(observer, signal.SIGINT, 0)


@pytest.mark.thorough
def test_mutual_exclusion_while_the_leader_dies(cluster):
    """Many take the lock by any node, over and over; a leader is killed and comes back. Who holds it writes with a compare
    on his key, so two holders at once would be seen; and there is progress after."""
    stop, failures, rounds = threading.Event(), [], [0]

    def work(number):
        turn = number
        while not stop.is_set():
            turn += 1
            side = Concurrency(cluster.nodes[turn % 3].endpoint)
            try:
                held = side.lock(b"l", side.grant(seconds=3), timeout=10)
                before = side.client.range(b"owner", timeout=10).kvs
                if before and before[0].value not in (b"", held.key):
                    other = before[0].value
                    if side.client.range(other, timeout=10).kvs and side.client.range(held.key, timeout=10).kvs:
                        failures.append((other, held.key))
                side.client.put(b"owner", held.key, timeout=10)
                side.client.put(b"owner", b"", timeout=10)
                side.unlock(held.key)
                rounds[0] += 1
            except (rpc.Failure, grpc.RpcError):
                pass
            side.close()

    threads = [threading.Thread(target=work, args=(number,)) for number in range(6)]
    for thread in threads:
        thread.start()
    try:
        wait_until(lambda: rounds[0] > 20, SECONDS, "the lock goes round")
        leader = cluster.wait_for_leader()
        leader.kill()
        seen = rounds[0]
        wait_until(lambda: rounds[0] > seen + 10, 2 * SECONDS, "it goes round without the leader")
        cluster.start(leader)
        seen = rounds[0]
        wait_until(lambda: rounds[0] > seen + 10, 2 * SECONDS, "and with him again")
    finally:
        stop.set()
        for thread in threads:
            thread.join(SECONDS)
    assert not failures


def test_who_waits_at_a_node_that_stops_goes_on_at_another(cluster):
    held = decree(cluster, "lock", "--timeout=30s", "l")  # HAProxy holds each request for the dead member for 3 s.
    assert held.stdout.readline().startswith("l/")
    waiting = decree(cluster, "lock", "l", "echo", "mine")
    wait_until(lambda: len(keys(cluster, b"l/")) == 2, SECONDS, "he stands in line")
    cluster.nodes[0].kill()
    holds_for(lambda: waiting.poll() is None, 0.5, "he waits on")
    end(held, signal.SIGINT, 0)
    assert waiting.communicate(timeout=SECONDS)[0] == "mine\n" and waiting.returncode == 0


class LateProxy:
    """Relays to a port. cut() ends only the clients' side, so the server notices nothing until close()."""

    def __init__(self, port):
        self.listener, self.clients, self.other = socket.create_server(("127.0.0.1", 0)), [], {}
        self.endpoint = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.is_cut = False
        self.thread = threading.Thread(target=self.relay, args=[port])
        self.thread.start()

    def relay(self, port):
        while not self.is_cut:
            for source in select.select([self.listener, *self.other], [], [], 0.02)[0]:
                if source is self.listener:
                    client, server = source.accept()[0], socket.create_connection(("127.0.0.1", port))
                    self.clients.append(client)
                    self.other.update({client: server, server: client})
                else:
                    self.other[source].sendall(source.recv(65536))

    def cut(self):
        self.is_cut = True
        self.thread.join()
        for side in [self.listener, *self.clients]:
            side.close()

    def close(self):
        self.cut()
        for side in self.other:
            side.close()


@pytest.mark.parametrize("words", [["lock", "--ttl=60", "l"], ["elect", "l", "me"]])
def test_a_member_that_notices_a_broken_connection_late_leaves_the_key_alone(steady, words):
    second = steady.wait_for_leader()
    first = next(node for node in steady.nodes if node is not second)
    held = decree(steady, *words, "--endpoints", second.endpoint)
    assert held.stdout.readline().startswith("l/")
    with contextlib.closing(LateProxy(first.client_port)) as proxy:
        waiting = decree(steady, *words, "--endpoints", f"{proxy.endpoint},{second.endpoint}")
        wait_until(lambda: len(first.client.range(b"l/", b"l0", timeout=SECONDS).kvs) == 2, SECONDS, "the command waits")
        first.process.send_signal(signal.SIGSTOP)
        proxy.cut()
        end(held, signal.SIGTERM, 0)
        key = waiting.stdout.readline().strip().encode()
    first.process.send_signal(signal.SIGCONT)
    for _ in range(3):  # a deletion by this member would come before the last of these writes
        first.client.put(b"later", b"", timeout=SECONDS)
    assert keys(steady, b"l/") == [key]
    end(waiting, signal.SIGTERM, 0)


@pytest.mark.parametrize("verb", ["lock", "campaign"])
def test_a_broken_call_leaves_the_key_of_its_repetition_alone(steady, verb):
    second = steady.wait_for_leader()
    first = next(node for node in steady.nodes if node is not second)
    value = [b"me"] if verb == "campaign" else []
    with contextlib.closing(Concurrency(second.endpoint)) as side:
        lease, held = side.grant(), side.lock(b"l", side.grant())
        with contextlib.closing(LateProxy(first.client_port)) as proxy, contextlib.closing(Concurrency(proxy.endpoint)) as early:
            broken = getattr(early, f"{verb}_later")(b"l", lease, *value)
            wait_until(lambda: len(first.client.range(b"l/", b"l0", timeout=SECONDS).kvs) == 2, SECONDS, "the call waits")
            first.process.send_signal(signal.SIGSTOP)
            proxy.cut()
            assert broken.exception(SECONDS)
            side.unlock(held.key)
            getattr(side, verb)(b"l", lease, *value)
        first.process.send_signal(signal.SIGCONT)
        for _ in range(3):  # a deletion by this member would come before the last of these writes
            first.client.put(b"later", b"", timeout=SECONDS)
        assert side.keys(b"l/") == [b"l/%x" % lease]


def test_a_waiter_wins_only_with_the_oldest_key(single):
    line = []
    for _ in range(3):
        before = set(keys(single, b"l/"))
        process = decree(single, "lock", "l")
        wait_until(lambda: len(keys(single, b"l/")) > len(line), SECONDS, "the command has a key")
        line.append((process, *set(keys(single, b"l/")) - before))
    (held, _), (middle, _), (last, key) = line
    assert held.stdout.readline().startswith("l/")
    end(middle, signal.SIGTERM, 1)
    assert decree(single, "del", key).communicate(timeout=SECONDS)[0] == "1\n"
    end(held, signal.SIGTERM, 0)
    output, errors = last.communicate(timeout=SECONDS)
    assert (last.returncode, output) == (1, "") and "session is expired" in errors


def test_a_lost_lock_is_no_success(single):
    held = decree(single, "lock", "--ttl=6", "l", sys.executable, "-c", """if True:
        import os, signal
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        print(os.environ["ETCD_LOCK_KEY"], flush=True)
        signal.sigtimedwait([signal.SIGTERM], 60)""")
    decree(single, "lease", "revoke", held.stdout.readline().strip()[2:]).communicate(timeout=SECONDS)
    assert "the lease has ended" in held.communicate(timeout=SECONDS)[1] and held.returncode == 1


# The script's children: one that ignores SIGTERM, and an orphan in a session of its own. All keep standard output open.
JOB = """(setsid sleep 100 &); sh -c 'trap "" TERM; echo $ETCD_LOCK_KEY; sleep 100'; echo next line"""


@pytest.mark.parametrize("loss", ["lease", "key", "SIGKILL", "SIGSTOP", "SIGTERM"])
def test_the_whole_job_ends_with_the_lock(single, loss):
    held = decree(single, "lock", "--ttl=3", "l", "sh", "-c", JOB)
    key = held.stdout.readline().strip()
    if loss.startswith("SIG"):
        held.send_signal(signal.Signals[loss])
    else:
        decree(single, *(["del", key] if loss == "key" else ["lease", "revoke", key[2:]])).communicate(timeout=SECONDS)
    if loss == "SIGSTOP":
        wait_until(lambda: keys(single, b"l/") == [], SECONDS, "the lease ends")
        with open(f"/proc/{held.pid}/task/{held.pid}/children", encoding="ascii") as children:
            guard = os.pidfd_open(int(children.read()))
        assert select.select([guard], [], [], SECONDS)[0], "the job ends while decree is stopped"
        os.close(guard)
        held.send_signal(signal.SIGCONT)
    assert held.communicate(timeout=SECONDS)[0] == "" and held.returncode != 0


def test_a_daemon_outlives_a_job_that_ends_by_itself(single):
    held = decree(single, "lock", "l", "sh", "-c", "sleep 100 >&- 2>&- & echo $!")
    daemon = os.pidfd_open(int(held.communicate(timeout=SECONDS)[0]))
    assert held.returncode == 0 and not select.select([daemon], [], [], 0)[0]
    signal.pidfd_send_signal(daemon, signal.SIGKILL)
    os.close(daemon)


def test_a_job_reads_its_terminal_and_gets_ctrl_c(single):
    keyboard, terminal = pty.openpty()
    script = 'trap "exit 5" INT; read word; echo "got $word"; read word'
    held = subprocess.Popen([*WITH_PARENT, "setsid", "--ctty", DECREE, "lock", "--endpoints", single.endpoints, "l", "sh", "-c",
                             script], stdin=terminal, stdout=subprocess.PIPE, text=True)
    os.write(keyboard, b"tea\n")
    assert held.stdout.readline() == "got tea\n"
    os.write(keyboard, b"\x03")
    held.communicate(timeout=SECONDS)
    assert held.returncode == 5 and keys(single, b"l/") == []
    os.close(keyboard)
    os.close(terminal)


@pytest.mark.parametrize("words", [
    ["lock", "--ttl=60", "l"], ["elect", "l", "me"],
    ["lock", "--ttl=60", "l", "sh", "-c", "trap exit TERM; echo $ETCD_LOCK_KEY; sleep 100 & wait"]])
def test_a_failed_release_is_reported(single, words):
    with contextlib.closing(LateProxy(single.nodes[0].client_port)) as proxy:
        held = decree(single, words[0], "--endpoints", proxy.endpoint, "--timeout=2s", *words[1:])
        assert held.stdout.readline().startswith("l/")
        proxy.cut()
        held.terminate()
        errors = held.communicate(timeout=SECONDS)[1]
    assert held.returncode != 0 and "the release has failed" in errors and keys(single, b"l/")
    advice = errors.split("`")[1]
    assert f"--endpoints {proxy.endpoint}" in advice
    decree(single, *advice.replace(proxy.endpoint, single.endpoints).split()[1:]).communicate(timeout=SECONDS)
    assert keys(single, b"l/") == []


def run_ignoring(number, cluster, verb, *words):
    """This uses env, because the fork for a preexec_fn can hang while gRPC has threads."""
    return subprocess.run([*WITH_PARENT, "env", f"--ignore-signal={number.name}", DECREE, verb, "--endpoints", cluster.endpoints,
                           *words], capture_output=True, text=True, timeout=SECONDS, check=False)


def test_a_command_under_nohup_survives_a_hangup(single):
    result = run_ignoring(signal.SIGHUP, single, "lock", "l", "sh", "-c", "kill -HUP $$ $PPID; echo alive")
    assert (result.returncode, result.stdout) == (0, "alive\n")


def test_a_status_arrives_if_the_parent_ignores_its_children(single):
    assert run_ignoring(signal.SIGCHLD, single, "lock", "l", "sh", "-c", "exit 7").returncode == 7
    assert "status 7" in run_ignoring(signal.SIGCHLD, single, "watch", "l/", "-p", "--rev=1", "--", "sh", "-c", "exit 7").stderr


@pytest.mark.thorough
def test_a_signal_reaches_a_command_that_has_just_started(single):
    for _ in range(50):
        held = decree(single, "lock", "l", "sh", "-c", "kill $PPID; exec sleep 20 >&- 2>&-")
        assert (held.communicate(timeout=SECONDS)[1], held.returncode) == ("", 128 + signal.SIGTERM)


@pytest.mark.thorough
def test_a_short_lease_outlives_a_silent_server(single):
    with contextlib.closing(LateProxy(single.nodes[0].client_port)) as proxy:
        lease = decree(single, "lease", "grant", "6").communicate(timeout=SECONDS)[0].split()[1]
        keeper = subprocess.Popen([*WITH_PARENT, DECREE, "lease", "keep-alive", lease, "--endpoints",
                                   f"{proxy.endpoint},{single.endpoints}"], stdout=subprocess.PIPE, text=True)
        assert "keepalived" in keeper.stdout.readline()
        proxy.is_cut = True  # The relay ends, and the connections stay open.
        assert "keepalived" in keeper.stdout.readline()
        end(keeper, signal.SIGINT, 0)


def test_a_lease_is_renewed_behind_the_proxy_of_etcd(single):
    """The proxy ends a stream of renewals as soon as the client closes its side."""
    proxy = f"127.0.0.1:{free_ports(1)[0]}"
    with subprocess.Popen([*WITH_PARENT, "etcd", "grpc-proxy", "start", "--endpoints", single.endpoints, "--listen-addr",
                           proxy], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        def run(*words):
            return subprocess.run([DECREE, *words, "--endpoints", proxy, "--timeout", "60s"], capture_output=True, text=True,
                                  check=False)

        try:
            wait_until(lambda: run("get", "a").returncode == 0, SECONDS, "the proxy serves")
            lease = run("lease", "grant", "600").stdout.split()[1]
            assert run("lease", "keep-alive", "--once", lease).stdout == f"lease {lease} keepalived with TTL(600)\n"
        finally:
            process.kill()
