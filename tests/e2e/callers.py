# SPDX-License-Identifier: MIT
"""callers.py -- calls any method of a member as one user, by gRPC or through the gateway.

    root = Caller(endpoint).enable()
    alice = root.user("alice", (READ, b"a", b"b"))      # with a role of the same name
    assert outcome(alice.send("KV/Put", key=b"a")) == DENIED
"""
import http.client
import json
import re
import signal

import grpc

import registers
import rpc
from wait import wait_until

SECONDS = 60
PASSWORD = "the password of all users"
READ, WRITE, BOTH = range(3)
OK = ("OK", "")
DENIED = ("PERMISSION_DENIED", "etcdserver: permission denied")
NO_USER = ("INVALID_ARGUMENT", "etcdserver: user name is empty")
BAD_TOKEN = ("UNAUTHENTICATED", "etcdserver: invalid auth token")
LOGIN_FAILED = ("INVALID_ARGUMENT", "etcdserver: authentication failed, invalid user ID or password")
ENDED = ("UNAVAILABLE", "decree: the rights of this stream have changed; open it again")

MODULES = [rpc.messages, rpc.locks, rpc.elections, registers.register, registers.paxoskv,
           *registers.load_messages("members", "reflection")]
METHODS = {f"{service.name}/{method.name}": (f"/{service.full_name}/{method.name}", getattr(module, method.input_type.name),
                                             getattr(module, method.output_type.name))
           for module in MODULES for service in module.DESCRIPTOR.services_by_name.values() for method in service.methods}


def bare(error):
    """Returns an error in the form that the services for locks and elections give it: the same text, but the code UNKNOWN."""
    return "UNKNOWN", error[1]


def outcome(call):
    """Returns the code and the text of a call's error, or OK if the call gives a response."""
    try:
        next(call)
        return OK
    except grpc.RpcError as error:
        return error.code().name, error.details()


def audit_lines(path):
    return [json.loads(line) for line in path.read_text(encoding="utf-8").split("\n")[:-1]]


class Caller:
    def __init__(self, endpoint, token=None, channel=None, header="token"):
        self.endpoint, self.token = endpoint, token
        self.channel = channel or grpc.insecure_channel(endpoint, options=[("grpc.use_local_subchannel_pool", 1)])
        self.metadata = [(header, token)] if token else []

    def stream(self, method, requests, timeout=SECONDS):
        """Begins a call. On the wire every method is a stream in both directions; requests are dictionaries."""
        path, request, response = METHODS[method]
        begin = self.channel.stream_stream(path, lambda fields: request(**fields).SerializeToString(), response.FromString)
        return begin(iter(requests), timeout=timeout, metadata=self.metadata, wait_for_ready=True)

    def send(self, method, timeout=SECONDS, **fields):
        return self.stream(method, [fields], timeout)

    def call(self, method, **fields):
        return next(self.send(method, **fields))

    def attempt(self, method, **fields):
        return outcome(self.send(method, **fields))

    def read(self):
        return self.attempt("KV/Range", key=b"k", serializable=True)

    def http(self, path, body=None):
        connection = http.client.HTTPConnection(self.endpoint, timeout=SECONDS)
        headers = {"Connection": "close", **({"Authorization": self.token} if self.token else {})}
        connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body), headers)
        return connection.getresponse()

    def metric(self, name):
        return int(re.search(rf"^{name} (\d+)$", self.http("/metrics").read().decode(), re.M)[1])

    def count(self, metric, method):
        service, name = method.split("/")
        lines = re.findall(rf"^grpc_server_{metric}_total(.*) (\d+)$", self.http("/metrics").read().decode(), re.M)
        return sum(int(number) for labels, number in lines if f'"{name}"' in labels and f'.{service}"' in labels)

    def deliver(self, method, metric="msg_received", requests=None, **fields):
        """Begins a call, and returns it as soon as the member's metrics show that it has arrived."""
        before = self.count(metric, method)
        call = self.stream(method, requests or [fields])
        wait_until(lambda: self.count(metric, method) > before, SECONDS, f"{method} arrives")
        return call

    def with_token(self, token, header="token"):
        return Caller(self.endpoint, token, self.channel, header)

    def login(self, name, password=PASSWORD):
        return self.with_token(self.with_token(None).call("Auth/Authenticate", name=name, password=password).token)

    def add_user(self, name, *permissions):
        self.call("Auth/UserAdd", name=name, password=PASSWORD)
        self.call("Auth/RoleAdd", name=name)
        self.call("Auth/UserGrantRole", user=name, role=name)
        for kind, key, end in permissions:
            self.call("Auth/RoleGrantPermission", name=name, perm=dict(permType=kind, key=key, range_end=end))

    def add_root(self, name, **fields):
        self.call("Auth/UserAdd", name=name, **fields)
        self.call("Auth/UserGrantRole", user=name, role="root")

    def user(self, name, *permissions):
        self.add_user(name, *permissions)
        return self.login(name)

    def enable(self):
        self.add_user("root")
        self.call("Auth/AuthEnable")
        return self.login("root")

    def enable_behind(self, node):
        """Switches authentication on while the node is frozen, and leaves it so. That works only before its peers miss it."""
        def is_on():
            node.signal(signal.SIGCONT)
            Caller(node.endpoint).attempt("Auth/AuthStatus")
            node.signal(signal.SIGSTOP)
            return "authentication is on now, but" in self.attempt("Auth/AuthEnable")[1]
        wait_until(is_on, SECONDS, "authentication is on without the node")

    def revoke(self, name):
        self.call("Auth/UserRevokeRole", name=name, role=name)

    def keys(self, key=b"\0", end=b"\0"):
        return [pair.key for pair in self.call("KV/Range", key=key, range_end=end).kvs]
