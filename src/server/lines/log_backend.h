/* SPDX-License-Identifier: MIT */
/* log_backend.h -- connects the ordered log with a node of this process: it keeps the items,
 * applies commands, and proposes new ones. */
#ifndef DECREE_SERVER_LOG_BACKEND_H
#define DECREE_SERVER_LOG_BACKEND_H

#include "backend.h"
#include "host.h"
#include "kv_auth.h"
#include "linked_list.h"
#include "log_state.h"
#include "machines.h"

#define LOG_NAME_BYTES CLUSTER_NAME_BYTES
#define LOG_RIGHTS_KEY "/decree/log" /* a user's rights on this key apply to the log */

struct log_backend {
    struct host *host;     /* NULL while the node is not open */
    struct backend *store; /* the store with the users; NULL if the member has none */
    struct ordered_log *items;
    /* The saves of the log that are under way, for checkpoints, state transfers and snapshots. */
    struct list_link readings;
    /* The limits for the log's size that this member proposes. If both are 0, it proposes none,
     * and keeps those that other members have set. */
    struct log_limits limits;
    bool limits_due;                  /* `limits` must still be proposed */
    struct ordered_log_result result; /* the result of the last applied command */
    const struct machines *machines;  /* all machines of the member, for the status */
    struct roster roster;             /* The members to report while `host` is NULL. */
    decree_node_id self;
    bool takes_changes;      /* clients may change the members */
    uint32_t item_bytes_max; /* the limit for a whole command */
};

/* Makes an empty log. `cluster` and `self` describe the members until a host is attached.
 * `machines` is borrowed, and the log's machine is added to it. Errors: NOMEM. */
[[nodiscard]] int log_backend_init(struct log_backend *backend, const struct cluster_spec *cluster,
                                   decree_node_id self, struct machines *machines);
void log_backend_release(struct log_backend *backend);

/* These connect the log to its node, and disconnect it. Call them when the host has opened, and
 * before it closes. */
void log_backend_attach(struct log_backend *backend, struct host *host);
void log_backend_detach(struct log_backend *backend);

/* A save of the ordered log that is under way. Several may run at once. Items that the log has
 * dropped stay in memory until all saves have read them. */
struct log_reading {
    struct list_link link;
    struct log_save *save; /* NULL: it has not begun, or has ended */
    bool is_lost;          /* Another state was loaded meanwhile, so this save must not be used. */
};

/* Begins a save. Returns false when out of memory. */
bool log_reading_begin(struct log_reading *reading, struct log_backend *backend);
void log_reading_end(struct log_reading *reading);

/* Returns the member's name, or "#" and its id if it has left or has no name yet. The result is
 * either `text` or a string that is borrowed until the next turn. */
const char *log_backend_name(const struct log_backend *backend, decree_node_id id,
                             char text[static LOG_NAME_BYTES]);

/* Forgets all items, before the journal is replayed again. Errors: NOMEM. */
[[nodiscard]] int log_backend_restart(struct log_backend *backend);

/* Proposes this member's limits for the log's size, unless they were proposed already. Call it
 * after each turn, because the first attempts may fail: a node that was just opened has no room for
 * a proposal yet. */
void log_backend_limit(struct log_backend *backend);

/* Returns the store that holds the users, or NULL if the member has no store. */
const struct kv *log_backend_users(const struct log_backend *backend);

enum kv_error log_backend_permits(const struct log_backend *backend,
                                  const struct command_caller *caller, enum auth_access access);

/* Returns true if the member's state has used up its share of the memory. No item is accepted
 * then. */
bool log_backend_is_full(const struct log_backend *backend);

/* Encodes a command that appends these values as one item. The caller gets one reference. Errors:
 * TOO_LARGE, NOMEM. */
[[nodiscard]] int log_backend_make(const struct log_backend *backend,
                                   const struct command_caller *caller, uint64_t request_id,
                                   const struct decree_log_value *values, uint32_t value_count,
                                   struct decree_value **ret_command);

/* Proposes a command. done() gets a const struct ordered_log_result, which is borrowed for the
 * call. Its error is REFUSED if the caller lacks the right when the command is applied. Errors:
 * FULL, also while there is no node. */
[[nodiscard]] int log_backend_propose(struct log_backend *backend, struct decree_value *command,
                                      decree_done *done, void *argument);
[[nodiscard]] int log_backend_read(struct log_backend *backend, decree_done *done, void *argument);

#endif
