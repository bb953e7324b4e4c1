/* SPDX-License-Identifier: MIT */
/* gateway_wait.c -- serves the methods that give one answer, but may wait for it as long as the
 * client does.
 *
 *     grpc_local_stream() -> message -> ended -> answer
 *                \-- the client is gone --> grpc_local_cancel()
 *
 * Internally they are streams of one message (grpc_stream_handler.answers_once), so that the method
 * learns when its client gives up.
 */
#include "gateway_inside.h"

#include <assert.h>
#include <stdlib.h>

#include <decree/error.h>

struct gateway_wait {
    struct gateway *gateway;
    struct http_call *call;
    struct grpc_local *local;
    const ProtobufCMessageDescriptor *output;
    struct byte_buffer message;
};

static void forget(struct gateway_wait *wait)
{
    byte_buffer_release(&wait->message);
    free(wait);
}

static int wait_on_message(void *context, const uint8_t *message, size_t size)
{
    struct gateway_wait *wait = context;

    assert(wait->message.size == 0);
    byte_buffer_append(&wait->message, message, size);
    return 0;
}

static void wait_on_ended(void *context, enum grpc_status status, const char *text)
{
    struct gateway_wait *wait = context;

    if (status != GRPC_OK)
        gateway_fail(wait->call, status, text);
    else if (wait->message.failed)
        gateway_fail(wait->call, GRPC_RESOURCE_EXHAUSTED,
                     "decree: no memory for an answer of this size");
    else
        gateway_answer(wait->gateway, wait->call, wait->output, wait->message.data,
                       wait->message.size);
    forget(wait);
}

static void wait_on_gone(struct http_call *call, void *context)
{
    struct gateway_wait *wait = context;

    assert(wait->call == call);
    grpc_local_cancel(wait->local);
    forget(wait);
}

static const struct grpc_local_events WAIT_LOCAL_EVENTS = {wait_on_message, wait_on_ended};
static const struct http_stream_events WAIT_HTTP_EVENTS = {NULL, wait_on_gone};

int gateway_wait(struct gateway *gateway, struct http_call *call,
                 const struct grpc_local_request *request,
                 const ProtobufCMethodDescriptor *descriptor)
{
    struct grpc_local_request local = *request;
    struct gateway_wait *wait;
    int error;

    if (!grpc_method_answers_once(gateway->grpc, request->path))
        return DECREE_INVALID;
    wait = calloc(1, sizeof(*wait));
    if (wait == NULL)
        return DECREE_NOMEM;
    wait->gateway = gateway;
    wait->call = call;
    wait->output = descriptor->output;
    local.context = wait;
    error = grpc_local_stream(&wait->local, gateway->grpc, &local, &WAIT_LOCAL_EVENTS);
    if (error != 0) {
        free(wait);
        return error;
    }
    http_call_forget_body(call);
    http_call_wait(call, &WAIT_HTTP_EVENTS, wait);
    return 0;
}
