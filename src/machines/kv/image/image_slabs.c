/* SPDX-License-Identifier: MIT */
/* image_slabs.c -- copies slabs into an image, and leaves out the compacted records.
 *
 *     store   |aaa--aa|aaaa|--a---|aaaaaaaa|      a kept   - compacted
 *     image   |aaaaaaaaaa|aaaaaaaa|
 *
 * A slab without compacted records is copied as it is. In other slabs, these records are found by the
 * offsets that store_waste() has noted, and each leaves a gap. A record's offset in the image is lower
 * by the size of the gaps before it. If little remains of successive slabs, they share one slab in the
 * image.
 */
#include "image_slabs.h"

#include <assert.h>
#include <stdlib.h>

#include "array.h"
#include "key_index.h"
#include "store_files.h"

#define WALK_NS 40u            /* the estimated time to visit a record in a slab */
#define WALK_RECORDS 2048u     /* One call visits at most this many records. */
#define SUMMED_BYTES_PER_NS 4u /* the estimated speed of copying and summing */
#define SLABS_AHEAD 8u         /* This many slabs are read from their files in advance. */

/* The bitmap `lacking` marks the records that the image leaves out. It has one bit for this many
 * bytes of a slab. No record is shorter, so no two records share a bit. */
#define UNIT_BYTES 4u

struct image_gap {
    uint32_t end;     /* the offset at which the gap ends */
    uint32_t removed; /* the total size of this gap and all earlier ones */
};

bool image_slabs_init(struct image_slabs *slabs, const struct store *store)
{
    const struct slab *last = store->slab_count > 0 ? &store->slabs[store->slab_count - 1] : NULL;

    *slabs = (struct image_slabs){.store = store,
                                  .count = store->slab_count,
                                  .zeroed_pages = slab_folder_zeroed_pages(store->folder)};
    if (last != NULL) {
        slabs->has_open = store->slab_count > store->gap_end;
        slabs->last_used = last->used;
        slabs->last_records = last->record_count;
    }
    slabs->all = calloc((size_t)slabs->count + 1, sizeof(slabs->all[0]));
    return slabs->all != NULL;
}

void image_slabs_release(struct image_slabs *slabs)
{
    for (uint32_t i = 0; slabs->all != NULL && i < slabs->count; i++) {
        free(slabs->all[i].obsolete);
        free(slabs->all[i].gaps);
    }
    free(slabs->all);
    free(slabs->lacking);
    slabs->all = NULL;
    slabs->lacking = NULL;
}

/* Returns true if the slab may have records that are newer than the image. */
static bool is_open(const struct image_slabs *slabs, uint32_t number)
{
    return slabs->has_open && number + 1 == slabs->count;
}

static uint32_t used_bytes(const struct image_slabs *slabs, uint32_t number)
{
    return is_open(slabs, number) ? slabs->last_used : slabs->store->slabs[number].used;
}

bool image_slabs_has(const struct image_slabs *slabs, uint64_t mark)
{
    uint64_t position = mark >> KEY_INDEX_SHIFT;
    uint32_t number = (uint32_t)(position >> 32);

    if (is_open(slabs, number))
        return (uint32_t)position < slabs->last_used;
    return number < slabs->count;
}

bool image_slabs_leave_out(struct image_slabs *slabs, uint64_t position)
{
    struct image_slab *slab = &slabs->all[position >> 32];

    assert(position >> 32 < slabs->count && !slab->is_measured);
    if (!ARRAY_RESERVE(slab->obsolete, slab->obsolete_capacity, slab->obsolete_count + 1, 4))
        return false;
    slab->obsolete[slab->obsolete_count++] = (uint32_t)position;
    return true;
}

/* ---- a bit for each record of a slab ---- */

static void set_lacking(struct image_slabs *slabs, const uint32_t *offsets, size_t count)
{
    for (size_t i = 0; i < count; i++)
        slabs->lacking[offsets[i] / (64 * UNIT_BYTES)] |= UINT64_C(1)
                                                          << (offsets[i] / UNIT_BYTES) % 64;
}

static bool is_lacking(const struct image_slabs *slabs, uint32_t offset)
{
    return (slabs->lacking[offset / (64 * UNIT_BYTES)] >> (offset / UNIT_BYTES) % 64 & 1) != 0;
}

/* Sets a bit for each record of the next slab that the image leaves out. Returns false when out of
 * memory. */
static bool find_lacking(struct image_slabs *slabs)
{
    const struct slab *source = &slabs->store->slabs[slabs->next];
    const struct image_slab *slab = &slabs->all[slabs->next];
    size_t words = source->used / (64 * UNIT_BYTES) + 1;

    if (!ARRAY_RESERVE(slabs->lacking, slabs->lacking_words, words, 1))
        return false;
    memset(slabs->lacking, 0, words * sizeof(slabs->lacking[0]));
    set_lacking(slabs, source->wasted, source->filed == NULL ? source->wasted_count : 0);
    set_lacking(slabs, slab->obsolete, slab->obsolete_count);
    return true;
}

/* ---- gaps ---- */

