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
from decree._values import Codec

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
        copy = CODEC.decode(CODEC.encode(value, is_state=True))
        assert behaviour(copy, {}) == behaviour(value, {}), seed
        assert CODEC.canonical(copy) == CODEC.canonical(value), seed


def changed(value, **attributes):
    vars(value).update(attributes)
    return value


def test_what_would_come_back_otherwise_is_refused():
    plain, twin, keyed = Plain(), Plain(), Keyed()
    twin.__dict__ = vars(plain)
    keyed.name = "a"
    keyed.near = {keyed}
    refused = [dt.datetime(2026, 1, 1, tzinfo=OwnZone()), changed(collections.OrderedDict(), a=1), changed(Noted(1, 2), a=1),
               {float("nan"), float("nan")}, {(1, decimal.Decimal("NaN")): 1}, {}.keys(), [plain, vars(plain)], [plain, twin],
               keyed, *(type("Sub", (kind,), {})() for kind in (int, str, float, list, dict, set)), 1j, range(3),
               *map(zoneinfo.ZoneInfo.no_cache, NAMED_ZONES)]
    for value in refused:
        with pytest.raises((TypeError, ValueError), match="be replicated"):
            CODEC.encode(value, is_state=True)


def test_equal_sets_of_objects_have_equal_bytes():
    def new_set(numbers):
        return {changed(Plain(), number=number) for number in numbers}

    assert CODEC.canonical(new_set(range(50))) == CODEC.canonical(new_set(reversed(range(50)))) is not None
    assert CODEC.canonical(new_set([1, 1])) is None


def test_only_harmless_differences_are_not_compared():
    tables = {"a": 1, "b": 2}, {"b": 2, "a": 1}, {"a": 1, "b": 2, "c": 0}
    assert len({CODEC.canonical(collections.defaultdict(int, table)) for table in tables}) == 3
    assert CODEC.canonical([Frozen(1)] * 2) == CODEC.canonical([Frozen(1), Frozen(1)])


def test_the_digest_sees_contents_but_not_identity():
    def ring(*numbers):
        nodes = [[number] for number in numbers]
        for node, following in zip(nodes, nodes[1:] + nodes):
            node.append(following)
        return nodes[0]

    makers = [list, dict, lambda: ["list"], lambda: [[]], lambda: ["['list']"], lambda: [1], lambda: [True], lambda: [1.0],
              lambda: ring(1), lambda: ring(1, 2), lambda: ring(2, 1), lambda: [1, [1]], lambda: {Frozen(1), Frozen(2)},
              lambda: functools.reduce(lambda shared, _: [shared, shared], range(80), [])]
    digests = [CODEC.canonical([make()] * 2) for make in makers]
    assert digests == [CODEC.canonical([make(), make()]) for make in makers] and len(set(digests)) == len(makers)


def test_a_dense_graph_of_sets_has_a_digest():
    people = [changed(Plain(), name=name) for name in range(20)]
    for each in people:
        each.friends = set(people)
    assert CODEC.canonical(people) == CODEC.canonical(CODEC.decode(CODEC.encode(people))) is not None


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


@pytest.mark.parametrize("arguments", [(), (1, -2.5, None, True, 'a"\\'), (1 << 70,), ("é\ud800",), ('],["dict"],null]',), ([],)])
def test_the_quick_forms_of_a_call_equal_the_general_one(arguments):
    codec, call = Codec(), ("object", "put", arguments, {}, None)
    assert codec.encode_call(*call) == codec.encode(call)
    assert repr(codec.decode_call(codec.encode(call))) == repr(call)
