/* SPDX-License-Identifier: MIT */
/* store.c -- slabs of records, whose bytes kv_record.h defines.
 *
 * A new slab is as large as all earlier slabs together, but between 64 KiB and 1 MiB. A larger
 * record gets a slab of its own. The store never touches the unused end of a slab.
 *
 * If the records are small, slabs are made smaller. That limits the time to copy a slab, which
 * cannot be interrupted and takes a search in the index for each record.
 */
#include "store.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "slab_sums.h"
#include "store_files.h"

#define SLAB_BYTES_MIN (UINT32_C(64) << 10)
#define SLAB_RECORDS 8192u /* A slab is sized for at most this many records of the average size. */
/* A slab is rewritten without its discarded records when they take more than 1 / WASTE_ALLOWED of
 * it. */
#define WASTE_ALLOWED 4u
/* Freeing one slab in memory takes as long as freeing this many slabs in files. */
#define FILED_PER_SLAB 256u
#define SLAB_COUNT_MAX (UINT32_C(1) << (STORE_POSITION_BITS - 32))

void store_init(struct store *store, struct allocator *allocator, struct slab_folder *folder)
{
    *store = (struct store){.allocator = allocator, .folder = folder};
}

/* ---- freeing ---- */

void store_free_slab(struct store *store, struct slab *slab, bool has_file)
{
    const struct slab_disk *disk = store->folder != NULL ? &store->folder->disk : NULL;

    assert(!slab->is_moving);
    allocator_free(store->allocator, slab->wasted, slab->wasted_capacity * sizeof(uint32_t));
    if (slab->filed != NULL)
        store_detach(store, slab);
    if (slab->bytes == NULL)
        return;
    if (disk != NULL && disk->discard != NULL)
        disk->discard(disk->context, slab->bytes, slab->size, has_file);
    assert(store->memory_bytes >= slab->size);
    store->memory_bytes -= slab->size;
    allocator_free(store->allocator, slab->bytes, slab->size);
}

void store_empty_slab(struct store *store, struct slab *slab)
{
    store_free_slab(store, slab, false);
    *slab = (struct slab){.first_revision = slab->first_revision};
}

bool store_release_some(struct store *store, uint32_t slabs_max)
{
    for (uint32_t work = 0; work / FILED_PER_SLAB < slabs_max && store->slab_count > 0;) {
        struct slab *slab = &store->slabs[--store->slab_count];

        work += slab->bytes != NULL ? FILED_PER_SLAB : 1;
        store_free_slab(store, slab, false);
    }
    return store->slab_count > 0;
}

void store_release(struct store *store)
{
    while (store_release_some(store, 1)) {}
    assert(store->file_bytes == 0 && store->memory_bytes == 0);
    allocator_free(store->allocator, store->slabs, store->slab_capacity * sizeof(struct slab));
    allocator_free(store->allocator, store->raw, store->raw_capacity);
    *store = (struct store){.allocator = store->allocator};
}

void store_seal(struct store *store)
{
    store->gap_end = store->slab_count;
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

/* Adds a slab in memory. The caller expects to fill `expected` bytes of it. */
static struct slab *add_slab(struct store *store, uint32_t size, uint64_t expected,
                             int64_t first_revision)
{
    struct slab slab = {.size = size, .first_revision = first_revision};

    slab.bytes = allocator_new(store->allocator, slab.size);
    store->memory_bytes += slab.size;
    if (store->folder != NULL && store->folder->disk.prepare != NULL)
        store->folder->disk.prepare(store->folder->disk.context, slab.bytes, (size_t)expected);
    return store_push_slab(store, &slab);
}

/* Adds the offset and revision of a new record to store->marks, if an entry is due. These entries
 * speed up the search for recent revisions in the newest slab. */
static void note_mark(struct store *store, const struct slab *slab, uint32_t offset,
                      int64_t revision)
{
    if (offset == 0)
        store->mark_count = 0;
    if (store->mark_count < STORE_MARKS && offset >= store->mark_count * (slab->size / STORE_MARKS))
        store->marks[store->mark_count++] = (struct store_mark){offset, revision};
}

/* Returns an offset in the newest slab, before which all records are older than the revision. */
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
    assert(store->gap_end <= store->slab_count);
    if (slab == NULL || store->slab_count == store->gap_end || slab->size - slab->used < needed ||
        slab->record_count >= STORE_SLAB_RECORDS_MAX) {
        size = next_slab_size(store, needed);
        slab = add_slab(store, (uint32_t)size, size - size % needed, record->revision.main);
    }
    assert(slab->filed == NULL);
    assert(slab->used + needed <= slab->size);
    offset = slab->used;
    size = (uint64_t)(kv_record_write(slab->bytes + offset, record) - slab->bytes) - offset;
    assert(size <= needed);
    slab->used += (uint32_t)size;
    store->total += slab_sum_record(slab, (uint32_t)offset, record);
    slab->record_count++;
    store->record_count++;
    store->record_bytes += size;
    note_mark(store, slab, (uint32_t)offset, record->revision.main);
    return (uint64_t)(store->slab_count - 1) << 32 | offset;
}

