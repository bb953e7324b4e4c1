/* SPDX-License-Identifier: MIT */
/* round.c -- asks all members one question of Paxos, until a quorum has answered; see round.h. */
#include "round.h"

#include <assert.h>

#include "ballot.h"
#include "run.h"

/* The time between two sendings of a question doubles at most this many times. */
#define INTERVAL_DOUBLINGS 3u
/* After a first refusal, a round pauses for up to retry_after_ns / PAUSE_PARTS. */
#define PAUSE_PARTS 16u
/* The pause after a refusal may last for this many round trips, if that is longer than the limit
 * from PAUSE_PARTS. A competing proposer needs three round trips to finish: one to prepare, one
 * to complete an open vote, and one for its own accept. */
#define PAUSE_TRIPS 3u
/* Each further refusal doubles the longest pause, up to this many times retry_after_ns. */
#define PAUSE_RETRIES_MAX 4u
/* A new measurement has the weight 1 / TRIP_WEIGHT in the mean time of a round. */
#define TRIP_WEIGHT 4u
/* The announcement of a decision waits for retry_after_ns / ANNOUNCE_PARTS, in case an accept can
 * carry it. */
#define ANNOUNCE_PARTS 16u
/* A reader may repeat another proposer's accept, and be refused by a member that lacks the
 * version below (SUPPORT in run.h). It then waits for retry_after_ns / UNSUPPORTED_PARTS for the
 * other members' votes, before it gives up the round. */
#define UNSUPPORTED_PARTS 16u
#define REFUSED_READS_MAX 2u /* After more refusals than this, a read takes a ballot of its own. */

/* --- votes --- */

static struct round_vote round_vote_in(const struct decree_register_message *message)
{
    bool decided = message->type == DECREE_REGISTER_DECIDED;

    return (struct round_vote){.version = message->version,
                               .ballot = decided ? message->ballot : message->voted,
                               .mark = message->mark,
                               .value = message->value,
                               .decided = decided || message->decided};
}

static bool round_vote_is_chosen(const struct round_vote *vote)
{
    return vote->decided && round_vote_is_filled(vote);
}

/* --- quorums --- */

static bool round_misses_voter(const struct decree_registers *registers, const struct round *round,
                               uint32_t set)
{
    return round->repairs &&
           ((registers->outbox.members.voters | registers->before.voters) & ~set) != 0;
}

static bool round_is_prepare_quorum(const struct decree_registers *registers,
                                    const struct round *round, uint32_t answered)
{
    return membership_is_prepare_quorum(&registers->outbox.members, answered) &&
           membership_is_prepare_quorum(&registers->before, answered) &&
           !round_misses_voter(registers, round, answered);
}

static bool round_has_prepare_quorum(const struct decree_registers *registers,
                                     const struct round *round)
{
    return round_is_prepare_quorum(registers, round, round->answered);
}

/* Returns true if a prepare needs no more answers for this version of a run, which is a series of
 * versions that are proposed together (run.h). */
static bool round_knows_version(const struct decree_registers *registers, const struct round *round,
                                const struct run_version *version)
{
    return version->vote.decided || version->compacted ||
           round_is_prepare_quorum(registers, round, version->answered);
}

static bool round_has_vote_quorum(const struct decree_registers *registers,
                                  const struct round *round)
{
    return membership_is_vote_quorum(&registers->outbox.members, round->agreed) &&
           membership_is_vote_quorum(&registers->before, round->agreed) &&
           !round_misses_voter(registers, round, round->agreed);
}

/* --- questions --- */

static struct decree_register_message round_question(const struct round *round)
{
    struct decree_register_message message = {.number = round->number, .version = round->version};

    switch (round->phase) {
    case ROUND_QUERY:
        message.type = DECREE_REGISTER_QUERY;
        break;
    case ROUND_PREPARE:
        message.type = DECREE_REGISTER_PREPARE;
        message.ballot = round->ballot;
        break;
    case ROUND_ACCEPT:
        message.type = DECREE_REGISTER_ACCEPT;
        message.ballot = round->ballot;
        message.voted = round->below;
        message.mark = round->best.mark;
        message.value = round->best.value;
        break;
    case ROUND_COMPACT:
        message.type = DECREE_REGISTER_COMPACT;
        break;
    case ROUND_IDLE:
    case ROUND_PAUSE:
        assert(false); /* these phases send no question */
    }
    return message;
}

