# SPDX-License-Identifier: MIT
"""Reads the data of releases up to 0.6.0, whose log has calls, and replays those calls one last time.

A value is JSON in UTF-8. null, booleans, numbers and strings stand for themselves. Any other value is an array of the name of
its type (_values.py) and its parts. Mutable values get numbers as they begin, from 0, and ["ref", N] repeats one. The parts are:
the text in TEXTS; the arguments in EXACT; the items; keys and values in turn, after the name of a defaultdict's factory; maxlen
and the items of a deque; the bytes of a bytearray; the value and the names of an enum; the state of an object, and its name if it
is a constant.

A call is the value (target, method, arguments, keywords, fence), where target is "object", "dicts" or "locks". An image is the
value (1, state of the object, names, (last, holders)), a line feed, and the JSON {name of a dict: {key: value}} with encoded keys
and values. The object has the number 0. names has its first attributes, and then "class:NAME FIELD ..." for each class.

A saved state is an image, or ["tuple",2], the JSON of the progress and an image, with line feeds between them. The progress has
a mode. Calls count in "calls". A call of decree_upgrade announces a member's code, and leads to "frozen". Steps lead on from
there; each is the byte 0xff, the JSON [verb, member, revision, code, draft, index, keep], a line feed, and data:

    piece    data is a part of the data of the member's next step
    claim    puts the first code in force; data is the first image, or empty
    share    data replaces the image, apart from keep[0] bytes at its beginning and keep[1] at its end; the mode is "shared"
    settle   does the same, puts the code in force, and returns to "calls"
    resume   returns from "frozen" to "calls"
"""
import base64
import collections
import contextlib
import datetime
import decimal
import enum
import json
import re
import struct
import uuid
import zoneinfo
from collections.abc import Callable
from typing import Any

from ._convert import Path
from ._errors import LockLostError, VersionError
from ._objects import Objects, unfit
from ._state import State, to_stored
from ._values import BUILT_IN, Reader, fields_of, has_own, set_state
from ._witness import Witness, attributes_of, text_of

ANNOUNCED = re.compile(rb'\["tuple","object","decree_upgrade",\["tuple",\d{1,10},"([\w.-]{1,64})",(\d+)\],\["dict"\],null\]')
SAVED_CODE = re.compile(rb'\{"decree: code": \{"": "([\w.-]{1,64})"(?:, "upgraded": "")?\}(?:, )?')  # of release 0.4.0
WITH_PROGRESS = b'["tuple",2]\n'
TEXTS: dict[str, Callable[[str], Any]] = {
    "int": lambda text: int(text, 16), "bytes": base64.b64decode, "Decimal": decimal.Decimal, "UUID": uuid.UUID,
    "date": datetime.date.fromisoformat, "time": datetime.time.fromisoformat, "datetime": datetime.datetime.fromisoformat,
    "timedelta": lambda text: datetime.timedelta(microseconds=int(text))}
EXACT: dict[str, Callable[..., Any]] = {
    "class:decree.time": lambda naive, zone, fold: naive.replace(tzinfo=zone, fold=fold),
    "class:decree.offset": datetime.timezone, "class:decree.zone": zoneinfo.ZoneInfo,
    "class:decree.nan": lambda data: struct.unpack(">d", data)[0],
    "class:decree.uuid": lambda number, is_safe: uuid.UUID(int=number, is_safe=uuid.SafeUUID(is_safe)),
    "tuple": lambda *items: items, "frozenset": lambda *items: frozenset(items)}


def parse(data: bytes) -> Any:
    return json.loads(data.decode(errors="surrogatepass"))


class TreeReader(Reader):
    def __init__(self, objects: Objects, fields: dict[str, tuple[str, ...]], *known: object) -> None:
        super().__init__(objects.codec, b"", None)
        self._fields, self._seen = fields, list(known)

    def read(self, tree: Any) -> Any:
        if type(tree) is not list:
            return tree
        name, parts = tree[0], map(self.read, tree[1:])
        if name == "ref":
            return self._seen[tree[1]]
        if name in TEXTS or name in EXACT:
            return (TEXTS.get(name) or EXACT[name])(*parts)
        if issubclass(kind := self.kind(name), enum.Enum):
            return self.member(name, *parts)
        fields = self._fields.get(name) or fields_of(kind)
        if issubclass(kind, tuple):
            return self.tuple_maker(name, fields[:len(tree) - 1])(*parts)
        if kind is collections.deque:
            value: Any = kind(maxlen=next(parts))
        elif kind is collections.defaultdict:
            value = kind(next(parts) and self.kind(tree[1]))
        else:
            value = kind() if name in BUILT_IN else self.maker(name, fields if name in self._fields else ())()
        number = len(self._seen)
        self._seen.append(value)
        if isinstance(value, dict):
            for key in parts:
                value[key] = next(parts)
        elif name in BUILT_IN:
            (value.update if kind is set else value.extend)(next(parts) if kind is bytearray else parts)
        elif (state := next(parts)) is not None:
            set_state(value, dict(zip(fields, state)) if type(state) is list and not has_own(kind, "__setstate__") else state)
        if name not in BUILT_IN and len(tree) > 2:
            self._seen[number] = self.codec.constant_for(tree[2], value)
        return self._seen[number]


