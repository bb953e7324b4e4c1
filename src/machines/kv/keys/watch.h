/* SPDX-License-Identifier: MIT */
/* watch.h -- finds the watches that a change concerns. Each watch covers a key or a range of keys.
 *
 * All watches of the same range share a node, so a thousand watches of one key cost only one node.
 * The nodes form an interval tree: a treap ordered by the beginning of the ranges, in which each
 * node knows the furthest end in its subtree. The time to find a key's watches grows with their
 * number, and with the logarithm of the number of all ranges.
 */
#ifndef DECREE_KV_WATCH_H
#define DECREE_KV_WATCH_H

#include <stddef.h>
#include <stdint.h>

#include "allocator.h"
#include "command.h"

struct watch_range;

/* One watch. The caller embeds it anywhere in a struct of its own. */
struct watch {
    struct watch_range *range;
    struct watch *next, **link; /* the list of watches on the same range */
};

struct watch_set {
    struct allocator *allocator;
    struct watch_range *root;
    size_t range_count, watch_count;
    /* The seed for the priorities in the treap. Set it before the first watch is added. If clients
     * cannot guess it, they cannot unbalance the tree. */
    uint64_t seed;
};

void watch_set_init(struct watch_set *set, struct allocator *allocator);

/* Adds a watch on a range, which is written as in etcd. key and range_end are copied. The range
 * must not be empty. */
void watch_add(struct watch_set *set, struct watch *watch, struct kv_bytes key,
               struct kv_bytes range_end);
void watch_remove(struct watch_set *set, struct watch *watch);

/* Visits every watch whose range contains the key. `visit` may remove the watch that it is given.
 * It must not remove other watches, or add any. */
void watch_visit(const struct watch_set *set, struct kv_bytes key,
                 void (*visit)(void *context, struct watch *watch), void *context);

#endif
