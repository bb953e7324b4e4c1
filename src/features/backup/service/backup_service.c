/* SPDX-License-Identifier: MIT */
/* backup_service.c -- decree.v1.Backup/Follow: a feed of the store (change_feed.h) as a stream.
 *
 * A stream looks at the store in every turn, so changes are sent in the same turn in which they
 * were applied.
 *
 * Once a second, the stream does a linearizable read, and notes the store's revision. The first
 * message that reaches this revision is marked as "checked", which tells the follower that it is up
 * to date. A member that is cut off cannot complete the read, and ends the stream.
 *
 * Registers and the ordered log have no history to follow. So with each check the stream also begins a
 * copy of them, and sends what differs from the last one (extras_feed.h).
 *
 * The first read comes before the feed is opened. Otherwise a lagging member would lack the
 * backup's last revision, and would be taken for a member of another cluster.
 *
 * Clients also open a stream only to have a digest checked, as a follower does for each full
 * snapshot. That must work while STREAMS_MAX backups follow. A further request with a digest
 * therefore gets a "spare" stream, which sends the verdict without any changes, and then refuses.
 */
#include <stdlib.h>

#include <decree/error.h>

#include "backup.pb-c.h"
#include "backup_file.h"
#include "backup_methods.h"
#include "change_feed.h"
#include "extras_feed.h"
#include "grpc_counters.h"
#include "kv_repair.h"
#include "rights.h"
#include "services.h"

METHODS_DECLARE(BACKUP_METHODS)

#define STREAMS_MAX 4u
#define SPARE_STREAMS_MAX 4u
#define TOO_MANY "decree: too many backups follow this member; use another one"
/* At this interval, a stream makes a linearizable read to prove that its changes are up to date. */
#define CHECK_MS 1000u
/* A stream ends if none of its linearizable reads has succeeded for this long. */
#define READ_MS_MAX 5000u
/* A stream pins the store while it reads the history, which makes compactions and the repair of
 * slab files wait. If one of them waits, the stream may keep its pin for at most this long. */
#define PIN_MS_MAX 120000u
/* A check waits this long for the copy that was begun with it, so that one message has both. */
#define COPY_AWAITED_MS 200u
/* Copies of large registers and logs are rarer, so that a stream reads at most this much. */
#define COPY_BYTES_PER_MS (32u << 10)
#define COPY_PORTION_BYTES ((size_t)64 << 10)
#define TURN_BYTES ((size_t)1 << 20)
#define KEPT_BYTES ((size_t)256 << 10)

/* The state of one backup stream. It outlives its gRPC call while a linearizable read is under
 * way. */
struct backup_stream {
    struct backup_stream *next; /* The list begins at backend->side_context. */
    struct grpc_call *call;     /* NULL once the call has ended */
    const struct services *services;
    struct task work, check;
    struct change_feed feed;
    Decree__V1__BackupRequest request;
    Decree__V1__BackupChanges message;
    struct extras_feed extras;
    struct byte_buffer entries, extras_entries;
    bool is_spare, is_unsent, is_reading, has_read, was_reached;
    uint64_t read_ms, confirmed_ms, unpinned_ms, store_changes;
    int64_t read_revision;
};

static struct backup_stream **backup_stream_of(struct grpc_call *call)
{
    return (struct backup_stream **)(void *)call->state;
}

static void backup_close(struct grpc_call *call)
{
    struct backup_stream *stream = *backup_stream_of(call), *before;
    struct backend *backend = call_backend(call);

    if (stream == NULL)
        return;
    *backup_stream_of(call) = NULL;
    before = backend->side_context;
    while (before != stream && before->next != stream)
        before = before->next;
    if (before == stream)
        backend->side_context = stream->next;
    else
        before->next = stream->next;
    task_cancel(&stream->work);
    task_cancel(&stream->check);
    change_feed_close(&stream->feed);
    extras_feed_release(&stream->extras);
    byte_buffer_release(&stream->entries);
    byte_buffer_release(&stream->extras_entries);
    stream->call = NULL;
    if (!stream->is_reading)
        free(stream);
}

static void backup_end(struct backup_stream *stream, enum grpc_status status, const char *text)
{
    struct grpc_call *call = stream->call;

    backup_close(call);
    grpc_stream_end(call, status, text);
}

