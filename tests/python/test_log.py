# SPDX-License-Identifier: MIT
"""test_log.py -- the ordered log."""
import asyncio
import functools
import itertools
from concurrent.futures import ThreadPoolExecutor

import pytest

import decree
from bed import NAMES, WAIT, Counter


def test_append_and_read(on_hub):
    a, b, c = (decree.Log(name=name, **on_hub) for name in NAMES)
    assert (a.read(), a.first, a.last) == ([], 1, 0)
    assert [a.append(bytearray(b"a\0"), b""), b.append(b"x", request_id=7), b.append(b"x", request_id=7)] == [1, 2, 2]
    with pytest.raises(decree.ConflictError) as caught:
        b.append(b"y", request_id=7)
    assert (caught.value.index, b.find(7), a.find(7), c.sync()) == (2, 2, None, 2)
    first, second = decree.Item(1, 1, None, (b"a\0", b"")), decree.Item(2, 2, 7, (b"x",))
    assert [c.read(), c.read(2), c.read(1, 1), c.read(3), c.read(1, 0)] == [[first, second], [second], [first], [], []]
    for call in (a.append, lambda: a.read(0), lambda: first.value):
        with pytest.raises(ValueError):
            call()


def test_a_read_spans_batches():
    with decree.Log() as log:
        indexes = [log.append(bytes(2_000_000)) for _ in range(11)]
        assert [item.index for item in log.read(1, 10)] == indexes[:10]


def test_dropped_items_are_not_skipped():
    with decree.Log(keep_items=2) as log:
        log.append(b"")
        follower = log.follow()
        assert next(follower).index == 1
        for _ in range(4):
            log.append(b"")
        assert [item.index for item in log.read()] == [4, 5]
        with pytest.raises(decree.CompactedError, match="item 2 was dropped; the log begins with item 4"):
            next(follower)


def test_threads_follow_until_the_close():
    with ThreadPoolExecutor() as pool, decree.Log() as log:
        with pytest.raises(TimeoutError):
            next(log.follow(timeout=0.01))
        followers = {start: log.follow(start, timeout=WAIT) for start in (1, 290)}
        seen = {start: pool.submit(list, itertools.islice(follower, 301 - start)) for start, follower in followers.items()}
        for _ in range(300):
            log.append_async(b"")
        for start, items in seen.items():
            assert [item.index for item in items.result()] == list(range(start, 301))
        rests = pool.map(list, followers.values())
    assert list(rests) == [[], []]


def test_tasks_follow_until_the_close():
    async def main():
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(log.follow_async()), 0.01)
        loop, values = asyncio.get_running_loop(), []
        loop.call_soon(log.append_async, b"x")
        async for item in log.follow_async():
            values.append(item.value)
            loop.call_soon(log.close if item.index == 2 else lambda: log.append_async(b"y"))
        return values

    with decree.Log() as log:
        assert asyncio.run(asyncio.wait_for(main(), WAIT)) == [b"x", b"y"]


KINDS = {"node": (functools.partial(decree.Node, digest=Counter.save), "propose"),
         "log": (lambda _, **options: decree.Log(**options), "append"),
         "broadcast": (decree.Broadcast, "send")}


@pytest.mark.parametrize("name", KINDS)
def test_a_folder_opens_only_as_the_kind_that_made_it(name, tmp_path):
    kind, write = KINDS[name]
    with kind(Counter(), data_dir=tmp_path) as member:
        getattr(member, write)(b"1")
    for other in KINDS.keys() - {name}:
        with pytest.raises(decree.IdentityError, match=f"has the data of a {name},"):
            KINDS[other][0](Counter(), data_dir=tmp_path).close()
    kind(Counter(), data_dir=tmp_path).close()


def test_a_replicated_object_refuses_the_folder_of_a_node(tmp_path):
    class Items(list):
        apply = list.append

    with decree.Node(Items(), without_digest=True, data_dir=tmp_path) as node:
        node.propose(b"tea")
    with pytest.raises(decree.VersionError, match="another data_dir"):
        decree.Replicated(data_dir=tmp_path)
    with decree.Node(Items(), without_digest=True, data_dir=tmp_path) as node:
        assert node.read(list) == [b"tea"]


class Blob:
    """Its load takes any bytes."""

    data = b"tea"

    def apply(self, command):
        self.data += command

    def save(self):
        return self.data

    def load(self, data):
        self.data = data


def test_an_export_founds_only_the_kind_that_made_it(tmp_path):
    kinds = {"node": lambda **options: decree.Node(Blob(), without_digest=True, **options), "log": decree.Log,
             "object": decree.Replicated}
    for name, kind in kinds.items():
        with kind(data_dir=tmp_path / name) as member:
            if name == "object":
                decree.Dict(member)["k"] = 1
            (member.node if name == "object" else member).export(tmp_path / f"{name}.export")
    for name, other in itertools.permutations(kinds, 2):
        folder = tmp_path / f"{name}-{other}"
        with pytest.raises((decree.IdentityError, decree.VersionError), match=f"{other}.export"):
            kinds[name](data_dir=folder, found_from=tmp_path / f"{other}.export").close()
        assert not folder.exists()
        kinds[name](data_dir=folder, found_from=tmp_path / f"{name}.export").close()
