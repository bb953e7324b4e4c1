/* SPDX-License-Identifier: MIT */
/* grpc_local.c -- calls from inside the process, so that a method has one implementation however it
 * is reached.
 *
 *     grpc_local_call() -> admit -> handler -> grpc_reply_end(), grpc_fail() -> ended -> done()
 *                                   \-- FULL -> stalled -- next tick of the deadlines --> handler
 *
 * A handler sees a call like any other, but its stream has no connection: the answer stays in stream.out.
 * A handler may answer from inside a backend's completion, where the backend takes no new requests. So
 * done() is called later, in the next turn of the loop. A call lives until done() was called and no
 * operation of its handler is under way.
 */
#include "grpc_inside.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include <decree/error.h>

#include "grpc_parse.h"

void grpc_local_drop(struct grpc_local *local)
{
    struct http2_stream *stream = &local->call.stream;

    assert(stream->refs > 0);
    if (--stream->refs > 0)
        return;
    grpc_dismiss(&local->call);
    byte_buffer_release(&stream->in);
    byte_buffer_release(&stream->out);
    free(local);
}

static void local_report(struct grpc_local *local)
{
    struct byte_buffer *out = &local->call.stream.out;
    bool ok = local->status == GRPC_OK;

    assert(local->call.stream.answered);
    list_remove(&local->link);
    if (ok && local->answer != NULL) {
        *local->answer = *out;
        *out = (struct byte_buffer){0};
        out = local->answer;
    }
    local->done(local->context, local->status, local->text,
                ok ? out->data + GRPC_PREFIX_BYTES : NULL, ok ? out->size - GRPC_PREFIX_BYTES : 0);
    grpc_local_drop(local);
}

static void local_report_all(struct grpc_server *server)
{
    struct list_link ready;

    list_init(&ready);
    list_move_all(&ready, &server->locals_ready);
    while (!list_alone(&ready)) {
        struct grpc_local *local = list_owner(ready.next, struct grpc_local, link);

        if (local->events != NULL)
            grpc_local_stream_report(local);
        else
            local_report(local);
    }
}

/* A call that is made from inside done() and ends at once is reported in the next turn. */
void grpc_locals_report(void *context)
{
    struct grpc_server *server = context;

    if (list_alone(&server->locals_ready))
        return;
    local_report_all(server);
    loop_part_stay_awake(&server->part, !list_alone(&server->locals_ready));
}

void grpc_local_wake(struct grpc_local *local)
{
    struct grpc_server *server = local->call.server;

    list_remove(&local->link);
    list_append(&server->locals_ready, &local->link);
    loop_part_stay_awake(&server->part, true);
}

void grpc_local_answer(struct grpc_call *call, enum grpc_status status, const char *text)
{
    struct grpc_local *local = call->local;

    assert(!call->stream.answered);
    call->stream.answered = true;
    grpc_count_handled(call, status);
    deadline_disarm(&call->server->wheel, &call->deadline);
    local->status = status;
    snprintf(local->text, sizeof(local->text), "%s", text);
    grpc_local_wake(local);
}

bool grpc_local_resume(struct grpc_call *call)
{
    bool waiting = !call->stream.answered;

    grpc_local_drop(call->local);
    return waiting;
}

/* ---- calls ---- */

/* The handler may answer, keep the call, or have no room for it. */
static void local_offer(struct grpc_local *local)
{
    struct grpc_call *call = &local->call;
    struct grpc_server *server = call->server;
    int error;

    list_remove(&local->link);
    list_append(&server->locals_open, &local->link);
    if (local->events != NULL) {
        if (grpc_stream_admit(call))
            grpc_local_wake(local);
        return;
    }
    if (!server->options.admit(call))
        return;
    error = grpc_handle_message(call, call->stream.in.data, call->stream.in.size);
    if (call->stream.answered || error == 0)
        return;
    list_remove(&local->link);
    list_append(&server->locals_stalled, &local->link);
}

