/* SPDX-License-Identifier: MIT */
/* engine_annex.c -- connects the engine to annex.h, and raises the protocol in force; see engine_annex.h. */
#include "engine_annex.h"

#include <assert.h>
#include <stdio.h>

#include "engine_inside.h"

/* ---- the protocol in force ---- */

decree_node_id engine_old_member(const struct engine *engine)
{
    return peers_find_old(&engine->peers);
}

/* A member refuses nothing before it has heard its peers, because the protocol may be in force at these. A new cluster first
 * waits for its founders (reconfigurer.c). */
int engine_need_protocol(struct engine *engine)
{
    const struct view *view = &engine->view;
    struct decree_status status;
    decree_node_id old;

    if (!view->has_roster || roster_protocol(&view->metadata.roster) >= PROTOCOL_0_7)
        return 0;
    if (engine->reconfigurer.raises_until_ns <= view->now_ns)
        engine->out.wants |= WANT_TURN;
    engine->reconfigurer.raises_until_ns = view->now_ns + view->election_ns;
    decree_paxos_status(engine->log.paxos, &status);
    old = engine_old_member(engine);
    if (old == 0 || status.leader == 0 || peers_are_stale(&engine->peers) ||
        (view->metadata.roster.identity == 0 && !view->is_volatile))
        return DECREE_FULL;
    engine_warn(engine, ENGINE_PEER_IS_OLD, old);
    return DECREE_REFUSED;
}

/* ---- decisions ---- */

void engine_fail_annex(struct engine *engine, int error)
{
    struct machine_trouble *trouble = &engine->versions.trouble;

    if (trouble->kind != 0)
        return;
    *trouble = (struct machine_trouble){
        .kind = MACHINE_FAILS, .error = error, .slot = engine->view.applied};
    (void)snprintf(trouble->text, sizeof(trouble->text), "the wrapper of a command: %s",
                   decree_error_text(error));
    (void)engine_check_versions(engine);
}

uint32_t engine_decided_place(const struct engine *engine)
{
    return engine->decided_place;
}

/* If the result cannot be kept, a repetition gets EXPIRED. */
void engine_keep_answer(struct engine *engine, const struct unwrapped *unwrapped,
                        const void *result)
{
    const struct decree_machine *machine = &engine->machine;

    if (unwrapped->cell.place != 0 && machine->result_size != nullptr)
        (void)answers_keep(&engine->annex.answers, unwrapped->cell.place,
                           unwrapped->wrapper.request, result,
                           result == nullptr ? 0 : machine->result_size(machine->context, result));
}

void engine_answer(struct engine *engine, const struct decree_pvalue *decision,
                   const struct unwrapped *unwrapped)
{
    uint64_t session = unwrapped->wrapper.request.session;
    void *result = &session;
    int error = unwrapped->error;

    assert(!unwrapped->is_applied);
    if (engine->applier != nullptr) {
        applier_on_answer(engine->applier, decision, unwrapped);
        return;
    }
    if (replay_check_serve(&engine->replay) != 0)
        error = DECREE_LOST;
    else if (unwrapped->cell.is_repeated)
        error = answers_find(engine->annex.answers, unwrapped->cell.place,
                             unwrapped->wrapper.request, &result);
    log_core_complete(&engine->log, decision, error, error == 0 ? result : nullptr);
}

/* ---- a second engine ---- */

struct answers *engine_take_answers(struct engine *engine)
{
    struct answers *answers = engine->annex.answers;

    engine->annex.answers = nullptr;
    return answers;
}

void engine_give_answers(struct engine *engine, struct answers *answers)
{
    assert(engine->annex.answers == nullptr);
    engine->annex.answers = answers;
}