static bool add_gap(struct image_slab *slab, uint32_t *capacity, uint32_t at, uint32_t end)
{
    uint32_t removed = slab->gap_count > 0 ? slab->gaps[slab->gap_count - 1].removed : 0;

    if (slab->gap_count > 0 && slab->gaps[slab->gap_count - 1].end == at)
        slab->gap_count--;
    else if (!ARRAY_RESERVE(slab->gaps, *capacity, slab->gap_count + 1, 16))
        return false;
    slab->gaps[slab->gap_count++] = (struct image_gap){end, removed + (end - at)};
    return true;
}

/* Returns the offset at which the record at `at` ends. *ret_is_kept says whether the image keeps
 * that record. A slab in a file may have a gap at `at`; then this returns the end of the gap.
 * The slab may move from memory to a file between two calls. */
static uint32_t find_end(const struct image_slabs *slabs, uint32_t at, uint32_t used,
                         bool *ret_is_kept)
{
    const struct slab *source = &slabs->store->slabs[slabs->next];
    struct slab_item item;

    *ret_is_kept = false;
    if (source->bytes != NULL)
        item.size = (uint32_t)(kv_record_read(source->bytes + at, &item.record) - source->bytes) -
                    at;
    else if (source->filed == NULL || !store_filed_next(slabs->store, source, at, &item))
        return used;
    else if (item.name > at)
        return item.name < used ? item.name : used;
    *ret_is_kept = !is_lacking(slabs, at);
    return at + item.size;
}

/* Scans some more records of the next slab, and notes the gaps that the omitted ones leave. */
static void find_gaps(struct image_slabs *slabs, struct image_out *out)
{
    struct image_slab *slab = &slabs->all[slabs->next];
    uint32_t used = slab->used, count = 0;

    if (slabs->measured == 0)
        out->failed = !find_lacking(slabs);
    for (; slabs->measured < used && count < WALK_RECORDS && !out->failed; count++) {
        bool is_kept;
        uint32_t at = slabs->measured, next = find_end(slabs, at, used, &is_kept);

        if (is_kept) {
            slab->kept += next - at;
            slab->kept_records++;
        } else {
            out->failed = !add_gap(slab, &slabs->gap_capacity, at, next);
        }
        slabs->measured = next;
    }
    out->work_ns += count * WALK_NS;
    slab->is_measured = slabs->measured == used;
}

/* Does a slice of the work of counting the bytes and records that the image keeps of the next
 * slab. */
static void measure_slab(struct image_slabs *slabs, struct image_out *out)
{
    const struct slab *source = &slabs->store->slabs[slabs->next];
    struct image_slab *slab = &slabs->all[slabs->next];

    /* Read the slab's size only in the first slice. A slab that has only compacted records may
     * become empty between two slices. */
    if (slabs->measured == 0)
        slab->used = source->used == 0 ? 0 : used_bytes(slabs, slabs->next);
    if (source->waste > 0 || slab->obsolete_count > 0 || source->used == 0) {
        find_gaps(slabs, out);
    } else {
        slab->kept = slab->used;
        slab->kept_records = is_open(slabs, slabs->next) ? slabs->last_records
                                                         : source->record_count;
        slab->is_measured = true;
    }
    if (!slab->is_measured)
        return;
    free(slab->obsolete);
    slab->obsolete = NULL;
    slabs->measured = slabs->gap_capacity = 0;
}

static uint32_t gap_begin(const struct image_slab *slab, uint32_t gap)
{
    uint32_t before = gap > 0 ? slab->gaps[gap - 1].removed : 0;

    return slab->gaps[gap].end - (slab->gaps[gap].removed - before);
}

