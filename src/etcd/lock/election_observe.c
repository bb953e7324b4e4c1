/* SPDX-License-Identifier: MIT */
/* election_observe.c -- implements v3electionpb.Election.Observe, which streams the values that an
 * election's leaders proclaim.
 *
 *     READING    a linearizable read is under way ------------------------> SEARCHING
 *     SEARCHING  a leader has a key -> sends it --------------------------> FOLLOWING
 *                no key exists -------------------------------------------> AWAITING
 *     AWAITING   watches for a key under the prefix -> sends the leader --> FOLLOWING
 *     FOLLOWING  watches the leader's key -> sends each value; deleted ---> READING
 *
 * The client gets all values of a leader, in order. As in etcd, it misses leaders that came and went
 * between READING and SEARCHING. If the client's stream is full, the watch hub delivers the same events
 * again later. sent_revision tells which of them the client has already got.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "async_call.h"
#include "index_leaf.h"
#include "kv_propose.h"
#include "lock_contender.h"
#include "method_table.h"
#include "rights.h"
#include "watch_hub.h"

enum observer_state { READING = 1, SEARCHING, FOLLOWING, AWAITING };

struct observer {
    struct task task;
    const struct services *services;
    struct grpc_call *call; /* NULL: the call has ended */
    enum observer_state state;
    bool was_permitted;
    bool is_reading;        /* A linearizable read is under way for this Observe call. */
    bool is_watching;       /* the watch stream is open */
    bool ignores_watch;     /* responses are ignored until the task opens the next watch */
    int64_t sent_revision;  /* the revision of the value that was sent last */
    struct byte_buffer key; /* the key of the election's leader, in the state FOLLOWING */
    int64_t from;           /* the revision from which that key is watched */
    bool has_no_key;        /* Memory ran out while `key` was copied. */
    struct watch_stream stream;
    struct lock_prefix prefix;
    uint8_t bytes[];
};

static struct observer **observer_of(struct grpc_call *call)
{
    return (struct observer **)(void *)call->state;
}

static const struct kv *observer_kv(const struct observer *observer)
{
    return observer->services->backend->ops->kv(observer->services->backend);
}

static void observer_unwatch(struct observer *observer)
{
    if (observer->is_watching)
        watch_stream_close(&observer->stream);
    observer->is_watching = false;
}

static void observer_free(struct observer *observer)
{
    assert(!observer->is_reading);
    observer_unwatch(observer);
    task_cancel(&observer->task);
    byte_buffer_release(&observer->key);
    free(observer);
}

static void observer_fail(struct observer *observer, enum etcd_error error)
{
    observer->ignores_watch = true;
    if (observer->call != NULL)
        etcd_fail_bare(observer->call, error);
}

static void observer_schedule(struct observer *observer, enum observer_state state)
{
    observer->state = state;
    observer->ignores_watch = true;
    tasks_add(observer->services->tasks, &observer->task);
}

/* Checks the caller's rights. If they are lacking, it ends the call and returns false. It is
 * called before each read of the store and before each watch, because the observer hears of
 * changed rights only while it has a watch. */
static bool observer_is_permitted(struct observer *observer)
{
    struct grpc_call *call = observer->call;
    enum etcd_error verdict = lock_prefix_judge(&observer->prefix, observer_kv(observer),
                                                call_caller(call));

    if (verdict == ETCD_OK)
        observer->was_permitted = true;
    else if (observer->was_permitted)
        rights_end_stream(call);
    else
        observer_fail(observer, verdict);
    return verdict == ETCD_OK;
}

/* ---- responses to the client ---- */

/* Sends a value to the client. kv is an encoded mvccpb.KeyValue. Errors: those of
 * grpc_stream_send(). */
static int observer_send(struct observer *observer, int64_t revision, struct kv_bytes kv,
                         int64_t modified)
{
    struct response_header header = kv_header(observer->call, revision);
    struct byte_buffer out = {0};
    size_t begun;
    int error;

    response_header_write(&out, &header);
    begun = message_begin(&out, 2);
    byte_buffer_append(&out, kv.data, kv.size);
    message_end(&out, begun);
    error = out.failed ? DECREE_NOMEM : grpc_stream_send(observer->call, out.data, out.size);
    byte_buffer_release(&out);
    if (error == 0)
        observer->sent_revision = modified;
    return error;
}

/* ---- events of the watch hub ---- */

struct event {
    bool deleted;
    int64_t modified;
    struct kv_bytes kv, key;
};

/* Decodes an event. The bytes come from the watch hub, so they are well-formed. */
static struct event read_event(struct kv_bytes bytes)
{
    struct event event = {0};
    struct reader reader;
    struct wire_item item;

    reader_init(&reader, bytes.data, bytes.size);
    while (wire_next(&reader, &item)) {
        if (item.field == 1)
            event.deleted = item.number != 0;
        else if (item.field == 2)
            event.kv = item.bytes;
    }
    reader_init(&reader, event.kv.data, event.kv.size);
    while (wire_next(&reader, &item)) {
        if (item.field == 1)
            event.key = item.bytes;
        else if (item.field == 3)
            event.modified = (int64_t)item.number;
    }
    return event;
}

