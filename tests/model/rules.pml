/* SPDX-License-Identifier: MIT */
/* rules.pml -- the protocol of src/paxos/, with changes of members: its state, its steps and its invariants.
 *
 * A step X has a guard, may_X, and an action, X. search.pml takes all steps in all orders. replay.pml takes the steps of a
 * trace of the simulator. Both include this file, after they have defined the bounds, the types and these words:
 *
 *     rule(name, condition, text)   a part of a guard that safety needs; search.pml can leave it out
 *     given(condition, text)        a part of a guard that says what exists, or what the core chooses to do
 *     obeys(name)                   a rule inside an action; true unless search.pml leaves it out
 *     invariant(condition, text)    must hold
 *     reached(name, condition)      reports an interesting situation
 *
 * The network is a set of messages that only grows. Any node may take any message at any time, twice, or never: this is
 * delay, reordering, duplication and loss. A ballot has one command for a slot (C1), so a vote is just its ballot.
 *
 * Letters: n, a node; b, a ballot; s, a slot; c, a command; m, a p1b. Ballots and slots count from 1, and 0 is none.
 */

/* ---- commands ---- */

#define NOOP 1
#define FIRST 2 /* stands for the first configuration, and is never proposed */

/* The configuration that each command sets. It is all zero unless the command is a change of
 * members. */
hidden NUMBER epoch_of[COMMANDS + 1];
hidden SET voters[COMMANDS + 1];
hidden byte prepare_quorum[COMMANDS + 1], vote_quorum[COMMANDS + 1];

/* ---- nodes ---- */

#define FOLLOWS 0
#define SCOUTS 1
#define LEADS 2

typedef Node {
    /* The acceptor's state in memory. */
    NUMBER promised;
    NUMBER vote[SLOTS + 1];
    NUMBER decided; /* the watermark: all slots up to it are decided */

    /* The acceptor's state on disk. */
    NUMBER synced_promise;
    NUMBER synced_vote[SLOTS + 1];
    NUMBER synced_decided;
    NUMBER snapshot;        /* the slot up to which a snapshot replaces the votes */
    NUMBER snapshot_ballot; /* the ballot that has chosen the snapshot's configuration */

    /* The state of the scout and the leader, in memory. */
    byte role;
    NUMBER own;              /* the node's own ballot */
    NUMBER own_config;       /* the configuration of this ballot */
    NUMBER next;             /* the slot of the next proposal */
    NUMBER last;             /* the highest slot that phase 1 has reported */
    NUMBER found[SLOTS + 1]; /* the highest vote that phase 1 has reported */
    NUMBER covered[NODES];   /* the end of the latest page of an incomplete answer */
    SET answered
}
STATE Node node[NODES];

/* ---- messages ---- */

STATE byte owner[BALLOTS + 1];       /* 1 + the number of the node that owns each ballot */
STATE NUMBER announced[BALLOTS + 1]; /* the watermark that each ballot's leader has announced */

/* Tables with a cell for each ballot and slot. */
STATE NUMBER proposals[CELLS];
STATE SET held_votes[CELLS], sent_votes[CELLS];
STATE byte decisions[CELLS];

#define cell(b, s) (b) * (slots + 1) + (s)
#define proposal(b, s) proposals[cell(b, s)] /* the command of a p2a */
#define held(b, s) held_votes[cell(b, s)]    /* the nodes whose p2b waits in memory for the disk */
#define voted(b, s) sent_votes[cell(b, s)]   /* the nodes that have sent a p2b */
#define decision(b, s) decisions[cell(b, s)] /* a node has decided this proposal, and offers it for catch-up */

typedef P1b { /* a page of an answer: the votes from slot first to slot upto */
    byte sender;
    NUMBER promised, epoch, decided, last, first, upto;
    NUMBER vote[SLOTS + 1]
}
STATE P1b p1b[P1BS];

/* The first decision of each slot. By R1 each node has a prefix of it, so it also stands for the contents of snapshots. */
STATE NUMBER chosen[SLOTS + 1];
STATE NUMBER config_after[SLOTS + 1];
STATE NUMBER last_change[SLOTS + 1]; /* the slot of the latest change up to each slot */

