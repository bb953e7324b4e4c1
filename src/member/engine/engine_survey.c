/* SPDX-License-Identifier: MIT */
/* engine_survey.c -- a node in doubt takes over the promises and votes of all members; see engine_repair.h. */
#include <assert.h>
#include <stdlib.h>

#include "ballot.h"
#include "engine_inside.h"
#include "engine_repair.h"

#define DOUBLINGS_MAX 3u /* of the time between two sendings of a question */

static decree_slot survey_later(decree_slot a, decree_slot b)
{
    return a > b ? a : b;
}

/* ---- the member that answers ---- */

static const struct decree_pvalue *survey_own_vote(const struct engine *engine, decree_slot slot)
{
    const struct engine_repair *repair = engine->members->repair;
    const struct decree_pvalue *vote = paxos_vote(engine->paxos, slot);
    const struct decree_pvalue *old = repair == NULL ? NULL
                                                     : salvaged_votes_from(&repair->salvaged, slot);

    if (old == NULL || old->slot != slot)
        return vote;
    return vote == NULL || ballot_compare(old->ballot, vote->ballot) > 0 ? old : vote;
}

static void survey_describe_bounds(const struct engine *engine, struct decree_message *answer)
{
    const struct engine_repair *repair = engine->members->repair;
    struct decree_status status;

    decree_paxos_status(engine->paxos, &status);
    answer->ballot = status.promised;
    answer->decided = status.decided;
    answer->last = status.accepted;
    if (repair == NULL)
        return;
    if (ballot_compare(repair->salvaged.promised, answer->ballot) > 0)
        answer->ballot = repair->salvaged.promised;
    answer->decided = survey_later(answer->decided, repair->salvaged.decided);
    answer->last = survey_later(answer->last, repair->salvaged.last);
    answer->count = 1;
}

/* Fills in the answer for its slot. votes has room for SURVEY_SLOTS; their values are borrowed. */
static void survey_describe(const struct engine *engine, struct decree_message *answer,
                            struct decree_pvalue *votes)
{
    uint64_t bytes = 0;

    if (answer->slot == 0) {
        survey_describe_bounds(engine, answer);
        return;
    }
    answer->decided = engine->applied;
    answer->pvalues = votes;
    for (; answer->slot > engine->applied && answer->count < SURVEY_SLOTS; answer->count++) {
        const struct decree_pvalue *vote = survey_own_vote(engine, answer->slot + answer->count);

        if (vote == NULL)
            continue;
        bytes += vote->command.value == NULL ? 0 : vote->command.value->size;
        if (answer->pvalue_count > 0 && bytes > paxos_config(engine->paxos)->message_bytes_max)
            return;
        votes[answer->pvalue_count++] = *vote;
    }
}

void survey_on_ask(struct engine *engine, const struct decree_message *message)
{
    struct decree_pvalue votes[SURVEY_SLOTS];
    struct decree_message answer = {.type = DECREE_SURVEY,
                                    .to = message->from,
                                    .slot = message->slot,
                                    .round = message->round,
                                    .again = message->count > 0};

    if (message->slot > INT64_MAX || message->last != engine_roster(engine)->epoch)
        return;
    survey_describe(engine, &answer, votes);
    engine_send_now(engine, &answer);
}

/* ---- answers ---- */

/* A node votes at most a window ahead of the decided slots. */
static void survey_merge_bounds(struct engine *engine, const struct decree_message *answer,
                                uint32_t member)
{
    struct survey *survey = &engine->members->repair->survey;
    uint32_t window = paxos_config(engine->paxos)->log_slots_max / 2;

    if (ballot_compare(answer->ballot, survey->promised) > 0)
        survey->promised = answer->ballot;
    survey->decided = survey_later(survey->decided, answer->decided);
    if (answer->last > window)
        survey->decided = survey_later(survey->decided, answer->last - window);
    survey->last = survey_later(survey->last, survey_later(answer->last, answer->decided));
    survey->damaged_last[member] = answer->count > 0 ? answer->last : 0;
}

static void survey_merge_votes(struct survey *survey, const struct decree_message *answer)
{
    survey->ahead = survey_later(survey->ahead, answer->decided);
    if (survey->first + answer->count < survey->end)
        survey->end = survey->first + answer->count;
    for (uint32_t i = 0; i < answer->pvalue_count; i++) {
        const struct decree_pvalue *vote = &answer->pvalues[i];
        struct decree_pvalue *best;

        if (vote->slot < survey->first || vote->slot >= survey->end)
            continue;
        best = &survey->votes[vote->slot - survey->first];
        if (ballot_compare(vote->ballot, best->ballot) <= 0)
            continue;
        decree_value_ref(vote->command.value);
        decree_value_unref(best->command.value);
        *best = *vote;
    }
}

static void survey_merge(struct engine *engine, const struct decree_message *answer,
                         uint32_t member)
{
    struct survey *survey = &engine->members->repair->survey;

    survey->waiting &= ~(1u << member);
    if (survey->state == SURVEY_BOUNDS)
        survey_merge_bounds(engine, answer, member);
    else
        survey_merge_votes(survey, answer);
    engine->members->due = true;
}

void survey_on_answer(struct engine *engine, const struct decree_message *message)
{
    const struct engine_repair *repair = engine->members->repair;
    const struct roster *roster = engine_roster(engine);
    const struct roster_member *member = roster_find(roster, message->from);
    uint32_t index = member == NULL ? DECREE_MEMBERS_MAX : (uint32_t)(member - roster->members);

    if (repair != NULL && repair->survey.epoch == roster->epoch &&
        repair->survey.question == message->round && (repair->survey.waiting >> index & 1) != 0)
        survey_merge(engine, message, index);
}

