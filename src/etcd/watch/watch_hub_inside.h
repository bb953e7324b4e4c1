/* SPDX-License-Identifier: MIT */
/* watch_hub_inside.h -- what the files of the watch hub share. Only they include it.
 *
 *     watch_hub.c      requests, batches of events, history, progress
 *     watch_large.c    revisions with very many changes, and responses too large for the memory
 *     watch_places.c   where each watcher is
 *
 * Each file calls only those below it.
 */
#ifndef DECREE_ETCD_WATCH_HUB_INSIDE_H
#define DECREE_ETCD_WATCH_HUB_INSIDE_H

#include "spool.h"
#include "watch_batch.h"
#include "watch_hub.h"

/* Watchers that get the same revisions at the same time. */
struct watch_group {
    struct watch_set set;
    struct list_link members; /* the watchers, linked by place_link */
    int64_t next;             /* the next revision that they get */
};

/* Revisions with very many changes; see watch_large.c. */
struct watch_large {
    struct watch_group *group; /* the group whose watchers are being searched, or NULL */
    int64_t revision;          /* the revision at which that group waits */
    uint64_t place;            /* the place in its changes, as for kv_changes_some() */
    uint64_t slice_place;      /* where the present slice began */
    /* The watchers that were found, by place_link. The `next` of each is its revision. */
    struct list_link watchers;
    struct watcher *served; /* the first of them, if its response has been begun */
    uint64_t served_place;
    bool served_all; /* the watcher gets no further event of this revision */
    struct byte_buffer out;
    struct spool spool;  /* the bytes of a very large response before those in out */
    size_t event_count;  /* the number of events in `out` */
    int64_t first_sub;   /* the sub revision of the first of these events */
    const struct kv *kv; /* the pinned store from which they are read, or NULL */
};

struct watch_hub {
    struct tasks *tasks;
    struct task history; /* queued while a watcher is behind, waits or is large */
    struct task progress;
    uint32_t progress_ms;
    struct backend *backend;
    struct allocator allocator; /* The sets use this allocator, which hands out the spare block. */
    void *spare;                /* allocated before a set may need it, since a set cannot fail */
    size_t spare_size;
    struct watch_group synced, behind;
    struct list_link waiting; /* the waiting watchers, linked by place_link */
    struct watch_large large;
    struct list_link streams; /* all streams, linked by hub_link */
    uint64_t store_changes;   /* the backend's store_changes that the hub has seen */
    uint64_t rights_version;  /* rights_version() when the streams were last checked */
    size_t fragment_bytes;
    struct watch_batch batch;
    struct byte_buffer out;  /* the response that is being written */
    struct byte_buffer head; /* the header of all responses of the batch, as bytes */
    uint64_t events;         /* sent so far, counted once for each watcher */
};

/* Returns the last revision that the synced watches have. */
static inline int64_t hub_revision(const struct watch_hub *hub)
{
    return hub->synced.next - 1;
}

/* ---- watch_places.c ---- */

void hub_places_init(struct watch_hub *hub, uint64_t seed);

/* Removes the watcher from its place, such as synced or blocked. Only a new watcher, and one that
 * is about to be freed, has no place. */
void hub_leave(struct watcher *watcher);

/* Moves the watcher to the place that suits the next revision that it gets. */
void hub_place(struct watch_hub *hub, struct watcher *watcher);
void hub_block(struct watcher *watcher);
void hub_wait(struct watch_hub *hub, struct watcher *watcher);

/* Moves the watcher to those that get the changes of the large revision. */
void hub_enter_large(struct watch_hub *hub, struct watcher *watcher);

/* Moves the members of the group to the synced ones. */
void hub_promote(struct watch_hub *hub, struct watch_group *group);

/* Moves all waiting watchers to the group `behind`, which must be empty. */
void hub_begin_sweep(struct watch_hub *hub);

/* Ends the stream after an error of send(), which is not FULL. */
void hub_fail_stream(struct watch_stream *stream, int error);

/* ---- watch_large.c ---- */

/* Returns true if the next revision of the group has very many changes. The group waits
 * there until hub_large_turn() has moved it on. */
bool hub_meets_large(struct watch_hub *hub, struct watch_group *group);
bool hub_has_large(const struct watch_hub *hub);
void hub_large_turn(struct watch_hub *hub);

/* Abandons the work on a large revision. Its watchers continue with the history of the present
 * store. */
void hub_stop_large(struct watch_hub *hub);

/* If the response for this stream is too large for the memory, moves the bytes of out from
 * `from` on to the spool. Once the spool has some, it takes all. */
void hub_spool_response(const struct watch_stream *stream, struct byte_buffer *out, size_t from,
                        struct spool *spool);

static inline struct response_header hub_header(const struct watch_hub *hub, int64_t revision)
{
    struct backend *backend = hub->backend;

    return (struct response_header){backend->cluster_id, backend->member_id, revision,
                                    backend->ops->term(backend)};
}

/* Returns true if the watcher is synced, and has got all events since the revision that it asked
 * for. That holds for one that begins at the very next revision, and Kubernetes expects progress
 * notifications there. One that begins later gets none, because its revisions would be older than
 * the one that it asked for. */
static inline bool hub_is_current(const struct watch_hub *hub, const struct watcher *watcher)
{
    return watcher->place == WATCHER_SYNCED && watcher->next <= hub_revision(hub) + 1;
}

#endif
