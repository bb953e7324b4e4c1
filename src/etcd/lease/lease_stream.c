/* SPDX-License-Identifier: MIT */
/* lease_stream.c -- etcdserverpb.Lease.LeaseKeepAlive: a stream of renewals, each with a response.
 *
 * A stream has a bounded number of renewals under way. While responses wait for the client to read,
 * its next requests wait too.
 *
 * A renewal needs WRITE on all keys of its lease. It is judged when it comes, and again when it is
 * done, because this member may have lagged. A refusal ends the stream, as in etcd. Only a new
 * stream needs a valid token: a short lease could end while its client logs in again.
 */
#include <assert.h>
#include <stdlib.h>

#include "kv_propose.h"
#include "lessor.h"
#include "method_table.h"
#include "rights.h"
#include "rpc.pb-c.h"

#define RENEWALS_MAX 1024u /* of a stream, at a time */

struct keep_alive {
    struct lease_renewal renewal;
    struct list_link link;  /* in the stream's under_way or answers */
    struct grpc_call *call; /* NULL: the call has ended */
    int64_t revision;       /* of the store, before the renewal */
    int64_t seconds;        /* granted; 0: there is no such lease */
};

struct lease_stream { /* in the state of the call */
    struct list_link under_way, answers;
    uint32_t count;
    bool request_waits, half_closed;
    /* The last lease that was permitted, and the state of the store then: a lease may have many keys. */
    int64_t permitted_id, permitted_revision;
    uint64_t permitted_version;
};

_Static_assert(sizeof(struct lease_stream) <= GRPC_STATE_BYTES, "a call has room for its stream");

static struct lease_stream *lease_stream_of(struct grpc_call *call)
{
    return (struct lease_stream *)(void *)call->state;
}

static enum etcd_error keep_alive_judge(struct grpc_call *call, int64_t id)
{
    struct lease_stream *stream = lease_stream_of(call);
    const struct kv *kv = call_kv(call);
    enum etcd_error verdict;

    if (!kv_auth_is_enabled(kv) ||
        (stream->permitted_id == id && stream->permitted_revision == kv_revision(kv) &&
         stream->permitted_version == rights_version(kv)))
        return ETCD_OK;
    verdict = rights_on_lease(call, AUTH_WRITE, id);
    if (verdict == ETCD_OK) {
        stream->permitted_id = id;
        stream->permitted_revision = kv_revision(kv);
        stream->permitted_version = rights_version(kv);
    }
    return verdict;
}

/* Returns false if the request waits, or the stream was ended. */
static bool keep_alive_admit(struct grpc_call *call, int64_t id)
{
    struct lease_stream *stream = lease_stream_of(call);
    enum etcd_error verdict;

    /* This keeps a simple token alive, and finds the user of a stream that began without one. */
    if (kv_auth_is_enabled(call_kv(call)) && call_proof_error(call) == ETCD_OK)
        (void)call_check_proof(call);
    verdict = keep_alive_judge(call, id);
    if (verdict != ETCD_OK && stream->count > 0) { /* the earlier renewals are answered first */
        stream->request_waits = true;
        return false;
    }
    if (!rights_pass(call, verdict))
        return false;
    rights_barrier_reset(call);
    return true;
}

static int keep_alive_answer(const struct keep_alive *keep_alive)
{
    Etcdserverpb__ResponseHeader header = kv_header_message(keep_alive->call, keep_alive->revision);
    Etcdserverpb__LeaseKeepAliveResponse response = ETCDSERVERPB__LEASE_KEEP_ALIVE_RESPONSE__INIT;

    response.header = &header;
    response.id = keep_alive->renewal.id;
    response.ttl = keep_alive->seconds;
    return grpc_stream_send_message(keep_alive->call, &response.base);
}

static void keep_alive_drop(struct keep_alive *keep_alive)
{
    if (keep_alive->call != NULL) {
        list_remove(&keep_alive->link);
        lease_stream_of(keep_alive->call)->count--;
    }
    free(keep_alive);
}

