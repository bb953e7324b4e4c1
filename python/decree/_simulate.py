# SPDX-License-Identifier: MIT
"""Tests a machine in a simulated cluster, under faults."""
import ctypes
import enum
import functools
import itertools
import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, fields, replace
from random import Random
from typing import Any, TypeVar

from . import _abi
from ._callbacks import Callbacks, describe
from ._convert import U32_MAX, to_bytes, to_integer, to_optional, wrong_type
from ._errors import ConflictError, LibraryError, Rejected, SimulationError, TooLargeError
from ._library import decode, error_of, library
from ._machine import FAILED, Adapter, check_function, digest_number
from ._objects import Objects
from ._results import outcome_of
from ._values import Codec
from ._waiting import Outcome, check_may_block

M = TypeVar("M")

SIZE_BYTES = 8
ARGUMENT_COUNTS = {"machine": 0, "command": 2, "digest": 1, "check": 1, "query": 2, "done": 1, "begin": 1, "end": 1}


class Faults(enum.Flag):
    """The kinds of faults in a simulation."""

    CRASHES = 1
    NETWORK = 2
    DISKS = 4
    MEMBERS = 8
    CLOCKS = 16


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
        for name in {"open", "close", "begin", "end", *functions} - {"machine", "digest"}:
            self.callbacks.attach(options, name, getattr(self, f"_{name}"), FAILED if name == "open" else 0)

    def run(self, result: _abi.decree_sim_result) -> int:
        def run_seeds() -> None:
            code = function(self._options, result)
            self.callbacks.release()
            outcome.set_result(code)

        if not hasattr(library(), "decree_sim_run"):
            raise LibraryError("decree's C library was built without the part 'simulator'; use a build that has it")
        function = library().decree_sim_run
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
        if "digest" in self._functions:
            callbacks.attach(ret_machine.contents, "digest", self._digest, 0)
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

    def _digest(self, state: int) -> int:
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


class SimulatedObjects:
    """As in a real cluster, a call runs at one machine, and the others take its effect. The state is the number of calls so far,
    and the image."""

    def __init__(self, objects: Objects, effects: dict[object, Any], outcomes: dict[bool, Exception | None]) -> None:
        self.objects, self._effects, self._outcomes = objects, effects, outcomes
        self._count, self._image = 0, effects.setdefault("first", objects.first_image)

    def apply(self, call: bytes) -> Any:
        objects, key = self.objects, (self._count, self._image, call)
        if key not in self._effects:
            name, arguments = objects.codec.load(call)
            run = functools.partial(outcome_of, objects, name, objects.codec.dump((arguments, {})))
            is_read = hasattr(objects.methods[name], "decree_reads")
            self._effects[key] = (([objects.read(self._image, name, run)], self._image) if is_read
                                  else objects.write(self._image, name, run))
        [(result, error)], self._image = self._effects[key]
        self._count += 1
        self._outcomes[error is None] = error
        objects.open(self._image)
        return result, error

    def query(self, function: Callable[[Any], object]) -> object:
        return self.objects.read(self._image, "a query", lambda: function(self.objects.target))

    def target(self) -> object:
        self.objects.open(self._image)
        return self.objects.target

    def save(self) -> bytes:
        return b"%d %s" % (self._count, self._image)

    def load(self, state: bytes) -> None:
        count, _, self._image = state.partition(b" ")
        self._count = int(count)


def is_for_replicated(make: Callable[[], object]) -> bool:
    try:
        return not hasattr(make if hasattr(make, "apply") else make(), "apply")
    except Exception:  # Ignore the exception here. The simulation makes the same call again, and reports it then.
        return False


def for_objects(functions: dict[str, Any], types: tuple[type, ...], outcomes: dict[bool, Exception | None]) -> dict[str, Any]:
    """Adapts the user's functions, which work on the object of a Replicated, to the machine that wraps this object."""
    def machine() -> SimulatedObjects:
        return SimulatedObjects(Objects(functions["machine"](), Codec(types)), effects, outcomes)

    def command(random: Random, client: int) -> bytes:
        call = functions["command"](random, client)
        if type(call) is not tuple or not call or type(call[0]) is not str or call[0] not in methods:
            raise TypeError(f"command must return a tuple of the name of a public method and its arguments, not {call!r}")
        return codec.dump((call[0], call[1:]))

    def done(completion: Completion) -> None:
        if completion.command is not None:
            name, arguments = codec.load(completion.command)
            result, error = completion.result or (None, completion.error)
            completion = replace(completion, command=(name, *arguments), result=result, error=error)
        functions["done"](completion)

    def begin(seed: int) -> None:
        effects.clear()
        if "begin" in functions:
            functions["begin"](seed)

    def on_target(function: Callable[[Any], object]) -> Callable[[SimulatedObjects], object]:
        return lambda simulated: function(simulated.target())

    def query(random: Random, client: int) -> Callable[[SimulatedObjects], object]:
        return functools.partial(SimulatedObjects.query, function=functions["query"](random, client))

    effects: dict[object, Any] = {}
    codec, methods = Codec(types), machine().objects.methods
    adapted: dict[str, Any] = {"machine": machine, "command": command, "done": done, "begin": begin}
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
    changes an attribute of its class, or if the state cannot be saved or loaded.
    All machines share this process and its clock, so a machine's use of hash(), of a set's order, or of a deadline may pass.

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
