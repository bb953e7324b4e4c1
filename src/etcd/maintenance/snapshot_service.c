/* SPDX-License-Identifier: MIT */
/* snapshot_service.c -- etcdserverpb.Maintenance/Snapshot: the store of this member as a stream.
 *
 *     SnapshotResponse{remaining_bytes, blob of 32 KiB, version} ... the last blob may be shorter
 *     SnapshotResponse{0, SHA-256 of all blobs}
 *
 * As in etcd, a snapshot needs no quorum, so it can be taken of the last member that is left.
 * Clients check that the total size modulo 512 is 32, the size of the sum.
 */
#include "services.h"

#include <assert.h>

#include "etcd_version.h"
#include "rights.h"
#include "rpc.pb-c.h"
#include "snapshot_pump.h"

struct asked { /* in the state of a call */
    struct snapshot_stream stream;
    bool begun;
};

_Static_assert(sizeof(struct asked) <= GRPC_STATE_BYTES, "a call has room for it");

static struct asked *snapshot_state_of(struct grpc_call *call)
{
    return (struct asked *)(void *)call->state;
}

static struct grpc_call *snapshot_call_of(struct snapshot_stream *stream)
{
    return list_owner(list_owner(stream, struct asked, stream), struct grpc_call, state);
}

static int send_blob(struct snapshot_stream *stream, uint64_t left, const uint8_t *blob,
                     size_t size)
{
    Etcdserverpb__SnapshotResponse response = ETCDSERVERPB__SNAPSHOT_RESPONSE__INIT;

    response.remaining_bytes = left;
    response.blob.data = (uint8_t *)(uintptr_t)blob;
    response.blob.len = size;
    if (!stream->summed)
        response.version = (char *)(uintptr_t)ETCD_VERSION;
    return grpc_stream_send_message(snapshot_call_of(stream), &response.base);
}

static void snapshot_call_end(struct snapshot_stream *stream, enum grpc_status status,
                              const char *text)
{
    grpc_stream_end(snapshot_call_of(stream), status, text);
}

static const struct snapshot_sink SINK = {send_blob, snapshot_call_end};

static void snapshot_call_open(struct grpc_call *call)
{
    *snapshot_state_of(call) = (struct asked){0};
}

static int snapshot_call_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (snapshot_state_of(call)->begun) {
        grpc_stream_end(call, GRPC_INTERNAL, "decree: this call takes one request only");
        return 0;
    }
    if (grpc_decode(call, &etcdserverpb__snapshot_request__descriptor, message, size) == NULL)
        return 0;
    if (!rights_admit(call))
        return DECREE_FULL;
    snapshot_state_of(call)->begun = true;
    snapshot_stream_begin(&snapshot_state_of(call)->stream, call_services(call)->snapshots, &SINK);
    return 0;
}

static void snapshot_call_half_close(struct grpc_call *call)
{
    if (!snapshot_state_of(call)->begun)
        grpc_stream_end(call, GRPC_INTERNAL, "decree: the request is missing");
}

static void snapshot_call_writable(struct grpc_call *call)
{
    snapshot_stream_writable(&snapshot_state_of(call)->stream);
}

static void snapshot_call_gone(struct grpc_call *call)
{
    snapshot_stream_close(&snapshot_state_of(call)->stream);
}

const struct grpc_stream_handler maintenance_snapshot_handler = {
    .open = snapshot_call_open,
    .message = snapshot_call_message,
    .half_close = snapshot_call_half_close,
    .writable = snapshot_call_writable,
    .gone = snapshot_call_gone,
};
