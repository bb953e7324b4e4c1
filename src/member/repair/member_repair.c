/* SPDX-License-Identifier: MIT */
/* member_repair.c -- repairs a node that has lost records; see member_repair.h. */
#include "member_repair.h"

#include <stdlib.h>

#include "arithmetic.h"
#include "array.h"
#include "ballot.h"
#include "configuration.h"
#include "repair.h"

/* An unanswered question to the peers is repeated after a growing pause. The pause doubles at
 * most this many times. */
#define DOUBLINGS_MAX 3u
/* A damaged node first tries to collect the votes of all members, because that costs the members
 * less than a new era. Only after this many election timeouts does it ask the leader for a new era;
 * see RENEWAL in member_repair.h. */
#define RENEWAL_ELECTIONS 2u
/* An unfinished repair is reported at most once in this many election timeouts. */
#define REPORT_ELECTIONS 5u
/* A recovery raises the era (roster.h) by this much. A peer's side core may already be in a later
 * era than this node's roster shows, and the new cluster's era must be above that. */
#define ERAS_UNSEEN 1024u

/* Passes a decision (LEARN) or a vote (ADOPT) to the Paxos core. Returns false if there is no room
 * now. */
static bool survey_step(struct repair *repair, enum decree_event_type type,
                        const struct decree_pvalue *pvalue)
{
    return log_core_take_over(repair->log, type, pvalue, 1);
}

static bool repair_needs_base(const struct repair *repair, decree_slot slot)
{
    return view_needs_base(repair->view, repair->view->self, repair->view->lacks_base, slot);
}

/* ---- votes from the intact records of a damaged journal ---- */

static int salvaged_votes_add(struct salvaged_votes *salvaged, const struct decree_record *record)
{
    const struct decree_pvalue *pvalue = &record->pvalue;

    if (ballot_compare(pvalue->ballot, salvaged->promised) > 0)
        salvaged->promised = pvalue->ballot;
    salvaged->last = max_u64(salvaged->last, pvalue->slot);
    if (record->type == DECREE_RECORD_DECIDE && pvalue->slot > salvaged->decided)
        salvaged->decided = pvalue->slot;
    if (record->type != DECREE_RECORD_ACCEPT)
        return 0;
    if (!ARRAY_RESERVE(salvaged->votes, salvaged->capacity, salvaged->count + 1, 64))
        return DECREE_NOMEM;
    decree_value_ref(pvalue->command.value);
    salvaged->votes[salvaged->count++] = *pvalue;
    return 0;
}

static int salvaged_votes_compare(const void *left, const void *right)
{
    const struct decree_pvalue *a = left, *b = right;

    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    return ballot_compare(b->ballot, a->ballot);
}

/* Finds the first slot from `slot` on for which the damaged journal has an intact vote, and returns
 * its vote with the highest ballot. Returns NULL if there is no such slot. */
static const struct decree_pvalue *salvaged_votes_from(const struct salvaged_votes *salvaged,
                                                       decree_slot slot)
{
    size_t low = 0, high = salvaged->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (salvaged->votes[middle].slot < slot)
            low = middle + 1;
        else
            high = middle;
    }
    return low == salvaged->count ? NULL : &salvaged->votes[low];
}

/* ---- the start ---- */

void repair_begin(struct repair *repair)
{
    uint64_t repair_incarnation = repair->view->metadata.repair_incarnation;

    repair->recovery.damaged = repair_incarnation != 0;
    paxos_set_passive(repair->log->paxos, true);
    if (repair_incarnation != 0)
        (void)side_core_tell(repair->side, SIDE_REQUIRE_REPAIR);
}

int repair_salvage(struct repair *repair, const struct decree_record *record)
{
    if (record->type != DECREE_RECORD_FOREIGN)
        return salvaged_votes_add(&repair->salvaged, record);
    return side_core_salvage(repair->side, record->pvalue.command.value);
}

