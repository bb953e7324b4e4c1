/* SPDX-License-Identifier: MIT */
/* watcher.h -- one watch of a client: which changes it wants, and which revision it gets next. */
#ifndef DECREE_ETCD_WATCHER_H
#define DECREE_ETCD_WATCHER_H

#include "id_table.h"
#include "linked_list.h"
#include "watch.h"
#include "watch_messages.h"

struct watch_stream;

enum watcher_place { /* see watch_hub.h */
                     WATCHER_SYNCED,
                     WATCHER_BEHIND,
                     WATCHER_WAITING,
                     WATCHER_BLOCKED,
                     WATCHER_LARGE, /* see watch_large.c */
};

struct watcher {
    struct watch watch; /* in a set, if SYNCED or BEHIND */
    struct watch_stream *stream;
    struct list_link stream_link; /* all watchers of the stream */
    struct list_link place_link;  /* all in the same place; if blocked: in stream->blocked */
    struct id_link by_id;         /* in stream->ids */
    struct watcher *touched_next;
    /* The watcher gets no change before the revision <next, next_sub>. */
    int64_t next, next_sub;
    uint32_t first_hit, last_hit; /* its events in the batch under way */
    uint32_t key_size, range_end_size;
    enum watcher_place place;
    uint64_t large_place; /* LARGE: where its changes begin, as for kv_changes_some() */
    bool touched;         /* it gets events of the batch under way */
    bool missed;          /* Memory ran out for some of those events. */
    bool progress_notify, prev_kv, fragment, no_put, no_delete;
    bool had_events; /* since the last progress notification */
    uint8_t bytes[];
};

/* Makes a watcher for the request, in no place yet. Returns NULL when out of memory. */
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

/* Whether it wants the change, whose key is in its range. */
static inline bool watcher_wants(const struct watcher *watcher, const struct kv_change *change)
{
    int64_t revision = change->pair.mod_revision;

    if (revision < watcher->next || (revision == watcher->next && change->sub < watcher->next_sub))
        return false;
    return change->deleted ? !watcher->no_delete : !watcher->no_put;
}

/* The watchers of a stream by their ids. An empty table holds no memory. */
struct watcher *watcher_ids_find(const struct id_table *ids, int64_t id);
bool watcher_ids_add(struct id_table *ids, struct watcher *watcher); /* false: no memory */
void watcher_ids_remove(struct id_table *ids, const struct watcher *watcher);

#endif
