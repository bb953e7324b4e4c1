/* SPDX-License-Identifier: MIT */
/* watch_hub.c -- creates and cancels watches, and sends them their events; see watch_hub.h. */
#include "watch_hub.h"

#include <assert.h>
#include <stdlib.h>

#include "call_share.h"
#include "index_leaf.h"
#include "memory_budget.h"
#include "rights.h"
#include "watch_hub_inside.h"

/* ---- the requests of a stream, and their answers ---- */

/* A response has this watch id if the watch could not be created, or if it reports the progress of
 * a whole stream. */
#define INVALID_ID (-1)
/* A watch counts as this much memory, and twice its keys: the watcher, its range in a watch_set, and
 * its place in the table of ids. The number is the same on all platforms. */
#define WATCH_BYTES 288u

/* Sends a response without events. Errors: as watch_sink.send. */
static int hub_respond(struct watch_stream *stream, const struct watch_response *response)
{
    struct byte_buffer *out = &stream->hub->out;

    byte_buffer_reset(out, SIZE_MAX);
    watch_response_write(out, response);
    return out->failed ? DECREE_NOMEM : stream->sink->send(stream, out->data, out->size);
}

/* Counts a new watch in its client's account. Returns false if that has no room. */
static bool charge_watch(struct watch_stream *stream, size_t key_bytes)
{
    struct grpc_call *call = stream->sink->call != NULL ? stream->sink->call(stream) : NULL;

    if (call == NULL || grpc_budget(call) == NULL ||
        budget_watches_add(&stream->charge, grpc_budget(call), call_client_key(call),
                           WATCH_BYTES + 2 * key_bytes))
        return true;
    grpc_log_refused(call, "too many watches are open for this member's memory");
    return false;
}

static void refund_watch(struct watch_stream *stream, size_t key_bytes)
{
    if (stream->charge.client != NULL)
        budget_watches_remove(&stream->charge, WATCH_BYTES + 2 * key_bytes);
    else if (stream->charge.bytes > 0) /* watch_stream_abandon() has left only the sum. */
        stream->charge.bytes -= WATCH_BYTES + 2 * key_bytes;
}

static void hub_free_watcher(struct watcher *watcher)
{
    struct progress_round *round = &watcher->stream->hub->round;

    if (round->next == &watcher->stream_link)
        round->next = round->next->next;
    if (round->unserved == &watcher->stream_link)
        round->unserved = NULL;
    refund_watch(watcher->stream, (size_t)watcher->key_size + watcher->range_end_size);
    hub_leave(watcher);
    list_remove(&watcher->stream_link);
    watcher_ids_remove(&watcher->stream->ids, watcher);
    free(watcher);
}

/* Frees one watcher of the abandoned streams, or one such stream that has none left. Returns false if
 * nothing is left to free. */
static bool free_abandoned(struct watch_hub *hub)
{
    struct watch_stream *stream;

    if (list_alone(&hub->abandoned))
        return false;
    stream = list_owner(hub->abandoned.next, struct watch_stream, hub_link);
    if (!list_alone(&stream->watchers)) {
        hub_free_watcher(list_owner(stream->watchers.next, struct watcher, stream_link));
        return true;
    }
    watch_stream_close(stream);
    free(stream);
    return true;
}

/* ---- requests ---- */

static bool is_empty_range(const struct watch_request *request)
{
    const struct kv_bytes *end = &request->range_end;

    if (end->size == 0 || (end->size == 1 && end->data[0] == 0))
        return false;
    return key_compare(request->key, *end) >= 0;
}

/* Returns etcd's text for why this watch is refused, or NULL if it is allowed. */
static const char *refusal(const struct watch_stream *stream, const struct watch_request *request)
{
    if (request->start_revision < 0)
        return "etcdserver: mvcc: required revision has been compacted";
    if (request->refusal != NULL)
        return request->refusal;
    if (is_empty_range(request))
        return "mvcc: watcher range is empty";
    if (request->id != 0 && watcher_ids_find(&stream->ids, request->id) != NULL)
        return "mvcc: duplicate watch ID provided on the WatchStream";
    return NULL;
}

