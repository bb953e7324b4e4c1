# SPDX-License-Identifier: MIT
"""test_relay_restarts.py -- what clients see while decree passes calls on, and members of etcd stop, freeze or return."""
import concurrent.futures
import contextlib
import json
import signal
import socket
import subprocess
import threading
import urllib.error
import urllib.request

import grpc
import pytest

import rpc
from etcd_files import program
from nodes import WITH_PARENT
from ports import free_ports
from rpc import messages
from test_migrate import Sides, call, sides  # noqa: F401
from wait import wait_until

# An etcd 3.4 that stops does not finish its open calls, and its direct clients get errors too. It closes or resets their
# connections. With TLS it sends an empty answer first.
ENDS_OF_A_STOP = ("the server has closed the connection", "connection reset by peer", "broken pipe", "its HTTP status is 200")


class Three:
    """Three members of etcd, which a member of decree follows."""

    def __init__(self, folder, tls):
        self.sides, self.processes = Sides(folder).start(tls=tls), {}
        ports = free_ports(6)
        self.urls = [f"http{'s' * tls}://127.0.0.1:{port}" for port in ports[:3]]
        self.peers = [f"http://127.0.0.1:{port}" for port in ports[3:]]

    def start(self, i):
        certs = self.sides.cluster.nodes[0].certs
        tls = ["--cert-file", f"{certs}/server.pem", "--key-file", f"{certs}/server-key.pem"] if certs else []
        with open(self.sides.folder / f"e{i}.log", "ab") as log:
            self.processes[i] = subprocess.Popen(
                [*WITH_PARENT, program("etcd"), "--name", f"e{i}", "--data-dir", self.sides.folder / f"e{i}", "--unsafe-no-fsync",
                 "--listen-client-urls", self.urls[i], "--advertise-client-urls", self.urls[i], "--bcrypt-cost", "4",
                 "--listen-peer-urls", self.peers[i], "--initial-advertise-peer-urls", self.peers[i], "--initial-cluster",
                 ",".join(f"e{k}={peer}" for k, peer in enumerate(self.peers)), *tls], stdout=log, stderr=log)

    def run(self, i, *words, status=0):
        self.sides.url = self.urls[i]
        return self.sides.etcd(*words, status=status)

    def await_member(self, i, *flags):
        wait_until(lambda: self.run(i, "get", "x", *flags, status=None).returncode == 0, 90, f"e{i} serves")

    def restart(self, i, *flags):
        self.processes[i].terminate()
        self.processes[i].wait(90)
        self.start(i)
        self.await_member(i, *flags)


@contextlib.contextmanager
def three_members(folder, tls=False):
    three = Three(folder, tls)
    try:
        for i in range(3):
            three.start(i)
        for i in range(3):
            three.await_member(i)
        yield three
    finally:
        for process in three.processes.values():
            process.kill()
            process.wait()
        three.sides.cluster.print_logs()
        three.sides.cluster.close()


def open_watch(channel, key, revision=0):
    request = messages.WatchRequest(create_request={"key": key, "start_revision": revision})
    stream = channel.stream_stream("/etcdserverpb.Watch/Watch", None, messages.WatchResponse.FromString)
    return stream(iter([request.SerializeToString()]), 300)


def watch_until_last(channel, first):
    """Returns the events of the key. As etcd's own client, it resumes a watch only after UNAVAILABLE."""
    events = []
    while True:
        try:
            for answer in open_watch(channel, b"count", events[-1].mod_revision + 1 if events else first):
                events += [event.kv for event in answer.events]
                if events and events[-1].value == b"last":
                    return events
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.UNAVAILABLE, error


@pytest.mark.parametrize("tls", [True, False])
def test_a_rolling_restart_gives_no_error_but_those_of_etcd(tmp_path, tls):
    with concurrent.futures.ThreadPoolExecutor() as pool, three_members(tmp_path, tls) as three, contextlib.ExitStack() as stack:
        three.sides.migrate("--from", ",".join(three.urls))
        client, is_over, acknowledged, broken_off = three.sides.client, threading.Event(), [], []
        channel = stack.enter_context(client.connect())  # Closing it ends the watcher, also after a failure.
        watching = pool.submit(watch_until_last, channel, client.put(b"count", b"first").header.revision)

        def write():
            for number in range(1 << 30):
                if is_over.wait(0.02):
                    return
                try:
                    client.put(b"count", b"%d" % number)
                    acknowledged.append(b"%d" % number)
                except rpc.Failure as failure:
                    if failure.text.endswith(ENDS_OF_A_STOP):
                        broken_off.append(failure)
                    else:  # etcd drops a write while it hands its leadership over
                        assert failure.text.startswith(("etcdserver: request timed out", "raft proposal dropped")), failure
                try:
                    client.range(b"count")
                except rpc.Failure as failure:
                    assert failure.text == "etcdserver: leader changed", failure

        writing = pool.submit(write)
        try:
            for i in range(3):
                three.restart(i)
                count = len(acknowledged)
                wait_until(lambda: writing.done() or len(acknowledged) > count, 60, "writes go on")
        finally:
            is_over.set()
        writing.result()
        assert len(broken_off) <= 3, f"a restart has broken off more than the one open write: {broken_off}"
        client.put(b"count", b"last")
        events = watching.result(60)
        values = [event.value for event in events]
        assert [event.version for event in events] == list(range(1, len(events) + 1))
        assert len(set(values)) == len(values) and set(acknowledged) <= set(values)