static void backup_fail(struct backup_stream *stream, enum feed_result result)
{
    if (result == FEED_COMPACTED)
        backup_end(stream, GRPC_OUT_OF_RANGE,
                   "decree: a compaction has removed changes that the backup lacks");
    else if (result == FEED_FOREIGN)
        backup_end(stream, GRPC_ABORTED, "decree: the cluster has another history than the backup");
    else
        backup_end(stream, GRPC_RESOURCE_EXHAUSTED,
                   "decree: the backup reads too slowly, or the member has no memory for it");
}

static bool backup_has_its_store(const struct backup_stream *stream)
{
    return (stream->feed.kv == NULL && stream->feed.search == NULL) ||
           stream->store_changes == stream->services->backend->store_changes;
}

static void backup_on_command(void *context, const struct command *command)
{
    for (struct backup_stream *stream = context; stream != NULL; stream = stream->next)
        if (stream->feed.kv != NULL && backup_has_its_store(stream))
            change_feed_note(&stream->feed, command);
}

/* ---- registers and the ordered log ---- */

/* Begins a copy if one is due. Errors: NOMEM. */
static int backup_begin_copy(struct backup_stream *stream, uint64_t now_ms)
{
    const struct extras_source *source = stream->services->backend->extras;

    if (!stream->request.wants_extras || source == NULL || stream->is_spare ||
        stream->extras.opened != NULL || stream->extras_entries.size > 0 ||
        now_ms - stream->message.extras_clock_ms < stream->extras.bytes / COPY_BYTES_PER_MS)
        return 0;
    stream->message.extras_clock_ms = now_ms;
    return extras_feed_begin(&stream->extras, source);
}

/* Continues the copy, while the next message has room for it. The results are those of
 * extras_feed_fill(). */
static int backup_fill_copy(struct backup_stream *stream)
{
    int state = stream->extras.opened != NULL ? EXTRAS_MORE : 0;

    for (unsigned i = 0; i < 4 && state == EXTRAS_MORE && !stream->is_unsent &&
                         stream->extras_entries.size < COPY_PORTION_BYTES;
         i++)
        state = extras_feed_fill(&stream->extras, &stream->extras_entries);
    return state;
}

/* ---- sending ---- */

/* Ends the stream if the member can no longer serve it. Returns false in that case. */
static bool backup_may_go_on(struct backup_stream *stream)
{
    struct grpc_call *call = stream->call;

    if (!backup_has_its_store(stream)) {
        backup_end(stream, GRPC_UNAVAILABLE, "decree: the member has loaded another state");
    } else if (kv_custody(call_kv(call))->has_other_master) {
        backup_end(stream, GRPC_UNAVAILABLE,
                   "decree: this cluster migrates, and does not serve its own store now");
    } else if (rights_on_root(call) != ETCD_OK) {
        backup_close(call);
        rights_end_stream(call);
    } else {
        return true;
    }
    return false;
}

/* Puts the cluster's identity into the messages. Returns false if the client wants it, and a new
 * cluster has not yet decided on one. */
static bool backup_name_cluster(struct backup_stream *stream)
{
    struct backend *backend = stream->services->backend;
    const struct roster *roster = stream->request.wants_extras ? backend->ops->roster(backend)
                                                               : NULL;

    if (roster == NULL)
        return !stream->request.wants_extras;
    stream->message.cluster_id = backend->cluster_id;
    stream->message.identity = roster->identity;
    stream->message.former = roster->former;
    stream->message.leapt_from = kv_leapt_from(backend->ops->kv(backend));
    return roster->identity != 0;
}

static enum feed_result backup_open_feed(struct backup_stream *stream)
{
    const Decree__V1__BackupRequest *request = &stream->request;
    const struct feed_position from = {
        .revision = request->revision, .compacted = request->compacted, .digest = request->digest};
    const struct backend *backend = stream->services->backend;

    if (request->cluster_id != 0 && request->cluster_id != backend->cluster_id)
        return FEED_FOREIGN;
    stream->store_changes = backend->store_changes;
    return change_feed_open(&stream->feed, call_kv(stream->call), &from);
}

static enum feed_result backup_make_message(struct backup_stream *stream)
{
    Decree__V1__BackupChanges *message = &stream->message;
    const struct feed_position *at = &stream->feed.at;
    uint64_t now_ms = tasks_now_ms(stream->services->tasks);
    enum feed_result result;
    bool is_reached;

