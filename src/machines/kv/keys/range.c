/* SPDX-License-Identifier: MIT */
/* range.c -- reads ranges of keys, at the current revision or at a past one.
 *
 * A reader works in slices. If it reads the current state, its first slice visits the first
 * keys, and gets the count of the whole range from the index, which is quick. Later slices
 * ignore all records that are newer than the first slice, so they see the same state.
 */
#include <assert.h>

#include "kv_inside.h"

enum kv_error kv_check_revision(const struct kv *kv, int64_t revision)
{
    if (revision <= 0)
        return KV_OK;
    if (revision > kv->revision)
        return KV_FUTURE_REVISION;
    return revision < kv->compacted ? KV_COMPACTED : KV_OK;
}

/* ---- slices ---- */

/* The remaining budget of a slice. */
struct slice {
    struct key_slice keys;
    size_t bytes;
    kv_visit *visit;
    void *context;
};

static bool reads_values(const struct kv_reader *reader)
{
    return !reader->request.keys_only && !reader->measures;
}

static void show(struct kv_reader *reader, uint64_t position, struct slice *slice)
{
    struct record record;
    struct kv_pair pair;
    size_t size;

    if (reads_values(reader))
        (void)store_read(&reader->kv->store, position, &record);
    else
        store_read_head(&reader->kv->store, position, &record);
    pair = kv_pair_of(&record);
    if (reader->request.keys_only)
        pair.value = (struct kv_bytes){NULL, 0};
    reader->shown = position;
    slice->visit(slice->context, &pair);
    size = pair.key.size + pair.value.size;
    slice->bytes -= size < slice->bytes ? size : slice->bytes;
    reader->left--;
}

/* Returns the most pairs that the visitor may get. */
static uint64_t wanted(const struct kv_range_request *request)
{
    if (request->count_only)
        return 0;
    return request->limit > 0 ? request->limit : UINT64_MAX;
}

static void look_ahead(const struct kv_reader *reader, const struct span *span,
                       const struct horizon *horizon)
{
    if (reader->request.range_end.size == 0)
        return;
    index_prefetch_at(&reader->kv->index, &span->from, horizon);
    if (reads_values(reader) && reader->left > 1)
        index_expect(&reader->kv->index, &span->from, horizon);
}

/* Moves to the next key. Deleted keys stay in the index until a compaction, and a queue or a lock
 * leaves many. So a long run of them is passed with one search. */
static void pass_key(const struct index *index, struct span *span, unsigned *deleted_run)
{
    constexpr unsigned DELETED_RUN_MAX = 64;
    uint64_t before;

    index_next(&span->from);
    if (*deleted_run < DELETED_RUN_MAX)
        return;
    *deleted_run = 0;
    before = index_alive_before(index, &span->from);
    if (before < index_alive_before(index, &span->to))
        index_seek_alive(index, before, &span->from);
    else
        span->from = span->to;
}

static bool read_now(struct kv_reader *reader, struct span *span, struct slice *slice)
{
    const struct kv *kv = reader->kv;
    struct key_index *key_index;
    unsigned deleted_run = 0;

    for (; reader->left > 0 && slice->keys.left > 0 && slice->bytes > 0 &&
           (key_index = span_at(kv, span)) != NULL;
         pass_key(&kv->index, span, &deleted_run)) {
        key_slice_count(&slice->keys, &kv->store);
        deleted_run = key_index_alive(*key_index) ? 0 : deleted_run + 1;
        if (deleted_run > 0)
            continue;
        look_ahead(reader, span, nullptr);
        show(reader, key_index_last(*key_index), slice);
        reader->count++;
    }
    reader->is_counted = true;
    if (span_at(kv, span) == NULL)
        return false;
    reader->count += span_count(kv, span);
    reader->request.moment = kv_moment(kv);
    return reader->left > 0;
}

/* Finds the put that gave the key its value at the moment that `horizon` describes. */
static bool find_put(const struct kv *kv, struct key_index key_index, const struct horizon *horizon,
                     uint64_t *ret_position)
{
    return key_index_get(key_index, &kv->store, horizon, ret_position) &&
           (kv->deletions == NULL || !kv_is_deleted_at(kv, *ret_position, horizon));
}

static bool read_past(struct kv_reader *reader, struct span *span, struct slice *slice)
{
    const struct kv *kv = reader->kv;
    struct horizon horizon = {.end = reader->request.moment};
    struct key_index *key_index;
    uint64_t position;

    if (horizon.end == 0)
        horizon = store_horizon(&kv->store, reader->request.revision);
    for (; (reader->left > 0 || !reader->is_counted) && (key_index = span_at(kv, span)) != NULL;
         index_next(&span->from)) {
        if (slice->keys.left == 0 || slice->bytes == 0)
            return true;
        key_slice_count(&slice->keys, &kv->store);
        if (reader->left > 0)
            look_ahead(reader, span, &horizon);
        if (!find_put(kv, *key_index, &horizon, &position))
            continue;
        reader->count += !reader->is_counted;
        if (reader->left > 0)
            show(reader, position, slice);
    }
    return false;
}

