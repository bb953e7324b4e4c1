# SPDX-License-Identifier: MIT
"""test_rights.py -- rights in real clusters: registers, members that are cut off, and the gateway over TLS."""
import http.client
import json
import signal

from callers import BOTH, DENIED, ENDED, NO_USER, OK, PASSWORD, READ, SECONDS, WRITE, Caller, outcome
from certificates import Authority, client_context
from wait import wait_until

CHEAP = ["--bcrypt-cost", "4"]
PROPOSAL = dict(Id=dict(Key="k"), Bal=dict(N=1, ProposerId=9))


def test_registers_need_their_key_and_no_leader(make_cluster):
    cluster = make_cluster(3, [*CHEAP, "--election-ms", "60000", "--heartbeat-ms", "100"]).started(90)
    leader = cluster.wait_for_leader()
    root = Caller(next(node for node in cluster.nodes if node is not leader).endpoint).enable()
    alice = root.user("alice", (READ, b"r", b""), (WRITE, b"w", b""), (BOTH, b"b", b""))
    for key in (b"r", b"w", b"b"):
        root.call("Register/Set", key=key)
        for method, fields, permitted in [("Get", {}, b"rb"), ("History", {}, b"rb"), ("Set", {}, b"wb"), ("Compact", {}, b"wb"),
                                          ("Set", dict(version=2), b"b"), ("CompareAndSet", {}, b"b")]:
            assert alice.attempt(f"Register/{method}", key=key, **fields) == (OK if key in permitted else DENIED), (method, key)
    for node in cluster.nodes:
        Caller(node.endpoint, root.token).keys()
    leader.signal(signal.SIGSTOP)
    assert alice.attempt("Register/Set", key=b"b") == root.attempt("PaxosKV/Prepare", **PROPOSAL) == OK
    assert alice.attempt("Register/Set", key=b"r") == DENIED
    for node in cluster.nodes:
        if node.endpoint != root.endpoint:
            node.kill()
    assert root.attempt("Maintenance/Snapshot", wants_confirmation=True) == OK


def test_a_member_that_has_missed_the_switch_is_not_open(make_cluster):
    cluster = make_cluster(3, CHEAP).started()
    leader = cluster.wait_for_leader()
    late, other = (node for node in cluster.nodes if node is not leader)
    Caller(late.endpoint).add_user("root")
    Caller(late.endpoint).keys()
    assert late.terminate() == 0  # so that the user is on its disk
    cluster.start(late)
    cluster.wait_for_leader()
    Caller(leader.endpoint).enable_behind(late)
    late.kill()
    for node in (leader, other):
        node.signal(signal.SIGSTOP)
    cluster.start(late)
    nobody = Caller(late.endpoint)
    assert nobody.attempt("Maintenance/Status") == OK
    assert nobody.attempt("PaxosKV/Prepare", timeout=0.3, **PROPOSAL)[0] == "DEADLINE_EXCEEDED"
    calls = [nobody.deliver("Register/Set", key=b"k"), nobody.deliver("KV/Put", key=b"k"), nobody.deliver("Members/Settle")]
    for node in (leader, other):
        node.signal(signal.SIGCONT)
    for result in map(outcome, calls):
        assert result == NO_USER or result[0] == "UNAVAILABLE"
    assert Caller(leader.endpoint).login("root").attempt("Register/Get", key=b"k")[0] == "NOT_FOUND"


def test_without_users_an_acceptor_needs_no_other_member(make_cluster):
    cluster = make_cluster(3).started()
    Caller(cluster.nodes[0].endpoint).call("KV/Put", key=b"k")
    for node in cluster.nodes:
        assert node.terminate() == 0
    cluster.start(cluster.nodes[0])
    assert Caller(cluster.nodes[0].endpoint).attempt("PaxosKV/Prepare", **PROPOSAL) == OK


def test_a_public_member_list_opens_nothing_else(make_cluster):
    nobody = Caller(make_cluster(1, [*CHEAP, "--public-member-list"]).started().endpoints)
    nobody.enable()
    assert nobody.attempt("Cluster/MemberList") == nobody.attempt("Cluster/MemberList", linearizable=True) == OK
    assert nobody.attempt("Maintenance/Status") == nobody.attempt("Members/Status") == NO_USER


