/* SPDX-License-Identifier: MIT */
/* engine_checkpoint.c -- see engine_checkpoint.h.
 *
 * The state is saved between two turns, when all decisions are applied. So the machine's state, the
 * core's set of performed commands and the rewritten votes belong to the same slot.
 */
#include "engine_checkpoint.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "engine_inside.h"

#define PIECE_BYTES (128u << 10) /* as in the file, so the journal need not copy it */
#define PAUSE_NS UINT64_C(200000)
#define RETRY_NS UINT64_C(1000000000)
#define QUIET_NS UINT64_C(250000000) /* without a command; then no writer is left to disturb */
#define SIZE_NS UINT64_C(100000000)  /* between two questions for the state's size */
#define RECORD_BYTES 64u             /* of a record in the journal, beside its value; at most */
#define REFUSALS_MAX 60u             /* one each second */
#define SMALLER_BYTES (UINT64_C(32) << 20) /* less is not worth a checkpoint */

static void piece_free(struct decree_value *piece)
{
    free(piece);
}

/* It has room for two pieces, so that the machine always finds room for one. */
static bool checkpoint_new_piece(struct engine_checkpoint *checkpoint)
{
    struct decree_value *piece = malloc(sizeof(*piece) + 2 * (size_t)PIECE_BYTES);

    if (piece == NULL)
        return false;
    checkpoint->room = (uint8_t *)(piece + 1);
    checkpoint->piece = piece;
    checkpoint->filled = 0;
    *piece = (struct decree_value){.refs = 1, .data = checkpoint->room, .release = piece_free};
    return true;
}

/* ---- begin ---- */

/* Also after a start, the first answer is about the state that was loaded. */
static bool state_is_smaller(struct engine *engine)
{
    uint64_t bytes;

    if (engine->machine.save_size == NULL || engine->now_ns - engine->sized_ns < SIZE_NS)
        return false;
    engine->sized_ns = engine->now_ns;
    bytes = engine->machine.save_size(engine->machine.context);
    if (engine->journal->ops->note_state_size != NULL)
        engine->journal->ops->note_state_size(
            engine->journal, bytes == 0 ? 0 : bytes + engine_registers_kept_bytes(engine));
    if (engine->saved_bytes == 0)
        engine->saved_bytes = bytes;
    return bytes != 0 && engine->saved_bytes / 2 > bytes + SMALLER_BYTES;
}

/* Under load, checkpoints take at most half of the time. But after a bulk load the rest would only leave
 * a long journal for a restart. */
static bool checkpoint_rests(const struct engine *engine)
{
    return engine->now_ns < engine->rests_until_ns &&
           engine->now_ns - engine->command_ns < QUIET_NS;
}

/* The journal is cut only when all members can catch up by a checkpoint (engine_abilities.h). While the
 * machine has a loaded state and the core has not followed, the two do not belong together. */
static bool checkpoint_is_wanted(struct engine *engine)
{
    struct journal *journal = engine->journal;

    if (engine->machine.save_begin == NULL || journal->ops->wants_checkpoint == NULL ||
        engine->checkpoint.writing || engine->transfer.from != 0 ||
        engine->applied < engine->machine_slot || engine->now_ns < engine->checkpoint.next_ns ||
        checkpoint_rests(engine))
        return false;
    if (abilities_permit_cut(engine) || engine->needs_checkpoint)
        journal->ops->permit_checkpoints(journal);
    return journal->ops->wants_checkpoint(journal,
                                          state_is_smaller(engine) || engine->needs_checkpoint) &&
           !abilities_delay_cut(engine);
}

/* Steps both cores, so that the next take returns the records again that outlive the cut. */
static bool checkpoint_rewrite(struct engine *engine)
{
    struct decree_event event = {.type = DECREE_EVENT_REWRITE};

    return engine_step(engine, &event) == 0 && marks_rewrite(engine) &&
           engine_registers_rewrite(engine);
}

/* A machine may refuse for a while. If it refuses for long, the operator should know why the journal
 * grows. */
static void checkpoint_count_refusal(struct engine *engine)
{
    const struct engine_hooks *hooks = &engine->hooks;

    engine->save_refusals = engine->checkpoint.save == NULL ? engine->save_refusals + 1 : 0;
    if (engine->save_refusals == REFUSALS_MAX && hooks->on_checkpoint_refused != NULL)
        hooks->on_checkpoint_refused(hooks->context);
}

