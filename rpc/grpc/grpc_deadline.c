/* SPDX-License-Identifier: MIT */
/* grpc_deadline.c -- how long a call may take: until the client's deadline or the server's own time limit,
 * whichever comes first. */
#include "grpc_inside.h"

#include <assert.h>

static void grpc_deadline_expired(void *context, struct deadline *deadline)
{
    struct grpc_call *call = list_owner(deadline, struct grpc_call, deadline);

    assert(call->server == context);
    if (call->stream.answered)
        return;
    if (call->own_deadline)
        grpc_fail(call, GRPC_UNAVAILABLE, "etcdserver: request timed out");
    else
        grpc_fail(call, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
}

void grpc_deadlines_check(void *context)
{
    struct grpc_server *server = context;

    deadline_wheel_turn(&server->wheel, uv_now(server->loop), grpc_deadline_expired, server);
    grpc_locals_offer(server);
    if (server->wheel.count == 0)
        loop_part_stop_timer(&server->part);
}

void grpc_deadline_arm(struct grpc_call *call, uint64_t timeout_ms, bool own)
{
    struct grpc_server *server = call->server;
    uint64_t at_ms = uv_now(server->loop) + timeout_ms;

    if (!list_alone(&call->deadline.link) && call->deadline.at_ms <= at_ms)
        return;
    if (server->wheel.count == 0)
        loop_part_set_timer(&server->part, DEADLINE_TICK_MS, DEADLINE_TICK_MS);
    call->own_deadline = own;
    deadline_arm(&server->wheel, &call->deadline, at_ms);
}

void grpc_lift_own_deadline(struct grpc_call *call)
{
    uint64_t now_ms = uv_now(call->server->loop), ends_ms = call->started_ms + call->timeout_ms;

    if (list_alone(&call->deadline.link) || !call->own_deadline)
        return;
    deadline_disarm(&call->server->wheel, &call->deadline);
    if (call->has_timeout)
        grpc_deadline_arm(call, ends_ms > now_ms ? ends_ms - now_ms : 0, false);
}

void grpc_restore_own_deadline(struct grpc_call *call)
{
    if (grpc_is_awaited(call))
        grpc_deadline_arm(call, call->server->options.request_timeout_ms, true);
}

bool grpc_is_awaited(const struct grpc_call *call)
{
    return !call->stream.answered && (call->local != NULL || call->stream.connection != NULL);
}

bool grpc_may_answer(const struct grpc_call *call)
{
    return call->local != NULL || http2_may_answer(&call->stream);
}

void grpc_reply_whole(struct grpc_call *call, struct byte_buffer *reply)
{
    assert(call->stream.out.size == 0);
    byte_buffer_release(&call->stream.out);
    call->stream.out = *reply;
    *reply = (struct byte_buffer){0};
    grpc_reply_end(call);
}
