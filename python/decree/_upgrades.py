# SPDX-License-Identifier: MIT
"""The machine that wraps Objects, so that a class can be upgraded. A call is never replayed under other code.

The replicated state names the code in force, by the fingerprint of _code.py, and has one of three modes:

    CALLS    The log has calls. A member with the code in force runs them. Any other member skips them, and from then on it
             lacks the state. It announces its code, which ends this mode.
    FROZEN   No call has an effect. A member that has the state puts it into the log.
    SHARED   The log has changes to the bytes of the state, which members with any code can follow. A call runs only at the
             member that takes it. When all members have announced the same code, one of them puts that in force.

A member with a decimal context of its own announces its code once, even if that is unchanged, because calls before the first
announcement run without that context.

Each step raises the revision, and a change counts only if it was made from the present revision. So of two members that run
calls at the same time, one has to run its calls again. _upgrader.py proposes the steps.

An announcement is a call of the method decree_upgrade, with the member's id, its code, and whether it lacks the state.
Each other step is the byte 0xff, the JSON of a Step, a line feed, and data:

    piece    data is a part of the data of the member's next step
    claim    puts the first code in force; data is the first state, or is empty if release 0.3.0 has taken part
    share    data replaces the state, apart from keep[0] bytes at its beginning and keep[1] at its end
    settle   does the same, and puts the code in force
    resume   returns from FROZEN to CALLS, because the state cannot be saved

A saved state is ["tuple",2], the JSON of a Progress, and the state of Objects, with line feeds between them. Release 0.3.0
saved only the state of Objects. So did 0.4.0 until the first announcement, with the code in a first dict of its own. Commit
ccb9aa75 is the first that writes these forms, and commit a048c341 the first that adds the key "upgraded" to that dict.
"""
import contextlib
import dataclasses
import decimal
import hashlib
import json
import logging
import re
from collections.abc import Callable
from typing import Any

from ._code import Program, settings_of
from ._errors import EndedError, Fate, LostError, Rejected, Unknown, VersionError
from ._exact import MissingZone
from ._machine import NotSaved
from ._objects import Objects
from ._witness import Witness

CALLS, FROZEN, SHARED = "calls", "frozen", "shared"
CODE = "[0-9a-zA-Z._-]{1,64}"
ANNOUNCEMENT = '["tuple","object","decree_upgrade",["tuple",%d,"%s",%d],["dict"],null]'
ANNOUNCED = re.compile(re.escape(ANNOUNCEMENT).replace("%d", r"(\d{1,10})").replace("%s", f"({CODE})").encode())
SAVED_CODE = re.compile(rb'\{"decree: code": \{"": "(%s)"(?:, "upgraded": "")?\}(?:, )?' % CODE.encode())
LATER_STATE = b'["tuple",2]\n'
STEP = b"\xff"
VERSIONS = range(1, 3)  # Version 2 never comes into force. Release 0.4.0 takes a member without it for one of 0.3.0.


class Postponed(Exception):
    """The call has not run, because an upgrade is under way. It must be passed to the Upgrader (_upgrader.py)."""


@dataclasses.dataclass
class Step:
    verb: str
    member: int
    revision: int
    code: str
    draft: int = 0  # a random number, which the pieces of one step share
    index: int = 0  # the number of pieces of this step that came before
    keep: tuple[int, int] = (0, 0)

    def encode(self, data: bytes) -> bytes:
        return STEP + json.dumps(dataclasses.astuple(self)).encode() + b"\n" + data


def parse_step(command: bytes) -> tuple[Step, bytes]:
    head, _, data = command[1:].partition(b"\n")
    with contextlib.suppress(ValueError, TypeError, RecursionError):
        step = Step(*json.loads(head))
        front, back = step.keep
        numbers = step.member, step.revision, step.draft, step.index, front, back
        if all(type(each) is int and each >= 0 for each in numbers) and re.fullmatch(CODE, step.code):
            return step, data
    raise Rejected("the command is no call of a replicated object, and no step of an upgrade")


