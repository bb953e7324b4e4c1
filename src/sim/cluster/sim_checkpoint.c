/* SPDX-License-Identifier: MIT */
/* sim_checkpoint.c -- see sim_checkpoint.h. */
#include "sim_checkpoint.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "random_range.h"
#include "sim_journal.h"

static struct sim_journal *journal_of(struct journal *port)
{
    return (struct sim_journal *)port;
}

/* The whole file is synced and read back before it gets its name. */
#define FINISH_SYNCS 10u
#define HOLD_NS SIM_SECOND

/* Does it when the disk has had the time for so many syncs. */
static void do_later(struct sim_journal *journal, unsigned syncs, world_action *action,
                     void *memory)
{
    uint64_t mean_ns = syncs * journal->options->sync_time;

    world_at(journal->world,
             journal->world->now_ns + random_between(&journal->prng, 0, 2 * mean_ns), action,
             journal, journal->life, memory);
}

void sim_checkpoint_permit(struct journal *port)
{
    struct store_error error = {.code = 0};

    if (disk_journal_permit_checkpoints(journal_of(port)->journal, &error) != 0)
        sim_journal_note_error(journal_of(port), &error);
}

bool sim_checkpoint_wanted(struct journal *port, bool is_smaller)
{
    const struct sim_journal *journal = journal_of(port);

    return journal->checkpoint_bytes != 0 && disk_journal_permits_checkpoints(journal->journal) &&
           (is_smaller || disk_journal_grown_bytes(journal->journal) > journal->checkpoint_bytes);
}

/* ---- writing ---- */

static void report(struct sim_journal *journal, uint64_t bytes, int error,
                   const struct store_error *what)
{
    if (error != 0)
        checkpoint_writer_abandon(&journal->checkpoint.writer);
    sim_journal_note_error(journal, what);
    journal->sink->checkpointed(journal->sink->context, bytes, error, what->text);
    journal->owner.notify(journal->owner.context);
}

static void on_write(void *context, uint64_t life, void *memory)
{
    struct sim_journal *journal = context;
    struct sim_checkpoint *checkpoint = &journal->checkpoint;
    struct store_error error = {.code = 0};
    struct checkpoint_place place;
    int result = 0;

    (void)memory;
    if (life != journal->life)
        return;
    if (journal->frozen) {
        do_later(journal, 1, on_write, NULL);
        return;
    }
    if (checkpoint->first) {
        checkpoint_writer_abandon(&checkpoint->writer);
        disk_journal_checkpoint_place(journal->journal, &place);
        result = checkpoint_writer_open(&checkpoint->writer, &place, &error);
    }
    if (result == 0 && checkpoint->writer.is_open)
        result = checkpoint_writer_add(&checkpoint->writer, checkpoint->piece->data,
                                       checkpoint->piece->size, &error);
    else if (result == 0)
        result = DECREE_CLOSED;
    decree_value_unref(checkpoint->piece);
    checkpoint->piece = NULL;
    report(journal, 0, result, &error);
}

void sim_checkpoint_write(struct journal *port, struct decree_value *piece, bool first)
{
    struct sim_journal *journal = journal_of(port);

    assert(journal->checkpoint.piece == NULL);
    journal->checkpoint.piece = decree_value_ref(piece);
    journal->checkpoint.first = first;
    do_later(journal, 1, on_write, NULL);
}

static void on_finish(void *context, uint64_t life, void *memory)
{
    struct sim_journal *journal = context;
    struct sim_checkpoint *checkpoint = &journal->checkpoint;
    struct store_error error = {.code = 0};
    struct checkpoint_header header = {.bytes = 0};
    int result;

    (void)memory;
    if (life != journal->life)
        return;
    if (journal->frozen) {
        do_later(journal, FINISH_SYNCS, on_finish, NULL);
        return;
    }
    result = checkpoint->writer.is_open
                 ? checkpoint_writer_finish(&checkpoint->writer, checkpoint->first_lsn, &header,
                                            &error)
                 : DECREE_CLOSED;
    disk_journal_appended_again(journal->journal, checkpoint->again_bytes);
    for (decree_lsn lsn = header.first_lsn;
         result == 0 && disk_journal_cut(journal->journal, lsn, journal->tail_bytes) > 0; lsn = 0)
        continue;
    report(journal, header.bytes, result, &error);
}

