/* SPDX-License-Identifier: MIT */
/* engine_repair.c -- see engine_repair.h. */
#include "engine_repair.h"

#include <assert.h>
#include <stdlib.h>

#include "configuration.h"
#include "engine_inside.h"

#define RENEWAL_ELECTIONS 2u /* a survey is cheaper for the others, so it has this head start */
#define REPORT_ELECTIONS 5u
#define ERAS_UNSEEN \
    1024u /* a peer may have fenced the registers with an era that the roster lacks */

int repair_open(struct engine *engine)
{
    struct engine_members *members = engine->members;

    members->repair = calloc(1, sizeof(*members->repair));
    if (members->repair == NULL)
        return DECREE_NOMEM;
    members->recovery.damaged = members->standing.doubt != 0;
    paxos_set_passive(engine->paxos, true);
    if (members->standing.doubt != 0)
        engine_registers_doubt(engine, members->standing.doubt);
    return 0;
}

void repair_close(struct engine *engine)
{
    struct engine_repair *repair = engine->members->repair;

    if (repair == NULL)
        return;
    survey_release(&repair->survey);
    salvaged_votes_release(&repair->salvaged);
    free(repair);
    engine->members->repair = NULL;
}

int engine_salvage(struct engine *engine, const struct decree_record *record)
{
    assert(!engine->started);
    assert(engine->members->standing.doubt != 0);
    if (record->type == DECREE_RECORD_FOREIGN)
        return engine_registers_salvage(engine, record->pvalue.command.value);
    if (record->type == DECREE_RECORD_BOOT)
        marks_restore(engine, record, true);
    return salvaged_votes_add(&engine->members->repair->salvaged, record);
}

