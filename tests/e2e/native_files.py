# SPDX-License-Identifier: MIT
"""native_files.py -- writes snapshots in the format of releases before 0.3.0; see src/machines/kv/snapshot/snapshot.h."""
import ctypes
import hashlib
import struct

CHUNK_BYTES = 32 << 10
RECORDS, END = 4, 5


def checksum(data, seed):
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    xxh3.restype = ctypes.c_uint64
    return xxh3(data, ctypes.c_size_t(len(data)), ctypes.c_uint64(seed))


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def of_records(records, revision, compacted=-1, lease_stamp=0, auth_revision=0):
    """Returns a snapshot with these encoded records."""
    chunks = []
    for record in records:
        if not chunks or sum(map(len, chunks[-1][1])) >= CHUNK_BYTES:
            chunks.append((RECORDS, []))
        chunks[-1][1].append(record)
    size = 128 + 24 * (len(chunks) + 1) + sum(map(len, records))
    chunks.append((END, [bytes(-size % 512)]))
    header = b"decreeK\n" + struct.pack("<3QqQ32x2Q24x", 2 if auth_revision else 1, size + -size % 512, revision, compacted,
                                        lease_stamp, len(records), auth_revision)
    last = checksum(header, 0)
    parts = [header, struct.pack("<Q", last)]
    for kind, entries in chunks:
        body = b"".join(entries)
        head = struct.pack("<IIQ", len(body), len(entries), kind)
        last = checksum(body, checksum(head, last))
        parts += [head, struct.pack("<Q", last), body]
    data = b"".join(parts)
    return data + hashlib.sha256(data).digest()


def native_snapshot(pairs):
    """Returns the snapshot of a new store into which these keys were put, one by one."""
    return of_records([b"\0" + varint(1 if i else 2) + varint(len(key)) + key + varint(len(value)) + value
                       for i, (key, value) in enumerate(pairs.items())], 1 + len(pairs))
