# SPDX-License-Identifier: MIT
"""Carries out the calls of a Replicated at one member.

Calls of dicts and locks go to the node as they are. Methods run on a thread of their own: it runs all that wait on the latest
state, and proposes the change of the state's bytes. Their results are delivered if that change counts. If another member's came
first, they run again, and the other members wait for this one.
"""
import _queue
import collections
import contextlib
import dataclasses
import decimal
import functools
import os
import threading
import time
from typing import Any, NamedTuple, NoReturn

from ._delta import delta_of
from ._earlier import first_state
from ._errors import ClosedError, Error, ExpiredError, FullError, LockLostError, LostError, TooLargeError, VersionError
from ._library import check, library
from ._node import Node
from ._objects import Objects
from ._options import VALUE_BYTES_MAX
from ._requests import RequestId, proposal, session_request
from ._results import dump_outcome, load_outcome, outcome_of
from ._session import RETRY_SECONDS, UNANSWERED, Diverted, Request, timed_request
from ._state import VERSION, Fence, State
from ._threads import pause, start_thread
from ._values import dump_plain
from ._waiting import Deadline, Future, callback_threads, settle

JOBS_MAX = 1 << 16
BATCH_MAX = 4096
PIECE_BYTES = 1 << 20
WORK_MAX = 4 << 30  # A member saves its state before a start would have to copy more bytes than this.
PATIENCE_SECONDS = 0.05  # The others wait this long for a member that has lost a race, and twice as long as it has tried.
STALE_SECONDS = 0.05  # A stale read waits this long for a change that is under way, which spares it a load.
SLOW_BYTES = 20_000  # A pass over a larger state costs more than a read.
MIX_SECONDS = 10.0
LOOK_SECONDS = 0.2
UNCHANGED = "no change was seen"
MIXED = ("the call has changed nothing, because the cluster still has the data of decree 0.6.0 or earlier. It converts them when "
         "all members run with this release of the package; upgrade and start the others, or remove them")


class Call(NamedTuple):
    """Has only plain values."""

    target: str  # "object", "state" for the methods of State, "wait" or "session"
    name: str
    arguments: Any  # for the object: a tuple of scalars, or the bytes of (arguments, keywords)
    is_read: bool
    is_stale: bool = False
    fence: Fence | None = None
    request: tuple[RequestId, str] | None = None  # its id, and the method that it is for

    @property
    def fences(self) -> list[Fence]:
        return [] if self.fence is None else [self.fence]


@dataclasses.dataclass(eq=False)
class Job:
    call: Call
    deadline: Deadline
    waiter: Any  # an Outcome or a Future
    ticket: int | None = None  # of its request (_state.py)


class Flight(NamedTuple):
    future: Future[Any]
    jobs: list[Job]
    outcomes: list[Any]
    sent_at: float


def drained(jobs: collections.deque[Job]) -> list[Job]:
    taken = []
    with contextlib.suppress(IndexError):
        while True:
            taken.append(jobs.popleft())
    return taken


