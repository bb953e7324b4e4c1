/* SPDX-License-Identifier: MIT */
/* replay.pml -- takes the steps of rules.pml that a trace of the simulator names, and stops at the first one that the model
 * does not allow. replay.py sets the bounds, and writes to the standard input for each event its line, its name and nine fields.
 *
 * A trace also has what the core made of a step, such as the command that it has decided. observed() compares that with the
 * model. There is one path only, so all variables are hidden from spin's table of states.
 */
#define STATE hidden
#define NUMBER short
#define SET int
#define size(set) (ones[(set) & 32767] + ones[(set) >> 15])

hidden byte ones[32768]; /* the size of each set of 15 nodes */
hidden int line, event, field[9];

#define refuse_unless(condition, kind, text) \
    if :: !(condition) -> c_code { printf("refused %d %s: %s\n", line, kind, text); }; goto stop :: else fi

#define obeys(name) true
#define rule(name, condition, text) refuse_unless(condition, "rule " #name, text);
#define given(condition, text) refuse_unless(condition, "guard", text);
#define observed(condition, text) refuse_unless(condition, "state", text);
#define invariant(condition, text) refuse_unless(condition, "invariant", text)
#define reached(name, condition) \
    if :: condition -> c_code { static int seen; if (!seen++) puts("reached " #name); } :: else fi

#include "rules.pml"

mtype = {
    is_promise, is_send_p1b, is_reports, is_vote, is_send_p2b, is_scout, is_take_p1b, is_adopt, is_propose, is_announce,
    is_keep_ballot, is_count, is_follow, is_learn, is_sync_promise, is_sync_vote, is_sync_decided, is_load, is_restart,
    is_has_state, is_has_vote, is_bounds, is_owns, is_first, is_change
}

#define on(name) :: event == is_##name ->

/* Most events begin with these fields: a node, a ballot, a slot and a command. The comment at an
 * event names its further fields. */
#define N field[0]
#define B field[1]
#define S field[2]
#define C field[3]

#define in_own_ballot observed(node[N].own == B, "a node acts in the ballot that it has scouted, until a crash or a snapshot")
#define in_next_slot observed(S == undecided(N), "R2: a node decides the slots in order")
#define has_decided observed(chosen[S] == C, "a node decides the command of its vote")

inline define_members(c, at)
{
    voters[c] = field[at];
    prepare_quorum[c] = field[at + 1];
    vote_quorum[c] = field[at + 2]
}

inline replay_acceptor()
{
    if
    on(promise)
        may_promise(N, B)
        promise(N, B)
    on(send_p1b) /* then: the p1b, its first and its last slot, its epoch, watermark, highest vote and number of votes */
        may_send_p1b(N, B)
        send_p1b(N, field[2], field[3], field[4]);
        observed(p1b[field[2]].epoch == field[5], "a p1b has the latest epoch that its sender has decided")
        observed(p1b[field[2]].decided == field[6], "a p1b has the watermark of its sender")
        choice = 0;
        for (i : 1 .. slots) { choice = choice + (p1b[field[2]].vote[i] != 0) }
        observed(p1b[field[2]].last == field[7] && choice == field[8], "a p1b reports all votes above the watermark")
        skip
    on(reports)
        observed(p1b[field[4]].vote[S] == B && proposal(B, S) == C, "a p1b reports the latest vote of a slot")
        skip
    on(vote)
        may_vote(N, B, S)
        observed(proposal(B, S) == C, "A4: a vote is for the command that its ballot has proposed")
        cast_vote(N, B, S)
    on(send_p2b)
        may_send_p2b(N, B, S)
        send_p2b(N, B, S)
    :: else -> replay_leader()
    fi
}

inline replay_leader()
{
    if
    on(scout)
        may_scout(N, B)
        scout(N, B)
    on(take_p1b) /* then: the sender, the p1b */
        may_take_p1b(N, field[2])
        take_p1b(N, field[2])
    on(adopt)
        in_own_ballot
        may_adopt(N)
        adopt(N)
    on(propose)
        in_own_ballot
        observed(S == node[N].next, "a leader proposes the slots in order, from the highest watermark of phase 1 on")
        may_propose(N, C)
        propose(N, C)
    on(announce)
        if
        :: node[N].own == B ->
            may_announce(N)
            observed(S <= node[N].decided, "a leader announces only slots that it has decided")
            announce(N)
        :: else -> /* the model keeps all announcements, so a copy is no step */
            observed(S <= announced[B], "a node that has left a ballot only repeats what it has announced in it")
        fi
    on(keep_ballot)
        in_own_ballot
        may_keep_ballot(N)
        keep_ballot(N)
    :: else -> replay_decision()
    fi
}

inline replay_decision()
{
    if
    on(count)
        in_own_ballot
        in_next_slot
        may_count(N)
        count(N);
        has_decided
        skip
    on(follow)
        in_next_slot
        may_follow(N, B)
        follow(N, B);
        has_decided
        skip
    on(learn)
        in_next_slot
        may_learn(N, B)
        learn(N, B);
        has_decided
        skip
    :: else -> replay_disk()
    fi
}

inline replay_disk()
{
    if
    on(sync_promise)
        may_sync_promise(N, B)
        sync_promise(N, B)
    on(sync_vote)
        may_sync_vote(N, B, S)
        sync_vote(N, B, S)
    on(sync_decided) /* then: the slot */
        do
        :: node[N].synced_decided < field[1] ->
            may_sync_decision(N)
            sync_decision(N)
        :: else -> break
        od;
        skip
    on(load)
        may_load(N, B, S)
        load(N, B, S)
    on(restart) /* then: the slot of the highest vote */
        crash(N);
        for (i : field[1] + 1 .. slots) {
            observed(node[N].vote[i] == 0, "A3: a restart finds all votes that were on disk")
            skip
        }
        skip
    :: else -> replay_other()
    fi
}

inline replay_other()
{
    if
    on(has_state) /* then: the watermark, the epoch */
        observed(node[N].promised == B, "A1: a node has the promise that its steps lead to")
        observed(node[N].decided == S && epoch_at(N) == field[3], "a node has the watermark and the epoch that its steps lead to")
        skip
    on(has_vote)
        observed(node[N].vote[S] == B && (B == 0 || proposal(B, S) == C), "A3: a node keeps its latest vote")
        skip
    on(bounds) nodes = field[0]; ballots = field[1]; slots = field[2]
    on(owns) owner[B] = N + 1
    on(first) define_members(FIRST, 0)
    on(change) epoch_of[field[0]] = field[1]; define_members(field[0], 2)
    fi
}

init
{
    d_step {
        for (i : 1 .. 32767) { ones[i] = ones[i / 2] + i % 2 }
        config_after[0] = FIRST;
        do
        :: c_code {
                if (scanf("%d %d", &line, &event) != 2)
                    event = 0;
                for (i = 0; i < 9; i++)
                    if (scanf("%d", &field[i]) != 1)
                        event = 0;
            };
            if
            :: event == 0 -> break
            :: else -> replay_acceptor()
            fi
        od;
        c_code { printf("accepted %d\n", line); };
stop:
        skip
    }
}