hidden int nodes, ballots, slots; /* how many of NODES, BALLOTS and SLOTS are in use */
hidden int i, slot, choice;       /* temporary variables of the actions */

#define only(n) (1 << (n))
#define raise(x, y) x = ((y) > x -> (y) : x)
#define config(n) config_after[node[n].decided]
#define epoch_at(n) epoch_of[config(n)]
#define undecided(n) (node[n].decided + 1)

/* Is true if command c replaces the configuration `old`. A change that was made from another
 * configuration is an ordinary command. */
#define replaces(c, old) \
    (voters[c] != 0 && (epoch_of[c] == epoch_of[old] + 1 || !obeys(stale_change_is_void)))

#define in_own_epoch(n) \
    rule(ballot_ends_with_epoch, node[n].own_config == config(n), "a ballot ends with its configuration")

inline end_ballot(n)
{
    node[n].role = FOLLOWS;
    node[n].own = 0; node[n].own_config = 0; node[n].next = 0; node[n].last = 0; node[n].answered = 0;
    for (i : 1 .. slots) { node[n].found[i] = 0 }
    for (i : 0 .. nodes - 1) { node[n].covered[i] = 0 }
    skip
}

/* ---- the acceptor: acceptor.c ---- */

#define may_promise(n, b) \
    rule(promise_grows, b > node[n].promised, "A1: a promise is higher than the one before")

inline promise(n, b)
{
    printf("n%d promises ballot %d\n", n + 1, b);
    node[n].promised = b
}

#define may_send_p1b(n, b) \
    given(node[n].promised == b, "a p1b answers for the promised ballot") \
    rule(promise_is_durable, node[n].synced_promise >= b, "a p1b waits until its promise is on disk")

/* Node n sends p1b m, with its votes in the slots `from` to `to`. Votes up to the watermark are
 * left out. */
inline send_p1b(n, m, from, to)
{
    p1b[m].sender = n;
    p1b[m].promised = node[n].promised;
    p1b[m].epoch = epoch_at(n);
    p1b[m].decided = (obeys(p1b_has_watermark) -> node[n].decided : 0);
    p1b[m].last = p1b[m].decided;
    p1b[m].first = from;
    p1b[m].upto = to;
    for (i : 1 .. slots) {
        choice = (i > node[n].decided && obeys(p1b_has_votes) -> node[n].vote[i] : 0);
        p1b[m].vote[i] = (from <= i && i <= to -> choice : 0);
        p1b[m].last = (choice != 0 -> i : p1b[m].last)
    }
    printf("n%d sends p1b for ballot %d: epoch %d, decided up to %d, last vote in slot %d\n",
           n + 1, p1b[m].promised, p1b[m].epoch, p1b[m].decided, p1b[m].last)
}

/* An acceptor does not ask who is a member, or which epoch the p2a has. */
#define may_vote(n, b, s) \
    given(proposal(b, s) != 0, "a vote answers a p2a") \
    rule(vote_keeps_promise, node[n].promised == b, "A2: an acceptor votes only in the promised ballot")

/* Node n votes in ballot b for slot s. If it has decided that slot, it votes too, but stores
 * nothing. */
inline cast_vote(n, b, s)
{
    printf("n%d votes in ballot %d for slot %d\n", n + 1, b, s);
    reached(vote_in_decided_slot, s <= node[n].decided && node[n].vote[s] != b);
    node[n].vote[s] = (s > node[n].decided -> b : node[n].vote[s]);
    held(b, s) = held(b, s) | only(n)
}

#define is_on_disk(n, s) (s <= node[n].snapshot || node[n].synced_vote[s] == node[n].vote[s])

#define may_send_p2b(n, b, s) \
    given((held(b, s) & only(n)) != 0, "a p2b reports a vote that the node has cast since its start") \
    rule(vote_is_durable, node[n].synced_promise >= b && (node[n].synced_vote[s] >= b || is_on_disk(n, s)), \
         "a p2b waits until its vote is on disk")

inline send_p2b(n, b, s)
{
    voted(b, s) = voted(b, s) | only(n)
}

/* ---- the scout: scout.c, leadership.c ---- */

