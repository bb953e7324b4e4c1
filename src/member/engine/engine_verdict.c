/* SPDX-License-Identifier: MIT */
/* engine_verdict.c -- holds the samples of this node against those of its peers; see engine_compare.h. */
#include <assert.h>

#include "engine_inside.h"

#define NOTE_ELECTIONS 3u     /* so long a note counts */
#define DISPUTE_ELECTIONS 3u  /* so long a difference waits for a majority ... */
#define PATIENT_ELECTIONS 15u /* ... or so long, if a voter runs that has not reported the slot */
#define CHECK_ELECTIONS 5u    /* so long the first comparison waits for peers that run */

/* The voters at one slot. Sets have a bit for each index in the roster. */
struct tally {
    uint32_t equal; /* this node too */
    uint32_t different;
    decree_node_id winner; /* it differs, and a majority has its digest; 0: none */
};

struct finding { /* about one part, from the newest sample back to the first with a majority */
    decree_slot agreed;
    decree_slot slot; /* the oldest of these that differs; 0: none */
    struct tally tally;
};

/* ---- counting ---- */

static uint32_t verdict_voters(const struct engine *engine)
{
    return roster_set(engine_roster(engine), ROSTER_VOTER);
}

static uint32_t verdict_self(const struct engine *engine)
{
    const struct roster *roster = engine_roster(engine);
    const struct roster_member *self = roster_find(roster, engine->self);

    return self == NULL ? 0 : 1u << (self - roster->members);
}

static bool verdict_is_majority(const struct engine *engine, uint32_t set)
{
    uint32_t voters = verdict_voters(engine);

    return 2 * membership_size(set & voters) > membership_size(voters);
}

/* The note of the member with this index. NULL: none that is recent, of its present run, and of this roster. */
static const struct samples_note *verdict_note(const struct engine *engine, uint32_t index)
{
    const struct roster *roster = engine_roster(engine);
    decree_node_id id = roster->members[index].id;
    const struct compare_witness *witness = &engine->compare->witnesses[roster_seat(id) - 1];
    const struct engine_peer *peer;

    if (witness->id != id || witness->note.epoch != roster->epoch ||
        engine->now_ns - witness->heard_ns >= NOTE_ELECTIONS * engine->members->election_ns)
        return NULL;
    peer = peers_find(engine->members, id);
    return peer != NULL && peer->greeting.mark.run == witness->note.run ? &witness->note : NULL;
}

/* note may be NULL. */
static const struct sample *verdict_find(const struct samples_note *note, decree_slot slot)
{
    for (uint32_t i = note == NULL ? 0 : note->count; i > 0 && note->samples[i - 1].slot >= slot;
         i--)
        if (note->samples[i - 1].slot == slot)
            return &note->samples[i - 1];
    return NULL;
}

/* The member's sample, if this part of it can be compared with that of this node. */
static const struct sample *verdict_match(const struct engine *engine, uint32_t index,
                                          const struct sample *own, enum sample_part part)
{
    const struct engine_compare *compare = engine->compare;
    const struct samples_note *note = verdict_note(engine, index);
    const struct sample *sample = verdict_find(note, own->slot);

    if (sample == NULL)
        return NULL;
    if (part == SAMPLE_COMMANDS)
        return note->base == compare->commands.base ? sample : NULL;
    return note->kind == compare->checks.kind && sample->digests[part] != 0 ? sample : NULL;
}

/* A peer may hear a majority that this node does not hear. */
static struct tally verdict_tally(const struct engine *engine, const struct sample *own,
                                  enum sample_part part)
{
    const struct roster *roster = engine_roster(engine);
    const struct sample *samples[DECREE_MEMBERS_MAX];
    struct tally tally = {.equal = 0};

    if (part == SAMPLE_STATE && own->digests[part] == 0)
        return tally;
    tally.equal = verdict_self(engine);
    for (uint32_t i = 0; i < roster->count; i++) {
        uint32_t alike = 0;

        samples[i] = verdict_match(engine, i, own, part);
        if (samples[i] == NULL)
            continue;
        if (samples[i]->digests[part] == own->digests[part]) {
            tally.equal |= 1u << i;
            continue;
        }
        tally.different |= 1u << i;
        for (uint32_t k = 0; k <= i; k++)
            if (samples[k] != NULL && samples[k]->digests[part] == samples[i]->digests[part])
                alike |= 1u << k;
        if (verdict_is_majority(engine, alike) || (samples[i]->backed >> part & 1) != 0)
            tally.winner = roster->members[i].id;
    }
    return tally;
}

uint32_t compare_backed_parts(const struct engine *engine, const struct sample *sample,
                              const struct samples_note *receiver)
{
    const struct sample *theirs = verdict_find(receiver, sample->slot);
    uint32_t parts = 0;

    for (enum sample_part part = 0; theirs != NULL && part < SAMPLE_PARTS; part++)
        if (theirs->digests[part] != sample->digests[part] &&
            verdict_is_majority(engine, verdict_tally(engine, sample, part).equal))
            parts |= 1u << part;
    return parts;
}

