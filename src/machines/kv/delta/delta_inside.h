/* SPDX-License-Identifier: MIT */
/* delta_inside.h -- what the files of delta.h share.
 *
 *     delta_write.c   delta_load.c       the writer; the loader
 *       delta_sum.c                      the sum of the records that can be read
 */
#ifndef DECREE_KV_DELTA_INSIDE_H
#define DECREE_KV_DELTA_INSIDE_H

#include "delta.h"
#include "kv_inside.h"

#define DELTA_HEAD_BYTES 5u
#define DELTA_CHUNK_BYTES (64u << 10) /* A chunk is complete when it has this size. */

enum delta_kind { DELTA_REST = 1, DELTA_KEPT, DELTA_RECORDS, DELTA_END };

/* A sequence of successive revisions. */
struct delta_run {
    struct revision first;
    uint64_t count;
    bool rises_in_sub;
};

static inline struct revision delta_run_last(const struct delta_run *run)
{
    int64_t more = (int64_t)run->count - 1;

    return run->rises_in_sub ? (struct revision){run->first.main, run->first.sub + more}
                             : (struct revision){run->first.main + more, run->first.sub};
}

/* A walk over the records of a pinned store. */
struct delta_walk {
    uint64_t next, place; /* the positions of the next record and of the present one */
    struct record record; /* the present record, as store_read_head() returns it */
};

/* Moves to the next record. Returns false, without moving, if there is no next record or if it
 * is later than `revision`. */
bool delta_walk_next(struct delta_walk *walk, const struct kv *kv, int64_t revision);

/* ---- delta_sum.c ---- */

struct delta_sum {
    int64_t revision, compacted;
    /* The revision at which the search for obsolete records begins. A record from here on may
     * have replaced an older one that is still in the index. */
    int64_t untrimmed;
    uint64_t end;
    uint32_t slab;
    bool walks;
    struct delta_walk walk;
    uint64_t sum;
};

/* Begins to sum those of the store's present records that would survive a compaction to the
 * revision `compacted`. The store must stay pinned. */
void delta_sum_init(struct delta_sum *sum, const struct kv *kv, int64_t compacted);

/* Adds a slice of the records to the sum. Returns true if there is more to do. */
bool delta_sum_some(struct delta_sum *sum, const struct kv *kv);

#endif
