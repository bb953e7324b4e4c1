/* SPDX-License-Identifier: MIT */
/* engine_replay.c -- connects the engine to replay_check.h. It takes the digests of a machine in
 * memory; the applier takes those of a machine on disk. */
#include "engine_inside.h"

#include <assert.h>

#include "engine_machine.h"
#include "repair.h"

/* A replay reads at most this far ahead of a machine in memory. */
#define READ_AHEAD_SLOTS 4096u
#define READ_AHEAD_BYTES (UINT64_C(8) << 20)

/* Returns true if the machine is in memory, and its digest may be called. Also reports a loaded
 * state to the check. */
static bool engine_prepare_digest(struct engine *engine)
{
    const struct view *view = &engine->view;

    if (engine->applier != NULL || view->machine_slot == UINT64_MAX || view->held_slot != 0 ||
        versions_are_awaited(view))
        return false;
    if (engine->replay.changed < view->machine_slot)
        replay_check_on_change(&engine->replay, view->machine_slot);
    return true;
}

static void engine_take_digest(struct engine *engine)
{
    assert(engine->applier == NULL);
    assert(engine->view.held_slot == 0);
    replay_check_on_digest(&engine->replay, timed_digest_take(&engine->replay.checks));
}

/* Gives the comparison a digest, as far as the budget allows. */
static uint64_t engine_paced_digest(void *context)
{
    struct engine *engine = context;
    const struct replay_check *check = &engine->replay;

    if (!engine_prepare_digest(engine))
        return 0;
    if (replay_check_affords(check, engine->compare.period_ns) &&
        !(engine->compare.is_urgent && check->digested == check->changed && check->digest != 0))
        engine_take_digest(engine);
    return check->digested == check->changed && !check->has_failed ? check->digest : 0;
}

void engine_set_checks(struct engine *engine, const struct engine_checks *checks)
{
    struct engine_checks own = *checks;

    assert(!engine->view.is_busy);
    engine->replay.compare = &engine->compare;
    replay_check_set(&engine->replay, checks);
    if (engine->applier != NULL)
        own = applier_wrap_checks(engine->applier, checks);
    else if (replay_check_is_on(&engine->replay))
        own = (struct engine_checks){
            .context = engine, .kind = checks->kind, .digest = engine_paced_digest};
    compare_set_checks(&engine->compare, &own);
    engine->compare.is_prompt = replay_check_is_on(&engine->replay);
    if (!engine->compare.is_prompt && engine->compare.stage != PROOF_AWAITS_QUORUM)
        compare_end_proof(&engine->compare);
    (void)engine_check_replay(engine);
}

void engine_share_digests(struct engine *engine, uint32_t members)
{
    engine->replay.sharers = members > 0 ? members - 1 : 0;
}

bool engine_check_replay(struct engine *engine)
{
    if (!replay_check_is_on(&engine->replay) || !engine_prepare_digest(engine))
        return true;
    if (replay_check_is_due(&engine->replay))
        engine_take_digest(engine);
    if (!engine->replay.has_failed)
        return true;
    engine->versions.trouble = replay_check_trouble(&engine->replay);
    return engine_check_versions(engine);
}

void engine_check_slot(struct engine *engine)
{
    if (engine->replay.awaited.slot >= engine->view.applied)
        (void)engine_check_replay(engine);
    if (engine->out.count > 0 && engine->view.is_started)
        engine_carry_out(engine);
    if (engine->compare.is_outvoted)
        engine->view.machine_slot = UINT64_MAX; /* the machine gets no further command or read */
}

void engine_restore_note(struct engine *engine, const struct decree_record *record)
{
    if (!replay_check_restore(&engine->replay, record) || !replay_check_is_on(&engine->replay))
        return;
    if (engine->applier == NULL)
        (void)engine_check_replay(engine);
    else if (!replay_check_reads_ahead(&engine->replay))
        applier_drain_to_note(engine->applier);
}

/* The core must deliver a change of the members before it restores the votes of the next configuration. */
bool engine_reads_ahead(struct engine *engine, const struct decree_record *record)
{
    const struct decree_pvalue *pvalue = &record->pvalue;

    if (record->type == DECREE_RECORD_ACCEPT &&
        (pvalue->command.incarnation & DECREE_CONFIGURES) != 0)
        engine->restored_change = max_u64(engine->restored_change, pvalue->slot);
    return record->type == DECREE_RECORD_DECIDE && engine->applier == NULL &&
           replay_check_reads_ahead(&engine->replay) &&
           engine->restored_change <= engine->view.applied &&
           pvalue->slot < engine->view.applied + READ_AHEAD_SLOTS &&
           paxos_ahead_bytes(engine->log.paxos) < READ_AHEAD_BYTES;
}

