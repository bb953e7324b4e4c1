# SPDX-License-Identifier: MIT
"""The status of a node, the members of its cluster, and their changes."""
import enum
from collections.abc import Iterator
from dataclasses import dataclass, fields

from . import _abi
from ._convert import U32_MAX, Cluster, Path, to_cluster, to_flag, to_integer, to_optional, to_path, wrong_type
from ._errors import InvalidError, RefusedError
from ._library import call_explained, library


@dataclass(frozen=True, order=True)
class Ballot:
    """A leader's term of office."""

    round: int
    node: int


@dataclass(frozen=True)
class Status:
    """The state of Paxos at one node."""

    leader: int | None  # the leader's id, if it is known
    leader_ballot: Ballot
    promised: Ballot
    leading: bool
    quorum_connected: bool  # the node reaches enough members to lead
    incarnation: int  # a number that grows with each start of the node
    decided: int  # all slots up to this one are decided
    accepted: int  # the highest slot with a vote of this node
    log_first: int  # the oldest slot in memory
    proposals: int  # the number of this node's proposals that are undecided
    appended: int  # the position of the journal's last record
    persisted: int  # the position of the journal's last durable record
    held: int  # the number of replies that wait for the disk
    dropped_messages: int


def status_of(status: _abi.decree_status) -> Status:
    values = {field.name: getattr(status, field.name) for field in fields(Status)}
    for name in ("leader_ballot", "promised"):
        values[name] = Ballot(values[name].round, values[name].node)
    values["leader"] = status.leader or None
    return Status(**values)


class Role(enum.Enum):
    """A LEARNER counts in no quorum. A JOINING member is a learner that becomes a voter when it has caught up."""

    VOTER = 1
    LEARNER = 2
    JOINING = 3
    LEAVING = 4


class Progress(enum.Enum):
    """The state of a member as this node sees it. An EMPTIED member has lost its directory and must be replaced."""

    CURRENT = 1
    BEHIND = 2
    SILENT = 3
    REPAIRING = 4
    EMPTIED = 5


@dataclass(frozen=True)
class Member:
    """One member of a cluster."""

    id: int
    name: str
    address: str | None
    role: Role
    progress: Progress
    applied: int  # the last slot that the member has reported as applied


@dataclass(frozen=True)
class Members:
    """The members of a cluster; iterate over it. changing is true while a change is not complete."""

    members: tuple[Member, ...]
    changing: bool
    prepare_quorum: int
    vote_quorum: int

    def __iter__(self) -> Iterator[Member]:
        return iter(self.members)

    def __len__(self) -> int:
        return len(self.members)


def members_of(found: _abi.decree_member_list) -> Members:
    members = tuple(Member(each.id, each.name.decode(errors="replace"), each.address.decode(errors="replace") or None,
                           Role(each.role), Progress(each.progress), each.applied) for each in found.members[:found.count])
    return Members(members, found.changing, found.prepare_quorum, found.vote_quorum)


@dataclass(frozen=True)
class Change:
    """A change of the members, for the method change(). The class methods make one; they take a member's name or id."""

    kind: int
    member: int | str | None = None
    to: Cluster | None = None
    prepare_quorum: int | None = None
    vote_quorum: int | None = None

    @classmethod
    def add(cls, new: str, *, role: Role = Role.JOINING) -> "Change":
        """Adds "name=host:port", or on a hub "name". Quorums count a VOTER even before it runs."""
        kinds = {Role.JOINING: _abi.DECREE_CHANGE_ADD, Role.LEARNER: _abi.DECREE_CHANGE_ADD_LEARNER,
                 Role.VOTER: _abi.DECREE_CHANGE_ADD_VOTER}
        if role not in kinds:
            raise InvalidError(f"role must be Role.JOINING, Role.LEARNER or Role.VOTER, not {role!r}")
        return cls(kinds[role], to=new)

    @classmethod
    def promote(cls, member: int | str) -> "Change":
        """Makes a learner a voter."""
        return cls(_abi.DECREE_CHANGE_PROMOTE, member)

    @classmethod
    def remove(cls, member: int | str) -> "Change":
        """Removes a member. Its node closes when the others have taken over."""
        return cls(_abi.DECREE_CHANGE_REMOVE, member)

    @classmethod
    def update(cls, member: int | str, address: str) -> "Change":
        """Gives a member a new "host:port"."""
        return cls(_abi.DECREE_CHANGE_UPDATE, member, address)

    @classmethod
    def replace(cls, member: int | str, new: str | None = None) -> "Change":
        """Replaces a member with a new one, by default of the same name and address."""
        return cls(_abi.DECREE_CHANGE_REPLACE, member, new)

    @classmethod
    def set(cls, voters: Cluster, *, prepare_quorum: int | None = None, vote_quorum: int | None = None) -> "Change":
        """Sets all voters and the quorums. A present member needs only its name."""
        return cls(_abi.DECREE_CHANGE_SET, None, voters, prepare_quorum, vote_quorum)

    @classmethod
    def settle(cls) -> "Change":
        """Ends a change that waits for former voters, which must stay off. Register versions that only they had are lost."""
        return cls(_abi.DECREE_CHANGE_SETTLE)


def find_member(member: int | str | None, members: Members) -> int:
    if not isinstance(member, str):
        return to_optional("member", member, U32_MAX)
    ids = [each.id for each in members if each.name == member]
    if not ids:
        raise RefusedError(f"no member has the name {member!r}; this node knows {', '.join(each.name for each in members)}")
    if len(ids) > 1:
        raise RefusedError(f"the members {ids} have the name {member!r} while one replaces the other; use an id")
    return ids[0]


def change_struct(change: Change, members: Members, force: bool) -> _abi.decree_change:
    if not isinstance(change, Change):
        raise wrong_type("change", "a decree.Change", change)
    return _abi.decree_change(
        kind=to_integer("kind", change.kind, highest=U32_MAX), member=find_member(change.member, members),
        to=None if change.to is None else to_cluster("the new member or address", change.to),
        prepare_quorum=to_optional("prepare_quorum", change.prepare_quorum, _abi.DECREE_MEMBERS_MAX),
        vote_quorum=to_optional("vote_quorum", change.vote_quorum, _abi.DECREE_MEMBERS_MAX), force=to_flag("force", force))


@dataclass(frozen=True)
class Recovery:
    """What recover() has found in the data directory."""

    decided: int  # the member knew all slots up to this one as decided
    kept: int  # the number of later commands that it had voted for; they are decided now
    missing: int  # the number of slots between those commands that it lacks
    damaged: bool  # the directory had lost records


def recover(data_dir: Path) -> Recovery:
    """Makes a new cluster of one closed member whose majority is lost for ever. Commands that only the others had are lost.

    Then open the node with its usual options, and add members. Ctrl-C takes effect when the work is complete.
    """
    found = _abi.decree_recovery()
    call_explained(library().decree_node_recover, to_path("data_dir", data_dir), found)
    return Recovery(found.decided, found.kept, found.missing, found.damaged)
