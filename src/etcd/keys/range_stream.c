/* SPDX-License-Identifier: MIT */
/* range_stream.c -- answers KV.RangeStream; see range_stream.h. The call outlives its handler, and
 * sends its messages in pieces. */
#include "range_stream.h"

#include <assert.h>
#include <stdlib.h>

#include "answer.h"
#include "async_call.h"
#include "kv_propose.h"
#include "memory_budget.h"
#include "range_sort.h"
#include "rights.h"
#include "spool.h"

/* The first chunk is small, as in etcd, so that the client can begin early. */
#define FIRST_CHUNK_KEYS 10u
#define CHUNK_BYTES_MAX ((size_t)256 << 10)

enum { CHUNK_RESPONSE = 1, CHUNK_PAIRS, CHUNK_MORE, CHUNK_COUNT };

struct range_stream {
    struct deferred_call deferred;
    struct byte_buffer key, range_end; /* the part of the range that is not read yet */
    int64_t revision, header_revision;
    uint64_t left;  /* pairs that the limit still allows */
    uint64_t count; /* the number of keys read so far */
    uint64_t shown; /* pairs in all chunks so far */
    bool keys_only, count_only, has_begun, is_read;
    struct spool chunk; /* the rest of the last chunk, which the client has not taken yet */
};

struct chunk {
    struct byte_buffer out;
    uint64_t pairs;
    bool keys_only;
};

const char *range_stream_refusal(const struct range_request *request)
{
    if (request->sort_order != SORT_NONE &&
        (request->sort_order != SORT_ASCEND || request->sort_target != SORT_KEY))
        return "RangeStream does not support custom sort orders";
    if (request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
        request->min_create_revision != 0 || request->max_create_revision != 0)
        return "RangeStream does not support revision filters";
    return NULL;
}

/* ---- reading ---- */

static struct kv_bytes bytes_of_buffer(const struct byte_buffer *buffer)
{
    return (struct kv_bytes){buffer->data, buffer->size};
}

static void chunk_add_pair(void *context, const struct kv_pair *pair)
{
    struct chunk *chunk = context;

    pair_write(&chunk->out, CHUNK_PAIRS, pair, chunk->keys_only);
    chunk->pairs++;
}

static size_t chunk_bytes_max(const struct grpc_call *call)
{
    const struct member_memory *memory = call_backend(call)->memory;

    return memory != NULL && memory->budget.stream_answers < CHUNK_BYTES_MAX
               ? (size_t)memory->budget.stream_answers
               : CHUNK_BYTES_MAX;
}

/* Reads one slice. Once the limit is reached, slices only count the keys. */
static enum kv_error range_stream_read(struct range_stream *stream, struct chunk *chunk)
{
    const struct grpc_call *call = stream->deferred.call;
    const struct kv_range_request request = {.key = bytes_of_buffer(&stream->key),
                                             .range_end = bytes_of_buffer(&stream->range_end),
                                             .limit = stream->left,
                                             .revision = stream->revision,
                                             .keys_only = stream->keys_only,
                                             .count_only = stream->left == 0};
    struct kv_reader reader;
    enum kv_error error = kv_reader_init(&reader, call_kv(call), &request);

    if (error != KV_OK)
        return error;
    kv_reader_narrow(&reader, stream->has_begun ? UINT32_MAX : FIRST_CHUNK_KEYS,
                     chunk_bytes_max(call));
    stream->has_begun = true;
    stream->is_read = !kv_reader_step(&reader, chunk_add_pair, chunk);
    stream->left -= chunk->pairs;
    stream->shown += chunk->pairs;
    /* The reader's count may include pairs that it has not shown yet, and the next slice would
     * count those again. So its count is used only if no more pairs will be sent. Otherwise only
     * this chunk's pairs are added. */
    stream->count += stream->is_read || stream->left == 0 ? kv_reader_result(&reader).count
                                                          : chunk->pairs;
    if (!stream->is_read) {
        struct kv_bytes next = kv_reader_next_key(&reader);

        stream->key.size = 0;
        byte_buffer_append(&stream->key, next.data, next.size);
    }
    return KV_OK;
}

static void chunk_add_totals(struct chunk *chunk, const struct range_stream *stream)
{
    struct response_header header = kv_header(stream->deferred.call, stream->header_revision);

    response_header_write(&chunk->out, &header);
    number_write(&chunk->out, CHUNK_MORE, !stream->count_only && stream->count > stream->shown);
    number_write(&chunk->out, CHUNK_COUNT, stream->count);
}

/* Reads a slice, and makes the next message of it. A slice without pairs makes no message, unless
 * it is the last. */
static enum etcd_error range_stream_fill(struct range_stream *stream)
{
    struct chunk chunk = {.keys_only = stream->keys_only};
    size_t begun = message_begin(&chunk.out, CHUNK_RESPONSE);
    enum etcd_error error = rights_on_keys(stream->deferred.call, AUTH_READ,
                                           bytes_of_buffer(&stream->key),
                                           bytes_of_buffer(&stream->range_end));

    if (error == ETCD_OK)
        error = etcd_error_of_kv(range_stream_read(stream, &chunk));
    if (error == ETCD_OK && stream->is_read)
        chunk_add_totals(&chunk, stream);
    message_end(&chunk.out, begun);
    if (error == ETCD_OK && (chunk.out.failed || stream->key.failed))
        error = ETCD_NO_MEMORY;
    if (error == ETCD_OK && (chunk.pairs > 0 || stream->is_read))
        spool_append(&stream->chunk, chunk.out.data, chunk.out.size);
    byte_buffer_release(&chunk.out);
    return error;
}