static void round_send(struct decree_registers *registers, const struct cell *cell,
                       uint32_t members, struct decree_register_message *message)
{
    const struct membership *all = &registers->outbox.members;

    if (!registers_is_member(registers))
        return;
    for (uint32_t i = 0; i < all->count; i++) {
        if ((members >> i & 1) == 0)
            continue;
        message->to = all->ids[i];
        register_outbox_send(&registers->outbox, cell->name, message);
    }
}

static struct decree_register_message round_decision(const struct round_vote *vote)
{
    return (struct decree_register_message){.type = DECREE_REGISTER_DECIDED,
                                            .version = vote->version,
                                            .ballot = vote->ballot,
                                            .mark = vote->mark,
                                            .value = vote->value};
}

/* Sends a prepare for each version of the run that still needs answers. */
static void round_send_run_prepares(struct decree_registers *registers, const struct cell *cell,
                                    const struct round *round,
                                    struct decree_register_message *message)
{
    const struct run *run = round->run;
    uint32_t all = membership_all(&registers->outbox.members);

    for (uint32_t i = 0; i < run->count; i++) {
        message->version = run->first + i;
        if (!round_knows_version(registers, round, &run->versions[i]))
            round_send(registers, cell, all & ~run->versions[i].answered, message);
    }
}

/* Sends an accept for each version of the run. Only the last accept carries the round's number, so
 * the acceptors answer only that accept. */
static void round_send_run_accepts(struct decree_registers *registers, const struct cell *cell,
                                   const struct round *round, uint32_t members,
                                   struct decree_register_message *message)
{
    const struct run *run = round->run;

    assert(round->phase == ROUND_ACCEPT);
    assert(run->begin < run->end && run->end <= run->count);
    for (uint32_t i = run->begin; i < run->end; i++) {
        message->number = i + 1 == run->end ? round->number : 0;
        message->version = run->first + i;
        message->mark = run->versions[i].vote.mark;
        message->value = run->versions[i].vote.value;
        round_send(registers, cell, members, message);
        message->voted = (struct decree_ballot){0};
    }
}

/* Sends the prepares or the accepts for a run. If memory runs out, the messages are lost, as on a
 * network. */
static void round_send_run(struct decree_registers *registers, const struct cell *cell,
                           const struct round *round, uint32_t members,
                           struct decree_register_message *message)
{
    if (!register_outbox_reserve_versions(&registers->outbox, round->run->count))
        return;
    if (round->phase == ROUND_PREPARE)
        round_send_run_prepares(registers, cell, round, message);
    else
        round_send_run_accepts(registers, cell, round, members, message);
}

/* Sends the round's question to the members that have not answered. In a round that compacts the
 * key, these members first get the decision in round->best. An acceptor drops versions only below a
 * version that it knows to be chosen. */
static void round_ask(struct decree_registers *registers, const struct cell *cell,
                      struct round *round)
{
    struct decree_register_message message = round_question(round);
    bool counts_votes = round->phase == ROUND_ACCEPT || round->phase == ROUND_COMPACT;
    uint32_t left = membership_all(&registers->outbox.members) &
                    ~(counts_votes ? round->agreed : round->answered);
    uint32_t doublings = round->sendings < INTERVAL_DOUBLINGS ? round->sendings
                                                              : INTERVAL_DOUBLINGS;

    if (round->phase == ROUND_COMPACT) {
        struct decree_register_message chosen = round_decision(&round->best);

        round_send(registers, cell, left, &chosen);
    }
    message.first = registers->era;
    message.next = round->repairs ? REGISTER_FOR_REPAIR : 0;
    if (round->run != NULL)
        round_send_run(registers, cell, round, left, &message);
    else
        round_send(registers, cell, left, &message);
    timer_set(&registers->timers, &round->timer,
              registers->now_ns + (registers->retry_after_ns << doublings));
    round->sendings++;
}

static void round_leave_table(struct decree_registers *registers, struct round *round)
{
    if (round->number != 0)
        hash_table_remove(&registers->rounds, &round->entry);
    round->number = 0;
}

