/* SPDX-License-Identifier: MIT */
/* health_service.c -- implements grpc.health.v1. The names "" and "readyz" mean the whole server. It is SERVING
 * while it takes clients, and its cluster decides commands as far as it knows.
 *
 * A probe of Kubernetes does not say whether a failure restarts the member, and restarts only delay a quorum. So if it
 * gives no name, the answer is about this member alone. */
#include "health_service.h"

#include <assert.h>
#include <string.h>

#include "grpc_counters.h"
#include "health.pb-c.h"
#include "method_table.h"
#include "services.h"

#define STATUS(name) GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__##name

/* Decodes the request. If it is malformed, this fails the call and returns NULL. */
static const Grpc__Health__V1__HealthCheckRequest *read_request(struct grpc_call *call,
                                                                const uint8_t *message, size_t size)
{
    return grpc_decode(call, &grpc__health__v1__health_check_request__descriptor, message, size);
}

static bool has_working_cluster(const struct services *services)
{
    struct backend_status status;

    services->backend->ops->status(services->backend, &status);
    return status.expects_leader && status.stall == nullptr && status.catching_up == nullptr &&
           services_outage(services) == nullptr;
}

static bool is_serving(const struct services *services)
{
    return backend_refusal(services->backend) == nullptr && has_working_cluster(services);
}

static Grpc__Health__V1__HealthCheckResponse status_of(const struct grpc_call *call,
                                                       const char *service)
{
    Grpc__Health__V1__HealthCheckResponse response = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    bool passes = call->is_of_prober && *service == '\0'
                      ? backend_refusal(call_backend(call)) == nullptr
                      : is_serving(call_services(call));

    response.status = passes ? STATUS(SERVING) : STATUS(NOT_SERVING);
    if (*service != '\0' && strcmp(service, "readyz") != 0)
        response.status = STATUS(SERVICE_UNKNOWN);
    return response;
}

int health_check_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Grpc__Health__V1__HealthCheckRequest *request = read_request(call, message, size);
    Grpc__Health__V1__HealthCheckResponse response;

    if (request == NULL)
        return 0;
    response = status_of(call, request->service);
    if (response.status != STATUS(SERVICE_UNKNOWN))
        grpc_reply(call, &response.base);
    else
        grpc_fail(call, GRPC_NOT_FOUND, "unknown service");
    return 0;
}

int health_list_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    char whole[] = "";
    Grpc__Health__V1__HealthListResponse response = GRPC__HEALTH__V1__HEALTH_LIST_RESPONSE__INIT;
    Grpc__Health__V1__HealthListResponse__StatusesEntry entry =
        GRPC__HEALTH__V1__HEALTH_LIST_RESPONSE__STATUSES_ENTRY__INIT;
    Grpc__Health__V1__HealthListResponse__StatusesEntry *entries[] = {&entry};
    Grpc__Health__V1__HealthCheckResponse status = status_of(call, whole);

    if (grpc_decode(call, &grpc__health__v1__health_list_request__descriptor, message, size) ==
        NULL)
        return 0;
    entry.key = whole;
    entry.value = &status;
    response.n_statuses = 1;
    response.statuses = entries;
    grpc_reply(call, &response.base);
    return 0;
}

/* ---- Watch; the first byte of its state is the status that it has got last ---- */

static void health_watch_send(struct grpc_call *call, const char *service)
{
    Grpc__Health__V1__HealthCheckResponse response = status_of(call, service);
    struct services *services = grpc_context(call);

    if (response.status != STATUS(SERVICE_UNKNOWN))
        services->health_told |= 1u << response.status;
    if (call->state[0] == response.status)
        return;
    call->state[0] = (uint8_t)response.status;
    if (grpc_stream_send_message(call, &response.base) == DECREE_NOMEM)
        etcd_fail(call, ETCD_NO_MEMORY);
}

static void health_watch_renew(struct grpc_call *call)
{
    if (call_method(call)->stream == &health_watch_handler && call->has_message &&
        call->state[0] != STATUS(SERVICE_UNKNOWN))
        health_watch_send(call, "readyz");
}

void health_watches_renew(struct services *services, struct grpc_server *calls)
{
    if (services->health_told == 0 ||
        services->health_told ==
            1u << (is_serving(services) ? STATUS(SERVING) : STATUS(NOT_SERVING)))
        return;
    services->health_told = 0;
    grpc_each_undiverted(calls, health_watch_renew);
}

static int health_watch_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Grpc__Health__V1__HealthCheckRequest *request = read_request(call, message, size);

    if (request == NULL)
        return 0;
    if (call->has_message) {
        grpc_refuse(call, GRPC_INTERNAL, "grpc: more than one message for a method that takes one");
        return 0;
    }
    call->state[0] = STATUS(UNKNOWN);
    health_watch_send(call, request->service);
    return 0;
}

const struct grpc_stream_handler health_watch_handler = {
    .message = health_watch_message,
};
