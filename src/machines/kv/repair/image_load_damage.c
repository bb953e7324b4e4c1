/* SPDX-License-Identifier: MIT */
/* image_load_damage.c -- checks the values that the writer of an image has copied from damaged slabs; see DAMAGE in image.h. */
#include <stdlib.h>

#include "array.h"
#include "image_load_inside.h"
#include "kv_mend.h"
#include "slab_sums.h"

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

/* Copies an undamaged value from the current store, which may have the last good copy and is about
 * to be freed. That store need not be trusted, because the checksum decides. */
static bool copy_value(const struct kv *present, const struct slab_item *wanted, uint8_t *ret_value)
{
    struct revision_range range = {wanted->record.revision, wanted->record.revision};
    struct byte_buffer given = {.data = NULL};
    struct record found;
    bool is_found;

    (void)kv_mend_give(present, &range, 1, &given);
    is_found = !given.failed && given.size > 0 &&
               kv_record_check(given.data, given.data + given.size, &found) != NULL &&
               found.value.size == wanted->record.value.size &&
               slab_apart_sum(wanted->head, found.value) == wanted->sum;
    if (is_found)
        memcpy(ret_value, found.value.data, found.value.size);
    byte_buffer_release(&given);
    return is_found;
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
            (damage->present != NULL &&
             copy_value(*damage->present, &item, records + at + item.head.size)))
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
