/* SPDX-License-Identifier: MIT */
/* base_pieces.c -- see base_pieces.h. */
#include "base_pieces.h"

#include "arithmetic.h"

void base_pieces_forget(struct base_pieces *pieces)
{
    if (pieces->kv == NULL)
        return;
    for (size_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        snapshot_writer_free(pieces->cursors[i].writer);
    memset(pieces->cursors, 0, sizeof(pieces->cursors));
    kv_free(pieces->kv);
    pieces->kv = NULL;
    base_store_release(&pieces->store);
}

static bool load(struct base_pieces *pieces, const uint8_t *sum, char *reason)
{
    int error;

    if (pieces->kv != NULL)
        return memcmp(pieces->sum, sum, SHA256_BYTES) == 0;
    if (!snapshot_base_has_sum(pieces->folder, sum))
        return false;
    memcpy(pieces->sum, sum, SHA256_BYTES);
    error = base_store_init(&pieces->store, pieces->memory_limit, pieces->folder,
                            HOST_STORE_IS_SCRATCH);
    error = error != 0 ? sentence_explain(reason, error)
                       : snapshot_base_load(pieces->folder, &pieces->store.options, NULL,
                                            &pieces->kv, reason);
    if (error != 0)
        base_store_release(&pieces->store);
    return error == 0;
}

/* A cursor generates the snapshot from front to back, and any downloading member may use it.
 * Returns the cursor that is nearest at or before the offset `at`, or else a new one at the start.
 * Returns NULL when out of memory. */
static struct base_cursor *find_cursor(struct base_pieces *pieces, uint64_t at)
{
    struct base_cursor *best = NULL;

    for (struct base_cursor *cursor = pieces->cursors;
         cursor < pieces->cursors + DECREE_MEMBERS_MAX; cursor++)
        if (cursor->writer != NULL && cursor->at <= at && (best == NULL || cursor->at > best->at))
            best = cursor;
    if (best != NULL)
        return best;
    best = &pieces->cursors[pieces->next_cursor++ % DECREE_MEMBERS_MAX];
    snapshot_writer_free(best->writer);
    *best = (struct base_cursor){snapshot_writer_new(pieces->kv), 0};
    while (best->writer != NULL && snapshot_writer_measure(best->writer)) {}
    return best->writer != NULL ? best : NULL;
}

static bool read_whole(struct base_cursor *cursor, uint8_t *data, size_t size)
{
    for (size_t done = 0, part; done < size; done += part) {
        if (!snapshot_writer_read(cursor->writer, data + done, size - done, &part))
            return false;
        cursor->at += part;
    }
    return true;
}

bool base_pieces_read(struct base_pieces *pieces, const uint8_t *sum, uint64_t at, uint8_t *data,
                      size_t *size, char *reason)
{
    struct base_cursor *cursor;
    bool is_sound;

    if (!load(pieces, sum, reason))
        return false;
    cursor = find_cursor(pieces, at);
    is_sound = cursor != NULL;
    if (is_sound && at - cursor->at >= snapshot_writer_left(cursor->writer))
        return false;
    while (is_sound && cursor->at < at)
        is_sound = read_whole(cursor, data, (size_t)min_u64(*size, at - cursor->at));
    if (is_sound) {
        *size = (size_t)min_u64(*size, snapshot_writer_left(cursor->writer));
        is_sound = read_whole(cursor, data, *size);
    }
    if (is_sound)
        return true;
    base_pieces_forget(pieces);
    (void)sentence_fail(reason, DECREE_IO, "it lacks memory, or cannot read a slab file");
    return false;
}
