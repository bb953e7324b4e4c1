/* SPDX-License-Identifier: MIT */
/* segment_table.h -- the segments of the journal that hold records: where each begins, and its size. */
#ifndef DECREE_JOURNAL_SEGMENT_TABLE_H
#define DECREE_JOURNAL_SEGMENT_TABLE_H

#include <decree/paxos.h>

struct segment_entry {
    decree_lsn first_lsn; /* the lsn of the segment's first record, even if not written yet */
    uint64_t bytes;       /* the file's size, without the table at the end of a reused one */
    bool is_reused;
};

struct segment_table { /* a zeroed struct is an empty table */
    uint64_t first;    /* number of the first segment; the others follow it */
    struct segment_entry *entries;
    uint32_t count, capacity;
};

void segment_table_release(struct segment_table *table);

/* Grows the table, so that it can hold the segments up to `number`. Returns false if memory runs
 * out. */
bool segment_table_reserve(struct segment_table *table, uint64_t number);

/* Adds a segment at the end of the table. Room must have been reserved. If `number` skips some
 * segments, the skipped segments are added as empty. A segment is skipped when a large record does
 * not fit into it. */
void segment_table_add(struct segment_table *table, uint64_t number, decree_lsn first_lsn,
                       uint64_t file_bytes);

/* Takes out the first segment. */
void segment_table_drop_first(struct segment_table *table);

/* Returns the number of segments, from the first on, that have only records before lsn. */
uint32_t segment_table_before(const struct segment_table *table, decree_lsn lsn);

/* Returns the size of the first count segments. */
uint64_t segment_table_bytes(const struct segment_table *table, uint32_t count);

#endif
