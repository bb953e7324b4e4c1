/* SPDX-License-Identifier: MIT */
/* range_reader.c -- reads the pairs of a RangeRequest in slices; see range_reader.h. If the request
 * wants another order than by key, the range is read first, then sorted, then visited. */
#include "range_reader.h"

#include "arithmetic.h"

/* One step visits at most this many sorted pairs, so that it does not hold up the loop. */
#define VISITS_PER_STEP 1024u
#define VISITS_AHEAD 16u
/* One step reads about this many bytes. The number is small to keep writes fast: a write passes
 * through the event loop several times, and may wait for a step each time. */
#define BYTES_PER_STEP ((size_t)128 << 10)
#define SHORT_BYTES ((size_t)1 << 20)

static struct kv_pair pair_in_store(const void *context, uint64_t place)
{
    return kv_pair_again(context, place);
}

enum kv_error range_reader_init(struct range_reader *reader, const struct kv *kv,
                                const struct range_request *request, uint64_t moment)
{
    bool is_sorted = range_is_sorted(request) && !request->count_only;
    const struct kv_range_request wanted = {
        .key = request->key,
        .range_end = request->range_end,
        .limit = is_sorted            ? range_fetch_limit(request)
                 : request->limit > 0 ? (uint64_t)request->limit
                                      : 0,
        .revision = request->revision,
        .moment = request->revision > 0 ? 0 : moment,
        .keys_only = is_sorted ? request->sort_target != SORT_VALUE : request->keys_only,
        .count_only = request->count_only,
    };
    enum kv_error error;

    *reader = (struct range_reader){.request = request, .is_sorted = is_sorted};
    range_sort_begin(&reader->sort, request, (struct range_source){kv, pair_in_store, NULL});
    error = kv_reader_init(&reader->reader, kv, &wanted);
    if (error == KV_OK && !is_sorted)
        kv_reader_narrow(&reader->reader, UINT32_MAX, BYTES_PER_STEP);
    return error;
}

void range_reader_sort_in(struct range_reader *reader, const struct allocator *heap)
{
    reader->sort.source.heap = heap;
}

static struct kv_range_request page_of(const struct range_reader *reader)
{
    return (struct kv_range_request){.key = reader->request->key,
                                     .range_end = reader->request->range_end,
                                     .revision = reader->revision};
}

void range_reader_count_in(struct range_reader *reader, struct page_counts *counts, uint64_t store)
{
    const struct range_request *request = reader->request;
    const struct kv *kv = reader->reader.kv;
    struct kv_range_request page;

    if (reader->is_sorted || request->limit <= 0 || request->range_end.size == 0)
        return;
    reader->counts = counts;
    reader->store = store;
    reader->revision = request->revision > 0 ? request->revision : kv_revision(kv);
    page = page_of(reader);
    if (reader->revision < kv_revision(kv) &&
        page_counts_find(counts, store, kv, &page, &reader->count))
        kv_reader_know_count(&reader->reader, reader->count);
}

void range_reader_rewind(struct range_reader *reader)
{
    if (reader->is_sorted)
        reader->at = 0;
    else
        kv_reader_rewind(&reader->reader);
    if (reader->count > 0)
        kv_reader_know_count(&reader->reader, reader->count);
}

void range_reader_move(struct range_reader *reader, const struct range_request *request)
{
    reader->request = reader->sort.request = request;
    reader->reader.request.key = request->key;
    reader->reader.request.range_end = request->range_end;
}

static void gather(void *context, const struct kv_pair *pair)
{
    struct range_reader *reader = context;

    range_sort_add(&reader->sort, pair, reader->reader.shown);
}

static void prefetch_visits(const struct range_reader *reader)
{
    uint64_t places[VISITS_AHEAD];
    size_t count = 0;

    for (; count < VISITS_AHEAD && reader->at + count < reader->sort.count; count++)
        places[count] = range_sort_place(&reader->sort, reader->at + count);
    if (count > 0)
        kv_prefetch_at(reader->reader.kv, places, count);
}

