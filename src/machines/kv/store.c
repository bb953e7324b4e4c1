/* SPDX-License-Identifier: MIT */
/* store.c -- slabs of records, whose bytes kv_record.h defines.
 *
 * A slab is as large as all before it together, between 64 KiB and 1 MiB, or as its only record if
 * that is larger. The store never touches its unused end. Slabs of small records
 * are smaller: copying a slab cannot be interrupted, and takes a search for each of its records.
 */
#include "store.h"

#include <string.h>

#include "arithmetic.h"
#include "slab_sums.h"

#define SLAB_BYTES_MIN (UINT32_C(64) << 10)
#define SLAB_RECORDS 8192u                  /* that fit into a slab, at their average size */
#define WASTE_ALLOWED 4u                    /* a slab may have a quarter of waste */
#define FILE_CANDIDATES_MAX 64u             /* slabs checked in one call */
#define FILE_BYTES_MIN (UINT32_C(16) << 10) /* less is not worth a file */
#define SLAB_COUNT_MAX (UINT32_C(1) << (STORE_POSITION_BITS - 32))

void store_init(struct store *store, struct allocator *allocator,
                const struct kv_slab_file_port *files)
{
    *store = (struct store){.allocator = allocator};
    if (files != NULL)
        store->files = *files;
}

/* ---- full slabs move to files ---- */

static void free_wasted(struct store *store, struct slab *slab)
{
    allocator_free(store->allocator, slab->wasted, slab->wasted_capacity * sizeof(uint32_t));
    slab->wasted = NULL;
    slab->wasted_count = slab->wasted_capacity = 0;
}

static void store_free_memory(struct store *store, struct slab *slab, bool has_file)
{
    if (slab->bytes != NULL && store->files.discard != NULL)
        store->files.discard(store->files.context, slab->bytes, slab->size, has_file);
    assert(store->memory_bytes >= slab->size);
    store->memory_bytes -= slab->size;
    allocator_free(store->allocator, slab->bytes, slab->size);
}

static void free_bytes(struct store *store, struct slab *slab)
{
    if (slab->in_file) {
        assert(store->file_bytes >= slab->size);
        store->file_bytes -= slab->size;
        store->files.unmap(store->files.context, slab->bytes, slab->size);
    } else {
        store_free_memory(store, slab, false);
    }
}

/* Has the slab that was written last read from its file. Returns false while it is being written;
 * with wait set, always true. */
static bool finish_writing(struct store *store, bool wait)
{
    struct slab *slab = &store->slabs[store->slab_writing];
    const uint8_t *mapped;

    assert(store->writing);
    assert(!slab->in_file);
    if (!store->files.finish(store->files.context, wait, &mapped))
        return false;
    store->writing = false;
    if (mapped == NULL) /* no room: the slab stays in memory */
        return true;
    store_free_memory(store, slab, true);
    slab->bytes = (uint8_t *)(uintptr_t)mapped;
    slab->size = slab->used;
    slab->in_file = true;
    store->file_bytes += slab->size;
    return true;
}

static bool store_is_over_bound(const struct store *store)
{
    return store->files.bytes_max != 0 && store->memory_bytes > store->files.bytes_max;
}

static bool store_has_slab_due(const struct store *store)
{
    const struct kv_slab_file_port *files = &store->files;
    uint64_t newer = (uint64_t)store->next_to_write + 1;

    if (files->write == NULL || newer >= store->slab_count)
        return false;
    if (store_is_over_bound(store))
        return true;
    return newer + files->slabs_in_memory < store->slab_count &&
           (files->bytes_held == NULL ||
            store->allocator->bytes >= files->bytes_held(files->context));
}

static void store_begin_writing(struct store *store)
{
    const struct slab *slab;

    assert(!store->writing);
    for (uint32_t checked = 0; checked < FILE_CANDIDATES_MAX; checked++) {
        if (!store_has_slab_due(store))
            return;
        slab = &store->slabs[store->next_to_write++];
        if (slab->used < FILE_BYTES_MIN || slab->in_file)
            continue;
        store->slab_writing = store->next_to_write - 1;
        store->writing = true;
        store->files.write(store->files.context, slab->bytes, slab->used);
        return;
    }
}

void store_move_slab(struct store *store)
{
    do {
        if (store->writing && !finish_writing(store, store_is_over_bound(store)))
            return;
        store_begin_writing(store);
    } while (store_is_over_bound(store) && (store->writing || store_has_slab_due(store)));
}

