# SPDX-License-Identifier: MIT
"""test_etcd_names.py -- what collectors and scripts rely on under the names etcd and etcdctl: the log, flags and errors."""
import configparser
import json
import os
import re
import subprocess

import pytest

from nodes import DECREE, WITH_PARENT, free_ports
from wait import wait_until

SECONDS = 60

# All flags of etcdctl 3.7, by command.
GLOBAL_FLAGS = """auth-jwt-token cacert cert command-timeout debug dial-timeout discovery-srv discovery-srv-name endpoints hex
insecure-discovery insecure-skip-tls-verify insecure-transport keepalive-time keepalive-timeout key max-recv-bytes
max-request-bytes password user write-out"""
FLAGS = {
    "check perf": "load prefix auto-compact auto-defrag", "check datascale": "load prefix auto-compact auto-defrag",
    "compaction": "physical", "defrag": "cluster", "del": "prefix prev-kv from-key range", "elect": "listen",
    "endpoint hashkv": "cluster rev", "lease timetolive": "keys", "lease keep-alive": "once", "lock": "ttl",
    "get": "consistency order sort-by limit prefix from-key rev keys-only count-only print-value-only min-create-rev "
           "max-create-rev min-mod-rev max-mod-rev stream " + GLOBAL_FLAGS,
    "make-mirror": "prefix rev max-txn-ops dest-prefix no-dest-prefix dest-cert dest-key dest-cacert dest-insecure-transport "
                   "dest-user dest-password",
    "member add": "peer-urls learner", "member update": "peer-urls", "member list": "consistency",
    "put": "lease prev-kv ignore-value ignore-lease", "role grant-permission": "prefix from-key",
    "role revoke-permission": "prefix from-key", "txn": "interactive", "user add": "interactive new-user-password no-password",
    "user get": "detail", "user passwd": "interactive", "watch": "interactive prefix rev prev-kv progress-notify",
}


@pytest.fixture
def run(tmp_path):
    """Runs the program under a name."""
    for name in ("decree", "etcd", "etcdctl"):
        (tmp_path / name).symlink_to(DECREE)

    def run(name, *words, **variables):
        return subprocess.run([tmp_path / name, *words], input="nonsense\n", capture_output=True, text=True, timeout=SECONDS,
                              cwd=tmp_path, env=dict(os.environ, **variables), check=False)
    return run


def test_every_line_of_the_log_is_json_with_the_keys_of_etcd(run, tmp_path):
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    flags, log = ["--listen-client-urls", client, "--initial-advertise-peer-urls", peer, "--snapshot-count=1"], tmp_path / "log"
    with open(log, "wb") as file, subprocess.Popen([*WITH_PARENT, tmp_path / "etcd", *flags], cwd=tmp_path, stdout=file,
                                                   stderr=file) as member:
        try:
            wait_until(lambda: '"msg":"ready to serve client requests"' in log.read_text(), SECONDS, "it serves")
            second = run("etcd", *flags, "--data-dir=second")
        finally:
            member.terminate()
    assert "ready name=default " in log.read_text()
    assert "cannot listen" in second.stderr and "a decree serves there already" in second.stderr
    for line in map(json.loads, (log.read_text() + second.stdout + second.stderr).splitlines()):
        assert line["level"] and line["msg"] and line["event"] and line["time"]
        assert re.fullmatch(r"[-\d]{10}T[:\d]{8}\.\d{6}Z", line["ts"])


def test_a_wrong_cluster_is_reported_as_json(run):
    assert "--initial-cluster" in json.loads(run("etcd", "--initial-cluster", "nonsense").stderr)["msg"]


def test_all_flags_of_etcdctl_are_known(run):
    """Passes all flags, and then the unknown flag --last. The error names the first unknown flag, so it must name --last."""
    for command, flags in FLAGS.items():
        done = run("etcdctl", *command.split(), *(f"--{flag}=1" for flag in flags.split()), "--last")
        assert "--last" in done.stderr.splitlines()[0], (command, done.stderr)


@pytest.mark.parametrize("words", [
    "nothing", "--nothing", "lease nothing", "get", "get a --nothing", "get a --order up", "get a --cert c", "put a b --lease x",
    "lease grant", "member add", "role add", "txn", "get a --endpoints a:b", "snapshot restore", "snapshot status nothing",
    "snapshot restore a b", "snapshot restore nothing", "compaction x", "watch"])
def test_usage_errors_begin_with_the_word_of_etcdctl(run, words):
    done = run("etcdctl", *words.split())
    assert done.returncode != 0 and done.stderr.startswith("Error: ") and done.stderr.count("Error: ") == 1, done.stderr
    assert "Error: " not in run("decree", *words.split()).stderr


def test_the_newer_flags_of_etcdctl_work(run, make_cluster):
    node = make_cluster(1, ["--bcrypt-cost", "4"]).started().nodes[0]

    def etcdctl(words, **variables):
        return run("etcdctl", "--endpoints", node.endpoint, "--command-timeout=60s", *words.split(), **variables)

    assert json.loads(etcdctl("endpoint status -w json").stdout)[0]["Status"]["dbSizeInUse"] > 0
    for key in b"abca":  # revisions 2 to 5
        node.client.put(bytes([key]), b"v" * 100)
    for flag, keys in {"min-create-rev=3": "bc", "max-create-rev=3": "ab", "min-mod-rev=4": "ac", "max-mod-rev=3": "b"}.items():
        assert etcdctl(f"get a z --keys-only --{flag}").stdout.split() == list(keys)
    assert "Error: trying to send message larger than max" in etcdctl("put a 12345678 --max-request-bytes=8").stderr
    for words in ("get a", "watch a --rev 1"):
        assert "received message larger than max" in etcdctl(words, ETCDCTL_MAX_RECV_BYTES="100").stderr
    assert etcdctl("get a --max-recv-bytes=1000 --max-request-bytes=8").stdout == f"a\n{'v' * 100}\n"

    for words in ("user add root:secret", "auth enable"):
        assert etcdctl(words).returncode == 0
    token = etcdctl("auth token --user root:secret").stdout.strip()
    assert etcdctl(f"put a b --auth-jwt-token {token} --user root:wrong").stdout == "OK\n"
    assert etcdctl("put a b", ETCDCTL_AUTH_JWT_TOKEN=token).stdout == "OK\n"
    assert "invalid auth token" in etcdctl("put a b --auth-jwt-token wrong.1").stderr


def test_a_command_may_follow_the_flags_of_etcd(run, single, tmp_path):
    assert run("decree", "snapshot", "save", "file", "--endpoints", single.endpoints).returncode == 0
    done = run("decree", "--data-dir", "restored", "--name", "log", "snapshot", "restore", "file")
    assert done.returncode == 0 and (tmp_path / "restored").is_dir(), done.stderr
    assert "a command comes first" in run("decree", "serve", "snapshot", "restore", "file").stderr


def test_the_drop_in_restarts_a_member_as_the_own_unit_does():
    def restart_rules(name):
        unit = configparser.ConfigParser(strict=False, interpolation=None)
        unit.read(os.path.join(os.environ["DECREE_SOURCE"], "packaging", name))
        return {(part, key): value for part in unit for key, value in unit[part].items()
                if key.startswith(("restart", "startlimit"))}

    assert restart_rules("etcd-drop-in.conf.in") == restart_rules("decree.service.in") != {}
