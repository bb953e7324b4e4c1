/* SPDX-License-Identifier: MIT */
/* watch_hub.h -- holds all watches of a member, and decides which changes each of them gets, and
 * when. A watch is in one of these states:
 *
 *     synced    has all changes; gets new ones after the turn in which they were made
 *     behind    began in the past, or fell back; reads history, a slice in each round of tasks
 *     waiting   is further back than those behind; reads history when these are through
 *     blocked   its client does not read; the hub keeps only the next revision that it gets
 *     large     gets a revision with very many changes, which takes many turns
 *
 *     new --> synced <--> blocked --> behind | waiting --> behind --> synced
 *
 * The hub queues no events. A watch whose client does not read gets them later, from history. If
 * that was compacted in the meantime, the watch is cancelled with the revision of the compaction.
 * So slow clients cost neither memory nor the writers' time. All watches behind read history
 * together, so ten thousand of them read it once.
 *
 * A response has the revision of the last change that the watch was offered, never a later one.
 */
#ifndef DECREE_ETCD_WATCH_HUB_H
#define DECREE_ETCD_WATCH_HUB_H

#include "backend.h"
#include "etcd_errors.h"
#include "tasks.h"
#include "watcher.h"

struct watch_hub;

/* Where a stream's responses go. */
struct spool;

struct watch_sink {
    /* Sends a copy of an etcdserverpb.WatchResponse. After FULL, the owner calls
     * watch_stream_writable() when it has room. Other errors end the stream. */
    int (*send)(struct watch_stream *stream, const uint8_t *response, size_t size);
    /* Ends the stream, as an error; watch_stream_close() is called some time later. */
    void (*fail)(struct watch_stream *stream, enum etcd_error error);
    /* Works like send() for a large response, and may take over the buffer. It begins after
     * GRPC_ROOM_BYTES bytes. May be NULL. */
    int (*send_whole)(struct watch_stream *stream, struct byte_buffer *buffer);
    /* Is called when users or roles have changed, before any later event is sent. It may end the
     * stream as fail() does. May be NULL. */
    void (*rights_changed)(struct watch_stream *stream);
    /* Works like send(), for a response that is too large for the memory. The spool is empty
     * afterwards, unless there was an error. May be NULL. */
    int (*send_spool)(struct watch_stream *stream, struct spool *spool);
};

struct watch_stream { /* the owner provides this memory */
    struct watch_hub *hub;
    const struct watch_sink *sink;
    struct list_link hub_link;
    struct list_link watchers; /* all its watchers, linked by stream_link */
    struct list_link blocked;  /* its blocked watchers, linked by place_link */
    struct watcher_ids ids;
    int64_t next_id;
    bool request_waits; /* The last request has returned FULL. */
};

/* Makes a hub. seed is for the hub's hash tables. progress_ms is how often a watch without events
 * gets a progress notification, if it has asked for these. Returns NULL when out of memory. */
struct watch_hub *watch_hub_new(struct backend *backend, struct tasks *tasks, uint64_t seed,
                                uint32_t progress_ms);

/* A response is split at about this size, if its watch allows fragments. The default is etcd's. */
void watch_hub_set_fragment_bytes(struct watch_hub *hub, size_t bytes);

/* Sends new changes to the synced watches. To be called after a turn in which commands were
 * applied, and before the store is tidied, while the store still has what a compaction of that turn
 * covers. */
void watch_hub_turn(struct watch_hub *hub);

/* Ends the work on a large revision, which pins the store. Call this at shutdown, when the tasks
 * have stopped. */
void watch_hub_stop(struct watch_hub *hub);

/* All streams must be closed. NULL is fine. */
void watch_hub_free(struct watch_hub *hub);

struct watch_stats {
    uint64_t streams, watchers;
    uint64_t behind; /* watchers that are not synced */
    uint64_t events; /* sent so far, counted once for each watcher */
};

/* Counts streams, watchers and events. It walks over all streams. */
void watch_hub_stats(const struct watch_hub *hub, struct watch_stats *ret_stats);

void watch_stream_open(struct watch_stream *stream, struct watch_hub *hub,
                       const struct watch_sink *sink);

/* Performs the request and responds. Returns FULL if there is no room for the response; then
 * nothing was done. */
int watch_stream_request(struct watch_stream *stream, const struct watch_request *request);

/* To be called when there is room again, after send() returned FULL. */
void watch_stream_writable(struct watch_stream *stream);

/* Removes the stream and its watches. */
void watch_stream_close(struct watch_stream *stream);

#endif