static void round_begin(struct decree_registers *registers, struct cell *cell, struct round *round,
                        enum round_phase phase, uint64_t version)
{
    assert(registers->speaks);
    round_leave_table(registers, round);
    round->number = registers_new_number(registers);
    round->entry.hash = round->number;
    hash_table_insert(&registers->rounds, &round->entry);
    round->phase = phase;
    round->version = version;
    round->answered = round->sendings = 0;
    round->stale = round->unsupported = false;
    round->trips++;
    round->began_ns = registers->now_ns;
    round_ask(registers, cell, round);
}

static void round_set_run(struct round *round, struct run *run)
{
    run_free(round->run);
    round->run = run;
}

static void round_forget_answers(struct round *round)
{
    round_set_run(round, NULL);
    round_vote_clear(&round->best);
    round->agreed = 0;
    round->first = round->next = round->named = 0;
    round->below = (struct decree_ballot){0};
}

void round_init(struct round *round)
{
    *round = (struct round){.phase = ROUND_IDLE};
}

void round_release(struct decree_registers *registers, struct round *round)
{
    round_leave_table(registers, round);
    timer_stop(&registers->timers, &round->timer);
    round_vote_clear(&round->best);
    round_set_run(round, NULL);
    round->phase = ROUND_IDLE;
}

void round_query(struct decree_registers *registers, struct cell *cell, struct round *round,
                 uint64_t version)
{
    assert(round->phase == ROUND_IDLE);
    round_forget_answers(round);
    round_begin(registers, cell, round, ROUND_QUERY, version);
}

/* Returns a ballot that was never used before. It differs from earlier ballots of this start,
 * because the key's counter only grows. It differs from the ballots of other starts by the
 * incarnation, which is durable before a start sends anything. It differs from the ballots of other
 * proposers by the node's id. The ids of proposers outside the cluster have a bit set that no
 * node's id has. */
static struct decree_ballot round_new_ballot(const struct decree_registers *registers,
                                             struct cell *cell, uint64_t version)
{
    struct decree_ballot above = cell_promised(cell, version);

    if (ballot_compare(cell->highest, above) > 0)
        above = cell->highest;
    if (above.round > cell->counter)
        cell->counter = above.round;
    cell->counter = registers_next_round(registers, cell->counter);
    return (struct decree_ballot){.round = cell->counter, .node = registers->outbox.self};
}

void round_prepare(struct decree_registers *registers, struct cell *cell, struct round *round,
                   uint64_t version)
{
    assert(round->phase == ROUND_IDLE);
    round_forget_answers(round);
    round->ballot = round_new_ballot(registers, cell, version);
    round_begin(registers, cell, round, ROUND_PREPARE, version);
}

/* A query completes an undecided vote by repeating it in its old ballot. That can never succeed
 * if the acceptors have promised a higher ballot since. So after some refusals, the reader
 * prepares a ballot of its own. */
void round_read(struct decree_registers *registers, struct cell *cell, struct round *round,
                uint64_t version)
{
    if (round->refusals > REFUSED_READS_MAX)
        round_prepare(registers, cell, round, version);
    else
        round_query(registers, cell, round, version);
}

static void round_begin_accept(struct decree_registers *registers, struct cell *cell,
                               struct round *round, const struct round_vote *proposal,
                               struct decree_ballot below)
{
    assert(proposal->value != NULL);
    assert(proposal->version > 0);
    assert(!proposal->decided);
    assert(proposal->ballot.node == registers->outbox.self);
    round_vote_set(&round->best, proposal);
    round->ballot = proposal->ballot;
    round->below = below;
    round->agreed = 0;
    round_begin(registers, cell, round, ROUND_ACCEPT, proposal->version);
}

void round_propose(struct decree_registers *registers, struct cell *cell, struct round *round,
                   const struct round_vote *proposal, struct decree_ballot below)
{
    assert(round->phase == ROUND_IDLE);
    round_set_run(round, NULL);
    round_begin_accept(registers, cell, round, proposal, below);
}

