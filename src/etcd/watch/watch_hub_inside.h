/* SPDX-License-Identifier: MIT */
/* watch_hub_inside.h -- declares what the files behind watch_hub.h share. Only they include it.
 *
 *     watch_hub.c      requests, batches of events, history, progress
 *     watch_large.c    revisions with very many changes, and responses too large for the memory
 *     watch_places.c   where each watcher is
 *
 * Each file calls only those below it.
 */
#ifndef DECREE_ETCD_WATCH_HUB_INSIDE_H
#define DECREE_ETCD_WATCH_HUB_INSIDE_H

#include "arithmetic.h"
#include "memory_budget.h"
#include "prng.h"
#include "spool.h"
#include "watch_batch.h"
#include "watch_hub.h"

/* The first group of watchers that are behind takes those that lag by less than HUB_FIRST_LAG
 * revisions. Each further group takes four times the lag, and the last one takes any. */
#define HUB_BEHIND_GROUPS 10u
#define HUB_FIRST_LAG 64

/* Work on many watchers is done in slices of this many. */
#define HUB_SLICE_WATCHERS 512u

/* Watchers that get the same revisions at the same time. */
struct watch_group {
    struct watch_set set;
    struct list_link members; /* the watchers, linked by place_link */
    int64_t next;             /* the next revision that they get */
    struct list_link waiting; /* watchers that need earlier revisions, linked by place_link */
    bool is_filling; /* The group reads nothing yet, because more waiting watchers are to enter. */
};

/* The state of sending a revision with very many changes, which takes several turns; see
 * watch_large.c. */
struct watch_large {
    /* The group that is being searched for watchers that the revision concerns, or NULL. */
    struct watch_group *group;
    /* the revision with very many changes; `group` waits there until the search ends */
    int64_t revision;
    /* The position of the search in that revision's changes, as for kv_changes_some(). */
    uint64_t place;
    uint64_t slice_place; /* the value of `place` when the current slice of the search began */
    /* The watchers that the revision concerns, linked by place_link. The `next` of each is the
     * revision that it has to get. */
    struct list_link watchers;
    struct watcher *served; /* The first of `watchers`, once its response has been begun. */
    uint64_t served_place;
    bool served_all; /* `served` gets no further event of this revision. */
    struct byte_buffer out;
    /* The earlier bytes of a very large response, which continues in `out`. */
    struct spool spool;
    size_t event_count;  /* the number of events in `out` */
    int64_t first_sub;   /* the sub revision of the first of these events */
    const struct kv *kv; /* the pinned store from which the changes are read, or NULL */
};

/* The events of the batch's last response that was too large for the memory. All watchers that get
 * the same events share these bytes, so a stream that is not read costs no copy. */
struct spooled_events {
    struct spool spool;
    uint32_t first_hit, end_hit; /* end_hit begins the next fragment, or is 0 */
};

/* A watcher may ask for prev_kv, for fragments, for both or for neither. */
#define HUB_RESPONSE_FORMS 4u

/* How far a round of progress notifications has come. It is all zero between two rounds. */
struct progress_round {
    struct watch_stream *stream;
    /* the stream_link of its next watcher, and of the first one that has found no room, or NULL */
    struct list_link *next, *unserved;
};

struct watch_hub {
    struct tasks *tasks;
    /* This task is queued while any watcher has to catch up with earlier revisions. */
    struct task history;
    struct task progress;
    uint32_t progress_ms;
    struct progress_round round;
    bool is_notifying; /* The task `progress` is queued to continue a round. */
    struct backend *backend;
    /* The sets of watchers use this allocator, which returns the block `spare`. */
    struct allocator allocator;
    /* This block is allocated before a set may need it, because adding to a set must not fail. */
    void *spare;
    size_t spare_size;
    struct watch_group synced, behind[HUB_BEHIND_GROUPS];
    struct prng prng;
    struct watch_large large;
    struct list_link streams;   /* all streams, linked by hub_link */
    struct list_link abandoned; /* the streams whose watchers the task `removal` frees */
    struct task removal;
    /* Blocked watchers whose stream has room again, linked by place_link. `history` places them. */
    struct list_link resumed;
    /* The last seen value of backend.store_changes. A difference means that the store was
     * replaced. */
    uint64_t store_changes;
    uint64_t rights_version; /* rights_version() when the streams were last checked */
    size_t fragment_bytes;
    struct watch_batch batch;
    struct spooled_events spooled[HUB_RESPONSE_FORMS];
    struct byte_buffer out;  /* the response that is being written */
    struct byte_buffer head; /* the header of all responses of the batch, as bytes */
    uint64_t events;         /* the events sent so far, counted once for each watcher */
};