#define may_scout(n, b) \
    given(owner[b] == 0 || owner[b] == n + 1, "a ballot belongs to one node") \
    given((voters[config(n)] & only(n)) != 0, "only a voter scouts") \
    rule(ballot_is_new, b > node[n].promised, "a scout takes a ballot above its own promise") \
    rule(ballot_is_above_change, b > node[n].snapshot_ballot, "a scout takes a ballot above the one that chose its members")

inline scout(n, b)
{
    printf("n%d scouts in ballot %d, epoch %d\n", n + 1, b, epoch_at(n));
    end_ballot(n);
    owner[b] = n + 1;
    node[n].role = SCOUTS;
    node[n].own = b;
    node[n].own_config = config(n);
    node[n].next = undecided(n)
}

#define may_take_p1b(n, m) \
    given(node[n].role == SCOUTS && p1b[m].promised != 0, "a scout takes a p1b that was sent") \
    given((node[n].answered & only(p1b[m].sender)) == 0, "an acceptor answers a scout once") \
    rule(p1b_is_for_ballot, p1b[m].promised == node[n].own, "a scout counts only promises of its ballot") \
    rule(claim_comes_first, p1b[m].sender == n || (node[n].answered & only(n)) != 0, \
         "a scout hears others only after its own promise is on disk") \
    rule(pages_have_no_gap, p1b[m].first <= node[n].next || p1b[m].first <= node[n].covered[p1b[m].sender] + 1, \
         "the pages of an answer leave no slot out") \
    rule(stale_scout_gives_up, p1b[m].epoch <= epoch_at(n), "a scout gives up at a p1b from a later epoch")

inline take_p1b(n, m)
{
    printf("n%d takes the p1b of n%d\n", n + 1, p1b[m].sender + 1);
    raise(node[n].next, p1b[m].decided + 1);
    raise(node[n].last, p1b[m].last);
    for (i : 1 .. slots) {
        if
        :: obeys(highest_vote_wins) || node[n].found[i] == 0 -> raise(node[n].found[i], p1b[m].vote[i])
        :: else
        fi
    }
    reached(answer_in_pages, p1b[m].upto < p1b[m].last);
    if
    :: p1b[m].upto < p1b[m].last -> node[n].covered[p1b[m].sender] = p1b[m].upto
    :: else ->
        node[n].covered[p1b[m].sender] = 0;
        node[n].answered = node[n].answered | only(p1b[m].sender)
    fi
}

#define may_adopt(n) \
    given(node[n].role == SCOUTS && node[n].own_config == config(n), "a leader has scouted in its configuration") \
    rule(needs_prepare_quorum, \
         size(node[n].answered & (obeys(only_voters_promise) -> voters[config(n)] : node[n].answered)) >= \
         prepare_quorum[config(n)], "a leader has the promises of a prepare quorum of the voters")

inline adopt(n)
{
    printf("n%d leads in ballot %d from slot %d\n", n + 1, node[n].own, node[n].next);
    reached(leader_behind_watermark, node[n].next > undecided(n));
    node[n].role = LEADS;
    node[n].answered = 0
}

/* ---- the leader: leader.c, commander.c, reconfigure.c ---- */

#define found_ballot(n) node[n].found[node[n].next]
#define found_command(n) proposal(found_ballot(n), node[n].next)
#define is_closed(n) replaces(proposal(node[n].own, node[n].next - 1), config(n))

#define may_propose(n, c) \
    given(node[n].role == LEADS && node[n].promised == node[n].own, "only a leader proposes, until it is preempted") \
    given(found_ballot(n) != 0 || node[n].next > node[n].last || c == NOOP, "a leader fills gaps with no-ops") \
    in_own_epoch(n) \
    rule(leader_inherits, found_ballot(n) == 0 || c == found_command(n), \
         "C2: a leader proposes the command of the highest vote that phase 1 has reported") \
    rule(change_is_last, !is_closed(n), "a leader proposes nothing above a change of members") \
    rule(quorums_intersect, \
         voters[c] == 0 || prepare_quorum[c] + vote_quorum[c] > size(voters[c]), \
         "each prepare quorum of a configuration meets each of its vote quorums")

