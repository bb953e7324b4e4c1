/* SPDX-License-Identifier: MIT */
/* store.h -- all changes that compaction has not removed, as records in the order of their
 * revisions, in slabs of memory.
 *
 * Records are only ever added at the end. A record that is not needed any more is first counted as
 * waste, in place; a slab with much waste is copied without it, under its old number. Only then do
 * positions and borrowed bytes change, and only those of this slab. The order of positions is the
 * order of revisions, so comparing slab numbers mostly answers whether revision R made a record,
 * without reading it. A full slab may move to a file (slab_file_port.h): its positions stay valid,
 * bytes borrowed from it do not.
 *
 *   position   bits 32..60 number of the slab, bits 0..31 offset of the record in it
 */
#ifndef DECREE_KV_STORE_H
#define DECREE_KV_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "allocator.h"
#include "kv_record.h"
#include "slab_file_port.h"

#define STORE_POSITION_BITS 61u

#define STORE_SLAB_BYTES_MAX (UINT32_C(1) << 20) /* unless its only record is larger */
#define STORE_SLAB_RECORDS_MAX 16384u            /* a slab with so many is full */

struct slab {
    uint8_t *bytes;      /* NULL: nothing is left in it */
    uint32_t size, used; /* equal if in_file */
    uint32_t record_count;
    uint32_t waste; /* bytes of used, of records that nobody needs any more */
    size_t wasted_count, wasted_capacity;
    uint32_t *wasted;        /* offsets of these records, in any order */
    int64_t first_revision;  /* main, of its first record */
    uint64_t sum, waste_sum; /* of all records, and of the first of the wasted; see slab_sums.h */
    size_t wasted_summed;
    bool in_file; /* bytes are a mapped file, read-only */
};

#define STORE_MARKS 64u

struct store_mark { /* where a record of this revision begins */
    uint32_t offset;
    int64_t revision;
};

struct store {
    struct allocator *allocator;
    struct slab *slabs;
    uint32_t slab_count, slab_capacity;
    uint64_t record_count, record_bytes; /* without the waste */
    struct kv_slab_file_port files;
    uint64_t memory_bytes, file_bytes; /* of slabs */
    uint32_t next_to_write; /* slabs before this one are in files, or had no reason or room to be */
    uint32_t slab_writing;  /* while writing: the slab that is being written to a file */
    bool writing;
    struct store_mark marks[STORE_MARKS]; /* in the newest slab, to find what is new quickly */
    uint32_t mark_count;
    uint32_t gap_end; /* slabs before this one get no records by store_append() */
};

/* What was there at a revision: everything in slabs before this one, and part of this one. Or, if
 * end is not 0, everything before this position. */
struct horizon {
    int64_t revision;
    uint32_t slab;
    uint64_t end;
};

/* files may be NULL and is copied. */
void store_init(struct store *store, struct allocator *allocator,
                const struct kv_slab_file_port *files);
void store_release(struct store *store);

/* Frees the newest slabs, so many at most. Returns true if there are more. Nothing else may follow
 * but store_release(). */
bool store_release_some(struct store *store, uint32_t slabs_max);

/* Copies the record to the end; its revision is above all others. Returns its position. */
uint64_t store_append(struct store *store, const struct record *record);

/* The position after the last record; all that are added later are there or behind it. */
uint64_t store_end(const struct store *store);

/* The next record begins a slab. */
void store_seal(struct store *store);

/* Frees the slabs from this one on, which have no waste. */
void store_truncate(struct store *store, uint32_t first_slab);

/* ---- gaps: slabs that get their records later, see store_gap.c ---- */

#define STORE_GAP_SLAB_BYTES_MAX (UINT64_C(0xe0) << 24) /* offsets have 32 bits */

/* Adds empty slabs for records of this revision. They get their numbers now, so later records come
 * after them. Returns the first number. */
uint32_t store_add_gap(struct store *store, uint32_t slab_count, int64_t revision);

/* Copies the record to the end of a slab of a gap. Returns its position. */
uint64_t store_fill_gap(struct store *store, uint32_t number, const struct record *record);

/* The slab has all its records. */
void store_close_gap(struct store *store, uint32_t number);

/* For store_gap.c. */
struct slab *store_push_slab(struct store *store, const struct slab *slab);

/* The record at a position that store_append() gave. Bytes are borrowed from the store. */
void store_read(const struct store *store, uint64_t position, struct record *ret_record);

/* Its key only, which is quicker. */
struct kv_bytes store_key(const struct store *store, uint64_t position);

/* Asks the processor for the beginning of a record that will be read soon. */
void store_prefetch(const struct store *store, uint64_t position);

struct horizon store_horizon(const struct store *store, int64_t revision);

/* Was the record there at the horizon? */
bool store_visible(const struct store *store, const struct horizon *horizon, uint64_t position);

/* The position of the first record whose main revision is at least this one, or that of the end. */
uint64_t store_seek(const struct store *store, int64_t revision);

/* The record is not needed any more. */
void store_waste(struct store *store, uint64_t position);

/* What is left of a slab that is being copied; see store_rewrite_begin(). */
struct rewrite {
    uint32_t number;
    struct slab slab;
};

/* Takes over the file that is ready, and has the next full slab written. While the slabs in memory exceed
 * the bound of the port, it waits and goes on. A slab of which compaction left little stays in memory,
 * because the number of mapped files is limited. Call it between commands: bytes borrowed before are
 * invalid. */
void store_move_slab(struct store *store);

/* Slabs whose files could not be written become due again. */
void store_retry_files(struct store *store);

/* Is so much of the slab waste, and nothing to be added to it, that a copy without it is worth its
 * while? */
bool store_is_wasteful(const struct store *store, uint32_t number);

/* Begins a copy of the slab; until the end of it, the old one is what is read. */
struct rewrite store_rewrite_begin(struct store *store, uint32_t number);

/* Copies a record, in the order of positions; returns the position that it will have. */
uint64_t store_rewrite_copy(const struct store *store, struct rewrite *rewrite, uint64_t position);

/* The copy takes the slab's place. */
void store_rewrite_end(struct store *store, struct rewrite *rewrite);

/* The first revision from first to last that has a slab for itself; 0: none has. */
int64_t store_next_large(const struct store *store, int64_t first, int64_t last);

/* The record at *position, which then moves on to the next; false at the end. ret_raw, if not
 * NULL, receives the record's own bytes. */
bool store_next(const struct store *store, uint64_t *position, struct record *ret_record,
                struct kv_bytes *ret_raw);

/* Loading: adds a slab for so many bytes, and returns its bytes, for the caller to fill with
 * records that are newer than all others. */
uint8_t *store_load_begin(struct store *store, uint32_t size);

/* Makes room in that slab for the first bytes of its size, and returns its bytes, which may have moved. */
uint8_t *store_load_room(struct store *store, uint32_t needed, uint32_t size);

/* The slab has so many bytes and records. Moves older slabs to files, as store_move_slab() does. */
void store_load_end(struct store *store, uint32_t size, uint32_t record_count,
                    int64_t first_revision);

#endif
