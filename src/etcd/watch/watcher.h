/* SPDX-License-Identifier: MIT */
/* watcher.h -- one watch of a client: which changes it wants, and which revision it gets next. */
#ifndef DECREE_ETCD_WATCHER_H
#define DECREE_ETCD_WATCHER_H

#include "id_table.h"
#include "linked_list.h"
#include "watch.h"
#include "watch_messages.h"

struct watch_group;
struct watch_stream;

enum watcher_place { /* the states of a watcher, which the head of watch_hub.h explains */
                     WATCHER_SYNCED,
                     WATCHER_BEHIND,
                     WATCHER_WAITING,
                     WATCHER_BLOCKED,
                     /* It is getting a revision with very many changes; see watch_large.c. */
                     WATCHER_LARGE,
};

struct watcher {
    /* This is in the watch_set of the watcher's group while the state is WATCHER_SYNCED or
     * WATCHER_BEHIND. */
    struct watch watch;
    struct watch_group *group;
    struct watch_stream *stream;
    struct list_link stream_link; /* all watchers of the stream */
    /* Links the watchers that are in the same state. A blocked watcher is in the list
     * stream->blocked. */
    struct list_link place_link;
    struct id_link by_id; /* in stream->ids */
    struct watcher *touched_next;
    /* The main and sub revision at which the watcher continues. It gets no earlier change. */
    int64_t next, next_sub;
    /* The indexes in watch_batch.hits of the watcher's first and last event in the current
     * batch. */
    uint32_t first_hit, last_hit;
    uint32_t key_size, range_end_size;
    enum watcher_place place;
    /* In the state WATCHER_LARGE, kv_changes_some() begins to read the watcher's changes at this
     * position. */
    uint64_t large_place;
    bool touched; /* The current batch has events for this watcher. */
    bool missed;  /* Memory ran out while the batch collected this watcher's events. */
    bool progress_notify, prev_kv, fragment, no_put, no_delete;
    bool had_events; /* The watcher has got events since the last progress notification. */
    uint8_t bytes[];
};

/* Makes a watcher for the request. It is in none of the hub's groups or lists yet. Returns NULL
 * when out of memory. */
struct watcher *watcher_new(struct watch_stream *stream, const struct watch_request *request,
                            int64_t id, int64_t next);

static inline struct kv_bytes watcher_key(const struct watcher *watcher)
{
    return (struct kv_bytes){watcher->bytes, watcher->key_size};
}

static inline struct kv_bytes watcher_range_end(const struct watcher *watcher)
{
    return (struct kv_bytes){watcher->bytes + watcher->key_size, watcher->range_end_size};
}

/* Returns true if the change passes the watcher's start revision and filters. The caller has
 * checked that the key is in the watcher's range. */
static inline bool watcher_wants(const struct watcher *watcher, const struct kv_change *change)
{
    int64_t revision = change->pair.mod_revision;

    if (revision < watcher->next || (revision == watcher->next && change->sub < watcher->next_sub))
        return false;
    return change->deleted ? !watcher->no_delete : !watcher->no_put;
}

/* These find, add and remove a watcher in its stream's table of ids. An empty table holds no
 * memory. */
struct watcher *watcher_ids_find(const struct id_table *ids, int64_t id);
bool watcher_ids_add(struct id_table *ids, struct watcher *watcher); /* false: no memory */
void watcher_ids_remove(struct id_table *ids, const struct watcher *watcher);

#endif