void round_propose_mark(struct decree_registers *registers, struct cell *cell, struct round *round,
                        uint64_t version, struct decree_register_mark mark)
{
    struct round_vote proposal = {
        .version = version, .ballot = round->ballot, .mark = mark, .value = registers->no_value};

    assert(!mark_has_value(mark));
    round_propose(registers, cell, round, &proposal, (struct decree_ballot){0});
}

void round_propose_run(struct decree_registers *registers, struct cell *cell, struct round *round,
                       struct run *run, struct decree_ballot below)
{
    assert(round->phase == ROUND_IDLE);
    assert(run->begin == 0 && run->end == run->count);
    round_set_run(round, run);
    round_begin_accept(registers, cell, round, &run->versions[run->end - 1].vote, below);
}

void round_compact(struct decree_registers *registers, struct cell *cell, struct round *round,
                   uint64_t version)
{
    assert(round->best.value != NULL);
    assert(version <= round->best.version);
    assert(round->phase == ROUND_IDLE);
    assert(round->best.decided);
    round_set_run(round, NULL);
    round->agreed = 0;
    round->deletes = mark_is(round->best.mark, MARK_DELETION);
    round_begin(registers, cell, round, ROUND_COMPACT, version);
}

/* Adds the duration of this round to the mean, registers->trip_ns. The round must be one that
 * has waited for the disks of a quorum. A lost message can make a round arbitrarily long, so the
 * duration is capped at one retry interval. */
static void round_measure(struct decree_registers *registers, const struct round *round)
{
    uint64_t trip_ns = registers->now_ns - round->began_ns;

    assert(round->phase == ROUND_PREPARE || round->phase == ROUND_ACCEPT);
    if (trip_ns > registers->retry_after_ns)
        trip_ns = registers->retry_after_ns;
    registers->trip_ns = (registers->trip_ns * (TRIP_WEIGHT - 1) + trip_ns) / TRIP_WEIGHT;
}

/* Returns the limit for the random pause after a refusal. The pause should let the competing
 * proposer finish, which takes a prepare, the completion of an open vote, and its own accept.
 * After a shorter pause, this node's next ballot would interrupt that proposer, and neither
 * would make progress. */
static uint64_t round_longest_pause(const struct decree_registers *registers,
                                    const struct round *round)
{
    uint64_t longest_ns = registers->retry_after_ns / PAUSE_PARTS + 1;
    uint64_t limit_ns = PAUSE_RETRIES_MAX * registers->retry_after_ns;

    if (longest_ns < PAUSE_TRIPS * registers->trip_ns)
        longest_ns = PAUSE_TRIPS * registers->trip_ns;
    for (uint32_t i = 1; i < round->refusals && longest_ns < limit_ns; i++)
        longest_ns *= 2;
    return longest_ns < limit_ns ? longest_ns : limit_ns;
}

void round_pause(struct decree_registers *registers, struct round *round)
{
    uint64_t longest_ns = round_longest_pause(registers, round);

    round_leave_table(registers, round);
    round->phase = ROUND_PAUSE;
    timer_set(&registers->timers, &round->timer,
              registers->now_ns + 1 + prng_below(&registers->prng, longest_ns));
}

void round_restart_all(struct decree_registers *registers)
{
    for (size_t slot = 0; slot < registers->rounds.slot_count; slot++) {
        struct round *round = (struct round *)(void *)registers->rounds.slots[slot];

        if (round == NULL)
            continue;
        round->stale = true;
        timer_set(&registers->timers, &round->timer, registers->now_ns);
    }
}

/* Sends the round's request to the members again under a new number, so that earlier answers are
 * ignored. */
static void round_restart(struct decree_registers *registers, struct cell *cell,
                          struct round *round)
{
    if (round->phase == ROUND_QUERY || round->phase == ROUND_PREPARE)
        round_forget_answers(round);
    round->agreed = 0;
    round_begin(registers, cell, round, round->phase, round->version);
}

static enum round_outcome round_end(struct decree_registers *registers, struct round *round,
                                    enum round_outcome outcome)
{
    assert(round->phase != ROUND_IDLE && round->phase != ROUND_PAUSE);
    timer_stop(&registers->timers, &round->timer);
    round_leave_table(registers, round);
    round->phase = ROUND_IDLE;
    if (outcome == ROUND_REFUSED)
        round->refusals++;
    return outcome;
}

