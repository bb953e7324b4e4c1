# SPDX-License-Identifier: MIT
"""Tests a machine in a simulated cluster, under faults."""
import ctypes
import decimal
import enum
import itertools
import logging
import math
import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, fields, replace
from random import Random
from typing import Any, TypeVar

from . import _abi
from ._callbacks import Callbacks, describe
from ._code import survey_program
from ._convert import U32_MAX, to_bytes, to_integer, to_optional, wrong_type
from ._errors import ConflictError, LibraryError, MisuseError, Rejected, SimulationError, TooLargeError
from ._library import decode, error_of, library
from ._machine import FAILED, Adapter, NotSaved, check_function, digest_number
from ._objects import Objects
from ._values import Codec, all_attributes
from ._waiting import Outcome, check_may_block

M = TypeVar("M")

SIZE_BYTES = 8
REPEATS = 20  # A call that has the same outcome this often counts as deterministic.
ARGUMENT_COUNTS = {"machine": 0, "command": 2, "digest": 1, "check": 1, "query": 2, "done": 1, "begin": 1, "end": 1}


class Faults(enum.Flag):
    """The kinds of faults in a simulation."""

    CRASHES = 1
    NETWORK = 2
    DISKS = 4
    MEMBERS = 8


class Trace(enum.Enum):
    """The detail of a simulation's trace. Each level includes those before it."""

    SEEDS = 1
    MACHINE = 2
    PROTOCOL = 3


@dataclass(frozen=True)
class Completion:
    """The end of a simulated request, as its client sees it."""

    client: int
    node: int
    command: Any  # the bytes, or the tuple of a call; None for a query
    result: Any  # the result of apply or of the query
    # Rejected, or the exception of a method. LostError: the outcome is unknown. ClosedError: no node took the request.
    error: Exception | None


@dataclass(frozen=True)
class Simulation:
    """Sums over all runs of a simulation that has passed. str() gives a summary."""

    text: str
    seeds: int
    commands: int
    queries: int
    unknown: int
    applies: int
    comparisons: int
    saves: int
    loads: int
    transfers: int
    crashes: int
    partitions: int
    leaders: int
    member_changes: int
    disk_faults: int

    def __str__(self) -> str:
        return self.text


class SizedAdapter(Adapter):
    """Writes the size before a saved state, and refuses to load a state of another size.

    This is needed because the simulator also tries to load truncated states. In a real node, checksums stop such a state
    before it reaches the user's load().
    """

    def save(self) -> bytes:
        state = super().save()
        return len(state).to_bytes(SIZE_BYTES, "little") + state

    def load(self, state: bytes) -> int:
        is_whole = int.from_bytes(state[:SIZE_BYTES], "little") == len(state) - SIZE_BYTES
        return super().load(state[SIZE_BYTES:]) if is_whole else FAILED


