/* SPDX-License-Identifier: MIT */
/* snapshot_service.c -- handles etcdserverpb.Maintenance/Snapshot, which streams this member's
 * store.
 *
 *     SnapshotResponse{remaining_bytes, blob of 32 KiB, version} ... the last blob may be shorter
 *     SnapshotResponse{0, SHA-256 of all blobs}
 *
 * The blobs are a database of etcd (etcd_writer.h).
 *
 * The member first tries a linearizable read (rights_barrier.h), and has its registers confirmed. Without a
 * quorum, it refuses a client that cannot be told so, such as etcdctl. Any other client gets the snapshot, and the
 * stream says whether it is confirmed. A separate call could not, because a balancer may pass it to another member.
 *
 * Clients check that the total size modulo 512 is 32, the size of the SHA-256.
 */
#include "snapshot_service.h"

#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "etcd_version.h"
#include "etcd_writer.h"
#include "grpc_counters.h"
#include "lessor.h"
#include "rights.h"
#include "rpc.pb-c.h"
#include "snapshot_sum.h"

#define SNAPSHOT_BLOB_BYTES (32u << 10)
#define STREAMS_MAX 8u
#define TIMEOUT_MS (2u * 60 * 1000)
/* A snapshot's time limit is one timeout, plus another timeout for every BYTES_PER_TIMEOUT of its
 * size. */
#define BYTES_PER_TIMEOUT ((uint64_t)8 << 20)
#define GROWTH_BYTES_MIN ((uint64_t)256 << 20)
#define CHECK_MS_MAX 1000u
#define PAUSE_MS 2u
#define SLICES_PER_TURN 3u

/* ---- a stream ---- */

/* The state of a Snapshot call. */
struct snapshot_stream {
    struct list_link link;
    struct snapshot_pump *pump; /* NULL: it has ended, or has not begun */
    struct etcd_writer *writer; /* NULL while it waits for the remaining times of the leases */
    struct snapshot_sum *sum;   /* The next blob is built in its buffer. */
    size_t blob_size;
    uint64_t begun_ms, waiting_since_ms;
    uint64_t time_ms; /* the time that the snapshot may take, once it is measured */
    Etcdserverpb__SnapshotResponse__Confirmation confirmation;
    bool measured, summed;
    bool is_sent;       /* All blobs before the sum are sent. */
    bool names_cluster; /* The client wants the cluster's identity in the file. */
};

_Static_assert(sizeof(struct snapshot_stream) <= GRPC_STATE_BYTES, "a call has room for it");
_Static_assert(SNAPSHOT_SUM_BATCH_BYTES % SNAPSHOT_BLOB_BYTES == 0, "whole blobs fill a batch");

static struct snapshot_stream *snapshot_stream_of(struct grpc_call *call)
{
    return (struct snapshot_stream *)(void *)call->state;
}

static struct grpc_call *snapshot_call_of(struct snapshot_stream *stream)
{
    return list_owner(stream, struct grpc_call, state);
}

/* Frees the stream's memory. Does nothing if it has ended, or never began. */
static void snapshot_close(struct grpc_call *call)
{
    struct snapshot_stream *stream = snapshot_stream_of(call);

    if (stream->pump == NULL)
        return;
    list_remove(&stream->link);
    stream->pump->count--;
    snapshot_sum_free(stream->sum);
    stream->pump = NULL;
    etcd_writer_free(stream->writer);
    stream->writer = NULL;
    stream->sum = NULL;
}

/* Ends the call with this status. The snapshot's memory is freed first, so that it is available
 * when the client gets the status. */
static void stream_end(struct snapshot_stream *stream, enum grpc_status status, const char *text)
{
    snapshot_close(snapshot_call_of(stream));
    grpc_stream_end(snapshot_call_of(stream), status, text);
}

