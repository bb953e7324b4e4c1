# SPDX-License-Identifier: MIT
"""etcd_files.py -- runs a real etcd, and writes databases in states that a real one rarely leaves.

DECREE_TEST_ETCD names a folder with other programs etcd, etcdctl and etcdutl than those in PATH.
"""
import hashlib
import os
import shutil
import struct
import subprocess

import rpc
from nodes import free_ports
from wait import wait_until

PAGE = 4096


def program(*names):
    return next(filter(None, (shutil.which(name, path=os.environ.get("DECREE_TEST_ETCD")) for name in names)))


class Etcd:
    def __init__(self, folder):
        self.endpoint, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
        self.database = folder / "member/snap/db"
        self.client = rpc.Client(self.endpoint)
        self.process = subprocess.Popen(
            [program("etcd"), "--data-dir", folder, "--listen-client-urls", f"http://{self.endpoint}", "--advertise-client-urls",
             f"http://{self.endpoint}", "--listen-peer-urls", f"http://{peer}", "--initial-advertise-peer-urls", f"http://{peer}",
             "--initial-cluster", f"default=http://{peer}", "--unsafe-no-fsync", "--bcrypt-cost", "4", "--max-txn-ops", "1000",
             "--heartbeat-interval", "10", "--election-timeout", "100"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def await_start(self):
        def serves():
            try:
                return self.client.range(b"x")
            except rpc.Failure:
                return None
        wait_until(serves, 60, "etcd serves")

    def stop(self):
        self.client.close()
        self.process.terminate()
        self.process.wait()


def varint(number):
    number %= 1 << 64
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def message(*fields):
    """Encodes a protobuf message. Each field is a pair of its number and its value, an integer or bytes."""
    return b"".join(varint(field << 3) + varint(value) if isinstance(value, int)
                    else varint(field << 3 | 2) + varint(len(value)) + value for field, value in fields)


def revision(main, sub=0):
    return struct.pack(">QcQ", main, b"_", sub)


def put(main, key, value, created, version, lease=0, sub=0):
    return revision(main, sub), message((1, key), (2, created), (3, main), (4, version), (5, value), (6, lease))


def delete(main, key, sub=0):
    return revision(main, sub) + b"t", message((1, key))


def leaf(number, entries, flags=0):
    elements, data = b"", b""
    for at, (key, value) in enumerate(entries):
        elements += struct.pack("<4I", flags, 16 * (len(entries) - at) + len(data), len(key), len(value))
        data += key + value
    return struct.pack("<QHHI", number, 2, len(entries), (15 + len(elements + data)) // PAGE if number else 0) + elements + data


def meta(number, pages, transaction):
    fields = struct.pack("<4I5Q", 0xED0CDAED, 2, PAGE, 0, 2, 0, (1 << 64) - 1, pages, transaction)
    checksum = 0xCBF29CE484222325
    for byte in fields:
        checksum = (checksum ^ byte) * 0x100000001B3 % (1 << 64)
    return (struct.pack("<QHHI", number, 4, 0, 0) + fields + struct.pack("<Q", checksum)).ljust(PAGE, b"\0")


def snapshot_of(**buckets):
    """Returns the bytes of database() with the checksum that a snapshot has."""
    data = database(**buckets)
    return data + hashlib.sha256(data).digest()


def database(**buckets):
    """Returns the bytes of an etcd database. Each bucket is a list of (key, value). All buckets are stored inline in one
    leaf page."""
    buckets = {"key": [], "meta": [], **buckets}
    top = leaf(2, [(name.encode(), bytes(16) + leaf(0, sorted(buckets[name]))) for name in sorted(buckets)], flags=1)
    pages = 2 + (len(top) + PAGE - 1) // PAGE
    return (meta(0, pages, 1) + meta(1, pages, 0) + top).ljust(pages * PAGE, b"\0")
