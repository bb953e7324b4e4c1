/* SPDX-License-Identifier: MIT */
/* synod.c -- implements single-decree Paxos: the acceptor, proposer and learner of one value.
 *
 *   proposer                    acceptor (each member)                         learner
 *   prepare(b)  ----------->    promise b, if nothing higher is promised
 *               <-----------    promise(b, last vote)
 *   from a prepare quorum: take the value of the highest vote, else one's own
 *   accept(b,v) ----------->    vote, if nothing higher is promised
 *               <-----------    accepted(b)
 *   from a vote quorum: v is chosen ------------------------ decided(v) -----> done
 *                                                           <-- learned
 *
 * Why no two values are chosen: let v be chosen in b, and let b' > b be the next ballot in which a
 * value is proposed. The prepare quorum of b' shares a member with the vote quorum of b. That
 * member voted in b before it promised b', so its promise reported v. No vote between b and b' was
 * for another value. So b' proposes v.
 *
 * A proposer first gets the promise of its own acceptor. It asks the other members only when that
 * promise is durable, so it never uses a ballot twice, even after a crash.
 *
 * The acceptor keeps only its latest answer for each member. The answer is sent when its record is
 * durable and the caller next takes the effects. It is built only then, from the state at that time.
 */
#include "synod_inside.h"

#include <assert.h>
#include <string.h>

#include "ballot.h"

/* The wait between two ballots grows to at most this many times retry_after_ns. */
#define BACKOFF_MAX 16u

static void synod_set_value(struct decree_value **slot, struct decree_value *value)
{
    decree_value_ref(value);
    decree_value_unref(*slot);
    *slot = value;
}

/* --- acceptor --- */

static void synod_owe(struct decree_synod *synod, uint32_t member,
                      enum decree_synod_message_type type, struct decree_ballot ballot)
{
    assert(member < synod->members.count);
    assert(ballot.node == synod->members.ids[member]);
    synod->owed[member] = (struct synod_answer){
        .type = type, .ballot = ballot, .version = synod->state.version};
}

static void synod_promise(struct decree_synod *synod, struct decree_ballot ballot)
{
    assert(ballot_compare(ballot, synod->state.promised) >= 0);
    synod->state.promised = ballot;
    synod->state.version++;
}

static void synod_on_prepare(struct decree_synod *synod, uint32_t from, struct decree_ballot ballot)
{
    int order = ballot_compare(ballot, synod->state.promised);

    if (order > 0)
        synod_promise(synod, ballot);
    synod_owe(synod, from, order >= 0 ? DECREE_SYNOD_PROMISE : DECREE_SYNOD_REFUSED, ballot);
}

static void synod_try_later(struct decree_synod *synod);

static void synod_on_accept(struct decree_synod *synod, uint32_t from, struct decree_ballot ballot,
                            struct decree_value *value)
{
    assert(!synod->state.decided);
    assert(!ballot_is_bottom(ballot));
    if (ballot_compare(ballot, synod->state.promised) < 0) {
        synod_owe(synod, from, DECREE_SYNOD_REFUSED, ballot);
        return;
    }
    if (!ballot_equal(ballot, synod->state.voted)) {
        synod_promise(synod, ballot);
        synod->state.voted = ballot;
        synod_set_value(&synod->state.value, value);
    }
    synod_owe(synod, from, DECREE_SYNOD_ACCEPTED, ballot);
    if (synod->retry_at_ns == UINT64_MAX)
        /* If no decision arrives, this node starts a ballot to find out the outcome. */
        synod_try_later(synod);
}

/* --- learner --- */

static void synod_decide(struct decree_synod *synod, struct decree_value *value)
{
    assert(!synod->state.decided);
    synod_set_value(&synod->state.value, value);
    synod->state.decided = true;
    synod->state.version++;
    synod->phase = SYNOD_IDLE;
    synod->retry_at_ns = UINT64_MAX;
    synod->to_prepare = synod->to_accept = 0;
    synod->to_inform = membership_others(&synod->members);
    for (uint32_t i = 0; i < synod->members.count; i++)
        /* The member gets the decision instead of the answer that it waits for. */
        if (i != synod->members.self && synod->owed[i].type != DECREE_SYNOD_NONE)
            synod->to_tell |= 1u << i;
    memset(synod->owed, 0, sizeof(synod->owed));
}

/* --- proposer --- */

/* Schedules the next ballot after a random wait of one to two back-off times, and doubles the
 * back-off. */
static void synod_try_later(struct decree_synod *synod)
{
    uint64_t wait_ns = synod->backoff * synod->retry_after_ns;

    assert(synod->backoff > 0 && synod->backoff <= BACKOFF_MAX);
    synod->retry_at_ns = synod->now_ns + wait_ns + prng_below(&synod->prng, wait_ns);
    if (synod->backoff < BACKOFF_MAX)
        synod->backoff *= 2;
}