void engine_salvage_end(struct engine *engine, decree_slot last_slot)
{
    struct salvaged_votes *salvaged = &engine->members->repair->salvaged;

    salvaged_votes_sort(salvaged);
    if (engine->members->standing.diverged != 0 && !engine->members->standing.recovering)
        salvaged->decided = 0;
    if (last_slot > salvaged->last)
        salvaged->last = last_slot;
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
static bool repair_knows_own_epoch(const struct engine *engine)
{
    const struct salvaged_votes *salvaged = &engine->members->repair->salvaged;
    uint32_t epoch = roster_added_in(engine->self);
    bool knows = engine_roster(engine)->epoch >= epoch;
    struct decree_members found;

    for (size_t i = 0; !knows && i < salvaged->count; i++)
        knows = repair_read_configuration(&salvaged->votes[i], &found) && found.epoch >= epoch;
    return knows;
}

bool repair_can_recover(const struct engine *engine)
{
    const struct engine_members *members = engine->members;
    const struct salvaged_votes *salvaged = &members->repair->salvaged;
    const struct decree_pvalue *first = salvaged_votes_from(salvaged, engine->applied + 1);

    if (follow_lacks_base(members, engine->self, engine->applied + 1) ||
        !repair_knows_own_epoch(engine))
        return false;
    if (salvaged->last <= engine->applied)
        return members->applied_epoch >= roster_added_in(engine->self);
    return engine->applied > 0 || (first != NULL && first->slot == 1);
}

/* The first whole configuration after the slot that is not outdated. After the last one, the latest roster
 * stands for it. */
static void repair_next_configuration(struct engine *engine, decree_slot slot,
                                      struct decree_members *next)
{
    struct engine_repair *repair = engine->members->repair;
    const struct roster *latest = engine_roster(engine);
    const struct decree_pvalue *vote;

    if (repair->searched < slot)
        repair->searched = slot;
    for (; (vote = salvaged_votes_from(&repair->salvaged, repair->searched)) != NULL;
         repair->searched = vote->slot + 1) {
        if (repair_read_configuration(vote, next) && next->epoch > engine->members->applied_epoch)
            return;
    }
    *next = (struct decree_members){.epoch = latest->epoch + 1, .count = latest->count};
    for (uint32_t i = 0; i < latest->count; i++)
        next->ids[i] = latest->members[i].id;
}

/* Without a configuration in the place of a lost one, all later ones would have no effect, and neither would
 * the commands of their members. */
bool repair_fill_slot(struct engine *engine, decree_slot slot)
{
    const struct membership *now = &engine->members->applied;
    struct decree_members next, bridge = {.epoch = engine->members->applied_epoch + 1};
    struct decree_pvalue decision = {.ballot = {1, engine->self}, .slot = slot};
    bool filled;

    repair_next_configuration(engine, slot, &next);
    if (next.epoch <= bridge.epoch)
        return survey_step(engine, DECREE_EVENT_LEARN, &decision);
    for (; bridge.count < now->count; bridge.count++)
        bridge.ids[bridge.count] = now->ids[bridge.count];
    for (uint32_t i = 0; i < next.count && bridge.count < DECREE_MEMBERS_MAX; i++)
        if (!membership_has(now, next.ids[i]))
            bridge.ids[bridge.count++] = next.ids[i];
    decision.command = (struct decree_command){.origin = engine->self,
                                               .incarnation = DECREE_CONFIGURES,
                                               .value = decree_members_encode(&bridge)};
    filled = decision.command.value != NULL && survey_step(engine, DECREE_EVENT_LEARN, &decision);
    decree_value_unref(decision.command.value);
    return filled;
}

static void repair_draft_alone(struct engine *engine)
{
    struct engine_members *members = engine->members;
    const struct roster *latest = engine_roster(engine);
    const struct roster_member *known = roster_find(latest, engine->self);
    struct roster *next = &members->scratch;
    struct roster_member self = {.id = engine->self, .public_id = members->run};

    if (known != NULL)
        self = *known;
    else
        self.contact = members->contact;
    self.flags = ROSTER_VOTER | ROSTER_STARTED;
    self.folder = members->config.folder;
    roster_copy(next, latest);
    next->epoch = members->applied_epoch + 1;
    next->former = latest->identity != 0 ? latest->identity : ROSTER_FORMER_UNKNOWN;
    next->identity = prng_next(&members->prng) | 1;
    if (latest->count > 1)
        next->public_id = next->identity;
    next->flags = (latest->flags & ROSTER_HAS_BASE) | ROSTER_CHANGED;
    next->era += ERAS_UNSEEN;
    next->quorums = next->quorums_before = next->next_quorums = (struct roster_quorums){0, 0};
    next->count = 1;
    next->members[0] = self;
}

/* Returns true when the roster of the new cluster is applied. */
static bool repair_found_cluster(struct engine *engine, struct engine_repair *repair)
{
    struct decree_pvalue decision = {
        .ballot = {repair->survey.promised.round + 1, engine->self},
        .slot = engine->applied + 1,
        .command = {.origin = engine->self, .incarnation = DECREE_CONFIGURES}};

    if (repair->identity != 0)
        return engine_roster(engine)->identity == repair->identity;
    if (engine->applied < repair->survey.last)
        return false;
    engine->members->recovery.decided = repair->survey.decided;
    repair_draft_alone(engine);
    decision.command.value = roster_command(&engine->members->scratch);
    if (decision.command.value != NULL && survey_step(engine, DECREE_EVENT_LEARN, &decision))
        repair->identity = engine->members->scratch.identity;
    decree_value_unref(decision.command.value);
    return false;
}

/* ---- renewal ---- */

bool repair_wants_renewal(const struct engine *engine)
{
    const struct engine_members *members = engine->members;

    return members->repair != NULL && members->repair->end == 0 &&
           engine->now_ns - members->started_ns >= RENEWAL_ELECTIONS * members->election_ns;
}

static bool repair_is_renewed(const struct engine *engine)
{
    const struct engine_members *members = engine->members;
    const struct roster *roster = engine_roster(engine);
    const struct roster_member *self = roster_find(roster, engine->self);

    return self != NULL && self->renewed == members->standing.doubt &&
           members->applied_epoch == roster->epoch &&
           ((roster->flags & ROSTER_MOVING) == 0 || roster->era > self->renewed_era);
}

/* ---- the end of the doubt ---- */

/* Returns the event that will report the end; 0: the doubt stays for now. */
static enum engine_event_type repair_work(struct engine *engine, struct engine_repair *repair)
{
    const struct standing *standing = &engine->members->standing;
    struct decree_pvalue promise = {.ballot = paxos_configured_ballot(engine->paxos)};
    bool is_salvaged = standing->doubt == 0 || engine_registers_are_salvaged(engine);

    if (standing->recovering) {
        survey_turn(engine);
        return repair->survey.state == SURVEY_COMPLETE && is_salvaged &&
                       repair_found_cluster(engine, repair)
                   ? ENGINE_EVENT_RECOVERED
                   : 0;
    }
    if (is_salvaged && repair_is_renewed(engine))
        return survey_step(engine, DECREE_EVENT_ADOPT, &promise) ? ENGINE_EVENT_RENEWED : 0;
    if (roster_find(&standing->roster, engine->self) == NULL || !standing_can_repair(standing))
        return 0;
    survey_turn(engine);
    return repair->survey.state != SURVEY_BOUNDS && engine_registers_repair(engine) &&
                   repair->survey.state == SURVEY_COMPLETE
               ? ENGINE_EVENT_REPAIRED
               : 0;
}

static void repair_report_delay(struct engine *engine, struct engine_repair *repair)
{
    const struct survey *survey = &repair->survey;
    const struct roster *roster = engine_roster(engine);

    if (repair->reported_ns == 0)
        repair->reported_ns = engine->now_ns;
    if (engine->now_ns - repair->reported_ns < REPORT_ELECTIONS * engine->members->election_ns)
        return;
    repair->reported_ns = engine->now_ns;
    if (survey->missing != 0 && survey->missing == survey->next)
        members_report(engine, ENGINE_EVENT_REPAIR_FAILS, 0, survey->missing);
    else if (survey->waiting != 0 && survey->epoch == roster->epoch)
        members_report(engine, ENGINE_EVENT_REPAIR_WAITS,
                       roster->members[__builtin_ctz(survey->waiting)].id, 0);
}

static void repair_finish(struct engine *engine, enum engine_event_type end)
{
    struct engine_members *members = engine->members;

    repair_close(engine);
    paxos_set_passive(engine->paxos, false);
    if (members->standing.doubt != 0)
        engine_registers_end_doubt(engine);
    members->recovery.complete = members->standing.recovering;
    members->keeps_files = members->standing.diverged != 0;
    members->standing.diverged = 0;
    members->standing.doubt = 0;
    members->standing.recovering = false;
    members->unsaved = members->has_news = true;
    members_report(engine, end, 0, engine->applied);
}

void repair_turn(struct engine *engine)
{
    struct engine_repair *repair = engine->members->repair;

    if (repair->end == 0) {
        repair->end = repair_work(engine, repair);
        repair_report_delay(engine, repair);
    }
    if (repair->end != 0 && repair->end_lsn == 0)
        repair->end_lsn = engine_sync_decided(engine);
    if (repair->end_lsn != 0 && engine->persisted >= repair->end_lsn)
        repair_finish(engine, repair->end);
}