def test_all_members_refuse_a_put_that_a_revocation_has_overtaken(make_cluster):
    cluster = make_cluster(3, CHEAP).started()
    leader = cluster.wait_for_leader()
    others = [node for node in cluster.nodes if node is not leader]
    alice = Caller(leader.endpoint).enable().user("alice", (WRITE, b"k", b""))
    for node in others:
        node.kill()
    put = alice.deliver("KV/Put", key=b"k")
    leader.signal(signal.SIGSTOP)
    cluster.start(*others)
    nobody = Caller(others[0].endpoint)
    wait_until(lambda: nobody.attempt("Auth/Authenticate", name="root", password=PASSWORD) == OK, SECONDS, "a new leader")
    nobody.login("root").revoke("alice")
    leader.signal(signal.SIGCONT)
    assert outcome(put) in (DENIED, ("UNAVAILABLE", "etcdserver: request timed out"))
    assert [Caller(node.endpoint).login("root").keys() for node in cluster.nodes] == [[], [], []]


def test_a_refused_renewal_takes_no_earlier_answer_along(make_cluster):
    """A refused renewal must not discard the earlier answers on its stream. Go's client renews all its leases on one stream,
    and gives up those that get no answer."""
    cluster = make_cluster(3, CHEAP).started()
    leader = cluster.wait_for_leader()
    root = Caller(next(node for node in cluster.nodes if node is not leader).endpoint).enable()
    alice = root.user("alice")
    own, foreign = (dict(ID=root.call("Lease/LeaseGrant", TTL=600).ID) for _ in range(2))
    root.call("KV/Put", key=b"k", lease=foreign["ID"])
    for _ in range(20):
        stream = alice.stream("Lease/LeaseKeepAlive", [own, own, foreign])
        assert [outcome(stream) for _ in range(3)] == [OK, OK, DENIED]


def test_the_server_compacts_and_ends_observers_of_members(make_cluster):
    cluster = make_cluster(1, [*CHEAP, "--auto-compaction-retention", "1s"]).started()
    nobody = Caller(cluster.endpoints)
    reports = nobody.send("Members/Observe")
    assert outcome(reports) == OK
    root = nobody.enable()
    root.call("KV/Put", key=b"k")
    wait_until(lambda: outcome(reports) == ENDED, SECONDS, "the stream ends")
    wait_until(lambda: root.attempt("KV/Range", key=b"k", revision=1)[0] == "OUT_OF_RANGE", SECONDS, "a compaction")


def test_the_gateway_takes_no_common_name(make_cluster, tmp_path):
    ca = Authority(tmp_path)
    server, named, nameless = ca.issue("server"), ca.issue("root"), ca.issue("nameless", common_name="")
    cluster = make_cluster(1, [*CHEAP, "--cert-file", server.cert, "--key-file", server.key, "--trusted-ca-file", ca.cert,
                               "--client-cert-auth", "--client-allow-plaintext", "--host-whitelist", "other"]).started()

    def ask(pair, path, **headers):
        connection = http.client.HTTPSConnection(cluster.endpoints, timeout=SECONDS, context=client_context(ca, pair))
        body = json.dumps({"key": "aw=="}) if path.startswith("/v3") else None
        connection.request("POST" if body else "GET", path, body, {"Connection": "close", **headers})
        return connection.getresponse()

    assert ask(named, "/v3/kv/put").status == 200
    root = Caller(cluster.endpoints).enable()
    assert root.http("/version").status == 421, "the whitelist holds without TLS"
    for path in ("/v3/kv/put", "/v3beta/kv/put"):
        response = ask(named, path, Authorization=root.token)
        assert (response.status, response.read()) == (
            400, b"CommonName of client sending a request against gateway will be ignored and not used as expected\n")
    assert [ask(named, path).status for path in ("/health", "/metrics", "/version")] == [200] * 3
    assert json.load(ask(nameless, "/v3/kv/put"))["message"] == NO_USER[1]
    response = ask(nameless, "/v3/kv/put", Authorization=root.token, Origin="http://localhost")
    assert response.status == 200 and "authorization" in response.headers["Access-Control-Allow-Headers"]