class Runner:
    def __init__(self, node: Node[State], objects: Objects) -> None:
        self._session, self._adapter, self._folder, self._objects = node._session, node._adapter, node.data_dir, objects
        self._state = node.machine
        self._bell: Any = _queue.SimpleQueue()
        self._arrived: collections.deque[Job] = collections.deque()
        self._early: collections.deque[Job] = collections.deque()  # These have waited for a first state, or for a ticket.
        self._watchers: dict[Job, None] = {}
        self._is_closed = self._has_ended = False
        # Only the runner's thread uses these.
        self._calls: list[Job] = []
        self._reads: list[Job] = []
        self._flight: Flight | None = None
        self._tried = 0.0  # the seconds that the waiting calls have spent on lost races
        self._own_revision, self._has_rival = 0, False  # True if the last slow pass has followed another member's change
        self._state.on_change = self._on_change
        node._session.cleanups.callback(self._close)
        start_thread("decree-runner", self._run, decimal.getcontext().copy())

    @property
    def is_busy(self) -> bool:
        return bool(self._early or self._arrived or self._calls or self._flight or self._session.has_requests)

    def accept(self, job: Job) -> None:
        """Any thread may call this. Raises FullError or ClosedError if the job is not taken."""
        call, node = job.call, self._session.node
        if self._session.is_stopping:
            raise self._session.refusal()
        if not (is_early := self._state.head[0] == 0) and call.request is not None and job.ticket is None:
            command = dump_plain(("ticket", (call.request[1],), [], None))
            self._send(proposal(node, command, call.request[0], functools.partial(self._finish_ticket, job)), job.waiter)
        elif is_early or (call.target == "object" and (call.is_stale or not call.is_read)):
            if len(self._early) + len(self._arrived) + len(self._calls) + len(self._reads) >= JOBS_MAX:
                raise FullError("too many calls are under way; wait for earlier ones, then call again")
            self._queue(job, is_early)
        elif call.target == "session":
            self._send(session_request(node), job.waiter)
        elif call.target == "wait" and call.is_stale:
            self._watch(job)
        elif call.is_read and call.is_stale:
            settle(job.waiter, self._finish_read(job, 0), None)
        elif call.is_read:
            self._send(Request(library().decree_node_read, (node,), functools.partial(self._finish_read, job)), job.waiter)
        else:
            self._send(self._proposal(call.name, call.arguments, call.fences, job.ticket), job.waiter)

    def _send(self, request: Request[Any], waiter: Any) -> None:
        if not self._session.resubmit(request, waiter):
            raise FullError("too many requests are under way; wait for earlier ones, then send this one again")

    def _proposal(self, *parts: object) -> Request[Any]:
        return proposal(self._session.node, dump_plain(parts), None, self._finish_proposal)

    def _finish_ticket(self, job: Job, *arguments: int) -> NoReturn:
        job.ticket = self._adapter.finish_proposal(*arguments)
        raise Diverted(lambda _: self._queue(job, is_early=True))

    def _finish_proposal(self, *arguments: int) -> Any:
        if isinstance(result := self._adapter.finish_proposal(*arguments), (LockLostError, ExpiredError)):
            raise result
        return result

    def _finish_read(self, job: Job, code: int, *_: int) -> Any:
        check(code)
        if job.call.target != "state":
            raise Diverted(lambda _: self._queue(job) if job.call.target == "object" else self._watch(job))
        self._state.check_fences(job.call.fences)
        return getattr(self._state, job.call.name)(*job.call.arguments)

    def _queue(self, job: Job, is_early: bool = False) -> None:
        (jobs := self._early if is_early else self._arrived).append(job)
        self._bell.put(None)
        if self._has_ended:
            self._fail(drained(jobs), self._session.refusal())

    def _fail(self, jobs: list[Job], error: BaseException) -> None:
        for job in jobs:
            settle(job.waiter, None, error)

    def _close(self) -> None:
        self._is_closed = True
        self._bell.put(None)
        self._wake_watchers()

    # ---- waiting for a change ----

    def _watch(self, job: Job) -> None:
        self._watchers[job] = None
        self._wake_watchers()

    def _wake_watchers(self) -> None:
        for job in self._watchers.copy():
            stamp = self._state.stamp(job.call.name, job.call.arguments[0])
            has_changed = stamp != job.call.arguments[1]
            if (has_changed or self._is_closed or job.deadline.left() == 0) and self._watchers.pop(job, self) is None:
                error = self._session.refusal() if self._is_closed else job.deadline.error(UNCHANGED)
                settle(job.waiter, stamp, None if has_changed else error)

    def _on_change(self) -> None:
        if self._watchers:
            self._wake_watchers()
        if self._calls or self._early:
            self._bell.put(None)
        if self._state.work > WORK_MAX:
            self._state.work = 1
            with contextlib.suppress(Error):
                self._session.submit(timed_request(library().decree_node_save, self._session.node, 60_000, timeout=60))

    # ---- the thread ----

    def _run(self, context: decimal.Context) -> None:
        decimal.setcontext(context)
        callback_threads.add(thread := threading.get_native_id())
        self._begin()
        while not self._is_closed:
            self._sleep(self._turn())
        self._land()
        self._has_ended = True
        self._fail(self._calls + self._reads + drained(self._early) + drained(self._arrived), self._session.refusal())
        callback_threads.discard(thread)

    def _sleep(self, seconds: float | None) -> None:
        with contextlib.suppress(_queue.Empty):
            self._bell.get(timeout=seconds)
        while not self._bell.empty():
            self._bell.get()

    def _perform(self, request: Request[Any], seconds: float | None = None) -> Any:
        """Works as Session.perform(), but also where gevent has replaced the ways to wait."""
        done: Any = _queue.SimpleQueue()
        self._submit(request).add_done_callback(done.put)
        return done.get(timeout=seconds).result()

    def _submit(self, request: Request[Any]) -> Future[Any]:
        while True:
            with contextlib.suppress(FullError):
                return self._session.submit(request)
            pause(RETRY_SECONDS)

    def _begin(self) -> None:
        """Waits until the cluster has a first state, and offers one. Jobs wait until then.

        The earlier release cannot open the data after the switch, so that follows a replay which has passed its check.
        """
        state, node, mixed, failure, replayed = self._state, self._session.node, None, None, None
        while state.head[0] == 0 and not self._is_closed:
            with contextlib.suppress(Error):
                if mixed is None:
                    self._catch_up()
                    mixed = Deadline(MIX_SECONDS)
                is_switched = state.version == VERSION
                if (earlier := state.earlier.copy()) and (replayed is None or is_switched and earlier != replayed):
                    try:
                        replayed, failure, data = earlier, None, first_state(self._objects, earlier, self._folder)
                    except VersionError as error:
                        replayed, failure = earlier, error
                if not self._early:
                    mixed = Deadline(MIX_SECONDS)
                elif (failure and len(self._session.members()) == 1) or ((failure or not is_switched) and mixed.left() == 0):
                    self._fail(drained(self._early), VersionError(str(failure or MIXED)))  # Until then a peer may succeed.
                    mixed = Deadline(MIX_SECONDS)
                if earlier and failure is None and is_switched:
                    draft = os.urandom(16)
                    for index, at in enumerate(starts := range(0, len(data), PIECE_BYTES)):
                        self._perform(self._proposal("piece", (draft, index, len(starts), data[at:at + PIECE_BYTES]), [], None))
                elif earlier and failure is None:
                    self._perform(timed_request(library().decree_node_switch, node, VERSION, 1000, timeout=1))
                    continue
            if state.head[0] == 0:
                self._sleep(LOOK_SECONDS)

    def _catch_up(self, seconds: float | None = None) -> None:
        self._perform(Request(library().decree_node_read, (self._session.node,), lambda code, *_: check(code)), seconds)

    def _turn(self) -> float | None:
        """Does what is due, and returns the seconds until more may be."""
        self._land()
        while self._early:
            try:
                if (job := self._early[0]).deadline.left() > 0:
                    self.accept(job)
            except Error as error:
                self._fail([job], error)
            self._early.popleft()
        while self._arrived:
            (self._reads if self._arrived[0].call.is_read else self._calls).append(self._arrived[0])
            self._arrived.popleft()
        if self._reads:
            if self._flight is not None and (left := self._flight.sent_at + STALE_SECONDS - time.monotonic()) > 0:
                return left
            reads, self._reads = self._reads, []
            self._read(self._open_jobs(reads))
        if self._calls and self._flight is None and self._has_rival and self._tried == 0:
            with contextlib.suppress(Error, _queue.Empty):  # A read costs less than a pass on a state that is out of date.
                self._catch_up(STALE_SECONDS)
        while self._calls and self._flight is None:
            is_next = next(iter(self._state.losers.copy()), self._session.id) == self._session.id
            if not is_next and (left := self._state.turn_ends() - time.monotonic()) > 0:
                return left
            self._draft()
        if self._calls and self._calls[0].deadline.left() == 0:
            self._calls = self._open_jobs(self._calls)
        return None

    def _open_jobs(self, jobs: list[Job]) -> list[Job]:
        """Ends the jobs that need not run, and returns the others."""
        left, now = [], time.monotonic()
        for job in jobs:
            try:
                if result := self._state.result_of(job.ticket):
                    settle(job.waiter, *load_outcome(self._objects.codec, result))
                elif job.deadline.at <= now:
                    raise job.deadline.error(UNANSWERED)
                else:
                    self._state.check_fences(job.call.fences)
                    left.append(job)
            except Exception as error:
                self._fail([job], error)
        return left

    def _outcomes(self, jobs: list[Job]) -> list[Any]:
        return [outcome_of(self._objects, job.call.name, job.call.arguments) for job in jobs]

    def _read(self, jobs: list[Job]) -> None:
        objects, image = self._objects, self._state.head[1]
        try:
            objects.open(image)
            attributes = getattr(objects.target, "__dict__", ())
            if all(name == "__doc__" or name in attributes and not hasattr(type(objects.target), name)
                   for name in {job.call.name for job in jobs}):
                outcomes = self._outcomes(jobs)  # No code of the program runs.
            else:
                outcomes = objects.read(image, jobs[0].call.name, lambda: self._outcomes(jobs))
        except BaseException as error:
            if len(jobs) <= 1:
                return self._fail(jobs, error)
            self._read(jobs[:len(jobs) // 2])
            return self._read(jobs[len(jobs) // 2:])
        for job, outcome in zip(jobs, outcomes):
            settle(job.waiter, *outcome)

    def _draft(self) -> None:
        """Proposes the effect of the first waiting calls, or ends one that cannot be replicated."""
        (revision, image), began, ids = self._state.head, time.monotonic(), set()
        jobs = self._open_jobs(self._calls[:BATCH_MAX])
        self._calls[:BATCH_MAX] = jobs
        for index, job in enumerate(jobs):  # A repetition waits for the result of its first call.
            if job.ticket in ids:
                jobs = jobs[:index]
                break
            ids |= {job.ticket} - {None}
        while jobs:
            try:
                runs = [functools.partial(outcome_of, self._objects, job.call.name, job.call.arguments) for job in jobs]
                outcomes, after = self._objects.write(image, jobs[0].call.name, *runs)
                results = {job.ticket: dump_outcome(self._objects.codec, *outcome)
                           for job, outcome in zip(jobs, outcomes) if job.ticket is not None}
                delta = delta_of(image, after) if results or after != image else None
                patience = PATIENCE_SECONDS + 2 * (self._tried + time.monotonic() - began)
                request = self._proposal("change", (self._session.id, patience, revision, delta, results),
                                         list({job.call.fence for job in jobs} - {None}), None)
                if request.arguments[2] > VALUE_BYTES_MAX:  # type: ignore[operator]
                    raise TooLargeError("the call is taken back, because it changes more than 40 MiB of the state")
                self._flight = Flight(self._submit(request), jobs, outcomes, time.monotonic())
                self._flight.future.add_done_callback(self._bell.put)
                self._tried += time.monotonic() - began
                self._has_rival, self._own_revision = revision > self._own_revision and len(image) > SLOW_BYTES, revision + 1
                break
            except BaseException as error:
                cannot_load = isinstance(error, VersionError) and error.__cause__ is not None
                if len(jobs) == 1 or cannot_load or isinstance(error, ClosedError):
                    self._fail(jobs, error)
                    break
                jobs = jobs[:len(jobs) // 2]
        del self._calls[:len(jobs)]

    def _land(self) -> None:
        if (flight := self._flight) is None or not (flight.future.done() or self._is_closed):
            return
        error = flight.future.exception() if flight.future.done() else LostError("the node has closed")
        if isinstance(error, LockLostError) or (error is None and not flight.future.result()):
            self._calls[:0], self._own_revision = flight.jobs, 0
            self._tried += min(time.monotonic() - flight.sent_at, 1)
        else:
            self._tried = 0
            for job, outcome in zip(flight.jobs, flight.outcomes):
                settle(job.waiter, *(outcome if error is None else (None, error)))
        self._flight = None