uint64_t engine_take_unchecked(struct engine *engine)
{
    return replay_check_take_unchecked(&engine->replay);
}

bool engine_awaits_digest(const struct engine *engine)
{
    const struct replay_check *check = &engine->replay;

    return replay_check_is_suspect(check) || replay_check_is_due(check) ||
           (check->has_failed && replay_check_is_at_note(check));
}

/* ---- the proof of a start ---- */

static bool engine_needs_no_proof(const struct engine *engine)
{
    return !engine->config.compares || !engine->view.has_roster || engine->compare.is_proven ||
           engine->view.fate != ENGINE_FATE_NONE || compare_has_no_past(&engine->compare);
}

bool engine_defers_request(struct engine *engine)
{
    if (!replay_check_is_on(&engine->replay) || engine->compare.stage == PROOF_OVER ||
        engine_needs_no_proof(engine))
        return false;
    if (engine->compare.stage == PROOF_AWAITS_QUORUM) {
        engine->compare.stage = PROOF_IS_DUE;
        engine->log.stepped = true;
    }
    return true;
}

/* Files that are still ahead of the log have no digest. The applier refuses them at the first request. */
void engine_on_proof_read(struct engine *engine)
{
    const struct applier *applier = engine->applier;
    decree_slot missed = applier != NULL ? applier->last.slot : engine->replay.changed;

    if (engine->compare.stage != PROOF_READS)
        return;
    engine->replay.asked_ns = engine->view.now_ns;
    if (missed <= engine->replay.confirmed || (applier != NULL && applier->found.slot != 0))
        compare_end_proof(&engine->compare);
    else
        compare_ask(&engine->compare, missed);
    engine_check_slot(engine);
}

/* A machine without a digest cannot wait, because it may need a command to get one. */
static void engine_await_digests(struct engine *engine, bool has_leader)
{
    struct replay_check *check = &engine->replay;
    struct compare *compare = &engine->compare;
    bool is_digested = check->digested >= compare->missed;

    if (!is_digested || !has_leader)
        check->asked_ns = engine->view.now_ns;
    if ((is_digested && check->digest == 0) || check->confirmed >= compare->missed) {
        compare_end_proof(compare);
    } else if (has_leader &&
               !compare_awaits_digest(compare, engine->view.now_ns - check->asked_ns)) {
        compare->is_proven = !compare_is_contradicted(compare);
        compare_end_proof(compare);
    }
}

static void engine_turn_proof(struct engine *engine)
{
    struct decree_event read = {.type = DECREE_EVENT_READ, .u.read = PROOF_READ};
    struct compare *compare = &engine->compare;
    struct decree_status status;

    decree_paxos_status(engine->log.paxos, &status);
    if (engine_needs_no_proof(engine))
        compare_end_proof(compare);
    if (compare->stage == PROOF_AWAITS_QUORUM && (status.leader != 0 || status.quorum_connected))
        compare->stage = PROOF_IS_DUE;
    if (compare->stage == PROOF_IS_DUE && log_core_step(&engine->log, &read) == 0)
        compare->stage = PROOF_READS;
    if (compare->stage == PROOF_ASKS)
        engine_await_digests(engine, status.leader != 0);
}

/* The note of a machine in memory must precede the record that decides a later slot, because a replay
 * applies that slot at once. */
void engine_turn_replay(struct engine *engine)
{
    struct replay_check *check = &engine->replay;
    struct decree_status status;

    if (engine->compare.stage != PROOF_OVER)
        engine_turn_proof(engine);
    if (engine->compare.owes_samples && engine->view.fate == ENGINE_FATE_NONE) {
        compare_send_all(&engine->compare);
        engine_carry_out(engine);
    }
    if (engine->applier == NULL) {
        if (!engine_check_replay(engine) || !replay_check_owes_note(check) ||
            (check->digested != check->changed && !replay_check_wants_digest(check)))
            return;
        decree_paxos_status(engine->log.paxos, &status);
        assert(engine->view.applied <= status.decided);
        if (status.decided != engine->view.applied || !view_is_in_step(&engine->view))
            return;
        if (check->digested != check->changed && engine_prepare_digest(engine))
            engine_take_digest(engine);
    }
    if (replay_check_append(check, engine->log.paxos))
        engine->log.stepped = true;
}
