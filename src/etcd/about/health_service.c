/* SPDX-License-Identifier: MIT */
/* health_service.c -- implements grpc.health.v1. The only service name that it knows is "", which
 * means the whole server. The status is SERVING unless the member sends its clients away. The HTTP
 * path /health gives more detail (health.h). */
#include "health_service.h"

#include <assert.h>
#include <string.h>

#include "grpc_counters.h"
#include "health.pb-c.h"
#include "services.h"

#define STATUS(name) GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__##name

/* Decodes the request. If it is malformed, this fails the call and returns NULL. */
static const Grpc__Health__V1__HealthCheckRequest *read_request(struct grpc_call *call,
                                                                const uint8_t *message, size_t size)
{
    return grpc_decode(call, &grpc__health__v1__health_check_request__descriptor, message, size);
}

static Grpc__Health__V1__HealthCheckResponse status_of(const struct grpc_call *call,
                                                       const char *service)
{
    Grpc__Health__V1__HealthCheckResponse response = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;

    response.status = backend_refusal(call_backend(call)) != NULL ? STATUS(NOT_SERVING)
                                                                  : STATUS(SERVING);
    if (*service != '\0')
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

/* ---- Watch; the first byte of its state says whether it is about the whole server ---- */

static void health_watch_send(struct grpc_call *call, const char *service)
{
    Grpc__Health__V1__HealthCheckResponse response = status_of(call, service);

    if (grpc_stream_send_message(call, &response.base) == DECREE_NOMEM)
        etcd_fail(call, ETCD_NO_MEMORY);
}

void health_watch_renew(struct grpc_call *call)
{
    if (call->has_message && call->state[0] != 0)
        health_watch_send(call, "");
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
    call->state[0] = request->service[0] == '\0';
    health_watch_send(call, request->service);
    return 0;
}

const struct grpc_stream_handler health_watch_handler = {
    .message = health_watch_message,
};