enum round_outcome round_wake(struct decree_registers *registers, struct cell *cell,
                              struct round *round)
{
    assert(round->phase != ROUND_IDLE);
    timer_stop(&registers->timers, &round->timer);
    if (round->phase == ROUND_PAUSE) {
        round->phase = ROUND_IDLE;
        return ROUND_RESUMED;
    }
    /* A member has refused the accept, because it lacks the vote for the version below. A
     * proposer of a run sends the whole run once more before it gives up. A reader does not have
     * the missing vote, so it gives up now. */
    if (round->unsupported && (round->run == NULL || round->sendings > 1))
        return round_end(registers, round, ROUND_REFUSED);
    if (round->stale)
        round_restart(registers, cell, round);
    else
        round_ask(registers, cell, round);
    return ROUND_GOES_ON;
}

/* --- decisions --- */

void round_announce(struct decree_registers *registers, struct cell *cell)
{
    struct decree_register_message message = {.type = DECREE_REGISTER_DECIDED,
                                              .version = cell->unannounced,
                                              .ballot = cell->unannounced_ballot};

    assert(cell->announce_timer.place == 0 || registers->announce_timers > 0);
    if (cell->unannounced != 0)
        round_send(registers, cell, membership_others(&registers->outbox.members), &message);
    cell->unannounced = 0;
    if (cell->announce_timer.place != 0)
        registers->announce_timers--;
    timer_stop(&registers->timers, &cell->announce_timer);
}

/* Delays the announcement of a decision to the other members, which saves messages. The accept
 * for the next version may report the decision meanwhile. Otherwise the announcements of several
 * keys can at least leave in the same turn. */
static void round_announce_later(struct decree_registers *registers, struct cell *cell,
                                 const struct round *round)
{
    const struct round_vote *vote = &round->best;
    bool follows = cell->unannounced + 1 == vote->version &&
                   ballot_equal(round->below, cell->unannounced_ballot);

    assert(vote->decided);
    assert(ballot_equal(vote->ballot, round->ballot));
    if (!follows)
        round_announce(registers, cell);
    cell->unannounced = vote->version;
    cell->unannounced_ballot = vote->ballot;
    if (cell->announce_timer.place != 0)
        return;
    if (!timer_heap_reserve(&registers->timers,
                            2 * registers->open + registers->announce_timers + 1)) {
        round_announce(registers, cell);
        return;
    }
    registers->announce_timers++;
    timer_set(&registers->timers, &cell->announce_timer,
              registers->now_ns + registers->retry_after_ns / ANNOUNCE_PARTS);
}

/* Marks all versions of a run as decided, because a quorum has voted for the last one; see (R)
 * in run.h. The decision is sent to all members at once. Other members may have proposed these
 * values first, and they look up the outcome in their own acceptors. */
static void round_choose_run(struct decree_registers *registers, struct cell *cell,
                             const struct round *round)
{
    struct run *run = round->run;
    struct decree_register_message message = {.type = DECREE_REGISTER_DECIDED,
                                              .first = run->first + run->begin,
                                              .version = round->best.version,
                                              .ballot = round->ballot};

    for (uint32_t i = run->begin; i < run->end; i++)
        run->versions[i].vote.decided = true;
    round_send(registers, cell, membership_all(&registers->outbox.members), &message);
}

/* Ends the round with round->best as the chosen value. This node's acceptor gets the decision at
 * once. The other members are told only if the votes of this round have chosen the value. If the
 * value was already decided, announcing it is left to the proposer that chose it. */
static enum round_outcome round_choose(struct decree_registers *registers, struct cell *cell,
                                       struct round *round)
{
    const struct cell_version *mine = cell_find(cell, round->best.version);
    uint32_t self = 1u << registers->outbox.members.self;
    struct decree_register_message message = round_decision(&round->best);
    bool voted_now = round->phase == ROUND_ACCEPT && !round->best.decided;