/* Returns the last revision that was sent to the watches that are up to date. */
static inline int64_t hub_revision(const struct watch_hub *hub)
{
    return hub->synced.next - 1;
}

/* Returns true if the stream waits for its client to read. No event is made for it meanwhile. */
static inline bool hub_stream_is_full(struct watch_stream *stream)
{
    return stream->is_abandoned ||
           (stream->sink->call != NULL && stream->sink->call(stream)->wants_writable);
}

/* Returns the size above which a response for this stream goes to a spool. It is 0 while the
 * stream's connection has to send other events first. */
static inline size_t hub_stream_room(struct watch_stream *stream)
{
    const struct member_memory *memory = stream->hub->backend->memory;

    if (memory == NULL || stream->sink->send_spool == NULL)
        return SIZE_MAX;
    return (size_t)min_u64(memory->budget.whole_event,
                           grpc_stream_room(stream->sink->call(stream)));
}

/* ---- watch_places.c ---- */

void hub_places_init(struct watch_hub *hub, uint64_t seed);

/* Removes the watcher from the group or list that it is in, such as `synced` or `blocked`. Only a
 * new watcher, and one that is about to be freed, is in none. */
void hub_leave(struct watcher *watcher);

/* Moves the watcher to the group or list that suits the next revision that it gets. */
void hub_place(struct watch_hub *hub, struct watcher *watcher);
void hub_block(struct watcher *watcher);
void hub_wait(struct watch_hub *hub, struct watcher *watcher);

/* Adds the watcher to hub->large.watchers, which get a revision with very many changes. */
void hub_enter_large(struct watch_hub *hub, struct watcher *watcher);

/* Moves a slice of the watchers of the group to hub->synced, the group that is up to date. */
void hub_promote(struct watch_hub *hub, struct watch_group *group);

/* Moves a slice of the waiting watchers into a group that is empty or is_filling. */
void hub_fill_group(struct watch_hub *hub, struct watch_group *group);

/* Ends the stream after send() has returned an error other than FULL. */
void hub_fail_stream(struct watch_stream *stream, int error);

/* ---- watch_large.c ---- */

/* Returns true if the next revision of the group has very many changes. The group waits
 * there until hub_large_turn() has moved it on. */
bool hub_meets_large(struct watch_hub *hub, struct watch_group *group);
bool hub_has_large(const struct watch_hub *hub);
void hub_large_turn(struct watch_hub *hub);

/* Moves the bytes of `out` after the offset `from` to the spool. */
void hub_spool_response(const struct watch_hub *hub, struct byte_buffer *out, size_t from,
                        struct spool *spool);

static inline struct response_header hub_header(const struct watch_hub *hub, int64_t revision)
{
    struct backend *backend = hub->backend;

    return (struct response_header){backend->cluster_id, backend->member_id, revision,
                                    backend->ops->term(backend)};
}

/* Returns true if the watcher is up to date, so that it may get a progress notification. A
 * watcher that starts at the very next revision counts as up to date, because Kubernetes expects
 * notifications for it. A watcher that starts later does not: a notification would have an older
 * revision than the watcher has asked for. */
static inline bool hub_is_current(const struct watch_hub *hub, const struct watcher *watcher)
{
    return watcher->place == WATCHER_SYNCED && watcher->next <= hub_revision(hub) + 1;
}

#endif
