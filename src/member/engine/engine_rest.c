/* SPDX-License-Identifier: MIT */
/* engine_rest.c -- finds idle engines, pauses them and frees their memory; see engine_rest.h. */
#include "engine_rest.h"

#include <string.h>

#include "arithmetic.h"
#include "engine_inside.h"
#include "rest.h"

uint64_t engine_activity(const struct engine *engine)
{
    return engine->view.applied + engine->log.proposals_made + engine->log.reads_made +
           engine->counters.received[DECREE_READ] + engine->counters.side_requests +
           engine->lsns.side_appended;
}

static bool applier_is_idle(const struct applier *applier)
{
    return applier == NULL || (!applier->is_running && applier->count == 0 &&
                               applier->stream.state == STREAM_NONE && applier_is_whole(applier));
}

/* Returns true if the owner waits for something, or if a switch of the version, a note, a proof or a
 * checkpoint is pending. Each switch asks for a checkpoint, even in an engine that may not write one. Such
 * a request is ignored here, or the engine would never be idle. */
static bool engine_has_orders(const struct engine *engine)
{
    return engine->is_awaited || engine->export != nullptr ||
           replay_check_owes_note(&engine->replay) ||
           (engine->compare.stage != PROOF_AWAITS_QUORUM && engine->compare.stage != PROOF_OVER) ||
           engine->view.metadata.roster.next_version != 0 ||
           (engine->saver.answered < engine->saver.asked && engine->can_save &&
            abilities_permit_cut(&engine->abilities));
}

bool engine_is_idle(const struct engine *engine)
{
    return !engine_has_orders(engine) && applier_is_idle(engine->applier) &&
           engine_open_count(engine) == 0 && engine->reconfigurer.requests == NULL &&
           engine->view.persisted == engine->lsns.appended && !engine->view.is_writing &&
           engine->saver.saving.state == SAVER_NONE && !engine->saver.is_needed &&
           engine->receiver.incoming.state == RECEIVER_NONE && engine->sender.count == 0 &&
           engine->view.held_slot == 0 && engine->out.wants == 0 &&
           engine->rollback_check.wake_ns == UINT64_MAX &&
           engine_wake_at(engine) > engine->view.now_ns;
}

bool engine_hears(const struct engine *engine, decree_node_id id)
{
    const struct peer *peer = peers_find(&engine->peers, id);

    return peer != NULL && peer->heard_ns != 0 &&
           engine->view.now_ns - peer->heard_ns < engine->view.election_ns;
}

static bool engine_is_level_with(const struct engine *engine, const struct peer *peer)
{
    struct engine_progress progress = engine_progress(engine, peer->id);

    return progress.caught_up && progress.applied == engine->view.applied &&
           progress.side.behind == 0 && !peer->needs_answer &&
           peer->greeting.applied_epoch == engine->view.applied_epoch;
}

/* A cluster of several members must not be paused before it has decided its first roster (list of
 * members). If founders are absent, that roster is proposed after a timeout (reconfigurer.c), so
 * the clock must keep running. */
bool engine_is_calm(const struct engine *engine)
{
    const struct roster *roster = &engine->view.metadata.roster;

    if (!engine_is_idle(engine) || !paxos_is_calm(engine->log.paxos) ||
        !view_takes_part(&engine->view) || (roster->flags & ROSTER_MOVING) != 0 ||
        (roster->identity == 0 && roster->count > 1) ||
        engine->view.applied_epoch != roster->epoch ||
        side_core_wake_at(engine->side) != UINT64_MAX ||
        side_core_progress(engine->side, engine->view.self).behind != 0 ||
        compare_is_contradicted(&engine->compare))
        return false;
    for (uint32_t i = 0; i < engine->peers.count; i++) {
        const struct peer *peer = &engine->peers.all[i];

        if (!peer->is_member ||
            (engine_hears(engine, peer->id) && !engine_is_level_with(engine, peer)))
            return false;
    }
    return true;
}

bool engine_is_untouched(const struct engine *engine)
{
    struct decree_status status;

    engine_status(engine, &status);
    for (uint32_t i = 0; i < engine->peers.count; i++)
        if (engine->peers.all[i].folder != 0 || engine->peers.all[i].greeting.position.run != 0)
            return false;
    return status.accepted <= engine->config.base_slot && status.promised.round == 0 &&
           engine->view.metadata.roster.epoch == 0 &&
           engine->view.metadata.repair_incarnation == 0 &&
           engine->rollback_check.history.count == 0 &&
           engine->lsns.side_appended <= status.incarnation;
}

void engine_pause(struct engine *engine, uint64_t duration_ns)
{
    engine->paused_ns += duration_ns;
}

uint64_t engine_own_ns(const struct engine *engine)
{
    return engine->view.now_ns;
}

uint64_t engine_behind_ns(const struct engine *engine, uint64_t now_ns)
{
    return now_ns - engine->paused_ns - engine->view.now_ns;
}

uint64_t engine_due_at(const struct engine *engine)
{
    uint64_t wake_ns = engine_wake_at(engine);

    if (wake_ns <= engine->view.now_ns)
        return 0;
    return saturated_sum(wake_ns, engine->paused_ns);
}

void engine_rest(struct engine *engine)
{
    assert(!engine->view.is_busy);
    log_core_rest(&engine->log);
    (void)side_core_tell(engine->side, SIDE_REST);
}

bool engine_rise(struct engine *engine)
{
    return paxos_rise(engine->log.paxos) && side_core_tell(engine->side, SIDE_RISE);
}

void engine_trim(struct engine *engine)
{
    paxos_trim(engine->log.paxos);
    memset(&engine->scratch, 0,
           offsetof(struct roster, members) +
               engine->view.metadata.roster.count * sizeof(struct roster_member));
    pages_trim(engine->log.pages, engine, sizeof(*engine));
}

void engine_note_last_state(struct engine *engine)
{
    struct applier *applier = engine->applier;

    if (!replay_check_owes_note(&engine->replay) || !engine_rise(engine))
        return;
    engine->replay.is_closing = engine->log.stepped = true;
    if (applier != NULL)
        applier_leave_runner(applier);
    (void)engine_turn(engine);
}