/* ---- sums with another base ---- */

/* Returns true if all members have reported the slot, and those with the oldest base have one sum. */
static bool verdict_oldest_sum(const struct engine *engine, const struct sample *own,
                               struct command_sum *ret_sum)
{
    struct command_sum oldest = {engine->compare->commands.base, own->digests[SAMPLE_COMMANDS]};
    uint32_t reported = verdict_self(engine) |
                        roster_set(engine_roster(engine), ROSTER_REMOVED | ROSTER_REPLACED);
    bool agree = true;

    for (uint32_t i = 0; i < engine_roster(engine)->count; i++) {
        const struct samples_note *note = verdict_note(engine, i);
        const struct sample *sample = verdict_find(note, own->slot);

        if (sample == NULL)
            continue;
        reported |= 1u << i;
        if (note->base < oldest.base) {
            oldest = (struct command_sum){note->base, sample->digests[SAMPLE_COMMANDS]};
            agree = true;
        } else if (note->base == oldest.base && sample->digests[SAMPLE_COMMANDS] != oldest.sum) {
            agree = false;
        }
    }
    *ret_sum = oldest;
    return agree && membership_size(reported) == engine_roster(engine)->count;
}

static void verdict_adopt_base(struct engine *engine)
{
    struct engine_compare *compare = engine->compare;
    struct command_sum oldest;

    for (uint32_t i = compare->count; i-- > 0 && compare->commands.base != 0;) {
        uint64_t before;

        if (!verdict_oldest_sum(engine, &compare->samples[i], &oldest))
            continue;
        before = oldest.sum - compare->samples[i].digests[SAMPLE_COMMANDS];
        compare->commands = (struct command_sum){oldest.base, compare->commands.sum + before};
        for (uint32_t k = 0; k < compare->count; k++)
            compare->samples[k].digests[SAMPLE_COMMANDS] += before;
        return;
    }
}

/* ---- objections ---- */

/* Each doubt of a member has a higher number than the one before. */
static uint64_t verdict_latest_doubt(const struct engine *engine,
                                     const struct roster_member *member)
{
    const struct engine_peer *peer = peers_find(engine->members, member->id);

    return peer != NULL && peer->greeting.doubt > member->renewed ? peer->greeting.doubt
                                                                  : member->renewed;
}

static void verdict_note_objections(struct engine *engine, uint32_t set, decree_slot slot,
                                    enum sample_part part)
{
    for (set &= verdict_voters(engine); set != 0; set &= set - 1) {
        const struct roster_member *member = &engine_roster(engine)->members[__builtin_ctz(set)];
        struct objection *objection =
            &engine->compare->objections[part][roster_seat(member->id) - 1];

        if (objection->id != member->id || objection->slot <= slot)
            *objection = (struct objection){member->id, slot, verdict_latest_doubt(engine, member)};
    }
}

/* agreed: a majority has this node's digest there. */
static void verdict_drop_objections(struct engine *engine, decree_slot agreed,
                                    enum sample_part part)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        struct objection *objection = &engine->compare->objections[part][i];
        const struct roster_member *member;

        if (objection->id == 0)
            continue;
        member = roster_find(engine_roster(engine), objection->id);
        if (objection->slot <= agreed || member == NULL ||
            (member->flags & (ROSTER_LEAVING | ROSTER_REPLACED | ROSTER_REMOVED)) != 0 ||
            verdict_latest_doubt(engine, member) > objection->doubt)
            objection->id = 0;
    }
}

bool compare_is_contradicted(const struct engine *engine)
{
    const struct engine_compare *compare = engine->compare;

    if (compare == NULL)
        return false;
    for (enum sample_part part = 0; part < SAMPLE_PARTS; part++)
        for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
            if (compare->objections[part][i].id != 0)
                return true;
    return compare->is_unbacked;
}

bool compare_may_offer(const struct engine *engine)
{
    return engine_comparison(engine).is_checked && !compare_is_contradicted(engine);
}

/* ---- findings ---- */

static void verdict_note_difference(struct engine *engine, decree_slot slot, enum sample_part part)
{
    struct engine_comparison *status = &engine->compare->status;

    status->differs = slot;
    status->part = part;
    status->differences++;
}

/* These peers will end by themselves. */
static void verdict_report_outvoted(struct engine *engine, uint32_t set, decree_slot slot,
                                    enum sample_part part)
{
    for (; set != 0; set &= set - 1) {
        decree_node_id id = engine_roster(engine)->members[__builtin_ctz(set)].id;
        struct compare_witness *witness = &engine->compare->witnesses[roster_seat(id) - 1];

        if (witness->reported_run == witness->note.run)
            continue;
        witness->reported_run = witness->note.run;
        verdict_note_difference(engine, slot, part);
        members_report(engine, ENGINE_EVENT_PEER_DIFFERS, id, slot);
    }
}

static struct finding verdict_examine(struct engine *engine, enum sample_part part)
{
    const struct engine_compare *compare = engine->compare;
    struct finding finding = {.slot = 0};