static inline const struct slab *slab_at(const struct store *store, uint64_t position)
{
    assert(position >> 32 < store->slab_count);
    assert((uint32_t)position < store->slabs[position >> 32].used);
    return &store->slabs[position >> 32];
}

/* Returns the first byte of the record. In a file, a large value does not follow the record's
 * head. */
static inline const uint8_t *record_at(const struct store *store, uint64_t position)
{
    const struct slab *slab = slab_at(store, position);

    return slab->filed == NULL ? slab->bytes + (uint32_t)position
                               : store_filed_head(store, slab, (uint32_t)position);
}

static struct record head_of(const struct slab_item *item)
{
    struct record record = item->record;

    if (slab_item_is_apart(item))
        record.value.data = NULL;
    return record;
}

void store_expect(const struct store *store, uint64_t position)
{
    const struct slab *slab = slab_at(store, position);

    if (slab->filed != NULL && slab->filed->table.value_bytes > 0)
        store_filed_expect(store, slab, (uint32_t)position);
}

bool store_read(const struct store *store, uint64_t position, struct record *ret_record)
{
    store_expect(store, position);
    return store_read_on(store, position, ret_record);
}

void store_read_again(const struct store *store, uint64_t position, struct record *ret_record)
{
    const struct slab *slab = slab_at(store, position);
    struct slab_item item;

    if (slab->filed == NULL) {
        (void)kv_record_read(slab->bytes + (uint32_t)position, ret_record);
        return;
    }
    (void)store_filed_item(store, slab, (uint32_t)position, &item);
    *ret_record = item.record;
}

bool store_read_on(const struct store *store, uint64_t position, struct record *ret_record)
{
    const struct slab *slab = slab_at(store, position);
    struct slab_item item;

    if (slab->filed == NULL) {
        (void)kv_record_read(slab->bytes + (uint32_t)position, ret_record);
        return true;
    }
    (void)store_filed_item(store, slab, (uint32_t)position, &item);
    *ret_record = item.record;
    return store_check_value(store, slab, &item);
}

void store_read_head(const struct store *store, uint64_t position, struct record *ret_record)
{
    const struct slab *slab = slab_at(store, position);
    struct slab_item item;

    if (slab->filed == NULL) {
        (void)kv_record_read(slab->bytes + (uint32_t)position, ret_record);
        return;
    }
    (void)store_filed_item(store, slab, (uint32_t)position, &item);
    *ret_record = head_of(&item);
}

bool store_had_value(const struct store *store, uint64_t position, struct kv_bytes value)
{
    struct slab_item item;

    (void)store_filed_item(store, slab_at(store, position), (uint32_t)position, &item);
    assert(slab_item_is_apart(&item));
    return value.size == item.record.value.size && slab_apart_sum(item.head, value) == item.sum;
}

bool store_find_value(const struct store *store, uint64_t position, uint8_t *ret_value)
{
    struct slab_item item;

    (void)store_filed_item(store, slab_at(store, position), (uint32_t)position, &item);
    return slab_item_find_value(&item, ret_value);
}

uint64_t store_record_sum(const struct store *store, uint64_t position)
{
    const struct slab *slab = slab_at(store, position);
    struct slab_item item;
    const uint8_t *at, *end;

    if (slab->filed != NULL) {
        (void)store_filed_item(store, slab, (uint32_t)position, &item);
        return item.sum;
    }
    at = slab->bytes + (uint32_t)position;
    end = kv_record_read(at, &item.record);
    return slab_record_sum(at, (size_t)(end - at), &item.record);
}

