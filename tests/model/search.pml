/* SPDX-License-Identifier: MIT */
/* search.pml -- three nodes take the steps of rules.pml in all orders. search.py sets the bounds and the settings.
 *
 * Fewer states cover the same behaviour, in three ways:
 *   - A step that only adds a message follows at once (settle). Nobody has to take the message.
 *   - A variable that no step reads again becomes 0 (forget).
 *   - A record reaches the disk at once, unless slow_disk is set. A p1b reaches its scout at once, unless slow_p1b is set.
 *     docs/internals/model.md has the argument.
 */
#define NODES 3
#define P1BS NODES /* buffers: with slow_p1b, each acceptor's latest p1b is under way */
#define CHANGE 3   /* this command and the next are changes of members that leaders may propose */
#define OTHER 10   /* ordinary commands have this number and higher ones */
#define COMMANDS (OTHER + BALLOTS)
#define CELLS ((BALLOTS + 1) * (SLOTS + 1))
#define STATE
#define NUMBER byte
#define SET byte
#define size(set) ((59796 >> 2 * (set)) & 3) /* counts the nodes of a set, by a table with two bits for each set */

/* Commands are only compared, so it is enough that a new one differs from all others in its slot. */
#define new_command(me) (proposal(node[me].own, node[me].next) == 0 -> OTHER + node[me].own : OTHER)

mtype = {
    promise_grows, promise_is_durable, p1b_has_watermark, p1b_has_votes, vote_keeps_promise, vote_is_durable,
    ballot_is_new, ballot_is_above_change, p1b_is_for_ballot, claim_comes_first, pages_have_no_gap, stale_scout_gives_up,
    highest_vote_wins, needs_prepare_quorum, only_voters_promise, leader_inherits, change_is_last, quorums_intersect,
    ballot_ends_with_epoch, stale_change_is_void, preempted_is_silent, kept_for_own_change,
    needs_vote_quorum, only_voters_vote, watermark_is_per_ballot, learning_replaces_vote, learning_promises,
    decision_follows_vote, snapshot_ends_ballot
}

hidden int without;            /* the rule that is left out; 0: none */
hidden int crashes, snapshots; /* the sets of nodes that may crash, and that may load snapshots */
hidden int slow_disk, slow_p1b;

#define obeys(name) (without != name)
#define rule(name, condition, text) ((condition) || without == name) &&
#define given(condition, text) (condition) &&
#define invariant(condition, text) \
    if :: !(condition) -> printf("violated: "); printf(text); printf("\n"); assert(false) :: else fi
