# SPDX-License-Identifier: MIT
"""Describes new bytes by the old ones. A delta is a list of parts: bytes stand for themselves, (start, size) for old bytes."""
Delta = list[bytes | tuple[int, int]]

BLOCK = 32  # After a difference, this many equal bytes show where the old bytes continue.
SKIP = 8
LONG_MATCH = 256


def common_length(old: bytes, start: int, new: memoryview) -> int:
    size, step, grows = 0, 64, True
    while step > 0:
        if size + step <= len(new) and old.startswith(new[size:size + step], start + size):
            size += step
        else:
            grows = False
        step = step * 2 if grows else step // 2
    return size


def delta_of(old: bytes, new: bytes) -> Delta:
    """Compares greedily. The skips grow until a long match is found, so even bytes that differ all over take few steps."""
    parts: Delta = []
    view, done, at, start, skip = memoryview(new), 0, 0, 0, SKIP
    while at + BLOCK <= len(new):
        block = new[at:at + BLOCK]
        if (found := old.find(block, start)) < 0:
            found = old.rfind(block, 0, start + BLOCK)
        if found >= 0:
            size = common_length(old, found, view[at:])
            parts += [new[done:at], (found, size)]
            done = at = at + size
            if size >= LONG_MATCH:
                start, skip = found + size, SKIP
        at, skip = at + skip, skip + skip // 2
    return [*parts, new[done:]]


def patched(old: bytes, delta: Delta) -> bytes:
    view = memoryview(old)
    return b"".join([part if isinstance(part, bytes) else view[part[0]:part[0] + part[1]] for part in delta])
