/* SPDX-License-Identifier: MIT */
/* saver.c -- writes a checkpoint in short steps, while the node goes on working; see saver.h. */
#include "saver.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "value.h"

/* The saver pauses for this long between two steps of a checkpoint. */
#define PAUSE_NS UINT64_C(200000)
#define RETRY_NS UINT64_C(1000000000)
/* A record in the journal takes at most this many bytes in addition to its value. */
#define RECORD_BYTES 64u
/* The engine's owner is notified when the machine has refused to save this many times in a row. One
 * attempt is made each second. */
#define REFUSALS_MAX 60u
/* A state that has shrunk by less than this is not worth a checkpoint. */
#define SMALLER_BYTES (UINT64_C(32) << 20)

/* Allocates the buffer for the next piece of the checkpoint. It has 2 * PIECE_BYTES, so that the
 * machine has room for PIECE_BYTES more even when the piece is almost full. */
static bool saving_new_piece(struct saving *saving)
{
    struct decree_value *piece = value_new(2 * (size_t)PIECE_BYTES);

    if (piece == NULL)
        return false;
    saving->buffer = value_buffer(piece);
    saving->piece = piece;
    saving->filled = 0;
    return true;
}

/* ---- begin ---- */

/* After a start, saved_bytes is unknown, so the first measurement sets it. The state is then still
 * about as large as the checkpoint that was loaded. */
bool saver_measure(struct saver *saver, uint64_t *ret_bytes)
{
    uint64_t bytes = saver->machine->save_size(saver->machine->context);

    saver->sized_ns = saver->view->now_ns;
    if (saver->saved_bytes == 0)
        saver->saved_bytes = bytes;
    *ret_bytes = bytes;
    return bytes != 0 && saver->saved_bytes / 2 > bytes + SMALLER_BYTES;
}

/* A machine may refuse to save for a while. If it keeps refusing, that is reported, so that the
 * operator knows why the journal grows. */
bool saver_begin(struct saver *saver, bool is_local)
{
    struct saving *saving = &saver->saving;

    assert(saving->state == SAVER_NONE);
    assert(saving->save == NULL && saving->piece == NULL);
    assert(!saver->view->is_writing);
    *saving = (struct saving){.is_local = is_local, .next_ns = saver->view->now_ns + RETRY_NS};
    if (!saving_new_piece(saving))
        return false;
    saving->save = is_local ? saver->exchange->local_begin(saver->exchange->context)
                            : saver->machine->save_begin(saver->machine->context);
    saver->refusals = saving->save == NULL ? saver->refusals + 1 : 0;
    if (saver->refusals == REFUSALS_MAX)
        effects_add(saver->out, (struct effect){.type = EFFECT_SAVE_REFUSED});
    if (saving->save == NULL)
        saver_abandon(saver);
    return saving->save != NULL;
}

/* Copies as much of the head as the piece has room for. */
static void saving_copy_head(struct saving *saving)
{
    uint32_t size = (uint32_t)min_u64(saving->head->size - saving->head_at,
                                      PIECE_BYTES - saving->filled);

    memcpy(saving->buffer + saving->filled, saving->head->data + saving->head_at, size);
    saving->filled += size;
    saving->head_at += size;
    if (saving->head_at < saving->head->size)
        return;
    decree_value_unref(saving->head);
    saving->head = NULL;
}

static void saver_start(struct saver *saver, struct decree_value *head, decree_slot slot)
{
    struct saving *saving = &saver->saving;

    assert(saving->state == SAVER_NONE);
    if (head == NULL) {
        saver_abandon(saver);
        return;
    }
    saving->head = head;
    saving_copy_head(saving);
    saving->first = true;
    saving->state = SAVER_SAVING;
    saving->slot = slot;
    if (saver->machine->save_size != NULL)
        saving->state_bytes = saver->machine->save_size(saver->machine->context);
    saving->next_ns = saving->began_ns = saver->view->now_ns;
    saver->may_be_local = saver->may_be_local || saving->is_local;
}

void saver_write_head(struct saver *saver, struct head_parts parts, decree_lsn first_lsn)
{
    struct saving *saving = &saver->saving;
    decree_slot slot = saver->view->applied;

    parts.machine_slot = saving->is_local ? &slot : NULL;
    parts.version = saver->view->version;
    saver_start(saver, loader_make_head(&parts), slot);
    saving->asked = saver->asked;
    saving->appends_again = true;
    saving->first_lsn = first_lsn;
}

void saver_copy_head(struct saver *saver, const struct loader *loader, struct head_parts parts)
{
    assert(saver->saving.is_local && saver->view->applied <= loader->slot);
    parts.version = saver->view->version;
    saver_start(saver, loader_copy_head(loader, saver->view->machine_slot, parts), loader->slot);
}

/* command_ns should be the time of the last new command. During a checkpoint the side core appends
 * its old records again, and these look like new records. So its records do not
 * update command_ns during that phase. */
void saver_count(struct saver *saver, const struct decree_value *value, bool is_of_side)
{
    bool appends_again = saver->saving.appends_again;

    if (appends_again)
        saver->saving.again_bytes += RECORD_BYTES + (value == NULL ? 0 : value->size);
    if (value != NULL && !(appends_again && is_of_side))
        saver->command_ns = saver->view->now_ns;
}

/* ---- the steps of a checkpoint ---- */

/* Hands a full piece to the journal. Bytes beyond PIECE_BYTES are copied to a new piece. If
 * there is no memory for the new piece, this does nothing, and the next turn tries again. */
