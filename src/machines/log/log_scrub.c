/* SPDX-License-Identifier: MIT */
/* log_scrub.c -- holds the kept items against the sum of their checksums; see log_items.h.
 *
 * A pass begins with the sum, and subtracts each item that it visits, or that is dropped before its turn. Nothing
 * may be left at the end.
 */
#include "log_items.h"

struct scrub_slice log_items_scrub(struct log_items *items, uint64_t work)
{
    struct log_scrub *scrub = &items->scrub;
    struct scrub_slice slice = {.done = 0};

    if (scrub->end == 0)
        *scrub = (struct log_scrub){items->first, items->last + 1, items->sum};
    for (; slice.done < work && scrub->next < scrub->end; scrub->next++) {
        scrub->rest -= log_items_checksum(items, scrub->next);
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