    byte_buffer_reset(&stream->entries, KEPT_BYTES);
    result = change_feed_fill(&stream->feed, &stream->entries);
    if (result > FEED_MORE || (result == FEED_MORE && stream->entries.size == 0))
        return result;
    if (!stream->feed.is_walking)
        stream->unpinned_ms = now_ms;
    is_reached = stream->has_read && at->is_whole && !at->is_late &&
                 at->revision >= stream->read_revision &&
                 (stream->extras.opened == NULL ||
                  now_ms - message->extras_clock_ms >= COPY_AWAITED_MS);
    stream->has_read = stream->has_read && !is_reached;
    /* A client that only has a digest checked leaves before the second time. */
    if (is_reached && stream->was_reached)
        stream->services->backend->followed_ms = now_ms;
    stream->was_reached = stream->was_reached || is_reached;
    message->is_checked = is_reached && now_ms - stream->read_ms <= BACKUP_CHECK_AGE_MS_MAX;
    stream->is_unsent = stream->entries.size > 0 || message->is_checked ||
                        stream->extras_entries.size >= COPY_PORTION_BYTES ||
                        message->compacted != at->compacted || message->digest != at->digest;
    message->clock_ms = now_ms;
    message->revision = at->revision;
    message->compacted = at->compacted;
    message->digest = at->digest;
    message->is_proven = stream->feed.is_proven;
    message->is_whole = at->is_whole;
    message->is_late = at->is_late;
    message->entries = (ProtobufCBinaryData){stream->entries.size, stream->entries.data};
    message->extras = (ProtobufCBinaryData){stream->extras_entries.size,
                                            stream->extras_entries.data};
    return result;
}

static void backup_end_spare(struct backup_stream *stream)
{
    stream->message.revision = stream->feed.at.revision;
    stream->message.compacted = stream->feed.at.compacted;
    stream->message.is_proven = stream->feed.is_proven;
    (void)grpc_stream_send_message(stream->call, &stream->message.base);
    backup_end(stream, GRPC_RESOURCE_EXHAUSTED, TOO_MANY);
}

/* Sends the stream's new changes. It may send several messages in one turn. With only one, it
 * would never catch up while each turn applies many large commands. */
static void backup_send(struct backup_stream *stream)
{
    enum feed_result result = FEED_MORE;
    int error = 0, copying = backup_fill_copy(stream);

    if (copying < 0) {
        backup_end(stream, GRPC_UNAVAILABLE,
                   "decree: this member cannot copy its registers and its ordered log now");
        return;
    }
    for (size_t bytes = 0; result == FEED_MORE && error == 0 && bytes < TURN_BYTES;
         bytes += stream->entries.size) {
        if (!stream->is_unsent)
            result = backup_make_message(stream);
        if (!stream->is_unsent)
            break;
        error = grpc_stream_send_message(stream->call, &stream->message.base);
        if (error == DECREE_FULL)
            return;
        stream->is_unsent = false;
        byte_buffer_reset(&stream->extras_entries, KEPT_BYTES);
    }
    if (error != 0 || result > FEED_MORE)
        backup_fail(stream, result);
    else if (result == FEED_MORE || copying == EXTRAS_MORE)
        tasks_add(stream->services->tasks, &stream->work);
    else
        tasks_add_later(stream->services->tasks, &stream->work);
}

static void backup_work(struct task *task)
{
    struct backup_stream *stream = list_owner(task, struct backup_stream, work);
    enum feed_result result = FEED_MORE;
    uint64_t damaged;

    if (!backup_may_go_on(stream) ||
        (stream->feed.kv == NULL && !(stream->has_read && backup_name_cluster(stream))))
        return;
    damaged = kv_damaged_reads(call_kv(stream->call));
    if (stream->feed.kv == NULL && kv_is_complete(call_kv(stream->call)))
        result = backup_open_feed(stream);
    /* End the stream if the store is incomplete, or has met a damaged value while the feed was
     * opened. The comparison of the histories may then be wrong, so `result` is ignored. */
    if (!kv_is_complete(call_kv(stream->call)) ||
        damaged != kv_damaged_reads(call_kv(stream->call))) {
        backup_end(stream, GRPC_UNAVAILABLE, etcd_error_text(etcd_error_of_damage(stream->call)));
        return;
    }
    if (result == FEED_IDLE && stream->is_spare) {
        backup_end_spare(stream);
        return;
    }
    if (result > FEED_MORE)
        backup_fail(stream, result);
    else if (stream->feed.kv == NULL)
        tasks_add(stream->services->tasks, task);
    else
        backup_send(stream);
}

/* ---- once a second ---- */

static void backup_on_read(void *argument, int error, decree_slot, void *)
{
    struct backup_stream *stream = argument;

    stream->is_reading = false;
    if (stream->call == NULL) {
        free(stream);
    } else if (error == 0) {
        stream->has_read = true;
        stream->confirmed_ms = tasks_now_ms(stream->services->tasks);
        stream->read_revision = kv_revision(call_kv(stream->call));
        tasks_add(stream->services->tasks, &stream->work);
    }
}

