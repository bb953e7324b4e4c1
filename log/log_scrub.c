/* SPDX-License-Identifier: MIT */
/* log_scrub.c -- the sum of the kept items' checksums, and its scrub; see log_items.h.
 *
 * A pass begins with the sum, and subtracts each item that it visits, or that is dropped before its turn. Nothing
 * may be left at the end.
 */
#include "log_items.h"
#include "quick_checksum.h"

uint64_t log_item_checksum(const uint8_t *data, size_t size, uint64_t index)
{
    return quick_checksum(data, size) * (2 * index + 1);
}

static uint64_t scrub_checksum_at(const struct log_items *items, uint64_t index)
{
    const struct log_item *item = log_items_at(items, index);

    assert(index >= items->swept);
    return log_item_checksum(item->u.data, item->size, index);
}

void log_items_sum_last(struct log_items *items)
{
    items->last_checksum = scrub_checksum_at(items, items->last);
    items->sum += items->last_checksum;
}

void log_items_unsum_first(struct log_items *items)
{
    struct log_scrub *scrub = &items->scrub;
    uint64_t sum = scrub_checksum_at(items, items->first);

    items->sum -= sum;
    if (scrub->next == items->first && scrub->next < scrub->end) {
        scrub->rest -= sum;
        scrub->next++;
    }
}

struct scrub_slice log_items_scrub(struct log_items *items, uint64_t work)
{
    struct log_scrub *scrub = &items->scrub;
    struct scrub_slice slice = {.done = 0};

    if (scrub->end == 0)
        *scrub = (struct log_scrub){items->first, items->last + 1, items->sum};
    for (; slice.done < work && scrub->next < scrub->end; scrub->next++) {
        scrub->rest -= scrub_checksum_at(items, scrub->next);
        slice.done += log_items_at(items, scrub->next)->size + SCRUB_RECORD_WORK;
    }
    if (scrub->next < scrub->end)
        slice.left = (scrub->end - scrub->next) *
                     (SCRUB_RECORD_WORK + items->kept_bytes / (items->last - items->first + 1));
    else if (scrub->rest != 0)
        slice.rot = "items of the log in memory have a wrong checksum";
    else
        scrub->end = 0;
    return slice;
}
