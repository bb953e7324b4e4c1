/* SPDX-License-Identifier: MIT */
/* etcd.h -- runs the services of etcd's API for one member. They have no clock, socket, file or thread
 * of their own.
 *
 *     calls (grpc_local.h, or a port) --> admit --> handlers --> backend.h
 *                                                      |  \----> etcd_ports.h
 *                                                    tasks.h: all that is done later, or in slices
 *
 * A driver, which is the server or the simulator, does this:
 *
 *     etcd_new(&etcd, &options);              before the backend applies its first command
 *     etcd_serve(etcd, "n1", urls, 1);        when the backend takes requests
 *     again and again:
 *         ... the backend's turn, which calls completions ...
 *         etcd_follow(etcd);                  before the store is tidied
 *         ... calls to etcd_calls(etcd) ...
 *         etcd_turn(etcd);                    again at etcd_next_ms(), or after the next event
 *     etcd_stop(etcd, ETCD_STOP_AT_ONCE);     at any moment between these
 *     ... the backend completes all that it still has, with LOST; the workers end their jobs ...
 *     etcd_free(etcd);                        while the backend and its store still exist
 *
 * Members in one process share nothing. One thread makes all calls, and none from inside a completion.
 */
#ifndef DECREE_ETCD_H
#define DECREE_ETCD_H

#include "auto_compaction.h"
#include "backend.h"
#include "etcd_ports.h"
#include "grpc_local.h"
#include "logger.h"
#include "service_feature.h"
#include "setting_table.h"

struct etcd;
struct services;

/* The options are copied. Their pointers are borrowed until etcd_free(). */
struct etcd_options {
    struct backend *backend;
    struct etcd_ports ports;
    /* For each feature, the interface that the server or simulator provides to it, or NULL. These
     * are borrowed only for etcd_new(). */
    const void *feature_ports[SERVICE_FEATURES_MAX];
    /* Initialize this with {SETTINGS_DEFAULTS}. The server or simulator handles the files that the
     * settings name. */
    struct settings settings;
    const struct logger *logger;  /* NULL: silent */
    uint32_t request_timeout_ms;  /* 0 selects 7000, as in etcd with its default election timeout */
    uint32_t lease_seconds_min;   /* 0 selects 2, as in etcd with its default election timeout */
    uint32_t snapshot_timeout_ms; /* 0: two minutes; see snapshot_service.h */
    uint32_t turn_steps_max;      /* limits the work of the tasks in one turn; see tasks_init() */
    uint32_t read_turn_ns;        /* the time for reads in one turn; see read_shares_init() */
    /* If a connection's unfinished writes exceed this many bytes, its further writes must queue;
     * see write_shares_init(). */
    uint32_t light_bytes;
    /* A watch response is split at about this size. 0 selects 2 MiB, as in etcd. */
    size_t watch_fragment_bytes;
    size_t stream_unsent_bytes_max; /* limits the unsent bytes of a stream; 0 selects 1 MiB */
    /* The flags that a new member needs to match this one, each after a space. May be NULL. If the
     * text ends with a slash, the name of the new member completes that path. */
    const char *shared_flags;
    /* If set, this is the hash of a new password for the user root. The member sets that
     * password as soon as it can. */
    const char *root_hash;
    struct auto_compaction_options compaction;
};

/* Creates the services. Errors: NOMEM. */
[[nodiscard]] int etcd_new(struct etcd **ret_etcd, const struct etcd_options *options);

/* Begins to publish the member's name and addresses, and starts automatic compaction. `urls` holds
 * url_count consecutive strings. It is borrowed, as `name` is. Errors: NOMEM. */
[[nodiscard]] int etcd_serve(struct etcd *etcd, const char *name, const char *urls,
                             size_t url_count);

/* Returns true once the member has reached a quorum, and caught up with it (publisher.h). */
bool etcd_is_serving(const struct etcd *etcd);

/* These return parts of the services, which are valid until etcd_free(). The caller may add tasks
 * of its own. */
struct grpc_server *etcd_calls(struct etcd *etcd);
struct tasks *etcd_tasks(struct etcd *etcd);
const struct services *etcd_services(const struct etcd *etcd);

/* Passes the changes of the backend's last turn to watches and leases. Call it before kv_tidy(),
 * which may free those changes. */
void etcd_follow(struct etcd *etcd);

/* Calls etcd_follow(), and then runs tasks until the budget of a turn is used. */
void etcd_turn(struct etcd *etcd);

/* Returns the time at which the next turn is due, by the clock of etcd_ports.h, or 0 if it is due
 * at once. */
uint64_t etcd_next_ms(const struct etcd *etcd);

/* Prepares for a stop. It ends all streams, so that their clients move to other members, and stops
 * publishing this member's addresses and compacting. Other calls continue. */
void etcd_drain(struct etcd *etcd);

enum etcd_stopping {
    /* A leader first saves the remaining time of its leases. That takes up to half a second of
     * further turns. */
    ETCD_STOP_GENTLY = 1,
    /* This stop is like a crash: the backend is asked for nothing. It may follow a gentle stop. */
    ETCD_STOP_AT_ONCE
};

/* Stops the services, and ends all local calls as grpc_locals_end_all() does. The client port must
 * have ended its calls before. No call may begin afterwards. */
void etcd_stop(struct etcd *etcd, enum etcd_stopping how);
bool etcd_has_stopped(const struct etcd *etcd);

/* Frees the services. They must have stopped, and neither the backend nor a worker may still refer
 * to them. Does nothing with NULL. */
void etcd_free(struct etcd *etcd);

#endif