static int64_t choose_id(struct watch_stream *stream)
{
    while (watcher_ids_find(&stream->ids, stream->next_id) != NULL)
        stream->next_id++;
    return stream->next_id;
}

/* Returns the first revision that a new watch gets. By default that is the one after the store's
 * revision, and not after the hub's. The two differ while the store is writing a large deletion.
 * A watch that begins meanwhile gets none of that deletion's changes. */
static int64_t first_revision(const struct watch_stream *stream,
                              const struct watch_request *request)
{
    struct backend *backend = stream->hub->backend;

    return request->start_revision != 0 ? request->start_revision
                                        : kv_revision(backend->ops->kv(backend)) + 1;
}

static int add_watcher(struct watch_stream *stream, const struct watch_request *request, int64_t id)
{
    struct watcher *watcher = watcher_new(stream, request, id, first_revision(stream, request));

    if (watcher == NULL || !watcher_ids_add(&stream->ids, watcher)) {
        free(watcher);
        return DECREE_NOMEM;
    }
    if (request->id == 0)
        stream->next_id++;
    list_append(&stream->watchers, &watcher->stream_link);
    hub_place(stream->hub, watcher);
    return 0;
}

/* Creates a watch. The response is sent first, because it must come before the watch's events. */
static int create(struct watch_stream *stream, const struct watch_request *request)
{
    struct watch_request complete = *request;
    struct watch_response response = {.created = true, .id = INVALID_ID};
    size_t key_bytes = watch_request_key(request).size + request->range_end.size;
    int error;

    /* Abandoned watchers count in no account, so they must go as fast as new ones come. */
    (void)free_abandoned(stream->hub);
    complete.key = watch_request_key(request);
    response.header = hub_header(stream->hub, request->start_revision != 0
                                                  ? hub_revision(stream->hub)
                                                  : first_revision(stream, request) - 1);
    response.cancel_reason = refusal(stream, &complete);
    if (response.cancel_reason == NULL && !charge_watch(stream, key_bytes))
        response.cancel_reason = WATCH_NO_ROOM_TEXT;
    response.cancelled = response.cancel_reason != NULL;
    if (response.cancelled)
        return hub_respond(stream, &response);
    response.id = request->id != 0 ? request->id : choose_id(stream);
    error = hub_respond(stream, &response);
    if (error == 0)
        error = add_watcher(stream, &complete, response.id);
    if (error != 0)
        refund_watch(stream, key_bytes);
    return error;
}

static int cancel(struct watch_stream *stream, int64_t id)
{
    struct watcher *watcher = watcher_ids_find(&stream->ids, id);
    struct watch_response response = {.id = id, .cancelled = true};
    int error;

    if (watcher == NULL)
        return 0;
    response.header = hub_header(stream->hub, hub_revision(stream->hub));
    error = hub_respond(stream, &response);
    if (error == 0)
        hub_free_watcher(watcher);
    return error;
}

/* Handles a request for progress. It is answered only if every watch of the stream is up to date.
 * Otherwise the client has to ask again. */
static int report_progress(struct watch_stream *stream)
{
    struct watch_hub *hub = stream->hub;
    struct watch_response response = {.header = hub_header(hub, hub_revision(hub)),
                                      .id = INVALID_ID};

    if (list_alone(&stream->watchers))
        return 0;
    for (struct list_link *at = stream->watchers.next; at != &stream->watchers; at = at->next)
        if (!hub_is_current(hub, list_owner(at, struct watcher, stream_link)))
            return 0;
    return hub_respond(stream, &response);
}

static int obey(struct watch_stream *stream, const struct watch_request *request)
{
    switch (request->kind) {
    case WATCH_CREATE:
        return create(stream, request);
    case WATCH_CANCEL:
        return cancel(stream, request->id);
    case WATCH_PROGRESS:
        return report_progress(stream);
    case WATCH_REQUEST_NONE:
        break;
    }
    return 0;
}

