# SPDX-License-Identifier: MIT
"""The machine behind Replicated: the bytes of its object, its dicts and its locks. It runs no code of the program.

A command is a plain pickle (_values.py) of (verb, arguments, fences, ticket or None). The verbs are the methods in
State.VERBS. A fence is the name and the token of a lock that must still be held. A saved state is a plain pickle of
(revision, image, tables, stamps, changes, last, holders, results); __init__ describes them. Both belong to version 3 of the
machine, which commit 99770cec is the first to write. Before that version, commands and states are only kept,
for _earlier.py.

A method may have to run several times until its change counts, so it cannot itself be a request of the C library. The request is
the verb "ticket" instead. All repetitions get the same ticket, under which the first outcome that counts is kept.
"""
import collections
import decimal
import time
from collections.abc import Callable, Container
from typing import Any

from ._delta import Delta, patched
from ._errors import ExpiredError, LockLostError, Rejected
from ._machine import NotSaved
from ._values import SCALARS, Codec, Writer, digest_of, dump_plain, load_plain

VERSION = 3
RESULTS_MAX, RESULT_BYTES_MAX = 100_000, 32 << 20
MISSING = ()  # the stored form of no value
TRAPS: Any = [decimal.InvalidOperation, decimal.Overflow]
Fence = tuple[str, int]


def to_stored(codec: Codec, value: Any) -> Any:
    """Returns the form in which a table keeps a value: a scalar is itself, a Decimal is (text,), and all else is bytes.

    These are its pickle, which ends with a dot, and then the shapes of its listed classes (_values.py), with spaces between them.
    """
    if type(value) in SCALARS:
        return value
    if type(value) is decimal.Decimal:
        return (str(value),)
    return (writer := Writer(codec)).write(value) + b" ".join(sorted(each.shape for each in writer.makers))


def shapes_in(stored: Any) -> list[bytes]:
    return stored[stored.rindex(b".") + 1:].split() if type(stored) is bytes else []


def is_foreign(stored: Any, known: Container[bytes]) -> bool:
    """Returns True if other classes have written the value. `known` has the caller's shapes, and digests of checked values."""
    return not all(each in known for each in shapes_in(stored)) and digest_of(stored) not in known


def from_stored(codec: Codec, stored: Any) -> Any:
    return codec.load(stored) if type(stored) is bytes else decimal.Decimal(stored[0]) if type(stored) is tuple else stored