static void synod_give_up_ballot(struct decree_synod *synod)
{
    synod->phase = SYNOD_IDLE;
    synod->to_prepare = synod->to_accept = 0;
    synod_try_later(synod);
}

static void synod_begin_ballot(struct decree_synod *synod)
{
    uint64_t round = synod->state.promised.round;

    if (synod->highest_round > round)
        round = synod->highest_round;
    synod->ballot = (struct decree_ballot){.round = round + 1,
                                           .node = membership_self(&synod->members)};
    synod->phase = SYNOD_PREPARING;
    synod->best = (struct decree_ballot){0};
    synod_set_value(&synod->best_value, synod->proposal);
    synod->promised = synod->accepted = synod->to_prepare = synod->to_accept = 0;
    synod_try_later(synod);
    synod_on_prepare(synod, synod->members.self, synod->ballot);
}

/* Begins a new ballot. But if this node's own acceptor is still waiting for the journal, the
 * retry is postponed, because a new ballot would only add to the journal's work. */
static void synod_retry(struct decree_synod *synod)
{
    if (synod->owed[synod->members.self].type == DECREE_SYNOD_NONE)
        synod_begin_ballot(synod);
    else
        synod_try_later(synod);
}

static void synod_ask_for_votes(struct decree_synod *synod)
{
    /* a node begins a ballot only after it has proposed or voted */
    assert(synod->best_value != NULL);
    assert(synod->phase == SYNOD_PREPARING);
    assert((synod->promised & (1u << synod->members.self)) != 0);
    assert(synod->accepted == 0);
    synod->phase = SYNOD_ACCEPTING;
    synod->to_prepare = 0;
    synod->to_accept = membership_others(&synod->members);
    synod_on_accept(synod, synod->members.self, synod->ballot, synod->best_value);
}

static void synod_on_promise(struct decree_synod *synod, uint32_t from,
                             const struct decree_synod_message *message)
{
    uint32_t claim = 1u << synod->members.self;

    assert(!synod->state.decided);
    if (synod->phase != SYNOD_PREPARING || !ballot_equal(message->ballot, synod->ballot))
        return;
    if (from != synod->members.self && (synod->promised & claim) == 0)
        return; /* no other member can know this ballot yet */
    if (ballot_compare(message->voted, synod->best) > 0) {
        synod->best = message->voted;
        synod_set_value(&synod->best_value, message->value);
    }
    synod->promised |= 1u << from;
    if (from == synod->members.self)
        synod->to_prepare = membership_others(&synod->members);
    if (membership_is_prepare_quorum(&synod->members, synod->promised))
        synod_ask_for_votes(synod);
}

static void synod_on_accepted(struct decree_synod *synod, uint32_t from,
                              struct decree_ballot ballot)
{
    assert(!synod->state.decided);
    if (synod->phase != SYNOD_ACCEPTING || !ballot_equal(ballot, synod->ballot))
        return;
    synod->accepted |= 1u << from;
    if (!membership_is_vote_quorum(&synod->members, synod->accepted))
        return;
    synod_decide(synod, synod->best_value);
    synod->to_tell = membership_others(&synod->members);
}

/* --- answers and messages --- */

/* Builds the acceptor's answer from its present state. If a higher ballot was promised since the
 * request, a promise becomes a refusal. A vote stays a vote. */
static struct decree_synod_message synod_answer_now(const struct decree_synod *synod,
                                                    const struct synod_answer *answer)
{
    const struct decree_synod_record *state = &synod->state;
    struct decree_synod_message message = {.type = answer->type, .ballot = answer->ballot};

    assert(answer->type != DECREE_SYNOD_NONE);
    if (answer->type != DECREE_SYNOD_ACCEPTED && !ballot_equal(answer->ballot, state->promised)) {
        message.type = DECREE_SYNOD_REFUSED;
        message.ballot = state->promised;
    }
    if (message.type == DECREE_SYNOD_PROMISE) {
        message.voted = state->voted;
        message.value = state->value;
    }
    return message;
}

static bool synod_is_due(const struct decree_synod *synod, uint32_t member)
{
    const struct synod_answer *answer = &synod->owed[member];

    return answer->type != DECREE_SYNOD_NONE &&
           (answer->type == DECREE_SYNOD_REFUSED || answer->version <= synod->durable);
}

/* Passes the answer of this node's acceptor to its own proposer, and ends the ballot if a higher
 * one was promised. Call it after each event. */
