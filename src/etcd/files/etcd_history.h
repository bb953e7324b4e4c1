/* SPDX-License-Identifier: MIT */
/* etcd_history.h -- presents the history of a store as the entries of etcd's bucket `key` (etcd_database.h), for hashes and
 * snapshots.
 *
 * The bytes are exactly those that etcd writes: fields in the order of their numbers, and none that is zero or empty. The
 * caller pins the store.
 */
#ifndef DECREE_ETCD_ETCD_HISTORY_H
#define DECREE_ETCD_ETCD_HISTORY_H

#include "bytes.h"
#include "kv_walk.h"

#define ETCD_REVISION_BYTES 17u /* the key of a deletion has one more byte */
#define ETCD_ENTRY_PARTS 5u

struct etcd_history { /* may be copied, like a struct kv_walk */
    struct kv_walk walk;
    bool is_at_keyless, has_passed_keyless;
};

/* One entry: its key, which is the revision, directly followed by the message. The struct points
 * into itself, and stays valid as long as the bytes of a walk do. */
struct etcd_entry {
    /* It has no key if it is the change of kv_keyless(). */
    struct kv_change change;
    size_t key_bytes, bytes;
    struct kv_bytes parts[ETCD_ENTRY_PARTS];
    uint8_t own[ETCD_REVISION_BYTES + 1 + 6 * (1 + VARINT_BYTES_MAX)];
};

/* Makes the entry for a change that does not come from this walk. */
void etcd_entry_init(struct etcd_entry *entry, const struct kv_change *change);

/* These work like kv_walk_next_head(), kv_walk_add_value() and kv_walk_again(). */
bool etcd_history_next(struct etcd_history *history, struct etcd_entry *ret_entry);
void etcd_history_add_value(const struct etcd_history *history, struct etcd_entry *entry);
void etcd_history_again(const struct etcd_history *history, struct etcd_entry *ret_entry);

/* Returns the entry's bytes from `at` on, as far as they are contiguous in memory, and at most
 * size_max of them. */
struct kv_bytes etcd_entry_part(const struct etcd_entry *entry, size_t at, size_t size_max);

void etcd_revision_write(uint8_t data[ETCD_REVISION_BYTES], int64_t main, int64_t sub);

static inline uint64_t big_endian_read(const uint8_t *data)
{
    uint64_t number = 0;

    for (unsigned i = 0; i < 8; i++)
        number = number << 8 | data[i];
    return number;
}

static inline void big_endian_write(uint8_t *data, uint64_t number)
{
#pragma GCC unroll 8
    for (unsigned i = 0; i < 8; i++)
        data[i] = (uint8_t)(number >> (56 - 8 * i));
}

#endif