int watch_stream_request(struct watch_stream *stream, const struct watch_request *request)
{
    int error;

    watch_hub_turn(stream->hub);
    error = obey(stream, request);
    stream->request_waits = error == DECREE_FULL;
    if (error == 0 || error == DECREE_FULL)
        return error;
    hub_fail_stream(stream, error);
    return 0;
}

/* ---- the stream ---- */

void watch_stream_open(struct watch_stream *stream, struct watch_hub *hub,
                       const struct watch_sink *sink)
{
    *stream = (struct watch_stream){.hub = hub, .sink = sink, .ids.seed = hub->synced.set.seed};
    list_init(&stream->hub_link);
    list_init(&stream->watchers);
    list_init(&stream->blocked);
    list_append(&hub->streams, &stream->hub_link);
}

/* Places a slice of the watchers whose streams have got room. */
static void place_resumed(struct watch_hub *hub)
{
    for (unsigned i = 0; i < HUB_SLICE_WATCHERS && !list_alone(&hub->resumed); i++)
        hub_place(hub, list_owner(hub->resumed.next, struct watcher, place_link));
    if (!list_alone(&hub->resumed))
        tasks_add(hub->tasks, &hub->history);
}

void watch_stream_writable(struct watch_stream *stream)
{
    list_move_all(&stream->hub->resumed, &stream->blocked);
    place_resumed(stream->hub);
}

/* Lets the round of progress notifications continue with the stream after this link, or ends it. */
static void notify_after(struct watch_hub *hub, struct list_link *link)
{
    hub->round = (struct progress_round){.stream = NULL};
    if (link->next == &hub->streams)
        return;
    hub->round.stream = list_owner(link->next, struct watch_stream, hub_link);
    hub->round.next = hub->round.stream->watchers.next;
}

static void unlink_stream(struct watch_stream *stream)
{
    struct watch_hub *hub = stream->hub;

    if (hub->round.stream == stream)
        notify_after(hub, &stream->hub_link);
    list_remove(&stream->hub_link);
}

void watch_stream_close(struct watch_stream *stream)
{
    while (!list_alone(&stream->watchers))
        hub_free_watcher(list_owner(stream->watchers.next, struct watcher, stream_link));
    assert(list_alone(&stream->blocked) && stream->charge.bytes == 0);
    unlink_stream(stream);
}

static int send_nothing(struct watch_stream *, const uint8_t *, size_t)
{
    return DECREE_FULL;
}

/* An abandoned stream is full for ever, so its watchers get blocked when they have an event. */
void watch_stream_abandon(struct watch_stream *stream)
{
    static const struct watch_sink NO_SINK = {.send = send_nothing};
    struct watch_hub *hub = stream->hub;
    size_t charged = stream->charge.bytes;

    /* The account belongs to a port, which may be gone before the watchers are. */
    if (charged > 0)
        budget_watches_remove(&stream->charge, charged);
    stream->charge.bytes = charged;
    stream->sink = &NO_SINK;
    stream->is_abandoned = true;
    if (hub->large.served != NULL && hub->large.served->stream == stream)
        hub_block(hub->large.served);
    unlink_stream(stream);
    list_append(&hub->abandoned, &stream->hub_link);
    tasks_add(hub->tasks, &hub->removal);
}

static void remove_some(struct task *task)
{
    struct watch_hub *hub = list_owner(task, struct watch_hub, removal);

    for (unsigned i = 0; i < HUB_SLICE_WATCHERS; i++)
        if (!free_abandoned(hub))
            return;
    tasks_add(hub->tasks, task);
}

static void remove_all(struct task *task)
{
    while (free_abandoned(list_owner(task, struct watch_hub, removal)))
        continue;
}

/* The default size at which a response is split into fragments. As in etcd, it is the limit of a
 * request plus half a MiB. */
