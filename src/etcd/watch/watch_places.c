/* SPDX-License-Identifier: MIT */
/* watch_places.c -- moves watchers between the hub's groups and lists; see watch_hub.h.
 *
 * watch_add() (machines/kv/keys/watch.h) cannot handle a failed allocation. So the hub allocates
 * the block that the set may need before it adds a watch. If that fails, the stream ends. */
#include <assert.h>
#include <stdlib.h>

#include "watch_hub_inside.h"

/* An upper bound for the size of a node in a watch_set, without the bytes of its keys. */
#define RANGE_BYTES_MAX 256u

static void *resize_of_sets(void *context, void *memory, size_t size)
{
    struct watch_hub *hub = context;
    void *block = hub->spare;

    if (size == 0) {
        free(memory);
        return NULL;
    }
    assert(memory == NULL);
    assert(size <= hub->spare_size);
    hub->spare = NULL;
    hub->spare_size = 0;
    return block;
}

static void group_init(struct watch_hub *hub, struct watch_group *group, uint64_t seed)
{
    watch_set_init(&group->set, &hub->allocator);
    group->set.seed = seed;
    list_init(&group->members);
    list_init(&group->waiting);
}

void hub_places_init(struct watch_hub *hub, uint64_t seed)
{
    hub->allocator = (struct allocator){.context = hub, .resize = resize_of_sets};
    group_init(hub, &hub->synced, seed);
    for (unsigned i = 0; i < HUB_BEHIND_GROUPS; i++)
        group_init(hub, &hub->behind[i], seed);
    prng_init(&hub->prng, seed);
    list_init(&hub->large.watchers);
    hub->synced.next = kv_settled(hub->backend->ops->kv(hub->backend)) + 1;
    hub->store_changes = hub->backend->store_changes;
}

static struct watch_group *group_for_lag(struct watch_hub *hub, const struct watcher *watcher)
{
    unsigned i = 0;

    for (int64_t lag = hub->synced.next - watcher->next;
         lag >= HUB_FIRST_LAG && i + 1 < HUB_BEHIND_GROUPS; lag /= 4)
        i++;
    return &hub->behind[i];
}

void hub_leave(struct watcher *watcher)
{
    struct watch_hub *hub = watcher->stream->hub;

    if (hub->large.served == watcher)
        hub->large.served = NULL;
    if (watcher->watch.range != NULL)
        watch_remove(&watcher->group->set, &watcher->watch);
    list_remove(&watcher->place_link);
}

void hub_enter_large(struct watch_hub *hub, struct watcher *watcher)
{
    hub_leave(watcher);
    if (watcher->next < hub->large.revision) {
        watcher->next = hub->large.revision;
        watcher->next_sub = 0;
    }
    watcher->place = WATCHER_LARGE;
    watcher->large_place = 0;
    list_append(&hub->large.watchers, &watcher->place_link);
    tasks_add(hub->tasks, &hub->history);
}

void hub_fail_stream(struct watch_stream *stream, int error)
{
    assert(error != DECREE_FULL);
    if (error != DECREE_CLOSED && !stream->is_abandoned)
        stream->sink->fail(stream, ETCD_NO_MEMORY);
}

static bool take_spare(struct watch_hub *hub, const struct watcher *watcher)
{
    size_t size = RANGE_BYTES_MAX + watcher->key_size + watcher->range_end_size;

    if (hub->spare_size >= size)
        return true;
    free(hub->spare);
    hub->spare = malloc(size);
    hub->spare_size = hub->spare != NULL ? size : 0;
    return hub->spare != NULL;
}

static void enter_group(struct watch_hub *hub, struct watcher *watcher, struct watch_group *group)
{
    assert(watcher->watch.range == NULL);
    if (group == hub->large.group && watcher->next <= hub->large.revision) {
        /* The search through a large revision is under way, and has already passed some changes. */
        hub_enter_large(hub, watcher);
        return;
    }
    if (!take_spare(hub, watcher)) {
        hub_block(watcher); /* The watcher stays blocked until the stream is closed. */
        hub_fail_stream(watcher->stream, DECREE_NOMEM);
        return;
    }
    watcher->group = group;
    watcher->place = group == &hub->synced ? WATCHER_SYNCED : WATCHER_BEHIND;
    list_append(&group->members, &watcher->place_link);
    watch_add(&group->set, &watcher->watch, watcher_key(watcher), watcher_range_end(watcher));
}

void hub_place(struct watch_hub *hub, struct watcher *watcher)
{
    struct watch_group *group = group_for_lag(hub, watcher);
    int64_t next = watcher->next;

    hub_leave(watcher);
    if (next == 0 || next > hub_revision(hub)) {
        enter_group(hub, watcher, &hub->synced);
        return;
    }
    if (hub->large.group == group) {
        hub_wait(hub, watcher);
        return;
    }
    if (list_alone(&group->members))
        group->next = next;
    if (next >= group->next) {
        enter_group(hub, watcher, group);
        tasks_add(hub->tasks, &hub->history);
    } else {
        hub_wait(hub, watcher);
    }
}

static struct watcher *first_of(const struct list_link *place)
{
    return list_owner(place->next, struct watcher, place_link);
}

void hub_block(struct watcher *watcher)
{
    hub_leave(watcher);
    watcher->place = WATCHER_BLOCKED;
    list_append(&watcher->stream->blocked, &watcher->place_link);
}

void hub_wait(struct watch_hub *hub, struct watcher *watcher)
{
    hub_leave(watcher);
    watcher->place = WATCHER_WAITING;
    list_append(&group_for_lag(hub, watcher)->waiting, &watcher->place_link);
    tasks_add(hub->tasks, &hub->history);
}

void hub_promote(struct watch_hub *hub, struct watch_group *group)
{
    assert(group->next == hub->synced.next);
    for (unsigned i = 0; i < HUB_SLICE_WATCHERS && !list_alone(&group->members); i++) {
        struct watcher *watcher = first_of(&group->members);

        hub_leave(watcher);
        enter_group(hub, watcher, &hub->synced);
    }
}

void hub_fill_group(struct watch_hub *hub, struct watch_group *group)
{
    if (list_alone(&group->members))
        group->next = INT64_MAX;
    else
        assert(group->is_filling);
    for (unsigned i = 0; i < HUB_SLICE_WATCHERS && !list_alone(&group->waiting); i++) {
        struct watcher *watcher = first_of(&group->waiting);

        if (watcher->next < group->next)
            group->next = watcher->next;
        hub_leave(watcher);
        enter_group(hub, watcher, group);
    }
    group->is_filling = !list_alone(&group->waiting);
}