static void synod_settle(struct decree_synod *synod)
{
    uint32_t self = synod->members.self;

    if (synod->phase != SYNOD_IDLE && ballot_compare(synod->state.promised, synod->ballot) > 0)
        synod_give_up_ballot(synod);
    while (!synod->state.decided && synod_is_due(synod, self)) {
        struct decree_synod_message message = synod_answer_now(synod, &synod->owed[self]);

        synod->owed[self].type = DECREE_SYNOD_NONE;
        if (message.type == DECREE_SYNOD_PROMISE)
            synod_on_promise(synod, self, &message);
        else if (message.type == DECREE_SYNOD_ACCEPTED)
            synod_on_accepted(synod, self, message.ballot);
    }
}

static bool synod_message_is_sane(const struct decree_synod *synod,
                                  const struct decree_synod_message *message)
{
    bool from_proposer = message->ballot.node == message->from && message->ballot.round > 0;

    if (message->to != membership_self(&synod->members) || message->from == message->to ||
        !membership_has(&synod->members, message->from) || message->ballot.round > UINT64_MAX / 2)
        return false;
    switch (message->type) {
    case DECREE_SYNOD_PREPARE:
        return from_proposer;
    case DECREE_SYNOD_ACCEPT:
        return from_proposer && message->value != NULL;
    case DECREE_SYNOD_PROMISE:
        return ballot_is_bottom(message->voted) == (message->value == NULL);
    case DECREE_SYNOD_ACCEPTED:
    case DECREE_SYNOD_REFUSED:
    case DECREE_SYNOD_ASK:
    case DECREE_SYNOD_LEARNED:
        return true;
    case DECREE_SYNOD_DECIDED:
        return message->value != NULL;
    case DECREE_SYNOD_NONE:
        return false;
    }
    return false;
}

static void synod_on_refused(struct decree_synod *synod, struct decree_ballot higher)
{
    if (synod->phase != SYNOD_IDLE && ballot_compare(higher, synod->ballot) > 0)
        synod_give_up_ballot(synod);
}

/* Handles a message after the value is decided. A member that still asks for the value gets it. */
static void synod_on_message_decided(struct decree_synod *synod, uint32_t from,
                                     enum decree_synod_message_type type)
{
    if (type != DECREE_SYNOD_PREPARE && type != DECREE_SYNOD_ACCEPT && type != DECREE_SYNOD_ASK)
        return;
    synod->to_tell |= 1u << from;
    synod->to_inform |= 1u << from;
}

static void synod_on_message(struct decree_synod *synod, const struct decree_synod_message *message)
{
    uint32_t from = membership_index(&synod->members, message->from);

    assert(from < synod->members.count && from != synod->members.self);
    if (message->type == DECREE_SYNOD_LEARNED)
        synod->known |= 1u << from;
    if (synod->state.decided) {
        synod_on_message_decided(synod, from, message->type);
        return;
    }
    if (message->ballot.round > synod->highest_round)
        synod->highest_round = message->ballot.round;
    switch (message->type) {
    case DECREE_SYNOD_PREPARE:
        synod_on_prepare(synod, from, message->ballot);
        break;
    case DECREE_SYNOD_PROMISE:
        synod_on_promise(synod, from, message);
        break;
    case DECREE_SYNOD_ACCEPT:
        synod_on_accept(synod, from, message->ballot, message->value);
        break;
    case DECREE_SYNOD_ACCEPTED:
        synod_on_accepted(synod, from, message->ballot);
        break;
    case DECREE_SYNOD_REFUSED:
        synod_on_refused(synod, message->ballot);
        break;
    case DECREE_SYNOD_DECIDED:
        synod_decide(synod, message->value);
        break;
    case DECREE_SYNOD_ASK: /* the value is unknown here; the member asks again */
    case DECREE_SYNOD_LEARNED:
        break;
    case DECREE_SYNOD_NONE:
        assert(false);
    }
}

/* --- step and take --- */

static int synod_restore(struct decree_synod *synod, const struct decree_synod_record *record)
{
    bool wants_value = record->decided || !ballot_is_bottom(record->voted);

    if (synod->begun)
        return DECREE_MISUSE;
    if (wants_value != (record->value != NULL) ||
        ballot_compare(record->voted, record->promised) > 0)
        return DECREE_CORRUPT;
    synod->state = *record;
    decree_value_ref(record->value);
    synod->handed_out = synod->durable = record->version;
    if (record->value != NULL && !record->decided)
        synod_try_later(synod);
    return 0;
}

static int synod_propose(struct decree_synod *synod, struct decree_value *value)
{
    if (value == NULL || synod->proposal != NULL)
        return DECREE_MISUSE;
    synod_set_value(&synod->proposal, value);
    if (!synod->state.decided && synod->phase == SYNOD_IDLE)
        synod_begin_ballot(synod);
    return 0;
}

