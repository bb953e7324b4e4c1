# SPDX-License-Identifier: MIT
"""test_values.py -- generated values behave like their copies; other values and odd methods work or are refused."""
import collections
import dataclasses
import datetime as dt
import decimal
import enum
import functools
import random
import struct
import uuid
import zoneinfo

import pytest

import decree
from decree._delta import delta_of, patched
from decree._objects import Objects
from decree._values import Codec, Writer, dump_plain

Rights = enum.IntFlag("Rights", "READ WRITE")
Pair = collections.namedtuple("Pair", "left right")


class Plain:
    pass


class Slotted:
    __slots__ = ("first", "unset", "__dict__")


@dataclasses.dataclass(frozen=True, slots=True)
class Frozen:
    part: object


class Noted(Pair):
    pass


class Keyed:
    name = ""

    def __hash__(self):
        return hash(self.name)


class OwnZone(dt.tzinfo):
    def utcoffset(self, _):
        return dt.timedelta(hours=1)


CODEC = Codec([Rights, Pair, Plain, Slotted, Frozen, Noted, Keyed])
NAMED_ZONES = sorted(zoneinfo.available_timezones() & {"Europe/Berlin", "Australia/Lord_Howe", "UTC"})


def new_key(draw, depth):
    offset = dt.timedelta(microseconds=draw.choice([0, 1, -1, 3600 * 10**6, -draw.randrange(86399) * 10**6]))
    zone = draw.choice([None, dt.timezone(offset), dt.timezone(offset, "own"), *map(zoneinfo.ZoneInfo, NAMED_ZONES)])
    moment = dt.datetime(draw.choice([2, 2026, 9998]), 10, 25, 2, 30, 0, draw.choice([0, 7]), zone, fold=draw.randrange(2))
    if depth > 0 and draw.random() < 0.3:
        parts = [new_key(draw, depth - 1) for _ in range(2)]
        return draw.choice([tuple(parts), frozenset(parts), Pair(*parts), Frozen(parts[0])])
    return draw.choice([
        None, True, draw.getrandbits(draw.choice([1, 64, 65, 300])) * draw.choice([1, -1]), draw.random(), -0.0, 1e999, 5e-324,
        "".join(draw.choices('a"\\\n\0é\ud83d\ude00😀', k=3)), draw.randbytes(3), Rights(draw.randrange(8)), moment,
        moment.timetz(), moment.date(), zone, offset,
        decimal.Decimal(draw.choice(["-0", "1.50", "1E+30", "-Infinity", "0." + "3" * 40])),
        uuid.UUID(int=draw.getrandbits(128), is_safe=draw.choice(list(uuid.SafeUUID)))])


def new_value(draw, depth, made):
    """Returns a random value. `made` collects the mutable values so far, which later ones may share."""
    if depth == 0 or draw.random() < 0.2:
        odd = [float("nan"), -float("nan"), decimal.Decimal("-sNaN7"), bytearray(b"x")]
        return draw.choice([new_key(draw, 2), new_key(draw, 0), draw.choice(made + odd)])
    value = draw.choice([[], collections.deque(maxlen=draw.choice([None, 0, 2])), set(), {}, collections.OrderedDict(),
                         collections.Counter(), collections.defaultdict(draw.choice([None, list, Plain])), Plain(), Slotted()])
    made.append(value)
    for name in draw.sample(["first", "b", "_c"], draw.randrange(4)):
        part = new_value(draw, depth - 1, made)
        if isinstance(value, set):
            value.add(new_key(draw, 2))
        elif isinstance(value, dict):
            value[new_key(draw, 1)] = part
        elif hasattr(value, "append"):
            value.append(draw.choice([part, (part,)]))
        else:
            setattr(value, name, part)
    return value


def behaviour(value, seen):
    """Returns all that a program can observe of a value, apart from the order of a set and the identity of an immutable
    value."""
    if isinstance(value, (set, frozenset)):
        return type(value), sorted(repr(behaviour(each, seen)) for each in value), all(each in value for each in value)
    if isinstance(value, (tuple, Frozen)):
        return type(value), [behaviour(each, seen) for each in (value if isinstance(value, tuple) else [value.part])]
    if isinstance(value, (list, dict, collections.deque, bytearray, Plain, Slotted)):
        if id(value) in seen:
            return seen[id(value)]
        seen[id(value)] = len(seen)
        parts = vars(value) if isinstance(value, (Plain, Slotted)) else value
        parts = parts.items() if isinstance(parts, dict) else parts
        return (type(value), [behaviour(each, seen) for each in parts],
                [behaviour(getattr(value, name, "absent"), seen) for name in ("maxlen", "default_factory", "first", "unset")])
    if isinstance(value, dt.datetime):
        return repr(value), value.tzname(), value.utcoffset(), (value + dt.timedelta(days=7)).utcoffset()
    return struct.pack("d", value) if type(value) is float else (repr(value), getattr(value, "is_safe", None))


def test_generated_values_behave_like_their_copies():
    for seed in range(600):
        value = new_value(random.Random(seed), 3, [])
        copy = CODEC.copy(value)
        assert behaviour(copy, {}) == behaviour(value, {}), seed


def changed(value, **attributes):
    vars(value).update(attributes)
    return value


def test_what_would_come_back_otherwise_is_refused():
    keyed = Keyed()
    keyed.name = "a"
    keyed.near = {keyed}
    refused = [dt.datetime(2026, 1, 1, tzinfo=OwnZone()), changed(Noted(1, 2), a=1), {}.keys(), keyed, 1j, range(3), len,
               *(type("Sub", (kind,), {})() for kind in (int, str, float, list, dict, set)), collections.defaultdict(lambda: 0),
               functools.reduce(lambda inner, _: [inner], range(100_000), [])]
    for value in refused:
        with pytest.raises((TypeError, ValueError), match="be replicated"):
            Writer(CODEC, owner=Plain()).write(value)