inline propose(n, c)
{
    slot = node[n].next;
    printf("n%d proposes command %d in ballot %d for slot %d\n", n + 1, c, node[n].own, slot);
    invariant(proposal(node[n].own, slot) == 0 || proposal(node[n].own, slot) == c,
              "C1, A4: a ballot has one command for a slot");
    for (i : 1 .. node[n].own - 1) {
        invariant(!decision(i, slot) || chosen[slot] == c, "C2, A5: higher ballots propose the chosen command")
    }
    reached(command_inherited, found_ballot(n) != 0);
    reached(change_inherited, found_ballot(n) != 0 && replaces(c, config(n)));
    reached(gap_filled, found_ballot(n) == 0 && slot <= node[n].last);
    proposal(node[n].own, slot) = c;
    node[n].found[slot] = 0;
    node[n].next++;
    if
    :: is_closed(n) && node[n].last > slot -> /* phase 1 was for this configuration only */
        node[n].last = slot;
        for (i : slot .. slots) { node[n].found[i] = 0 }
        skip
    :: else
    fi
}

/* A leader announces its watermark, as each of its messages does in the real protocol. */
#define may_announce(n) \
    given(node[n].role != FOLLOWS, "only the owner of a ballot announces its decisions") \
    rule(preempted_is_silent, node[n].promised == node[n].own, "a preempted leader announces no decisions")

inline announce(n)
{
    raise(announced[node[n].own], node[n].decided)
}

#define has_same_votes(c, old) \
    (voters[c] == voters[old] && prepare_quorum[c] == prepare_quorum[old] && \
     vote_quorum[c] == vote_quorum[old])

#define may_keep_ballot(n) \
    given(node[n].role == LEADS && epoch_at(n) == epoch_of[node[n].own_config] + 1 && node[n].next == undecided(n), \
          "a leader keeps its ballot only directly after a change") \
    given(has_same_votes(config(n), node[n].own_config), "a leader keeps its ballot only if voters and quorums stay the same") \
    rule(kept_for_own_change, node[n].decided > node[n].last, "a leader does not keep its ballot after an inherited change")

inline keep_ballot(n)
{
    printf("n%d keeps ballot %d in epoch %d\n", n + 1, node[n].own, epoch_at(n));
    reached(ballot_kept, true);
    node[n].own_config = config(n)
}

/* ---- decisions: commander.c, replica.c, catchup.c ---- */

/* A node decides the slots in order, each with its own vote. If that is a change, the node is in the next epoch. */
inline decide(n)
{
    slot = undecided(n);
    choice = proposal(node[n].vote[slot], slot);
    printf("n%d decides command %d in slot %d\n", n + 1, choice, slot);
    invariant(chosen[slot] == 0 || chosen[slot] == choice, "R1: no two commands are decided for a slot");
    for (i : node[n].vote[slot] + 1 .. ballots) {
        invariant(proposal(i, slot) == 0 || proposal(i, slot) == choice,
                  "C2, A5: higher ballots propose the chosen command")
    }
    chosen[slot] = choice;
    decision(node[n].vote[slot], slot) = true;
    reached(change_decided, replaces(choice, config(n)));
    reached(stale_change_decided, voters[choice] != 0 && !replaces(choice, config(n)));
    reached(second_change_decided, replaces(choice, config(n)) && epoch_at(n) > 0);
    if
    :: replaces(choice, config(n)) ->
        invariant(choice == config(n) || epoch_of[choice] != epoch_at(n), "M1: an epoch has one configuration");
        config_after[slot] = choice;
        last_change[slot] = slot
    :: else ->
        config_after[slot] = config(n);
        last_change[slot] = last_change[slot - 1]
    fi;
    node[n].decided = slot
}

#define votes(n) voted(node[n].own, undecided(n))
#define voters_before(n) voters[config_after[last_change[node[n].decided] - 1]]

#define may_count(n) \
    given(node[n].role == LEADS && node[n].vote[undecided(n)] == node[n].own, "a leader counts votes for its own proposals") \
    in_own_epoch(n) \
    rule(needs_vote_quorum, \
         size(votes(n) & (obeys(only_voters_vote) -> voters[config(n)] : votes(n))) >= vote_quorum[config(n)], \
         "a decision has the votes of a vote quorum of the voters")

inline count(n)
{
    printf("n%d has a quorum of votes\n", n + 1);
    reached(decided_by_new_voters, epoch_at(n) > 0 && voters_before(n) != voters[config(n)]);
    reached(decided_by_disjoint_voters, epoch_at(n) > 0 && (voters_before(n) & voters[config(n)]) == 0);
    decide(n)
}

