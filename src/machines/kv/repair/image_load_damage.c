/* SPDX-License-Identifier: MIT */
/* image_load_damage.c -- checks the values that the writer of an image has copied from damaged slabs; see DAMAGE in image.h. */
#include <stdlib.h>

#include "array.h"
#include "image_load_damage.h"
#include "kv_repair.h"
#include "slab_sums.h"
#include "spare_values.h"

/* Moves *at past the entries of earlier revisions. Returns true if the next entry has this revision. */
static bool find_sum(const struct byte_buffer *sums, size_t *at, struct revision revision,
                     uint64_t *ret_sum)
{
    for (; *at < sums->size; *at += IMAGE_SUM_BYTES) {
        const uint8_t *entry = sums->data + *at;
        int order = revision_compare(
            (struct revision){(int64_t)image_get_u64(entry), (int64_t)image_get_u64(entry + 8)},
            revision);

        if (order > 0)
            return false;
        if (order == 0) {
            *ret_sum = image_get_u64(entry + 16);
            return true;
        }
    }
    return false;
}

/* A search for an intact copy of a damaged value. */
struct intact_copy_search {
    const struct slab_item *wanted;
    uint8_t *value; /* The copy is written here. */
    bool is_found;
};

/* Accepts the candidate as the value if its size and checksum match. So its source need not be
 * trusted. */
static void search_try(struct intact_copy_search *search, struct kv_bytes candidate)
{
    const struct slab_item *wanted = search->wanted;

    if (candidate.size != wanted->record.value.size ||
        slab_apart_sum(wanted->head, candidate) != wanted->sum)
        return;
    memcpy(search->value, candidate.data, candidate.size);
    search->is_found = true;
}

static void search_same_record(struct intact_copy_search *search, const struct kv *present)
{
    struct revision_range range = {search->wanted->record.revision,
                                   search->wanted->record.revision};
    struct byte_buffer given = {.data = NULL};
    struct record found;

    (void)kv_repair_give(present, &range, 1, &given);
    if (!given.failed && given.size > 0 &&
        kv_record_check(given.data, given.data + given.size, &found) != NULL)
        search_try(search, found.value);
    byte_buffer_release(&given);
}

static void search_on_pair(void *context, const struct kv_pair *pair)
{
    search_try(context, pair->value);
}

/* Tries the key's current value in the store that is being replaced. Even a record that is newer
 * than that store may have this value, because a put with ignore_value repeats the key's previous
 * value. */
static void search_same_key(struct intact_copy_search *search, const struct kv *present)
{
    const struct record *record = &search->wanted->record;
    struct kv_range_result ignored;

    if (kv_is_complete(present) && record->revision.main > kv_revision(present))
        (void)kv_range(present, &(struct kv_range_request){.key = record->key}, search_on_pair,
                       search, &ignored);
}

/* Looks for the value in the unapplied commands and in the store that is being replaced, because
 * the last intact copy may be there. Returns true if the value is repaired. */
static bool search_all(struct intact_copy_search *search, const struct image_damage *damage)
{
    const uint8_t *spare = damage->spares == NULL
                               ? NULL
                               : spare_values_find(damage->spares, search->wanted);

    if (spare != NULL)
        search_try(search, (struct kv_bytes){spare, search->wanted->record.value.size});
    if (!search->is_found && damage->present != NULL)
        search_same_record(search, *damage->present);
    if (!search->is_found && damage->present != NULL)
        search_same_key(search, *damage->present);
    return search->is_found;
}

bool image_damage_check(struct image_damage *damage, uint8_t *records, uint32_t size)
{
    struct slab_item item;
    size_t next_sum = 0;

    damage->lost_count = 0;
    for (uint32_t at = 0; at < size && next_sum < damage->sums.size; at += item.size) {
        item.size = (uint32_t)(kv_record_read(records + at, &item.record) - records) - at;
        item.head = (struct kv_bytes){records + at, item.size - item.record.value.size};
        if (!find_sum(&damage->sums, &next_sum, item.record.revision, &item.sum) ||
            slab_item_is_whole(&item) ||
            search_all(&(struct intact_copy_search){&item, records + at + item.head.size, false},
                       damage))
            continue;
        if (!ARRAY_RESERVE(damage->lost, damage->lost_capacity, damage->lost_count + 1, 16))
            return false;
        damage->lost[damage->lost_count++] = (struct lost_value){at, item.sum};
    }
    return !damage->sums.failed;
}

void image_damage_release(struct image_damage *damage)
{
    byte_buffer_release(&damage->sums);
    free(damage->lost);
    *damage = (struct image_damage){.lost = NULL};
}