@dataclasses.dataclass(unsafe_hash=True)
class Peer:
    number: int
    peers: set = dataclasses.field(default_factory=set, compare=False)


def test_a_cycle_through_a_hash_is_named():
    one, other = Peer(1), Peer(2)
    one.peers.add(other)
    other.peers.add(one)
    with pytest.raises(ValueError, match="hashed by its attributes.*by keys.*Peer"):
        Codec([Peer]).dump([one, other])


def test_a_delta_gives_the_new_bytes():
    for seed in range(300):
        draw = random.Random(seed)
        old = new = bytes(draw.choices(b"ab" if seed % 2 else range(256), k=draw.choice([0, 5, 40, 3000])))
        for _ in range(draw.randrange(5)):
            at, start = draw.randrange(len(new) + 1), draw.randrange(len(old) + 1)
            new = new[:at] + draw.choice([draw.randbytes(9), old[start:start + 500], b""]) + new[at + draw.randrange(99):]
        assert patched(old, delta_of(old, new)) == new, seed


def test_a_small_change_has_a_small_delta():
    rows = {f"k{number}": changed(Plain(), number=number, note="") for number in range(5000)}
    for change in (lambda: changed(rows["k2500"], note="sold"), lambda: rows.pop("k0"), lambda: rows.update(new=Plain())):
        old, _, new = CODEC.dump(rows), change(), CODEC.dump(rows)
        assert len(dump_plain(delta_of(old, new))) < 1000 < len(new) / 100


def test_the_bytes_of_a_value_stay_readable():
    """These bytes are stored in users' folders."""
    data = bytes.fromhex(
        "80059506010000000000005d94288c0e6465637265652e5f76616c756573948c056e616d65649493948c057475706c65948c0a636c6173733a5061"
        "6972948c046c656674948c057269676874948694879452944b016803288c04656e756d948c0c636c6173733a526967687473944b028c0557524954"
        "45944b00749452948694529468038c036e6577948c0c636c6173733a46726f7a656e948c04706172749485948794529429529468038c0373657494"
        "8594529468187d94681468038c0474797065948c04646174659486945294430407e401029485945294738652306803681d8c056465717565948694"
        "52942952946803681d8c07446563696d616c94869452948c04312e3530948594529461652e")
    assert CODEC.load(data) == [Pair(1, Rights.WRITE), Frozen(dt.date(2020, 1, 2)), collections.deque([decimal.Decimal("1.50")])]


class Decorator:
    def __init__(self, function):
        self.function = function

    def __call__(self, *arguments):
        return self.function(*arguments)

    def __get__(self, instance, owner):
        return functools.partial(self, instance)


class Odd:
    def __init__(self):
        self.total = 0

    @functools.singledispatchmethod
    def add(self, amount):
        self.total += amount

    @add.register
    def _(self, amount: str):
        self.total += len(amount)

    @Decorator
    def scale(self, factor):
        self.total *= factor

    def _shift(self, amount):
        self.total += amount

    step = functools.partialmethod(_shift, 1)

    @functools.cached_property
    def double(self):
        return 2 * self.total

    @functools.cache
    def once(self):
        self.total += 1000


def test_descriptors_work_or_are_refused():
    with decree.Replicated(Odd()) as odd:
        assert odd.double == 0
        odd.add(1), odd.add("ab"), odd.scale(10), odd.step()
        with pytest.raises(TypeError):
            odd.scale()
        with pytest.raises(TypeError, match="once has not run"):
            odd.once()
        assert (odd.total, odd.double) == (31, 62)


@dataclasses.dataclass
class Row:
    number: int
    link: object = None


class Sheet:
    def __init__(self):
        self.by_key, self.in_order = {f"k{i}": Row(i) for i in range(500)}, [Row(i) for i in range(500)]
        self.alias = [self.by_key, self.in_order]
        self.in_order[0].link = self.by_key


@pytest.mark.parametrize("share", [
    lambda sheet: None, lambda sheet: sheet.in_order.append(sheet.in_order[7]),
    lambda sheet: sheet.by_key.update(x=sheet.in_order[7]), lambda sheet: sheet.alias.append(sheet.in_order[7]),
    lambda sheet: setattr(sheet.by_key["k1"], "link", sheet.in_order[7])])
def test_large_tables_of_objects_keep_what_they_share(share):
    def shape(sheet):
        sheet.in_order[7].number = -1
        assert sheet.alias[0] is sheet.by_key is sheet.in_order[0].link and sheet.alias[1] is sheet.in_order
        return repr(vars(sheet))

    writer, reader = (Objects(Sheet(), Codec([Row])) for _ in "ab")
    assert b"rows" in writer.first_image
    share(writer.target)
    reader.open(writer.image())
    assert shape(reader.target) == shape(writer.target)


def test_a_large_table_has_small_changes_and_takes_new_fields():
    old = Objects(Sheet(), Codec([Row]))
    del old.target.in_order[3]
    assert len(dump_plain(delta_of(old.first_image, old.image()))) < 300
    for is_slotted in False, True:
        wider = dataclasses.make_dataclass("Row", ["number", "link", ("tags", list, dataclasses.field(default_factory=list))],
                                           slots=is_slotted)
        new = Objects(type("Sheet", (), {})(), Codec([wider]))
        new.open(old.image())
        assert new.target.in_order[3] == wider(4, None, [])