class Simulator:
    """The callbacks of decree_sim_options. They run on a thread of their own, where no signal handler interrupts them."""

    def __init__(self, functions: dict[str, Any], options: _abi.decree_sim_options) -> None:
        self.callbacks = Callbacks(self._on_failure)
        self._functions = functions
        self._options = options
        self._is_interrupted = False
        self._sim: int | None = None  # the C simulation, while a run is under way
        self._random = Random()
        self._machines: dict[int, tuple[Adapter, Callbacks]] = {}
        self._states = itertools.count(1)
        self._queries: dict[int, Callable[[Any], object]] = {}  # each client's pending query
        for name in {"open", "close", "begin", "end", *functions} - {"machine"}:
            self.callbacks.attach(options, name, getattr(self, f"_{name}"), FAILED if name == "open" else 0)

    def run(self, result: _abi.decree_sim_result) -> int:
        def run_seeds() -> None:
            code = function(self._options, ctypes.sizeof(self._options), result, ctypes.sizeof(result))
            self.callbacks.release()
            outcome.set_result(code)

        if not hasattr(library(), "decree_sim_run_sized"):
            raise LibraryError("decree's C library was built without the part 'simulator'; use a build that has it")
        function = library().decree_sim_run_sized
        outcome: Outcome[int] = Outcome()
        try:
            threading.Thread(target=run_seeds, name="decree-simulate", daemon=False).start()
            return outcome.wait()
        finally:
            self._is_interrupted = True

    def _on_failure(self, error: BaseException) -> None:
        if self._sim is not None:
            library().decree_sim_fail(self._sim, b"%s", describe(error).encode(errors="backslashreplace"))

    def _machine(self, state: int) -> Any:
        return self._machines[state][0].machine

    def _begin(self, _context: int, sim: int, seed: int) -> None:
        self._sim = sim
        self._random.seed(seed)
        if "begin" in self._functions:
            self._functions["begin"](seed)

    def _end(self, _context: int, _sim: int, state: int | None) -> None:
        try:
            if state is not None and "end" in self._functions:
                self._functions["end"](self._machine(state))
        except BaseException as error:
            self.callbacks.fail(error)
        self._sim = None

    def _open(self, _context: int, _sim: int, _node: int, ret_machine: Any) -> int:
        machine = self._functions["machine"]()
        if any(machine is adapter.machine for adapter, _ in self._machines.values()):
            raise TypeError("the argument machine must make a new machine at each call")
        callbacks = Callbacks(self.callbacks.fail)
        adapter = SizedAdapter(machine, callbacks)
        adapter.attach_apply(ret_machine.contents)
        if not ret_machine.contents.save_begin and "digest" not in self._functions:
            raise TypeError("states cannot be compared; give the machine save and load, or pass digest")
        ret_machine.contents.context = state = next(self._states)
        self._machines[state] = adapter, callbacks
        return 0

    def _close(self, _context: int, state: int) -> None:
        self._machines.pop(state)[1].release()

    def _command(self, _context: int, _sim: int, client: int, data: int, size: int) -> int:
        if self._is_interrupted:
            raise KeyboardInterrupt
        command = to_bytes("the result of command", self._functions["command"](self._random, client))
        if len(command) > size:
            raise TooLargeError(f"a command has {len(command)} bytes, but command_bytes_max is {size}")
        ctypes.memmove(data, command, len(command))
        return len(command)

    def _query(self, _context: int, _sim: int, client: int, _data: int, _size: int) -> int:
        self._queries[client] = self._functions["query"](self._random, client)
        return 0

    def _digest(self, _context: int, state: int) -> int:
        return digest_number(self._functions["digest"](self._machine(state)))

    def _check(self, _context: int, _sim: int, _node: int, _slot: int, state: int) -> None:
        if self._functions["check"](self._machine(state)) is False:
            raise AssertionError("check returned False")

    def _done(self, _context: int, _sim: int, pointer: Any) -> None:
        outcome, result, error = pointer.contents, None, None
        if outcome.error != 0:
            error = error_of(outcome.error)
        elif outcome.is_query:
            result = self._queries[outcome.client](self._machine(outcome.state))
        else:
            try:
                result = self._machines[outcome.state][0].finish_proposal(0, outcome.slot, outcome.result)
            except Rejected as rejection:
                error = rejection
        command = None if outcome.is_query else ctypes.string_at(outcome.data, outcome.size)
        self._functions["done"](Completion(outcome.client, outcome.node, command, result, error))


