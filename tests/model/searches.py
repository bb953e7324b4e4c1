# SPDX-License-Identifier: MIT
"""The bounds within which the model is checked. See docs/internals/model.md."""
from dataclasses import dataclass

from verifier import Bounds, Members


@dataclass(frozen=True)
class Search:
    name: str
    bounds: list[Bounds]  # the invariants must hold within each of these
    reaches: str = ""  # situations of rules.pml that must occur
    needs: str = ""  # rules of rules.pml; leaving out any one of them must give a counterexample within bounds[0]


ALL = "123"
PAIR = Members("12", prepare_quorum=1, vote_quorum=2)
THIRD = Members("3")

# All sets of voters, with all quorums that are just large enough.
CONFIGURATIONS = [Members(voters, prepare_quorum, len(voters) + 1 - prepare_quorum)
                  for voters in ("1", "2", "3", "12", "13", "23", "123") for prepare_quorum in range(1, len(voters) + 1)]

SMALL = [
    Search("one_slot", [Bounds("???", 1)],
           reaches="command_inherited decided_by_watermark decided_by_catch_up leader_behind_watermark vote_in_decided_slot",
           needs="promise_grows vote_keeps_promise p1b_has_votes p1b_has_watermark highest_vote_wins needs_prepare_quorum "
                 "leader_inherits needs_vote_quorum watermark_is_per_ballot learning_replaces_vote"),
    Search("flexible_quorums", [Bounds("1??", 1, Members(ALL, 1, 3)), Bounds("1??", 1, Members(ALL, 3, 1))],
           reaches="command_inherited"),
    Search("learner_votes", [Bounds("???", 1, PAIR)], needs="only_voters_vote preempted_is_silent"),
    Search("learner_promises", [Bounds("???", 1, Members("12", 2, 1))], needs="only_voters_promise"),
    Search("slow_disk", [Bounds("12", 1, crashes=ALL, slow_disk=True)], reaches="crash_loses_vote crash_loses_decision",
           needs="promise_is_durable vote_is_durable ballot_is_new decision_follows_vote"),
    Search("slow_claim", [Bounds("1", 1, crashes="1", slow_disk=True, slow_p1b=True)], needs="claim_comes_first"),
    Search("slow_p1b", [Bounds("121", 1, slow_p1b=True)], needs="p1b_is_for_ballot"),
    Search("pages", [Bounds("12", 2, PAIR, slow_p1b=True)], reaches="answer_in_pages", needs="pages_have_no_gap"),
    Search("change", [Bounds("123", 2, changes=(Members("23"),))],
           reaches="change_decided change_inherited decided_by_new_voters gap_filled"),
    Search("disjoint", [Bounds("132", 2, PAIR, (THIRD,), crashes="1")], reaches="decided_by_disjoint_voters crash_loses_epoch",
           needs="change_is_last ballot_ends_with_epoch"),
    Search("stale_scout", [Bounds("132", 2, Members("12"), (THIRD,))], needs="stale_scout_gives_up"),
    Search("newcomer", [Bounds("312", 2, PAIR, (THIRD,), snapshots="3")], reaches="change_in_snapshot",
           needs="ballot_is_above_change learning_promises"),
    Search("rival_changes", [Bounds("12", 2, changes=(Members(ALL), Members("23")))], reaches="ballot_kept stale_change_decided",
           needs="kept_for_own_change stale_change_is_void"),
    Search("bad_quorums", [Bounds("123", 2, Members("1"), (Members("23", 1, 1),))], needs="quorums_intersect"),
]

LARGE = [
    Search("all_changes", [Bounds("??", 2, first, (change,)) for first in CONFIGURATIONS if ALL.startswith(first.voters)
                           for change in CONFIGURATIONS], reaches="decided_by_disjoint_voters ballot_kept"),
    Search("change_any_leader", [Bounds("???", 2, changes=(Members("23"),))], reaches="decided_by_new_voters"),
    Search("change_crashes", [Bounds("123", 2, changes=(Members("23"),), crashes="2")], reaches="crash_loses_epoch"),
    Search("disjoint_faults", [Bounds(owners, 2, PAIR, (THIRD,), crashes=ALL, snapshots=ALL) for owners in ("123", "132", "312")],
           reaches="decided_by_disjoint_voters change_in_snapshot crash_loses_epoch"),
    Search("disjoint_slow_disk", [Bounds("13", 2, PAIR, (THIRD,), crashes=ALL, slow_disk=True)],
           reaches="decided_by_disjoint_voters crash_loses_vote"),
    Search("disjoint_slow_p1b", [Bounds("132", 2, PAIR, (THIRD,), slow_p1b=True)],
           reaches="decided_by_disjoint_voters answer_in_pages"),
    Search("all_slow", [Bounds("12", 1, crashes="12", slow_disk=True, slow_p1b=True)], reaches="crash_loses_vote"),
    Search("two_changes", [Bounds("132", 3, PAIR, (THIRD, Members("12", epoch=2)))],
           reaches="second_change_decided stale_change_decided decided_by_disjoint_voters"),
    Search("three_slots", [Bounds("12", 3, changes=(Members("23"),))], reaches="decided_by_new_voters gap_filled"),
    Search("four_ballots", [Bounds("2122", 2, changes=(Members("2"),), snapshots="1")], needs="snapshot_ends_ballot"),
]