void store_retry_files(struct store *store)
{
    store->next_to_write = store->writing ? store->next_to_write : 0;
}

static bool is_being_written(const struct store *store, uint32_t number)
{
    return store->writing && number == store->slab_writing;
}

bool store_release_some(struct store *store, uint32_t slabs_max)
{
    if (store->writing && !finish_writing(store, false))
        return true;
    for (; slabs_max > 0 && store->slab_count > 0; slabs_max--) {
        struct slab *slab = &store->slabs[--store->slab_count];

        free_wasted(store, slab);
        free_bytes(store, slab);
    }
    return store->slab_count > 0;
}

void store_release(struct store *store)
{
    if (store->writing)
        (void)finish_writing(store, true);
    (void)store_release_some(store, UINT32_MAX);
    assert(store->file_bytes == 0 && store->memory_bytes == 0);
    allocator_free(store->allocator, store->slabs, store->slab_capacity * sizeof(struct slab));
    *store = (struct store){.allocator = store->allocator};
}

void store_seal(struct store *store)
{
    store->gap_end = store->slab_count;
}

void store_truncate(struct store *store, uint32_t first_slab)
{
    if (store->writing)
        (void)finish_writing(store, true);
    for (uint32_t i = first_slab; i < store->slab_count; i++) {
        store->record_count -= store->slabs[i].record_count;
        store->record_bytes -= store->slabs[i].used;
    }
    (void)store_release_some(store, store->slab_count - first_slab);
    if (store->next_to_write > first_slab)
        store->next_to_write = first_slab;
    store->mark_count = 0;
    store_seal(store);
}

/* ---- records ---- */

static uint32_t next_slab_size(const struct store *store, uint64_t needed)
{
    uint64_t size = min_u64(store->record_bytes, STORE_SLAB_BYTES_MAX);

    if (store->record_count > 0)
        size = min_u64(size, store->record_bytes / store->record_count * SLAB_RECORDS);
    if (size < SLAB_BYTES_MIN)
        size = SLAB_BYTES_MIN;
    if (size < needed)
        size = needed;
    assert(size <= UINT32_MAX);
    return (uint32_t)size;
}

struct slab *store_push_slab(struct store *store, const struct slab *slab)
{
    assert(store->slab_count < SLAB_COUNT_MAX);
    if (store->slab_count == store->slab_capacity) {
        uint32_t capacity = store->slab_capacity == 0 ? 16 : 2 * store->slab_capacity;

        store->slabs = allocator_resize(store->allocator, store->slabs,
                                        store->slab_capacity * sizeof(struct slab),
                                        capacity * sizeof(struct slab));
        store->slab_capacity = capacity;
    }
    assert(store->slabs != NULL);
    store->slabs[store->slab_count] = *slab;
    return &store->slabs[store->slab_count++];
}

/* The caller expects to fill so many of its bytes. */
static struct slab *add_slab(struct store *store, uint32_t size, uint64_t expected,
                             int64_t first_revision)
{
    struct slab slab = {.size = size, .first_revision = first_revision};

    slab.bytes = allocator_new(store->allocator, slab.size);
    store->memory_bytes += slab.size;
    if (store->files.prepare != NULL)
        store->files.prepare(store->files.context, slab.bytes, (size_t)expected);
    return store_push_slab(store, &slab);
}

/* Sets a mark, if one is due, for a record that was added to the newest slab. */
static void note_mark(struct store *store, const struct slab *slab, uint32_t offset,
                      int64_t revision)
{
    if (offset == 0)
        store->mark_count = 0;
    if (store->mark_count < STORE_MARKS && offset >= store->mark_count * (slab->size / STORE_MARKS))
        store->marks[store->mark_count++] = (struct store_mark){offset, revision};
}

