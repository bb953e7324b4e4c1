# SPDX-License-Identifier: MIT
"""test_relay_scripted.py -- decree passes calls on to a stand-in for etcd, whose answers each test writes. So these tests have
the calls of etcd 3.7, and the moments that a rolling restart hits only by chance."""
import concurrent.futures

import grpc
import pytest

from ports import free_ports
from test_migrate import Sides
from wait import wait_until

NO_LEADER = grpc.StatusCode.UNAVAILABLE, "etcdserver: no leader"
REQUEST = b"\x0a\x04test"


class StandIn(grpc.GenericRpcHandler):
    """Plays two members. decree keeps one connection to each, so context.peer() tells them apart."""

    def __init__(self, channel):
        self.channel, self.script, self.probes = channel, None, []

    def service(self, details):
        def answer(requests, context):
            if details.method.endswith("/MemberList") and ("hasleader", "true") in details.invocation_metadata:
                self.probes.append(context.peer())
                return iter([b""])
            if next(requests, None) != REQUEST:
                context.abort(grpc.StatusCode.UNAVAILABLE, "only the test's calls have an answer")
            return iter(self.script(context))
        return grpc.stream_stream_rpc_method_handler(answer)

    def call(self, method, script):
        self.script = script
        return self.channel.unary_stream("/etcdserverpb." + method)(REQUEST, 60, [("hasleader", "true")])


@pytest.fixture(scope="module")
def etcd(tmp_path_factory):
    sides = Sides(tmp_path_factory.mktemp("sides"))
    addresses = sides.address, f"127.0.0.1:{free_ports(1)[0]}"
    urls = ",".join("http://" + address for address in addresses)
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(16))
    try:
        sides.start().start_etcd("--listen-client-urls", urls)
        sides.migrate("--from", urls)
        sides.stop_etcd()
        with sides.client.connect() as channel:
            it = StandIn(channel)
            server.add_generic_rpc_handlers([it])
            assert all(server.add_insecure_port(address) for address in addresses)
            server.start()
            wait_until(lambda: sum(it.probes.count(peer) > 1 for peer in set(it.probes)) >= 2, 60, "both members serve")
            yield it
    finally:
        server.stop(0)
        sides.stop_etcd()
        sides.cluster.print_logs()
        sides.cluster.close()


def end_of(answers):
    with pytest.raises(grpc.RpcError):
        next(answers)
    return answers.code(), answers.details()


@pytest.mark.parametrize("sizes", [[5], [5, 6, 7], [5, 40_000, 6], [1_500_000] * 3 + [5], [300] * 200], ids=range(5))
def test_the_chunks_of_a_range_stream_pass_as_they_are(etcd, sizes):
    chunks = [bytes([number]) * size for number, size in enumerate(sizes)]
    answers = list(etcd.call("KV/RangeStream", lambda _: chunks))
    assert list(map(len, answers)) == sizes
    assert answers == chunks


def test_a_range_stream_that_breaks_off_begins_anew(etcd):
    attempts = iter([b"first", b"second"])

    def script(context):
        chunk = next(attempts)
        yield from (chunk, chunk)
        if chunk == b"first":
            context.abort(grpc.StatusCode.UNAVAILABLE, "etcdserver: server stopped")

    assert list(etcd.call("KV/RangeStream", script)) == [b"second"] * 2


@pytest.mark.parametrize("method", ["Watch/Watch", "Lease/LeaseKeepAlive", "KV/Range", "KV/Put"])
def test_a_client_hears_no_leader_only_if_all_members_say_so(etcd, method):
    asked = []

    def script(context):
        asked.append(context.peer())
        return context.abort(*NO_LEADER) if context.peer() == asked[0] else [b"answer"]

    assert list(etcd.call(method, script)) == [b"answer"]
    assert end_of(etcd.call(method, lambda context: context.abort(*NO_LEADER))) == NO_LEADER


def test_a_new_watch_outlasts_a_change_of_the_leader(etcd):
    refusals = iter([True] * 5 + [False])
    assert list(etcd.call("Watch/Watch", lambda context: context.abort(*NO_LEADER) if next(refusals) else [b"it"])) == [b"it"]


def test_a_watch_whose_member_loses_the_leader_is_to_be_resumed(etcd):
    def script(context):
        yield b"event"
        context.abort(*NO_LEADER)

    answers = etcd.call("Watch/Watch", script)
    assert next(answers) == b"event"
    code, text = end_of(answers)
    assert code == grpc.StatusCode.UNAVAILABLE and "no leader" not in text
