# SPDX-License-Identifier: MIT
"""The few messages of etcd's API that the cases send and read, without generated code."""

PUT, RANGE, TXN, DELETE, COMPACT = (f"/etcdserverpb.KV/{name}" for name in ("Put", "Range", "Txn", "DeleteRange", "Compact"))
KEY = b"bench-k1"
VALUE_BYTES = 256


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: int | bytes) -> bytes:
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def read_varint(data: bytes, at: int) -> tuple[int, int]:
    """Decodes a varint of protobuf. Returns its value and the position after it."""
    if data[at] < 128:
        return data[at], at + 1
    high, end = read_varint(data, at + 1)
    return high << 7 | data[at] & 127, end


class Message:
    """A decoded protobuf message: its numbers and strings, by field number. Of a repeated field, only the last value is kept."""

    def __init__(self, data: bytes) -> None:
        self.size = len(data)
        self.numbers: dict[int, int] = {}
        self.strings: dict[int, bytes] = {}
        at = 0
        while at < len(data):
            tag, at = read_varint(data, at)
            value, at = read_varint(data, at)
            if tag & 7 == 2:
                self.strings[tag >> 3], at = data[at:at + value], at + value
            else:
                self.numbers[tag >> 3] = value

    def header(self, number: int) -> int:
        """Returns a field of an answer's header: 2 is the member, 3 the revision, 4 the term."""
        return Message(self.strings[1]).numbers.get(number, 0)


def put_request(value_bytes: int = VALUE_BYTES) -> bytes:
    return field(1, KEY) + field(2, bytes(i * 131 % 256 for i in range(value_bytes)))


def get_request() -> bytes:
    return field(1, KEY)


def numbered_key(number: int) -> bytes:
    """Returns the key with this number, as bench/load makes it."""
    return b"k%015d" % number
