# SPDX-License-Identifier: MIT
"""test_reloads.py -- a proxy is reloaded while calls are open: no write is made twice, and long commands go on."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import select
import signal
import socket
import socketserver
import subprocess
import threading

import grpc
import pytest

import rpc
from client_commands import Commands
from nodes import WITH_PARENT
from proxies import Proxy
from test_balancers import renewals
from test_migrate import sides  # noqa: F401, a fixture
from wait import wait_until

each_proxy = pytest.mark.parametrize("kind", ["haproxy-h2", "nginx-master"])

# Each method that must not be repeated, and a command that calls it.
WRITES = {
    "KV/Put": "put a b", "KV/DeleteRange": "del a", "KV/Txn": "txn", "KV/Compact": "compact 1",
    "Lease/LeaseGrant": "lease grant 60", "Lease/LeaseRevoke": "lease revoke 7",
    "Cluster/MemberAdd": "member add n2 --peer-urls http://127.0.0.1:1", "Cluster/MemberRemove": "member remove 7",
    "Cluster/MemberUpdate": "member update 7 --peer-urls http://127.0.0.1:1", "Cluster/MemberPromote": "member promote 7",
    "Members/Add": "member add n2=127.0.0.1:1", "Members/Settle": "member settle",
    "Register/Set": "register set a b", "Register/CompareAndSet": "register cas a 0 c", "Register/Delete": "register del a",
    "Auth/AuthEnable": "auth enable", "Auth/AuthDisable": "auth disable",
    "Auth/UserAdd": "user add u:p", "Auth/UserDelete": "user delete u", "Auth/UserGrantRole": "user grant-role u r",
    "Auth/UserRevokeRole": "user revoke-role u r", "Auth/UserChangePassword": "user passwd u --interactive=false",
    "Auth/RoleAdd": "role add r", "Auth/RoleDelete": "role delete r",
    "Auth/RoleGrantPermission": "role grant-permission r read a", "Auth/RoleRevokePermission": "role revoke-permission r a",
}
INPUTS = {"KV/Txn": b"\nput a b\n\n\n", "Auth/UserChangePassword": b"secret\n"}
# These commands ask again by design, because a second request changes nothing more; see test_balancers.py.
RESUMED = {"Maintenance/MoveLeader", "Members/Replace", "Members/Set"}


class Wire(socketserver.BaseRequestHandler):
    """Passes bytes between a proxy and a Holder, so that the connection can be cut without a frame."""

    def handle(self):
        self.server.sockets.append(self.request)
        with socket.create_connection(self.server.target) as inner, contextlib.suppress(OSError):
            others = {inner: self.request, self.request: inner}
            while data := (ready := select.select(others, [], [])[0][0]).recv(65536):
                others[ready].sendall(data)


class Holder(grpc.GenericRpcHandler):
    """A server that takes each write, and does not answer it before cut(). `answer` serves all other calls."""

    def __init__(self, answer):
        self.answer, self.writes, self.is_cut = answer, [], threading.Event()
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(2 * len(WRITES)), [self])
        self.wire = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Wire)
        self.wire.target, self.wire.sockets = ("127.0.0.1", self.server.add_insecure_port("127.0.0.1:0")), []
        self.wire.daemon_threads, self.endpoint = True, "%s:%d" % self.wire.server_address
        self.server.start()
        threading.Thread(target=self.wire.serve_forever, daemon=True).start()

    def service(self, details):
        def handle(request, context):
            if (name := details.method.rpartition(".")[2]) not in WRITES:
                return self.answer(details.method, request, context)
            self.writes.append(name)
            self.is_cut.wait()
            return b""
        return grpc.unary_unary_rpc_method_handler(handle)

    def cut(self):
        """Ends the open connections, as the death of a member does."""
        for each in list(self.wire.sockets):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
        self.is_cut.set()

    def close(self):
        self.cut()
        self.wire.shutdown()
        self.wire.server_close()
        self.server.stop(0)


def test_each_write_of_the_client_has_a_command_here():
    table = pathlib.Path(os.environ["DECREE_SOURCE"], "src", "client", "client_calls.c").read_text()
    names = {name.rpartition("/")[2] for name in re.findall(r'METHOD\("([^"]+)", \w+, ONCE\)', table)}
    assert names == {name.partition("/")[2] for name in {*WRITES, *RESUMED}}


@each_proxy
def test_no_command_repeats_its_write(single, kind):
    node = single.nodes[0]
    for line in "user add root:p", "role add root", "user grant-role root root":
        Commands("--endpoints", node.endpoint)(*line.split())
    with contextlib.ExitStack() as stack:
        channel = stack.enter_context(node.client.connect())
        holder = stack.enter_context(contextlib.closing(Holder(lambda path, request, _: channel.unary_unary(path)(request, 60))))
        single.founders = [holder.endpoint]
        program, commands = Commands("--endpoints", single.behind(kind)).line, {}
        for name, line in WRITES.items():
            command = commands[name] = stack.enter_context(subprocess.Popen(
                [*WITH_PARENT, *program, *line.split()], stdin=subprocess.PIPE, stderr=subprocess.PIPE))
            stack.callback(command.kill)
            command.stdin.write(INPUTS.get(name, b""))
            command.stdin.close()
            wait_until(lambda: name in holder.writes or command.poll() is not None, 60, f"{name} has arrived")
            assert command.poll() is None, (name, command.stderr.read())
        single.proxy.reload()
        holder.cut()
        assert {name: command.wait(60) for name, command in commands.items()} == dict.fromkeys(WRITES, 69)
        assert holder.writes == list(WRITES)


@each_proxy
def test_the_relay_of_a_move_repeats_no_write(sides, tmp_path, kind):  # noqa: F811
    def answer(path, _, context):
        if not path.endswith(("/MemberList", "/Range")):
            context.abort(grpc.StatusCode.UNAVAILABLE, "only probes and reads have an answer")
        return b""

    sides.start().start_etcd()
    sides.migrate("--from", sides.url)
    sides.stop_etcd()
    with contextlib.ExitStack() as stack:
        holder = stack.enter_context(contextlib.closing(Holder(answer)))
        proxy = stack.enter_context(contextlib.closing(
            Proxy(kind, tmp_path, [holder.endpoint], WITH_PARENT, int(sides.address.partition(":")[2]))))
        write = stack.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(sides.client.put, b"a", b"b", 60)
        wait_until(lambda: holder.writes, 60, "the write has arrived")
        proxy.reload()
        holder.cut()
        with pytest.raises(rpc.Failure, match="UNAVAILABLE"):
            write.result()
        assert holder.writes == ["KV/Put"]
        sides.client.range(b"a")


@each_proxy
@pytest.mark.parametrize("line", ["lock job --ttl=18", "elect job me"])
def test_a_lock_is_released_after_a_reload(single, kind, line):
    """The stream of renewals keeps the old connection open."""
    node = single.nodes[0]
    with Commands("--endpoints", single.behind(kind)).start(*line.split()) as command:
        command.expect("job/")
        wait_until(lambda: renewals(node), 60, "the lease is renewed", pause=0.3)
        single.proxy.reload()
        command.process.send_signal(signal.SIGTERM)
        assert command.wait() == 0
    assert node.client.range(b"job/", b"job0").count == 0


@each_proxy
def test_a_waiter_and_a_watch_go_on_after_a_reload(single, kind):
    client, decree = single.nodes[0].client, Commands("--endpoints", single.behind(kind))
    client.put(b"job/holder", b"first")
    with decree.start("watch", "job/holder", "--rev=1") as watch, decree.start("lock", "job", "echo", "locked") as waiter:
        watch.expect("first")
        wait_until(lambda: client.range(b"job/", b"job0").count == 2, 60, "the waiter stands in line")
        single.proxy.reload()
        client.delete(b"job/holder")
        watch.expect("DELETE")
        waiter.expect("locked")
        assert waiter.wait() == 0
    assert client.range(b"job/", b"job0").count == 0