void repair_salvage_end(struct repair *repair, decree_slot last_slot)
{
    struct salvaged_votes *salvaged = &repair->salvaged;

    if (salvaged->count > 1)
        qsort(salvaged->votes, salvaged->count, sizeof(*salvaged->votes), salvaged_votes_compare);
    if (repair->view->metadata.diverged != 0 && !repair->view->metadata.recovering)
        salvaged->decided = 0;
    salvaged->last = max_u64(salvaged->last, last_slot);
}

/* ---- recovery ---- */

static bool repair_read_configuration(const struct decree_pvalue *vote,
                                      struct decree_members *configuration)
{
    const struct decree_value *value = vote->command.value;

    return value != NULL && configuration_is(&vote->command) &&
           configuration_decode(value->data, value->size, configuration) == 0;
}

/* Returns true if the node knows the configuration that has added it, or a later one. */
static bool repair_knows_own_epoch(const struct repair *repair)
{
    const struct salvaged_votes *salvaged = &repair->salvaged;
    uint32_t epoch = roster_added_in(repair->view->self);
    bool knows = repair->view->metadata.roster.epoch >= epoch;
    struct decree_members found;

    for (size_t i = 0; !knows && i < salvaged->count; i++)
        knows = repair_read_configuration(&salvaged->votes[i], &found) && found.epoch >= epoch;
    return knows;
}

bool repair_can_recover(const struct repair *repair)
{
    const struct salvaged_votes *salvaged = &repair->salvaged;
    const struct decree_pvalue *first = salvaged_votes_from(salvaged, repair->view->applied + 1);

    if (repair_needs_base(repair, repair->view->applied + 1) || !repair_knows_own_epoch(repair))
        return false;
    if (salvaged->last <= repair->view->applied)
        return repair->view->applied_epoch >= roster_added_in(repair->view->self);
    return repair->view->applied > 0 || (first != NULL && first->slot == 1);
}

/* Finds the first configuration after `slot` that is intact in the damaged journal, and whose
 * epoch is above the applied one. If there is none, it makes a configuration from the latest
 * roster. */
static void repair_next_configuration(struct repair *repair, decree_slot slot,
                                      struct decree_members *next)
{
    const struct roster *latest = &repair->view->metadata.roster;
    const struct decree_pvalue *vote;

    repair->searched = max_u64(repair->searched, slot);
    for (; (vote = salvaged_votes_from(&repair->salvaged, repair->searched)) != NULL;
         repair->searched = vote->slot + 1) {
        if (repair_read_configuration(vote, next) && next->epoch > repair->view->applied_epoch)
            return;
    }
    *next = (struct decree_members){.epoch = latest->epoch + 1, .count = latest->count};
    for (uint32_t i = 0; i < latest->count; i++)
        next->ids[i] = latest->members[i].id;
}

/* In a recovery, decides a slot whose votes are all lost. Returns false if there is no room now.
 *
 * The slot normally gets a no-op. But if the epoch of the next known configuration shows that an
 * earlier configuration is missing, the slot gets a substitute. Without the substitute, the later
 * configurations would have no effect, and neither would the commands of their members.
 */
static bool repair_fill_slot(struct repair *repair, decree_slot slot)
{
    const struct membership *now = &repair->view->configured;
    struct decree_members next, bridge = {.epoch = repair->view->applied_epoch + 1};
    struct decree_pvalue decision = {.ballot = {1, repair->view->self}, .slot = slot};
    bool filled;

    repair_next_configuration(repair, slot, &next);
    if (next.epoch <= bridge.epoch)
        return survey_step(repair, DECREE_EVENT_LEARN, &decision);
    for (; bridge.count < now->count; bridge.count++)
        bridge.ids[bridge.count] = now->ids[bridge.count];
    for (uint32_t i = 0; i < next.count && bridge.count < DECREE_MEMBERS_MAX; i++)
        if (!membership_has(now, next.ids[i]))
            bridge.ids[bridge.count++] = next.ids[i];
    decision.command = (struct decree_command){.origin = repair->view->self,
                                               .incarnation = DECREE_CONFIGURES,
                                               .value = decree_members_encode(&bridge)};
    filled = decision.command.value != NULL && survey_step(repair, DECREE_EVENT_LEARN, &decision);
    decree_value_unref(decision.command.value);
    return filled;
}