/* Returns true if the request reads the current state. A request for the revision kv->revision
 * does not, if a txn has made changes already: those belong to the next revision. */
static bool is_now(const struct kv *kv, const struct kv_range_request *request)
{
    return request->moment == 0 &&
           (request->revision <= 0 || (request->revision == kv->revision && kv->sub == 0));
}

/* ---- readers ---- */

enum kv_error kv_reader_init(struct kv_reader *reader, const struct kv *kv,
                             const struct kv_range_request *request)
{
    enum kv_error error = request->moment != 0 ? KV_OK : kv_check_revision(kv, request->revision);

    if (error == KV_OK)
        *reader = (struct kv_reader){
            .kv = kv,
            .request = *request,
            .left = wanted(request),
            .keys_per_step = kv->keys_per_step,
            .bytes_per_step = KV_STEP_BYTES,
        };
    return error;
}

bool kv_reader_step(struct kv_reader *reader, kv_visit *visit, void *context)
{
    struct slice slice = {{.left = reader->keys_per_step}, reader->bytes_per_step, visit, context};
    const struct kv *kv = reader->kv;
    struct kv_bytes key = reader->has_place ? store_key(&kv->store, reader->place)
                                            : reader->request.key;
    struct span span;
    bool more;

    assert(reader->request.count_only || visit != NULL);
    if (!span_find(kv, key, reader->request.range_end, &span))
        return false;
    if (kv->shown.is_switching && is_now(kv, &reader->request))
        reader->request.moment = kv_moment(kv);
    more = is_now(kv, &reader->request) ? read_now(reader, &span, &slice)
                                        : read_past(reader, &span, &slice);
    if (more)
        reader->place = key_index_last(*span_at(kv, &span));
    reader->has_place = more;
    return more;
}

void kv_reader_know_count(struct kv_reader *reader, uint64_t count)
{
    assert(!is_now(reader->kv, &reader->request));
    reader->count = count;
    reader->is_counted = true;
}

void kv_reader_narrow(struct kv_reader *reader, uint32_t keys, size_t bytes)
{
    assert(keys > 0 && bytes > 0);
    if (keys < reader->keys_per_step)
        reader->keys_per_step = keys;
    if (bytes < reader->bytes_per_step)
        reader->bytes_per_step = bytes;
}

struct kv_bytes kv_reader_next_key(const struct kv_reader *reader)
{
    assert(reader->has_place);
    return store_key(&reader->kv->store, reader->place);
}

void kv_reader_rewind(struct kv_reader *reader)
{
    reader->left = wanted(&reader->request);
    reader->is_counted = reader->is_counted && reader->request.moment != 0;
    reader->count = reader->is_counted ? reader->count : 0;
    reader->has_place = false;
}

struct kv_range_result kv_reader_result(const struct kv_reader *reader)
{
    const struct kv_range_request *request = &reader->request;

    return (struct kv_range_result){
        .count = reader->count,
        .more = !request->count_only && request->limit > 0 && reader->count > request->limit,
    };
}

struct kv_pair kv_pair_at(const struct kv *kv, uint64_t place)
{
    struct record record;

    (void)store_read(&kv->store, place, &record);
    return kv_pair_of(&record);
}

struct kv_pair kv_head_at(const struct kv *kv, uint64_t place)
{
    struct record record;

    store_read_head(&kv->store, place, &record);
    return kv_pair_of(&record);
}

struct kv_pair kv_pair_again(const struct kv *kv, uint64_t place)
{
    struct record record;

    store_read_again(&kv->store, place, &record);
    return kv_pair_of(&record);
}

void kv_prefetch_at(const struct kv *kv, const uint64_t *places, size_t count)
{
    for (size_t i = 0; i < count; i++)
        store_prefetch(&kv->store, places[i]);
    for (size_t i = 0; i < count; i++)
        store_prefetch_further(&kv->store, places[i]);
}

enum kv_error kv_range(const struct kv *kv, const struct kv_range_request *request, kv_visit *visit,
                       void *context, struct kv_range_result *ret_result)
{
    struct kv_reader reader;
    enum kv_error error = kv_reader_init(&reader, kv, request);

    if (error != KV_OK)
        return error;
    reader.keys_per_step = KEY_SLICE_WHOLE;
    reader.bytes_per_step = SIZE_MAX;
    while (kv_reader_step(&reader, visit, context)) {}
    *ret_result = kv_reader_result(&reader);
    return KV_OK;
}

uint64_t kv_estimate_keys(const struct kv *kv, struct kv_bytes key, struct kv_bytes range_end)
{
    struct span span;

    return span_find(kv, key, range_end, &span) ? span_count(kv, &span) : 0;
}