static void send_answers(struct grpc_call *call)
{
    struct lease_stream *stream = lease_stream_of(call);

    while (!list_alone(&stream->answers)) {
        struct keep_alive *first = list_owner(stream->answers.next, struct keep_alive, link);
        int error = keep_alive_answer(first);

        if (error == DECREE_FULL)
            return;
        if (error == DECREE_NOMEM)
            etcd_fail(call, ETCD_NO_MEMORY);
        keep_alive_drop(first);
    }
    if (stream->request_waits) {
        stream->request_waits = false;
        grpc_stream_resume(call);
    } else if (stream->half_closed && stream->count == 0) {
        grpc_stream_end(call, GRPC_OK, "");
    }
}

static void keep_alive_done(struct lease_renewal *renewal, int error, int64_t seconds)
{
    struct keep_alive *keep_alive = list_owner(renewal, struct keep_alive, renewal);
    struct grpc_call *call = keep_alive->call;

    if (call == NULL) {
        free(keep_alive);
        return;
    }
    if (error != 0) {
        etcd_fail(call, error == DECREE_NOMEM ? ETCD_NO_MEMORY : ETCD_STOPPED);
        keep_alive_drop(keep_alive);
        return;
    }
    if (keep_alive_judge(call, renewal->id) != ETCD_OK) {
        rights_end_stream(call);
        keep_alive_drop(keep_alive);
        return;
    }
    keep_alive->seconds = seconds;
    list_remove(&keep_alive->link);
    list_append(&lease_stream_of(call)->answers, &keep_alive->link);
    send_answers(call);
}

static void keep_alive_late(struct lease_renewal *renewal)
{
    const struct keep_alive *keep_alive = list_owner(renewal, struct keep_alive, renewal);

    if (keep_alive->call != NULL)
        grpc_stream_end(keep_alive->call, GRPC_UNAVAILABLE, "etcdserver: request timed out");
}

static void keep_alive_open(struct grpc_call *call)
{
    *lease_stream_of(call) = (struct lease_stream){0};
    list_init(&lease_stream_of(call)->under_way);
    list_init(&lease_stream_of(call)->answers);
}

static int keep_alive_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct lease_stream *stream = lease_stream_of(call);
    struct keep_alive *keep_alive;
    const Etcdserverpb__LeaseKeepAliveRequest *request;

    if (stream->count >= RENEWALS_MAX || !list_alone(&stream->answers)) {
        stream->request_waits = true;
        return DECREE_FULL;
    }
    request = grpc_decode(call, &etcdserverpb__lease_keep_alive_request__descriptor, message, size);
    if (request == NULL)
        return 0;
    if (rights_barrier_has(call) || !keep_alive_admit(call, request->id))
        return DECREE_FULL;
    keep_alive = calloc(1, sizeof(*keep_alive));
    if (keep_alive == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    keep_alive->call = call;
    keep_alive->revision = kv_revision(call_kv(call));
    keep_alive->renewal.id = request->id;
    keep_alive->renewal.done = keep_alive_done;
    keep_alive->renewal.late = keep_alive_late;
    list_init(&keep_alive->link);
    list_append(&stream->under_way, &keep_alive->link);
    stream->count++;
    lessor_renew(call_services(call)->lessor, &keep_alive->renewal);
    return 0;
}

static void keep_alive_half_close(struct grpc_call *call)
{
    lease_stream_of(call)->half_closed = true;
    send_answers(call);
}

static void keep_alive_writable(struct grpc_call *call)
{
    send_answers(call);
}

/* The renewals under way complete later, and are freed then. */
static void keep_alive_gone(struct grpc_call *call)
{
    struct lease_stream *stream = lease_stream_of(call);

    while (!list_alone(&stream->answers))
        keep_alive_drop(list_owner(stream->answers.next, struct keep_alive, link));
    while (!list_alone(&stream->under_way)) {
        struct keep_alive *first = list_owner(stream->under_way.next, struct keep_alive, link);

        list_remove(&first->link);
        first->call = NULL;
    }
}

const struct grpc_stream_handler lease_keep_alive_handler = {
    .open = keep_alive_open,
    .message = keep_alive_message,
    .half_close = keep_alive_half_close,
    .writable = keep_alive_writable,
    .gone = keep_alive_gone,
};
