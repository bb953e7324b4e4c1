/* SPDX-License-Identifier: MIT */
/* key_slice.h -- counts the keys of one slice of long work, and ends the slice early if they come from the disk.
 *
 * Neighbours in the index lie anywhere in the slab files. Once the kernel has dropped those from its cache, each key costs a read,
 * and a slice of the usual length would stop the loop for a quarter of a second.
 */
#ifndef DECREE_KV_KEY_SLICE_H
#define DECREE_KV_KEY_SLICE_H

#include "store.h"

#define KEY_SLICE_WHOLE UINT32_MAX /* for callers that wait for the end anyway */

struct key_slice { /* begins with only `left` set */
    uint32_t left, done;
    uint64_t reads;
};

/* For a slice that has keys left. */
void key_slice_count(struct key_slice *slice, const struct store *store);

#endif
