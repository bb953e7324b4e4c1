# SPDX-License-Identifier: MIT
"""files.py -- the scenes that run on each file system. The member is alone, so no peer can make up for a loss."""
import itertools
import random
from concurrent.futures import ThreadPoolExecutor

import host
import rpc
from disks import file_system
from host import show
from members import SECONDS, check, command, members, put, restart, try_put, warnings
from system import MIB, Group
from wait import wait_until

# A small journal makes checkpoints frequent, and hides little of the slab files' size.
SMALL_JOURNAL = ["--journal-bytes", str(4 * MIB)]
VALUE_BYTES = 500_000


def fill(node, keys):
    for key in keys:
        put(node, key, VALUE_BYTES)


def space_returns(kind):
    keys = [b"%s/%d" % (b"keep" if number % 10 == 2 else b"drop", number) for number in range(600)]
    kept = [key for key in keys if key.startswith(b"keep")]
    with file_system(kind, 1024 * MIB) as disk, members(disk, arguments=SMALL_JOURNAL) as cluster:
        node, empty = cluster.nodes[0], disk.used_bytes()
        fill(node, keys)
        show(f"{len(keys) * VALUE_BYTES // MIB} MiB of values take {(disk.used_bytes() - empty) // MIB} MiB.")
        command(node, "del", "--prefix", "drop/")
        command(node, "compact", "--all")
        # The factors are those of docs/reference/storage.md. Its further 512 MiB would hide everything here.
        # The store leaves up to 64 MiB unused, and the journal keeps up to three files of 16 MiB.
        bound = (2 if kind == "btrfs" else 1.3) * len(kept) * VALUE_BYTES + 112 * MIB
        try:
            wait_until(lambda: disk.used_bytes() - empty <= bound, SECONDS, f"df shows at most {bound // MIB:.0f} MiB", pause=1)
        finally:
            show(f"The remaining {len(kept) * VALUE_BYTES // MIB} MiB take {(disk.used_bytes() - empty) // MIB} MiB.")
        restart(cluster)
        check(node, kept, VALUE_BYTES)


def put_until_refused(node, prefix):
    """Returns the acknowledged keys."""
    keys = []
    try:
        for number in itertools.count():
            put(node, b"%s/%d" % (prefix, number), VALUE_BYTES)
            keys.append(b"%s/%d" % (prefix, number))
    except rpc.Failure as failure:
        show(f"After {len(keys)} puts the member answers: {failure}")
        assert node.is_running(), "a full disk has ended the member"
        assert "space exceeded" in failure.text, "the refusal does not name the lack of space"
    return keys


def full_disk(kind):
    with file_system(kind) as disk, members(disk) as cluster:
        node = cluster.nodes[0]
        show("Another program fills the disk.")
        ballast = disk.fill()
        keys = put_until_refused(node, b"first")
        check(node, keys, VALUE_BYTES)
        with open(ballast, "r+b") as file:
            file.truncate(ballast.stat().st_size - 160 * MIB)
        wait_until(lambda: try_put(node, b"second", VALUE_BYTES), SECONDS, "the member writes when there is space", pause=0.5)
        show("It frees 160 MiB, and the member's own data fill them.")
        assert len(put_until_refused(node, b"drop")) * VALUE_BYTES > 40 * MIB, "the member leaves most of the space unused"
        restart(cluster)
        command(node, "del", "--prefix", "drop/")
        command(node, "compact", "--all")
        later = [b"later/%d" % number for number in range(60)]
        for key in later:
            wait_until(lambda: try_put(node, key, VALUE_BYTES), SECONDS, "the compaction makes room", pause=0.5)
        show(f"After a restart, a deletion and a compaction it takes {len(later)} more.")
        restart(cluster)
        check(node, [*keys, b"second", *later], VALUE_BYTES)


def count_failed_reads(node, keys):
    failed = 0
    for key in keys:
        try:
            check(node, [key], VALUE_BYTES)
        except rpc.Failure as failure:
            assert failure.code.name == "UNAVAILABLE", failure
            failed += 1
    return failed


def reads_again(cluster, keys):
    """A member that has failed to read keys, and not only values, may end with 74. It is then started again, as by systemd."""
    node = cluster.nodes[0]
    if not node.is_running():
        assert node.wait() == 74 and "slab_unreadable" in warnings(node), "the member has ended without naming the read error"
        show("It could not read keys, and has ended with 74.")
        restart(cluster)
    return count_failed_reads(node, keys) == 0


def read_errors(kind):
    keys, group = [b"key/%d" % number for number in range(60)], Group(f"reads{kind}")
    with file_system(kind) as disk, members(disk, arguments=SMALL_JOURNAL, group=group) as cluster:
        node = cluster.nodes[0]
        fill(node, keys)
        restart(cluster)
        group.drop_cache()
        disk.drop_cache("n1/*.slabs")
        with disk.failing_reads():
            failed = count_failed_reads(node, keys)
        show(f"While the disk fails, {failed} of {len(keys)} reads fail. The member has logged: {', '.join(warnings(node))}.")
        assert failed > 0, "no read has reached the disk, so the scene shows nothing"
        wait_until(lambda: reads_again(cluster, keys), SECONDS, "the member reads all values again", pause=1)
        assert "slab_damaged" not in warnings(node), "the member takes a read error for damage"
        put(node, b"after", VALUE_BYTES)
        node.kill()
        disk.drop_cache("n1/*")
        with disk.failing_reads():
            cluster.start()
            status = node.wait(SECONDS)
        show(f"A start on the failing disk ends with {status}: {node.text_of_log().splitlines()[-1]}")
        assert status == 74, "the status is not that of a failed disk"
        restart(cluster)
        check(node, [*keys, b"after"], VALUE_BYTES)


def write_until_power_fails(node, size):
    numbers, last = itertools.count(), random.randrange(300, 500)

    def write(_):
        for number in numbers:
            put(node, b"%d" % number, size)
            host.note(number)
            if number == last:
                host.cut_power()

    with ThreadPoolExecutor(4) as writers:
        list(writers.map(write, range(4)))


def power_cut(kind):
    notes, size = host.take_notes(), 50_000
    with file_system(kind, is_new=notes is None) as disk, members(disk, arguments=SMALL_JOURNAL) as cluster:
        node = cluster.nodes[0]
        if notes is None:
            show("Four clients write until the power fails.")
            write_until_power_fails(node, size)
        check(node, [note.encode() for note in notes], size)
        put(node, b"after", size)
        show(f"All {len(notes)} acknowledged writes are there. Warnings of the start: {', '.join(warnings(node)) or 'none'}.")