void sim_checkpoint_finish(struct journal *port, decree_lsn first_lsn, uint64_t again_bytes)
{
    struct sim_journal *journal = journal_of(port);

    journal->checkpoint.first_lsn = first_lsn != 0 ? first_lsn
                                                   : disk_journal_needed_lsn(journal->journal);
    journal->checkpoint.again_bytes = again_bytes;
    do_later(journal, FINISH_SYNCS, on_finish, NULL);
}

/* ---- reading for peers ---- */

struct read_order {
    decree_node_id to;
    uint64_t digest, offset;
};

/* As in journal_sender.c, but a checkpoint is held for a shorter time: runs are short. */
static bool open_sending(struct sim_journal *journal, const struct read_order *order)
{
    const struct sim_checkpoint *checkpoint = &journal->checkpoint;
    bool anew = order->digest == 0 && order->to == checkpoint->sending_to;
    bool held = journal->world->now_ns - checkpoint->sent_at_ns < HOLD_NS;
    struct checkpoint_reader *reader = &journal->checkpoint.sending;
    struct checkpoint_place place;
    struct store_error ignored;
    uint64_t number;

    if (reader->is_open && held && !anew)
        return true;
    checkpoint_reader_close(reader);
    journal->checkpoint.sending_to = order->to;
    disk_journal_checkpoint_place(journal->journal, &place);
    return checkpoint_find(place.fs, place.directory, &number, &ignored) == 0 && number != 0 &&
           checkpoint_reader_open(reader, &place, number, &ignored) == 0;
}

static void on_read(void *context, uint64_t life, void *memory)
{
    struct sim_journal *journal = context;
    struct checkpoint_reader *reader = &journal->checkpoint.sending;
    const struct read_order *order = memory;
    struct store_error ignored;
    struct journal_piece piece;
    const uint8_t *data;
    size_t size;

    if (life != journal->life || journal->frozen || !open_sending(journal, order))
        return;
    piece = (struct journal_piece){.digest = reader->header.digest, .bytes = reader->header.bytes};
    if (order->to == journal->checkpoint.sending_to || order->digest == piece.digest)
        journal->checkpoint.sent_at_ns = journal->world->now_ns;
    if (order->digest == piece.digest) {
        journal->checkpoint.sending_to = order->to;
        piece.offset = order->offset / CHECKPOINT_PIECE_BYTES * CHECKPOINT_PIECE_BYTES;
    }
    if (checkpoint_reader_piece(reader, piece.offset / CHECKPOINT_PIECE_BYTES, &data, &size,
                                &ignored) != 0 ||
        size == 0)
        return;
    piece.value = decree_value_copy(data, (uint32_t)size);
    assert(piece.value != NULL);
    journal->sink->checkpoint_read(journal->sink->context, order->to, &piece);
    decree_value_unref(piece.value);
}

/* The journal's thread reads one piece after the other. */
void sim_checkpoint_read(struct journal *port, decree_node_id to, uint64_t digest, uint64_t offset)
{
    struct sim_journal *journal = journal_of(port);
    struct read_order *order = malloc(sizeof(*order));
    uint64_t at_ns = journal->world->now_ns +
                     random_between(&journal->prng, 0, 2 * journal->options->sync_time);

    assert(order != NULL);
    *order = (struct read_order){to, digest, offset};
    if (at_ns <= journal->checkpoint.read_at_ns)
        at_ns = journal->checkpoint.read_at_ns + 1;
    journal->checkpoint.read_at_ns = at_ns;
    world_at(journal->world, at_ns, on_read, journal, journal->life, order);
}

void sim_checkpoint_kill(struct sim_checkpoint *checkpoint)
{
    checkpoint_writer_abandon(&checkpoint->writer);
    checkpoint_reader_close(&checkpoint->sending);
    decree_value_unref(checkpoint->piece);
    checkpoint->piece = NULL;
}
