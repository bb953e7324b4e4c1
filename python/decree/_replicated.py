# SPDX-License-Identifier: MIT
"""The class Replicated, which replicates an ordinary Python object."""
import contextlib
import dataclasses
import functools
import inspect
import logging
import os
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any, Concatenate, Generic, NoReturn, ParamSpec, TypeVar, cast, overload

from ._calls import Caller
from ._convert import Cluster, Path, to_optional, to_path, wrong_type
from ._errors import LockedError, MisuseError, TimedOutError, TooLargeError, VersionError
from ._hub import Hub
from ._machine import NotLoaded
from ._members import Members
from ._node import Node
from ._objects import CONTAINER_METHODS, Objects
from ._options import TLS, VALUE_BYTES_MAX, Lead
from ._requests import RequestId, to_request_id
from ._runner import Call
from ._state import VERSION, Fence, State
from ._values import SCALARS, Codec, dump_plain, load_plain
from ._waiting import Deadline, Future

T = TypeVar("T")
R = TypeVar("R")
P = ParamSpec("P")
V = TypeVar("V", bound="View")

CALL_BYTES_DEFAULT = 2 << 20
# A member that is alone in its cluster checks its state at the start, with a read that has this timeout. That read takes long
# only if the disk is full.
CHECK_SECONDS = 10


class Nothing:
    """The empty object that a Replicated uses when it is given none. Its cluster has only dicts and locks."""


@dataclasses.dataclass(frozen=True)
class Route:
    """Makes calls, with the settings of one view."""

    caller: Caller
    timeout: float | None
    fence: Fence | None = None
    request_id: RequestId | None = None
    is_stale: bool = False
    first_arguments: dict[str, bytes] = dataclasses.field(default_factory=dict, compare=False)  # of the request id, by subject

    def call(self, target: str, name: str, arguments: Any, is_read: bool, subject: str = "", continues: bool = False) -> Call:
        """The subject is a method, or a method of one dict. Such a method may continue with further calls."""
        if self.request_id is not None and not is_read and not continues:
            first = self.first_arguments.setdefault(subject, encoded := dump_plain(arguments))
            if first != encoded and load_plain(first) != arguments:
                raise MisuseError(f"{subject.split()[0]} has had other arguments under the request id {self.request_id!r}, "
                                  "so this call would be taken for its repetition; give each call its own number")
        if not is_read and len(arguments if type(arguments) is bytes else dump_plain(arguments)) > self.caller.call_bytes_max:
            raise TooLargeError(f"the call exceeds {self.caller.call_bytes_max} bytes; the option value_bytes_max sets that")
        request = None if self.request_id is None or is_read else (self.request_id, subject)
        return Call(target, name, arguments, is_read, self.is_stale, self.fence, request)

    def send(self, call: Call, waits: bool = True) -> Any:
        return (self.caller.perform if waits else self.caller.submit)(call, Deadline(self.timeout))


def stand_in(route: Route, name: str, method: Any, waits: bool) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(*arguments: object, **keywords: object) -> Any:
        check_arguments(function, len(arguments) + (function is not method), *keywords)
        is_plain = not keywords and SCALARS.issuperset(map(type, arguments))
        encoded = arguments if is_plain else route.caller.codec.dump((arguments, keywords))
        return route.send(route.call("object", name, encoded, is_read, name), waits)

    function = getattr(method, "__func__", method)
    is_read = hasattr(function, "decree_reads")
    return call


@functools.lru_cache(1024)
def check_arguments(function: Any, count: int, *keywords: str) -> None:
    inspect.signature(function).bind(*range(count), **dict.fromkeys(keywords))


def forward(name: str) -> Any:
    def call(self: Any, *arguments: object) -> Any:
        result = self._attribute(name)(*arguments)
        return iter(result) if name == "__iter__" else result

    return call if name in CONTAINER_METHODS else property(lambda self: self._attribute(name))


@functools.cache
def forwarding_class(base: type, names: frozenset[str]) -> type:
    """Returns a subclass in which these names are the object's. Python looks for them in the class before it asks __getattr__."""
    return type(base.__name__, (base,), {name: forward(name) for name in names} | {"__module__": base.__module__})


@contextlib.contextmanager
def checking_export(state: State, objects: Objects, file: Path) -> Iterator[None]:
    """Lets the open fail if the class cannot load the export. The C library then removes what it has founded."""
    def check(image: bytes) -> None:
        try:
            objects.open(image)
        except VersionError as error:
            reasons.append(error)
            raise NotLoaded from None

    reasons: list[VersionError] = []
    state.check_first_image = check
    try:
        yield
    finally:
        if reasons:
            raise VersionError(f"{os.fsdecode(file)!r} founds no cluster, because {reasons[0]}") from reasons[0].__cause__