@dataclasses.dataclass
class Progress:
    """The part of the state that all members have, whatever their code. The keys of the dicts are ids of members."""

    code: str | None = None  # the fingerprint in force; None before the first claim step, as in the data of release 0.3.0
    mode: str = CALLS
    revision: int = 0
    # What each member has announced: its fingerprint, and whether it lacks the state.
    announced: dict[str, list[Any]] = dataclasses.field(default_factory=dict)
    # Each member's incomplete step: its number Step.draft, and then the pieces so far, decoded as Latin-1.
    pieces: dict[str, list[Any]] = dataclasses.field(default_factory=dict)


class Upgrades:
    def __init__(self, objects: Objects, program: Program, witness: Witness, logger: logging.Logger) -> None:
        self.objects, self.witness, self._logger = objects, witness, logger
        self._program, self._plain_context = program, decimal.Context()
        self._has_own_context = settings_of(program.context) != settings_of(self._plain_context)
        self.target = self.decree_target = objects.target  # Adapter.claim() reserves this object for one node.
        self.codec, self.methods = objects.codec, objects.methods
        self.progress = Progress()
        self.image: bytes | None = None  # the state as bytes; None: only the objects have it, or this member lacks it
        self.lacks_state = False
        self.is_new = True  # true until a call has run or a state was loaded
        self.calls = 0  # the number of calls that this member has run since self.image was last set
        # Two counters since this start: the steps of other members that came too late to take effect, and the resume steps.
        self.lost_steps = self.resumes = 0
        self.member = 0
        self._unchecked = 0  # the number of commands that the library could not check at this start
        self.on_step: Callable[[], None] = lambda: None
        self._loaded: bytes | None = objects.save()  # the saved state that is known to equal self.objects now, or None

    @property
    def code(self) -> str:
        """The fingerprint of this program. One that release 0.4.0 has put in force for it is valid until the next upgrade."""
        is_earlier = self.progress.code == self._program.earlier_code and self.progress.mode != SHARED
        return self._program.earlier_code if is_earlier else self._program.code

    @property
    def takes_calls(self) -> bool:
        return (self.progress.mode == CALLS and self.progress.code == self.code and not self.lacks_state
                and (self.progress.revision > 0 or not self._has_own_context))

    @property
    def has_unsaved_calls(self) -> bool:
        return self.calls > 0 and not self.lacks_state

    def _in_context(self) -> contextlib.AbstractContextManager[Any]:
        # Before any code is in force, keep the thread's decimal context, because release 0.3.0 ran these calls in it.
        if self.progress.code is None:
            return contextlib.nullcontext()
        return decimal.localcontext(self._program.context if self.progress.revision > 0 else self._plain_context)

    def _set_image(self, image: bytes) -> None:
        self.image, self.lacks_state, self.calls = image, False, 0

    def _load_image(self) -> None:
        if self.image is not None and self._loaded != self.image:
            self._loaded = None
            self.objects.load(self.image)
            self._loaded = self.image
            for name in self.objects.changes.unnamed if self.progress.code not in (None, self.code) else ():
                self.objects.report_once(f"an earlier release of decree has saved {name} by position; if its fields have "
                                         "changed places since, so have their values")

    def open_image(self) -> None:
        """Loads self.image into the objects. Raises VersionError if this program cannot read what other code has saved."""
        try:
            self._load_image()
        except Exception as error:
            reason = str(error) if isinstance(error, Unknown) else repr(error)
            if isinstance(error, Unknown) and error.needed:
                reason = (f"it needs {error.needed}. Keep the classes and enum members that the state uses, and list them in "
                          "types, also when you return to an earlier release")
            raise VersionError(f"this program cannot load the state, which other code has saved: {reason}. "
                               "Nothing is lost") from error

    def state(self) -> bytes:
        if self.lacks_state:
            raise NotSaved
        return self.objects.save() if self.image is None else self.image

    # ---- commands ----

    def apply(self, command: bytes) -> Any:
        """For a call, returns its result and its exception. For a step or an announcement, returns whether it took effect."""
        if announcement := ANNOUNCED.fullmatch(command):
            counts = self._announce(announcement[1].decode(), announcement[2].decode(), announcement[3] != b"0")
        elif command.startswith(STEP):
            counts = self._step(*parse_step(command))
        else:
            with self._in_context():
                return self._call(command)
        self.on_step()
        return counts

    def decree_applied(self, slot: int, command: bytes) -> None:
        if self.witness.is_wrong(slot, command, self.objects if self.has_unsaved_calls else None):
            self.lacks_state = True
            self.on_step()
        elif self.has_unsaved_calls:
            self.witness.note(self.objects)

    def decree_holds_line(self, line: bytes) -> bool:
        if found := re.match(rb"replay_unchecked .*commands=(\d+)", line):
            self._unchecked = int(found[1])
        return bool(found)

    def decree_ended(self, error: EndedError) -> None:
        if error.fate == Fate.DIVERGED:
            self.witness.mark_diverged()

    def begin_serving(self, is_call: bool = False) -> None:
        """Call this when a request has succeeded. The member has then caught up, and no peer has contradicted it."""
        if not self.witness.has_served:
            self.witness.has_served, self.witness.slot = True, 0
            if count := min(self._unchecked, self.witness.unchecked - (is_call and self.takes_calls)):
                self._logger.warning('replay_unchecked commands=%d reason="this start has run %d old call(s) that it could not '
                                     'check; if the program has changed, their results may have changed too"', count, count)
            if self.has_unsaved_calls:
                self.witness.note(self.objects)

    def _call(self, call: bytes) -> tuple[Any, Exception | None]:
        if self.progress.mode != CALLS:
            return None, Postponed()
        self.is_new = False
        if self.progress.code not in (None, self.code) or self.lacks_state:
            self.image, self.lacks_state = None, True
            return None, LostError("the call has run at the members with other code, so its result is not known here")
        self._load_image()
        self.image = self._loaded = None
        self.calls += 1
        self.witness.unchecked += 1
        # No member of release 0.3.0 is left, so every member that runs this call has the same code. If the call does not fit
        # that code, all of them can refuse it alike.
        if self.progress.revision > 0:
            try:
                return self.objects.apply(call)
            except (Unknown, TypeError) as error:
                # Only this computer lacks the time zone, so the others have run the call.
                if isinstance(error.__cause__, MissingZone):
                    raise
                if isinstance(error, Unknown) and error.unlisted in (each.__name__ for each in self._program.classes):
                    # Another member may have the same code and list this class in `types`. That member has run the call.
                    raise
                return None, VersionError(f"the call does not fit the code in force: {error}")
        return self.objects.apply(call)

    def _announce(self, member: str, code: str, lacks_state: bool) -> bool:
        progress = self.progress
        if progress.mode == CALLS and code == progress.code and not lacks_state and progress.revision > 0:
            return False
        progress.mode = SHARED if progress.mode == SHARED else FROZEN
        progress.announced[member] = [code, lacks_state]
        progress.revision += 1
        progress.pieces.clear()
        return True

    def _step(self, step: Step, data: bytes) -> bool:
        progress = self.progress
        earlier = progress.pieces.pop(str(step.member), []) if step.index > 0 else [step.draft]
        is_expected = progress.mode != CALLS or progress.code is None
        if not is_expected or step.revision != progress.revision or earlier[:1] != [step.draft] or len(earlier) != step.index + 1:
            self.lost_steps += step.member != self.member
            return False
        if step.verb == "piece":
            progress.pieces[str(step.member)] = [*earlier, data.decode("latin-1")]
            return True
        data = "".join(earlier[1:]).encode("latin-1") + data
        if step.verb == "claim" and progress.mode == CALLS:
            self._claim(step.code, data)
        elif step.verb == "resume" and progress.mode == FROZEN:
            self.progress = Progress(progress.code, CALLS, progress.revision + 1)
            self.resumes += 1
        elif step.verb in ("share", "settle") and progress.mode != CALLS:
            base = self.image or b"" if progress.mode == SHARED else b""
            self._set_image(base[:step.keep[0]] + data + base[len(base) - step.keep[1]:])
            self.progress = (Progress(progress.code, SHARED, progress.revision + 1, progress.announced) if step.verb == "share"
                             else Progress(step.code, CALLS, progress.revision + 1))
        else:
            return False
        return True

    def _claim(self, code: str, first_state: bytes) -> None:
        self.progress = Progress(code)
        if self.is_new and first_state:
            own = self._loaded
            self._set_image(first_state)
            if code == self.code and first_state != own:
                self._load_image()
                if self.objects.save() != own:
                    self._logger.warning("the object was made with other first values than those with which its cluster "
                                         "began; this member uses those of the cluster")
        # This member has replayed calls from release 0.3.0, but they first ran under other code. So its state cannot be
        # trusted.
        elif code != self.code and self.calls > 0:
            self.lacks_state = True

    def draft(self, calls: list[bytes], finish: Callable[[int, Any, Exception | None], None]) -> bytes:
        """Runs calls on trial, and returns the saved state after them. The replicated state stays as it is.

        finish() receives the index, the result and the exception of each call.
        """
        self.open_image()
        # The earlier code would misread a converted state. So only the step that ends the upgrade, which has no calls, shares it.
        if calls and self.objects.changes.converted and self.progress.code not in (self.code, self._program.earlier_code):
            raise VersionError(f"this one converts the state of {min(self.objects.changes.converted)}. Call a member with the "
                               "earlier code, or upgrade or remove all of those")
        self._loaded = None
        for index, call in enumerate(calls):
            with self._in_context():
                outcome = self.objects.apply(call)
            finish(index, *outcome)
        self._loaded = self.objects.save()
        return self._loaded

    def query(self, call: bytes) -> Any:
        if not self.takes_calls and self.progress.mode != SHARED:
            raise Postponed
        self.open_image()
        with self._in_context():
            return self.objects.query(call)

    # ---- the state ----

    def digest(self) -> bytes:
        """Raises NotSaved if this member has no state that must equal that of its peers, and that of its last run."""
        contents = self.image if self.progress.mode == SHARED else None
        if self.takes_calls:
            self._load_image()
            # A load may rightly change the state, as by a new attribute.
            if self.witness.slot == 0 if self.image is None else self.objects.save() == self.image:
                noted = self.witness.contents if self.image is None else None
                contents = noted or self.objects.contents()
        if contents is None:
            raise NotSaved
        return hashlib.blake2b(contents).digest()

    def save(self) -> bytes:
        progress = self.progress
        if progress.code is None and self.is_new:
            raise NotSaved
        # Do not save until the replay is checked against the note of _witness.py, because the state may be wrong.
        if self.calls > 0 and self.witness.slot > 0:
            raise NotSaved
        return LATER_STATE + json.dumps(vars(progress)).encode() + b"\n" + self.state()

    def load(self, state: bytes) -> None:
        if state.startswith(LATER_STATE):
            head, _, image = state.removeprefix(LATER_STATE).partition(b"\n")
            self.progress = Progress(**json.loads(head))
        elif saved := SAVED_CODE.match(state, state.find(b"\n") + 1):
            self.progress, image = Progress(saved[1].decode()), state[:saved.start() + 1] + state[saved.end():]
        else:
            self.progress, image = Progress(), state
        self.is_new = False
        self._set_image(image)
        if self.takes_calls or self.progress.code is None:
            self._load_image()
        self.on_step()