#define FRAGMENT_BYTES (2u * 1024 * 1024)
/* The response buffer keeps this much memory between two responses. */
#define KEPT_BYTES (2u * 1024 * 1024)

static const struct kv *hub_kv(struct watch_hub *hub)
{
    return hub->backend->ops->kv(hub->backend);
}

/* ---- events to one watcher ---- */

/* Appends the watcher's events to the response, beginning with batch.hits[hit]. They all go to the
 * spool if the response exceeds `room`. Returns the index of the hit that begins the next
 * fragment, or 0 if all are appended. */
static uint32_t append_events(struct watch_hub *hub, const struct watcher *watcher, uint32_t hit,
                              size_t room, struct spool *spool)
{
    struct watch_batch *batch = &hub->batch;
    struct byte_buffer *out = &hub->out;
    size_t head_bytes = out->size;

    for (size_t count = 0; hit != 0; hit = batch->hits[hit].next, count++) {
        struct kv_bytes event = watch_batch_event(batch, batch->hits[hit].event, watcher->prev_kv);

        if (watcher->fragment && count > 0 &&
            spool->size + out->size + event.size >= hub->fragment_bytes)
            break;
        out->failed = out->failed || event.size == 0;
        byte_buffer_append(out, event.data, event.size);
        if (out->size > room)
            hub_spool_response(hub, out, head_bytes, spool);
    }
    if (hit != 0)
        watch_response_fragment(out);
    if (spool->size > 0)
        hub_spool_response(hub, out, head_bytes, spool);
    return hit;
}

/* Returns true if the events from *hit on are those of the spool, and then moves *hit past them. */
static bool skip_spooled(const struct watch_batch *batch, const struct spooled_events *spooled,
                         uint32_t *hit)
{
    uint32_t own = *hit;

    if (spooled->spool.failed)
        return false;
    for (uint32_t other = spooled->first_hit; other != spooled->end_hit;
         other = batch->hits[other].next, own = batch->hits[own].next)
        if (own == 0 || batch->hits[own].event != batch->hits[other].event)
            return false;
    if ((own == 0) != (spooled->end_hit == 0))
        return false;
    *hit = own;
    return true;
}

static void continue_at(struct watcher *watcher, const struct kv_change *change)
{
    watcher->next = change->pair.mod_revision;
    watcher->next_sub = change->sub;
}

static int send_spooled(struct watch_hub *hub, struct watch_stream *stream,
                        const struct spool *events)
{
    struct spool response = {.heap = events->heap, .failed = hub->out.failed};
    int error;

    assert(stream->sink->send_spool != NULL);
    spool_append(&response, hub->out.data, hub->out.size);
    spool_append_shared(&response, events);
    error = stream->sink->send_spool(stream, &response);
    spool_release(&response);
    return error;
}

/* Returns true if the response with the events from `hit` on has at most bytes_max. */
static bool events_fit(struct watch_hub *hub, const struct watcher *watcher, uint32_t hit,
                       size_t bytes_max)
{
    size_t size = GRPC_ROOM_BYTES + hub->out.size;

    for (; hit != 0 && size <= bytes_max; hit = hub->batch.hits[hit].next)
        size += watch_batch_event(&hub->batch, hub->batch.hits[hit].event, watcher->prev_kv).size;
    return size <= bytes_max;
}

/* Returns true if the stream should share spooled events of this size. The gateway sends a spool in
 * several chunks, so its stream rather waits for room if the events could then come whole. */
static bool wants_spooled(struct watch_stream *stream, size_t size, size_t room)
{
    if (room == 0 && stream->sink->call(stream)->is_local)
        return size > stream->hub->backend->memory->budget.whole_event;
    return size > room;
}

/* Appends a watcher's last event if the response stays tiny, and returns true then. Most responses
 * are of this kind, and need no look at the budget. */
