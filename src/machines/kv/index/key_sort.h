/* SPDX-License-Identifier: MIT */
/* key_sort.h -- sorts keys by their bytes, with a radix sort that begins at the first byte.
 *
 * Each entry caches the next seven bytes of its key. A key is read again only if other keys have
 * the same seven bytes. Bits that are equal in all keys of a group are skipped without a pass.
 * So the time depends on the number of bytes that distinguish the keys, and not on the order of
 * the input.
 */
#ifndef DECREE_KV_KEY_SORT_H
#define DECREE_KV_KEY_SORT_H

#include <stdint.h>

#include "command.h"

struct key_place {
    uint64_t word; /* used by the sort only */
    uint32_t at;   /* the index into `keys` */
};

/* Sorts the keys. Afterwards places[i].at is the index of the i-th smallest key. Equal keys keep
 * their order. `places` must have room for 2 * count elements. */
void key_sort(const struct kv_bytes *keys, uint32_t count, struct key_place *places);

#endif
