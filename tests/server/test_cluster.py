# SPDX-License-Identifier: MIT
"""test_cluster.py -- the responses and errors of etcd's calls that change members. The backend has no network."""
import pytest

import rpc
from callers import OK, SECONDS, Caller
from concurrency import failure
from rpc import messages
from test_gateway import Web
from wait import wait_until

URL, OTHER_URL = "http://127.0.0.1:1", "http://[::1]:2"
NOT_STARTED = ("UNKNOWN", "etcdserver: re-configuration failed due to not enough started members")


@pytest.fixture
def ask(server):
    client = rpc.Client(f"127.0.0.1:{server.port}")
    yield lambda verb, **fields: client.call(
        f"/etcdserverpb.Cluster/Member{verb}", getattr(messages, f"Member{verb}Request")(**fields),
        getattr(messages, f"Member{verb}Response"), 20)
    client.close()


def test_a_learner_is_added_updated_and_removed(ask):
    added = ask("Add", peerURLs=[URL, OTHER_URL], isLearner=True)
    number = added.member.ID
    assert added.member == messages.Member(ID=number, peerURLs=[URL, OTHER_URL], isLearner=True)
    assert [member.ID for member in added.members] == sorted([2, 3, added.header.member_id, number])
    assert messages.Member(ID=number, peerURLs=[URL], isLearner=True) in ask("Update", ID=number, peerURLs=[URL]).members
    assert [member.name for member in ask("Remove", ID=number).members] == ["n2", "n3", "n1"]
    for verb, fields in ("Remove", {}), ("Promote", {}), ("Update", {"peerURLs": [URL]}):
        assert failure(lambda: ask(verb, ID=number, **fields)) == ("NOT_FOUND", "etcdserver: member not found")


def test_refusals_are_those_of_etcd(ask):
    learner = ask("Add", peerURLs=[URL], isLearner=True).member.ID
    for verb, fields, text in (
            ("Add", {"peerURLs": [OTHER_URL, URL]}, "Peer URLs already exists"),
            ("Update", {"ID": 2, "peerURLs": ["http://127.0.0.1:2384"]}, "Peer URLs already exists"),
            ("Add", {"peerURLs": [OTHER_URL], "isLearner": True}, "too many learner members in cluster"),
            ("Promote", {"ID": 2}, "can only promote a learner member"),
            ("Promote", {"ID": learner}, "can only promote a learner member which is in sync with leader")):
        assert failure(lambda: ask(verb, **fields)) == ("FAILED_PRECONDITION", "etcdserver: " + text)
    for port in 3, 4:
        ask("Add", peerURLs=[f"http://127.0.0.1:{port}"])
    assert failure(lambda: ask("Add", peerURLs=[OTHER_URL])) == NOT_STARTED
    assert failure(lambda: ask("Remove", ID=2)) == NOT_STARTED


def test_urls_are_checked(ask):
    for verb, fields in ("Add", {}), ("Update", {"ID": 2}):
        for urls in ([], [""], ["127.0.0.1:1"], ["http://localhost"], [URL + "/path"], [URL, "http://"], [f"{URL},{URL}"],
                     ["http://" + "x" * 5000 + ":1"], [URL] * 100, ["http://a\nb:1"]):
            assert failure(lambda: ask(verb, peerURLs=urls, **fields)) == (
                "INVALID_ARGUMENT", "etcdserver: given member URLs are invalid")
        for url in "unixs://socket:1", "unix://socket:1":
            assert "do not use unix sockets" in failure(lambda: ask(verb, peerURLs=[url], **fields))[1]


def test_an_observer_sends_one_request(server):
    reports = Caller(f"127.0.0.1:{server.port}").stream("Members/Observe", [{}, {}])
    assert failure(lambda: list(reports)) == ("INTERNAL", "grpc: more than one message for a method that takes one")


def test_observers_are_limited_and_see_a_change(server, ask):
    caller = Caller(f"127.0.0.1:{server.port}")
    observers = [caller.send("Members/Observe") for _ in range(64)]
    assert {len(next(reports).members) for reports in observers} == {3}
    assert caller.attempt("Members/Observe") == ("RESOURCE_EXHAUSTED", "too many clients observe the members")
    observers.pop(0).cancel()
    wait_until(lambda: caller.attempt("Members/Observe") == OK, SECONDS, "the place is free again")
    ask("Add", peerURLs=[URL], isLearner=True)
    for reports in observers:
        assert any(len(report.members) == 4 for report in reports)
        reports.cancel()


def test_the_gateway_changes_members(server):
    web = Web(server)
    status, added = web.post("/v3/cluster/member/add", {"peerURLs": [URL], "isLearner": True})
    assert status == 200 and added["member"]["isLearner"]
    status, removed = web.post("/v3/cluster/member/remove", {"ID": added["member"]["ID"]})
    assert status == 200 and len(removed["members"]) == 3
