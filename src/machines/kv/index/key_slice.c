/* SPDX-License-Identifier: MIT */
/* key_slice.c -- see key_slice.h. */
#include "key_slice.h"

#include <assert.h>

#define FIRST_LOOK_KEYS 8u

/* The slice ends early if the number of disk reads has risen. Getting that number takes a system
 * call. So it is first checked after FIRST_LOOK_KEYS keys, and then each time that the count of
 * keys has doubled. */
void key_slice_count(struct key_slice *slice, const struct store *store)
{
    const struct slab_disk *disk;
    uint64_t reads;

    assert(slice->left > 0);
    if (slice->left == KEY_SLICE_WHOLE)
        return;
    slice->left--;
    slice->done++;
    if (slice->done < FIRST_LOOK_KEYS || (slice->done & (slice->done - 1)) != 0 ||
        store->mapped_bytes == 0)
        return;
    disk = &store->folder->disk;
    reads = disk->count_reads != NULL ? disk->count_reads(disk->context) : 0;
    if (slice->done > FIRST_LOOK_KEYS && reads != slice->reads)
        slice->left = 0;
    slice->reads = reads;
}
