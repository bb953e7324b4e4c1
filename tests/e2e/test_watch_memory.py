# SPDX-License-Identifier: MIT
"""test_watch_memory.py -- watches and their unsent events stay within the least limit of memory, and innocent ones go on."""
import base64
import contextlib
import http.client
import json
import random

import pytest

from watch_crowd import SECONDS, Crowd

NOISE = random.Random(1).randbytes(300_000)


@pytest.fixture
def node(make_cluster):
    """The kernel enforces the limit, so a member that exceeds it fails its streams, or ends."""
    cluster = make_cluster(1)
    cluster.nodes[0].prefix = ["prlimit", f"--data={64 << 20}"]
    return cluster.started().nodes[0]


def put_all(node, key, values):
    for value in values:
        node.client.put(key, value, timeout=SECONDS)


@pytest.mark.parametrize("connections, streams, size", [(1, 4000, 17_000), (200, 15, 20_000)])
def test_many_streams_get_the_same_events(node, connections, streams, size):
    values = [NOISE[:size], b"small", NOISE[:1000]]
    with contextlib.ExitStack() as stack:
        crowds = [stack.enter_context(Crowd(node.client_port)) for _ in range(connections)]
        watching = [crowd.watch([b"k"] * streams) for crowd in crowds]
        put_all(node, b"k", values)
        for crowd, own in zip(crowds, watching):
            crowd.expect(dict.fromkeys(own, values))


def test_many_streams_get_different_histories(node):
    values = [[NOISE[key:][:9000], NOISE[key:][:8000]] for key in range(30)]
    for key, own in enumerate(values):
        put_all(node, b"%d" % key, own)
    with Crowd(node.client_port) as crowd:
        crowd.expect({crowd.open(b"%d" % (number % 30), start_revision=1): values[number % 30] for number in range(4000)})


def test_unread_streams_hold_up_no_neighbour_and_lose_nothing(node):
    values = [NOISE[:30_000], NOISE, NOISE[:2000]]
    with Crowd(node.client_port, window=1000) as crowd:
        streams = crowd.watch([b"k"] * 3000)
        put_all(node, b"k", values)
        for stream in streams[::-300]:
            crowd.widen(stream)
            crowd.expect({stream: values})


def test_the_unread_ends_of_events_do_not_keep_their_buffers(node):
    value = NOISE[:132_000]
    with Crowd(node.client_port, window=len(value)) as crowd:
        for key in range(150):
            streams = crowd.watch([b"%d" % key] * 2)
            put_all(node, b"%d" % key, [value])
        crowd.widen(streams[0])
        crowd.expect({streams[0]: [value]})


def test_many_watches_in_json_get_each_event_as_one_chunk(node):
    def next_chunk(answer):
        return json.loads(answer.fp.read(int(answer.fp.readline(), 16) + 2))["result"]

    value, answers = NOISE[:30_000], []
    with contextlib.ExitStack() as stack:
        for _ in range(800):
            web = stack.enter_context(contextlib.closing(http.client.HTTPConnection(node.endpoint, timeout=SECONDS)))
            web.request("POST", "/v3/watch", b'{"create_request": {"key": "aw=="}}')
            answers.append(web.getresponse())
            assert next_chunk(answers[-1])["created"]
        put_all(node, b"k", [value])
        for answer in answers:
            assert base64.b64decode(next_chunk(answer)["events"][0]["kv"]["value"]) == value


def test_a_leak_of_watches_is_refused_and_others_go_on(node):
    with Crowd(node.client_port) as crowd:
        leaking, = crowd.watch([b"k"])
        count, reason = crowd.leak(leaking, 30_000)
        assert count > 8000 and "too many watches" in str(reason)

        crowd.ask(leaking, [dict(cancel_request=dict(watch_id=count)), dict(create_request=dict(key=b"new"))])
        assert [crowd.response()[1].canceled for _ in range(2)] == [True, False]

        neighbours = crowd.watch([b"k"])
        assert crowd.leak(neighbours[0], 200)[0] >= 100
        neighbours += crowd.watch([b"k"] * 4000)
        put_all(node, b"k", [b"v"])
        crowd.expect(dict.fromkeys([leaking, *neighbours], [b"v"]))
    assert "too many watches" in node.text_of_log()
