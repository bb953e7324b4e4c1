/* SPDX-License-Identifier: MIT */
/* image_load_records.c -- loads the records of an image into slabs, unchanged, and checks each
 * record separately.
 *
 * It notes the offsets of the records that belong to leases. So the loader can later find the
 * keys of leases without reading all records again.
 */
#include <stdlib.h>

#include "array.h"
#include "image_load_inside.h"
#include "store_files.h"

/* Limits the size of a slab in an image. Only two kinds exceed the usual size: a slab with one
 * large record, and one with the tombstones of many long keys. */
#define SLAB_SIZE_MAX (STORE_GAP_SLAB_BYTES_MAX + STORE_SLAB_BYTES_MAX)

void image_records_release(struct image_records *records)
{
    for (uint32_t i = 0; i < records->leased_capacity; i++)
        free(records->leased[i].offsets);
    image_damage_release(&records->damage);
    free(records->leased);
    records->leased = NULL;
    records->leased_capacity = 0;
}

const char *image_records_begin_slab(struct image_records *records, const uint8_t *data,
                                     size_t size)
{
    if (records->bytes != NULL)
        return "a slab begins before the last one is complete";
    if (records->damage.is_allowed ? size % IMAGE_SUM_BYTES != sizeof(uint32_t)
                                   : size != sizeof(uint32_t))
        return "the size of a slab makes no sense";
    records->size = image_get_u32(data);
    if (records->size == 0 || records->size > SLAB_SIZE_MAX)
        return "the size of a slab makes no sense";
    records->damage.sums.size = 0;
    if (size > sizeof(uint32_t))
        byte_buffer_append(&records->damage.sums, data + sizeof(uint32_t), size - sizeof(uint32_t));
    records->bytes = store_load_begin(&records->kv->store, records->size);
    records->filled = records->read = records->count = 0;
    return NULL;
}

/* ---- leased records ---- */

static struct image_leased *leased_of(struct image_records *records, uint32_t slab)
{
    uint32_t capacity = 2 * slab + 16;
    struct image_leased *leased;

    if (slab < records->leased_capacity)
        return &records->leased[slab];
    leased = realloc(records->leased, capacity * sizeof(*leased));
    if (leased == NULL)
        return NULL;
    for (uint32_t i = records->leased_capacity; i < capacity; i++)
        leased[i] = (struct image_leased){0};
    records->leased = leased;
    records->leased_capacity = capacity;
    return &records->leased[slab];
}

static bool note_leased(struct image_records *records, uint32_t offset)
{
    struct image_leased *leased = leased_of(records, records->kv->store.slab_count - 1);

    if (leased == NULL || !ARRAY_RESERVE(leased->offsets, leased->capacity, leased->count + 1, 16))
        return false;
    leased->offsets[leased->count++] = offset;
    records->leased_count++;
    return true;
}

bool image_records_is_leased(const struct image_records *records, uint64_t position)
{
    const struct image_leased *leased;
    uint32_t low = 0, high;

    if (position >> 32 >= records->leased_capacity)
        return false;
    leased = &records->leased[position >> 32];
    high = leased->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (leased->offsets[middle] < (uint32_t)position)
            low = middle + 1;
        else
            high = middle;
    }
    return low < leased->count && leased->offsets[low] == (uint32_t)position;
}

/* ---- records ---- */

static const char *take_record(struct image_records *records, const struct record *record)
{
    uint64_t position = (uint64_t)(records->kv->store.slab_count - 1) << 32 | records->read;

    if (record->revision.main <= 1 || record->revision.main > records->kv->revision ||
        revision_compare(records->last, record->revision) >= 0)
        return "a record is not in order";
    if (records->count++ == 0)
        records->first_revision = record->revision.main;
    records->last = record->revision;
    records->record_sum += image_records_hash(
        records->kv, position << KEY_INDEX_SHIFT | (record->tombstone ? KEY_INDEX_DELETED : 0u));
    records->no_memory = record->lease != 0 && !note_leased(records, records->read);
    return records->no_memory ? "out of memory" : NULL;
}

static const char *end_slab(struct image_records *records)
{
    struct image_damage *damage = &records->damage;

    if (records->read < records->size)
        return "a record makes no sense";
    if (records->count > STORE_SLAB_RECORDS_MAX)
        return "a slab has too many records";
    records->no_memory = !image_damage_check(damage, records->bytes, records->size);
    if (records->no_memory)
        return "out of memory";
    store_load_end(&records->kv->store, records->size, records->count, records->first_revision);
    if (damage->lost_count > 0 &&
        !store_file_lost_values(&records->kv->store, damage->lost, damage->lost_count))
        return "it has damaged values, and the slab file for them cannot be written";
    kv_move_slab(records->kv);
    records->bytes = NULL;
    return NULL;
}

/* If the bytes end in the middle of a record, the next call parses that record again. */
const char *image_records_add(struct image_records *records, size_t size)
{
    const uint8_t *end = records->bytes + records->filled + size, *next;
    const char *reason = NULL;
    struct record record;

    assert(size <= records->size - records->filled);
    records->filled += (uint32_t)size;
    while (reason == NULL &&
           (next = kv_record_check(records->bytes + records->read, end, &record)) != NULL) {
        reason = take_record(records, &record);
        records->read = (uint32_t)(next - records->bytes);
    }
    return reason == NULL && records->filled == records->size ? end_slab(records) : reason;
}

bool image_records_claim(struct image_records *records, uint64_t mark)
{
    const struct store *store = &records->kv->store;
    uint64_t position = mark >> KEY_INDEX_SHIFT;

    if ((mark & (KEY_INDEX_LIST | KEY_INDEX_DOOMED)) != 0 || position >> 32 >= store->slab_count ||
        (uint32_t)position >= store->slabs[position >> 32].used)
        return false;
    records->index_sum += image_records_hash(records->kv, mark);
    return true;
}
