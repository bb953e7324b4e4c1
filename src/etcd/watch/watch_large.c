/* SPDX-License-Identifier: MIT */
/* watch_large.c -- sends watchers the revisions with very many changes, such as the deletion of a
 * million keys.
 *
 * All events of a revision belong into one response, so a batch (watch_batch.h) cannot end within a
 * revision. A batch with a very large revision would block the event loop. Instead, a group of watchers
 * that reaches such a revision waits there, and the hub does this, a slice in each turn:
 *
 * 1. It searches for the watchers that the revision concerns, and moves them to large.watchers. The
 *    rest of the group then goes on with the next revision.
 * 2. It collects and sends the events for each watcher in large.watchers, one watcher after the other.
 *
 * The changes are read directly from the store, so the store is pinned meanwhile.
 */

#include "index_leaf.h"
#include "kv_walk.h"
#include "watch_hub_inside.h"

static const struct kv *large_kv(const struct watch_hub *hub)
{
    return hub->backend->ops->kv(hub->backend);
}

bool hub_meets_large(struct watch_hub *hub, struct watch_group *group)
{
    struct watch_large *large = &hub->large;

    if (large->group == group)
        return true;
    if (kv_next_large(large_kv(hub), group->next, group->next) == 0)
        return false;
    if (large->group == NULL) {
        large->group = group;
        large->revision = group->next;
        large->place = 0;
    }
    if (large->kv == NULL) {
        large->kv = large_kv(hub);
        kv_pin(large->kv);
    }
    tasks_add(hub->tasks, &hub->history);
    return true;
}

bool hub_has_large(const struct watch_hub *hub)
{
    return hub->large.group != NULL || !list_alone(&hub->large.watchers);
}

/* ---- finding the affected watchers ---- */

struct watcher_search {
    struct watch_hub *hub;
    const struct kv_change *change;
};

static void take_concerned(void *context, struct watch *watch)
{
    const struct watcher_search *search = context;
    struct watcher *watcher = list_owner(watch, struct watcher, watch);

    if (!watcher_wants(watcher, search->change))
        return;
    hub_enter_large(search->hub, watcher);
    /* No change before this slice concerns the watcher. */
    watcher->large_place = search->hub->large.slice_place;
}

static bool search_by_change(void *context, const struct kv_change *change)
{
    struct watch_hub *hub = context;
    struct watcher_search search = {hub, change};

    watch_visit(&hub->large.group->set, change->pair.key, take_concerned, &search);
    return true;
}

static void search_some(struct watch_hub *hub)
{
    struct watch_large *large = &hub->large;

    large->slice_place = large->place;
    if (large->group->set.watch_count > 0 &&
        kv_changes_some(large->kv, large->revision, &large->place, search_by_change, hub))
        return;
    large->group->next = large->revision + 1;
    large->group = NULL;
}

/* ---- events of one watcher ---- */

void hub_spool_response(const struct watch_hub *hub, struct byte_buffer *out, size_t from,
                        struct spool *spool)
{
    spool->heap = &hub->backend->memory->spool_heap;
    spool->failed = spool->failed || out->failed;
    if (out->size > from)
        spool_append(spool, out->data + from, out->size - from);
    out->size = from;
}

/* Once the spool has some bytes of a response, all later ones go there too. */
static void spool_without_room(struct watch_hub *hub, struct watch_stream *stream)
{
    if (hub->large.spool.size > 0 || hub->large.out.size > hub_stream_room(stream))
        hub_spool_response(hub, &hub->large.out, GRPC_ROOM_BYTES, &hub->large.spool);
}

static bool has_key(const struct watcher *watcher, struct kv_bytes key)
{
    struct kv_bytes end = watcher_range_end(watcher);
    int order = key_compare(key, watcher_key(watcher));

    if (end.size == 0)
        return order == 0;
    return order >= 0 && ((end.size == 1 && end.data[0] == 0) || key_compare(key, end) < 0);
}

static void begin_response(struct watch_hub *hub, const struct watcher *watcher)
{
    static const uint8_t prefix[GRPC_ROOM_BYTES];
    struct response_header header = hub_header(hub, watcher->next);
    struct byte_buffer head = {0};

    response_header_write(&head, &header);
    spool_release(&hub->large.spool);
    byte_buffer_reset(&hub->large.out, 0);
    byte_buffer_append(&hub->large.out, prefix, sizeof(prefix));
    watch_events_begin(&hub->large.out, &head, watcher->by_id.id);
    hub->large.out.failed = hub->large.out.failed || head.failed;
    hub->large.event_count = 0;
    byte_buffer_release(&head);
}