static void checkpoint_begin(struct engine *engine)
{
    struct engine_checkpoint *checkpoint = &engine->checkpoint;
    size_t saved_size = decree_paxos_save_size(engine->paxos);

    assert(LOADER_SUM_BYTES + saved_size <= PIECE_BYTES);
    *checkpoint = (struct engine_checkpoint){.next_ns = engine->now_ns + RETRY_NS};
    if (!checkpoint_new_piece(checkpoint))
        return;
    checkpoint->save = engine->machine.save_begin(engine->machine.context);
    checkpoint_count_refusal(engine);
    if (checkpoint->save == NULL || !checkpoint_rewrite(engine)) {
        engine_checkpoint_abandon(engine);
        return;
    }
    checkpoint->filled = (uint32_t)compare_save(engine, checkpoint->room);
    decree_paxos_save(engine->paxos, checkpoint->room + checkpoint->filled);
    checkpoint->filled += (uint32_t)saved_size;
    checkpoint->first = checkpoint->appends_again = true;
    checkpoint->state = ENGINE_CHECKPOINT_SAVING;
    checkpoint->slot = engine->applied;
    if (engine->machine.save_size != NULL)
        checkpoint->state_bytes = engine->machine.save_size(engine->machine.context);
    checkpoint->first_lsn = engine->lsns.appended + 1;
    checkpoint->next_ns = checkpoint->began_ns = engine->now_ns;
}

/* While registers are rewritten, their new records look like the rewritten ones. */
void engine_checkpoint_count(struct engine *engine, const struct decree_value *value,
                             bool is_of_register)
{
    bool appends_again = engine->checkpoint.appends_again;

    if (appends_again)
        engine->checkpoint.again_bytes += RECORD_BYTES + (value == NULL ? 0 : value->size);
    if (value != NULL && !(appends_again && is_of_register))
        engine->command_ns = engine->now_ns;
}

void engine_checkpoint_appended(struct engine *engine)
{
    if (!engine_registers_is_rewriting(engine))
        engine->checkpoint.appends_again = false;
}

/* ---- the slices ---- */

/* Hands a full piece to the journal; the bytes after it begin the next one. If there is no memory for that
 * one, the piece stays here, and the next turn tries again. */
static void checkpoint_give_piece(struct engine *engine)
{
    struct engine_checkpoint *checkpoint = &engine->checkpoint;
    struct decree_value *piece = checkpoint->piece;
    const uint8_t *more = checkpoint->room + PIECE_BYTES;
    uint32_t more_bytes = checkpoint->filled > PIECE_BYTES ? checkpoint->filled - PIECE_BYTES : 0;

    piece->size = checkpoint->filled - more_bytes;
    if (more_bytes == 0) {
        checkpoint->piece = NULL;
    } else if (checkpoint_new_piece(checkpoint)) {
        memcpy(checkpoint->room, more, more_bytes);
        checkpoint->filled = more_bytes;
    } else {
        return;
    }
    checkpoint->writing = true;
    checkpoint->given_ns = engine->now_ns;
    engine->journal->ops->write_checkpoint(engine->journal, piece, checkpoint->first);
    checkpoint->first = false;
    decree_value_unref(piece);
}

static void checkpoint_save_some(struct engine *engine)
{
    struct engine_checkpoint *checkpoint = &engine->checkpoint;
    const struct decree_machine *machine = &engine->machine;
    size_t size = 0;
    int result;

    if (checkpoint->piece == NULL && !checkpoint_new_piece(checkpoint))
        return;
    if (checkpoint->filled < PIECE_BYTES) {
        result = machine->save_next(machine->context, checkpoint->save,
                                    checkpoint->room + checkpoint->filled,
                                    2 * PIECE_BYTES - checkpoint->filled, &size);
        if (result < 0) {
            engine_checkpoint_abandon(engine);
            return;
        }
        checkpoint->filled += (uint32_t)size;
        assert(checkpoint->filled <= 2 * PIECE_BYTES);
        if (result == 0) {
            machine->save_end(machine->context, checkpoint->save);
            checkpoint->save = NULL;
            checkpoint->state = ENGINE_CHECKPOINT_SAVED;
        }
    }
    if (checkpoint->filled >= PIECE_BYTES && !checkpoint->writing)
        checkpoint_give_piece(engine);
}

