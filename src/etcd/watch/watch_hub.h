/* SPDX-License-Identifier: MIT */
/* watch_hub.h -- holds all watches of a member, and decides which changes each of them gets, and
 * when. A watch is in one of these states:
 *
 *     synced    has all changes; gets new ones after the turn in which they were made
 *     behind    began in the past, or fell back; reads history, a slice in each round of tasks
 *     waiting   needs older history than its group is reading; waits until the group has caught up
 *     blocked   its stream has no room; the hub keeps only the next revision that it gets
 *     large     gets a revision with very many changes, which takes many turns
 *
 *     new --> synced <--> blocked --> behind | waiting --> behind --> synced
 *
 * The hub queues no events, so slow clients cost no memory and do not delay writers. A watch whose
 * client does not read gets its events later, from history. If that history was compacted meanwhile,
 * the watch is cancelled with the revision of the compaction. Watches that are about equally far behind
 * form a group, which shares one pass through the history. The groups advance side by side, so a watch
 * never waits for one that is much further behind.
 *
 * The revision in a response's header is the last one that the hub has examined for that watch, and
 * never a later one.
 */
#ifndef DECREE_ETCD_WATCH_HUB_H
#define DECREE_ETCD_WATCH_HUB_H

#include "backend.h"
#include "client_budget.h"
#include "etcd_errors.h"
#include "tasks.h"
#include "watcher.h"

#define WATCH_NO_ROOM_TEXT \
    "decree: too many watches for this member's memory; cancel unused ones, or raise its memory limit"

struct grpc_call;
struct watch_hub;

/* A struct watch_sink has the functions through which the responses of a watch stream reach its
 * client. */
struct spool;

struct watch_sink {
    /* Sends a copy of an etcdserverpb.WatchResponse. After FULL, the owner calls
     * watch_stream_writable() when it has room. Other errors end the stream. */
    int (*send)(struct watch_stream *stream, const uint8_t *response, size_t size);
    /* Ends the stream, as an error; watch_stream_close() is called some time later. */
    void (*fail)(struct watch_stream *stream, enum etcd_error error);
    /* Sends a large response like send(), and may take over the buffer. The response begins after
     * GRPC_ROOM_BYTES bytes. May be NULL. */
    int (*send_whole)(struct watch_stream *stream, struct byte_buffer *buffer);
    /* Is called when users or roles have changed, before any later event is sent. It may end the
     * stream as fail() does. May be NULL. */
    void (*rights_changed)(struct watch_stream *stream);
    /* Works like send(), for a response that is too large for the memory. The spool is empty
     * afterwards, unless there was an error. May be NULL. */
    int (*send_spool)(struct watch_stream *stream, struct spool *spool);
    /* Returns the client's call of Watch. It is NULL for the streams of locks and elections. */
    struct grpc_call *(*call)(struct watch_stream *stream);
};

struct watch_stream { /* the owner provides this memory */
    struct watch_hub *hub;
    const struct watch_sink *sink;
    struct list_link hub_link;
    struct list_link watchers; /* all its watchers, linked by stream_link */
    struct list_link blocked;  /* its blocked watchers, linked by place_link */
    struct id_table ids;
    struct budget_watches charge;
    int64_t next_id;
    bool request_waits; /* The last request has returned FULL. */
    bool is_abandoned;
};

/* Makes a hub, which holds all watches of a member. `seed` is for its hash tables. progress_ms is
 * how often a watch without events gets a progress notification, if it has asked for these. Returns
 * NULL when out of memory. */
struct watch_hub *watch_hub_new(struct backend *backend, struct tasks *tasks, uint64_t seed,
                                uint32_t progress_ms);

/* Sets the size at about which a response is split, if its watch allows fragments. The default is
 * etcd's. */
void watch_hub_set_fragment_bytes(struct watch_hub *hub, size_t bytes);

/* Sends new changes to the watches that are up to date. Call it after a turn in which commands were
 * applied, and before kv_tidy() frees what a compaction of that turn covers. */
void watch_hub_turn(struct watch_hub *hub);

/* Stops sending a revision with very many changes, and so releases the pin on the store. Its watchers
 * continue with the history of the present store. Call this at shutdown, when the tasks have stopped. */
void watch_hub_stop(struct watch_hub *hub);

/* Frees the hub, which may be NULL. All streams must be closed. */
void watch_hub_free(struct watch_hub *hub);

struct watch_stats {
    uint64_t streams, watchers;
    uint64_t behind; /* watchers that have not got all changes yet */
    uint64_t events; /* the events sent so far, counted once for each watcher */
};

/* Counts streams, watchers and events. It walks over all streams. */
void watch_hub_stats(const struct watch_hub *hub, struct watch_stats *ret_stats);

void watch_stream_open(struct watch_stream *stream, struct watch_hub *hub,
                       const struct watch_sink *sink);

/* Handles a request of a watch stream, and responds. Returns FULL if there is no room for the
 * response; then nothing was done. */
[[nodiscard]] int watch_stream_request(struct watch_stream *stream,
                                       const struct watch_request *request);

/* Resumes a stream. Call it when there is room again, after send() has returned FULL. */
void watch_stream_writable(struct watch_stream *stream);

/* Removes the stream and its watches. */
void watch_stream_close(struct watch_stream *stream);

/* Works like watch_stream_close(), for a stream that may have very many watches. The stream must begin
 * a block from malloc(), which the hub frees when it has removed them all, in slices. */
void watch_stream_abandon(struct watch_stream *stream);

#endif