static bool append_tiny(struct watch_hub *hub, const struct watcher *watcher, struct watch_hit hit)
{
    struct kv_bytes event = watch_batch_event(&hub->batch, hit.event, watcher->prev_kv);

    if (hit.next != 0 || event.size == 0 || event.size > hub->batch.bytes_max ||
        GRPC_ROOM_BYTES + hub->out.size + event.size > BUDGET_FREE_BYTES)
        return false;
    byte_buffer_append(&hub->out, event.data, event.size);
    return !hub->out.failed;
}

/* Sends one response with the events from *hit on, and moves *hit past them. A stream without room
 * gets only what costs no memory: a tiny response, or events that are spooled already. */
static int send_next_events(struct watch_hub *hub, const struct watcher *watcher, uint32_t *hit)
{
    struct spooled_events *spooled = &hub->spooled[2 * watcher->prev_kv + watcher->fragment];
    struct watch_stream *stream = watcher->stream;
    struct spool events = {0};
    size_t room;
    uint32_t first = *hit;

    byte_buffer_reset(&hub->out, KEPT_BYTES);
    watch_events_begin(&hub->out, &hub->head, watcher->by_id.id);
    if (append_tiny(hub, watcher, hub->batch.hits[first])) {
        *hit = 0;
        return stream->sink->send(stream, hub->out.data, hub->out.size);
    }
    room = hub_stream_room(stream);
    if (wants_spooled(stream, spooled->spool.size, room) && skip_spooled(&hub->batch, spooled, hit))
        return send_spooled(hub, stream, &spooled->spool);
    if (room == 0 && !events_fit(hub, watcher, first, BUDGET_FREE_BYTES)) {
        grpc_stream_await_room(stream->sink->call(stream));
        return DECREE_FULL;
    }
    *hit = append_events(hub, watcher, first, room > 0 ? room : BUDGET_FREE_BYTES, &events);
    if (events.size == 0 && !events.failed)
        return hub->out.failed ? DECREE_NOMEM
                               : stream->sink->send(stream, hub->out.data, hub->out.size);
    spool_release(&spooled->spool);
    *spooled = (struct spooled_events){events, first, *hit};
    return send_spooled(hub, stream, &events);
}

/* Sends the watcher its events of the batch. After an error, the watcher will later resume at
 * the first event that was not sent. */
static int send_watcher_events(struct watch_hub *hub, struct watcher *watcher)
{
    const struct watch_batch *batch = &hub->batch;
    struct watch_stream *stream = watcher->stream;
    uint32_t hit = watcher->first_hit;

    while (hit != 0) {
        uint32_t first = hit;
        int error = hub_stream_is_full(stream) ? DECREE_FULL : send_next_events(hub, watcher, &hit);

        if (error != 0) {
            continue_at(watcher, &batch->events[batch->hits[first].event].change);
            for (; first != 0; first = batch->hits[first].next)
                hub->events--; /* These count when they are read again. */
            return error;
        }
    }
    watcher->had_events = true;
    return 0;
}

/* Lets the watcher get the revisions of this batch later, from history. */
static void postpone_batch(struct watch_hub *hub, struct watcher *watcher)
{
    if (watcher->next < hub->batch.first) {
        watcher->next = hub->batch.first;
        watcher->next_sub = 0;
    }
    hub_wait(hub, watcher);
}

static void send_batch(struct watch_hub *hub, struct watcher *watcher)
{
    int error = send_watcher_events(hub, watcher);

    if (error == DECREE_FULL)
        hub_block(watcher);
    else if (error != 0)
        hub_fail_stream(watcher->stream, error);
}

/* Sends a watcher its events of the batch. If memory ran out while they were collected, other
 * watchers may have used it up, so this watcher gets the events later, from history. That would
 * not help the batch's first watcher, which had all the memory to itself. Its stream fails
 * instead. */
static void serve_watcher(struct watch_hub *hub, struct watcher *watcher)
{
    bool is_first = watcher == hub->batch.touched;

    if (!watcher->missed)
        send_batch(hub, watcher);
    else if (is_first)
        hub_fail_stream(watcher->stream, DECREE_NOMEM);
    else
        postpone_batch(hub, watcher);
}