#define may_follow(n, b) \
    given(announced[b] >= undecided(n), "a node follows a watermark that a leader has announced") \
    given(node[n].vote[undecided(n)] != 0, "a node decides by a watermark only where it has voted") \
    rule(watermark_is_per_ballot, node[n].vote[undecided(n)] == b, "a watermark holds only for votes in the leader's ballot")

inline follow(n, b)
{
    printf("n%d hears the watermark of ballot %d\n", n + 1, b);
    reached(decided_by_watermark, true);
    decide(n)
}

#define may_learn(n, b) \
    given(decision(b, undecided(n)), "catch-up brings the next slot, as another node has decided it")

inline learn(n, b)
{
    printf("n%d catches up with a decision of ballot %d\n", n + 1, b);
    reached(decided_by_catch_up, true);
    if
    :: obeys(learning_replaces_vote) || node[n].vote[undecided(n)] == 0 -> raise(node[n].vote[undecided(n)], b)
    :: else
    fi;
    if
    :: obeys(learning_promises) -> raise(node[n].promised, b)
    :: else
    fi;
    decide(n)
}

/* ---- disks and crashes: outbox.c, restore.c, save.c ---- */

#define may_sync_promise(n, b) given(b <= node[n].promised, "the disk gets a promise that was made")

inline sync_promise(n, b)
{
    raise(node[n].synced_promise, b)
}

/* The record of a vote is also one of its promise. */
#define may_sync_vote(n, b, s) \
    given(s <= node[n].snapshot || (b <= node[n].vote[s] && proposal(b, s) != 0), "the disk gets a vote that was cast")

inline sync_vote(n, b, s)
{
    raise(node[n].synced_vote[s], (s > node[n].snapshot -> b : 0));
    raise(node[n].synced_promise, b)
}

#define may_sync_decision(n) \
    given(node[n].synced_decided < node[n].decided, "the disk gets a decision that was made") \
    rule(decision_follows_vote, is_on_disk(n, node[n].synced_decided + 1), "a decision reaches the disk after its vote")

inline sync_decision(n)
{
    node[n].synced_decided++;
    slot = node[n].synced_decided;
    invariant(proposal(node[n].synced_vote[slot], slot) == chosen[slot], "R1: a restart changes no decision")
}

/* The snapshot is the node's own or a peer's, and it is on disk. It has no promise and no votes. */
#define may_load(n, b, s) \
    given(chosen[s] != 0 && s >= node[n].snapshot, "a snapshot has decided slots, and no fewer than the one before") \
    given((last_change[s] == 0 -> b == 0 : decision(b, last_change[s])), \
          "a snapshot has the ballot that chose its members")

inline load(n, b, s)
{
    printf("n%d loads a snapshot up to slot %d\n", n + 1, s);
    reached(change_in_snapshot, last_change[s] > node[n].decided);
    if
    :: obeys(snapshot_ends_ballot) -> end_ballot(n)
    :: else
    fi;
    for (i : 1 .. s) { node[n].vote[i] = 0; node[n].synced_vote[i] = 0 }
    node[n].snapshot = s;
    node[n].snapshot_ballot = b;
    raise(node[n].synced_decided, s);
    raise(node[n].decided, s)
}

/* A crash and the restart. A node that is down is one that takes no steps. */
inline crash(n)
{
    printf("n%d crashes, and restarts with promise %d, decided up to %d\n",
           n + 1, node[n].synced_promise, node[n].synced_decided);
    reached(crash_loses_decision, node[n].synced_decided < node[n].decided);
    reached(crash_loses_epoch, node[n].synced_decided < last_change[node[n].decided]);
    end_ballot(n);
    node[n].promised = node[n].synced_promise;
    node[n].decided = node[n].synced_decided;
    for (slot : 1 .. slots) {
        reached(crash_loses_vote, node[n].vote[slot] != node[n].synced_vote[slot]);
        node[n].vote[slot] = node[n].synced_vote[slot];
        for (i : 1 .. ballots) { held(i, slot) = held(i, slot) & ~only(n) }
        skip
    }
    skip
}
