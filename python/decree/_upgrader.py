# SPDX-License-Identifier: MIT
"""The thread that carries out a change of the replicated class at one member. _upgrades.py describes the modes and steps.

It also runs the calls that cannot go into the log while the members' code differs. It works in rounds: a linearizable read
decides on the next step, and then the thread proposes that step.
"""
import _queue
import collections
import contextlib
import dataclasses
import functools
import os
import time
from collections.abc import Callable
from typing import Any

from ._errors import Error, FullError, LostError, VersionError
from ._library import check, library
from ._machine import Adapter, NotSaved
from ._session import RETRY_SECONDS, Diverted, Request, Session
from ._threads import pause, start_thread
from ._upgrades import ANNOUNCEMENT, CALLS, FROZEN, SHARED, Postponed, Step, Upgrades
from ._waiting import Deadline, settle

JOBS_MAX = 4096
STEP_HEAD_BYTES = 256  # The most bytes that a step's command has before its data.
LOOK_SECONDS = 1.0  # During an upgrade, each member checks at this interval whether another one was removed or upgraded.
RESUME_SECONDS = 10.0  # If the peers could not save their state for this member, it asks them again after this time.
# If another member's step has lost a race, this member waits so that the other can retry. The wait is at most twice the
# duration of this member's round, plus this time.
COURTESY_SECONDS = 0.1
REMEDY = ("Start the earlier program once more, and stop it cleanly after a read has succeeded here; nothing is lost. "
          "If it logs that the state cannot be saved, first add the class that it names to its types, and change nothing else. "
          "If the change alters no call's result, or only fixes a call at which the earlier program stops, as with MemoryError, "
          'pass code="{code}" to Replicated instead')


@dataclasses.dataclass
class Job:
    """A call. It waits in the Upgrader if it cannot go into the log or be read in the present mode."""

    is_read: bool
    call: bytes
    convert: Callable[[Any], Any]  # makes what the caller gets from a copy of the result
    deadline: Deadline
    waiter: Any = None  # an Outcome or a Future


@dataclasses.dataclass
class Plan:
    step: Step | None = None
    data: bytes = b""
    # The result and exception of each of the first waiting jobs. They are delivered only if the step takes effect.
    outcomes: list[tuple[Any, Exception | None]] = dataclasses.field(default_factory=list)
    announcement: bytes = b""


def common_length(one: bytes, other: bytes) -> int:
    """Returns the length of the common prefix of two byte strings."""
    low, high = 0, min(len(one), len(other))
    while low < high:
        middle = (low + high + 1) // 2
        low, high = (middle, high) if one[low:middle] == other[low:middle] else (low, middle - 1)
    return low