/* ---- changes to all watchers of a group ---- */

/* Encodes the header once, because it is the same in all responses of the batch. */
static void write_head(struct watch_hub *hub)
{
    struct response_header header = hub_header(hub, hub->batch.last);

    byte_buffer_reset(&hub->head, SIZE_MAX);
    response_header_write(&hub->head, &header);
}

/* Collects one batch of changes, up to revision `last` at most. Sends each watcher of the group
 * the events that concern it. */
static void serve_batch(struct watch_hub *hub, struct watch_group *group, int64_t last)
{
    int64_t large = kv_next_large(hub_kv(hub), group->next, last);
    struct watcher *watcher, *next;

    watch_batch_collect(&hub->batch, hub_kv(hub), &group->set, group->next,
                        large != 0 ? large - 1 : last);
    hub->events += hub->batch.hit_count - 1;
    if (hub->batch.touched != NULL)
        write_head(hub);
    for (watcher = hub->batch.touched; watcher != NULL; watcher = next) {
        next = watcher->touched_next;
        serve_watcher(hub, watcher);
        watcher->touched = watcher->missed = false;
    }
    for (unsigned i = 0; i < HUB_RESPONSE_FORMS; i++)
        spool_release(&hub->spooled[i].spool);
    assert(hub->batch.last >= group->next);
    group->next = hub->batch.last + 1;
}

/* Makes all streams check their rights, if users or roles have changed. Call this before sending
 * events, and apply no command in between. */
static void hub_follow_rights(struct watch_hub *hub)
{
    uint64_t version = rights_version(hub_kv(hub));

    if (hub->rights_version == version)
        return;
    hub->rights_version = version;
    for (struct list_link *at = hub->streams.next; at != &hub->streams; at = at->next) {
        struct watch_stream *stream = list_owner(at, struct watch_stream, hub_link);

        if (stream->sink->rights_changed != NULL)
            stream->sink->rights_changed(stream);
    }
}

/* Handles a replacement of the store. The new store may be many revisions ahead, and may have
 * compacted some of them. So the watches that were up to date now count as behind, and catch up
 * from history. */
static void hub_change_store(struct watch_hub *hub)
{
    int64_t next = hub->synced.next;
    struct list_link members;

    hub->store_changes = hub->backend->store_changes;
    watch_hub_stop(hub);
    hub->synced.next = kv_settled(hub->backend->ops->kv(hub->backend)) + 1;
    list_init(&members);
    list_move_all(&members, &hub->synced.members);
    while (!list_alone(&members)) {
        struct watcher *watcher = list_owner(members.next, struct watcher, place_link);

        if (watcher->next < next) {
            watcher->next = next;
            watcher->next_sub = 0;
        }
        /* A watcher that was up to date before a leap has missed nothing. */
        if (watcher->next == hub->backend->leapt_from + 1)
            watcher->next = hub->backend->leapt_to + 1;
        hub_place(hub, watcher);
    }
}

void watch_hub_turn(struct watch_hub *hub)
{
    int64_t revision = kv_settled(hub_kv(hub));

    hub_follow_rights(hub);
    if (hub->store_changes != hub->backend->store_changes)
        hub_change_store(hub);
    /* If the group has no watchers, skip to the current revision. Do not skip while
     * watch_large.c is searching a large revision for this group, because that search sets
     * synced.next when it ends. */
    if (hub->synced.set.watch_count == 0 && hub->synced.next <= revision &&
        hub->large.group != &hub->synced)
        hub->synced.next = revision + 1;
    while (hub->synced.next <= revision && !hub_meets_large(hub, &hub->synced))
        serve_batch(hub, &hub->synced, revision);
}

/* ---- history to the watchers behind ---- */

