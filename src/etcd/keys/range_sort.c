/* SPDX-License-Identifier: MIT */
/* range_sort.c -- sorts the pairs of a range, with a merge sort that can pause at any pair.
 *
 *     runs of RUN_PAIRS, each sorted at once --> merged in twos --> ... --> one run
 *
 * A request with a small limit needs little memory. Whenever twice as many pairs as wanted have been
 * added, they are sorted, and only the first half is kept. Pairs come in the order of keys, so an order
 * by key needs no comparison.
 */
#include "range_sort.h"

#include <assert.h>
#include <stdlib.h>

#define RUN_PAIRS 1024u
/* One step merges at most this many pairs, so that it does not hold up the loop. */
#define MERGED_PER_STEP 4096u

static bool has_bounds(const struct range_request *request)
{
    return request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
           request->min_create_revision != 0 || request->max_create_revision != 0;
}

bool range_is_sorted(const struct range_request *request)
{
    /* The store returns keys in ascending order, so that order needs no sort. */
    bool by_key = request->sort_target == SORT_KEY && request->sort_order != SORT_DESCEND;

    return !by_key || has_bounds(request);
}

bool range_needs_values(const struct range_request *request)
{
    return !request->keys_only || request->sort_target == SORT_VALUE;
}

static bool within(int64_t revision, int64_t min, int64_t max)
{
    return (min == 0 || revision >= min) && (max == 0 || revision <= max);
}

static bool is_within(const struct range_request *request, const struct kv_pair *pair)
{
    return within(pair->mod_revision, request->min_mod_revision, request->max_mod_revision) &&
           within(pair->create_revision, request->min_create_revision,
                  request->max_create_revision);
}