class Upgrader:
    def __init__(self, session: Session, adapter: Adapter, command_bytes_max: int) -> None:
        self._session, self._adapter = session, adapter
        self._machine: Upgrades = adapter.machine
        self._piece_bytes = max(1, min(command_bytes_max, 1 << 20) - STEP_HEAD_BYTES)
        self._bell: Any = _queue.SimpleQueue()
        self._arrived: collections.deque[Job] = collections.deque()
        # This list needs no lock. It is used only by the upgrader's thread, and by reads during which that thread waits.
        self._jobs: list[Job] = []
        self._is_closed = self._has_warned = self._runs_singly = False
        self._resumes, self._announces_at = self._machine.resumes, 0.0
        self._machine.member = session.id
        self._machine.on_step = self._ring
        session.cleanups.callback(self._close)
        start_thread("decree-upgrader", self._run)

    def request(self, job: Job) -> Request[Any]:
        if job.is_read or not self._machine.takes_calls:
            return Request(library().decree_node_read, (self._session.node,), functools.partial(self._finish, job, False))
        arguments = self._session.node, job.call, len(job.call)
        return Request(library().decree_node_propose, arguments, functools.partial(self._finish, job, True))

    def _finish(self, job: Job, is_proposed: bool, code: int, slot: int, pointer: int) -> Any:
        check(code)
        self._machine.begin_serving(is_proposed)
        try:
            if is_proposed:
                return self._conclude(job, *self._adapter.finish_proposal(code, slot, pointer))
            if job.is_read:
                return self._conclude(job, self._machine.query(job.call), None)
        except Postponed:
            pass
        except Exception as error:
            return self._conclude(job, None, error)
        raise Diverted(functools.partial(self._take, job))

    def _conclude(self, job: Job, result: Any, error: Exception | None) -> Any:
        """Copies the result or the values of the exception at once, before the next command can change them."""
        if error is not None:
            for name, value in {"args": error.args, **vars(error)}.items():
                with contextlib.suppress(TypeError, ValueError, AttributeError):
                    object.__setattr__(error, name, self._machine.codec.copy(value))
            raise RuntimeError("the method raised StopIteration") if isinstance(error, StopIteration) else error
        try:
            copy = self._machine.codec.copy(result)
        except (TypeError, ValueError) as error:
            raise TypeError(f"the call has taken effect, but its result cannot be returned: {error}") from None
        return job.convert(copy)

    def _take(self, job: Job, waiter: Any) -> None:
        """Queues a call for the upgrader's thread. The node's loop thread calls this."""
        job.waiter = waiter
        if len(self._arrived) + len(self._jobs) >= JOBS_MAX:
            settle(job.waiter, None, FullError("too many calls wait for an upgrade; wait for earlier ones, then call again"))
            return
        self._arrived.append(job)
        self._ring()

    def _ring(self) -> None:
        self._bell.put(None)

    def _close(self) -> None:
        self._is_closed = True
        self._ring()

    def obstacle(self) -> str | None:
        """Returns a text if calls have to wait because of this member's version of the class. Otherwise returns None."""
        if not self._machine.lacks_state:
            return None
        if (code := self._machine.progress.code) == self._machine.code:
            return "this member has differed from a majority, and needs the state of a peer; start the other members"
        return (f"the class has changed from the code {code} to {self._machine.code}. Calls that ran under the earlier code "
                f"must not run again under this one, and no running member has a state that includes them. "
                + REMEDY.format(code=code))

    # ---- the thread ----

    def _run(self) -> None:
        while not self._is_closed:
            self._gather()
            try:
                if self._round():
                    continue
            except Exception as error:
                self._end_jobs(len(self._jobs), error)
            is_idle = self._machine.takes_calls and self._machine.witness.has_served and not self._jobs
            self._sleep(None if is_idle else LOOK_SECONDS)
        self._gather()
        self._end_jobs(len(self._jobs), self._session.refusal())

    def _sleep(self, seconds: float | None) -> None:
        with contextlib.suppress(_queue.Empty):
            self._bell.get(timeout=seconds)
        while not self._bell.empty():
            self._bell.get()

    def _gather(self) -> None:
        while self._arrived:
            self._jobs.append(self._arrived.popleft())
        self._jobs = [job for job in self._jobs if job.deadline.left() > 0]

    def _end_jobs(self, count: int, error: Exception) -> None:
        ended, self._jobs = self._jobs[:count], self._jobs[count:]
        for job in ended:
            settle(job.waiter, None, error)

    def _perform(self, request: Request[Any]) -> Any:
        """Works as Session.perform(), but also where gevent has replaced the ways to wait."""
        done: Any = _queue.SimpleQueue()
        while True:
            with contextlib.suppress(FullError):
                self._session.submit(request).add_done_callback(done.put)
                return done.get().result()
            pause(RETRY_SECONDS)

    def _read(self, query: Callable[[Upgrades], Any]) -> Request[Any]:
        return Request(library().decree_node_read, (self._session.node,), self._adapter.finish_read(query))

    def _propose(self, command: bytes) -> bool:
        arguments = self._session.node, command, len(command)
        return bool(self._perform(Request(library().decree_node_propose, arguments, self._adapter.finish_proposal)))

    def _propose_step(self, step: Step, data: bytes) -> bool:
        pieces = [data[at:at + self._piece_bytes] for at in range(0, len(data), self._piece_bytes)] or [b""]
        draft = int.from_bytes(os.urandom(8), "little")
        return all(self._propose(dataclasses.replace(step, verb=step.verb if index == len(pieces) - 1 else "piece",
                                                     draft=draft, index=index).encode(piece))
                   for index, piece in enumerate(pieces))

    def _release(self, is_free: Callable[[Job], bool]) -> None:
        """Resubmits the jobs for which is_free() is true as ordinary requests. The others keep waiting."""
        jobs, self._jobs = self._jobs, []
        for job in jobs:
            try:
                if not is_free(job) or not self._session.resubmit(self.request(job), job.waiter):
                    self._jobs.append(job)
            except Error as error:
                settle(job.waiter, None, error)

    def _round(self) -> bool:
        """Plans the next step of the upgrade, and proposes it. Returns True if there may be more to do at once."""
        machine, began = self._machine, time.monotonic()
        self._release(lambda job: machine.takes_calls or (job.is_read and machine.progress.mode == SHARED))
        if machine.takes_calls and machine.witness.has_served:
            if self._has_warned:  # The level is that of the warning, so a log that has one has both.
                self._session.logger.warning("the code %s is in force, and calls run at full speed again", machine.code)
            self._has_warned = False
            return False
        lost_steps = machine.lost_steps
        try:
            plan = self._perform(self._read(self._plan))
        except LostError:
            return False
        if plan.announcement:
            with contextlib.suppress(LostError):
                self._propose(plan.announcement)
            return True
        try:
            counts = plan.step is None or self._propose_step(plan.step, plan.data)
        except LostError as error:
            self._end_jobs(len(plan.outcomes), error)
            return True
        if counts and plan.outcomes:
            for outcome in plan.outcomes:
                settle(self._jobs.pop(0).waiter, *outcome)
            self._give_way(lost_steps, time.monotonic() - began)
        return plan.step is not None or bool(plan.outcomes)

    def _give_way(self, lost_steps: int, round_seconds: float) -> None:
        """If another member's step has just lost a race, waits until it has retried. Otherwise the leader would always win."""
        revision, deadline = self._machine.progress.revision, Deadline(2 * round_seconds + COURTESY_SECONDS)
        while self._machine.lost_steps != lost_steps and self._machine.progress.revision == revision and deadline.left() > 0:
            self._sleep(deadline.left())

    # ---- the next step, on the loop thread ----

    def _plan(self, machine: Upgrades) -> Plan:
        progress, members = machine.progress, [str(member.id) for member in self._session.members()]
        step = Step("share", machine.member, progress.revision, machine.code)
        machine.begin_serving()
        if machine.takes_calls:
            return Plan()
        if progress.mode == CALLS and progress.code is None:
            return Plan(dataclasses.replace(step, verb="claim"), machine.state() if machine.is_new else b"")
        if len(members) == 1:
            self.check_alone(machine)
        else:
            self._warn(members)
        announced = progress.announced.get(str(machine.member), [None, None])
        if announced[0] != machine.code or (progress.mode == FROZEN and announced[1] != machine.lacks_state):
            return self._plan_announcement()
        if progress.mode == SHARED:
            return self._plan_calls(step, all(progress.announced.get(each, [None])[0] == machine.code for each in members))
        if all(progress.announced.get(each, [None, False])[1] for each in members):
            raise VersionError(self.obstacle())
        try:
            return Plan() if machine.lacks_state else Plan(step, machine.state())
        except NotSaved:
            return Plan(dataclasses.replace(step, verb="resume"))

    def check_alone(self, machine: Upgrades) -> None:
        """For a cluster of one member: raises VersionError if the member lacks its state, or cannot load it."""
        machine.begin_serving()
        if machine.lacks_state:
            raise VersionError(self.obstacle())
        machine.open_image()

    def _warn(self, members: list[str]) -> None:
        """Warns once if a peer has other code. A peer that has announced none counts as having the code in force."""
        progress = self._machine.progress
        peers = set(members) - {str(self._machine.member)}
        others = {progress.announced.get(peer, [progress.code])[0] for peer in peers} - {self._machine.code}
        if others and not self._has_warned:
            self._has_warned = True
            self._session.logger.warning("the class has the code %s at this member, and other members had %s when they last "
                                         "reported. Until all members have the same code, each call runs at the member that "
                                         "takes it, and takes as long as a save",
                                         self._machine.code, " and ".join(sorted(map(str, others))))

    def _plan_announcement(self) -> Plan:
        machine = self._machine
        if self._resumes != machine.resumes:
            self._resumes, self._announces_at = machine.resumes, time.monotonic() + RESUME_SECONDS
        if machine.progress.mode == CALLS and time.monotonic() < self._announces_at:
            raise VersionError("the members with the earlier code cannot save their state for this one; their logs say why")
        return Plan(announcement=(ANNOUNCEMENT % (machine.member, machine.code, machine.lacks_state)).encode())

    def _plan_calls(self, step: Step, settles: bool) -> Plan:
        def finish(index: int, result: Any, error: Exception | None) -> None:
            try:
                outcomes.append((self._conclude(jobs[index], result, error), None))
            except Exception as raised:
                outcomes.append((None, raised))

        outcomes: list[tuple[Any, Exception | None]] = []
        self._jobs.sort(key=lambda job: job.is_read)
        jobs = [job for job in self._jobs if not job.is_read and not settles][:1 if self._runs_singly else None]
        if not jobs and not settles:
            return Plan()
        self._machine.open_image()
        try:
            before, after = self._machine.image or b"", self._machine.draft([job.call for job in jobs], finish)
        except Exception as error:
            # If several calls ran together, run them again one at a time, to find the one that fails.
            self._runs_singly = len(jobs) > 1
            reason = "its state cannot be saved" if isinstance(error, NotSaved) else str(error)
            refusal = VersionError(f"the call has changed nothing, because the members have different code and {reason}")
            if not jobs:
                raise refusal from error
            return self._plan_calls(step, settles) if self._runs_singly else Plan(outcomes=[(None, refusal)])
        self._runs_singly = False
        front = common_length(before, after)
        back = common_length(before[front:][::-1], after[front:][::-1])
        return Plan(dataclasses.replace(step, verb="settle" if settles else "share", keep=(front, back)),
                    after[front:len(after) - back], outcomes)