class Replay:
    def __init__(self, objects: Objects, state: bytes) -> None:
        self._objects = objects
        self._code, self._mode, self._revision = None, "calls", 0
        self._pieces: dict[str, list[Any]] = {}
        self._fields: dict[str, tuple[str, ...]] = {}
        self._image = state
        self._calls: list[tuple[int, bytes]] = []  # those that count since the image, with their slots
        self._tables: dict[str, dict[str, str]] = {}
        self._methods: set[str] = set()  # those that have run
        if state.startswith(WITH_PROGRESS):
            head, _, self._image = state.removeprefix(WITH_PROGRESS).partition(b"\n")
            self._code, self._mode, self._revision, self._pieces = map(parse(head).get, ("code", "mode", "revision", "pieces"))
        elif saved := SAVED_CODE.match(state, state.find(b"\n") + 1):
            self._code, self._image = saved[1].decode(), state[:saved.start() + 1] + state[saved.end():]

    def follow(self, slot: int, command: bytes) -> None:
        if announced := ANNOUNCED.fullmatch(command):
            if self._mode != "calls" or announced[1].decode() != self._code or announced[2] != b"0" or self._revision == 0:
                self._mode = "shared" if self._mode == "shared" else "frozen"
                self._revision, self._pieces = self._revision + 1, {}
        elif command.startswith(b"\xff"):
            head, _, data = command[1:].partition(b"\n")
            self._step(data, *parse(head))
        elif self._mode == "calls" and command.startswith(b'["tuple",'):
            self._calls.append((slot, command))

    def _step(self, data: bytes, verb: str, member: int, revision: int, code: str, draft: int, index: int, keep: Any) -> None:
        earlier: list[Any] = self._pieces.pop(str(member), []) if index > 0 else [draft]
        is_expected = self._mode != "calls" or self._code is None
        if not is_expected or revision != self._revision or earlier[:1] != [draft] or len(earlier) != index + 1:
            return
        if verb == "piece":
            self._pieces[str(member)] = [*earlier, data.decode("latin-1")]
            return
        data = "".join(earlier[1:]).encode("latin-1") + data
        if verb == "claim" and self._mode == "calls":
            self._code, self._pieces = code, {}
            self._image = self._image or (b"" if self._calls else data)
        elif verb == "resume" and self._mode == "frozen":
            self._mode, self._revision, self._pieces = "calls", revision + 1, {}
        elif verb in ("share", "settle") and self._mode != "calls":
            base = self._image if self._mode == "shared" else b""
            self._image, self._calls = base[:keep[0]] + data + base[len(base) - keep[1]:], []
            self._code, self._mode = (code, "calls") if verb == "settle" else (self._code, "shared")
            self._revision, self._pieces = revision + 1, {}

    def _value(self, tree: Any, *known: object) -> Any:
        reader = TreeReader(self._objects, self._fields, *known)
        return reader.finish(reader.read(tree))

    def _key(self, text: str) -> Any:
        return self._value(tree) if type(tree := json.loads(text)) is list else tree

    def _open(self, state: State) -> None:
        objects, (head, _, tables) = self._objects, self._image.partition(b"\n")
        names = parse(head)[3][1:]
        self._fields = {name: tuple(rest) for name, *rest in (each.split(" ") for each in names if each.startswith("class:"))}
        _, attributes, _, locks = self._value(parse(head), objects.target)
        objects.restore([each for each in names if not each.startswith("class:")], None, attributes, {})
        state.last, state.holders = locks
        self._tables = parse(tables)

    def _call_dict(self, verb: str, name: str, key: Any = None, *texts: Any) -> None:
        table = self._tables.setdefault(name, {})
        if verb == "update":
            table.update(key)
        elif verb in ("clear", "popitem"):
            getattr(table, verb)() if table else None
        elif verb == "add":
            with contextlib.suppress(TypeError, ValueError, ArithmeticError):
                table[key] = text_of(self._objects.codec, self._key(table.get(key, "0")) + texts[0])
        elif verb == "swap" or (present := table.get(key)) == (expected := texts[0] if len(texts) > 1 else None) or (
                present and expected and self._key(present) == self._key(expected)):
            table.pop(key, None) if texts[-1] is None else table.update({key: texts[-1]})
        if not table:
            del self._tables[name]

    def _call(self, state: State, call: bytes) -> None:
        target, name, arguments, keywords, fence = self._value(parse(call))
        state.check_fences([fence] if fence else [])
        if target == "dicts":
            self._call_dict(name, *arguments)
        elif target == "locks":
            getattr(state, name)(*arguments)
        elif name not in self._objects.methods:
            raise VersionError(f"the journal has a call of {name}, which the class lacks. Upgrade the package first, and the "
                               "class afterwards")
        else:
            self._methods.add(name)
            try:
                self._objects.run(name, arguments, keywords)
            except MemoryError:
                raise
            except Exception:  # This was the call's result.
                pass

    def saved_state(self, witness: Witness) -> bytes:
        def contents() -> str:
            head = text_of(objects.codec, (attributes_of(objects.target), state.last, state.holders), objects.target)
            return head + json.dumps(self._tables, ensure_ascii=False)

        state, objects = State(), self._objects
        self._open(state) if self._image else objects.reset()
        for slot, call in self._calls:
            with contextlib.suppress(LockLostError):
                self._call(state, call)
            witness.after_call(slot, call, self._methods, contents)
        witness.at_end(self._methods)
        for name, table in self._tables.items():
            state.update(name, {self._key(key): to_stored(objects.codec, self._key(text)) for key, text in table.items()})
        state.head = 1, objects.image()
        return state.save()


def first_state(objects: Objects, earlier: list[tuple[int, bytes]], folder: Path | None) -> bytes:
    """Returns the saved state with which this version begins. A new cluster has no earlier data, and begins with its object."""
    if earlier[1:] and not any(data.startswith((b'["tuple",', b"\xff")) for _, data in earlier):
        raise VersionError("the cluster has the data of a Node, Log or Broadcast, which stay as they are; use another data_dir")
    try:
        replay = Replay(objects, earlier[0][1])
        for slot, command in earlier[1:]:
            replay.follow(slot, command)
        return replay.saved_state(Witness(folder))
    except Exception as error:
        raise unfit(error) from error