/* ---- questions ---- */

void survey_release(struct survey *survey)
{
    for (uint32_t i = 0; i < SURVEY_SLOTS; i++) {
        decree_value_unref(survey->votes[i].command.value);
        survey->votes[i] = (struct decree_pvalue){.slot = 0};
    }
}

static void survey_send(struct engine *engine, struct survey *survey)
{
    const struct roster *roster = engine_roster(engine);
    struct decree_message message = {.type = DECREE_SURVEY_ASK,
                                     .slot = survey->first,
                                     .last = survey->epoch,
                                     .round = survey->question,
                                     .count = survey->sendings > 0};

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct engine_peer *peer = peers_find(engine->members, roster->members[i].id);

        message.to = roster->members[i].id;
        if ((survey->waiting >> i & 1) != 0 && peer != NULL && peer->state == PEER_RECOGNISED)
            engine_send_now(engine, &message);
    }
    survey->again_ns = engine->now_ns + (engine->members->heartbeat_ns << survey->sendings);
    if (survey->sendings < DOUBLINGS_MAX)
        survey->sendings++;
}

/* first: 0 for the bounds. */
static void survey_ask(struct engine *engine, struct survey *survey, decree_slot first)
{
    struct engine_members *members = engine->members;
    const struct roster *roster = engine_roster(engine);
    const struct roster_member *self = roster_find(roster, engine->self);
    struct decree_pvalue votes[SURVEY_SLOTS];
    struct decree_message own = {.slot = first};

    survey_release(survey);
    survey->question = prng_next(&members->prng) >> 1 | 1;
    survey->waiting = members->standing.recovering ? 0 : (1u << roster->count) - 1;
    survey->sendings = 0;
    survey->first = first;
    survey->end = first + SURVEY_SLOTS;
    survey_describe(engine, &own, votes);
    survey_merge(engine, &own, self == NULL ? 0 : (uint32_t)(self - roster->members));
    survey_send(engine, survey);
}

/* ---- taking over ---- */

bool survey_step(struct engine *engine, enum decree_event_type type,
                 const struct decree_pvalue *pvalue)
{
    struct decree_event event = {.type = type};

    event.u.fetched.count = 1;
    event.u.fetched.pvalues = pvalue;
    return engine_step(engine, &event) == 0;
}

/* Returns true if a slot without any vote may have been decided all the same. */
static bool survey_may_be_lost(const struct engine *engine, const struct survey *survey,
                               decree_slot slot)
{
    struct membership members;
    uint32_t suspects = 0;

    roster_membership(engine_roster(engine), engine->self, &members);
    for (uint32_t i = 0; i < members.count; i++)
        suspects |= (survey->damaged_last[i] >= slot ? 1u : 0u) << i;
    return slot <= survey->decided || membership_is_vote_quorum(&members, suspects);
}

static bool survey_force(struct engine *engine, const struct survey *survey,
                         const struct decree_pvalue *vote)
{
    struct engine_recovery *recovery = &engine->members->recovery;

    if (vote->slot == 0 ? !repair_fill_slot(engine, survey->next)
                        : !survey_step(engine, DECREE_EVENT_LEARN, vote))
        return false;
    recovery->missing += vote->slot == 0;
    recovery->kept += vote->slot > survey->decided && vote->command.origin != 0;
    return true;
}

/* Takes over the next slot. Returns false if that is not possible now. */
static bool survey_take_next(struct engine *engine, struct survey *survey)
{
    const struct decree_pvalue *vote = &survey->votes[survey->next - survey->first];

    assert(survey->next >= survey->first);
    if (engine->members->standing.recovering)
        return survey_force(engine, survey, vote);
    if (follow_lacks_base(engine->members, engine->self, survey->next))
        return false;
    if (vote->slot != 0)
        return survey_step(
            engine, survey->next <= survey->decided ? DECREE_EVENT_LEARN : DECREE_EVENT_ADOPT,
            vote);
    if (survey_may_be_lost(engine, survey, survey->next))
        survey->missing = survey->next;
    return survey->missing != survey->next;
}

/* All have answered. Slots that a member has applied come by catch-up (engine_follow.c). */
static void survey_take_page(struct engine *engine, struct survey *survey)
{
    struct decree_pvalue promise = {.ballot = survey->promised};

    for (; survey->next < survey->end && survey->next <= survey->last; survey->next++)
        if (!survey_take_next(engine, survey))
            return;
    if (survey->next > survey->last) {
        if (survey_step(engine, DECREE_EVENT_ADOPT, &promise))
            survey->state = SURVEY_COMPLETE;
    } else if (survey->next > survey->ahead || engine->now_ns >= survey->again_ns) {
        survey->ahead = 0;
        survey_ask(engine, survey, survey->next);
    }
}

/* The votes are asked for only after the bounds, so they are no older than the decisions. */
void survey_turn(struct engine *engine)
{
    const struct standing *standing = &engine->members->standing;
    struct survey *survey = &engine->members->repair->survey;

    if (survey->state == SURVEY_COMPLETE)
        return;
    if (survey->state == 0 || (survey->epoch != standing->roster.epoch && !standing->recovering)) {
        survey->state = SURVEY_BOUNDS;
        survey->epoch = standing->roster.epoch;
        survey->next = 0;
        survey_ask(engine, survey, 0);
    }
    survey->next = survey_later(survey->next, engine->applied + 1);
    if (survey->waiting != 0) {
        if (engine->now_ns >= survey->again_ns)
            survey_send(engine, survey);
    } else if (survey->state == SURVEY_BOUNDS) {
        survey->state = SURVEY_VOTES;
        survey_ask(engine, survey, survey->next);
    } else {
        survey_take_page(engine, survey);
    }
}