struct kv_bytes store_key(const struct store *store, uint64_t position)
{
    return kv_record_read_key(record_at(store, position));
}

void store_prefetch(const struct store *store, uint64_t position)
{
    const struct slab *slab = slab_at(store, position);

    if (slab->filed == NULL)
        __builtin_prefetch(slab->bytes + (uint32_t)position);
    else
        slab_table_prefetch(&slab->filed->table, (uint32_t)position);
}

void store_prefetch_further(const struct store *store, uint64_t position)
{
    const struct slab *slab = slab_at(store, position);

    if (slab->filed != NULL)
        slab_table_prefetch_item(&slab->filed->table, (uint32_t)position);
    else if (slab->used - (uint32_t)position > KV_RECORD_USUAL_HEAD_BYTES)
        __builtin_prefetch(slab->bytes + (uint32_t)position + KV_RECORD_USUAL_HEAD_BYTES);
}

static bool is_vacant(const struct store *store, uint32_t number)
{
    return number >= store->vacant_first && number < store->vacant_end;
}

/* Returns a slab's first revision. For a vacant entry (see renumbering below), it returns that of the
 * next slab, so that the results stay sorted by slab number. */
static int64_t first_revision_at(const struct store *store, uint32_t number)
{
    return store->slabs[is_vacant(store, number) ? store->vacant_end : number].first_revision;
}

