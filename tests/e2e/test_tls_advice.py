# SPDX-License-Identifier: MIT
"""test_tls_advice.py -- the warnings and printed commands that keep an operator from losing TLS."""
import re

import pytest

from nodes import DECREE
from tls_clients import logged, run
from wait import wait_until

READY = "ready to serve client requests"


def decree(cluster, line):
    done = run(DECREE, *line.split(), "--endpoints", cluster.nodes[0].endpoint, "--timeout", "30s",
               *getattr(cluster, "tls_flags", []))
    assert done.returncode == 0, done.stderr
    return done


def warnings(node, event):
    return re.findall(f"warn {event} (.*)", node.text_of_log())


def enable_auth(cluster):
    decree(cluster, "user add root:pw")
    assert not warnings(cluster.nodes[0], "auth_without_tls")
    decree(cluster, "auth enable")


def test_a_recovered_member_does_not_lose_tls_in_silence(make_cluster):
    cluster = make_cluster(1).with_tls().started()
    node = cluster.nodes[0]
    enable_auth(cluster)
    assert node.terminate() == 0 and not warnings(node, "auth_without_tls")
    assert re.search("(?s)--certs.*--cert-file.*decree serve", run(DECREE, "recover", "--data", node.data).stdout)
    node.certs = None
    cluster.start()
    logged(node, "auth_without_tls side=client,peer ")


@pytest.mark.parametrize("flags, sides", [([], "client,peer"), (["--peer-auto-tls"], "client")])
def test_authentication_without_tls_warns_once(make_cluster, flags, sides):
    cluster = make_cluster(1, flags).started()
    node = cluster.nodes[0]
    enable_auth(cluster)
    assert node.terminate() == 0
    assert [line.split()[0] for line in warnings(node, "auth_without_tls")] == [f"side={sides}"]
    assert not warnings(node, "certificate_unfit")


@pytest.mark.parametrize("has_tls", [True, False])
def test_advice_for_new_and_former_members(make_cluster, has_tls):
    limits = ("--max-txn-ops 9 --max-concurrent-streams 99 --max-user-requests 98 --max-header-bytes 9000 --max-headers 97 "
              "--request-read-ms 90000 --max-learners 3")
    cluster = make_cluster(1, limits.split())
    (cluster.with_tls() if has_tls else cluster).started()
    n2, n3, n4 = (cluster.spare().peer for _ in range(3))
    for text in (decree(cluster, f"member add n2={n2} --learner").stderr, decree(cluster, "member status").stdout):
        assert limits in text and "--audit-log" in text
        assert ("If it has none yet" in text) == has_tls
        assert ("decree cert member n2 127.0.0.1\n" in text.partition("decree serve")[0]) == has_tls
    added = decree(cluster, f"member add n3 --learner --peer-urls {'https' if has_tls else 'http'}://{n3}")
    assert ("decree cert member n3 127.0.0.1\n" in added.stderr) == has_tls and "cert" not in added.stdout
    assert ("decree cert revoke n2\n" in decree(cluster, "member remove n2").stderr) == has_tls
    assert ("decree cert revoke n1\n" in decree(cluster, f"member replace n1 n4={n4} --no-wait").stderr) == has_tls


def test_advice_has_no_name_that_cert_refuses(make_cluster):
    cluster = make_cluster(1).with_tls().started()
    added = decree(cluster, f"member add n2.pem={cluster.spare().peer} --learner")
    assert "decree cert member NAME 127.0.0.1\n" in added.stderr
    assert "decree cert revoke NAME\n" in decree(cluster, "member remove n2.pem").stderr


def test_advice_for_a_refused_member(make_cluster):
    cluster = make_cluster(3).with_tls()
    n1, _, n3 = cluster.nodes
    cluster.started()
    logged(n1, READY)
    n3.kill()
    cluster.ca.issue("peer", folder=n3.certs)
    cluster.start(n3)
    logged(n1, "link_tls_failed")
    wait_until(lambda: re.search("n3 does not answer.*link_tls_failed.*tls_refused", decree(cluster, "member status").stdout),
               60, "the status advises on n3")


def test_a_name_that_stays_is_not_revoked(make_cluster):
    cluster = make_cluster(2).with_tls().started()
    assert "revoke" not in decree(cluster, f"member replace n2 n2={cluster.spare().peer} --no-wait").stderr
    assert "decree cert revoke n2\n" in decree(cluster, "member set n1").stderr


@pytest.mark.parametrize("name, options, flags, words", [
    ("server", {"hosts": []}, [], "no subject alternative name"),
    ("server", {"hosts": ["db.example"]}, [], "db.example.*127.0.0.1"),
    ("server", {}, ["--advertise-client-urls=https://127.0.0.9:1,https://127.0.0.9:2"], "localhost.*127.0.0.9"),
    ("server", {"usage": ["client"]}, [], "clientAuth.*needs serverAuth"),
    ("peer", {"hosts": ["db.example"]}, [], "db.example.*127.0.0.1"),
    ("peer", {"usage": ["server"]}, [], "serverAuth.*needs clientAuth"),
    ("peer", {"usage": []}, ["--advertise-client-urls=https://0.0.0.0:1,http://127.0.0.9:1"], None),
])
def test_an_unfit_certificate_is_named(make_cluster, name, options, flags, words):
    cluster = make_cluster(1, flags).with_tls()
    node = cluster.nodes[0]
    pair = (cluster.peer_ca if name == "peer" else cluster.ca).issue(name, folder=node.certs, **options)
    cluster.start()
    logged(node, "ready name=")
    lines = warnings(node, "certificate_unfit")
    assert len(lines) == bool(words) and all(pair.cert in line and re.search(words, line) for line in lines)


def test_folders_of_decree_cert_fit(make_cluster, tmp_path):
    cluster = make_cluster(1, ["--certs", str(tmp_path / "made/n1")])
    run(DECREE, "cert", "init", cluster.spec, "--dir", tmp_path / "made")
    cluster.start()
    logged(cluster.nodes[0], "ready name=")
    assert not warnings(cluster.nodes[0], "certificate_unfit")
