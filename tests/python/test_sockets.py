# SPDX-License-Identifier: MIT
"""test_sockets.py -- members over TCP: processes that are killed, and TLS."""
import contextlib
import os
import subprocess
import sys

import pytest

import decree
from bed import NAMES, QUICK, SOURCE, WAIT
from ports import free_ports


def new_cluster(names):
    return [f"{name}=127.0.0.1:{port}" for name, port in zip(names, free_ports(len(names)))]


def test_the_example_survives_kills(tmp_path):
    def start(name):
        process = stack.enter_context(subprocess.Popen([sys.executable, "-S", f"{SOURCE}/examples/counter.py", name, cluster],
                                                       cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        stack.callback(process.kill)
        return process

    def ask(process, line):
        print(line, file=process.stdin, flush=True)
        return process.stdout.readline().strip()

    def kill(*processes):
        for process in processes:
            process.kill()
            process.wait()

    cluster = ",".join(new_cluster(NAMES))
    with contextlib.ExitStack() as stack:
        a, b, c = map(start, NAMES)
        assert [ask(a, "1"), ask(b, "x"), ask(c, "2")] == ["1", "b'x' is not a number", "3"]
        kill(a)
        assert ask(b, "4") == "7"
        kill(b, c)
        a, c = start("a"), start("c")
        assert [ask(a, ""), ask(c, "1")] == ["7", "8"]
        a.stdin.close()
        assert a.wait(WAIT) == 0


def test_a_member_joins_over_tls(tmp_path):
    key, certificate = tmp_path / "key.pem", tmp_path / "cert.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=member", "-keyout", key,
                    "-out", certificate, "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
    cluster = new_cluster("ab")

    def start(name, key_file=key, **options):
        tls = decree.TLS(cert_file=certificate, key_file=key_file, ca_file=certificate, allowed_common_names=["other", "member"])
        return decree.Log(name=name, data_dir=tmp_path / name, tls=tls, **QUICK, **options)

    with pytest.raises(decree.Error, match="missing.pem"):
        start("a", tmp_path / "missing.pem", cluster=cluster[:1])
    with start("a", cluster=cluster[:1]) as a:
        added = a.change(decree.Change.add(cluster[1]))
        with start("b", cluster=cluster, join=True) as b:
            b.append(b"secret", timeout=WAIT)
            assert next(a.follow(timeout=WAIT)) == decree.Item(1, added, None, (b"secret",))
            assert [f"{member.name}={member.address}" for member in a.members()] == cluster


class Total:
    def __init__(self):
        self.value = 0

    def add(self, amount):
        self.value += amount
        return self.value


def test_the_commands_reach_a_member_and_its_exports_found_clusters(tmp_path):
    with decree.Replicated(Total(), data_dir=tmp_path / "old", **QUICK) as old:
        old.add(5)
        decree.Dict(old, "jobs")["mail"] = "new"
        old.node.export(tmp_path / "first")
        old.add(2)
        subprocess.run([os.environ["DECREE"], "snapshot", "save", tmp_path / "second", "--data", tmp_path / "old"], check=True)
        (tmp_path / "notes").write_text("mine")
        with pytest.raises(decree.RefusedError, match="is not replaced"):
            old.node.export(tmp_path / "notes")
    for file, value in (("first", 5), ("second", 7)):
        cluster = new_cluster("ab")
        for added in (1, 2):  # The second start ignores the file.
            with contextlib.ExitStack() as stack:
                a, b = (stack.enter_context(decree.Replicated(Total(), name=name, cluster=cluster, found_from=tmp_path / file,
                                                              data_dir=tmp_path / (file + name), **QUICK)) for name in "ab")
                assert a.add(1) == b.value == value + added and decree.Dict(b, "jobs")["mail"] == "new"


class Names:
    def __init__(self):
        self.names = []


@pytest.mark.parametrize("founders", ["a", "abc"])
def test_an_export_of_another_class_founds_nothing(founders, tmp_path, caplog):
    for target in (Names(), Total()):
        with decree.Replicated(target, data_dir=tmp_path / f"old-{type(target).__name__}", **QUICK) as old:
            decree.Dict(old, "about")["class"] = type(target).__name__
            old.node.export(tmp_path / type(target).__name__)
    options = {"cluster": new_cluster(founders), **QUICK}
    with pytest.raises(decree.VersionError, match="Names.*founds no cluster.*names.*value"):
        decree.Replicated(Total(), name="a", data_dir=tmp_path / "a", found_from=tmp_path / "Names", **options)
    assert os.listdir(tmp_path / "a") == ["lock"] and "the node stops" not in caplog.text
    with contextlib.ExitStack() as stack:
        a, *_ = (stack.enter_context(decree.Replicated(Total(), name=name, data_dir=tmp_path / name,
                                                       found_from=tmp_path / "Total", **options)) for name in founders)
        assert a.add(1) == 1 and decree.Dict(a, "about")["class"] == "Total"


@pytest.mark.parametrize("lead", ["first", "last"])
def test_the_commands_reach_a_member_of_any_preference(lead, tmp_path):
    with decree.Replicated(Total(), data_dir=tmp_path, lead=lead, **QUICK) as total:
        total.add(1)
        assert "n1" in subprocess.check_output([os.environ["DECREE"], "member", "status", "--data", tmp_path], text=True)


def test_a_founded_cluster_grows_on_a_hub_and_is_recovered(tmp_path):
    with decree.Replicated(Total(), data_dir=tmp_path / "old", **QUICK) as old:
        old.add(5)
        old.node.export(tmp_path / "backup")
    options = {"cluster": ["a"], "found_from": tmp_path / "backup", **QUICK}
    with decree.Hub() as hub:
        a = decree.Replicated(Total(), name="a", hub=hub, data_dir=tmp_path / "a", **options)
        added = a.node.change(decree.Change.add("b"))
        assert decree.Replicated(Total(), name="b", hub=hub, data_dir=tmp_path / "b", join_as=added, **options).add(1) == 6
        assert a.add(1) == 7
    decree.recover(tmp_path / "a")
    with decree.Replicated(Total(), name="a", data_dir=tmp_path / "a", **options) as a:
        assert a.add(1) == 8


def test_a_broadcast_is_not_exported(tmp_path):
    with decree.Broadcast(lambda origin, message: None, data_dir=tmp_path / "data", **QUICK) as broadcast:
        with pytest.raises(decree.RefusedError, match="broadcast"):
            broadcast.export(tmp_path / "backup")