uint64_t image_slabs_mark(const struct image_slabs *slabs, uint64_t mark)
{
    uint64_t position = mark >> KEY_INDEX_SHIFT;
    const struct image_slab *slab = &slabs->all[position >> 32];
    uint32_t offset = (uint32_t)position, low = 0, high = slab->gap_count;

    assert((mark & KEY_INDEX_LIST) == 0);
    while (low < high) { /* Binary search for the number of gaps before the offset. */
        uint32_t middle = low + (high - low) / 2;

        if (slab->gaps[middle].end <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    if (low > 0)
        offset -= slab->gaps[low - 1].removed;
    position = (uint64_t)slab->number << 32 | (slab->base + offset);
    return position << KEY_INDEX_SHIFT | (mark & KEY_INDEX_DELETED);
}

/* ---- the slabs of the image ---- */

/* Prefetches slabs from their files before it is their turn, so that no page fault waits for the
 * disk. */
static void prefetch_slabs(struct image_slabs *slabs)
{
    const struct slab_folder *folder = slabs->store->folder;

    for (; slabs->prefetched < slabs->count && slabs->prefetched <= slabs->next + SLABS_AHEAD;
         slabs->prefetched++) {
        const struct filed_slab *filed = slabs->store->slabs[slabs->prefetched].filed;

        if (filed == NULL || folder->disk.prefetch == NULL)
            continue;
        folder->disk.prefetch(folder->disk.context, filed->table.bytes, filed->table.size);
        folder->disk.prefetch(folder->disk.context, filed->table.values, filed->table.value_bytes);
    }
}

static bool slab_fits(const struct image_slabs *slabs, const struct image_slab *slab)
{
    return slabs->size == 0 || slab->kept == 0 ||
           (slab->kept <= STORE_SLAB_BYTES_MAX &&
            slabs->size + slab->kept <= STORE_SLAB_BYTES_MAX &&
            slabs->record_count + slab->kept_records <= STORE_SLAB_RECORDS_MAX);
}

/* Measures the store's next slab, or adds it to the next slab of the image. Returns false if it
 * does not fit, or if no slab is left. */
static bool plan_slab(struct image_slabs *slabs, struct image_out *out)
{
    struct image_slab *slab = &slabs->all[slabs->next];

    if (slabs->next == slabs->count)
        return false;
    prefetch_slabs(slabs);
    if (!slab->is_measured) {
        measure_slab(slabs, out);
        return true;
    }
    if (!slab_fits(slabs, slab))
        return false;
    slab->number = slabs->number;
    slab->base = slabs->size;
    slabs->size += slab->kept;
    slabs->record_count += slab->kept_records;
    slabs->next++;
    return true;
}

static void write_sums(const struct store *store, const struct slab *source, struct image_out *out)
{
    struct slab_item item;

    for (uint32_t name = 0; store_filed_next(store, source, name, &item);
         name = item.name + item.size) {
        uint8_t *entry = slab_item_is_apart(&item) ? image_out_add(out, IMAGE_SUM_BYTES) : NULL;

        out->work_ns += WALK_NS;
        if (entry == NULL)
            continue;
        image_put_u64(entry, (uint64_t)item.record.revision.main);
        image_put_u64(entry + 8, (uint64_t)item.record.revision.sub);
        image_put_u64(entry + 16, item.sum);
    }
}

static void write_slab_head(struct image_slabs *slabs, struct image_out *out)
{
    uint8_t *data = image_out_add(out, 4);

    if (data != NULL)
        image_put_u32(data, slabs->size);
    for (uint32_t i = slabs->first; slabs->passes_damage && i < slabs->next; i++) {
        const struct slab *source = &slabs->store->slabs[i];

        slabs->all[i].is_unchecked = source->filed != NULL &&
                                     source->filed->damage == SLAB_BAD_VALUE;
        if (slabs->all[i].is_unchecked)
            write_sums(slabs->store, source, out);
    }
    image_out_complete(out, IMAGE_SLAB);
    slabs->is_planned = true;
}

/* Advances to the next byte to be copied, which may be behind a gap or in the store's next slab.
 * Returns how many bytes follow there without a gap, or 0 if the image's slab is complete. */
static uint32_t find_run(struct image_slabs *slabs)
{
    while (slabs->first < slabs->next) {
        const struct image_slab *slab = &slabs->all[slabs->first];
        bool has_gap = slabs->gap < slab->gap_count;
        uint32_t end = has_gap ? gap_begin(slab, slabs->gap) : slab->used;

        if (slabs->from < end)
            return end - slabs->from;
        if (has_gap) {
            slabs->from = slab->gaps[slabs->gap++].end;
        } else {
            slabs->first++;
            slabs->from = slabs->gap = 0;
        }
    }
    return 0;
}

static void begin_next_slab(struct image_slabs *slabs)
{
    slabs->records_written += slabs->record_count;
    slabs->number++;
    slabs->size = slabs->record_count = 0;
    slabs->is_planned = false;
}

/* Writes a chunk of records.
 *
 * A mapped page that the disk cannot read shows zeros for a while. Checking the values may miss
 * that, because the zeros can come and go between two checks. So the image fails if any page has
 * been zeroed since the image began.
 */
static void write_records(struct image_slabs *slabs, struct image_out *out)
{
    uint32_t room = IMAGE_RECORDS_BYTES, run;

    while (room > 0 && (run = find_run(slabs)) > 0) {
        uint32_t part = run < room ? run : room;
        const struct slab *source = &slabs->store->slabs[slabs->first];
        uint8_t *data = image_out_add(out, part);

        if (data == NULL)
            return;
        if (source->filed == NULL)
            memcpy(data, source->bytes + slabs->from, part);
        else if (!store_filed_copy(slabs->store, source, slabs->from, data, part,
                                   !slabs->all[slabs->first].is_unchecked) ||
                 slab_folder_zeroed_pages(slabs->store->folder) != slabs->zeroed_pages)
            out->failed = true;
        slabs->from += part;
        room -= part;
    }
    out->work_ns += (IMAGE_RECORDS_BYTES - room) / SUMMED_BYTES_PER_NS;
    image_out_complete(out, IMAGE_RECORDS);
    if (find_run(slabs) == 0)
        begin_next_slab(slabs);
}

bool image_slabs_write(struct image_slabs *slabs, struct image_out *out)
{
    if (slabs->is_planned) {
        write_records(slabs, out);
        return true;
    }
    if (plan_slab(slabs, out))
        return true;
    if (slabs->size == 0)
        return false;
    write_slab_head(slabs, out);
    return true;
}