static void stream_fail(struct snapshot_stream *stream, int error)
{
    if (error == DECREE_NOMEM)
        stream_end(stream, GRPC_RESOURCE_EXHAUSTED, "decree: no memory for the snapshot");
    else if (error == DECREE_CORRUPT)
        stream_end(
            stream, GRPC_DATA_LOSS,
            "decree: the ordered log of this member is damaged; save another member if there is one");
    else
        stream_end(
            stream, GRPC_UNAVAILABLE,
            "decree: the member has stopped or has loaded another state during the snapshot; try again");
}

/* Reads more of the snapshot into the next message's blob. Returns true when the blob is full, or
 * when the snapshot has no more bytes. */
static bool fill_blob(struct snapshot_stream *stream)
{
    uint8_t *room = snapshot_sum_buffer(stream->sum) + stream->blob_size;
    size_t size = SNAPSHOT_BLOB_BYTES - stream->blob_size, got;
    int error;

    if (size == 0 || etcd_writer_left(stream->writer) == 0)
        return true;
    error = etcd_writer_read(stream->writer, room, size, &got);
    if (error != 0) {
        stream_fail(stream, error);
        return false;
    }
    stream->blob_size += got;
    return got == size || etcd_writer_left(stream->writer) == 0;
}

static void stream_pause(struct snapshot_stream *stream)
{
    list_remove(&stream->link);
    list_append(&stream->pump->pausing, &stream->link);
    tasks_add_in(stream->pump->tasks, &stream->pump->poll, PAUSE_MS);
}

/* Makes the stream wait for its client, or for the thread that computes its sum. */
static void stream_wait(struct snapshot_stream *stream)
{
    list_remove(&stream->link);
    list_append(&stream->pump->waiting, &stream->link);
    stream->waiting_since_ms = tasks_now_ms(stream->pump->tasks);
}

static void stream_wake(void *context)
{
    struct snapshot_stream *stream = context;

    if (stream->pump == NULL)
        return;
    list_remove(&stream->link);
    list_append(&stream->pump->working, &stream->link);
    tasks_add(stream->pump->tasks, &stream->pump->work);
}

/* Sends the filled blob to the client. Returns true if it was sent. */
static bool stream_send_blob(struct snapshot_stream *stream, uint64_t left)
{
    Etcdserverpb__SnapshotResponse response = ETCDSERVERPB__SNAPSHOT_RESPONSE__INIT;
    struct backend *backend = stream->pump->backend;
    const struct roster *roster = stream->names_cluster ? backend->ops->roster(backend) : NULL;
    int error;

    if (roster != NULL) {
        response.identity = roster->identity;
        response.restored_sum = backend->restored_sum;
        response.former = roster->former;
        response.leapt_from = kv_leapt_from(backend->ops->kv(backend));
    }
    response.confirmation = stream->confirmation;
    if (stream->confirmation != ETCDSERVERPB__SNAPSHOT_RESPONSE__CONFIRMATION__NOT_ASKED)
        response.run = call_services(snapshot_call_of(stream))->run;
    response.remaining_bytes = left;
    response.blob = (ProtobufCBinaryData){stream->blob_size, snapshot_sum_buffer(stream->sum)};
    if (!stream->summed)
        response.version = (char *)(uintptr_t)ETCD_VERSION;
    error = grpc_stream_send_message(snapshot_call_of(stream), &response.base);
    if (error == DECREE_FULL)
        stream_wait(stream);
    else if (error != 0)
        stream_fail(stream, DECREE_NOMEM);
    return error == 0;
}

/* Sends the last blob, which is the SHA-256 of all earlier ones. */
static void stream_send_sum(struct snapshot_stream *stream)
{
    if (!stream->summed)
        snapshot_sum_end(stream->sum);
    stream->blob_size = SHA256_BYTES;
    stream->summed = true;
    if (stream_send_blob(stream, 0))
        stream_end(stream, GRPC_OK, "");
}

/* Makes the writer. Only the leader knows the remaining times of the leases,
 * so a leader first waits until it has put them into the log. Snapshots of all members then have
 * the same bytes. The results are those of etcd_writer_measure(). */
