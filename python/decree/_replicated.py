# SPDX-License-Identifier: MIT
"""The class Replicated, which replicates an ordinary Python object."""
import contextlib
import dataclasses
import functools
import glob
import inspect
import logging
import os
import re
import secrets
import zlib
from collections.abc import Callable, Iterable
from typing import Any, NoReturn

from ._calls import Caller
from ._code import survey_program
from ._errors import Error, InvalidError, LockedError, MachineError, TimedOutError, VersionError
from ._library import call_explained, library
from ._node import Node
from ._objects import CONTAINER_METHODS, Objects
from ._session import RETRY_SECONDS, Session
from ._threads import pause
from ._upgrades import CODE, VERSIONS, Upgrades
from ._values import Codec
from ._waiting import Deadline, Future
from ._witness import KIND, Witness

# A member that is alone in its cluster checks its state at the start, with a read that has this timeout. That read takes long
# only if the disk is full.
CHECK_SECONDS = 10
DRAIN_SECONDS = 1.0
SAVE_MS = 10_000


class Nothing:
    """The empty object that a Replicated uses when it is given none. Its cluster has only dicts and locks."""


@dataclasses.dataclass(frozen=True)
class Route:
    """Encodes calls and sends them to the node. A Route holds the timeout of these calls, and the lock that guards them if
    any."""

    caller: Caller
    timeout: float | None
    fence: tuple[str, int] | None = None

    def perform(self, target: str, name: str, *arguments: object, keywords: dict[str, object] | None = None,
                convert: Callable[[Any], Any] = lambda result: result, waits: bool = True) -> Any:
        caller = self.caller
        method = caller.node.machine.methods[target].get(name)
        is_read = method is None or hasattr(getattr(method, "__func__", method), "decree_reads")
        call = caller.codec.encode_call(target, name, arguments, keywords or {}, self.fence)
        send: Any = caller.perform if waits else caller.submit
        return send(is_read, call, convert, Deadline(self.timeout))

    def submit(self, *arguments: Any, **options: Any) -> Future[Any]:
        future: Future[Any] = self.perform(*arguments, **options, waits=False)
        return future


def stand_in(route: Route, name: str, method: Any, waits: bool) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(*arguments: object, **keywords: object) -> Any:
        check_arguments(function, len(arguments) + (function is not method), *keywords)
        return route.perform("object", name, *arguments, keywords=keywords, waits=waits)

    function = getattr(method, "__func__", method)
    return call


@functools.lru_cache(1024)
def check_arguments(function: Any, count: int, *keywords: str) -> None:
    inspect.signature(function).bind(*range(count), **dict.fromkeys(keywords))


def forward(name: str) -> Callable[..., Any]:
    def call(self: object, *arguments: object) -> Any:
        result = vars(self)[name](*arguments)
        return iter(result) if name == "__iter__" else result

    return call


@functools.cache
def container_class(base: type, names: tuple[str, ...]) -> type:
    """Returns a subclass of `base` that forwards methods such as __len__. A subclass is needed because Python looks such
    methods up in the class, not in the object."""
    body: dict[str, Any] = {name: forward(name) for name in names}
    return type(base.__name__, (base,), body | {"__module__": base.__module__})


def save_before_close(session: Session, machine: Upgrades) -> None:
    """Makes the node save its state. The next start then replays no call, so the class may change in between."""
    if session.ended is not None:
        return
    deadline = Deadline(DRAIN_SECONDS)
    while session.has_requests and deadline.left() > 0:
        pause(RETRY_SECONDS)
    if machine.has_unsaved_calls:
        try:
            call_explained(library().decree_node_save_wait, session.node, SAVE_MS)
        except Error as error:
            session.logger.warning("the state was not saved, so the next start may need the same class: %s", error)


def open_node(machine: Upgrades, compares: bool, options: dict[str, Any]) -> Node[Upgrades]:
    # With a version of its own, a member checks its replays, but compares with no peer.
    version = KIND if compares else zlib.crc32(ascii(options.get("name")).encode()) ^ 1
    witness = machine.witness
    is_missing = bool(witness.path) and not os.path.exists(witness.path)
    # Without that file, a used folder accepts whatever its replay gives. So it opens with a version that no note has.
    accepts = is_missing and bool(glob.glob("*", root_dir=os.path.dirname(witness.path)))
    try:
        node = Node(machine, digest=Upgrades.digest, digest_version=secrets.randbits(32) if accepts else version,
                    versions=VERSIONS, **options)
    except VersionError as error:
        raise VersionError(str(error).replace("raise the version of the digest", witness.remedy)) from None
    except LockedError as error:
        raise LockedError(f"{error}. If this is a worker of a server, open the object once, before the server forks: "
                          "for gunicorn, use --preload") from None
    node._session.cleanups.callback(witness.close)
    if accepts:
        node.compare_states(Upgrades.digest, version=version)
    if is_missing:
        witness.create()
    return node