/* Everything is saved: writes the last piece, and then waits until the rewritten records are durable. */
static void checkpoint_complete(struct engine *engine)
{
    struct engine_checkpoint *checkpoint = &engine->checkpoint;

    if (checkpoint->needed_lsn == 0 && !engine_registers_is_rewriting(engine) && !engine->stepped)
        checkpoint->needed_lsn = engine->lsns.appended;
    if (checkpoint->writing)
        return;
    if (checkpoint->piece != NULL) {
        checkpoint_give_piece(engine);
        return;
    }
    if (checkpoint->needed_lsn == 0 || engine->persisted < checkpoint->needed_lsn)
        return;
    checkpoint->state = ENGINE_CHECKPOINT_FINISHING;
    checkpoint->writing = true;
    engine->journal->ops->finish_checkpoint(engine->journal, checkpoint->first_lsn,
                                            checkpoint->again_bytes);
}

static bool checkpoint_waits_for_piece(const struct engine_checkpoint *checkpoint)
{
    return checkpoint->writing && checkpoint->piece != NULL && checkpoint->filled >= PIECE_BYTES;
}

uint64_t engine_checkpoint_wake_at(const struct engine *engine)
{
    const struct engine_checkpoint *checkpoint = &engine->checkpoint;

    if (checkpoint->state == ENGINE_CHECKPOINT_SAVING && !checkpoint_waits_for_piece(checkpoint))
        return checkpoint->next_ns;
    if (checkpoint->state == ENGINE_CHECKPOINT_SAVED && !checkpoint->writing &&
        (checkpoint->piece != NULL ||
         (checkpoint->needed_lsn != 0 && engine->persisted >= checkpoint->needed_lsn)))
        return checkpoint->next_ns;
    return UINT64_MAX;
}

bool engine_checkpoint_due(const struct engine *engine)
{
    return engine->now_ns >= engine_checkpoint_wake_at(engine);
}

void engine_checkpoint_turn(struct engine *engine)
{
    struct engine_checkpoint *checkpoint = &engine->checkpoint;

    switch (checkpoint->state) {
    case ENGINE_CHECKPOINT_NONE:
        if (checkpoint_is_wanted(engine))
            checkpoint_begin(engine);
        return;
    case ENGINE_CHECKPOINT_SAVING:
        if (engine->now_ns < checkpoint->next_ns)
            return;
        checkpoint->next_ns = engine->now_ns + PAUSE_NS;
        checkpoint_save_some(engine);
        return;
    case ENGINE_CHECKPOINT_SAVED:
        checkpoint_complete(engine);
        return;
    case ENGINE_CHECKPOINT_FINISHING:
        return;
    }
}

/* ---- the end ---- */

void engine_checkpoint_written(struct engine *engine, uint64_t bytes, int error, const char *what)
{
    struct engine_checkpoint *checkpoint = &engine->checkpoint;
    struct engine_hooks *hooks = &engine->hooks;

    checkpoint->writing = false;
    if (engine->transfer.begun) {
        engine_transfer_written(engine, bytes, error);
        return;
    }
    if (checkpoint->state == ENGINE_CHECKPOINT_NONE)
        return; /* it was abandoned meanwhile */
    if (error != 0) {
        engine_checkpoint_abandon(engine);
        return;
    }
    /* On an idle loop the pause would last until a timer fires, which takes a millisecond. */
    if (checkpoint->state == ENGINE_CHECKPOINT_SAVING && engine->command_ns < checkpoint->given_ns)
        checkpoint->next_ns = engine->now_ns;
    if (checkpoint->state != ENGINE_CHECKPOINT_FINISHING)
        return;
    checkpoint->state = ENGINE_CHECKPOINT_NONE;
    engine->saved_bytes = checkpoint->state_bytes;
    engine->rests_until_ns = engine->now_ns + (engine->now_ns - checkpoint->began_ns);
    engine->counters.checkpoints++;
    engine->has_checkpoint = true;
    engine->needs_checkpoint = false;
    if (hooks->on_checkpoint != NULL)
        hooks->on_checkpoint(hooks->context, checkpoint->slot, bytes,
                             engine->now_ns - checkpoint->began_ns);
    (void)what;
}

void engine_checkpoint_abandon(struct engine *engine)
{
    struct engine_checkpoint *checkpoint = &engine->checkpoint;
    const struct decree_machine *machine = &engine->machine;

    if (checkpoint->save != NULL)
        machine->save_end(machine->context, checkpoint->save);
    decree_value_unref(checkpoint->piece);
    checkpoint->save = NULL;
    checkpoint->piece = NULL;
    checkpoint->state = ENGINE_CHECKPOINT_NONE;
    checkpoint->next_ns = engine->now_ns + RETRY_NS;
}
