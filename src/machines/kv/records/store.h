/* SPDX-License-Identifier: MIT */
/* store.h -- all changes that compaction has not removed, as records in the order of their
 * revisions, in slabs of memory.
 *
 * A record is known by its position:
 *
 *   position   bits 32..60 number of the slab, bits 0..31 offset of the record in it
 *
 * Records are added at the end, or into a gap of empty slabs that store_add_gap() has reserved. So
 * positions have the same order as revisions. To tell whether a record existed at a revision, its slab
 * number is usually enough, and the record need not be read.
 *
 * A record that is no longer needed at first stays in place, and counts as waste. A slab with much
 * waste is replaced by a copy without the waste, which keeps the slab's number. That changes the
 * positions in this slab, and invalidates the bytes borrowed from it. A slab may also get a lower
 * number (store.c). Nothing else changes positions.
 *
 * A full slab may move to a file (store_files.h). Its positions then stay valid, but bytes borrowed
 * from it do not.
 */
#ifndef DECREE_KV_STORE_H
#define DECREE_KV_STORE_H

#include <stddef.h>
#include <stdint.h>

#include "allocator.h"
#include "kv_record.h"
#include "slab_folder.h"

#define STORE_POSITION_BITS 61u
/* This replaces a slab's number in a running job, if renumbering removes that slab's entry. */
#define STORE_NO_SLAB UINT32_MAX

/* The largest size of a slab, unless it has a single record that is larger. */
#define STORE_SLAB_BYTES_MAX (UINT32_C(1) << 20)
#define STORE_SLAB_RECORDS_MAX 16384u /* A slab with this many records is full. */

#define STORE_ROT_IN_MEMORY "records in memory have a wrong checksum"
#define STORE_ROT_IN_FILE "keys in a slab file have a wrong checksum"

struct slab {
    uint8_t *bytes;           /* NULL if the slab is in a file, or is empty */
    struct filed_slab *filed; /* NULL unless the slab is in a file */
    uint32_t size, used;      /* for a slab in a file, both are the end of its records' offsets */
    uint32_t record_count;
    uint32_t waste; /* the part of `used` that discarded records take */
    size_t wasted_count, wasted_capacity;
    /* For a slab in memory, the offsets of the discarded records, in the order in which they were
     * discarded. */
    uint32_t *wasted;
    int64_t first_revision; /* the main revision of its first record */
    /* `sum` is the checksum of all records (slab_sums.h). waste_sum is the checksum of the
     * discarded records, but so far covers only the first wasted_summed of them. */
    uint64_t sum, waste_sum;
    size_t wasted_summed;
    bool is_moving; /* a job is writing it to a file */
};

#define STORE_MARKS 64u

struct store_mark { /* a record's offset in the newest slab, with its revision */
    uint32_t offset;
    int64_t revision;
};

struct store {
    struct allocator *allocator;
    struct slab *slabs;
    uint32_t slab_count, slab_capacity;
    /* the number and size of the records, without discarded ones */
    uint64_t record_count, record_bytes;
    uint64_t wastes;       /* the number of records discarded so far */
    uint64_t total;        /* the sum of the checksums of all appended records */
    uint64_t memory_bytes; /* the memory of the slabs */
    /* If the store has found corruption that only a restart can cure, this text describes it.
     * Otherwise it is NULL. */
    const char *rot;
    /* These fields are for slab files. */
    struct slab_folder *folder; /* NULL: all slabs stay in memory */
    /* The size of the live records in files, and the size of those files. */
    uint64_t file_bytes, mapped_bytes;
    /* Slabs before this one are in files, are being written, or are empty. */
    uint32_t next_to_write;
    /* A checkpoint waits until the slabs before this number are in files. A failed write resets it
     * to 0, and so does kv_files_abandon(). */
    uint32_t needed_end;
    uint32_t damaged_slabs;
    struct slab_job *flush, *rewrite, *warming, *check; /* the running jobs, or NULL */
    bool has_changed_files, is_warm;
    uint8_t *raw; /* the buffer for `ret_raw` of store_next() */
    size_t raw_capacity;
    /* These mark places in the newest slab, so that recent revisions are found quickly. */
    struct store_mark marks[STORE_MARKS];
    uint32_t mark_count;
    /* store_append() adds no records to the slabs before this number, because they are closed,
     * or reserved by store_add_gap(). */
    uint32_t gap_end;
    /* The entries of `slabs` from vacant_first to before vacant_end are vacant; see
     * store.c. Both are 0 if there are none. */
    uint32_t vacant_first, vacant_end;
};