static void saver_give_piece(struct saver *saver)
{
    struct saving *saving = &saver->saving;
    struct decree_value *piece = saving->piece;
    const uint8_t *more = saving->buffer + PIECE_BYTES;
    uint32_t more_bytes = saving->filled > PIECE_BYTES ? saving->filled - PIECE_BYTES : 0;

    assert(!saver->view->is_writing);
    assert(saving->filled >= PIECE_BYTES || saving->state == SAVER_SAVED);
    piece->size = saving->filled - more_bytes;
    if (more_bytes == 0) {
        saving->piece = NULL;
    } else if (saving_new_piece(saving)) {
        memcpy(saving->buffer, more, more_bytes);
        saving->filled = more_bytes;
    } else {
        return;
    }
    saving->given_ns = saver->view->now_ns;
    effects_add(saver->out, (struct effect){EFFECT_WRITE, {.write = {piece, saving->first}}});
    saving->first = false;
}

static void saver_save_some(struct saver *saver)
{
    struct saving *saving = &saver->saving;
    const struct decree_machine *machine = saver->machine;
    size_t size = 0;
    int result;

    assert(saving->state == SAVER_SAVING);
    if (saving->piece == NULL && !saving_new_piece(saving))
        return;
    if (saving->filled < PIECE_BYTES && saving->head != NULL)
        saving_copy_head(saving);
    if (saving->filled < PIECE_BYTES) {
        result = machine->save_next(machine->context, saving->save, saving->buffer + saving->filled,
                                    2 * PIECE_BYTES - saving->filled, &size);
        if (result < 0) {
            saver_abandon(saver);
            return;
        }
        saving->filled += (uint32_t)size;
        saver->slices += size > 0;
        assert(saving->filled <= 2 * PIECE_BYTES);
        if (result == 0) {
            machine->save_end(machine->context, saving->save);
            saving->save = NULL;
            saving->state = SAVER_SAVED;
        }
    }
    if (saving->filled >= PIECE_BYTES && !saver->view->is_writing)
        saver_give_piece(saver);
}

/* Writes the last piece of the checkpoint. The checkpoint then waits until the old records that the
 * journal still needs, which were appended again, are durable. Call it when the machine has saved
 * everything. */
static void saver_complete(struct saver *saver, decree_lsn rewritten)
{
    struct saving *saving = &saver->saving;

    assert(saving->state == SAVER_SAVED);
    assert(saving->save == NULL);
    if (saving->needed_lsn == 0)
        saving->needed_lsn = rewritten;
    if (saver->view->is_writing)
        return;
    if (saving->piece != NULL) {
        saver_give_piece(saver);
    } else if (saving->needed_lsn != 0 && saver->view->persisted >= saving->needed_lsn) {
        assert(!saving->first);
        assert(saving->first_lsn <= saving->needed_lsn + 1);
        saving->state = SAVER_FINISHING;
        effects_add(
            saver->out,
            (struct effect){EFFECT_FINISH, {.finish = {saving->first_lsn, saving->again_bytes}}});
    }
}

uint64_t saver_wake_at(const struct saver *saver)
{
    const struct saving *saving = &saver->saving;
    bool is_writing = saver->view->is_writing, has_piece = saving->piece != NULL;

    if (saving->state == SAVER_SAVING &&
        !(is_writing && has_piece && saving->filled >= PIECE_BYTES))
        return saving->next_ns;
    if (saving->state == SAVER_SAVED && !is_writing &&
        (has_piece || (saving->needed_lsn != 0 && saver->view->persisted >= saving->needed_lsn)))
        return saving->next_ns;
    return UINT64_MAX;
}

void saver_turn(struct saver *saver, decree_lsn rewritten)
{
    struct saving *saving = &saver->saving;

    if (saving->state == SAVER_SAVED) {
        saver_complete(saver, rewritten);
    } else if (saving->state == SAVER_SAVING && saver->view->now_ns >= saving->next_ns) {
        saving->next_ns = saver->view->now_ns + PAUSE_NS;
        saver_save_some(saver);
    }
}

/* ---- the end ---- */

bool saver_on_written(struct saver *saver, int error)
{
    struct saving *saving = &saver->saving;
    uint64_t now_ns = saver->view->now_ns;

    if (error != 0 && saving->state != SAVER_NONE)
        saver_abandon(saver);
    /* If no command has come since the last piece, skip the pause. On an idle loop the pause
     * would last until a timer fires, which takes a millisecond. */
    if (saving->state == SAVER_SAVING && saver->command_ns < saving->given_ns)
        saving->next_ns = now_ns;
    if (saving->state != SAVER_FINISHING)
        return false;
    assert(saving->save == NULL && saving->piece == NULL);
    assert(saving->asked <= saver->asked);
    saving->state = SAVER_NONE;
    saver->saved_bytes = saving->state_bytes;
    saver->saved_slot = saving->slot;
    saver->rests_until_ns = now_ns + (now_ns - saving->began_ns);
    saver->has_checkpoint = true;
    saver->may_be_local = saving->is_local;
    saver->is_needed = false;
    if (saving->asked > saver->answered) {
        saver->answered = saving->asked;
        /* Ask for another turn, because the engine's owner checks only after a turn whether the
         * checkpoint is done. */
        saver->out->wants |= WANT_TURN;
    }
    return true;
}

void saver_abandon(struct saver *saver)
{
    struct saving *saving = &saver->saving;
    const struct decree_machine *machine = saver->machine;

    if (saving->save != NULL)
        machine->save_end(machine->context, saving->save);
    saver->abandoned++;
    decree_value_unref(saving->piece);
    decree_value_unref(saving->head);
    saving->save = NULL;
    saving->piece = saving->head = NULL;
    saving->state = SAVER_NONE;
    saving->next_ns = saver->view->now_ns + RETRY_NS;
}