static void repair_draft_alone(struct repair *repair)
{
    const struct roster *latest = &repair->view->metadata.roster;
    const struct roster_member *known = roster_find(latest, repair->view->self);
    struct roster *next = &repair->next;
    struct roster_member self = {.id = repair->view->self, .public_id = repair->view->run};

    if (known != NULL)
        self = *known;
    else
        self.contact = repair->view->contact;
    self.flags = ROSTER_VOTER | ROSTER_STARTED;
    self.folder = repair->view->folder;
    roster_copy(next, latest);
    next->next_version = 0;
    /* The roster may have an older version than the machine, if the file "members" was lost. */
    if (repair->view->version > roster_version(next))
        next->machine_version = repair->view->version;
    next->epoch = repair->view->applied_epoch + 1;
    next->former = latest->identity != 0 ? latest->identity : ROSTER_FORMER_UNKNOWN;
    next->identity = prng_next(repair->prng) | 1;
    if (latest->count > 1)
        next->public_id = next->identity;
    next->flags = (latest->flags & ROSTER_HAS_BASE) | ROSTER_CHANGED;
    next->era += ERAS_UNSEEN;
    next->quorums = next->quorums_before = next->next_quorums = (struct roster_quorums){0, 0};
    next->count = 1;
    next->members[0] = self;
}

/* Decides the first roster of the recovered cluster. Returns true when that roster is applied. */
static bool repair_found_cluster(struct repair *repair)
{
    struct decree_pvalue decision = {
        .ballot = {max_u64(repair->survey.promised.round, repair->view->metadata.term) + 1,
                   repair->view->self},
        .slot = repair->view->applied + 1,
        .command = {.origin = repair->view->self,
                    .incarnation = DECREE_CONFIGURES,
                    .sequence = repair->leap}};

    if (repair->identity != 0)
        return repair->view->metadata.roster.identity == repair->identity;
    if (repair->view->applied < repair->survey.last)
        return false;
    repair->recovery.decided = repair->survey.decided;
    repair_draft_alone(repair);
    decision.command.value = roster_command(&repair->next);
    if (decision.command.value != NULL && survey_step(repair, DECREE_EVENT_LEARN, &decision))
        repair->identity = repair->next.identity;
    decree_value_unref(decision.command.value);
    return false;
}

/* ---- the member that answers a survey ---- */

static const struct decree_pvalue *survey_own_vote(const struct repair *repair, decree_slot slot)
{
    const struct decree_pvalue *vote = paxos_vote(repair->log->paxos, slot);
    const struct decree_pvalue *old = salvaged_votes_from(&repair->salvaged, slot);

    if (old == NULL || old->slot != slot)
        return vote;
    return vote == NULL || ballot_compare(old->ballot, vote->ballot) > 0 ? old : vote;
}

static struct survey_answer survey_bounds(const struct repair *repair, struct survey_ask ask)
{
    const struct salvaged_votes *salvaged = &repair->salvaged;
    struct decree_status status;

    decree_paxos_status(repair->log->paxos, &status);
    if (ballot_compare(salvaged->promised, status.promised) > 0)
        status.promised = salvaged->promised;
    return (struct survey_answer){.ask = ask,
                                  .decided = max_u64(status.decided, salvaged->decided),
                                  .promised = status.promised,
                                  .last = max_u64(status.accepted, salvaged->last),
                                  .is_damaged = repair->view->is_repairing};
}

struct survey_answer repair_answer(const struct repair *repair, struct survey_ask ask,
                                   struct decree_pvalue *votes)
{
    struct survey_answer answer = {.ask = ask, .decided = repair->view->applied, .votes = votes};
    uint64_t bytes = 0;

    if (ask.first == 0)
        return survey_bounds(repair, ask);
    for (; ask.first > answer.decided && answer.slot_count < SURVEY_SLOTS; answer.slot_count++) {
        const struct decree_pvalue *vote = survey_own_vote(repair, ask.first + answer.slot_count);

        if (vote == NULL)
            continue;
        bytes += vote->command.value == NULL ? 0 : vote->command.value->size;
        if (answer.vote_count > 0 && bytes > paxos_config(repair->log->paxos)->message_bytes_max)
            break;
        votes[answer.vote_count++] = *vote;
    }
    return answer;
}

