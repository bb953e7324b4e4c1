# SPDX-License-Identifier: MIT
"""test_cert.py -- decree cert: its files, as OpenSSL's own program judges them, and its printed commands, as a shell runs them.

The printed commands have fixed ports, so these tests run in sandbox.py.
"""
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from cryptography import x509

from nodes import DECREE
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def start():
    """Runs the printed commands that start members, and returns their logs."""
    processes, logs = [], []

    def run(printed):
        for line in re.findall(r"^  (.* serve .*)", printed, re.MULTILINE):
            logs.append(Path(f"{len(logs)}.log").absolute())
            with open(logs[-1], "w") as log:
                processes.append(subprocess.Popen(["sh", "-c", "exec " + line], stdout=log, stderr=log))
        wait_until(lambda: all(re.search("^ready", log.read_text(), re.MULTILINE) for log in logs), 60, "the members are ready")
        return logs

    yield run
    for process, log in zip(processes, logs):
        process.kill()
        process.wait()
        print(log.read_text())


def decree(*words):
    return subprocess.run([DECREE, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)


def cert(*words, status=0):
    result = decree("cert", *words)
    assert result.returncode == status, result.stdout
    return result.stdout


def verifies(path, ca, *options):
    return subprocess.run(["openssl", "verify", "-trusted", ca, *options, path], capture_output=True).returncode == 0


def load(path):
    return x509.load_pem_x509_certificate(Path(path).read_bytes())


def hosts(path):
    return [str(name.value) for name in load(path).extensions.get_extension_for_class(x509.SubjectAlternativeName).value]


def lasts_days(path, days):
    def is_valid_after(seconds):
        return subprocess.run(["openssl", "x509", "-in", path, "-checkend", str(seconds)], capture_output=True,
                              env=dict(os.environ, SSL_CERT_FILE=os.devnull)).returncode == 0  # The system's CAs load slowly.

    return is_valid_after(days * 86400 - 600) and not is_valid_after(days * 86400 + 600)


def all_files():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


def test_the_printed_commands_work(start):
    printed = cert("init", "n1=127.0.0.1", "n2=127.0.0.1:2381,n3=localhost", "--dir", "our $certs'/")
    assert len(start(printed)) == 3
    for text in printed, cert("client", "alice@example.com", "--dir", "our $certs'"):
        script = " && ".join(re.findall(r"^  (.* greeting .*)", text, re.MULTILINE))
        wait_until(lambda: subprocess.run(["sh", "-c", script], stdout=subprocess.PIPE).stdout == b"OK\ngreeting\nhello\n",
                   60, script)
    assert "choose a key that the user's roles permit" in text


def test_each_certificate_has_one_use_and_keys_are_private():
    assert "'n1=db.test:2380,n2=https://[fd00::2]:7002'" in cert("init", "n1=db.test,n2=https://[fd00::2]:7002")
    uses = {(name, ca, side) for name in ("n1/server", "n1/peer", "root/client") for ca in ("ca", "peer-ca")
            for side in ("server", "client")
            if verifies(f"certs/{name}.pem", f"certs/n2/{ca}.pem", "-x509_strict", "-purpose", "ssl" + side)}
    assert uses == {("n1/server", "ca", "server"), ("root/client", "ca", "client"),
                    ("n1/peer", "peer-ca", "server"), ("n1/peer", "peer-ca", "client")}
    assert hosts("certs/n1/server.pem") == ["db.test", "localhost", "127.0.0.1", "::1"]
    assert hosts("certs/n2/peer.pem") == ["fd00::2"]
    assert [path.stat().st_mode & 0o777 for path, data in all_files().items() if b"PRIVATE" in data] == [0o600] * 6


def test_mistakes_change_nothing():
    cert("init", "n1=127.0.0.1")
    os.symlink("..", "certs/link")
    before = all_files()
    for line, status, words in [
        ("init", 1, "has CAs already"), ("init --dir certs/n1", 1, "ca.pem exists"), ("init n1", 64, "NAME=HOST"),
        ("init a=h A=i", 64, "twice"), ("init a=h:1 b=h:1", 64, "twice"), ("init root=h", 64, "first client"),
        ("init a=", 64, "neither"), ("init a=h:0", 64, "port"), ("init a=0.0.0.0", 64, "only for listening"),
        ("init " + ",".join(f"n{i}=h" for i in range(32)), 64, "at most 31"),
        ("client ../x", 64, "no valid name"), ("client ..", 64, "no valid name"), ("client ca.pem", 64, "no valid name"),
        ("client " + "x" * 64, 64, "63"), ("client link", 1, "exists already"), ("client N1", 1, "member n1 exists"),
        ("client root", 1, "--renew"), ("client n1 --renew", 1, "not a client"), ("client bob --renew", 1, "no certificate"),
        ("client bob --days 0", 64, "--days"), ("client bob --dir none", 1, "decree cert init"), ("client a b", 64, "one NAME"),
        ("member n2", 64, "HOST is missing"), ("member n2 10.0.0.256", 64, "neither"), ("revoke ROOT", 1, "no certificate"),
        ("rotate", 64, "first trust"), ("rotate reissue", 1, "rotate trust"), ("rotate drop", 1, "rotate trust"),
    ]:
        assert words in cert(*line.split(), status=status), line
    assert "is a member's folder" in decree("get", "a", "--certs", "certs/n1").stdout
    assert "is the folder of the CAs" in decree("get", "a", "--certs", "certs").stdout
    assert "is a client's folder" in decree("serve", "--certs", "certs/root").stdout
    assert all_files() == before


def test_renewal_keeps_hosts_and_lifetime_even_if_the_folder_was_moved():
    cert("init")
    cert("member", "n1", "10.0.0.1", "*.db.test,::2", "--days", "7")
    os.rename("certs/n1", "moved")
    cert("member", "n1", "--renew")
    assert hosts("certs/n1/peer.pem") == ["10.0.0.1", "*.db.test", "::2"] and lasts_days("certs/n1/server.pem", 7)
    assert Path("moved/peer-key.pem").read_text() != Path("certs/n1/peer-key.pem").read_text()
    cert("member", "n1=other.test", "--renew", "--days", "9")
    assert hosts("certs/n1/peer.pem") == ["other.test"] and lasts_days("certs/n1/peer.pem", 9)


def test_a_certificate_without_a_user_stays_so_and_can_be_revoked():
    cert("init")
    for line in "client web --no-user", "client web --renew", "rotate trust", "rotate reissue", "rotate drop":
        cert(*line.split())
        assert load("certs/web/client.pem").subject.rfc4514_string() == "OU=web,O=decree"
        assert verifies("certs/web/client.pem", "certs/ca.pem", "-crl_check", "-CRLfile", "certs/root/crl.pem")
    cert("revoke", "web")
    assert not verifies("certs/web/client.pem", "certs/ca.pem", "-crl_check", "-CRLfile", "certs/root/crl.pem")


def test_commands_at_the_same_time_lose_no_record():
    cert("init")
    processes = [subprocess.Popen([DECREE, "cert", "client", f"c{i}"]) for i in range(5)]
    assert [process.wait() for process in processes] == [0] * 5
    assert Path("certs/issued.pem").read_text().count("-BEGIN") == 6


def test_neighbouring_stages_work_together_and_none_is_skipped():
    cert("init", "n1=db.test", "--days", "7")
    for stage, early in ("trust", "drop"), ("reissue", "trust"), ("drop", "reissue"):
        shutil.copytree("certs/n1", stage)
        cert("rotate", stage)
        cert("rotate", early, status=1)
        assert verifies(f"{stage}/peer.pem", "certs/n1/peer-ca.pem") and verifies("certs/n1/peer.pem", f"{stage}/peer-ca.pem")
        assert verifies(f"{stage}/server.pem", "certs/ca.pem") and verifies("certs/root/client.pem", f"{stage}/ca.pem")
        if stage != "drop":
            shutil.copytree(stage, "certs/n1", dirs_exist_ok=True)  # as if this stage of the rotation was interrupted
            assert f"rotate {stage}" in cert("rotate", "reissue" if stage == "trust" else "drop", status=1)
            cert("rotate", stage)
    assert not verifies("trust/peer.pem", "certs/n1/peer-ca.pem")
    assert hosts("certs/n1/peer.pem") == ["db.test"] and lasts_days("certs/root/client.pem", 7)


def test_a_running_member_follows_revocation_and_rotation(start):
    def wait_for_answer(folder, words):
        wait_until(lambda: words in decree("put", "a", "b", "--certs", folder).stdout, 60, f"{folder}: {words}")

    start(cert("init", "n1=127.0.0.1"))
    cert("client", "alice")
    shutil.copytree("certs/alice", "first")
    cert("client", "alice", "--renew")
    wait_for_answer("first", "OK")
    cert("revoke", "alice")
    wait_for_answer("first", "is revoked")
    wait_for_answer("certs/alice", "is revoked")
    assert "is revoked" in cert("client", "alice", "--renew", status=1)
    for stage in "trust", "reissue", "drop":
        cert("rotate", stage)
    shutil.copy("certs/ca.pem", "certs/alice")
    wait_for_answer("certs/alice", "does not trust the CA")
    wait_for_answer("certs/root", "OK")
    cert("client", "alice")
    wait_for_answer("certs/alice", "OK")


def test_diagnose_names_who_still_uses_an_old_ca(start):
    def told():
        done = decree("diagnose", "--json", "--certs", "certs/root", "--endpoints", "127.0.0.1:2379,127.0.0.2:2379")
        texts = [each["text"] for each in json.loads(done.stdout)["findings"] if each["kind"] == "old_ca"]
        return {re.sub(r' CA "[^"]*"| differs .*| \S+ \S+ ago', "", text) for text in texts}

    def wait_for(*texts):
        wait_until(lambda: (now := told(), print(now))[0] == set(texts), 60, str(texts))

    def of_member(name):
        return [f"The certificate that {name} uses for its {side} is from the old." for side in ("clients", "peers")]

    def of_client(name, state):
        return f'The client "{name}" at 127.0.0.1 {state} with a certificate of the old.'

    printed = cert("init", "n1=127.0.0.1", "n2=127.0.0.2")
    shutil.copytree("certs/n2", "far")
    start(printed.replace("certs/n2", "far"))
    for name in "watcher", "job":
        cert("client", name)
    shutil.copytree("certs/job", "old-job")
    assert decree("put", "a", "b", "--certs", "certs/root").returncode == 0
    with subprocess.Popen([DECREE, "watch", "a", "--rev=1", "--certs", "certs/watcher"], stdout=subprocess.PIPE) as watcher:
        try:
            assert watcher.stdout.readline() == b"PUT\n"
            wait_for()
            cert("rotate", "trust")
            connected = of_client("watcher", "is connected")
            wait_for("The newest CA in --trusted-ca-file", "The newest CA in --peer-trusted-ca-file", *of_member("n1"), connected,
                     of_client("root", "is connected"))
            shutil.copytree("certs/n2", "far", dirs_exist_ok=True)
            wait_for(*of_member("n1"), *of_member("n2"), connected, of_client("root", "is connected"))
            shutil.copy("certs/job/ca.pem", "old-job")
            cert("rotate", "reissue")
            assert decree("get", "a", "--certs", "old-job").returncode == 0
            wait_for(*of_member("n2"), connected, of_client("job", "connected"))
        finally:
            watcher.kill()
    shutil.copytree("certs/n2", "far", dirs_exist_ok=True)
    assert decree("get", "a", "--certs", "certs/job").returncode == 0
    wait_for()
