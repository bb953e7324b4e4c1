/* SPDX-License-Identifier: MIT */
/* grpc_deadline.c -- how long a call may take: until the client's deadline or the server's own time limit,
 * whichever comes first.
 *
 * The server's limit is for a cluster that does not answer, and not for a client that is fast. So a call does not
 * run out of time while it waits in a queue that moves, and its time begins again when its handler takes it.
 */
#include "grpc_inside.h"

#include <assert.h>

#include <decree/error.h>

#define CLOCK_STEPS_MS 2u /* the loop's clock is coarse, and rounded down */
#define DRIFT_PARTS 1024u /* the clocks of two machines may differ by one in so many */

static bool grpc_queue_moves(const struct grpc_server *server)
{
    return server->moved_ms != 0 &&
           uv_now(server->loop) - server->moved_ms < server->options.request_timeout_ms;
}

static void grpc_restart_own_deadline(struct grpc_call *call)
{
    grpc_lift_own_deadline(call);
    grpc_restore_own_deadline(call);
}

static void grpc_deadline_expired(void *context, struct deadline *deadline)
{
    struct grpc_call *call = list_owner(deadline, struct grpc_call, deadline);

    assert(call->server == context);
    if (call->stream.answered)
        return;
    if (!call->own_deadline) {
        grpc_fail(call, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
    } else if (call->is_once_only) {
        grpc_fail_unknown(call, "the request timed out");
    } else if (!call->is_taken && call->method->stream == NULL && grpc_may_answer(call) &&
               grpc_queue_moves(call->server)) {
        grpc_deadline_arm(call, call->server->options.request_timeout_ms, true);
        if (call->has_timeout && call->ends_ms < call->deadline.at_ms)
            grpc_lift_own_deadline(call);
    } else {
        if (call->was_full && !call->is_taken)
            grpc_log_refused(call, "the queue of requests has not moved; nothing was done");
        grpc_fail(call, GRPC_UNAVAILABLE, "etcdserver: request timed out");
    }
}

int grpc_handle_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct grpc_server *server = call->server;
    int error;

    if (!call->is_taken && grpc_queue_moves(server))
        grpc_restart_own_deadline(call);
    error = call->method->handle(call, message, size);
    arena_reset(&server->arena);
    assert(error == 0 || error == DECREE_FULL);
    call->is_taken = error == 0;
    if (error != 0)
        call->was_full = true;
    else if (call->was_full && !call->stream.answered)
        server->moved_ms = uv_now(server->loop);
    return error;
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

/* etcd's Go client repeats even a put if DEADLINE_EXCEEDED comes before its own timer has run out. */
void grpc_deadline_arm_for_client(struct grpc_call *call)
{
    uint64_t timeout_ms = call->timeout_ms + call->timeout_ms / DRIFT_PARTS + CLOCK_STEPS_MS;

    call->ends_ms = uv_now(call->server->loop) + timeout_ms;
    grpc_deadline_arm(call, timeout_ms, false);
}

void grpc_lift_own_deadline(struct grpc_call *call)
{
    uint64_t now_ms = uv_now(call->server->loop);

    if (list_alone(&call->deadline.link) || !call->own_deadline)
        return;
    deadline_disarm(&call->server->wheel, &call->deadline);
    if (call->has_timeout)
        grpc_deadline_arm(call, call->ends_ms > now_ms ? call->ends_ms - now_ms : 0, false);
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