/* ---- answers ---- */

/* Merges a member's answer about how far its promises, decisions and votes go. A node votes at most
 * `window` slots ahead of the decided slots. So a vote in slot s also proves that all slots up to
 * `s - window` are decided. */
static void survey_merge_bounds(struct repair *repair, const struct survey_answer *answer,
                                uint32_t member)
{
    struct survey *survey = &repair->survey;
    uint32_t window = paxos_config(repair->log->paxos)->log_slots_max / 2;

    if (ballot_compare(answer->promised, survey->promised) > 0)
        survey->promised = answer->promised;
    survey->decided = max_u64(survey->decided, answer->decided);
    if (answer->last > window)
        survey->decided = max_u64(survey->decided, answer->last - window);
    survey->last = max_u64(survey->last, max_u64(answer->last, answer->decided));
    survey->damaged_last[member] = answer->is_damaged ? answer->last : 0;
}

static void survey_merge_votes(struct survey *survey, const struct survey_answer *answer)
{
    survey->ahead = max_u64(survey->ahead, answer->decided);
    survey->end = min_u64(survey->end, survey->first + answer->slot_count);
    for (uint32_t i = 0; i < answer->vote_count; i++) {
        const struct decree_pvalue *vote = &answer->votes[i];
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

static void survey_merge(struct repair *repair, const struct survey_answer *answer, uint32_t member)
{
    struct survey *survey = &repair->survey;

    survey->waiting &= ~(1u << member);
    if (survey->state == SURVEY_BOUNDS)
        survey_merge_bounds(repair, answer, member);
    else
        survey_merge_votes(survey, answer);
    repair->out->wants |= WANT_TURN;
}

void repair_on_answer(struct repair *repair, decree_node_id from,
                      const struct survey_answer *answer)
{
    const struct roster *roster = &repair->view->metadata.roster;
    const struct roster_member *member = roster_find(roster, from);
    uint32_t index = member == NULL ? DECREE_MEMBERS_MAX : (uint32_t)(member - roster->members);

    if (repair->survey.epoch == roster->epoch && repair->survey.question == answer->ask.question &&
        (repair->survey.waiting >> index & 1) != 0)
        survey_merge(repair, answer, index);
}

/* ---- questions ---- */

static void survey_release(struct survey *survey)
{
    for (uint32_t i = 0; i < SURVEY_SLOTS; i++) {
        decree_value_unref(survey->votes[i].command.value);
        survey->votes[i] = (struct decree_pvalue){.slot = 0};
    }
}

static void survey_send(struct repair *repair, struct survey *survey)
{
    const struct roster *roster = &repair->view->metadata.roster;
    struct survey_ask ask = {survey->question, survey->epoch, survey->first, survey->sendings > 0};

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct peer *peer = peers_find(repair->peers, roster->members[i].id);

        if ((survey->waiting >> i & 1) != 0 && peer != NULL && peer->state == PEER_RECOGNISED)
            effects_send(repair->out, (struct peer_letter){.protocol = PEER_MEMBER,
                                                           .u.member = {.type = MEMBER_SURVEY_ASK,
                                                                        .to = peer->id,
                                                                        .u.survey_ask = ask}});
    }
    survey->again_ns = repair->view->now_ns + backoff_next_ns(repair->view->heartbeat_ns,
                                                              &survey->sendings, DOUBLINGS_MAX);
}

/* Begins to ask the members for their votes from the slot `first` on. With 0, it asks how far their
 * promises, decisions and votes go. */
static void survey_put_question(struct repair *repair, struct survey *survey, decree_slot first)
{
    const struct roster *roster = &repair->view->metadata.roster;
    const struct roster_member *self = roster_find(roster, repair->view->self);
    struct decree_pvalue votes[SURVEY_SLOTS];
    struct survey_answer own = repair_answer(repair, (struct survey_ask){.first = first}, votes);

    survey_release(survey);
    survey->question = prng_next(repair->prng) >> 1 | 1;
    survey->waiting = repair->view->metadata.recovering ? 0 : (1u << roster->count) - 1;
    survey->sendings = 0;
    survey->first = first;
    survey->end = first + SURVEY_SLOTS;
    survey_merge(repair, &own, self == NULL ? 0 : (uint32_t)(self - roster->members));
    survey_send(repair, survey);
}

/* ---- taking over the peers' votes ---- */

/* Returns true if the slot may have been decided, although no member has reported a vote for it. */
static bool survey_may_be_lost(const struct repair *repair, const struct survey *survey,
                               decree_slot slot)
{
    struct membership members;
    uint32_t suspects = 0;

    roster_membership(&repair->view->metadata.roster, repair->view->self, &members);
    for (uint32_t i = 0; i < members.count; i++)
        suspects |= (survey->damaged_last[i] >= slot ? 1u : 0u) << i;
    return slot <= survey->decided || membership_is_vote_quorum(&members, suspects);
}

static bool survey_force(struct repair *repair, const struct survey *survey,
                         const struct decree_pvalue *vote)
{
    struct engine_recovery *recovery = &repair->recovery;

    if (vote->slot == 0 ? !repair_fill_slot(repair, survey->next)
                        : !survey_step(repair, DECREE_EVENT_LEARN, vote))
        return false;
    if (vote->slot == 0 && recovery->missing++ == 0)
        recovery->first_missing = survey->next;
    recovery->kept += vote->slot > survey->decided && vote->command.origin != 0;
    return true;
}

/* Adopts the decision or the vote that the members have reported for the next slot. Returns false
 * if that is not possible now. */
static bool survey_take_next(struct repair *repair, struct survey *survey)
{
    const struct decree_pvalue *vote = &survey->votes[survey->next - survey->first];

    assert(survey->next >= survey->first);
    if (repair->view->metadata.recovering)
        return survey_force(repair, survey, vote);
    if (repair_needs_base(repair, survey->next))
        return false;
    if (vote->slot != 0)
        return survey_step(
            repair, survey->next <= survey->decided ? DECREE_EVENT_LEARN : DECREE_EVENT_ADOPT,
            vote);
    if (survey_may_be_lost(repair, survey, survey->next))
        survey->missing = survey->next;
    return survey->missing != survey->next;
}

/* Adopts the votes for a range of slots, once all members have answered. A member reports no
 * votes for slots that it has applied already. Those slots are fetched as decisions instead
 * (follow.h). */
static void survey_take_page(struct repair *repair, struct survey *survey)
{
    struct decree_pvalue promise = {.ballot = survey->promised};

    for (; survey->next < survey->end && survey->next <= survey->last; survey->next++)
        if (!survey_take_next(repair, survey))
            return;
    if (survey->next > survey->last) {
        if (survey_step(repair, DECREE_EVENT_ADOPT, &promise))
            survey->state = SURVEY_COMPLETE;
    } else if (survey->next > survey->ahead || repair->view->now_ns >= survey->again_ns) {
        survey->ahead = 0;
        survey_put_question(repair, survey, survey->next);
    }
}

/* Advances the survey, in which a damaged node collects the votes of all members. It first asks how
 * far their decisions go, and only then for their votes. So for each slot that was reported as
 * decided, the votes are read after the decision. */
static void survey_turn(struct repair *repair)
{
    const struct member_metadata *metadata = &repair->view->metadata;
    struct survey *survey = &repair->survey;

    if (survey->state == SURVEY_COMPLETE)
        return;
    if (survey->state == 0 || (survey->epoch != metadata->roster.epoch && !metadata->recovering)) {
        survey->state = SURVEY_BOUNDS;
        survey->epoch = metadata->roster.epoch;
        survey->next = 0;
        survey_put_question(repair, survey, 0);
    }
    survey->next = max_u64(survey->next, repair->view->applied + 1);
    if (survey->waiting != 0) {
        if (repair->view->now_ns >= survey->again_ns)
            survey_send(repair, survey);
    } else if (survey->state == SURVEY_BOUNDS) {
        survey->state = SURVEY_VOTES;
        survey_put_question(repair, survey, survey->next);
    } else {
        survey_take_page(repair, survey);
    }
}

/* ---- renewal ---- */

bool repair_wants_renewal(const struct repair *repair)
{
    return repair->end == 0 && repair->view->now_ns - repair->view->started_ns >=
                                   RENEWAL_ELECTIONS * repair->view->election_ns;
}

static bool repair_is_renewed(const struct repair *repair)
{
    const struct roster *roster = &repair->view->metadata.roster;
    const struct roster_member *self = roster_find(roster, repair->view->self);

    return self != NULL && self->renewed == repair->view->metadata.repair_incarnation &&
           repair->view->applied_epoch == roster->epoch &&
           ((roster->flags & ROSTER_MOVING) == 0 || roster->era > self->renewed_era);
}

/* ---- the end of the repair ---- */

/* Begins the repair of the side core, if necessary. Returns true when it is complete. */
static bool repair_side(struct repair *repair)
{
    return side_core_tell(repair->side, SIDE_REPAIR) &&
           !side_core_status(repair->side).lacks_repair;
}

/* Advances the repair. Returns the event that will report its end, or 0 while it continues. */
static enum engine_event_type repair_work(struct repair *repair)
{
    const struct member_metadata *metadata = &repair->view->metadata;
    struct decree_pvalue promise = {.ballot = paxos_configured_ballot(repair->log->paxos)};
    bool is_salvaged = metadata->repair_incarnation == 0 ||
                       !side_core_status(repair->side).lacks_salvaged;

    if (metadata->recovering) {
        survey_turn(repair);
        return repair->survey.state == SURVEY_COMPLETE && is_salvaged &&
                       repair_found_cluster(repair)
                   ? ENGINE_EVENT_RECOVERED
                   : 0;
    }
    if (is_salvaged && repair_is_renewed(repair))
        return survey_step(repair, DECREE_EVENT_ADOPT, &promise) ? ENGINE_EVENT_RENEWED : 0;
    if (roster_find(&metadata->roster, repair->view->self) == NULL ||
        !metadata_can_repair(metadata))
        return 0;
    survey_turn(repair);
    return repair->survey.state != SURVEY_BOUNDS && repair_side(repair) &&
                   repair->survey.state == SURVEY_COMPLETE
               ? ENGINE_EVENT_REPAIRED
               : 0;
}

static void repair_report_delay(struct repair *repair)
{
    const struct survey *survey = &repair->survey;
    const struct roster *roster = &repair->view->metadata.roster;

    if (repair->reported_ns == 0)
        repair->reported_ns = repair->view->now_ns;
    if (repair->view->now_ns - repair->reported_ns < REPORT_ELECTIONS * repair->view->election_ns)
        return;
    repair->reported_ns = repair->view->now_ns;
    if (survey->missing != 0 && survey->missing == survey->next)
        effects_report(repair->out, ENGINE_EVENT_REPAIR_FAILS, 0, survey->missing);
    else if (survey->waiting != 0 && survey->epoch == roster->epoch)
        effects_report(repair->out, ENGINE_EVENT_REPAIR_WAITS,
                       roster->members[__builtin_ctz(survey->waiting)].id, 0);
}

void repair_turn(struct repair *repair)
{
    repair->end = repair_work(repair);
    repair_report_delay(repair);
}

void repair_finish(struct repair *repair)
{
    repair_release(repair);
    paxos_set_passive(repair->log->paxos, false);
    repair->recovery.complete = repair->view->metadata.recovering;
    if (repair->view->metadata.repair_incarnation != 0)
        (void)side_core_tell(repair->side, SIDE_END_REPAIR);
}

void repair_release(struct repair *repair)
{
    survey_release(&repair->survey);
    for (size_t i = 0; i < repair->salvaged.count; i++)
        decree_value_unref(repair->salvaged.votes[i].command.value);
    free(repair->salvaged.votes);
    repair->salvaged = (struct salvaged_votes){.count = 0};
}