/* A horizon divides the records into those that existed at some moment, and later ones. If `end`
 * is 0, the moment is `revision`. Then all records of the slabs before `slab` existed, and some
 * of that slab itself. If `end` is not 0, exactly the records before the position `end` existed. */
struct horizon {
    int64_t revision;
    uint32_t slab;
    uint64_t end;
};

/* Initializes an empty store. `folder` is borrowed, and may be NULL. */
void store_init(struct store *store, struct allocator *allocator, struct slab_folder *folder);
/* No job may be under way when the store is released. */
void store_release(struct store *store);

/* Frees at most slabs_max of the newest slabs. Returns true if more are left. After this call the
 * store can only be released. */
bool store_release_some(struct store *store, uint32_t slabs_max);

/* Appends a copy of the record, and returns its position. The record's revision must be above those
 * of all other records. */
uint64_t store_append(struct store *store, const struct record *record);

/* Returns the position after the last record. All later records get this position or a higher
 * one. */
uint64_t store_end(const struct store *store);

/* Closes the newest slab, so that the next record begins a new one. */
void store_seal(struct store *store);

/* Frees the slabs from `first` on, and closes the newest remaining slab. The index must not refer
 * to the freed ones. This waits for the store's jobs. */
void store_truncate(struct store *store, uint32_t first);

/* ---- gaps: slabs that get their records later, see store.c ---- */

/* A slab that store_add_gap() has reserved grows to at most this size, because offsets have 32
 * bits. */
#define STORE_GAP_SLAB_BYTES_MAX (UINT64_C(0xe0) << 24)

/* Reserves a gap: empty slabs that store_fill_gap() fills later with records of this revision. The
 * slabs get their numbers now, so records that are appended meanwhile come after them. Returns the
 * number of the first slab. */
uint32_t store_add_gap(struct store *store, uint32_t slab_count, int64_t revision);

/* Appends a copy of the record to a slab that store_add_gap() has reserved. Returns its
 * position. */
uint64_t store_fill_gap(struct store *store, uint32_t number, const struct record *record);

/* Call this when store_fill_gap() has added the last record to a reserved slab. */
void store_close_gap(struct store *store, uint32_t number);

/* ---- lower numbers for slabs, see store.c; only while no gap waits for records ---- */

/* Returns the number of empty slabs before the newest one. */
uint32_t store_count_empty(const struct store *store);

/* store_next_to_renumber() returns the present number of the next slab to be renumbered. It
 * requires that entries are vacant already, or that store_count_empty() is not 0. store_renumber()
 * then moves that slab to the entry store->vacant_first. The caller updates the positions in the
 * index. */
uint32_t store_next_to_renumber(struct store *store);
void store_renumber(struct store *store);

/* `bound` is a slab number that serves as a boundary, such as store->gap_end. Returns the value
 * that it needs after the next store_renumber(), so that the same slabs lie before it. */
uint32_t store_renumbered_bound(const struct store *store, uint32_t bound);

/* ---- slabs and records ---- */

/* These are internal to the store. store_free_slab() frees all that the slab owns.
 * store_empty_slab() does that too, and leaves an empty slab. */
struct slab *store_push_slab(struct store *store, const struct slab *slab);
void store_free_slab(struct store *store, struct slab *slab, bool has_file);
void store_empty_slab(struct store *store, struct slab *slab);

/* Reads the record at a position that store_append() has returned. Its bytes are borrowed from the
 * store. Returns false if its value is damaged (kv_repair.h). */
bool store_read(const struct store *store, uint64_t position, struct record *ret_record);

/* Works like store_read(), for a reader that continues in the order of revisions, so that the disk
 * may read far ahead. */
bool store_read_on(const struct store *store, uint64_t position, struct record *ret_record);

/* Reads a record that was read before, without checking its value again. */
void store_read_again(const struct store *store, uint64_t position, struct record *ret_record);

/* Announces that store_read() will soon be called for this record. */
void store_expect(const struct store *store, uint64_t position);

/* Works like store_read(), but a value that would have to be read from a file has only its size.
 * store_read_value() adds its bytes. */
void store_read_head(const struct store *store, uint64_t position, struct record *ret_record);

static inline bool store_read_value(const struct store *store, uint64_t position,
                                    struct record *record)
{
    return record->value.data != NULL || record->value.size == 0 ||
           store_read(store, position, record);
}