static void cancel_compacted(struct watcher *watcher, int64_t compacted)
{
    struct watch_response response = {
        .id = watcher->by_id.id, .cancelled = true, .compact_revision = compacted};
    int error;

    response.header = hub_header(watcher->stream->hub, 0);
    error = hub_respond(watcher->stream, &response);
    if (error == 0) {
        hub_free_watcher(watcher);
        return;
    }
    hub_block(watcher);
    if (error != DECREE_FULL)
        hub_fail_stream(watcher->stream, error);
}

/* Cancels the watchers whose next revision was compacted, and moves the group past the compacted
 * revisions. */
static void skip_compacted(struct watch_hub *hub, struct watch_group *group)
{
    int64_t compacted = kv_compacted(hub_kv(hub));
    struct list_link *next;

    if (group->next >= compacted)
        return;
    for (struct list_link *at = group->members.next; at != &group->members; at = next) {
        struct watcher *watcher = list_owner(at, struct watcher, place_link);

        next = at->next;
        if (watcher->next < group->next)
            watcher->next = group->next;
        if (watcher->next < compacted)
            cancel_compacted(watcher, compacted);
    }
    group->next = compacted;
}

/* Sends a batch of history to a group that is behind. That group never overtakes the group `synced`,
 * which may be waiting at a revision with very many changes. Once both have the same next
 * revision, its watchers join `synced`. That can also happen without a batch, after
 * the search through a large revision. */
static void read_history(struct watch_hub *hub, struct watch_group *group)
{
    if (hub->large.group == group)
        return;
    if (list_alone(&group->members) || group->is_filling)
        hub_fill_group(hub, group);
    if (group->is_filling)
        return;
    if (!list_alone(&group->members))
        skip_compacted(hub, group);
    if (!list_alone(&group->members) && group->next < hub->synced.next &&
        !hub_meets_large(hub, group))
        serve_batch(hub, group, hub_revision(hub));
    if (group->next == hub->synced.next)
        hub_promote(hub, group);
}

/* Returns a group that has history to read, or NULL. The choice is random, because in a fixed order
 * one group could always take the room of a stream that has watchers in two. */
static struct watch_group *any_group_behind(struct watch_hub *hub)
{
    struct watch_group *busy[HUB_BEHIND_GROUPS];
    unsigned count = 0;

    for (unsigned i = 0; i < HUB_BEHIND_GROUPS; i++)
        if (!list_alone(&hub->behind[i].members) || !list_alone(&hub->behind[i].waiting))
            busy[count++] = &hub->behind[i];
    return count > 0 ? busy[prng_below(&hub->prng, count)] : NULL;
}

static void continue_history(struct task *task)
{
    struct watch_hub *hub = list_owner(task, struct watch_hub, history);
    struct watch_group *group;

    watch_hub_turn(hub);
    hub_large_turn(hub);
    place_resumed(hub);
    group = any_group_behind(hub);
    if (group != NULL)
        read_history(hub, group);
    if (any_group_behind(hub) != NULL || hub_has_large(hub) ||
        hub->synced.next <= kv_settled(hub_kv(hub)))
        tasks_add(hub->tasks, task);
}

/* ---- progress ---- */

/* Sends a progress notification if the watcher is up to date and has had no events. Returns false
 * if the stream has no room. */
static bool send_progress(struct watch_hub *hub, struct watcher *watcher)
{
    struct watch_response response = {.header = hub_header(hub, hub_revision(hub)),
                                      .id = watcher->by_id.id};
    int error = 0;

    if (!watcher->had_events && hub_is_current(hub, watcher))
        error = hub_respond(watcher->stream, &response);
    watcher->had_events = false;
    if (error != 0 && error != DECREE_FULL)
        hub_fail_stream(watcher->stream, error);
    return error != DECREE_FULL;
}

/* If a stream has run out of room, its next round begins with the first watcher that was left out.
 * So every watcher gets its turn. */
static void begin_next_round_at(struct watch_stream *stream, struct list_link *unserved)
{
    if (unserved == NULL)
        return;
    list_remove(&stream->watchers);
    list_append(unserved, &stream->watchers);
}