/* An offset in the newest slab, before which all records are older than the revision. */
static uint32_t mark_before(const struct store *store, int64_t revision)
{
    uint32_t low = 0, high = store->mark_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (store->marks[middle].revision < revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low > 0 ? store->marks[low - 1].offset : 0;
}

uint64_t store_append(struct store *store, const struct record *record)
{
    uint64_t needed = RECORD_HEAD_BYTES_MAX + (uint64_t)record->key.size + record->value.size;
    struct slab *slab = store->slab_count > 0 ? &store->slabs[store->slab_count - 1] : NULL;
    uint64_t offset, size;

    assert(record->key.size > 0);
    assert(record->revision.main > 0);
    if (slab == NULL || store->slab_count == store->gap_end || slab->size - slab->used < needed ||
        slab->record_count >= STORE_SLAB_RECORDS_MAX) {
        size = next_slab_size(store, needed);
        slab = add_slab(store, (uint32_t)size, size - size % needed, record->revision.main);
    }
    offset = slab->used;
    size = (uint64_t)(kv_record_write(slab->bytes + offset, record) - slab->bytes) - offset;
    assert(size <= needed);
    slab->used += (uint32_t)size;
    slab_sum_record(slab, (uint32_t)offset);
    slab->record_count++;
    store->record_count++;
    store->record_bytes += size;
    note_mark(store, slab, (uint32_t)offset, record->revision.main);
    return (uint64_t)(store->slab_count - 1) << 32 | offset;
}

static inline const uint8_t *record_at(const struct store *store, uint64_t position)
{
    const struct slab *slab = &store->slabs[position >> 32];

    assert(position >> 32 < store->slab_count);
    assert((uint32_t)position < slab->used);
    return slab->bytes + (uint32_t)position;
}

void store_read(const struct store *store, uint64_t position, struct record *ret_record)
{
    (void)kv_record_read(record_at(store, position), ret_record);
}

struct kv_bytes store_key(const struct store *store, uint64_t position)
{
    return kv_record_read_key(record_at(store, position));
}

void store_prefetch(const struct store *store, uint64_t position)
{
    __builtin_prefetch(record_at(store, position));
}

/* The number of slabs that begin at or before the revision. */
static uint32_t slabs_begun(const struct store *store, int64_t revision)
{
    uint32_t low = 0, high = store->slab_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (store->slabs[middle].first_revision <= revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct horizon store_horizon(const struct store *store, int64_t revision)
{
    uint32_t begun = slabs_begun(store, revision);

    /* If no slab begins that early, store_visible() finds no record of the first one visible. */
    return (struct horizon){.revision = revision, .slab = begun > 0 ? begun - 1 : 0};
}

bool store_visible(const struct store *store, const struct horizon *horizon, uint64_t position)
{
    uint32_t slab = (uint32_t)(position >> 32);

    if (horizon->end != 0)
        return position < horizon->end;
    if (slab != horizon->slab)
        return slab < horizon->slab;
    return kv_record_read_main(record_at(store, position)) <= horizon->revision;
}

static uint32_t record_size(const struct store *store, uint64_t position)
{
    const uint8_t *at = record_at(store, position);
    struct record record;

    return (uint32_t)(kv_record_read(at, &record) - at);
}

void store_waste(struct store *store, uint64_t position)
{
    struct slab *slab = &store->slabs[position >> 32];
    uint32_t size = record_size(store, position);

    if (slab->wasted_count == slab->wasted_capacity)
        slab->wasted = allocator_grow(store->allocator, slab->wasted, &slab->wasted_capacity,
                                      sizeof(slab->wasted[0]));
    slab->wasted[slab->wasted_count++] = (uint32_t)position;
    slab->waste += size;
    assert(slab->waste <= slab->used);
    store->record_count--;
    store->record_bytes -= size;
}

bool store_is_wasteful(const struct store *store, uint32_t number)
{
    const struct slab *slab = &store->slabs[number];

    assert(number < store->slab_count);
    return number + 1 < store->slab_count && slab->waste > slab->used / WASTE_ALLOWED &&
           !is_being_written(store, number);
}

struct rewrite store_rewrite_begin(struct store *store, uint32_t number)
{
    const struct slab *old = &store->slabs[number];
    struct rewrite rewrite = {.number = number};

    rewrite.slab = (struct slab){.size = old->used - old->waste,
                                 .first_revision = old->first_revision};
    if (rewrite.slab.size > 0)
        rewrite.slab.bytes = allocator_new(store->allocator, rewrite.slab.size);
    store->memory_bytes += rewrite.slab.size;
    return rewrite;
}

uint64_t store_rewrite_copy(const struct store *store, struct rewrite *rewrite, uint64_t position)
{
    uint32_t size = record_size(store, position), offset = rewrite->slab.used;

    assert(position >> 32 == rewrite->number);
    assert(size <= rewrite->slab.size - offset);
    memcpy(rewrite->slab.bytes + offset, record_at(store, position), size);
    rewrite->slab.used += size;
    slab_sum_record(&rewrite->slab, offset);
    rewrite->slab.record_count++;
    return (uint64_t)rewrite->number << 32 | offset;
}

void store_rewrite_end(struct store *store, struct rewrite *rewrite)
{
    struct slab *slab = &store->slabs[rewrite->number];

    assert(rewrite->slab.used == rewrite->slab.size); /* all records but the waste */
    assert(!is_being_written(store, rewrite->number));
    free_wasted(store, slab);
    free_bytes(store, slab);
    *slab = rewrite->slab;
    if (store->next_to_write > rewrite->number)
        store->next_to_write = rewrite->number;
}

int64_t store_next_large(const struct store *store, int64_t first, int64_t last)
{
    const struct slab *slabs = store->slabs;

    for (uint32_t i = slabs_begun(store, first - 1); i + 1 < store->slab_count; i++) {
        if (slabs[i].first_revision > last)
            return 0;
        if (slabs[i + 1].first_revision == slabs[i].first_revision)
            return slabs[i].first_revision;
    }
    return 0;
}

uint64_t store_seek(const struct store *store, int64_t revision)
{
    /* The first record may be in the last slab that begins before the revision. */
    uint32_t begun = revision > INT64_MIN ? slabs_begun(store, revision - 1) : 0;
    uint64_t position = begun > 0 ? (uint64_t)(begun - 1) << 32 : 0;
    uint64_t next = position;
    struct record record;

    if (begun > 0 && begun == store->slab_count)
        next = position |= mark_before(store, revision);
    while (store_next(store, &next, &record, NULL) && record.revision.main < revision)
        position = next;
    return position;
}

bool store_next(const struct store *store, uint64_t *position, struct record *ret_record,
                struct kv_bytes *ret_raw)
{
    uint64_t number = *position >> 32;
    uint32_t offset = (uint32_t)*position;
    const uint8_t *end;

    while (number < store->slab_count && offset == store->slabs[number].used) {
        number++;
        offset = 0;
    }
    if (number >= store->slab_count)
        return false;
    end = kv_record_read(store->slabs[number].bytes + offset, ret_record);
    if (ret_raw != NULL)
        *ret_raw = (struct kv_bytes){store->slabs[number].bytes + offset,
                                     (size_t)(end - store->slabs[number].bytes) - offset};
    *position = number << 32 | (uint64_t)(end - store->slabs[number].bytes);
    return true;
}

/* ---- loading ---- */

/* Slabs of the usual size get equal blocks, so that each takes the memory of one that has moved to a
 * file: new memory costs more time than all else. */
uint8_t *store_load_begin(struct store *store, uint32_t size)
{
    uint32_t first = size < STORE_SLAB_BYTES_MAX ? size : STORE_SLAB_BYTES_MAX;

    assert(size > 0);
    return add_slab(store, size > STORE_SLAB_BYTES_MAX / 2 ? STORE_SLAB_BYTES_MAX : size, first, 0)
        ->bytes;
}

/* A larger slab grows as its bytes come, because a failed allocation ends the process, and a few bytes
 * can claim gigabytes. With steps of eight times, little of it is copied. */
uint8_t *store_load_room(struct store *store, uint32_t needed, uint32_t size)
{
    struct slab *slab = &store->slabs[store->slab_count - 1];
    uint32_t grown = needed < size / 8 ? 8 * needed : size;

    assert(slab->used == 0 && needed <= size);
    if (needed > slab->size) {
        slab->bytes = allocator_resize(store->allocator, slab->bytes, slab->size, grown);
        store->memory_bytes += grown - slab->size;
        slab->size = grown;
    }
    return slab->bytes;
}

void store_load_end(struct store *store, uint32_t size, uint32_t record_count,
                    int64_t first_revision)
{
    struct slab *slab = &store->slabs[store->slab_count - 1];

    assert(slab->used == 0 && size <= slab->size);
    assert(record_count > 0);
    slab->used = size;
    slab_sum_records(slab);
    slab->record_count = record_count;
    slab->first_revision = first_revision;
    store->mark_count = 0;
    store->record_count += record_count;
    store->record_bytes += size;
    store_move_slab(store);
}