    assert(!round->stale);
    assert(round->phase == ROUND_QUERY || round->phase == ROUND_PREPARE ||
           round->phase == ROUND_ACCEPT);
    timer_stop(&registers->timers, &round->timer);
    round_leave_table(registers, round);
    round->best.decided = true;
    round->phase = ROUND_IDLE;
    if (voted_now && round->run != NULL)
        round_choose_run(registers, cell, round);
    if (round->best.version >= cell->first && (mine == NULL || !mine->decided))
        round_send(registers, cell, self, &message);
    if (voted_now && round->run == NULL)
        round_announce_later(registers, cell, round);
    if (!mark_is(round->best.mark, MARK_DELETION))
        return ROUND_CHOSEN;
    round_compact(registers, cell, round, round->best.version);
    return ROUND_GOES_ON;
}

/* --- answers --- */

/* Keeps the best vote in round->best. A higher version wins, then a vote that is known to be
 * chosen, and then a higher ballot. */
static void round_merge_vote(struct round *round, uint32_t bit,
                             const struct decree_register_message *message)
{
    struct round_vote vote = round_vote_in(message);
    int order;

    if (vote.value == NULL || vote.version < round->best.version)
        return;
    order = ballot_compare(vote.ballot, round->best.ballot);
    if (vote.version > round->best.version || (vote.decided && !round->best.decided) ||
        (vote.decided == round->best.decided && order > 0)) {
        round_vote_set(&round->best, &vote);
        round->agreed = bit;
    } else if (order == 0) {
        round->agreed |= bit;
    }
}

/* A prepare has found a vote that was proposed together with lower versions, in a "run". This
 * begins to prepare all versions of that run; see COMPLETION in run.h. */
static enum round_outcome round_prepare_run(struct decree_registers *registers, struct cell *cell,
                                            struct round *round)
{
    round_set_run(round, run_new_below(&round->best));
    if (round->run == NULL)
        return round_end(registers, round, ROUND_REFUSED);
    round_vote_clear(&round->best);
    round_begin(registers, cell, round, ROUND_PREPARE, round->version);
    return ROUND_GOES_ON;
}

/* Decides how to go on, once a quorum has answered for each version of the run. If the round
 * asks for the latest version, it skips the empty versions at the end of the run. */
static enum round_outcome round_conclude_run(struct decree_registers *registers, struct cell *cell,
                                             struct round *round)
{
    struct run *run = round->run;
    uint32_t last = run->count - 1;
    const struct run_version *versions = run->versions;

    assert(round->ballot.node == registers->outbox.self);
    run_drop_orphans(run);
    while (round->version == 0 && last > 0 && !round_vote_is_filled(&versions[last].vote) &&
           !versions[last].compacted)
        last--;
    if (versions[last].compacted)
        return round_end(registers, round, ROUND_COMPACTED);
    if (round->version != 0 && mark_is_blank(versions[last].vote.mark))
        round_vote_set(&round->best, &versions[last].vote);
    /* A run begins directly above a chosen version. So the key can be empty only if the run begins
     * at version 1. */
    if (!round_vote_is_filled(&versions[last].vote))
        return round_end(registers, round,
                         round->version != 0 || run->first == 1 ? ROUND_NOTHING : ROUND_REFUSED);
    if (versions[last].vote.decided) {
        round_vote_set(&round->best, &versions[last].vote);
        return round_choose(registers, cell, round);
    }
    run_select(run, last, round->ballot);
    round_begin_accept(registers, cell, round, &versions[last].vote, (struct decree_ballot){0});
    return ROUND_GOES_ON;
}

/* Counts a member's answer to the prepare of one version of the run. A refusal ends the round,
 * unless it shows that this version is chosen or compacted. In that case it counts like a
 * promise. */
static enum round_outcome round_gather_run(struct decree_registers *registers, struct cell *cell,
                                           struct round *round, uint32_t bit,
                                           const struct decree_register_message *message)
{
    struct run_version *version = run_find(round->run, message->version);
    struct round_vote vote = round_vote_in(message);

    assert(round->phase == ROUND_PREPARE);
    if (version == NULL || round_knows_version(registers, round, version))
        return ROUND_GOES_ON;
    if (message->first > round->first)
        round->first = message->first;
    version->compacted = message->first > message->version;
    if (message->type == DECREE_REGISTER_REFUSED && !version->compacted &&
        (!vote.decided || vote.value == NULL))
        return round_end(registers, round, ROUND_REFUSED);
    version->answered |= bit;
    run_merge_vote(version, &vote);
    for (uint32_t i = round->run->count; i-- > 0;)
        if (!round_knows_version(registers, round, &round->run->versions[i]))
            return ROUND_GOES_ON;
    return round_conclude_run(registers, cell, round);
}

