/* SPDX-License-Identifier: MIT */
/* watch_service.c -- handles etcdserverpb.Watch, by connecting each gRPC stream to a stream of
 * the watch hub.
 *
 * A stream continues when its client has closed its side, because its watches still get events.
 *
 * Creating a watch needs a valid token and the right to READ its range. An open watch needs only
 * that right, so it outlives the token. When its user loses the right, the whole stream ends.
 *
 * If there is no memory for a large response, it waits in a spool. The stream counts as full
 * until that response is sent.
 */
#include "services.h"

#include <stdio.h>
#include <stdlib.h>

#include "rights.h"
#include "spool.h"
#include "watch_hub.h"

#define REFUSAL_BYTES 160u

/* The call's state points to this block, which outlives the call; see watch_stream_abandon(). */
struct watch_call {
    struct watch_stream stream; /* must be the first field */
    struct spool waiting;       /* a response that is being sent in pieces */
    struct grpc_call *call;
};

static struct spool *watch_spool_of(struct watch_stream *stream)
{
    return &list_owner(stream, struct watch_call, stream)->waiting;
}

static struct watch_stream *watch_stream_of(struct grpc_call *call)
{
    return *(struct watch_stream **)(void *)call->state;
}

static struct grpc_call *watch_call_of(struct watch_stream *stream)
{
    return list_owner(stream, struct watch_call, stream)->call;
}

/* Sends more of the response that waits in the spool. Returns 0 once all of it is sent. */
static int send_waiting(struct watch_stream *stream)
{
    struct spool *spool = watch_spool_of(stream);
    int result;

    do
        result = spool_send(spool, watch_call_of(stream), spool->size);
    while (result > 0);
    if (result != DECREE_FULL)
        spool_release(spool);
    return result;
}

static int send_spool(struct watch_stream *stream, struct spool *spool)
{
    int error;

    if (watch_spool_of(stream)->size > 0)
        return DECREE_FULL;
    *watch_spool_of(stream) = *spool;
    *spool = (struct spool){.heap = spool->heap};
    error = send_waiting(stream);
    return error == DECREE_FULL ? 0 : error;
}

static int send_response(struct watch_stream *stream, const uint8_t *response, size_t size)
{
    if (watch_spool_of(stream)->size > 0)
        return DECREE_FULL;
    return grpc_stream_send(watch_call_of(stream), response, size);
}

static int send_whole_response(struct watch_stream *stream, struct byte_buffer *buffer)
{
    if (watch_spool_of(stream)->size > 0)
        return DECREE_FULL;
    return grpc_stream_send_whole(watch_call_of(stream), buffer);
}

static void watch_call_fail(struct watch_stream *stream, enum etcd_error error)
{
    etcd_fail(watch_call_of(stream), error);
}

static void watch_call_judge(struct watch_stream *stream)
{
    struct grpc_call *call = watch_call_of(stream);
    enum etcd_error verdict = rights_on_user(call);

    for (struct list_link *at = stream->watchers.next;
         verdict == ETCD_OK && at != &stream->watchers; at = at->next) {
        const struct watcher *watcher = list_owner(at, struct watcher, stream_link);

        verdict = rights_on_keys(call, AUTH_READ, watcher_key(watcher), watcher_range_end(watcher));
    }
    if (verdict != ETCD_OK)
        rights_end_stream(call);
}

static const struct watch_sink SINK = {send_response,    watch_call_fail, send_whole_response,
                                       watch_call_judge, send_spool,      watch_call_of};

static void watch_call_open(struct grpc_call *call)
{
    const struct services *services = grpc_context(call);
    struct watch_call *own = calloc(1, sizeof(*own));

    if (own == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    own->call = call;
    *(struct watch_stream **)(void *)call->state = &own->stream;
    watch_stream_open(&own->stream, services->watch_hub, &SINK);
}

static enum etcd_error watch_call_verdict(struct grpc_call *call,
                                          const struct watch_request *request)
{
    enum etcd_error verdict;

    if (request->kind != WATCH_CREATE)
        return ETCD_OK;
    verdict = rights_on_proof(call);
    if (verdict != ETCD_OK)
        return verdict;
    return rights_on_keys(call, AUTH_READ, watch_request_key(request), request->range_end);
}

static int watch_call_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct watch_request request;
    char refusal[REFUSAL_BYTES];
    enum etcd_error verdict;

    if (!watch_request_read(message, size, &request)) {
        grpc_fail_malformed(call);
        return 0;
    }
    verdict = watch_call_verdict(call, &request);
    if (rights_barrier_has(call) || rights_postpone(call, verdict))
        return DECREE_FULL;
    rights_barrier_reset(call);
    /* Format the refusal as Go prints a gRPC status, because clients match the whole text. */
    if (verdict != ETCD_OK) {
        (void)snprintf(refusal, sizeof(refusal), "rpc error: code = %s desc = %s",
                       grpc_status_name(etcd_error_status(verdict)), etcd_error_text(verdict));
        request.refusal = refusal;
    }
    return watch_stream_request(watch_stream_of(call), &request);
}

static void watch_call_half_close(struct grpc_call *) {}

static void watch_call_writable(struct grpc_call *call)
{
    struct watch_stream *stream = watch_stream_of(call);
    int error = send_waiting(stream);

    if (error != 0 && error != DECREE_FULL)
        etcd_fail(call, ETCD_ANSWER_NO_ROOM);
    if (error != 0)
        return;
    watch_stream_writable(stream);
    if (stream->request_waits)
        grpc_stream_resume(call);
}

static void watch_call_gone(struct grpc_call *call)
{
    if (watch_stream_of(call) == NULL)
        return;
    spool_release(watch_spool_of(watch_stream_of(call)));
    watch_stream_abandon(watch_stream_of(call));
}

const struct grpc_stream_handler watch_handler = {
    .counts_memory = true,
    .open = watch_call_open,
    .message = watch_call_message,
    .half_close = watch_call_half_close,
    .writable = watch_call_writable,
    .gone = watch_call_gone,
};
