/* SPDX-License-Identifier: MIT */
/* mover_ports.h -- the two interfaces through which a mover (mover.h) reaches etcd and its own
 * member of decree.
 *
 * Each function blocks until its work is done. So the server runs a mover on its own thread. Tests
 * implement the interfaces with a model.
 */
#ifndef DECREE_MIGRATION_MOVER_PORTS_H
#define DECREE_MIGRATION_MOVER_PORTS_H

#include "bolt.h"
#include "byte_buffer.h"
#include "grpc_status.h"
#include "kv.h"
#include "migration.pb-c.h"
#include "relay_port.h"

#define LINK_PATH_BYTES 64u
#define LINK_CALLS_MAX 1200u
#define LINK_TEXT_BYTES 384u /* the size of each `reason` buffer below */

/* One unary gRPC call to etcd. The link appends the response to `answer`. The caller releases both
 * buffers. */
struct link_call {
    char path[LINK_PATH_BYTES];
    struct byte_buffer request, answer;
    /* The request is sent only when etcd has read those of the earlier calls. It then probably
     * reaches etcd's log after them, but nothing guarantees that. */
    bool keeps_behind;
    enum grpc_status status;
    char text[LINK_TEXT_BYTES];
};

struct link_terms {
    const char *token; /* the login token, or empty */
    uint64_t timeout_ms;
    /* If this is set, only the calls' headers are sent at first. The function is called once etcd
     * has read them, and so has started their timeouts. The requests are sent only if it returns
     * true. Otherwise the calls end as ABORTED. */
    bool (*may_send)(void *argument);
    void *argument;
    size_t answer_bytes_max; /* A longer answer may end as RESOURCE_EXHAUSTED. 0: no limit. */
};

enum link_news { LINK_MESSAGE = 1, LINK_SILENCE, LINK_END };

/* Reports how much of a snapshot was downloaded. Returns false to end the download. */
typedef bool link_progress(void *argument, uint64_t bytes, uint64_t total_bytes);

struct link_port {
    void *context;
    uint64_t (*now_ms)(void *context);
    /* Sleeps for this time, or until the state of the migration changes. */
    void (*rest)(void *context, uint64_t ms);

    /* Connects to the member of etcd at `url`. This closes the previous connection, and its
     * watch. */
    bool (*connect)(void *context, const Decree__V1__MigrationSource *source, const char *url,
                    uint64_t timeout_ms, char *reason);
    /* Makes all the calls concurrently, and waits for their results. */
    void (*exchange)(void *context, struct link_call *const *calls, size_t count,
                     const struct link_terms *terms);
    /* Returns how many calls of an exchange etcd takes at once, from 1 to LINK_CALLS_MAX. */
    size_t (*calls_max)(void *context);

    /* These open, read and close one watch of etcd. The link receives its messages whenever any of
     * its functions waits, and queues them for watch_next(). A returned message is borrowed until
     * the next call. */
    void (*watch_open)(void *context, struct kv_bytes request, const char *token);
    enum link_news (*watch_next)(void *context, uint64_t wait_ms, struct kv_bytes *ret_message,
                                 char *reason);
    void (*watch_close)(void *context); /* harmless if no watch is open */

    /* Downloads a snapshot of etcd. The file is valid until snapshot_close(), which must be called
     * after a failure too. */
    bool (*snapshot)(void *context, const char *token, link_progress *progress, void *argument,
                     struct bolt_file *ret_file, char *reason);
    void (*snapshot_close)(void *context);

    /* Fetches /metrics from the member of etcd at `url`, and appends it to `page`. */
    bool (*metrics)(void *context, const Decree__V1__MigrationSource *source, const char *url,
                    uint64_t timeout_ms, struct byte_buffer *page, char *reason);

    void (*disconnect)(void *context);
};

struct member_view {
    const struct kv *kv;
    struct relay_users *users; /* etcd's users, for mover_tell_users() */
    uint64_t cluster_id;
    /* Unlike cluster_id, this differs between clusters that were founded with the same token. */
    uint64_t identity;
    uint64_t former_identity; /* the identity before `decree recover`, or 0 */
    bool leads, has_leader;
    int64_t quota_bytes; /* negative: none */
    /* The store has used two thirds of the memory that it may use. */
    bool is_memory_tight;
    bool is_memory_full;
};

typedef void member_look(void *argument, const struct member_view *view);

struct member_port {
    void *context;
    /* Calls `look` with the member's state, between two turns of the member. `look` must be quick.
     * Returns false if the member stops, but calls `look` even then. */
    bool (*look)(void *context, member_look *look, void *argument);
    /* Waits until the member's store has applied all that was decided before this call. Errors:
     * LOST. */
    int (*confirm)(void *context);
    /* Proposes the command, and waits until it is applied. Errors: LOST, TOO_LARGE, NOMEM. */
    int (*propose)(void *context, const struct command *command, enum kv_error *ret_error);
};

#endif