class State:
    VERBS = {"piece", "ticket", "change", "update", "put", "pop", "setdefault", "clear", "replace", "add", "take", "renew",
             "release"}
    version, decree_slot = 1, 0  # The node sets these.

    def __init__(self, target: object = None) -> None:
        self.decree_target = target  # Adapter.claim() reserves this object for one node.
        self.head = 0, b""  # the object's revision, which is 0 until a first state has come, and its image (_objects.py)
        self.tables: dict[str, dict[Any, Any]] = {}
        self.stamps: dict[str, int] = {}  # the number of each table's last change
        self.changes = 0  # the number of changes of all tables
        self.last = 0  # the last number that was given to a token, a renewal or a ticket
        self.holders: dict[str, tuple[str, int, int, float]] = {}  # by the lock's name: owner, token, renewal, ttl
        self.results: collections.OrderedDict[int, bytes] = collections.OrderedDict()  # by ticket, the oldest first
        self._result_bytes = 0
        # The rest is not replicated.
        self.earlier = [(0, b"")]  # a state of an earlier version, and the commands after it, with their slots
        self.work = 0  # the bytes that a start would have to copy, since the last save
        # The members that have lost a race, in order: how long each asks the others to wait, and since when it is next.
        self.losers: dict[int, float] = {}
        self.turn_began = 0.0
        self.on_change: Callable[[], None] = lambda: None
        self.check_first_image: Callable[[bytes], None] = lambda _: None  # may raise NotLoaded
        self._heard: dict[str, float] = {}  # when this member applied each lock's last renewal
        self._scalar_tables: set[str] = set()
        self._pieces: dict[bytes, list[bytes]] = collections.defaultdict(list)

    def apply(self, command: bytes) -> Any:
        if self.version < VERSION:
            self.earlier.append((self.decree_slot, command))
            return None
        self.work += len(command)
        try:
            verb, arguments, fences, ticket = load_plain(command)
            if verb not in self.VERBS or (self.head[0] == 0 and verb != "piece"):
                raise ValueError("its verb is unknown")
            if first := self.result_of(ticket):
                return load_plain(first)
            self.check_fences(fences)
            result = getattr(self, verb)(*arguments)
        except (LockLostError, ExpiredError) as error:
            return error
        except MemoryError:
            raise
        except Exception as error:
            raise Rejected(f"the command does not fit a replicated object: {error!r}") from None
        if ticket is not None and (verb not in ("put", "pop", "replace", "add") or result[0]):
            self._remember(ticket, dump_plain(result))
        self.on_change()
        return result

    def check_fences(self, fences: list[Fence]) -> None:
        for name, token in fences:
            if self.holders.get(name, (0, 0))[1] != token:
                raise LockLostError(f"token {token} no longer holds the lock {name!r}, so the call has changed nothing")

    def ticket(self, _subject: str) -> int:
        self.last += 1
        self._remember(self.last, b"")
        return self.last

    def result_of(self, ticket: int | None) -> bytes:
        """Returns no bytes if the call has yet to take effect."""
        if (result := b"" if ticket is None else self.results.get(ticket)) is None:
            raise ExpiredError("the cluster has forgotten this request; it is not applied, but an earlier attempt may have been")
        return result

    def _remember(self, ticket: int, result: bytes) -> None:
        self.results[ticket] = result
        self._result_bytes += len(result)
        while len(self.results) > RESULTS_MAX or (self._result_bytes > RESULT_BYTES_MAX and len(self.results) > 1):
            self._result_bytes -= len(self.results.popitem(last=False)[1])

    def stamp(self, kind: str, name: str) -> int:
        """Returns a number that is another one after each change of the object, of a dict, or of a lock."""
        if kind == "object":
            return self.head[0]
        return self.stamps.get(name, 0) if kind == "dict" else self.holders.get(name, (0, 0, 0))[2]

    def save(self) -> bytes:
        if self.head[0] == 0:
            raise NotSaved
        self.work = 0
        return dump_plain((*self.head, self.tables, self.stamps, self.changes, self.last, self.holders, dict(self.results)))

    def load(self, state: bytes) -> None:
        if self.version < VERSION:
            self.earlier = [(0, state)]
            return
        revision, image, self.tables, self.stamps, self.changes, self.last, holders, results = load_plain(state)
        if self.head[0] == 0:
            self.check_first_image(image)
        self._heard = {name: self._heard[name] if self.holders.get(name) == holder else time.monotonic()
                       for name, holder in holders.items()}
        self.holders, self.results = holders, collections.OrderedDict(results)
        self._result_bytes = sum(map(len, results.values()))
        self.head, self.earlier = (revision, image), []
        self._scalar_tables = {name for name, table in self.tables.items() if SCALARS.issuperset(map(type, table.values()))}
        self._pieces.clear()
        self.on_change()

    # ---- the object ----

    def piece(self, draft: bytes, index: int, count: int, data: bytes) -> None:
        """Takes a part of a first saved state. The first one that is complete counts."""
        if self.head[0] == 0 and index == len(self._pieces[draft]):
            self._pieces[draft].append(data)
            if index == count - 1:
                self.load(b"".join(self._pieces[draft]))

    def change(self, member: int, patience: float, revision: int, delta: Delta | None, results: dict[int, bytes]) -> bool:
        """Takes the effect of calls that have run on this revision, unless another change has come first."""
        is_next = next(iter(self.losers), member) == member
        if not (counts := revision == self.head[0]):
            self.losers[member] = float(patience)
        elif delta is not None:
            image = patched(self.head[1], delta)
            for ticket, result in results.items():
                self._remember(ticket, result)
            self.head, self.work = (revision + 1, image), self.work + len(image)
        if counts:
            if not is_next and time.monotonic() > self.turn_ends():
                del self.losers[next(iter(self.losers))]
                is_next = True
            self.losers.pop(member, None)
        if is_next:
            self.turn_began = time.monotonic()
        return counts

    def turn_ends(self) -> float:
        return self.turn_began + next(iter(self.losers.copy().values()), 0)

    # ---- dicts; their values have the form of to_stored() ----

    def get(self, name: str, key: object) -> Any:
        return self.tables.get(name, {}).get(key, MISSING)

    def copy(self, name: str) -> tuple[dict[Any, Any], bool]:
        """Also returns whether a value may need from_stored()."""
        return self.tables.get(name, {}).copy(), name not in self._scalar_tables

    def count(self, name: str) -> int:
        return len(self.tables.get(name, {}))

    def update(self, name: str, items: dict[Any, Any]) -> None:
        if not SCALARS.issuperset(map(type, items.values())):
            self._scalar_tables.discard(name)
        elif name not in self.tables:
            self._scalar_tables.add(name)
        self.tables.setdefault(name, {}).update(items)
        self.stamps[name] = self.changes = self.changes + 1
        if not self.tables[name]:
            self.clear(name)

    def clear(self, name: str) -> None:
        self.tables.pop(name, None)
        self.stamps.pop(name, None)
        self._scalar_tables.discard(name)

    def put(self, name: str, items: dict[Any, Any], known: list[bytes]) -> tuple[bool, dict[Any, Any]]:
        """Works as update(), unless that would overwrite foreign values. It returns those, for the caller to check."""
        table, shapes = self.tables.get(name, {}), set(known)
        if not (foreign := {key: table[key] for key in items if is_foreign(table.get(key), shapes)}):
            self.update(name, items)
        return not foreign, foreign

    def pop(self, name: str, key: object, known: list[bytes] | None = None) -> tuple[bool, Any, Any]:
        """Removes a key, or for None the last one, unless its value is foreign. Returns whether it has, the key and the value."""
        table, is_last = self.tables.get(name, {}), key is None
        if (stored := table.get(key := next(reversed(table), None) if is_last else key, MISSING)) == MISSING:
            return True, key, stored
        if counts := known is None or not is_foreign(stored, known):
            table.popitem() if is_last else table.pop(key)  # popitem() leaves no gap that the next one would have to pass.
            self.update(name, {})
        return counts, key, stored

    def setdefault(self, name: str, key: object, value: object) -> Any:
        return self.replace(name, key, MISSING, value)[1]

    def replace(self, name: str, key: object, expected: object, value: object) -> tuple[bool, Any]:
        """Returns whether the key had the expected value, and what it has now."""
        if (present := self.get(name, key)) != expected and (present == present or expected == expected):  # NaN equals NaN here.
            return False, present
        self.pop(name, key) if value == MISSING else self.update(name, {key: value})
        return True, value

    def add(self, name: str, key: object, amount: Any, precision: int, rounding: str) -> tuple[bool, Any]:
        """Works as replace(). It adds only numbers, and leaves other sums to the caller."""
        present = self.get(name, key)
        terms = [0 if present == MISSING else present, amount]
        try:
            if {int, float}.issuperset(map(type, terms)):
                return self.replace(name, key, present, terms[0] + terms[1])
            if {int, tuple}.issuperset(map(type, terms)):
                context = decimal.Context(precision, rounding, -999999, 999999, 1, 0, [], TRAPS)
                total = context.add(*(decimal.Decimal(each if type(each) is int else each[0]) for each in terms))
                return self.replace(name, key, present, (context.to_sci_string(total),))
        except ArithmeticError:
            pass
        return False, present

    # ---- locks ----
    # No command's result depends on a clock. Each member measures for itself how long a holder has been silent, from the time at
    # which it has applied the last renewal. The holder counts from the earlier time at which it has sent that renewal, so it
    # regards the lock as expired before anybody else does.

    def _hold(self, name: str, owner: str, token: int | None, ttl: float) -> int:
        self._heard[name] = time.monotonic()
        self.holders[name] = owner, token or self.last + 1, self.last + 1, float(ttl)
        self.last += 1
        return token or self.last

    def watch(self, name: str) -> tuple[int, float]:
        """Returns the number of the lock's last renewal, and the seconds until another owner may take over."""
        if (holder := self.holders.get(name)) is None:
            return 0, 0
        return holder[2], self._heard.get(name, time.monotonic()) + holder[3] - time.monotonic()

    def take(self, name: str, owner: str, ttl: float, expired: int) -> int | None:
        return None if name in self.holders and self.holders[name][2] != expired else self._hold(name, owner, None, ttl)

    def renew(self, name: str, owner: str) -> bool:
        holder = self.holders.get(name)
        return holder is not None and holder[0] == owner and self._hold(name, owner, holder[1], holder[3]) > 0

    def release(self, name: str, owner: str) -> bool:
        if name not in self.holders or self.holders[name][0] != owner:
            return False
        del self.holders[name]
        self._heard.pop(name, None)
        return True