    for (uint32_t i = compare->count; i-- > 0;) {
        const struct sample *own = &compare->samples[i];
        struct tally tally = verdict_tally(engine, own, part);

        if (verdict_is_majority(engine, tally.equal)) {
            verdict_report_outvoted(engine, tally.different, own->slot, part);
            finding.agreed = own->slot;
            break;
        }
        if (tally.winner == 0 && (tally.different & verdict_voters(engine)) == 0)
            continue;
        verdict_note_objections(engine, tally.different, own->slot, part);
        finding.slot = own->slot;
        if (finding.tally.winner == 0)
            finding.tally = tally;
    }
    verdict_drop_objections(engine, finding.agreed, part);
    return finding;
}

/* ---- consequences ---- */

/* A node that may have the only copy of a vote keeps its files in force. Its next start may still mend an error
 * that was only in memory. */
static void verdict_give_up(struct engine *engine, decree_node_id winner)
{
    struct engine_members *members = engine->members;

    if (standing_can_repair(&members->standing)) {
        standing_doubt(&members->standing);
        members->standing.diverged = STANDING_FILES_WRONG;
        members->unsaved = true;
    }
    engine->compare->status.is_repaired_next = members->standing.diverged == STANDING_FILES_WRONG;
    members_end(engine, ENGINE_FATE_DIVERGED, winner);
}

void engine_concede(struct engine *engine)
{
    assert(!engine->busy);
    assert(engine->compare != NULL);
    if (engine_fate(engine) == ENGINE_FATE_NONE)
        verdict_give_up(engine, 0);
}

/* Returns true if a voter outside of the set runs, and sends samples or soon will. */
static bool verdict_awaits_voter(const struct engine *engine, uint32_t set)
{
    for (uint32_t rest = verdict_voters(engine) & ~set; rest != 0; rest &= rest - 1) {
        decree_node_id id = engine_roster(engine)->members[__builtin_ctz(rest)].id;
        const struct engine_peer *peer = peers_find(engine->members, id);

        if (peer != NULL && engine_progress(engine, id).heard &&
            (peer->greeting.flags & GREETING_RELEASE_3) != 0)
            return true;
    }
    return false;
}

static void verdict_on_difference(struct engine *engine, const struct finding *finding,
                                  enum sample_part part)
{
    struct engine_compare *compare = engine->compare;
    const struct tally *tally = &finding->tally;
    bool is_patient = verdict_awaits_voter(engine, tally->equal | tally->different);
    uint64_t wait_ns = (is_patient ? PATIENT_ELECTIONS : DISPUTE_ELECTIONS) *
                       engine->members->election_ns;

    assert(tally->different != 0);
    if (tally->winner != 0) {
        verdict_note_difference(engine, finding->slot, part);
        verdict_give_up(engine, tally->winner);
        return;
    }
    if (!compare->is_unbacked)
        compare->unbacked_ns = engine->now_ns;
    compare->is_unbacked = true;
    if (compare->status.is_disputed || engine->now_ns - compare->unbacked_ns < wait_ns ||
        (verdict_self(engine) & verdict_voters(engine)) == 0)
        return;
    compare->status.is_disputed = compare->status.is_checked = true;
    verdict_note_difference(engine, finding->slot, part);
    members_report(engine, ENGINE_EVENT_DISPUTE,
                   engine_roster(engine)->members[__builtin_ctz(tally->different)].id,
                   finding->slot);
}

/* agreed: by a majority, in all parts that this node has; 0: no slot is. */
static void verdict_on_peace(struct engine *engine, decree_slot agreed)
{
    struct engine_compare *compare = engine->compare;
    const struct engine_members *members = engine->members;
    uint64_t elections = verdict_awaits_voter(engine, 0) ? CHECK_ELECTIONS : 1;

    compare->is_unbacked = false;
    if (agreed > compare->status.agreed) {
        compare->status.agreed = agreed;
        compare->status.agreements++;
    }
    if (agreed != 0 || engine->now_ns - members->started_ns >= elections * members->election_ns)
        compare->status.is_checked = true;
    if (!compare->status.is_disputed)
        return;
    compare->status.is_disputed = false;
    members_report(engine, ENGINE_EVENT_DISPUTE_ENDS, 0, engine->applied);
}

void compare_judge(struct engine *engine)
{
    struct finding commands, state;

    verdict_adopt_base(engine);
    commands = verdict_examine(engine, SAMPLE_COMMANDS);
    state = verdict_examine(engine, SAMPLE_STATE);
    if (commands.slot != 0 && (commands.tally.winner != 0 || state.tally.winner == 0))
        verdict_on_difference(engine, &commands, SAMPLE_COMMANDS);
    else if (state.slot != 0)
        verdict_on_difference(engine, &state, SAMPLE_STATE);
    else if (engine->compare->checks.digest != NULL && state.agreed < commands.agreed)
        verdict_on_peace(engine, state.agreed);
    else
        verdict_on_peace(engine, commands.agreed);
}
