/* SPDX-License-Identifier: MIT */
/* range_sort.h -- sorts and filters the pairs of a range, for requests that want another order than
 * by key, or that have bounds on revisions.
 *
 *     range_sort_begin -> range_sort_add x N -> range_sort_step until it returns false -> count, range_sort_place
 *
 * The bounds are applied first, then the order, then the limit. Pairs that compare equal stay in
 * key order. Each call does a bounded piece of work. The sort keeps only the pairs' positions in
 * the store, because their bytes may move between two steps.
 */
#ifndef DECREE_ETCD_RANGE_SORT_H
#define DECREE_ETCD_RANGE_SORT_H

#include "kv_messages.h"
#include "spool.h"

struct range_item {
    uint64_t place;
    /* The field by which the pair is sorted, as a number. Different values may have the same
     * number. */
    uint64_t rank;
    uint64_t number; /* the item's place in the order of keys */
};

struct range_source {
    const void *context;
    struct kv_pair (*pair_at)(const void *context, uint64_t place);
    const struct allocator *heap; /* allocates the items; if NULL, malloc() does */
};

struct range_sort {
    const struct range_request *request;
    struct range_source source;
    size_t count; /* after the last step, the number of requested pairs */
    bool more;    /* The request's limit has left some pairs out. */
    bool failed;  /* Memory has run out, so pairs may be missing. */

    /* The remaining fields are private to range_sort.c. */
    struct range_item *items;
    size_t capacity, keep;
    uint64_t added;
    uint64_t
        pivot; /* the place of the first pair; values are ranked by how they differ from its value */
    size_t held;               /* `count` before the limit was applied */
    struct range_item *merged; /* The current pass of the merge sort writes its output here. */
    size_t run;                /* the length of the sorted runs that this pass merges */
    size_t at;                 /* pairs that this pass has sorted or merged */
    /* The rests of the two runs that are being merged are [left, middle) and [right, end). */
    size_t left, middle, right, end;
};

/* Returns true if the request needs a range_sort, because kv_range() alone cannot answer it. */
bool range_is_sorted(const struct range_request *request);

/* Returns true if the values are sent, or decide the order. */
bool range_needs_values(const struct range_request *request);

/* Returns how many pairs to read from the store, in key order. 0 means the whole range. */
uint64_t range_fetch_limit(const struct range_request *request);

/* Begins a sort without any pairs. `request` is borrowed. */
void range_sort_begin(struct range_sort *sort, const struct range_request *request,
                      struct range_source source);

/* Adds a pair. Pairs must come in the order of their keys. */
void range_sort_add(struct range_sort *sort, const struct kv_pair *pair, uint64_t place);

/* Does a slice of the sorting. Returns true if there is more to do. */
bool range_sort_step(struct range_sort *sort);

/* Returns the place of the pair that comes at this index, after the last step. */
uint64_t range_sort_place(const struct range_sort *sort, size_t index);
void range_sort_release(struct range_sort *sort);

#endif