/* Returns the number of slabs that begin at or before the revision. */
static uint32_t slabs_begun(const struct store *store, int64_t revision)
{
    uint32_t low = 0, high = store->slab_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (first_revision_at(store, middle) <= revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct horizon store_horizon(const struct store *store, int64_t revision)
{
    uint32_t begun = slabs_begun(store, revision);

    /* If all slabs begin after the revision, slab 0 gives the right result too: store_visible()
     * then sees none of its records. */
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

/* Marks a record of a slab in memory as waste, and returns its size. */
static uint32_t waste_in_memory(struct store *store, struct slab *slab, uint32_t offset)
{
    struct record record;
    uint32_t size = (uint32_t)(kv_record_read(slab->bytes + offset, &record) - slab->bytes) -
                    offset;

    if (slab->wasted_count == slab->wasted_capacity)
        slab->wasted = allocator_grow(store->allocator, slab->wasted, &slab->wasted_capacity,
                                      sizeof(slab->wasted[0]));
    slab->wasted[slab->wasted_count++] = offset;
    slab->waste += size;
    assert(slab->waste <= slab->used);
    return size;
}

void store_waste(struct store *store, uint64_t position)
{
    struct slab *slab = &store->slabs[position >> 32];
    struct slab_item item;

    assert(slab == slab_at(store, position));
    if (slab->filed == NULL)
        item.size = waste_in_memory(store, slab, (uint32_t)position);
    else
        store_kill(store, slab, store_filed_item(store, slab, (uint32_t)position, &item), &item);
    if (slab->filed != NULL && slab->wasted_count == slab->record_count)
        store_empty_slab(store, slab);
    store->wastes++;
    store->record_count--;
    store->record_bytes -= item.size;
}

bool store_may_be_waste(const struct store *store, uint64_t position)
{
    const struct slab *slab = &store->slabs[position >> 32];
    uint32_t at;

    if (slab->filed == NULL)
        return slab->waste > 0 || slab->used == 0;
    at = slab_table_search(&slab->filed->table, (uint32_t)position);
    return at == slab->filed->table.count || slab_bit(slab->filed->dead, at) ||
           slab_table_name(&slab->filed->table, at) != (uint32_t)position;
}

bool store_is_wasteful(const struct store *store, uint32_t number)
{
    const struct slab *slab = &store->slabs[number];

    assert(number < store->slab_count);
    return (number + 1 < store->slab_count || (store->folder != NULL && number < store->gap_end)) &&
           slab->bytes != NULL && slab->waste > slab->used / WASTE_ALLOWED && !slab->is_moving;
}

struct rewrite store_rewrite_begin(struct store *store, uint32_t number)
{
    const struct slab *old = &store->slabs[number];
    struct rewrite rewrite = {.number = number};

    assert(store_is_wasteful(store, number));
    assert(old->waste <= old->used);
    rewrite.slab = (struct slab){.size = old->used - old->waste,
                                 .first_revision = old->first_revision};
    if (rewrite.slab.size > 0)
        rewrite.slab.bytes = allocator_new(store->allocator, rewrite.slab.size);
    store->memory_bytes += rewrite.slab.size;
    return rewrite;
}

uint64_t store_rewrite_copy(const struct store *store, struct rewrite *rewrite, uint64_t position)
{
    const uint8_t *at = record_at(store, position);
    struct record record;
    uint32_t size = (uint32_t)(kv_record_read(at, &record) - at), offset = rewrite->slab.used;

    assert(position >> 32 == rewrite->number);
    assert(size <= rewrite->slab.size - offset);
    memcpy(rewrite->slab.bytes + offset, at, size);
    rewrite->slab.used += size;
    (void)slab_sum_record(&rewrite->slab, offset, &record);
    rewrite->slab.record_count++;
    return (uint64_t)rewrite->number << 32 | offset;
}

void store_rewrite_end(struct store *store, struct rewrite *rewrite)
{
    struct slab *slab = &store->slabs[rewrite->number];

    assert(rewrite->slab.used == rewrite->slab.size); /* all records that are needed were copied */
    store_free_slab(store, slab, false);
    *slab = rewrite->slab;
    if (rewrite->number + 1 == store->slab_count)
        store->mark_count = 0;
    if (store->next_to_write > rewrite->number)
        store->next_to_write = rewrite->number;
}

int64_t store_next_large(const struct store *store, int64_t first, int64_t last)
{
    for (uint32_t i = slabs_begun(store, first - 1); i + 1 < store->slab_count; i++) {
        int64_t revision = first_revision_at(store, i);

        if (revision > last)
            return 0;
        if (!is_vacant(store, i) && first_revision_at(store, i + 1) == revision)
            return revision;
    }
    return 0;
}

uint32_t store_slab_before(const struct store *store, int64_t revision)
{
    uint32_t begun = revision > INT64_MIN ? slabs_begun(store, revision - 1) : 0;

    return begun > 0 ? begun - 1 : 0;
}

uint64_t store_seek(const struct store *store, int64_t revision)
{
    uint32_t number = store_slab_before(store, revision);
    uint64_t position = (uint64_t)number << 32, next, place;
    struct record record;

    if (number + 1 == store->slab_count)
        position |= mark_before(store, revision);
    next = position;
    while (store_next_head(store, &next, &record, &place) && record.revision.main < revision)
        position = next;
    return position;
}

bool store_next_item(const struct store *store, uint64_t *position, struct slab_item *ret_item,
                     uint64_t *ret_place)
{
    uint32_t offset = (uint32_t)*position;

    for (uint64_t number = *position >> 32; number < store->slab_count; number++, offset = 0) {
        const struct slab *slab = &store->slabs[number];

        if (offset >= slab->used)
            continue;
        if (slab->filed == NULL) {
            const uint8_t *end = kv_record_read(slab->bytes + offset, &ret_item->record);

            *ret_place = number << 32 | offset;
            *position = number << 32 | (uint64_t)(end - slab->bytes);
            return true;
        }
        if (store_filed_next(store, slab, offset, ret_item)) {
            *ret_place = number << 32 | ret_item->name;
            *position = *ret_place + ret_item->size;
            return true;
        }
    }
    return false;
}

bool store_check_item(const struct store *store, uint64_t place, const struct slab_item *item)
{
    const struct slab *slab = slab_at(store, place);

    return slab->filed == NULL || store_check_value(store, slab, item);
}

bool store_next_head(const struct store *store, uint64_t *position, struct record *ret_record,
                     uint64_t *ret_place)
{
    struct slab_item item;

    if (!store_next_item(store, position, &item, ret_place))
        return false;
    *ret_record = store->slabs[*ret_place >> 32].filed != NULL ? head_of(&item) : item.record;
    return true;
}

/* Copies a record's head and its separately stored value into store->raw, to get the whole
 * record. Casting the const away is safe, because no answer depends on that buffer. */
static const uint8_t *join_record(const struct store *store, uint64_t place, size_t size,
                                  struct kv_bytes value)
{
    struct store *owner = (struct store *)(uintptr_t)store;

    if (size > store->raw_capacity) {
        owner->raw = allocator_resize(store->allocator, store->raw, store->raw_capacity, size);
        owner->raw_capacity = size;
    }
    memcpy(store->raw, record_at(store, place), size - value.size);
    memcpy(store->raw + size - value.size, value.data, value.size);
    return store->raw;
}

bool store_next(const struct store *store, uint64_t *position, struct record *ret_record,
                struct kv_bytes *ret_raw)
{
    uint64_t place;
    bool is_apart;

    if (!store_next_head(store, position, ret_record, &place))
        return false;
    is_apart = ret_record->value.data == NULL && ret_record->value.size > 0;
    (void)store_read_value_on(store, place, ret_record);
    if (ret_raw == NULL)
        return true;
    ret_raw->size = (size_t)(*position - place);
    ret_raw->data = is_apart ? join_record(store, place, ret_raw->size, ret_record->value)
                             : record_at(store, place);
    return true;
}

/* ---- loading ---- */

/* A slab of more than half the maximum size gets a block of the maximum size. These equal blocks
 * let a new slab reuse the memory of one that has moved to a file. Getting fresh memory would
 * take longer than all the rest of the loading. */
uint8_t *store_load_begin(struct store *store, uint32_t size)
{
    uint32_t first = size < STORE_SLAB_BYTES_MAX ? size : STORE_SLAB_BYTES_MAX;

    assert(size > 0);
    return add_slab(store, size > STORE_SLAB_BYTES_MAX / 2 ? STORE_SLAB_BYTES_MAX : size, first, 0)
        ->bytes;
}

/* A large slab grows only as its bytes arrive. A few bytes of input can claim a slab of
 * gigabytes, and a failed allocation would end the process. Each step grows the slab eightfold,
 * so little of it is copied. */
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
}

/* ---- gaps ----
 *
 * A gap is a run of reserved slabs that are filled after later slabs have been
 * added.
 *
 * Positions must be in the order of revisions. So a deletion that writes its tombstones in
 * slices first reserves all the slabs that they need, and later commands write after those
 * slabs.
 *
 * A slab of a gap grows while it is filled, which moves its bytes in memory. That is safe,
 * because the slab has only tombstones, whose bytes no reader has borrowed.
 */

#define GAP_BYTES_MIN (UINT32_C(16) << 10)

uint64_t store_end(const struct store *store)
{
    uint32_t last = store->slab_count - 1;

    if (store->slab_count == store->gap_end)
        return (uint64_t)store->slab_count << 32;
    return (uint64_t)last << 32 | store->slabs[last].used;
}

uint32_t store_add_gap(struct store *store, uint32_t slab_count, int64_t revision)
{
    uint32_t first = store->slab_count;
    const struct slab slab = {.first_revision = revision};

    assert(slab_count > 0);
    for (uint32_t i = 0; i < slab_count; i++)
        (void)store_push_slab(store, &slab);
    store->gap_end = store->slab_count;
    store->mark_count = 0; /* store->marks belongs to the slab before the gap */
    return first;
}

static void resize_slab(struct store *store, struct slab *slab, uint64_t size)
{
    assert(size >= slab->used);
    assert(size <= UINT32_MAX);
    slab->bytes = allocator_resize(store->allocator, slab->bytes, slab->size, (size_t)size);
    store->memory_bytes += size - slab->size;
    slab->size = (uint32_t)size;
}

uint64_t store_fill_gap(struct store *store, uint32_t number, const struct record *record)
{
    struct slab *slab = &store->slabs[number];
    uint64_t needed = (uint64_t)slab->used + RECORD_HEAD_BYTES_MAX + record->key.size;
    uint64_t doubled = 2 * (uint64_t)slab->size;
    uint32_t offset = slab->used;

    assert(number < store->gap_end);
    assert(slab->filed == NULL);
    assert(!slab->is_moving);
    assert(record->tombstone);
    assert(record->revision.main == slab->first_revision);
    if (needed > slab->size) {
        doubled = doubled < UINT32_MAX ? doubled : UINT32_MAX;
        doubled = doubled > GAP_BYTES_MIN ? doubled : GAP_BYTES_MIN;
        resize_slab(store, slab, needed > doubled ? needed : doubled);
    }
    slab->used = (uint32_t)(kv_record_write(slab->bytes + offset, record) - slab->bytes);
    store->total += slab_sum_record(slab, offset, record);
    slab->record_count++;
    store->record_count++;
    store->record_bytes += slab->used - offset;
    return (uint64_t)number << 32 | offset;
}

void store_close_gap(struct store *store, uint32_t number)
{
    struct slab *slab = &store->slabs[number];

    assert(number < store->gap_end);
    assert(!slab->is_moving);
    if (slab->used > 0 && slab->used < slab->size)
        resize_slab(store, slab, slab->used);
    if (store->next_to_write > number)
        store->next_to_write = number;
}

/* ---- renumbering ----
 *
 * Removes the entries of empty slabs from the store's table.
 *
 * A position has the number of its slab, so a slab keeps its entry when compaction has emptied it.
 * To free such entries, each later slab takes the lowest number that keeps the slabs in order. That
 * happens one slab at a time, so a run of vacant entries travels up the table. It collects the empty
 * slabs on its way, and is cut off at the end.
 *
 *     a - b - - c d        a-d slabs with records    - empty    . vacant
 *     a b . . . c d
 *     a b c . . . d
 *     a b c d
 *
 * A vacant entry is an empty slab whose first_revision means nothing.
 */

static bool slab_is_empty(const struct slab *slab)
{
    return slab->bytes == NULL && slab->filed == NULL;
}

uint32_t store_count_empty(const struct store *store)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i + 1 < store->slab_count; i++)
        count += slab_is_empty(&store->slabs[i]);
    return count;
}

