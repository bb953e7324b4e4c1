# SPDX-License-Identifier: MIT
"""test_peer_troubles.py -- `decree diagnose` names a member that runs twice, and the reason of a link that stays down."""
import re
import shutil
import subprocess

import pytest

from certificates import Authority
from load import Load
from nodes import DECREE
from test_hidden_troubles import findings, wait_for_warning
from test_transports import curl
from wait import wait_until

each_port = pytest.mark.parametrize("transport", ["tcp", "grpc"])


@each_port
def test_a_copied_machine_under_writes(make_cluster, transport):
    cluster = make_cluster(3, ["--transport", transport]).started()
    n1, n2, n3 = cluster.nodes
    copy = cluster.spare()
    cluster.nodes.remove(copy)
    n3.client.put(b"a", b"1")
    assert n3.terminate() == 0
    shutil.copytree(n3.data, copy.data)
    cluster.start(n3)
    cluster.wait_for_leader()
    n3.client.put(b"a", b"2", timeout=60)
    try:
        with Load(cluster) as load:
            before = n3.text_of_log().count("link_down")
            copy.serve("--name", "n3", "--cluster", cluster.spec, "--listen-peer-urls", f"http://{copy.peer}", *cluster.arguments)
            wait_for_warning(n1, "keeps logging peer_runs_twice about n3: two processes")
        load.check()
        assert n3.text_of_log().count("link_down") == before
        assert re.search(r"peer_runs_twice .* ignored_remote=127\.0\.0\.1:\d+", n1.text_of_log())
        wait_until(lambda: "no_leader" in copy.text_of_log(), 60, "the copy complains")
        assert "connected to n1, n2, but nothing comes back: another process may run as this member" in copy.text_of_log()
        advice = "another process may run as this member"
        found = wait_until(lambda: advice in (found := str(findings(copy, "--no-probe", "--only-endpoints"))) and found,
                           60, advice)
        assert "not known" not in found and "decree recover" not in found
        said = subprocess.run([DECREE, "diagnose", "--no-probe", "--timeout=30s", "--endpoints", copy.endpoint],
                              capture_output=True, text=True, timeout=90, check=False).stdout
        assert not re.search("no quorum|are cut|cut off", said)
        assert f"n3 at {copy.endpoint}: a second process" in said and re.search(r"^n3 +(voter|leader) +\d", said, re.M)
        n2.kill()
        cluster.wait_for_leader()
        n3.client.put(b"a", b"3", timeout=60)
    finally:
        copy.kill()


@each_port
def test_a_name_that_does_not_resolve(make_cluster, transport):
    cluster = make_cluster(3, ["--transport", transport])
    n1, _, n3 = cluster.nodes
    name = "x" * 64 + ".invalid"  # The label is too long, so the lookup fails without a question to any server.
    cluster.spec = cluster.spec.replace(n3.peer, f"{name}:{n3.peer_port}")
    cluster.start(n1)
    wait_until(lambda: "link_stays_down" in n1.text_of_log(), 60, "the log tells")
    wait_for_warning(n1, "n1 keeps logging link_stays_down about n3: the lookup of its name fails")
    assert "link_stays_down peer=2" not in n1.text_of_log(), "a member that is merely down has a finding of its own"
    status, body = curl(n1, "/version")
    assert status == 200 and body.startswith('{"etcdserver":"3.')


def test_a_certificate_of_another_ca(make_cluster, tmp_path):
    cluster = make_cluster(3).with_tls()
    n1, n2, n3 = cluster.nodes
    cluster.started()
    assert n3.terminate() == 0
    cluster.peer_ca = Authority(str(tmp_path), "peer-ca")
    cluster.certify(n3)
    cluster.start(n3)
    found = wait_for_warning(n1, "n1 keeps logging link_stays_down about n3", *cluster.tls_flags)
    assert any(re.search("link_stays_down about n3: .*certificate", each["text"]) for each in found)
    assert not any("not known" in each["advice"] for each in found)