/* Returns what an observer keeps: the two bounds of its prefix, and the leader's key. A watch has
 * two more copies of either. */
static size_t observer_bytes(size_t prefix_bytes, size_t key_bytes)
{
    return 3 * (2 * prefix_bytes + key_bytes);
}

static void observer_follow(struct observer *observer, struct kv_bytes key, int64_t from)
{
    observer->ignores_watch = true;
    if (!grpc_hold_or_fail(observer->call, observer_bytes(observer->prefix.size, key.size)))
        return;
    byte_buffer_reset(&observer->key, 0);
    byte_buffer_append(&observer->key, key.data, key.size);
    observer->has_no_key = observer->key.failed;
    observer->from = from;
    observer_schedule(observer, FOLLOWING);
}

static void note_lowest_key(void *context, const struct kv_pair *pair)
{
    *(struct kv_bytes *)context = pair->key;
}

/* Handles a put while the election has no leader. A txn may put several keys, and delete some of
 * them again. The keys that it leaves are equally old, so the lowest one leads. If the revision is
 * compacted, the observer starts over with a read. */
static int observer_on_candidate(struct observer *observer, const struct event *event)
{
    const struct kv_range_request request = {
        .key = {observer->prefix.begin, observer->prefix.size},
        .range_end = {observer->prefix.end, observer->prefix.size},
        .limit = 1,
        .revision = event->modified,
        .keys_only = true,
    };
    struct kv_bytes leader = {NULL, 0};
    struct kv_range_result result;
    int error;

    if (kv_range(observer_kv(observer), &request, note_lowest_key, &leader, &result) != KV_OK)
        observer_schedule(observer, READING);
    if (leader.size == 0 || key_compare(leader, event->key) != 0)
        return 0;
    error = observer_send(observer, event->modified, event->kv, event->modified);
    if (error == 0)
        observer_follow(observer, event->key, event->modified + 1);
    return error;
}

static int observer_on_event(struct observer *observer, const struct event *event, int64_t revision)
{
    if (observer->state == AWAITING)
        return observer_on_candidate(observer, event);
    if (event->deleted) {
        observer_schedule(observer, READING);
        return 0;
    }
    return event->modified > observer->sent_revision
               ? observer_send(observer, revision, event->kv, event->modified)
               : 0;
}

static int64_t read_revision(struct kv_bytes header)
{
    struct reader reader;
    struct wire_item item;
    int64_t revision = 0;

    reader_init(&reader, header.data, header.size);
    while (wire_next(&reader, &item))
        if (item.field == 3)
            revision = (int64_t)item.number;
    return revision;
}

/* Handles a watch that was cancelled because its history is compacted. The client may already
 * have all the compacted values: the watch hub repeats a whole response even if a part of it was
 * sent. In that case the observer watches again from after the last value that it has sent.
 * Otherwise it starts over with a read. */
static void observer_on_compacted(struct observer *observer)
{
    bool has_all = observer->state == FOLLOWING &&
                   kv_compacted(observer_kv(observer)) <= observer->sent_revision + 1;

    if (has_all)
        observer->from = observer->sent_revision + 1;
    observer_schedule(observer, has_all ? FOLLOWING : READING);
}

static int observer_on_response(struct watch_stream *stream, const uint8_t *response, size_t size)
{
    struct observer *observer = list_owner(stream, struct observer, stream);
    struct reader reader;
    struct wire_item item;
    int64_t revision = 0;
    int error = 0;

    reader_init(&reader, response, size);
    while (error == 0 && !observer->ignores_watch && wire_next(&reader, &item)) {
        if (item.field == 1) {
            revision = read_revision(item.bytes);
        } else if (item.field == WATCH_RESPONSE_CANCELLED) {
            observer_on_compacted(observer);
        } else if (item.field == WATCH_RESPONSE_EVENTS) {
            struct event event = read_event(item.bytes);

            error = observer_on_event(observer, &event, revision);
        }
    }
    return error;
}

static void observer_on_watch_failed(struct watch_stream *stream, enum etcd_error error)
{
    struct observer *observer = list_owner(stream, struct observer, stream);

    observer_fail(observer, error);
}

static void observer_on_rights_changed(struct watch_stream *stream)
{
    (void)observer_is_permitted(list_owner(stream, struct observer, stream));
}

static const struct watch_sink OBSERVER_SINK = {.send = observer_on_response,
                                                .fail = observer_on_watch_failed,
                                                .rights_changed = observer_on_rights_changed};

static void observer_watch(struct observer *observer, struct watch_request *request)
{
    observer_unwatch(observer);
    observer->is_watching = true;
    observer->ignores_watch = false;
    watch_stream_open(&observer->stream, observer->services->watch_hub, &OBSERVER_SINK);
    request->kind = WATCH_CREATE;
    (void)watch_stream_request(&observer->stream, request);
}

