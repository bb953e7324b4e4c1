/* SPDX-License-Identifier: MIT */
/* service_feature.h -- defines the hooks through which a feature takes part in a member's calls
 * and turns.
 *
 * src/features/feature_list.h names the features. Each feature is opened when the services are
 * created, and then sets the hooks that it needs. A feature lists its gRPC methods in rows like
 * those of method_table.h. It learns of applied commands through struct backend.
 */
#ifndef DECREE_ETCD_SERVICE_FEATURE_H
#define DECREE_ETCD_SERVICE_FEATURE_H

#include <stddef.h>
#include <stdint.h>

#define SERVICE_FEATURES_MAX 4u

struct grpc_call;
struct grpc_server;
struct logger;
struct services;

enum admit_verdict {
    ADMISSION_GOES_ON = 1, /* The feature has no interest in the call. */
    ADMISSION_TAKEN,       /* The feature handles the call, and also checks its rights. */
    ADMISSION_REFUSED      /* The feature has answered the call. */
};

/* Each hook may be NULL. At most one feature may set a given hook, and may change it at any
 * time. */
struct service_hooks {
    /* Is called for each call before the caller is identified. */
    enum admit_verdict (*admit)(struct grpc_call *call);
    /* Is called after each turn of the backend, before watches and leases see the store. */
    void (*follow)(void *follower);
    void *follower;
    /* Is called for each deletion that a client's call has caused, before the call is answered. */
    void (*on_deletion)(const struct grpc_call *call, int64_t revision, uint64_t keys);
    /* Is called when this member has handed the lead over for a call of MoveLeader. */
    void (*on_lead_moved)(const struct services *services);
    /* Returns a text that says why calls fail although the cluster is healthy, or NULL. The text is
     * static, and may be shown to any client. */
    const char *(*outage)(const struct services *services);
    /* Returns a static text if the data are in danger and need the operator although calls succeed,
     * or NULL. */
    const char *(*danger)(const struct services *services);
    /* These return, for the metrics, the number of slow requests and how often the link to a member
     * has broken. */
    uint64_t (*slow_requests)(const struct services *services);
    uint64_t (*link_breaks)(const struct services *services, uint64_t member_id);
};

/* What a feature gets when it is opened. All of these outlast the feature, except `port`. */
struct service_parts {
    const struct services *services;
    struct service_hooks *hooks;
    struct grpc_server *calls;
    const struct logger *logger;
    const void *port; /* what the server or simulator passes to this feature, or NULL */
};

struct service_feature {
    /* Opens the feature. One that stays off leaves its state NULL. Errors: NOMEM. */
    int (*open)(const struct service_parts *parts, void **ret_state);
    /* Ends the feature's calls, before the tasks stop. May be NULL. */
    void (*stop)(void *state);
    /* Frees the feature's state. It is called after the tasks have stopped and the calls are
     * freed. */
    void (*free)(void *state);
};

extern const struct service_feature *const service_features[]; /* ends with NULL */

/* Returns the index of a feature in service_features. It is also its index in
 * etcd_options.feature_ports and in services.features. */
size_t service_feature_place(const struct service_feature *feature);

#endif