uint32_t store_next_to_renumber(struct store *store)
{
    if (store->vacant_end == 0) {
        while (!slab_is_empty(&store->slabs[store->vacant_first]))
            store->vacant_first++;
        store->vacant_end = store->vacant_first + 1;
    }
    assert(store->vacant_end < store->slab_count);
    while (store->vacant_end + 1 < store->slab_count &&
           slab_is_empty(&store->slabs[store->vacant_end]))
        store->vacant_end++;
    return store->vacant_end;
}

uint32_t store_renumbered_bound(const struct store *store, uint32_t bound)
{
    if (bound <= store->vacant_first)
        return bound;
    if (bound <= store->vacant_end)
        return store->vacant_first;
    return store->vacant_end + 1 == store->slab_count ? store->vacant_first + 1 : bound;
}

/* Updates the slab numbers in a job. That is safe while the job runs, because the worker thread
 * never reads these numbers. */
static void renumber_sources(const struct store *store, struct slab_job *job)
{
    for (size_t i = 0; job != NULL && i < job->source_count; i++) {
        uint32_t *number = &job->sources[i].number;

        if (*number >= store->vacant_first && *number <= store->vacant_end)
            *number = *number == store->vacant_end ? store->vacant_first : STORE_NO_SLAB;
    }
}