static int compare_bytes(struct kv_bytes a, struct kv_bytes b)
{
    size_t size = a.size < b.size ? a.size : b.size;
    int order = size > 0 ? memcmp(a.data, b.data, size) : 0;

    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* A value's rank has 16 bits for the offset at which it first differs from the pivot, and then its
 * bytes from there on. So values that begin alike, as JSON does, get different ranks. Of two values
 * below the pivot, the one that differs earlier is lower; above the pivot it is higher. */
constexpr unsigned RANK_BYTES = 6;
constexpr size_t RANK_OFFSET_MAX = 0x7ffe;
constexpr uint64_t RANK_OF_PIVOT = UINT64_C(1) << 63;

static uint64_t rank_of_value(struct kv_bytes value, struct kv_bytes pivot)
{
    size_t offset = 0, end = smaller(smaller(value.size, pivot.size), RANK_OFFSET_MAX);
    int order = compare_bytes(value, pivot);
    uint64_t rank;

    if (order == 0)
        return RANK_OF_PIVOT;
    while (offset + 8 <= end && memcmp(value.data + offset, pivot.data + offset, 8) == 0)
        offset += 8;
    while (offset < end && value.data[offset] == pivot.data[offset])
        offset++;
    rank = order < 0 ? offset : 0xffff - offset;
    for (size_t at = offset; at < offset + RANK_BYTES; at++)
        rank = rank << 8 | (at < value.size ? value.data[at] : 0);
    return rank;
}

/* Returns the number by which a pair is sorted. The casts are safe, because versions and revisions
 * are never negative. */
static uint64_t rank_of(const struct range_sort *sort, const struct kv_pair *pair)
{
    switch ((enum sort_target)sort->request->sort_target) {
    case SORT_KEY:
        return sort->added;
    case SORT_VERSION:
        return (uint64_t)pair->version;
    case SORT_CREATE:
        return (uint64_t)pair->create_revision;
    case SORT_MOD:
        return (uint64_t)pair->mod_revision;
    case SORT_VALUE:
        return rank_of_value(pair->value,
                             sort->source.pair_at(sort->source.context, sort->pivot).value);
    }
    assert(false);
    return 0;
}

static int compare_items(const void *left, const void *right, void *context)
{
    const struct range_sort *sort = context;
    const struct range_source *source = &sort->source;
    const struct range_item *a = left, *b = right;
    int order = compare_numbers(a->rank, b->rank);

    if (order == 0 && sort->request->sort_target == SORT_VALUE && a->rank != RANK_OF_PIVOT)
        order = compare_bytes(source->pair_at(source->context, a->place).value,
                              source->pair_at(source->context, b->place).value);
    if (sort->request->sort_order == SORT_DESCEND)
        order = -order;
    return order != 0 ? order : compare_numbers(a->number, b->number);
}

uint64_t range_fetch_limit(const struct range_request *request)
{
    uint64_t limit = request->limit > 0 ? (uint64_t)request->limit : 0;

    if (!range_is_sorted(request))
        return limit;
    /* This follows etcd: without a sort order, the limit applies in key order, and only those keys
     * are then sorted. */
    return request->sort_order == SORT_NONE && !has_bounds(request) && limit > 0 ? limit + 1 : 0;
}

/* ---- adding ---- */

void range_sort_begin(struct range_sort *sort, const struct range_request *request,
                      struct range_source source)
{
    bool is_short = request->limit > 0 && request->limit <= (int64_t)RUN_PAIRS / 2;

    *sort = (struct range_sort){
        .request = request, .source = source, .keep = is_short ? (size_t)request->limit : 0};
}

static void sort_run(struct range_sort *sort, size_t begin, size_t count)
{
    if (count > 1)
        qsort_r(sort->items + begin, count, sizeof(*sort->items), compare_items, sort);
}

static bool is_reversed(const struct range_sort *sort)
{
    return sort->request->sort_target == SORT_KEY && sort->request->sort_order == SORT_DESCEND;
}

static void keep_the_first(struct range_sort *sort)
{
    if (is_reversed(sort))
        memcpy(sort->items, sort->items + sort->keep, sort->keep * sizeof(*sort->items));
    else if (sort->request->sort_target != SORT_KEY)
        sort_run(sort, 0, sort->count);
    sort->count = sort->keep;
}

static void make_room(struct range_sort *sort)
{
    size_t capacity = sort->capacity == 0 ? 64 : 2 * sort->capacity;
    struct range_item *items;

    if (sort->keep > 0 && sort->count == 2 * sort->keep)
        keep_the_first(sort);
    if (sort->count < sort->capacity)
        return;
    items = spool_heap_resize(sort->source.heap, sort->items, capacity * sizeof(*items));
    if (items == NULL) {
        sort->failed = true;
        return;
    }
    sort->items = items;
    sort->capacity = capacity;
}

void range_sort_add(struct range_sort *sort, const struct kv_pair *pair, uint64_t place)
{
    if (!is_within(sort->request, pair))
        return;
    if (sort->added == 0)
        sort->pivot = place;
    make_room(sort);
    if (!sort->failed)
        sort->items[sort->count++] = (struct range_item){place, rank_of(sort, pair), sort->added};
    sort->added++;
}

/* ---- sorting ---- */

/* Begins a pass of merges. Returns true if only one run is left, so the sort is done. */
static bool begin_pass(struct range_sort *sort)
{
    sort->at = sort->end = 0;
    return sort->run >= sort->count;
}

static void begin_merge(struct range_sort *sort)
{
    sort->left = sort->at;
    sort->middle = sort->right = smaller(sort->left + sort->run, sort->count);
    sort->end = smaller(sort->middle + sort->run, sort->count);
}

static void merge_one(struct range_sort *sort)
{
    const struct range_item *items = sort->items;
    bool from_left;

    if (sort->at == sort->end)
        begin_merge(sort);
    from_left = sort->right == sort->end ||
                (sort->left < sort->middle &&
                 compare_items(&items[sort->left], &items[sort->right], sort) <= 0);
    sort->merged[sort->at++] = items[from_left ? sort->left++ : sort->right++];
}

/* Merges a slice of the pairs. Returns true if there is more to do. */
static bool merge_some(struct range_sort *sort)
{
    struct range_item *items = sort->items;

    if (sort->merged == NULL)
        sort->merged = spool_heap_resize(sort->source.heap, NULL, sort->count * sizeof(*items));
    sort->failed = sort->merged == NULL;
    for (unsigned i = 0; i < MERGED_PER_STEP && sort->at < sort->count && !sort->failed; i++)
        merge_one(sort);
    if (sort->failed || sort->at < sort->count)
        return !sort->failed;
    sort->items = sort->merged;
    sort->merged = items;
    sort->run *= 2;
    return !begin_pass(sort);
}

/* Sorts one of the initial runs. Returns true if there is more to do. */
static bool sort_next_run(struct range_sort *sort)
{
    size_t count = smaller(RUN_PAIRS, sort->count - sort->at);

    sort_run(sort, sort->at, count);
    sort->at += count;
    if (sort->at < sort->count)
        return true;
    sort->run = RUN_PAIRS;
    return !begin_pass(sort);
}

bool range_sort_step(struct range_sort *sort)
{
    if (!sort->failed && sort->request->sort_target != SORT_KEY &&
        (sort->run == 0 ? sort_next_run(sort) : merge_some(sort)))
        return true;
    sort->held = sort->count;
    sort->more = sort->request->limit > 0 && sort->added > (uint64_t)sort->request->limit;
    if (sort->more)
        sort->count = smaller(sort->count, (size_t)sort->request->limit);
    return false;
}

uint64_t range_sort_place(const struct range_sort *sort, size_t index)
{
    assert(index < sort->count);
    return sort->items[is_reversed(sort) ? sort->held - 1 - index : index].place;
}

void range_sort_release(struct range_sort *sort)
{
    (void)spool_heap_resize(sort->source.heap, sort->items, 0);
    (void)spool_heap_resize(sort->source.heap, sort->merged, 0);
    sort->items = sort->merged = NULL;
}