/* Starts a linearizable read once a second, to learn which revision the stream must reach to be up
 * to date (read_revision). No new read starts until the stream has sent all changes up to that
 * revision. */
static void backup_check(struct task *task)
{
    struct backup_stream *stream = list_owner(task, struct backup_stream, check);
    struct backend *backend = stream->services->backend;
    uint64_t now_ms = tasks_now_ms(stream->services->tasks);
    struct kv_damage damage;

    if (!backup_may_go_on(stream))
        return;
    if (!stream->has_read && now_ms - stream->confirmed_ms > READ_MS_MAX) {
        backup_end(stream, GRPC_UNAVAILABLE, "decree: this member reaches no quorum");
        return;
    }
    if (stream->feed.is_walking && now_ms - stream->unpinned_ms > PIN_MS_MAX &&
        (!kv_is_tidy(stream->feed.kv) || kv_damage_next(stream->feed.kv, 0, &damage))) {
        backup_fail(stream, FEED_NO_ROOM);
        return;
    }
    if (backup_begin_copy(stream, now_ms) != 0) {
        backup_fail(stream, FEED_NO_ROOM);
        return;
    }
    if (stream->has_read) {
        stream->confirmed_ms = now_ms;
        if (stream->feed.kv == nullptr) /* A new cluster may have its identity by now. */
            tasks_add(stream->services->tasks, &stream->work);
    } else if (!stream->is_reading) {
        stream->read_ms = now_ms;
        stream->is_reading = backend->ops->read(backend, backup_on_read, stream) == 0;
    }
    tasks_add_in(stream->services->tasks, task, CHECK_MS);
}

/* ---- the call ---- */

static void backup_begin(struct grpc_call *call, const Decree__V1__BackupRequest *request)
{
    struct backend *backend = call_backend(call);
    struct backup_stream *stream = backend->side_context;
    unsigned count = 0, spares = 0;

    for (; stream != NULL; stream = stream->next) {
        count += !stream->is_spare;
        spares += stream->is_spare;
    }
    if (count < STREAMS_MAX || (request->digest != 0 && spares < SPARE_STREAMS_MAX))
        stream = calloc(1, sizeof(*stream));
    if (stream == NULL) {
        grpc_stream_end(call, GRPC_RESOURCE_EXHAUSTED, TOO_MANY);
        return;
    }
    *stream = (struct backup_stream){.next = backend->side_context,
                                     .call = call,
                                     .services = call_services(call),
                                     .request = *request,
                                     .is_spare = count == STREAMS_MAX,
                                     .message = DECREE__V1__BACKUP_CHANGES__INIT};
    /* A backup counts as up to date while its stream takes messages. The socket of a frozen one
     * would take them for hours. */
    call->wants_pings = call->is_of_decree;
    stream->message.cluster_id = backend->cluster_id;
    stream->message.run = request->run;
    stream->message.compares_digests = true; /* PROTOCOL_0_6 */
    stream->confirmed_ms = stream->unpinned_ms = tasks_now_ms(call_tasks(call));
    *backup_stream_of(call) = stream;
    backend->side_context = stream;
    backend->on_side_command = backup_on_command;
    task_init(&stream->work, backup_work, NULL);
    task_init(&stream->check, backup_check, NULL);
    tasks_add(call_tasks(call), &stream->check);
}

static int backup_call_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Decree__V1__BackupRequest *request;

    if (call->has_message) {
        grpc_refuse(call, GRPC_INTERNAL, "decree: this call takes one request only");
        return 0;
    }
    request = grpc_decode(call, &decree__v1__backup_request__descriptor, message, size);
    if (request == NULL)
        return 0;
    if (request->run != 0 && request->run != call_services(call)->run) {
        grpc_stream_end(call, GRPC_FAILED_PRECONDITION,
                        "decree: another process has sent that snapshot");
        return 0;
    }
    if (!rights_admit(call))
        return DECREE_FULL;
    backup_begin(call, request);
    return 0;
}

static void backup_call_writable(struct grpc_call *call)
{
    struct backup_stream *stream = *backup_stream_of(call);

    if (stream != NULL)
        tasks_add(call_tasks(call), &stream->work);
}

const struct grpc_stream_handler backup_follow_handler = {
    .message = backup_call_message,
    .writable = backup_call_writable,
    .gone = backup_close,
};