static void cut_table(struct store *store)
{
    uint32_t capacity = store->slab_capacity;

    assert(store->vacant_end == store->slab_count);
    assert(store->vacant_first > 0);
    store->slab_count = store->vacant_first;
    store->vacant_first = store->vacant_end = 0;
    while (capacity / 2 > store->slab_count)
        capacity /= 2;
    store->slabs = allocator_resize(store->allocator, store->slabs,
                                    store->slab_capacity * sizeof(struct slab),
                                    capacity * sizeof(struct slab));
    store->slab_capacity = capacity;
}

void store_renumber(struct store *store)
{
    struct slab *slab = &store->slabs[store->vacant_first];

    assert(store->vacant_first < store->vacant_end && slab_is_empty(slab));
    assert(store->vacant_end < store->slab_count);
    renumber_sources(store, store->flush);
    renumber_sources(store, store->rewrite);
    renumber_sources(store, store->check);
    store->next_to_write = store_renumbered_bound(store, store->next_to_write);
    store->needed_end = store_renumbered_bound(store, store->needed_end);
    store->gap_end = store_renumbered_bound(store, store->gap_end);
    *slab = store->slabs[store->vacant_end];
    store->slabs[store->vacant_end] = (struct slab){.first_revision = slab->first_revision};
    if (slab->filed != NULL)
        slab->filed->number = store->vacant_first;
    store->vacant_first++;
    if (++store->vacant_end == store->slab_count)
        cut_table(store);
}
