# SPDX-License-Identifier: MIT
"""Clients of gRPC and of the JSON gateway with the same methods, so that a row is written once for both.

A method has a short name such as KV/Range, and its request is given as the fields of src/proto/. The large answers of timed calls
are not decoded. They must have a least size instead, so that an empty answer cannot pass as a fast one.
"""
import contextlib
import functools
import http.client
import json
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from harness.workspace import Failure

GRPC, JSON = "gRPC", "JSON"
PROTO = Path(__file__).resolve().parents[2] / "src" / "proto"
CALLS_UNDER_WAY, TIMEOUT_S = 100, 90
JSON_PATHS = {
    "KV/Range": "kv/range", "KV/Put": "kv/put", "KV/DeleteRange": "kv/deleterange", "KV/Txn": "kv/txn", "Watch/Watch": "watch",
    "Lease/LeaseGrant": "lease/grant", "Lease/LeaseRevoke": "lease/revoke", "Lease/LeaseKeepAlive": "lease/keepalive",
    "Lease/LeaseTimeToLive": "lease/timetolive", "Lease/LeaseLeases": "lease/leases", "Cluster/MemberList": "cluster/member/list",
    "Maintenance/Status": "maintenance/status", "Maintenance/Snapshot": "maintenance/snapshot", "Auth/UserList": "auth/user/list",
    "Auth/RoleGet": "auth/role/get", "Lock/Lock": "lock/lock", "Lock/Unlock": "lock/unlock", "Register/Get": "register/get",
    "Election/Campaign": "election/campaign", "Election/Proclaim": "election/proclaim", "Election/Observe": "election/observe",
    "Election/Resign": "election/resign", "Election/Leader": "election/leader",
}
Work = Callable[[], object]
Fields = dict[str, Any]


class Method(NamedTuple):
    path: str
    request: Any
    answer: Any


@functools.cache
def methods() -> dict[str, Method]:
    from google.protobuf import descriptor_pb2, message_factory  # type: ignore[import]
    with tempfile.NamedTemporaryFile() as file:
        subprocess.run(["protoc", f"--proto_path={PROTO}", "--include_imports", f"--descriptor_set_out={file.name}", "rpc.proto",
                        "lock.proto", "election.proto", "register.proto"], check=True)
        files = descriptor_pb2.FileDescriptorSet.FromString(file.read()).file
    types = message_factory.GetMessages(list(files))
    return {f"{service.name}/{method.name}": Method(f"/{each.package}.{service.name}/{method.name}", types[method.input_type[1:]],
                                                    types[method.output_type[1:]])
            for each in files for service in each.service for method in service.method}


def under(prefix: bytes) -> Fields:
    """Returns the range of all keys with this prefix."""
    return {"key": prefix, "range_end": prefix[:-1] + bytes([prefix[-1] + 1])}


def expect(what: str, found: int, least: int) -> None:
    if found < least:
        raise Failure(f"{what}: {found:,} instead of at least {least:,}")


class Client:
    def encode(self, method: str, fields: Fields) -> bytes:
        raise NotImplementedError

    def decode(self, method: str, answer: bytes) -> Any:
        raise NotImplementedError

    def send(self, method: str, request: bytes) -> bytes:
        raise NotImplementedError

    def stream(self, method: str, **fields: Any) -> contextlib.AbstractContextManager[Iterator[bytes]]:
        """Sends one request, and yields the stream of its answers."""
        raise NotImplementedError

    def count_events(self, answer: bytes) -> int:
        return len(self.decode("Watch/Watch", answer).events)

    def ask(self, method: str, **fields: Any) -> Any:
        return self.decode(method, self.send(method, self.encode(method, fields)))

    def count(self, prefix: bytes) -> int:
        return int(self.ask("KV/Range", **under(prefix), count_only=True).count)

    def work(self, method: str, least_bytes: int = 0, **fields: Any) -> Work:
        request = self.encode(method, fields)
        return lambda: expect(f"bytes from {method}", len(self.send(method, request)), least_bytes)


@contextlib.contextmanager
def failing_as(method: str) -> Iterator[None]:
    import grpc
    try:
        yield
    except grpc.RpcError as error:
        raise Failure(f"{method}: {error.details()}") from None
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{method}: {error!r}") from None


class Grpc(Client):
    def __init__(self, channel: Any, token: str = "") -> None:
        self.channel = channel
        self.options = {"timeout": TIMEOUT_S, "metadata": [("token", token)] if token else []}

    def encode(self, method: str, fields: Fields) -> bytes:
        return bytes(methods()[method].request(**fields).SerializeToString())

    def decode(self, method: str, answer: bytes) -> Any:
        return methods()[method].answer.FromString(answer)

    def send(self, method: str, request: bytes) -> bytes:
        with failing_as(method):
            return bytes(self.channel.unary_unary(methods()[method].path)(request, **self.options))

    def begin(self, method: str, fields: Fields) -> Any:
        """Begins a call, and returns its future."""
        return self.channel.unary_unary(methods()[method].path).future(self.encode(method, fields), **self.options)

    def ask_all(self, method: str, requests: Sequence[Fields]) -> None:
        with failing_as(method):
            for first in range(0, len(requests), CALLS_UNDER_WAY):
                for future in [self.begin(method, fields) for fields in requests[first:first + CALLS_UNDER_WAY]]:
                    future.result()

    @contextlib.contextmanager
    def stream(self, method: str, **fields: Any) -> Iterator[Iterator[bytes]]:
        answers = self.channel.unary_stream(methods()[method].path)(self.encode(method, fields), **self.options)
        try:
            with failing_as(method):
                yield answers
        finally:
            answers.cancel()


class Gateway(Client):
    def __init__(self, endpoint: str, token: str = "") -> None:
        self.endpoint, self.headers = endpoint, {"Authorization": token} if token else {}
        self.connection = http.client.HTTPConnection(endpoint, timeout=TIMEOUT_S)

    def close(self) -> None:
        self.connection.close()

    def encode(self, method: str, fields: Fields) -> bytes:
        from google.protobuf import json_format
        request = methods()[method].request(**fields)
        return json.dumps(json_format.MessageToDict(request, preserving_proto_field_name=True)).encode()

    def decode(self, method: str, answer: bytes) -> Any:
        from google.protobuf import json_format
        fields = json.loads(answer)
        return json_format.ParseDict(fields.get("result", fields), methods()[method].answer(), ignore_unknown_fields=True)

    def count_events(self, answer: bytes) -> int:
        return answer.count(b'"kv"')

    def post(self, connection: http.client.HTTPConnection, method: str, request: bytes) -> http.client.HTTPResponse:
        connection.request("POST", f"/v3/{JSON_PATHS[method]}", request, self.headers)
        if (answer := connection.getresponse()).status != 200:
            raise Failure(f"{method}: status {answer.status}, {answer.read()[:300]!r}")
        return answer

    def send(self, method: str, request: bytes) -> bytes:
        with failing_as(method):
            return self.post(self.connection, method, request).read()

    @contextlib.contextmanager
    def stream(self, method: str, **fields: Any) -> Iterator[Iterator[bytes]]:
        with contextlib.closing(http.client.HTTPConnection(self.endpoint, timeout=TIMEOUT_S)) as connection, failing_as(method):
            with self.post(connection, method, self.encode(method, fields)) as answer:
                yield iter(answer.readline, b"")
