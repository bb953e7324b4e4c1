/* SPDX-License-Identifier: MIT */
/* key_sort.h -- sorts keys by their bytes, without comparing them: a radix sort that begins at the front.
 *
 * Each entry holds the next seven bytes of its key, so a key is read again only if others share
 * these too. Bits that all keys of a group share cost no pass. So the time depends on the number of
 * bytes that distinguish the keys, and not on the order of the input.
 */
#ifndef DECREE_KV_KEY_SORT_H
#define DECREE_KV_KEY_SORT_H

#include <stdint.h>

#include "command.h"

struct key_place {
    uint64_t word; /* used by the sort only */
    uint32_t at;   /* the index into `keys` */
};

/* Fills the first count places in the order of the keys. Equal keys keep their order. The sort needs room for twice as
 * many places. */
void key_sort(const struct kv_bytes *keys, uint32_t count, struct key_place *places);

#endif