static int stream_open_writer(struct snapshot_stream *stream)
{
    const struct services *services = call_services(snapshot_call_of(stream));
    struct backend *backend = services->backend;
    const struct roster *roster = backend->ops->roster(backend);

    if (lessor_awaits_checkpoints(services->lessor))
        return EXTRAS_WAITS;
    stream->writer = etcd_writer_new(backend->ops->kv(backend), backend->extras);
    if (stream->writer == NULL)
        return DECREE_NOMEM;
    if (stream->names_cluster && roster != NULL)
        etcd_writer_name_cluster(stream->writer, roster->identity);
    return EXTRAS_MORE;
}

/* Notes that the snapshot may lack acknowledged writes. This ends the stream unless it can say so. */
static void stream_lack_quorum(struct snapshot_stream *stream)
{
    if (stream->confirmation != ETCDSERVERPB__SNAPSHOT_RESPONSE__CONFIRMATION__NOT_ASKED)
        stream->confirmation = ETCDSERVERPB__SNAPSHOT_RESPONSE__CONFIRMATION__UNCONFIRMED;
    else
        stream_end(
            stream, GRPC_FAILED_PRECONDITION,
            "decree: no quorum confirms that this member has all acknowledged writes; save another voter, or "
            "the last survivor with `decree snapshot save --without-quorum`");
}

static void stream_measure(struct snapshot_stream *stream)
{
    uint64_t timeout_ms = stream->pump->timeout_ms;
    int state = stream->writer != NULL ? etcd_writer_measure(stream->writer)
                                       : stream_open_writer(stream);

    stream->measured = state == 0;
    if (state < 0)
        stream_fail(stream, state);
    else if (state == EXTRAS_WAITS)
        stream_pause(stream);
    else if (stream->measured)
        stream->time_ms = timeout_ms +
                          etcd_writer_left(stream->writer) * timeout_ms / BYTES_PER_TIMEOUT;
    if (state == 0 && !etcd_writer_is_confirmed(stream->writer))
        stream_lack_quorum(stream);
}

/* Does one slice of work on a snapshot, which takes less than 0.1 ms. */
static void stream_work(struct snapshot_stream *stream)
{
    if (!stream->measured) {
        stream_measure(stream);
    } else if (stream->is_sent && !snapshot_sum_is_busy(stream->sum)) {
        stream_send_sum(stream);
    } else if (stream->is_sent || !snapshot_sum_make_room(stream->sum)) {
        stream_wait(stream);
    } else if (fill_blob(stream) && stream_send_blob(stream, etcd_writer_left(stream->writer))) {
        snapshot_sum_grew(stream->sum, stream->blob_size);
        stream->blob_size = 0;
        stream->is_sent = etcd_writer_left(stream->writer) == 0;
    }
}

/* ---- turns ---- */

static uint64_t pump_record_bytes(const struct snapshot_pump *pump)
{
    struct kv_stats stats;

    kv_stats(pump->backend->ops->kv(pump->backend), &stats);
    return stats.record_bytes;
}

/* Returns by how many bytes the store's records have grown since the running snapshots pinned
 * the store. All new records count, even those that a compaction would keep. Returns 0 if no
 * compaction is waiting, or if the store was replaced by a smaller one. */
static uint64_t pump_growth(const struct snapshot_pump *pump)
{
    uint64_t bytes = pump_record_bytes(pump);

    if (kv_is_tidy(pump->backend->ops->kv(pump->backend)) || bytes < pump->pinned_bytes)
        return 0;
    return bytes - pump->pinned_bytes;
}

/* Works on the running snapshots round-robin, one slice at a time. It does only a few slices per
 * turn to keep writes fast: a client's write passes through the event loop several times, and
 * waits for these slices each time. */
