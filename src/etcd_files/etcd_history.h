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

/* The size of a revision as a key in etcd's database. The revision of a deletion has one more
 * byte. */
#define ETCD_REVISION_BYTES 17u
#define ETCD_ENTRY_PARTS 5u

struct etcd_history { /* an iterator over the history, which may be copied */
    struct kv_walk walk;
    bool is_at_keyless, has_passed_keyless;
};

/* One entry of etcd's bucket `key`: the revision, directly followed by the encoded change. The
 * struct points into itself. It is valid until the store changes. */
struct etcd_entry {
    /* The change that the entry encodes. Its key is empty for the change without a key that
     * `etcdutl snapshot restore --bump-revision` leaves; see kv_keyless(). */
    struct kv_change change;
    size_t key_bytes, bytes;
    struct kv_bytes parts[ETCD_ENTRY_PARTS];
    uint8_t own[ETCD_REVISION_BYTES + 1 + 6 * (1 + VARINT_BYTES_MAX)];
};

/* Encodes any change as an entry of etcd's bucket `key`. Use it for changes that do not come
 * from etcd_history_next(). */
void etcd_entry_init(struct etcd_entry *entry, const struct kv_change *change);

/* Gets the next entry, or returns false at the end. It does not read a value that is in a slab
 * file; call etcd_history_add_value() for that. */
bool etcd_history_next(struct etcd_history *history, struct etcd_entry *ret_entry);
void etcd_history_add_value(const struct etcd_history *history, struct etcd_entry *entry);

/* Gets the current entry once more. That is necessary if the store may have changed. */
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