static int synod_step_event(struct decree_synod *synod, const struct decree_synod_event *event)
{
    switch (event->type) {
    case DECREE_SYNOD_RESTORE:
        return synod_restore(synod, &event->u.restore);
    case DECREE_SYNOD_MESSAGE:
        if (synod_message_is_sane(synod, &event->u.message))
            synod_on_message(synod, &event->u.message);
        return 0;
    case DECREE_SYNOD_PROPOSE:
        return synod_propose(synod, event->u.propose);
    case DECREE_SYNOD_PERSISTED:
        if (event->u.persisted > synod->handed_out)
            return DECREE_MISUSE;
        if (event->u.persisted > synod->durable)
            synod->durable = event->u.persisted;
        return 0;
    case DECREE_SYNOD_WAKE:
        if (synod->now_ns >= synod->retry_at_ns)
            synod_retry(synod);
        return 0;
    case DECREE_SYNOD_LEARN:
        synod->to_ask = membership_others(&synod->members);
        return 0;
    }
    return DECREE_MISUSE;
}

int decree_synod_step(struct decree_synod *synod, const struct decree_synod_event *event)
{
    uint64_t before_ns = synod->now_ns;
    int error;

    if (event->now_ns < before_ns)
        return DECREE_MISUSE;
    synod->now_ns = event->now_ns;
    error = synod_step_event(synod, event);
    if (error != 0) {
        synod->now_ns = before_ns;
        return error;
    }
    synod->begun = true;
    synod_settle(synod);
    return 0;
}

static struct decree_synod_message *synod_put(struct decree_synod *synod, uint32_t member,
                                              const struct decree_synod_message *message)
{
    struct decree_synod_message *copy = &synod->messages[synod->message_count++];

    assert(synod->message_count <= MESSAGES_PER_MEMBER * DECREE_MEMBERS_MAX);
    *copy = *message;
    copy->from = membership_self(&synod->members);
    copy->to = synod->members.ids[member];
    return copy;
}

static bool synod_is_durable(const struct decree_synod *synod)
{
    return synod->durable == synod->state.version;
}

static void synod_put_messages(struct decree_synod *synod, uint32_t member)
{
    uint32_t bit = 1u << member;
    struct decree_synod_message prepare = {.type = DECREE_SYNOD_PREPARE, .ballot = synod->ballot};
    struct decree_synod_message accept = {
        .type = DECREE_SYNOD_ACCEPT, .ballot = synod->ballot, .value = synod->best_value};
    struct decree_synod_message decided = {.type = DECREE_SYNOD_DECIDED,
                                           .value = synod->state.value};
    struct decree_synod_message learned = {.type = DECREE_SYNOD_LEARNED};
    struct decree_synod_message ask = {.type = DECREE_SYNOD_ASK};

    if (synod_is_due(synod, member)) {
        struct decree_synod_message answer = synod_answer_now(synod, &synod->owed[member]);

        synod_put(synod, member, &answer);
        synod->owed[member].type = DECREE_SYNOD_NONE;
    }
    if ((synod->to_prepare & bit) != 0)
        synod_put(synod, member, &prepare);
    if ((synod->to_accept & bit) != 0)
        synod_put(synod, member, &accept);
    if ((synod->to_tell & bit) != 0)
        synod_put(synod, member, &decided);
    if ((synod->to_inform & bit) != 0 && synod_is_durable(synod))
        synod_put(synod, member, &learned);
    if ((synod->to_ask & bit) != 0)
        synod_put(synod, member, &ask);
}

void decree_synod_take(struct decree_synod *synod, struct decree_synod_effects *ret_effects)
{
    bool changed = synod->state.version > synod->handed_out;

    assert(synod->to_prepare == 0 || synod->phase == SYNOD_PREPARING);
    assert(synod->to_accept == 0 || synod->phase == SYNOD_ACCEPTING);
    assert((synod->to_tell | synod->to_inform) == 0 || synod->state.decided);
    synod->message_count = 0;
    for (uint32_t i = 0; i < synod->members.count; i++)
        if (i != synod->members.self)
            synod_put_messages(synod, i);
    synod->to_prepare = synod->to_accept = synod->to_tell = synod->to_ask = 0;
    if (synod_is_durable(synod))
        synod->to_inform = 0;
    synod->record = synod->state;
    synod->handed_out = synod->state.version;
    *ret_effects = (struct decree_synod_effects){
        .record = changed ? &synod->record : NULL,
        .messages = synod->messages,
        .message_count = synod->message_count,
        .decided = synod->state.decided ? synod->state.value : NULL,
        .everyone_knows = synod->known == membership_others(&synod->members),
        .wake_at_ns = synod->retry_at_ns};
}