/* Decides how to go on, once a quorum has answered a query or a prepare. */
static enum round_outcome round_conclude(struct decree_registers *registers, struct cell *cell,
                                         struct round *round)
{
    struct round_vote *best = &round->best;

    assert(round->run == NULL);
    assert((round->agreed & ~round->answered) == 0);
    if (!round_vote_is_filled(best))
        return round_end(registers, round, ROUND_NOTHING);
    if (!best->decided && mark_follows(best->mark)) {
        /* For a version inside a run, votes that members merely report do not count towards a
         * quorum; see SUPPORT in run.h. */
        round->agreed = 0;
        if (round->phase == ROUND_PREPARE)
            return round_prepare_run(registers, cell, round);
    }
    if (best->decided || round_has_vote_quorum(registers, round))
        return round_choose(registers, cell, round);
    if (round->phase == ROUND_QUERY) {
        /* Repeat the accept in the vote's own ballot. The members in `agreed` have already voted
         * in it. */
        round->ballot = best->ballot;
    } else {
        best->ballot = round->ballot;
        round->agreed = 0;
    }
    round_begin(registers, cell, round, ROUND_ACCEPT, best->version);
    return ROUND_GOES_ON;
}

static enum round_outcome round_gather(struct decree_registers *registers, struct cell *cell,
                                       struct round *round, uint32_t bit,
                                       const struct decree_register_message *message)
{
    assert(round->phase == ROUND_QUERY || round->phase == ROUND_PREPARE);
    if (round->run != NULL)
        return round_gather_run(registers, cell, round, bit, message);
    if (round->version != 0 && message->version != round->version)
        return ROUND_GOES_ON;
    round->answered |= bit;
    if (message->first > round->first)
        round->first = message->first;
    if (round->version == 0 && message->next > round->named)
        round->named = message->next;
    if (message->next > round->version && (round->next == 0 || message->next < round->next))
        round->next = message->next;
    if (round->version != 0 && round->first > round->version)
        return round_end(registers, round, ROUND_COMPACTED);
    round_merge_vote(round, bit, message);
    if (!round_has_prepare_quorum(registers, round))
        return ROUND_GOES_ON;
    if (round->phase == ROUND_PREPARE)
        round_measure(registers, round);
    return round_conclude(registers, cell, round);
}

static enum round_outcome round_count_vote(struct decree_registers *registers, struct cell *cell,
                                           struct round *round, uint32_t bit,
                                           const struct decree_register_message *message)
{
    assert(round->best.version == round->version);
    assert(ballot_equal(round->best.ballot, round->ballot));
    assert(!round->best.decided);
    if (message->version != round->version || !ballot_equal(message->ballot, round->ballot))
        return ROUND_GOES_ON;
    round->agreed |= bit;
    if (!round_has_vote_quorum(registers, round))
        return ROUND_GOES_ON;
    round_measure(registers, round);
    if (mark_is_blank(round->best.mark))
        return round_end(registers, round, ROUND_BLANK);
    return round_choose(registers, cell, round);
}

static enum round_outcome round_count_compacted(struct decree_registers *registers,
                                                struct round *round, uint32_t bit,
                                                const struct decree_register_message *message)
{
    assert(round->best.decided && round->version <= round->best.version);
    if (message->first < round->version)
        return ROUND_GOES_ON;
    round->agreed |= bit;
    if (!round_has_vote_quorum(registers, round))
        return ROUND_GOES_ON;
    return round_end(registers, round, round->deletes ? ROUND_CHOSEN : ROUND_DONE);
}

/* Handles the refusal of a member that lacks the vote for the version below (run.h). The round goes
 * on, because that vote may be on its way, and the other members may be a quorum. */