static bool visit_some(struct range_reader *reader, kv_visit *visit, void *context)
{
    const struct range_sort *sort = &reader->sort;
    bool reads_values = !reader->request->keys_only && !reader->measures;
    size_t bytes = 0;

    for (unsigned i = 0; i < VISITS_PER_STEP && bytes < BYTES_PER_STEP && reader->at < sort->count;
         i++) {
        uint64_t place = range_sort_place(sort, reader->at++);
        struct kv_pair pair = reads_values ? kv_pair_at(reader->reader.kv, place)
                                           : kv_head_at(reader->reader.kv, place);

        if (reader->at % VISITS_AHEAD == 1)
            prefetch_visits(reader);
        if (reader->request->keys_only)
            pair.value = (struct kv_bytes){};
        visit(context, &pair);
        bytes += pair.key.size + pair.value.size;
    }
    return reader->at < sort->count;
}

static bool step_in_order(struct range_reader *reader, kv_visit *visit, void *context)
{
    struct kv_range_request page;

    reader->reader.measures = reader->measures;
    if (kv_reader_step(&reader->reader, visit, context))
        return true;
    if (reader->counts == NULL)
        return false;
    page = page_of(reader);
    page_counts_note(reader->counts, reader->store, &page, kv_reader_result(&reader->reader).count);
    return false;
}

bool range_reader_step(struct range_reader *reader, kv_visit *visit, void *context)
{
    if (!reader->is_sorted)
        return step_in_order(reader, visit, context);
    if (!reader->is_read && kv_reader_step(&reader->reader, gather, reader))
        return true;
    reader->is_read = true;
    if (!reader->is_ordered && range_sort_step(&reader->sort))
        return true;
    reader->is_ordered = true;
    return !reader->sort.failed && visit_some(reader, visit, context);
}

static uint64_t reader_limit(const struct kv_reader *inner)
{
    return inner->request.limit > 0 ? inner->request.limit : UINT64_MAX;
}

uint64_t range_reader_shown(const struct range_reader *reader)
{
    const struct kv_reader *inner = &reader->reader;

    if (inner->kv == nullptr || inner->request.count_only)
        return 0;
    return reader->is_sorted ? reader->at : reader_limit(inner) - inner->left;
}

/* A range of the past is taken to have as many keys as it has now. */
uint64_t range_reader_guess_rest(const struct range_reader *reader)
{
    const struct kv_reader *inner = &reader->reader;
    uint64_t shown = range_reader_shown(reader), all;

    if (reader->is_sorted)
        return reader->sort.count - shown;
    all = inner->is_counted
              ? inner->count
              : kv_estimate_keys(inner->kv, inner->request.key, inner->request.range_end);
    return min_u64(inner->left, all > shown ? all - shown : 0);
}

/* A step that wrote less than BYTES_PER_STEP was stopped by its limit on the number of keys. It has
 * used up its time, so no second step should follow at once. After any other step, this estimates
 * the size of the whole range from the average size of the pairs so far. */
bool range_reader_may_be_short(const struct range_reader *reader, size_t step_bytes, size_t bytes)
{
    const struct kv_reader *inner = &reader->reader;
    uint64_t limit = reader_limit(inner), shown = limit - inner->left,
             pairs = inner->is_counted ? min_u64(limit, inner->count) : limit;

    if (reader->is_sorted || step_bytes < BYTES_PER_STEP || bytes >= SHORT_BYTES)
        return false;
    return pairs == UINT64_MAX || pairs <= SHORT_BYTES * shown / bytes;
}

bool range_reader_result(const struct range_reader *reader, struct kv_range_result *ret_result)
{
    *ret_result = kv_reader_result(&reader->reader);
    if (reader->is_sorted)
        ret_result->more = reader->sort.more;
    return !reader->sort.failed;
}

void range_reader_release(struct range_reader *reader)
{
    range_sort_release(&reader->sort);
}
