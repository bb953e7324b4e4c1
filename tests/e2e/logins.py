# SPDX-License-Identifier: MIT
"""logins.py -- calls any method of etcd's API by its name, with a token."""
import json
import re
import urllib.request

import grpc

import rpc
from rpc import messages

METHODS = {method.name: method for service in messages.DESCRIPTOR.services_by_name.values() for method in service.methods}
ROOT_PASSWORD = "the password of root"
INVALID_TOKEN = "UNAUTHENTICATED: etcdserver: invalid auth token"
LOGIN_FAILED = "INVALID_ARGUMENT: etcdserver: authentication failed, invalid user ID or password"


def outcome(future):
    """Returns "OK", or the code and the text."""
    return "OK" if future.code() == grpc.StatusCode.OK else f"{future.code().name}: {future.details()}"


def audit_lines(path):
    return [json.loads(line) for line in path.read_text(encoding="utf-8").split("\n")[:-1]]


class Port:
    def __init__(self, endpoint):
        self.endpoint = endpoint
        self.channel = rpc.Client(endpoint).connect()

    def begin(self, method_name, token=None, header="token", **fields):
        method = METHODS[method_name]
        path = f"/{method.containing_service.full_name}/{method.name}"
        request = getattr(messages, method.input_type.name)(**fields).SerializeToString()
        decode = getattr(messages, method.output_type.name).FromString
        options = dict(metadata=[(header, token)] if token else [], timeout=60)
        if method_name in ("Watch", "Snapshot"):
            return self.channel.unary_stream(path, response_deserializer=decode)(request, **options)
        return self.channel.unary_unary(path, response_deserializer=decode).future(request, **options)

    def call(self, *arguments, **fields):
        return self.begin(*arguments, **fields).result()

    def outcome(self, *arguments, **fields):
        return outcome(self.begin(*arguments, **fields))

    def read(self, token, **options):
        return self.outcome("Range", token, key=b"k", serializable=True, **options)

    def login(self, name="root", password=ROOT_PASSWORD):
        return self.call("Authenticate", name=name, password=password).token

    def add_root(self, name, token=None, **fields):
        self.call("UserAdd", token, name=name, **fields)
        self.call("UserGrantRole", token, user=name, role="root")

    def enable(self):
        self.add_root("root", password=ROOT_PASSWORD)
        self.call("AuthEnable")
        return self

    def metric(self, name):
        with urllib.request.urlopen(f"http://{self.endpoint}/metrics", timeout=60) as page:
            return int(re.search(rf"^{name} (\d+)$", page.read().decode(), re.M)[1])