static void pump_work(struct task *task)
{
    struct snapshot_pump *pump = list_owner(task, struct snapshot_pump, work);
    uint64_t began_ns = tasks_now_ns(pump->tasks), rest_ms;
    uint32_t slices;

    if (list_alone(&pump->working))
        return;
    tasks_note_bulk(pump->tasks, (uint64_t)kv_revision(pump->backend->ops->kv(pump->backend)));
    slices = tasks_bulk_slices(pump->tasks, SLICES_PER_TURN);
    for (bool has_room = true; has_room && !list_alone(&pump->working);
         has_room = tasks_spend(pump->tasks) && --slices > 0) {
        struct list_link *link = pump->working.next;

        list_remove(link);
        list_append(&pump->working, link);
        stream_work(list_owner(link, struct snapshot_stream, link));
    }
    if (list_alone(&pump->working))
        return;
    rest_ms = tasks_rest_ms(pump->tasks, began_ns);
    if (rest_ms > 0 && pump_growth(pump) <= pump->growth_max / 2)
        tasks_add_in(pump->tasks, task, rest_ms);
    else
        tasks_add(pump->tasks, task);
}

static void pump_poll(struct task *task)
{
    struct snapshot_pump *pump = list_owner(task, struct snapshot_pump, poll);

    list_move_all(&pump->working, &pump->pausing);
    tasks_add(pump->tasks, &pump->work);
}

/* ---- limits of time and memory ---- */

/* Sets how much the store may grow while snapshots hold back compaction. Call it when the first
 * snapshot begins. */
static void pump_begin_to_pin(struct snapshot_pump *pump)
{
    struct backend_status status;
    uint64_t quota, bytes = pump_record_bytes(pump);

    pump->backend->ops->status(pump->backend, &status);
    pump->pinned_bytes = bytes;
    pump->growth_max = bytes > GROWTH_BYTES_MIN ? bytes : GROWTH_BYTES_MIN;
    if (status.storage_quota_bytes < 0)
        return;
    quota = (uint64_t)status.storage_quota_bytes;
    if (quota < bytes || (quota - bytes) / 2 < pump->growth_max)
        pump->growth_max = quota < bytes ? 0 : (quota - bytes) / 2;
}

static bool is_late(const struct snapshot_stream *stream, uint64_t now_ms)
{
    return stream->measured && now_ms - stream->begun_ms >= stream->time_ms;
}

static bool is_unread(const struct snapshot_stream *stream, uint64_t now_ms)
{
    return now_ms - stream->waiting_since_ms >= stream->pump->timeout_ms;
}

static void end_streams(struct list_link *list, uint64_t now_ms,
                        bool (*is)(const struct snapshot_stream *stream, uint64_t now_ms),
                        enum grpc_status status, const char *text)
{
    for (struct list_link *link = list->next, *next; link != list; link = next) {
        struct snapshot_stream *stream = list_owner(link, struct snapshot_stream, link);

        next = link->next;
        if (is(stream, now_ms))
            stream_end(stream, status, text);
    }
}

static bool is_open(const struct snapshot_stream *stream, uint64_t)
{
    return stream->pump != NULL;
}

static void pump_check_later(struct snapshot_pump *pump)
{
    uint64_t check_ms = pump->timeout_ms / 4 + 1;

    tasks_add_in(pump->tasks, &pump->check, check_ms < CHECK_MS_MAX ? check_ms : CHECK_MS_MAX);
}

static void pump_check_limits(struct task *task)
{
    static const char SLOW[] = "decree: the snapshot was read too slowly";
    static const char COSTLY[] =
        "decree: the snapshot was cancelled: the store has grown too much while a compaction waited for snapshots";
    struct snapshot_pump *pump = list_owner(task, struct snapshot_pump, check);
    uint64_t now_ms = tasks_now_ms(pump->tasks);

    end_streams(&pump->waiting, now_ms, is_unread, GRPC_DEADLINE_EXCEEDED,
                "decree: the snapshot was not read for too long");
    end_streams(&pump->waiting, now_ms, is_late, GRPC_DEADLINE_EXCEEDED, SLOW);
    end_streams(&pump->working, now_ms, is_late, GRPC_DEADLINE_EXCEEDED, SLOW);
    if (pump->count > 0 && pump_growth(pump) > pump->growth_max) {
        end_streams(&pump->waiting, now_ms, is_open, GRPC_RESOURCE_EXHAUSTED, COSTLY);
        end_streams(&pump->working, now_ms, is_open, GRPC_RESOURCE_EXHAUSTED, COSTLY);
    }
    if (pump->count > 0)
        pump_check_later(pump);
}