/* ---- the task ---- */

static void observer_on_read(void *argument, int error, decree_slot, void *)
{
    struct observer *observer = argument;

    observer->is_reading = false;
    if (observer->call == NULL)
        observer_free(observer);
    else if (error != 0)
        observer_fail(observer, etcd_error_of_backend(error));
    else
        observer_schedule(observer, SEARCHING);
}

static void observer_read(struct observer *observer)
{
    struct backend *backend = observer->services->backend;
    int error;

    observer_unwatch(observer);
    error = backend->ops->read(backend, observer_on_read, observer);
    observer->is_reading = error == 0;
    if (error == DECREE_FULL)
        tasks_add_later(observer->services->tasks, &observer->task);
    else if (error != 0)
        observer_fail(observer, etcd_error_of_backend(error));
}

/* Sends the current value of the election's leader. After the error FULL, observe_writable() looks
 * for the leader again. */
static int observer_send_leader(struct observer *observer, const struct kv_pair *pair)
{
    struct byte_buffer kv = {0};
    int error = DECREE_NOMEM;

    pair_write(&kv, 2, pair, false);
    if (!kv.failed) {
        struct reader reader;
        struct wire_item item;

        reader_init(&reader, kv.data, kv.size);
        (void)wire_next(&reader, &item);
        error = observer_send(observer, kv_revision(observer_kv(observer)), item.bytes,
                              pair->mod_revision);
    }
    byte_buffer_release(&kv);
    return error;
}

static void observer_find_leader(struct observer *observer)
{
    int64_t next = kv_revision(observer_kv(observer)) + 1;
    struct kv_pair pair;
    int error;

    if (!lock_first(&observer->services->contenders->queues, &observer->prefix, &pair)) {
        struct watch_request request = {
            .key = {observer->prefix.begin, observer->prefix.size},
            .range_end = {observer->prefix.end, observer->prefix.size},
            .start_revision = next,
            .no_delete = true,
        };

        observer->state = AWAITING;
        observer_watch(observer, &request);
        return;
    }
    error = observer_send_leader(observer, &pair);
    if (error == 0)
        observer_follow(observer, pair.key, next);
    else if (error == DECREE_NOMEM)
        observer_fail(observer, ETCD_NO_MEMORY);
}

static void observer_watch_key(struct observer *observer)
{
    struct watch_request request = {.key = {observer->key.data, observer->key.size},
                                    .start_revision = observer->from};

    if (observer->has_no_key)
        observer_fail(observer, ETCD_NO_MEMORY);
    else
        observer_watch(observer, &request);
}

static void observer_run(struct task *task)
{
    struct observer *observer = list_owner(task, struct observer, task);

    assert(observer->call != NULL);
    assert(!observer->is_reading);
    if (observer->state != READING && !observer_is_permitted(observer))
        return;
    switch (observer->state) {
    case READING:
        observer_read(observer);
        return;
    case SEARCHING:
        observer_find_leader(observer);
        return;
    case FOLLOWING:
        observer_watch_key(observer);
        return;
    case AWAITING:
        return;
    }
}

/* ---- the call ---- */

static int observe_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    static const struct wire_field fields[] = {{WIRE_BYTES, 0}};
    struct observer *observer;
    struct kv_bytes name = {NULL, 0};

    if (*observer_of(call) != NULL)
        return 0;
    if (!wire_read(message, size, fields, 1, &name)) {
        grpc_fail_malformed(call);
        return 0;
    }
    if (!grpc_hold_or_fail(call, observer_bytes(name.size + 1, 0)))
        return 0;
    observer = calloc(1, sizeof(*observer) + 2 * (name.size + 1));
    if (observer == NULL) {
        etcd_fail_bare(call, ETCD_NO_MEMORY);
        return 0;
    }
    *observer_of(call) = observer;
    observer->services = call_services(call);
    observer->call = call;
    observer->prefix = lock_prefix_write(observer->bytes, name);
    task_init(&observer->task, observer_run, NULL); /* The end of the call frees the observer. */
    observer_schedule(observer, READING);
    return 0;
}

static void observe_writable(struct grpc_call *call)
{
    struct observer *observer = *observer_of(call);

    if (observer->state == SEARCHING) {
        task_cancel(&observer->task);
        observer_run(&observer->task);
    } else if (observer->is_watching) {
        watch_stream_writable(&observer->stream);
    }
}

static void observe_gone(struct grpc_call *call)
{
    struct observer *observer = *observer_of(call);

    if (observer == NULL)
        return;
    *observer_of(call) = NULL;
    observer->call = NULL;
    if (!observer->is_reading)
        observer_free(observer);
}

const struct grpc_stream_handler election_observe_handler = {
    .message = observe_message,
    .writable = observe_writable,
    .gone = observe_gone,
};