#define reached(name, condition) \
    if :: condition -> c_code { static int seen; if (!seen++) puts("reached " #name); } :: else fi
#define can(guard) (guard true)

#include "rules.pml"

#define SCOUT 1
#define ANSWER 2
#define SEND_PAGE 3
#define TAKE 4
#define PROPOSE 5
#define VOTE 6
#define COUNT 7
#define FOLLOW 8
#define LEARN 9
#define LOAD 10
#define SYNC 11
#define CRASH 12

hidden int step, x, y; /* the next step, and its arguments */
hidden int a, j, k;    /* temporary variables */

inline sync_all(me)
{
    sync_promise(me, node[me].promised);
    for (k : 1 .. slots) { sync_vote(me, node[me].vote[k], k) }
    skip
}

inline forget_p1b(m)
{
    p1b[m].sender = 0; p1b[m].promised = 0; p1b[m].epoch = 0; p1b[m].decided = 0;
    p1b[m].last = 0; p1b[m].first = 0; p1b[m].upto = 0;
    for (k : 1 .. slots) { p1b[m].vote[k] = 0 }
    skip
}

/* Node `me` raises its promise, as when a p1a or a p2a arrives. */
inline raise_promise(me, b)
{
    if
    :: node[me].promised != b && can(may_promise(me, b)) -> promise(me, b)
    :: else
    fi
}

/* Node `me` answers a scout: it promises, syncs and sends a complete p1b, all in one step. */
inline answer(me, leader)
{
    raise_promise(me, node[leader].own);
    if
    :: !can(may_send_p1b(me, node[leader].own)) -> sync_all(me)
    :: else
    fi;
    if
    :: can(may_send_p1b(me, node[leader].own)) -> send_p1b(me, me, 1, slots)
    :: else
    fi;
    if
    :: can(may_take_p1b(leader, me)) -> take_p1b(leader, me)
    :: else
    fi;
    forget_p1b(me)
}

inline receive_p2a(me, b, s)
{
    raise_promise(me, b);
    if
    :: can(may_vote(me, b, s)) -> cast_vote(me, b, s)
    :: else
    fi
}

/* Crashes a node, which restarts with the watermark s. The watermark on disk is set only here,
 * because a crash may lead back to any earlier one. */
inline crash_back_to(me, s)
{
    do
    :: node[me].synced_decided < s && can(may_sync_decision(me)) -> sync_decision(me)
    :: else -> break
    od;
    crash(me);
    node[me].synced_decided = node[me].snapshot
}

inline settle(me)
{
    if
    :: !slow_disk -> sync_all(me)
    :: else
    fi;
    for (j : 1 .. ballots) {
        for (k : 1 .. slots) {
            if
            :: can(may_send_p2b(me, j, k)) ->
                send_p2b(me, j, k);
                held(j, k) = held(j, k) & ~only(me)
            :: else
            fi
        }
        skip
    }
    for (a : 0 .. NODES - 1) {
        if
        :: can(may_adopt(a)) -> adopt(a)
        :: else
        fi
    }
    if
    :: node[me].role == LEADS && can(may_announce(me)) -> announce(me)
    :: else
    fi;
    if
    :: can(may_keep_ballot(me)) -> keep_ballot(me)
    :: else
    fi;
    if
    :: node[me].role != FOLLOWS && !can(may_announce(me) in_own_epoch(me)) -> end_ballot(me)
    :: else
    fi
}

#define is_past(me, b, s) \
    (node[me].synced_promise > b && node[me].vote[s] != b && node[me].synced_vote[s] != b && node[me].found[s] != b)
#define is_in_use(b) (owner[b] != 0 && node[owner[b] - 1].own == b)
#define asker(m) node[owner[p1b[m].promised] - 1]
#define is_awaited(m) (asker(m).role == SCOUTS && asker(m).own == p1b[m].promised && (asker(m).answered & only(m)) == 0)

inline forget_ballot(b)
{
    for (k : 1 .. slots) {
        voted(b, k) = 0;
        if
        :: !slow_p1b && !slow_disk && !decision(b, k) && is_past(0, b, k) && is_past(1, b, k) && is_past(2, b, k) ->
            proposal(b, k) = 0
        :: else
        fi
    }
    do
    :: announced[b] != 0 && proposal(b, announced[b]) == 0 -> announced[b]--
    :: else -> break
    od;
    skip
}

inline forget()
{
    for (j : 1 .. ballots) {
        if
        :: !is_in_use(j) -> forget_ballot(j)
        :: else
        fi
    }
    for (a : 0 .. NODES - 1) {
        for (k : 1 .. slots) {
            node[a].found[k] = (k < node[a].next -> 0 : node[a].found[k]);
            voted(node[a].own, k) = (k <= node[a].decided -> 0 : voted(node[a].own, k))
        }
        node[a].last = (node[a].last + 1 < node[a].next -> 0 : node[a].last);
        if
        :: p1b[a].promised != 0 && obeys(p1b_is_for_ballot) && !slow_disk && !is_awaited(a) -> forget_p1b(a)
        :: else
        fi
    }
    skip
}

inline take_step(me)
{
    if
    :: step == SCOUT ->
        scout(me, x);
        raise_promise(me, x);
        y = me
    :: step == SEND_PAGE ->
        raise_promise(me, node[x].own);
        if
        :: !slow_disk -> sync_all(me)
        :: else
        fi;
        if
        :: can(may_send_p1b(me, node[x].own)) -> send_p1b(me, me, y / 10, y % 10)
        :: else
        fi
    :: step == TAKE -> take_p1b(me, x)
    :: step == PROPOSE ->
        propose(me, x);
        x = node[me].own;
        y = node[me].next - 1
    :: step == COUNT -> count(me)
    :: step == FOLLOW -> follow(me, x)
    :: step == LEARN -> learn(me, x)
    :: step == LOAD -> load(me, x, y)
    :: step == SYNC ->
        printf("n%d syncs its promise, and its vote for slot %d\n", me + 1, x);
        sync_promise(me, node[me].promised);
        sync_vote(me, node[me].vote[x], x)
    :: step == CRASH -> crash_back_to(me, x)
    :: else
    fi;
    if /* also the first things that a scout and a leader do: they ask their own acceptor */
    :: step == ANSWER || (step == SCOUT && !slow_p1b) -> answer(me, y)
    :: step == VOTE || step == PROPOSE -> receive_p2a(me, x, y)
    :: else
    fi;
    settle(me);
    forget()
}

/* ---- the steps that a node can choose from ---- */

#define option(guard, kind, first, second) :: d_step { guard true -> step = kind; x = first; y = second }

#define has_room(me) (node[me].role == LEADS && node[me].next <= slots)
#define has_voted(b, s) ((voted(b, s) & only(me)) != 0 && (node[me].vote[s] == b || s <= node[me].decided))
#define is_asked(leader) (node[leader].role == SCOUTS && (node[leader].answered & only(me)) == 0)

/* The choice to send a page of a p1b: the complete answer, slot 1, or the rest. Its first and
 * last slot are the two digits of one argument. */
#define page(leader, from, to) option(slow_p1b && to <= slots && is_asked(leader) &&, SEND_PAGE, leader, 10 * from + to)
#define with_node(peer) \
    option(!slow_p1b && is_asked(peer) &&, ANSWER, 0, peer) \
    page(peer, 1, slots) page(peer, 1, 1) page(peer, 2, slots) \
    option(slow_p1b && may_take_p1b(me, peer), TAKE, peer, 0)

#define with_slot(s) \
    option(slow_disk && s <= slots && node[me].synced_vote[s] != node[me].vote[s] &&, SYNC, s, 0) \
    option((crashes & only(me)) && node[me].snapshot <= s && \
           s < node[me].decided + (slow_disk || node[me].role != FOLLOWS) &&, CRASH, s, 0) \
    option((snapshots & only(me)) && s <= slots && s > node[me].snapshot && may_load(me, 0, s), LOAD, 0, s)

#define with_ballot_and_slot(b, s) \
    option(s <= slots && proposal(b, s) != 0 && !has_voted(b, s) && \
           (can(may_promise(me, b)) || can(may_vote(me, b, s))) &&, VOTE, b, s) \
    option((snapshots & only(me)) && s <= slots && s > node[me].snapshot && may_load(me, b, s), LOAD, b, s)

#define with_ballot(b) \
    option(b <= ballots && may_scout(me, b), SCOUT, b, 0) \
    option(node[me].decided < slots && may_follow(me, b), FOLLOW, b, 0) \
    option(node[me].decided < slots && may_learn(me, b), LEARN, b, 0) \
    with_ballot_and_slot(b, 1) with_ballot_and_slot(b, 2) IN_THIRD_SLOT(with_ballot_and_slot(b, 3))

#define with_command(c) option(has_room(me) && c != 0 && may_propose(me, c), PROPOSE, c, 0)

#if SLOTS == 2
#define IN_THIRD_SLOT(options)
#else
#define IN_THIRD_SLOT(options) options
#endif

proctype member(byte me)
{
end:
    do
    :: atomic {
        if
        with_ballot(1) with_ballot(2) with_ballot(3)
#if BALLOTS > 3
        with_ballot(4)
#endif
        with_node(0) with_node(1) with_node(2)
        with_command(found_command(me))
        with_command((found_ballot(me) == 0 && node[me].next <= node[me].last -> NOOP : new_command(me)))
        with_command((epoch_of[CHANGE] != 0 -> CHANGE : 0))
        with_command((epoch_of[CHANGE + 1] != 0 -> CHANGE + 1 : 0))
        option(node[me].decided < slots && may_count(me), COUNT, 0, 0)
        option(node[me].synced_promise != node[me].promised &&, SYNC, 0, 0)
        with_slot(0) with_slot(1) with_slot(2) IN_THIRD_SLOT(with_slot(3))
        fi;
        d_step { take_step(me) }
    }
    od
}

/* The settings come from the environment, so that one program serves many searches. */
c_decl {
    static int setting(const char *name, int index)
    {
        char variable[64];

        snprintf(variable, sizeof(variable), "MODEL_%s_%d", name, index);
        return getenv(variable) != NULL ? atoi(getenv(variable)) : 0;
    }
}

init
{
    atomic {
        d_step {
            c_code {
                ballots = setting("ballots", 0);
                slots = setting("slots", 0);
                without = setting("without", 0);
                crashes = setting("crashes", 0);
                snapshots = setting("snapshots", 0);
                slow_disk = setting("slow_disk", 0);
                slow_p1b = setting("slow_p1b", 0);
                for (j = 0; j < ballots; j++)
                    now.owner[j + 1] = setting("owners", j);
                for (j = 0; j < 3; j++) {
                    epoch_of[FIRST + j] = setting("epochs", j);
                    voters[FIRST + j] = setting("voters", j);
                    prepare_quorum[FIRST + j] = setting("prepare_quorums", j);
                    vote_quorum[FIRST + j] = setting("vote_quorums", j);
                }
            };
            nodes = NODES;
            config_after[0] = FIRST
        };
        run member(0);
        run member(1);
        run member(2)
    }
}
