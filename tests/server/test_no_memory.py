# SPDX-License-Identifier: MIT
"""test_no_memory.py -- each allocation of the front fails in turn: one call is lost, the server and the other calls are not."""
import itertools
import os
import subprocess

import h2
from h2 import Connection, DATA, END_HEADERS, END_STREAM, HEADERS

RANGE, STATUS, WATCH = "/etcdserverpb.KV/Range", "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Watch/Watch"
HARMLESS = 20  # failures in a row that lose no call; while the server starts there may be ten
SORTED = b"\x0a\x01\0\x12\x01\0\x28\x02\x30\x04"


def use(port):
    """A bit of everything that allocates. Returns what became of each call, as far as that was said."""
    statuses = []
    with Connection(port, greet=False) as connection:
        connection.send(h2.PREFACE + h2.frame(h2.SETTINGS, 0, 0) + h2.frame(h2.SETTINGS, h2.ACK, 0))
        large = h2.message(b"\x0a\x01l\x12\xa0\x9c\x01" + bytes(20000))
        connection.send(h2.request(1) + h2.frame(HEADERS, 4, 3, h2.request_fields(h2.PUT)) +
                        h2.frame(h2.DATA, 0, 3, large[:16000]) + h2.frame(h2.DATA, END_STREAM, 3, large[16000:]) +
                        h2.request(5, path=RANGE, body=h2.message(SORTED)) +
                        h2.request(7, path=STATUS, body=h2.message(b"")))
        while len(statuses) < 4:
            got = connection.next_frame()
            if got is None or got[0] == h2.GOAWAY:
                break
            if got[0] == HEADERS and got[1] & END_STREAM:
                is_put = got[2] in (1, 3)
                statuses.append("unknown" if is_put and got[3]["grpc-status"] == "2" else got[3]["grpc-status"])
            elif got[0] == h2.RST_STREAM:
                statuses.append("reset")
    return statuses


def test_each_allocation_fails_once(start):
    """Until so many numbers in a row change nothing that there cannot be so many allocations."""
    seen, number, well = set(), 0, 0
    while well < HARMLESS:
        number += 1
        server = start(f"fail={number}")
        statuses = use(server.port)
        seen.add(tuple(statuses))
        assert set(statuses) <= {"0", "8", "reset", "unknown"}, statuses
        if statuses == ["0"] * 4:
            well += 1
        else:
            well = 0
            assert use(server.port) == ["0"] * 4
    assert 30 < number < 1000
    assert () in seen, "no connection was lost"
    for loss in ("8", "reset", "unknown"):
        assert any(loss in statuses for statuses in seen), f"no call was lost by {loss}"


def watch_a_put(port):
    """What a watch of a key got when the key was put: two responses, or its status, or None if a call was lost."""
    seen = []
    with Connection(port, greet=False) as connection:
        connection.send(h2.PREFACE + h2.frame(h2.SETTINGS, 0, 0) + h2.frame(h2.SETTINGS, h2.ACK, 0) +
                        h2.frame(HEADERS, END_HEADERS, 1, h2.request_fields(WATCH)) +
                        h2.frame(DATA, 0, 1, h2.message(b"\x0a\x03\x0a\x01k")))
        while len(seen) < 2 and (not seen or seen[-1] == "response"):
            got = connection.next_frame()
            if got is None or got[0] in (h2.GOAWAY, h2.RST_STREAM):
                seen.append(None)
            elif got[0] == HEADERS and got[1] & END_STREAM and (got[2] == 1 or got[3]["grpc-status"] != "0"):
                seen.append(got[3]["grpc-status"] if got[2] == 1 else None)
            elif got[0] == DATA and got[2] == 1:
                seen.append("response")
                if len(seen) == 1:
                    connection.send(h2.frame(HEADERS, END_HEADERS, 3, h2.request_fields(h2.PUT)) +
                                    h2.frame(DATA, END_STREAM, 3, h2.message(h2.PUT_BODY)))
    return seen


def test_a_watch_without_memory_ends(start):
    """It gets the event, or an error; it does not wait for ever, and the next watch gets its event."""
    seen, number, well = set(), 0, 0
    while well < HARMLESS:
        number += 1
        server = start(f"fail={number}")
        outcome = watch_a_put(server.port)
        seen.add(tuple(outcome))
        if outcome == ["response", "response"]:
            well += 1
        else:
            well = 0
            assert watch_a_put(server.port) == ["response", "response"]
    assert 20 < number < 1000
    assert ("response", "8") in seen, "no watch ended when there was no memory for its event"


def wait_for_a_lock(port):
    """A watch (stream 1) sees the key of a holder (3) and that of a waiter (5), and then the holder leaves (7). Returns
    whether the waiter had its key, and its status. Returns None if another call was lost."""
    steps = [h2.request(3, path=h2.PUT, body=h2.message(b"\x0a\x03l/1")),
             h2.request(5, path="/v3lockpb.Lock/Lock", body=h2.message(b"\x0a\x01l")),
             h2.request(7, path="/etcdserverpb.KV/DeleteRange", body=h2.message(b"\x0a\x03l/1"))]
    with Connection(port, greet=False) as connection:
        connection.send(h2.PREFACE + h2.frame(h2.SETTINGS, 0, 0) + h2.frame(h2.SETTINGS, h2.ACK, 0) +
                        h2.frame(HEADERS, END_HEADERS, 1, h2.request_fields(WATCH)) +
                        h2.frame(DATA, 0, 1, h2.message(b"\x0a\x08\x0a\x02l/\x12\x02l0")))
        while (got := connection.next_frame()) is not None and got[0] not in (h2.GOAWAY, h2.RST_STREAM):
            if got[0] == DATA and got[2] == 1 and steps:
                connection.send(steps.pop(0))
            elif got[0] == HEADERS and got[1] & END_STREAM and got[2] == 5:
                return not steps, got[3]["grpc-status"]
            elif got[0] == HEADERS and got[1] & END_STREAM and got[3]["grpc-status"] != "0":
                break
    return None


def test_a_waiter_for_a_lock_without_memory_gives_up(start):
    """It gets the lock, or an error. It does not wait for ever if its own watch of the holder's key has failed."""
    seen, number, well = set(), 0, 0
    while well < HARMLESS:
        number += 1
        outcome = wait_for_a_lock(start(f"fail={number}").port)
        seen.add(outcome)
        well = well + 1 if outcome == (True, "0") else 0
    assert (True, "8") in seen, seen


def test_each_allocation_of_the_start_fails_once():
    for number in itertools.count(1):
        with subprocess.Popen([os.environ["MEMORY_SERVER"], f"fail_start={number}"], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True) as server:
            has_started = server.stdout.readline().startswith("listening on ")
            if has_started:
                server.terminate()
                break
            assert server.wait(60) == 1 and "out of memory" in server.stderr.read()
    assert number > 5