def test_a_token_serves_while_one_member_knows_it_and_a_frozen_member_is_avoided(tmp_path):
    with three_members(tmp_path) as three:
        for line in ("user add root:secret", "user grant-role root root", "auth enable"):
            three.run(0, *line.split())
        three.sides.migrate("--from", ",".join(three.urls), "--etcd-user", "root:secret")
        client = three.sides.client

        def log_in():
            return call(client, "Auth", "Authenticate", name="root", password="secret").token

        def succeeds(token):
            with client.connect() as channel:
                try:
                    channel.unary_unary("/etcdserverpb.KV/Put")(b"\x0a\x01k", 1, [("token", token)])
                except grpc.RpcError:
                    return False
                return True

        token = log_in()
        for i in (2, 0):  # a restart makes a member forget its tokens
            three.restart(i, "--user", "root:secret")
        three.processes[1].send_signal(signal.SIGSTOP)
        wait_until(lambda: answers_without_token(client), 60, "calls avoid the frozen member")
        three.processes[1].send_signal(signal.SIGCONT)
        wait_until(lambda: succeeds(token), 60, "the call finds the member that knows its token")


def answers_without_token(client):
    try:
        client.range(b"k", timeout=1)
    except rpc.Failure as failure:
        return "user name is empty" in failure.text
    return False


def get(sides, path):  # noqa: F811
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://{sides.cluster.endpoints}{path}", timeout=20) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def test_probes_fail_and_calls_wait_while_etcd_is_down(sides):  # noqa: F811
    sides.start().start_etcd()
    sides.migrate("--from", sides.url)
    assert get(sides, "/readyz")[0] == 200
    sides.stop_etcd()
    wait_until(lambda: get(sides, "/readyz")[0] == 503, 60, "the member is not ready")
    assert "pass calls on to etcd" in get(sides, "/readyz")[1] and json.loads(get(sides, "/health")[1])["health"] == "false"
    assert get(sides, "/livez")[0] == get(sides, "/health?serializable=true")[0] == 200
    assert "pass calls on to etcd" in " ".join(sides.decree("diagnose", status=None).stdout.split())
    assert f"cannot pass calls on to {sides.url}" in " ".join(sides.migrate("--status").split())
    with concurrent.futures.ThreadPoolExecutor() as pool:
        patient = pool.submit(rpc.Client(sides.cluster.endpoints).put, b"patient", b"", 120)
        with pytest.raises(rpc.Failure, match="^UNAVAILABLE: there is no connection available$"):
            sides.client.put(b"hasty", b"", timeout=None)
        sides.start_etcd()
        patient.result()
    assert [pair.key for pair in sides.client.range(b"a", b"z").kvs] == [b"patient"]
    wait_until(lambda: get(sides, "/readyz")[0] == 200, 60, "the member is ready again")


class Cutter:
    """A proxy before etcd. It passes a request with `word` on, and cuts that connection instead of passing the answer back."""

    def __init__(self, address):
        self.target, self.word = ("127.0.0.1", int(address.split(":")[1])), None
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.may_cut = threading.Event()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                near, far, is_doomed = self.listener.accept()[0], socket.create_connection(self.target), threading.Event()
                threading.Thread(target=self.pass_requests, args=(near, far, is_doomed), daemon=True).start()
                threading.Thread(target=self.pass_answers, args=(near, far, is_doomed), daemon=True).start()

    def pass_requests(self, near, far, is_doomed):
        with contextlib.suppress(OSError):
            while data := near.recv(1 << 16):
                if self.word and self.word in data:
                    self.word = None
                    is_doomed.set()
                far.sendall(data)
                if is_doomed.is_set():
                    self.may_cut.wait(60)
                    near.shutdown(socket.SHUT_RDWR)
        with contextlib.suppress(OSError):
            far.shutdown(socket.SHUT_RDWR)

    def pass_answers(self, near, far, is_doomed):
        with contextlib.suppress(OSError):
            while (data := far.recv(1 << 16)) and not is_doomed.is_set():
                near.sendall(data)


def test_a_lost_answer_repeats_a_read_and_a_new_watch_but_never_a_write(sides):  # noqa: F811
    sides.start().start_etcd()
    cutter = Cutter(sides.address)
    with cutter.listener, concurrent.futures.ThreadPoolExecutor() as pool:
        sides.migrate("--from", cutter.url)
        # Make one call before the cut. etcd 3.4 refuses decree's first attempt, from which decree learns how to authenticate
        # there.
        sides.client.put(b"first", b"")
        cutter.word = b"written"
        writing = pool.submit(sides.client.put, b"written", b"once")
        wait_until(lambda: sides.etcd_client.range(b"written").count == 1, 60, "etcd has applied the write")
        cutter.may_cut.set()
        with pytest.raises(rpc.Failure, match="^UNAVAILABLE"):
            writing.result()
        cutter.word = b"written"
        assert sides.client.range(b"written").kvs[0].version == 1 and cutter.word is None
        cutter.word = b"written"
        with sides.client.connect() as channel:
            answers = open_watch(channel, b"written", 1)
            assert next(answers).created and cutter.word is None
            assert [event.kv.value for event in next(answers).events] == [b"once"]