class SimulatedObjects(Objects):
    """Compares each call and query with the same one at a new object, which has loaded the state."""

    values_max, time_share = 10_000, math.inf
    new: Callable[[], "SimulatedObjects"]
    expected: dict[object, object]  # All machines of a run share what each call has given in each state.
    first_caches: list[Any]  # the caches that __init__ has used
    compares_states: bool  # False if the program has a digest of its own
    # All machines share this dict. The key True exists once any call has returned. The key False has the last exception of a
    # call.
    outcomes: dict[bool, Exception | None]

    def _caches(self) -> list[Any]:
        # All machines share the caches. If each new one cleared them all, no stale entry would live long enough to be found.
        return self.first_caches if self._is_fresh else super()._caches()

    def compared(self, name: str, key: object, run: Callable[["SimulatedObjects"], Any]) -> Any:
        def effect(objects: Objects, result: object, error: object) -> object:
            return self.codec.outline(result, objects.target), type(error), self.compares_states and objects.contents()

        def after_load() -> object:
            (twin := self.new()).load(saved)
            return effect(twin, *run(twin))

        saved, outcome = self.save(), run(self)
        if (key := (hash(saved), key)) not in self.expected:
            self.expected[key] = after_load()
        if effect(self, *outcome) == (expected := self.expected[key]):
            return outcome
        caches = [f"the cache of {getattr(each, '__name__', each)}" for each in self._program.caches]
        if any(after_load() != expected for _ in range(REPEATS)):
            raise MisuseError(f"{name} is not deterministic; pass times and random numbers as arguments"
                              + "".join(f", and change no value from {each}" for each in caches))
        unsaved = [each for each in all_attributes(self.target) if f'"{each}"'.encode() not in saved] + caches
        raise MisuseError(f"{name} has another outcome after a save and a load, so it depends on something that is not saved: "
                          + ", ".join([*unsaved, "a cache, the order of a set, the identity of a value, or __setstate__"]))

    def _perform(self, call: bytes) -> Any:
        parts = _, name, _, _ = self._parse(call)
        is_read = hasattr(self.methods["object"].get(name), "decree_reads")
        with decimal.localcontext(self._program.context):
            return self.read(name, lambda: self._outcome(*parts)) if is_read else super().apply(call)

    def apply(self, call: bytes) -> tuple[Any, Exception | None]:
        result, error = self.compared(self._parse(call)[1], call, lambda objects: objects._perform(call))
        self.outcomes[error is None] = error
        return self.codec.copy(result), error

    def report_once(self, text: str) -> None:
        raise MisuseError(text)

    def save(self) -> bytes:
        """Saves the state, and fails the test if that is impossible. A real member would continue instead, with a growing
        journal."""
        try:
            return super().save()
        except NotSaved as error:
            raise TypeError(f"the state cannot be saved: {error.__context__}") from None


def is_for_replicated(make: Callable[[], object]) -> bool:
    try:
        return not hasattr(make if hasattr(make, "apply") else make(), "apply")
    except Exception:  # Ignore the exception here. The simulation makes the same call again, and reports it then.
        return False


def for_objects(functions: dict[str, Any], types: tuple[type, ...], outcomes: dict[bool, Exception | None]) -> dict[str, Any]:
    """Adapts the user's functions, which work on the object of a Replicated, to the machine that wraps this object."""
    def machine() -> SimulatedObjects:
        uses = [(each, each.cache_info()) for each in program.caches if hasattr(each, "cache_info")]
        objects = SimulatedObjects(functions["machine"](), codec, logging.getLogger("decree"), program)
        objects.first_caches = [each for each, before in uses if each.cache_info() != before]
        objects.outcomes, objects.expected = outcomes, expected
        objects.new, objects.compares_states = machine, "digest" not in functions
        return objects

    def command(random: Random, client: int) -> bytes:
        call = functions["command"](random, client)
        if type(call) is not tuple or not call or type(call[0]) is not str or call[0] not in methods:
            raise TypeError(f"command must return a tuple of the name of a public method and its arguments, not {call!r}")
        return codec.encode(("object", call[0], call[1:], {}, None))

    def done(completion: Completion) -> None:
        if completion.command is not None:
            _, name, arguments, _, _ = codec.decode(completion.command)
            result, error = completion.result or (None, completion.error)
            completion = replace(completion, command=(name, *arguments), result=result, error=error)
        functions["done"](completion)

    def begin(seed: int) -> None:
        expected.clear()
        if "begin" in functions:
            functions["begin"](seed)

    def on_target(function: Callable[[Any], object]) -> Callable[[Objects], object]:
        return lambda objects: function(objects.target)

    def query(random: Random, client: int) -> Callable[[SimulatedObjects], object]:
        function = functions["query"](random, client)
        return lambda objects: objects.compared(
            "a query", object(), lambda each: (each.read("a query", lambda: function(each.target)), None))[0]

    expected: dict[object, object] = {}
    codec, program = Codec(types), survey_program(type(functions["machine"]()), types)
    codec.name_constants(program.constants)
    methods = machine().methods["object"]
    adapted: dict[str, Any] = {"digest": Objects.contents, "machine": machine, "command": command, "done": done, "begin": begin}
    adapted |= {name: on_target(functions[name]) for name in ("digest", "check", "end") if name in functions}
    if "query" in functions:
        adapted["query"] = query
    return functions | adapted


