/* SPDX-License-Identifier: MIT */
/* mover_ports.h -- all that a mover needs of the world: a link to etcd, and its own member.
 *
 * Each function returns when its work is done. The server gives a mover a thread for that, and a test gives it a model.
 */
#ifndef DECREE_ETCD_MOVER_PORTS_H
#define DECREE_ETCD_MOVER_PORTS_H

#include "bolt.h"
#include "byte_buffer.h"
#include "grpc_status.h"
#include "kv.h"
#include "migration.pb-c.h"
#include "relay_port.h"

#define LINK_PATH_BYTES 64u
#define LINK_TEXT_BYTES 384u /* the size of each `reason` buffer below */

/* A call has one message each way. The link appends to answer, and the caller releases both. */
struct link_call {
    char path[LINK_PATH_BYTES];
    struct byte_buffer request, answer;
    enum grpc_status status;
    char text[LINK_TEXT_BYTES];
};

struct link_terms {
    const char *token; /* empty: none */
    uint64_t timeout_ms;
    /* If this is set, the calls begin without their messages. The function is called once etcd has begun to count their time, and the
     * messages
     * leave only if it returns true. Otherwise the calls end as ABORTED. */
    bool (*may_send)(void *argument);
    void *argument;
};

enum link_news { LINK_MESSAGE = 1, LINK_SILENCE, LINK_END };

/* Returns false to end the download. */
typedef bool link_progress(void *argument, uint64_t bytes, uint64_t total_bytes);

struct link_port {
    void *context;
    uint64_t (*now_ms)(void *context);
    /* Sleeps for this time, or until the state of the migration changes. */
    void (*rest)(void *context, uint64_t ms);

    /* Replaces the connection, which ends its watch. */
    bool (*connect)(void *context, const Decree__V1__MigrationSource *source, const char *url,
                    uint64_t timeout_ms, char *reason);
    /* Makes all the calls concurrently, and waits for their results. */
    void (*exchange)(void *context, struct link_call *const *calls, size_t count,
                     const struct link_terms *terms);

    /* The link reads the watch whenever any of its functions waits, and keeps all messages until they are asked for. A message
     * is borrowed until the next call. */
    void (*watch_open)(void *context, struct kv_bytes request, const char *token);
    enum link_news (*watch_next)(void *context, uint64_t wait_ms, struct kv_bytes *ret_message,
                                 char *reason);
    void (*watch_close)(void *context); /* harmless if no watch is open */

    /* Downloads a snapshot. The file is valid until snapshot_close(), which follows a failure too. */
    bool (*snapshot)(void *context, const char *token, link_progress *progress, void *argument,
                     struct bolt_file *ret_file, char *reason);
    void (*snapshot_close)(void *context);

    /* Appends the page /metrics of any member. */
    bool (*metrics)(void *context, const Decree__V1__MigrationSource *source, const char *url,
                    uint64_t timeout_ms, struct byte_buffer *page, char *reason);
};

struct member_view {
    const struct kv *kv;
    struct relay_users *users; /* etcd's users, for mover_tell_users() */
    uint64_t cluster_id;
    uint64_t identity;        /* unlike the id, it differs between clusters with one token */
    uint64_t former_identity; /* The cluster had it before `decree recover`; 0: none. */
    bool all_are_after_0_3;
    bool leads, has_leader;
    int64_t quota_bytes; /* negative: none */
    /* The store has used two thirds of the memory that it may use. */
    bool is_memory_tight;
    bool is_memory_full;
};

typedef void member_look(void *argument, const struct member_view *view);

struct member_port {
    void *context;
    /* Calls the function between two turns of the member, which it must not hold up. Returns false, after it has done so, if the
     * member stops. */
    bool (*look)(void *context, member_look *look, void *argument);
    /* Waits until the store shows all that was decided before. Errors: LOST. */
    int (*confirm)(void *context);
    /* Waits until the command is applied. Errors: LOST, TOO_LARGE, NOMEM. */
    int (*propose)(void *context, const struct command *command, enum kv_error *ret_error);
};

#endif
