# SPDX-License-Identifier: MIT
"""test_arguments.py -- wrong arguments raise an exception that names them."""
import array
import copy
import math
from types import SimpleNamespace

import pytest

import decree
from bed import Counter
from decree import TLS, InvalidError


async def coroutine(command):
    pass


@pytest.mark.parametrize("options, kind, words", [
    (dict(name=b"a"), TypeError, "name must be a str"),
    (dict(name="a\0b"), InvalidError, "name must not contain a NUL"),
    (dict(name="a", cluster="b"), InvalidError, "'a' is not in the cluster 'b'"),
    (dict(cluster={"a", "b"}), TypeError, "ordered"),
    (dict(cluster=["a,b"]), InvalidError, "comma"),
    (dict(cluster={"a": ("127.0.0.1", 1)}), TypeError, "host:port"),
    (dict(cluster={"a": "127.0.0.1:0"}), InvalidError, "needs a data_dir"),
    (dict(data_dir="a\0b"), InvalidError, "NUL"),
    (dict(data_dir=""), InvalidError, "empty"),
    (dict(data_dir=__file__), OSError, "Not a directory"),
    (dict(vote_quorum=2**32 + 1), InvalidError, "vote_quorum must be from 1 to 31"),
    (dict(vote_quorum=2), decree.QuorumError, "unsafe"),
    (dict(keep_items=-1), InvalidError, "keep_items"),
    (dict(keep_items=1.5), TypeError, "keep_items"),
    (dict(keep_items=1, value_bytes_max=1), decree.TooLargeError, "value_bytes_max is too small"),
    (dict(heartbeat=math.nan), InvalidError, "heartbeat"),
    (dict(election_timeout=math.inf), InvalidError, "election_timeout"),
    (dict(join="false"), TypeError, "join"),
    (dict(join_as=33), InvalidError, "^join_as needs a hub; use join$"),
    (dict(hub=1234), TypeError, "hub"),
    (dict(logger="decree"), TypeError, "logger"),
    (dict(tls=TLS()), InvalidError, "tls needs"),
    (dict(tls=TLS(certs_dir="x", allowed_hostnames=[])), InvalidError, "allowed_hostnames must not be empty"),
])
def test_options(options, kind, words):
    with pytest.raises(kind, match=words):
        decree.Log(**options)


@pytest.mark.parametrize("machine, words", [
    (Counter, "not a class"),
    (len, "the method apply"),
    (SimpleNamespace(apply=coroutine), "without async"),
    (SimpleNamespace(apply=lambda slot, command: 0), "apply is called with 1"),
    (SimpleNamespace(apply=len, save=bytes), "both save and load"),
])
def test_machines(machine, words):
    with pytest.raises(TypeError, match=words):
        decree.Node(machine)


def test_a_node_with_a_folder_says_whether_it_has_a_digest(tmp_path):
    with pytest.raises(decree.InvalidError, match="pass digest.*without_digest=True"):
        decree.Node(Counter(), data_dir=tmp_path / "n1")
    assert not (tmp_path / "n1").exists()
    decree.Node(Counter(), data_dir=tmp_path / "n1", digest=Counter.save).close()


def test_calls(node):
    for call, kind, words in [
        (lambda: node.propose("1"), TypeError, "encode"),
        (lambda: node.propose(5), TypeError, "must be bytes"),
        (lambda: node.propose(b"1", timeout="5"), TypeError, "timeout"),
        (lambda: node.propose_async(bytes(3 << 20)), decree.TooLargeError, "larger"),
        (lambda: node.read(5), TypeError, "query"),
        (lambda: node.registers.get(b""), InvalidError, "length of key"),
        (lambda: node.registers.get(b"k", version=2**64 + 1), InvalidError, "version"),
        (lambda: node.change(decree.Change.remove(2**32 + 1)), InvalidError, "member"),
        (lambda: node.change(decree.Change.remove("x")), decree.RefusedError, "knows n1"),
        (lambda: node.change(decree.Change.remove("n1")), decree.RefusedError, "last voter"),
        (lambda: copy.copy(node), TypeError, "copied"),
    ]:
        with pytest.raises(kind, match=words):
            call()
    assert node.propose(b"1", timeout=math.inf) == 1


def test_all_kinds_of_bytes():
    class Boastful(bytes):
        def __len__(self):
            return 1 << 20

    with decree.Node(SimpleNamespace(apply=bytes)) as node:
        for command in (b"", b"a\0b", bytearray(b"x"), memoryview(b"abcd")[::2], array.array("i", [1, 2]), Boastful(b"x")):
            assert node.propose(command) == bytes(command)


def test_a_machine_serves_one_node(node):
    node.propose(b"1")
    for _ in ("while it is open", "after its close"):
        with pytest.raises(decree.MisuseError, match="needs a new one"):
            decree.Node(node.machine)
        node.close()


def test_a_failed_open_leaves_the_machine_usable(tmp_path):
    machine = Counter()
    with decree.Node(Counter(), data_dir=tmp_path, without_digest=True), pytest.raises(decree.LockedError, match=str(tmp_path)):
        decree.Node(machine, data_dir=bytes(tmp_path), without_digest=True)
    decree.Node(machine, data_dir=tmp_path, without_digest=True).close()


def test_a_hub_refuses_forgetful_and_foreign_members(on_hub):
    decree.Log(**on_hub).close()
    with pytest.raises(decree.IdentityError, match="needs a data_dir"):
        decree.Log(name="a", **on_hub)
    with pytest.raises(decree.IdentityError, match="another cluster"):
        decree.Log(name="b", cluster="a,b", hub=on_hub["hub"])
