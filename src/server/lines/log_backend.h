/* SPDX-License-Identifier: MIT */
/* log_backend.h -- the ordered log on a node of this process: the log itself, and its engine. */
#ifndef DECREE_SERVER_LOG_BACKEND_H
#define DECREE_SERVER_LOG_BACKEND_H

#include "backend.h"
#include "host.h"
#include "kv_auth.h"
#include "linked_list.h"
#include "log_state.h"
#include "machines.h"

#define LOG_NAME_BYTES CLUSTER_NAME_BYTES
#define LOG_RIGHTS_KEY "/decree/log" /* rights for this key are rights for the log */

struct log_backend {
    struct host *host;     /* NULL: not yet, no more, or just being opened again */
    struct backend *store; /* that holds the users; NULL: this member has no store */
    struct ordered_log *items;
    struct list_link readings;        /* of checkpoints, streams and snapshots */
    struct log_limits limits;         /* that this member wants; 0: those of the others */
    bool limits_due;                  /* they are still to be compared and proposed */
    struct ordered_log_result result; /* of the last command applied */
    const struct machines *machines;  /* of which it is one, for the status */
    struct roster roster;             /* counts while there is no host */
    decree_node_id self;
    bool takes_changes;      /* clients may change the members */
    uint32_t item_bytes_max; /* of a whole command */
};

/* cluster and self count until a host is attached. machines is borrowed, and gets this one.
 * Errors: NOMEM. */
int log_backend_init(struct log_backend *backend, const struct cluster_spec *cluster,
                     decree_node_id self, struct machines *machines);
void log_backend_release(struct log_backend *backend);

/* Call these when the host has opened, and before it closes. */
void log_backend_attach(struct log_backend *backend, struct host *host);
void log_backend_detach(struct log_backend *backend);

/* One of any number of saves. Dropped items stay in memory until it has passed them. */
struct log_reading {
    struct list_link link;
    struct log_save *save; /* NULL: it has not begun, or has ended */
    bool is_lost;          /* another state was loaded, so the save must not be used */
};

bool log_reading_begin(struct log_reading *reading,
                       struct log_backend *backend); /* false: no memory */
void log_reading_end(struct log_reading *reading);

/* Returns the member's name, or "#" and its id if it has left or has no name yet. The result is text,
 * or borrowed until the next turn. */
const char *log_backend_name(const struct log_backend *backend, decree_node_id id,
                             char text[static LOG_NAME_BYTES]);

/* Forgets all items: they are about to be replayed. Errors: NOMEM. */
int log_backend_restart(struct log_backend *backend);

/* Proposes the limits that this member wants, if they are due. To be called after each turn, since a node
 * that was just opened has no room for a proposal yet. */
void log_backend_limit(struct log_backend *backend);

/* The store with the users, as of now, or NULL. */
const struct kv *log_backend_users(const struct log_backend *backend);

enum kv_error log_backend_permits(const struct log_backend *backend,
                                  const struct command_caller *caller, enum auth_access access);

/* Whether the state has reached its part of the member's memory; then no item is made. */
bool log_backend_is_full(const struct log_backend *backend);

/* A command of these values, to be proposed; one reference. Errors: TOO_LARGE, NOMEM. */
int log_backend_make(const struct log_backend *backend, const struct command_caller *caller,
                     uint64_t request_id, const struct decree_log_value *values,
                     uint32_t value_count, struct decree_value **ret_command);

/* done gets a const struct ordered_log_result, borrowed for the call; its error is REFUSED if the caller
 * lacks the right when the command is applied. Errors: FULL, also while there is no node. */
int log_backend_propose(struct log_backend *backend, struct decree_value *command,
                        decree_done *done, void *argument);
int log_backend_read(struct log_backend *backend, decree_done *done, void *argument);

#endif