static inline bool store_read_value_on(const struct store *store, uint64_t position,
                                       struct record *record)
{
    return record->value.data != NULL || record->value.size == 0 ||
           store_read_on(store, position, record);
}

/* For a record whose value is damaged: returns true if the original value was `value`. The
 * record's size and sum decide that. */
bool store_had_value(const struct store *store, uint64_t position, struct kv_bytes value);

/* Tries to reconstruct a record's damaged value; see slab_item_find_value(). */
bool store_find_value(const struct store *store, uint64_t position, uint8_t *ret_value);

/* Returns the record's sum (slab_sums.h), without reading a value from a file. */
uint64_t store_record_sum(const struct store *store, uint64_t position);

/* Returns only the record's key, which is quicker. */
struct kv_bytes store_key(const struct store *store, uint64_t position);

/* Prefetches the beginning of a record that will be read soon. */
void store_prefetch(const struct store *store, uint64_t position);

/* Prefetches the rest of the record's head. Call it a while after store_prefetch(), because it
 * reads the beginning. */
void store_prefetch_further(const struct store *store, uint64_t position);

struct horizon store_horizon(const struct store *store, int64_t revision);

/* Returns true if the record existed at the moment that `horizon` describes. */
bool store_visible(const struct store *store, const struct horizon *horizon, uint64_t position);

/* Returns the position of the first record whose main revision is at least `revision`. If there is
 * no such record, it returns the position after the last record. */
uint64_t store_seek(const struct store *store, int64_t revision);

/* Marks the record as waste, because it is not needed any more. */
void store_waste(struct store *store, uint64_t position);

/* Returns true if the record at this position may be marked as waste, and false if it certainly is
 * not. A compaction marks its records only later, in kv_tidy(). The position must come from a walk
 * over the store. */
bool store_may_be_waste(const struct store *store, uint64_t position);

/* The new copy of a slab, without its waste; see store_rewrite_begin(). */
struct rewrite {
    uint32_t number;
    struct slab slab;
};

/* Returns true if the slab is in memory, gets no more records, and has enough waste to be worth a
 * copy without it. */
bool store_is_wasteful(const struct store *store, uint32_t number);

/* Begins a copy of the slab. Readers use the old slab until store_rewrite_end(). */
struct rewrite store_rewrite_begin(struct store *store, uint32_t number);

/* Copies a record, in the order of positions; returns the position that it will have. */
uint64_t store_rewrite_copy(const struct store *store, struct rewrite *rewrite, uint64_t position);

/* Replaces the slab by its copy. */
void store_rewrite_end(struct store *store, struct rewrite *rewrite);

/* Returns the first revision from `first` to `last` whose records fill a whole slab, or 0. */
int64_t store_next_large(const struct store *store, int64_t first, int64_t last);

/* Reads the first record from *position on, and advances *position past it. Returns false at the
 * end. Waste may be skipped. ret_raw, if not NULL, receives the record's own bytes, which are valid
 * until the next call. */
bool store_next(const struct store *store, uint64_t *position, struct record *ret_record,
                struct kv_bytes *ret_raw);

/* Works like store_next(), but reads as store_read_head() does. ret_place gets the position of the
 * record. */
bool store_next_head(const struct store *store, uint64_t *position, struct record *ret_record,
                     uint64_t *ret_place);

/* These read the next record in two steps, and parse it only once. store_next_item() works like
 * store_next_head(), and fills ret_item->record. store_check_item() then checks the value, as
 * store_read_on() does. Do not read the value before that check. */
bool store_next_item(const struct store *store, uint64_t *position, struct slab_item *ret_item,
                     uint64_t *ret_place);
bool store_check_item(const struct store *store, uint64_t place, const struct slab_item *item);

/* Returns the last slab that begins before the revision, or the first one. Reads no record. */
uint32_t store_slab_before(const struct store *store, int64_t revision);

/* Adds a slab of `size` bytes during loading, and returns its memory. The caller fills it with
 * records that are newer than all others. */
uint8_t *store_load_begin(struct store *store, uint32_t size);

/* Grows the slab that is being loaded to at least `needed` of its final `size` bytes. Returns its
 * memory, which may have moved. */
uint8_t *store_load_room(struct store *store, uint32_t needed, uint32_t size);

/* Completes the loaded slab, which has this many bytes and records. */
void store_load_end(struct store *store, uint32_t size, uint32_t record_count,
                    int64_t first_revision);

#endif