void grpc_locals_offer(struct grpc_server *server)
{
    struct list_link stalled;

    list_init(&stalled);
    list_move_all(&stalled, &server->locals_stalled);
    while (!list_alone(&stalled))
        local_offer(list_owner(stalled.next, struct grpc_local, link));
}

static void local_start(struct grpc_local *local, const char *path)
{
    struct grpc_call *call = &local->call;
    struct grpc_server *server = call->server;
    char text[96];

    call->method = grpc_methods_find(&server->methods, (const uint8_t *)path, strlen(path));
    if (call->method == NULL) {
        grpc_local_answer(call, GRPC_UNIMPLEMENTED, "decree: there is no such method");
    } else if (call->method->handle == NULL) {
        grpc_fail_not_implemented(call);
    } else if (call->stream.in.size > server->options.message_bytes_max) {
        snprintf(text, sizeof(text), "grpc: received message larger than max (%zu vs. %u)",
                 call->stream.in.size, server->options.message_bytes_max);
        grpc_local_answer(call, GRPC_RESOURCE_EXHAUSTED, text);
    } else {
        grpc_count_started(call);
        grpc_count_received(call, call->stream.in.size);
        grpc_deadline_arm(call, server->options.request_timeout_ms, true);
        local_offer(local);
    }
}

struct grpc_local *grpc_local_new(struct grpc_server *server,
                                  const struct grpc_local_request *request)
{
    struct grpc_local *local = calloc(1, sizeof(*local));
    struct grpc_call *call;

    if (local == NULL)
        return NULL;
    call = &local->call;
    call->server = server;
    call->local = local;
    call->requires_leader = request->requires_leader;
    call->is_own = request->is_own;
    call->stream.refs = 1;
    list_init(&call->deadline.link);
    list_init(&call->stream_link);
    local->done = request->done;
    local->piece = request->piece;
    local->context = request->context;
    local->answer = request->answer;
    list_init(&local->link);
    if (byte_buffer_reserve(&call->stream.in, request->size) == NULL) {
        grpc_local_drop(local);
        return NULL;
    }
    byte_buffer_append(&call->stream.in, request->message, request->size);
    if (request->token != NULL)
        grpc_token_set(call, (const uint8_t *)request->token, strlen(request->token));
    if (request->peer != NULL)
        local->peer = *request->peer;
    local->peer.common_name[0] = '\0';
    list_append(&server->locals_open, &local->link);
    return local;
}

int grpc_local_call(struct grpc_server *server, const struct grpc_local_request *request)
{
    struct grpc_local *local;

    assert(request->done != NULL);
    local = grpc_local_new(server, request);
    if (local == NULL)
        return DECREE_NOMEM;
    local_start(local, request->path);
    return 0;
}

const ProtobufCMethodDescriptor *grpc_method_descriptor(const struct grpc_server *server,
                                                        const char *path)
{
    const struct grpc_method *method = grpc_methods_find(&server->methods, (const uint8_t *)path,
                                                         strlen(path));

    return method == NULL ? NULL : method->descriptor;
}

bool grpc_method_answers_once(const struct grpc_server *server, const char *path)
{
    const struct grpc_method *method = grpc_methods_find(&server->methods, (const uint8_t *)path,
                                                         strlen(path));

    return method != NULL && method->stream != NULL && method->stream->answers_once;
}

/* ---- the end ---- */

static void local_end_list(struct list_link *list)
{
    while (!list_alone(list))
        grpc_local_answer(&list_owner(list->next, struct grpc_local, link)->call, GRPC_UNAVAILABLE,
                          "etcdserver: server stopped");
}

/* Operations that end later find their calls answered. */
void grpc_locals_end_all(struct grpc_server *server)
{
    local_end_list(&server->locals_open);
    local_end_list(&server->locals_stalled);
    local_report_all(server);
}
