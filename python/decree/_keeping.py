# SPDX-License-Identifier: MIT
"""What the node of a Replicated does by itself: it compares its state with the others, and saves it before it closes."""
import hashlib
import time

from ._errors import EndedError, Error, Fate
from ._library import call_explained, library
from ._machine import NotSaved
from ._node import Node
from ._session import RETRY_SECONDS
from ._threads import pause
from ._upgrades import Upgrades
from ._waiting import Deadline
from ._witness import DIGEST_VERSION, REST_FACTOR

# Between digests a member pauses, but at some slots it computes one anyway (see compare_contents). On average, these forced
# digests hash this many bytes for each command.
BYTES_PER_SLOT = 64
DRAIN_SECONDS = 1.0
SAVE_MS = 10_000


def compare_contents(node: Node[Upgrades]) -> None:
    """Makes the node compare a digest of its state with those of its peers.

    To save time, a member pauses after each digest. Members that pause at different times might never hash the same state. So
    at each slot that is a multiple of a large power of two, all members compute a digest, even during a pause. The larger the
    state is, the larger is that power.
    """
    adapter, changes, size, rests_until = node._adapter, -1, 0, 0.0
    known: bytes | None = None

    def digest(machine: Upgrades) -> bytes:
        nonlocal changes, known, size, rests_until
        began = time.monotonic()
        if changes != machine.changes and (began >= rests_until or adapter.slot & -adapter.slot >= size // BYTES_PER_SLOT):
            contents = machine.contents()
            changes, known = machine.changes, contents and hashlib.blake2b(contents).digest()
            if machine.calls > 0:
                machine.witness.note(contents)
            size = len(contents) if contents else 1 << 62
            rests_until = began + REST_FACTOR * (time.monotonic() - began)
        if changes != machine.changes or not known:
            raise NotSaved
        return known

    node.compare_states(digest, version=DIGEST_VERSION)


def save_before_close(node: Node[Upgrades]) -> None:
    """Makes the node save its state before it closes. The next start then replays no call, so the class may change in between."""
    def save() -> None:
        deadline = Deadline(DRAIN_SECONDS)
        while session.has_requests and deadline.left() > 0:
            pause(RETRY_SECONDS)
        if machine.calls > 0 and not machine.lacks_state:
            try:
                call_explained(library().decree_node_save_wait, session.node, SAVE_MS)
            except Error as error:
                session.logger.warning("the state was not saved, so the next start may need the same class: %s", error)

    def note_end(error: EndedError) -> None:
        """If the node has ended because its state diverged, notes that on disk. The next start must then get the state from a
        peer, because a replay might give the same wrong state."""
        if error.fate == Fate.DIVERGED:
            machine.witness.note_wrong()

    session, machine = node._session, node.machine
    session.before_close, session.after_end = save, note_end