def simulate(machine: Callable[[], M], command: Callable[[Random, int], Any], *, types: Iterable[type] | None = None,
             digest: Callable[[M], object] | None = None, check: Callable[[M], object] | None = None,
             query: Callable[[Random, int], Callable[[M], object]] | None = None,
             done: Callable[[Completion], object] | None = None,
             begin: Callable[[int], object] | None = None, end: Callable[[M], object] | None = None,
             seed: int | None = None, seeds: int | None = None, nodes: int | None = None, clients: int | None = None,
             requests: int | None = None, command_bytes_max: int = 4096, without: Faults = Faults(0),
             trace: Trace | None = None) -> Simulation:
    """Runs machines in simulated clusters with crashes, partitions, failing disks and changes of members.

    Raises SimulationError if two machines differ after the same commands, or if one of your functions raises an exception.
    With the class of a Replicated, it also does so if every call has raised one, if a read changes the state, if a method
    changes a variable that is not saved, or if it has another outcome after a load. To see that, calls and queries run twice.
    All machines share this process and its clock, so a use of hash(), of the order of a set, or of a deadline may pass.

    machine()               makes a new machine, or a new object for Replicated; usually its class
    command(random, client) returns a client's next command, chosen with random. For an object of Replicated, that is a
                            tuple of a method's name and its arguments, such as ("book", 5)
    types                   as for Replicated. If an object of Replicated has a method named apply, pass at least []
    digest(machine)         returns a value whose repr() is equal for equal states; default: the result of save.
                            A machine that saves with pickle needs one
    check(machine)          asserts your invariants, or returns False, after each apply and load
    query(random, client)   begins a linearizable read, and returns a function as Node.read() takes it
    done(completion)        receives the Completion of each command and query; a client has one at a time
    begin(seed)             resets your checker before each run
    end(machine)            receives the final state of each run
    seed, seeds             the first seed and their number; default: 100 from 1, or only the given seed
    nodes, clients          default: each seed chooses
    requests                of one run; default: about 200
    command_bytes_max       at most 65536
    without                 the Faults to leave out
    trace                   the detail of a trace on standard error

    The environment variables DECREE_SIM_SEED and DECREE_SIM_TRACE override the options.
    """
    check_may_block()
    optional = {"digest": digest, "check": check, "query": query, "begin": begin, "end": end}
    functions = {"machine": machine, "command": command, "done": (lambda completion: None) if done is None else done,
                 **{name: function for name, function in optional.items() if function is not None}}
    for name, function in functions.items():
        check_function(name, function, ARGUMENT_COUNTS[name])
    outcomes: dict[bool, Exception | None] = {}
    if types is not None or is_for_replicated(machine):
        functions = for_objects(functions, tuple(types or ()), outcomes)
    if not isinstance(without, Faults):
        raise wrong_type("without", "a decree.Faults", without)
    simulator = Simulator(functions, _abi.decree_sim_options(
        seed=to_optional("seed", seed), seeds=to_optional("seeds", seeds), nodes=to_optional("nodes", nodes, U32_MAX),
        clients=to_optional("clients", clients, U32_MAX), requests=to_optional("requests", requests, U32_MAX),
        command_bytes_max=to_integer("command_bytes_max", command_bytes_max, 1, U32_MAX), without=without.value,
        trace=0 if trace is None else Trace(trace).value))
    result = _abi.decree_sim_result()
    code = simulator.run(result)
    if code == ConflictError.code or simulator.callbacks.failure is not None:
        error = SimulationError(decode(result.text))
        error.seed = result.seed
        raise error from simulator.callbacks.failure
    if code != 0:
        raise error_of(code, result.text)
    if True not in outcomes and (last := outcomes.get(False)) is not None:
        error = SimulationError(f"every call has raised an exception, so nothing was tested; the last was {describe(last)}")
        error.seed = seed or 1
        raise error from last
    return Simulation(decode(result.text), *(getattr(result, field.name) for field in fields(Simulation)[1:]))