/* ---- sending ---- */

static void range_stream_free(struct range_stream *stream)
{
    spool_release(&stream->chunk);
    byte_buffer_release(&stream->key);
    byte_buffer_release(&stream->range_end);
    free(stream);
}

static enum deferred_state range_stream_end(struct range_stream *stream, bool stop,
                                            enum etcd_error error)
{
    if (deferred_call_resume(&stream->deferred, stop)) {
        if (error == ETCD_OK)
            grpc_reply_pieces_end(stream->deferred.call);
        else
            etcd_fail(stream->deferred.call, error);
    }
    range_stream_free(stream);
    return DEFERRED_DONE;
}

static enum deferred_state range_stream_step(struct deferred_call *deferred, bool stop)
{
    struct range_stream *stream = list_owner(deferred, struct range_stream, deferred);
    enum etcd_error error = ETCD_OK;
    int result;

    if (!stop && stream->chunk.first == NULL) {
        if (!grpc_may_answer(deferred->call))
            return DEFERRED_WAITS;
        error = range_stream_fill(stream);
    }
    if (stop || error != ETCD_OK)
        return range_stream_end(stream, stop, error);
    result = spool_send(&stream->chunk, deferred->call, stream->chunk.size);
    if (result == DECREE_FULL)
        return DEFERRED_WAITS;
    if (result < 0)
        return range_stream_end(stream, false, ETCD_ANSWER_NO_ROOM);
    if (result == 0 && stream->is_read)
        return range_stream_end(stream, false, ETCD_OK);
    if (result == 0)
        spool_release(&stream->chunk);
    return DEFERRED_WORKS;
}

/* Returns where call->state stores the pointer to the call's stream. That pointer overwrites the
 * request, which is not needed once the stream begins. */
static struct range_stream **range_stream_of(struct grpc_call *call)
{
    return (struct range_stream **)(void *)call->state;
}

static void range_stream_on_room(struct grpc_call *call)
{
    struct task *task = &(*range_stream_of(call))->deferred.task;

    call->answer = range_stream_on_room;
    if (task_is_queued(task))
        tasks_add(call_tasks(call), task);
}

/* ---- beginning ---- */

/* Answers a RangeStream with a single message. This is for a request with a sort target but no
 * sort order, which etcd accepts and sorts. A sorted range cannot be sent in chunks, because its
 * first pair is only known when all pairs are read. */
static void range_stream_answer_whole(struct grpc_call *call, const struct range_request *request,
                                      void (*again)(struct grpc_call *call))
{
    struct response_header header = kv_header(call, kv_revision(call_kv(call)));
    struct answer answer = {.call = call, .out = grpc_reply_begin(call)};
    size_t begun = message_begin(answer.out, CHUNK_RESPONSE);
    enum kv_error error;

    response_header_write(answer.out, &header);
    error = answer_range(&answer, request, 0);
    if (error != KV_OK) {
        answer_fail(&answer, error);
        return;
    }
    answer_message_end(&answer, begun);
    answer_end(&answer, again);
}

/* Allocates the state of a RangeStream. Returns NULL when out of memory. */
static struct range_stream *range_stream_new(struct grpc_call *call,
                                             const struct range_request *request)
{
    const struct member_memory *memory = call_backend(call)->memory;
    struct range_stream *stream = malloc(sizeof(*stream));
    int64_t revision = kv_revision(call_kv(call));

    if (stream == NULL)
        return NULL;
    *stream = (struct range_stream){
        .deferred = {.call = call, .step = range_stream_step, .is_bulk = true},
        .revision = request->revision > 0 ? request->revision : revision,
        .header_revision = revision,
        .left = request->count_only  ? 0
                : request->limit > 0 ? (uint64_t)request->limit
                                     : UINT64_MAX,
        .keys_only = request->keys_only,
        .count_only = request->count_only,
        .chunk.heap = memory != NULL ? &memory->spool_heap : NULL};
    byte_buffer_append(&stream->key, request->key.data, request->key.size);
    if (request->range_end.size > 0)
        byte_buffer_append(&stream->range_end, request->range_end.data, request->range_end.size);
    if (!stream->key.failed && !stream->range_end.failed)
        return stream;
    range_stream_free(stream);
    return NULL;
}

void range_stream_begin(struct grpc_call *call, const struct range_request *request,
                        void (*again)(struct grpc_call *call))
{
    struct range_stream *stream;

    assert(range_stream_refusal(request) == NULL);
    if (range_is_sorted(request) || !grpc_takes_pieces(call)) {
        range_stream_answer_whole(call, request, again);
        return;
    }
    /* Refuse a future revision now, because the response header will have the current one. The
     * first slice is read later, and would succeed if the store has reached the requested revision
     * by then. */
    if (request->revision > kv_revision(call_kv(call))) {
        etcd_fail(call, ETCD_FUTURE_REVISION);
        return;
    }
    stream = range_stream_new(call, request);
    if (stream == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    *range_stream_of(call) = stream;
    call->answer = range_stream_on_room;
    grpc_keep(call);
    grpc_lift_own_deadline(call);
    deferred_call_add(&stream->deferred);
}