class Replicated:
    """Opens a member of a cluster whose state is an object, and takes the place of that object.

    A call of a public method runs at all members, in the same order, and the caller receives its result or exception. So
    methods must be deterministic. Those marked @decree.reads, and attributes, are read at this member, linearizably.
    Each method NAME also has NAME_async, which returns a Future. Arguments, results and the saved attributes are copies,
    of plain values and of the classes in types. __len__, __getitem__ and the other methods of a container count as public.

    target   a new object; without it, the cluster has only what Dict and Lock put there
    types    further classes of values: dataclasses, plain classes, named tuples, enums
    timeout  of each call, in seconds; None waits for ever
    code     replaces the fingerprint by which the package notices that the class has changed
    compare_states   False lets members go on whose states differ
    options  those of Replica, such as name, cluster and data_dir

    The class may change between two starts, and the members may differ in it for a while. No call runs again under other
    code. If a member cannot get the state otherwise, it raises VersionError with the remedy.

    Any thread may call it, and so may a forked child, whose calls go through this process. A method of the object hides
    node, close or with_timeout; `with` always closes.
    """

    _route: Route

    def __init__(self, target: object = None, /, *, types: Iterable[type] = (), timeout: float | None = 30,
                 code: str | None = None, compare_states: bool = True, **options: Any) -> None:
        if code is not None and not re.fullmatch(CODE, code):
            raise InvalidError(f"code must have 1 to 64 letters, digits, dots, dashes and underscores, not {code!r}")
        Deadline(timeout)
        types = tuple(types)
        logger = options.get("logger") or logging.getLogger("decree")
        target, codec = Nothing() if target is None else target, Codec(types)
        program = survey_program(type(target), types)
        codec.name_constants(program.constants)
        program = dataclasses.replace(program, code=code, earlier_code=code) if code else program
        witness = Witness(options.get("data_dir"), bool(compare_states))
        machine = Upgrades(Objects(target, codec, logger, program), program, witness, logger)
        options.setdefault("ids_by_name", options.get("hub") is None)
        try:
            with contextlib.ExitStack() as on_error:
                node = on_error.enter_context(open_node(machine, compare_states, options))
                caller = Caller(node)
                if node.data_dir is not None:
                    node._session.before_close = functools.partial(save_before_close, node._session, machine)
                    if len(node.members()) == 1:
                        with contextlib.suppress(TimedOutError):
                            node.read(caller.upgrader.check_alone, timeout=CHECK_SECONDS)
                on_error.pop_all()
        except MachineError as error:
            raise error.__cause__ if isinstance(error.__cause__, VersionError) else error
        self._bind(Route(caller, timeout))

    def _bind(self, route: Route) -> None:
        methods = route.caller.node.machine.methods["object"]
        vars(self).update({f"{name}_async": stand_in(route, name, method, False) for name, method in methods.items()})
        vars(self).update({name: stand_in(route, name, method, True) for name, method in methods.items()}, _route=route)
        if names := tuple(name for name in CONTAINER_METHODS if name in methods):
            base: type = type(self)
            object.__setattr__(self, "__class__", container_class(base, names))

    def _view(self, **changes: Any) -> "Replicated":
        view = object.__new__(Replicated)
        view._bind(dataclasses.replace(self._route, **changes))
        return view

    def with_timeout(self, timeout: float | None) -> "Replicated":
        """Returns a stand-in for the same object with another timeout: account.with_timeout(2).deposit(5)."""
        return self._view(timeout=timeout)

    @functools.cached_property
    def node(self) -> Node[Any]:
        """The member, for its status, metrics, hand-over and changes of members."""
        return self._route.caller.node

    def close(self) -> None:
        """Closes the member. In a forked child it does nothing."""
        self._route.caller.node.close()

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(f"{name} is not public, so it is not available through Replicated")
        return self._route.perform("object", name)

    def __setattr__(self, name: str, value: object) -> NoReturn:
        raise AttributeError(f"only methods can change a replicated object; write one that sets {name}")

    def __enter__(self) -> "Replicated":
        return self

    def __exit__(self, *exception: object) -> None:
        Replicated.close(self)

    def __reduce__(self) -> NoReturn:
        raise TypeError("a replicated object cannot be copied or pickled; a forked child may use it as it is")
