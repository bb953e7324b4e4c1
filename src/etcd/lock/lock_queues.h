/* SPDX-License-Identifier: MIT */
/* lock_queues.h -- finds the keys of a lock or an election by their age.
 *
 * The store has them in the order of their names, so each question would read them all. For a lock with many keys, a member
 * therefore remembers their order. A new key is always the youngest, so it is taken from the store's history and appended. A
 * deleted key is noticed when it would be the answer. The order is only a cache, and the answers are those of the store.
 */
#ifndef DECREE_ETCD_LOCK_QUEUES_H
#define DECREE_ETCD_LOCK_QUEUES_H

#include "id_table.h"
#include "linked_list.h"
#include "lock_keys.h"

struct lock_queues { /* one for each member */
    struct backend *backend;
    struct id_table by_name;
    struct list_link by_use; /* the least recently used one first */
    size_t bytes;
    uint64_t reads; /* counts the keys and changes that were read from the store */
};

/* `backend` is borrowed, and `seed` is for a hash table. */
void lock_queues_init(struct lock_queues *queues, struct backend *backend, uint64_t seed);
void lock_queues_release(struct lock_queues *queues);

/* Finds the oldest key under the prefix, and returns false if no key exists. Of equally old keys, the
 * lowest comes first. The pair is borrowed until the store changes. */
bool lock_first(struct lock_queues *queues, const struct lock_prefix *prefix,
                struct kv_pair *ret_pair);

/* Finds the newest key under the prefix that was created before `revision`, without its value.
 * Returns false if there is none. */
bool lock_before(struct lock_queues *queues, const struct lock_prefix *prefix, int64_t revision,
                 struct kv_pair *ret_pair);

#endif