def open_node(state: State, objects: Objects, options: dict[str, Any]) -> Node[State]:
    """A cluster of an earlier release has version 1 of the machine, until a Runner switches it. No export has that."""
    folder = None if options.get("data_dir") is None else to_path("data_dir", options["data_dir"])
    files = os.listdir(folder) if folder and os.path.isdir(folder) else []
    joins, export = options.get("join") or options.get("join_as"), options.get("found_from")
    may_be_earlier = joins or not export and files
    options.setdefault("ids_by_name", options.get("hub") is None)
    is_founded = joins or b"members" in files
    try:
        with checking_export(state, objects, export) if export and not is_founded else contextlib.nullcontext():
            return Node(state, versions=range(1 if may_be_earlier else VERSION, VERSION + 1), value_bytes_max=VALUE_BYTES_MAX,
                        without_digest=True, **options)  # No code of the user runs in its apply.
    except LockedError as error:
        raise LockedError(f"{error}. If this is a worker of a server, open the object once, before the server forks: "
                          "for gunicorn, use --preload") from None


class View:
    """What Replicated and Dict have in common. A view stands for the same data, and has other settings."""

    _route: Route
    _topic = "object", ""

    def _view(self: V, **changes: Any) -> V:
        view = object.__new__(type(self))
        vars(view).update(_route=dataclasses.replace(self._route, **changes), _topic=self._topic)
        return view

    def with_timeout(self: V, timeout: float | None) -> V:
        """Returns a view with another timeout: account.with_timeout(2).deposit(5)."""
        return self._view(timeout=timeout)

    def with_stale_reads(self: V) -> V:
        """Returns a view whose reads need no quorum. They see the last state that this member knows, which may be old."""
        return self._view(is_stale=True)

    def open_session(self) -> int:
        """Returns a new session for with_request_id(). It is valid at all members, and needs no close."""
        return int(self._route.send(self._route.call("session", "", (), True)))

    def open_session_async(self) -> Future[int]:
        """Works as open_session(), without blocking."""
        return cast(Future[int], self._route.send(self._route.call("session", "", (), True), False))

    def with_request_id(self: V, session: int, number: int) -> V:
        """Returns a view for one call, which takes effect only once. A repetition, at any member, gets the first outcome.

        A session counts its calls from 1, and remembers the last 8. The cluster remembers the last 100,000 calls, or as many as
        have 32 MiB of results. A call that it has forgotten raises ExpiredError, and changes nothing.
        """
        return self._view(request_id=to_request_id((session, number)), first_arguments={})

    def wait_for_change(self, seen: int | None = None) -> int:
        """Returns a number that stands for the present contents, as soon as it differs from `seen`. Raises TimedOutError.

        seen = x.wait_for_change() returns at once. Then read, and pass `seen` to wait for the next change.
        """
        return int(self._route.send(self._route.call("wait", self._topic[0], (self._topic[1], seen), True)))

    def wait_for_change_async(self, seen: int | None = None) -> Future[int]:
        """Works as wait_for_change(), without blocking."""
        return cast(Future[int], self._route.send(self._route.call("wait", self._topic[0], (self._topic[1], seen), True), False))