/* Notifies the round's next watcher, or moves on to the next stream. */
static void notify_next(struct watch_hub *hub)
{
    struct progress_round *round = &hub->round;
    struct watcher *watcher;

    if (round->next == &round->stream->watchers) {
        begin_next_round_at(round->stream, round->unserved);
        notify_after(hub, &round->stream->hub_link);
        return;
    }
    watcher = list_owner(round->next, struct watcher, stream_link);
    round->next = round->next->next;
    if (watcher->progress_notify && !send_progress(hub, watcher) && round->unserved == NULL)
        round->unserved = &watcher->stream_link;
}

static void notify_progress(struct task *task)
{
    struct watch_hub *hub = list_owner(task, struct watch_hub, progress);

    watch_hub_turn(hub);
    if (!hub->is_notifying)
        notify_after(hub, &hub->streams);
    for (unsigned i = 0; i < HUB_SLICE_WATCHERS && hub->round.stream != NULL; i++)
        notify_next(hub);
    hub->is_notifying = hub->round.stream != NULL;
    if (hub->is_notifying)
        tasks_add(hub->tasks, task);
    else
        tasks_add_in(hub->tasks, task, hub->progress_ms);
}

/* ---- the hub ---- */

struct watch_hub *watch_hub_new(struct backend *backend, struct tasks *tasks, uint64_t seed,
                                uint32_t progress_ms)
{
    struct watch_hub *hub = calloc(1, sizeof(*hub));

    if (hub == NULL)
        return NULL;
    assert(progress_ms > 0);
    hub->backend = backend;
    hub->tasks = tasks;
    hub->progress_ms = progress_ms;
    hub->fragment_bytes = FRAGMENT_BYTES;
    task_init(&hub->history, continue_history, NULL);
    task_init(&hub->progress, notify_progress, NULL);
    task_init(&hub->removal, remove_some, remove_all);
    tasks_add_in(tasks, &hub->progress, progress_ms);
    hub->batch.bytes_max = backend->memory != NULL ? (size_t)backend->memory->budget.whole_event / 4
                                                   : SIZE_MAX / 16;
    list_init(&hub->streams);
    list_init(&hub->abandoned);
    list_init(&hub->resumed);
    hub_places_init(hub, seed);
    return hub;
}

void watch_hub_set_fragment_bytes(struct watch_hub *hub, size_t bytes)
{
    hub->fragment_bytes = bytes;
}

void watch_hub_free(struct watch_hub *hub)
{
    if (hub == NULL)
        return;
    assert(list_alone(&hub->streams) && list_alone(&hub->abandoned));
    assert(!task_is_queued(&hub->history) && !task_is_queued(&hub->progress));
    assert(hub->synced.set.watch_count == 0);
    assert(any_group_behind(hub) == NULL);
    watch_batch_release(&hub->batch);
    byte_buffer_release(&hub->out);
    byte_buffer_release(&hub->head);
    free(hub->spare);
    free(hub);
}

/* ---- metrics ---- */

static uint64_t count_links(const struct list_link *list)
{
    uint64_t count = 0;

    for (const struct list_link *link = list->next; link != list; link = link->next)
        count++;
    return count;
}

void watch_hub_stats(const struct watch_hub *hub, struct watch_stats *ret_stats)
{
    *ret_stats = (struct watch_stats){.events = hub->events};
    ret_stats->behind = count_links(&hub->large.watchers) + count_links(&hub->resumed);
    for (unsigned i = 0; i < HUB_BEHIND_GROUPS; i++)
        ret_stats->behind += count_links(&hub->behind[i].waiting) +
                             count_links(&hub->behind[i].members);
    for (const struct list_link *link = hub->streams.next; link != &hub->streams;
         link = link->next) {
        const struct watch_stream *stream = list_owner(link, struct watch_stream, hub_link);

        ret_stats->streams++;
        ret_stats->watchers += stream->ids.count;
        ret_stats->behind += count_links(&stream->blocked);
    }
}
