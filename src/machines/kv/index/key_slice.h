/* SPDX-License-Identifier: MIT */
/* key_slice.h -- counts the keys of one slice of long work, and ends the slice early if they come from the disk.
 *
 * Keys that are neighbours in the index may be anywhere in the slab files. Once the operating system has dropped those files from
 * its cache, each key costs a disk read, and a slice of the usual length would stop the loop for a quarter of a second.
 */
#ifndef DECREE_KV_KEY_SLICE_H
#define DECREE_KV_KEY_SLICE_H

#include "store.h"

/* As key_slice.left, this value means no limit. It is for callers that do all the work at once. */
#define KEY_SLICE_WHOLE UINT32_MAX

struct key_slice { /* To begin a slice, set only `left`. */
    uint32_t left, done;
    uint64_t reads;
};

/* Counts one key as done, and may end the slice early if keys come from the disk. slice->left must
 * not be 0. */
void key_slice_count(struct key_slice *slice, const struct store *store);

#endif