/* ---- beginning ---- */

/* Returns the reason why no further snapshot may begin now, or NULL if one may. */
static const char *stream_refusal(const struct snapshot_pump *pump)
{
    if (pump->count == STREAMS_MAX)
        return "decree: too many snapshots are in progress; try again later";
    if (pump->count > 0 && pump_growth(pump) > pump->growth_max / 2)
        return "decree: compaction waits for other snapshots; try again later";
    return NULL;
}

static void stream_begin(struct snapshot_stream *stream, struct snapshot_pump *pump,
                         const Etcdserverpb__SnapshotRequest *request)
{
    const char *why_not = stream_refusal(pump);

    *stream = (struct snapshot_stream){.pump = pump,
                                       .begun_ms = tasks_now_ms(pump->tasks),
                                       .names_cluster = request->names_cluster};
    if (request->wants_confirmation)
        stream->confirmation = ETCDSERVERPB__SNAPSHOT_RESPONSE__CONFIRMATION__CONFIRMED;
    list_init(&stream->link);
    list_append(&pump->working, &stream->link);
    if (++pump->count == 1) {
        pump_begin_to_pin(pump);
        pump_check_later(pump);
    }
    if (why_not != NULL) {
        stream_end(stream, GRPC_RESOURCE_EXHAUSTED, why_not);
        return;
    }
    if (!rights_barrier_has_read(snapshot_call_of(stream)))
        stream_lack_quorum(stream);
    if (stream->pump == NULL)
        return;
    lessor_checkpoint_stale(call_services(snapshot_call_of(stream))->lessor);
    stream->sum = snapshot_sum_new(pump->ports, stream_wake, stream);
    if (stream->sum == NULL && pump->ports->crypto_fault != NULL)
        stream_end(stream, GRPC_FAILED_PRECONDITION, pump->ports->crypto_fault);
    else if (stream->sum == NULL)
        stream_fail(stream, DECREE_NOMEM);
    else
        tasks_add(pump->tasks, &pump->work);
}

static int snapshot_call_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__SnapshotRequest *request;

    if (call->has_message) {
        grpc_refuse(call, GRPC_INTERNAL, "decree: this call takes one request only");
        return 0;
    }
    request = grpc_decode(call, &etcdserverpb__snapshot_request__descriptor, message, size);
    if (request == NULL)
        return 0;
    if (!rights_admit(call))
        return DECREE_FULL;
    stream_begin(snapshot_stream_of(call), call_services(call)->snapshots, request);
    return 0;
}

static void snapshot_call_half_close(struct grpc_call *call)
{
    if (!call->has_message)
        grpc_refuse(call, GRPC_INTERNAL, "decree: the request is missing");
}

static void snapshot_call_writable(struct grpc_call *call)
{
    stream_wake(snapshot_stream_of(call));
}

const struct grpc_stream_handler maintenance_snapshot_handler = {
    .message = snapshot_call_message,
    .half_close = snapshot_call_half_close,
    .writable = snapshot_call_writable,
    .gone = snapshot_close,
};

void snapshot_pump_init(struct snapshot_pump *pump, const struct services *services,
                        uint32_t timeout_ms)
{
    *pump = (struct snapshot_pump){.tasks = services->tasks,
                                   .ports = services->ports,
                                   .backend = services->backend,
                                   .timeout_ms = timeout_ms > 0 ? timeout_ms : TIMEOUT_MS};
    list_init(&pump->working);
    list_init(&pump->waiting);
    list_init(&pump->pausing);
    task_init(&pump->work, pump_work, NULL);
    task_init(&pump->poll, pump_poll, NULL);
    task_init(&pump->check, pump_check_limits, NULL);
}