class Replicated(View, Generic[T]):
    """Opens a member of a cluster whose state is an object, and takes the place of that object.

    A call of a public method runs at this member, and its change of the state reaches all members before the caller receives
    the result or exception. If another member's change comes first, the method runs again on the new state. Methods marked
    @decree.reads, and attributes, are linearizable reads. Each method NAME also has NAME_async, which returns a Future.
    Arguments, results and attributes are copies, of plain values and of the classes in types. __len__, __getitem__ and the
    other methods of a container count as public. Type checkers follow `typed` and call_async().

    target   a new object; without it, the cluster has only what Dict and Lock put there
    types    further classes of values: dataclasses, plain classes, named tuples, enums
    timeout  of each call, in seconds; None waits for ever
    options  those of Replica, such as name, cluster and data_dir

    The class may change between two starts, and the members may differ in it. One that cannot load the state raises VersionError.

    Any thread may call it, and so may a forked child, whose calls go through this process. The object's names hide those of
    this class, which remain as super(type(x), x).node; `with` always closes.
    """

    if TYPE_CHECKING:
        @overload
        def __init__(self: "Replicated[Nothing]", /, *, types: Iterable[type] = ..., timeout: float | None = ...,
                     name: str | None = ..., cluster: Cluster | None = ..., data_dir: Path | None = ..., cluster_token: str = ...,
                     network: str = ..., hub: Hub | None = ..., tls: TLS | None = ..., join: bool = ...,
                     join_as: int | None = ..., on_members: Callable[[Members], object] | None = ...,
                     on_leader: Callable[[int | None, bool], object] | None = ..., lead: Lead = ..., listen: str | None = ...,
                     found_from: Path | None = ..., metrics_listen: str | None = ..., without_admin: bool = ...,
                     ids_by_name: bool = ..., prepare_quorum: int | None = ..., vote_quorum: int | None = ...,
                     heartbeat: float = ..., election_timeout: float = ..., value_bytes_max: int | None = ...,
                     journal_bytes: int | None = ..., without_registers: bool = ..., register_versions: int | None = ...,
                     sessions_max: int | None = ..., logger: logging.Logger | None = ...) -> None:
            ...

        @overload
        def __init__(self, target: T, /, *, types: Iterable[type] = ..., timeout: float | None = ...,
                     name: str | None = ..., cluster: Cluster | None = ..., data_dir: Path | None = ..., cluster_token: str = ...,
                     network: str = ..., hub: Hub | None = ..., tls: TLS | None = ..., join: bool = ...,
                     join_as: int | None = ..., on_members: Callable[[Members], object] | None = ...,
                     on_leader: Callable[[int | None, bool], object] | None = ..., lead: Lead = ..., listen: str | None = ...,
                     found_from: Path | None = ..., metrics_listen: str | None = ..., without_admin: bool = ...,
                     ids_by_name: bool = ..., prepare_quorum: int | None = ..., vote_quorum: int | None = ...,
                     heartbeat: float = ..., election_timeout: float = ..., value_bytes_max: int | None = ...,
                     journal_bytes: int | None = ..., without_registers: bool = ..., register_versions: int | None = ...,
                     sessions_max: int | None = ..., logger: logging.Logger | None = ...) -> None:
            ...

        def __init__(self, *target: Any, **options: Any) -> None:
            ...
    else:
        def __init__(self, target=None, /, *, types=(), timeout=30, code=None, compare_states=None, **options):
            self._open(Nothing() if target is None else target, types, timeout, options)  # The other two have no effect.

        def __getattr__(self, name):  # Type checkers must not see this, or they would accept any name.
            return self._attribute(name)

    def _open(self, target: object, types: Iterable[type], timeout: float | None, options: dict[str, Any]) -> None:
        Deadline(timeout)
        call_bytes_max = to_optional("value_bytes_max", options.pop("value_bytes_max", None), VALUE_BYTES_MAX)
        objects, state = Objects(target, Codec(types)), State(target)
        own = {name for name in dir(type(self)) if name[0] != "_"}
        objects.reserved = (own | {f"{name}_async" for name in objects.methods}) - set(dir(target))
        with contextlib.ExitStack() as on_error:
            node = on_error.enter_context(open_node(state, objects, options))
            caller = Caller(node, objects, call_bytes_max or CALL_BYTES_DEFAULT)
            if node.data_dir is not None and len(node.members()) == 1:
                with contextlib.suppress(TimedOutError):
                    caller.perform(Call("object", "__doc__", (), True), Deadline(CHECK_SECONDS))
            on_error.pop_all()
        vars(self)["_route"] = Route(caller, timeout)
        if names := frozenset(objects.methods.keys() & CONTAINER_METHODS | own - objects.reserved):
            base: type = type(self)
            object.__setattr__(self, "__class__", forwarding_class(base, names))

    def _attribute(self, name: str) -> Any:
        if name != "_route" and name not in vars(self):
            caller = self._route.caller
            if (plain := name.removesuffix("_async") if name in caller.reserved else name) in caller.methods:
                vars(self)[name] = stand_in(self._route, plain, caller.methods[plain], plain == name)
        if name.startswith("_") and name not in vars(self):
            raise AttributeError(f"{name} is not public, so it is not available through Replicated")
        return vars(self).get(name) or self._route.send(self._route.call("object", name, (), True))

    @property
    def typed(self) -> T:
        """This very object, which type checkers take for one of your class: account.typed.deposit(5)."""
        return cast(T, self)

    def call_async(self, method: Callable[Concatenate[T, P], R], /, *arguments: P.args, **keywords: P.kwargs) -> Future[R]:
        """Works as NAME_async, in a form that type checkers follow: await account.call_async(Account.deposit, 5)."""
        if (name := getattr(method, "__name__", "")) not in self._route.caller.methods:
            raise wrong_type("method", "a public method of the replicated class", method)
        return cast(Future[R], stand_in(self._route, name, self._route.caller.methods[name], False)(*arguments, **keywords))

    @property
    def node(self) -> Node[Any]:
        """The member, for its status, metrics, hand-over and changes of members."""
        return self._route.caller.node

    def close(self) -> None:
        """Closes the member. In a forked child it does nothing."""
        self._route.caller.close()

    def __setattr__(self, name: str, value: object) -> NoReturn:
        raise AttributeError(f"only methods can change a replicated object; write one that sets {name}")

    def __enter__(self) -> "Replicated[T]":
        return self

    def __exit__(self, *exception: object) -> None:
        Replicated.close(self)

    def __reduce__(self) -> NoReturn:
        raise TypeError("a replicated object cannot be copied or pickled; a forked child may use it as it is")
