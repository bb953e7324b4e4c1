/* SPDX-License-Identifier: MIT */
/* services.h -- defines the context that the handlers of all services share. */
#ifndef DECREE_ETCD_SERVICES_H
#define DECREE_ETCD_SERVICES_H

#include "backend.h"
#include "etcd_errors.h"
#include "etcd_ports.h"
#include "grpc.h"
#include "method_table.h"
#include "service_feature.h"
#include "setting_table.h"

struct auth_state;
struct rights;
struct watch_hub;
struct lessor;
struct snapshot_pump;
struct lock_contenders;
struct large_answers;
struct members_observers;
struct read_shares;
struct write_shares;

struct services {
    struct backend *backend;
    struct tasks *tasks;
    const struct etcd_ports *ports;
    const struct settings *settings;
    struct auth_state *auth;
    struct rights *rights;
    struct watch_hub *watch_hub;
    struct lessor *lessor;
    struct snapshot_pump *snapshots;
    struct lock_contenders *contenders;
    struct large_answers *large_answers;
    struct members_observers *members_observers;
    struct read_shares *read_shares;
    struct write_shares *write_shares;
    struct service_hooks hooks;
    /* The state of each feature; see service_feature.h. */
    void *features[SERVICE_FEATURES_MAX];
    const char *shared_flags; /* the flags that a new member needs; see etcd_options.shared_flags */
    uint64_t run; /* a random number, by which a client recognises this process behind a balancer */
    int64_t lease_seconds_min;
    struct register_load *register_load;
    uint32_t request_timeout_ms;
    unsigned
        health_told; /* has a bit for each status that open streams of Health/Watch may have got last */
};

static inline const char *services_outage(const struct services *services)
{
    return services->hooks.outage != NULL ? services->hooks.outage(services) : NULL;
}

static inline const char *services_danger(const struct services *services)
{
    return services->hooks.danger != NULL ? services->hooks.danger(services) : NULL;
}

/* Returns a feature's text on why calls fail, or else on a danger to the data (service_feature.h).
 * Returns NULL if there is neither. */
static inline const char *services_trouble(const struct services *services)
{
    const char *outage = services_outage(services);

    return outage != NULL ? outage : services_danger(services);
}

static inline const struct services *call_services(const struct grpc_call *call)
{
    return grpc_context(call);
}

static inline const struct method *call_method(const struct grpc_call *call)
{
    return &method_table[grpc_method_index(call)];
}

static inline const struct settings *call_settings(const struct grpc_call *call)
{
    return call_services(call)->settings;
}

static inline struct backend *call_backend(const struct grpc_call *call)
{
    return call_services(call)->backend;
}

static inline struct tasks *call_tasks(const struct grpc_call *call)
{
    return call_services(call)->tasks;
}

static inline const struct kv *call_kv(const struct grpc_call *call)
{
    struct backend *backend = call_backend(call);

    return backend->ops->kv(backend);
}

/* Returns the error for a damaged store. That is UNREADABLE after a read error of the disk,
 * DAMAGED_ALONE if the cluster has no other member, and otherwise DAMAGED. */
enum etcd_error etcd_error_of_damage(const struct grpc_call *call);

/* Answers the call with the error, which is not ETCD_OK. ETCD_DAMAGED is replaced by the result
 * of etcd_error_of_damage(). */
void etcd_fail(struct grpc_call *call, enum etcd_error error);

/* Works like etcd_fail(), for services such as Lock, which etcd implements as clients of its
 * other services. Those pass on only the text of an error. So the status code is UNKNOWN, unless
 * a retry is worthwhile. */
void etcd_fail_bare(struct grpc_call *call, enum etcd_error error);

#endif