static int send_out(struct watch_hub *hub, struct watch_stream *stream)
{
    struct byte_buffer *out = &hub->large.out;

    if (out->failed)
        return DECREE_NOMEM;
    spool_without_room(hub, stream);
    if (hub->large.spool.size > 0 || hub->large.spool.failed)
        return stream->sink->send_spool(stream, &hub->large.spool);
    if (stream->sink->send_whole != NULL)
        return stream->sink->send_whole(stream, out);
    return stream->sink->send(stream, out->data + GRPC_ROOM_BYTES, out->size - GRPC_ROOM_BYTES);
}

/* Sends the collected response. Returns false if that fails; the watcher then gets these events
 * later. */
static bool send_large_response(struct watch_hub *hub, struct watcher *watcher)
{
    struct watch_stream *stream = watcher->stream;
    int error = send_out(hub, stream);

    if (error == 0) {
        hub->events += hub->large.event_count;
        watcher->had_events = true;
        return true;
    }
    watcher->next_sub = hub->large.first_sub;
    hub_block(watcher);
    if (error != DECREE_FULL)
        hub_fail_stream(stream, error);
    return false;
}

static bool add_large_event(void *context, const struct kv_change *change)
{
    struct watch_hub *hub = context;
    struct watcher *watcher = hub->large.served;

    if (!has_key(watcher, change->pair.key) || !watcher_wants(watcher, change))
        return true;
    if (watcher->fragment && hub->large.event_count > 0 &&
        hub->large.spool.size + hub->large.out.size >= hub->fragment_bytes / 2) {
        watch_response_fragment(&hub->large.out);
        if (!send_large_response(hub, watcher))
            return false;
        watcher->next_sub = change->sub;
        begin_response(hub, watcher);
    }
    if (hub->large.event_count++ == 0)
        hub->large.first_sub = change->sub;
    watch_event_write_whole(&hub->large.out, hub->large.kv, change, watcher->prev_kv);
    if (hub->large.out.size >= SPOOL_WORTH_BYTES)
        spool_without_room(hub, watcher->stream);
    /* A watcher of a single key is done after that key's last change in this revision. There may be
     * several: a txn may delete a key that it has put, and a txn of etcd may also put a key that it
     * has deleted (txn_duplicates.c). */
    hub->large.served_all = watcher->range_end_size == 0 &&
                            kv_change_is_final(hub->large.kv, change);
    return !hub->large.served_all;
}

static void serve_some(struct watch_hub *hub)
{
    struct watch_large *large = &hub->large;
    struct watcher *watcher = large->served;

    if (watcher == NULL) {
        watcher = large->served = list_owner(large->watchers.next, struct watcher, place_link);
        if (!hub_stream_is_full(watcher->stream) && hub_stream_room(watcher->stream) == 0)
            grpc_stream_await_room(watcher->stream->sink->call(watcher->stream));
        if (hub_stream_is_full(watcher->stream)) {
            hub_block(watcher);
            return;
        }
        large->served_place = watcher->large_place;
        large->served_all = false;
        begin_response(hub, watcher);
    }
    if ((kv_changes_some(large->kv, watcher->next, &large->served_place, add_large_event, hub) &&
         !large->served_all) ||
        large->served == NULL)
        return;
    if (large->event_count > 0 && !send_large_response(hub, watcher))
        return;
    watcher->next++;
    watcher->next_sub = 0;
    hub_place(hub, watcher);
}

static void release_store(struct watch_large *large)
{
    if (large->kv == NULL)
        return;
    spool_release(&large->spool);
    byte_buffer_release(&large->out);
    kv_unpin(large->kv);
    large->kv = NULL;
}

void hub_large_turn(struct watch_hub *hub)
{
    struct watch_large *large = &hub->large;

    if (large->group != NULL)
        search_some(hub);
    if (!list_alone(&large->watchers))
        serve_some(hub);
    if (!hub_has_large(hub))
        release_store(large);
}

void watch_hub_stop(struct watch_hub *hub)
{
    struct watch_large *large = &hub->large;

    large->group = NULL;
    while (!list_alone(&large->watchers))
        hub_wait(hub, list_owner(large->watchers.next, struct watcher, place_link));
    release_store(large);
}