static enum round_outcome round_on_unsupported(struct decree_registers *registers,
                                               struct round *round)
{
    if (round->run == NULL && !round->unsupported)
        timer_set(&registers->timers, &round->timer,
                  registers->now_ns + registers->retry_after_ns / UNSUPPORTED_PARTS);
    round->unsupported = true;
    return ROUND_GOES_ON;
}

static enum round_outcome round_on_refused(struct decree_registers *registers, struct cell *cell,
                                           struct round *round, uint32_t bit,
                                           const struct decree_register_message *message)
{
    struct round_vote vote = round_vote_in(message);

    if (round->phase != ROUND_PREPARE && round->phase != ROUND_ACCEPT)
        return ROUND_GOES_ON;
    if (ballot_compare(message->ballot, cell->highest) > 0)
        cell->highest = message->ballot;
    if (round->phase == ROUND_PREPARE && round->run != NULL)
        return round_gather_run(registers, cell, round, bit, message);
    /* If the version is known to be chosen, a refusal counts as an answer, because no promise is
     * needed. A quorum must still answer, since one member may know that the version is
     * compacted or deleted. */
    if (round->phase == ROUND_PREPARE && round->version != 0 &&
        (round_vote_is_chosen(&vote) || round_vote_is_chosen(&round->best)))
        return round_gather(registers, cell, round, bit, message);
    if (round->version != 0 && message->version == round->version && vote.decided &&
        vote.value != NULL) {
        /* The member knows that this value is chosen, so the ballots do not matter. */
        round_vote_set(&round->best, &vote);
        return round_choose(registers, cell, round);
    }
    if (round->phase == ROUND_ACCEPT && mark_follows(round->best.mark) &&
        message->first <= round->version && ballot_compare(message->ballot, round->ballot) <= 0)
        return round_on_unsupported(registers, round);
    return round_end(registers, round,
                     round->version != 0 && message->first > round->version ? ROUND_COMPACTED
                                                                            : ROUND_REFUSED);
}

static enum round_outcome round_on_decided(struct decree_registers *registers, struct cell *cell,
                                           struct round *round,
                                           const struct decree_register_message *message)
{
    struct round_vote vote = round_vote_in(message);

    if (round->phase != ROUND_ACCEPT || message->version != round->version || vote.value == NULL)
        return ROUND_GOES_ON;
    round_vote_set(&round->best, &vote);
    return round_choose(registers, cell, round);
}

enum round_outcome round_on_answer(struct decree_registers *registers, struct cell *cell,
                                   struct round *round,
                                   const struct decree_register_message *message)
{
    uint32_t bit = 1u << membership_index(&registers->outbox.members, message->from);

    assert(message->number == round->number);
    assert(round->phase != ROUND_IDLE && round->phase != ROUND_PAUSE);
    if (round->stale)
        return ROUND_GOES_ON;
    switch (message->type) {
    case DECREE_REGISTER_STATE:
        if (round->phase == ROUND_QUERY)
            return round_gather(registers, cell, round, bit, message);
        if (round->phase == ROUND_COMPACT)
            return round_count_compacted(registers, round, bit, message);
        return ROUND_GOES_ON;
    case DECREE_REGISTER_PROMISE:
        if (round->phase == ROUND_PREPARE && ballot_equal(message->ballot, round->ballot))
            return round_gather(registers, cell, round, bit, message);
        return ROUND_GOES_ON;
    case DECREE_REGISTER_ACCEPTED:
        if (round->phase == ROUND_ACCEPT)
            return round_count_vote(registers, cell, round, bit, message);
        return ROUND_GOES_ON;
    case DECREE_REGISTER_REFUSED:
        return round_on_refused(registers, cell, round, bit, message);
    case DECREE_REGISTER_DECIDED:
        return round_on_decided(registers, cell, round, message);
    case DECREE_REGISTER_NONE:
    case DECREE_REGISTER_QUERY:
    case DECREE_REGISTER_PREPARE:
    case DECREE_REGISTER_ACCEPT:
    case DECREE_REGISTER_COMPACT:
    case DECREE_REGISTER_PULL:
    case DECREE_REGISTER_PAGE:
    case DECREE_REGISTER_MESSAGE_TYPES:
        break;
    }
    assert(false); /* these messages go to the acceptor */
    return ROUND_GOES_ON;
}
