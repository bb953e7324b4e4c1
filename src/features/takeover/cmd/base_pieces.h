/* SPDX-License-Identifier: MIT */
/* base_pieces.h -- sends this member's base to other members during a takeover, as pieces of a
 * snapshot. The BASE is the store, converted from etcd's database, with which the new cluster
 * begins.
 *
 * On disk the base consists of slab files, so the snapshot is made on demand. The first request
 * loads the store, and each member that reads gets its own snapshot_writer. A store always
 * yields the same bytes. So if a member resumes a download, a new snapshot_writer can skip ahead
 * to that offset.
 */
#ifndef DECREE_CMD_BASE_PIECES_H
#define DECREE_CMD_BASE_PIECES_H

#include "base_store.h"
#include "snapshot_file.h"

struct base_cursor {
    struct snapshot_writer *writer; /* NULL if this cursor is unused */
    uint64_t at;
};

/* The caller sets `folder` and memory_limit, which are borrowed, and zeroes the rest. */
struct base_pieces {
    const char *folder;
    const struct memory_limit *memory_limit;
    struct base_store store;
    struct kv *kv; /* NULL: no base is loaded */
    uint8_t sum[SHA256_BYTES];
    struct base_cursor cursors[DECREE_MEMBERS_MAX];
    size_t next_cursor; /* the index of the cursor that the next new reader gets */
};

/* Reads *size bytes at the offset `at` of the base's snapshot, or fewer at its end, and sets *size
 * to their number. `sum` is the SHA-256 that the base must have. Returns false if it can read none.
 * It then writes `reason`, a buffer of SENTENCE_BYTES, unless the folder simply has no such base or
 * offset. */
bool base_pieces_read(struct base_pieces *pieces, const uint8_t *sum, uint64_t at, uint8_t *data,
                      size_t *size, char *reason);

/* Frees the store. The next read loads it again. */
void base_pieces_forget(struct base_pieces *pieces);

#endif
