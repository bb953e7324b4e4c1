/* SPDX-License-Identifier: MIT */
/* grpc_local.c -- makes gRPC calls from inside the process; see grpc_local.h.
 *
 * Each call has a task (tasks.h), which runs the handler and reports to the caller:
 *
 *     unary call   The task runs admit() and the handler, and tries again some milliseconds after FULL.
 *                  Once the handler has answered, the task calls done().
 *     stream       grpc_local_send() -> `in` -> the task -> the handler
 *                  grpc_stream_send() -> `out` -> the task -> events.message()
 *
 * In the buffers `in` and `out`, each message of a stream has its gRPC prefix.
 *
 * Answers go through the task because a handler may answer from inside a backend's completion. The backend
 * accepts no new requests at that point, so the caller could not make its next call.
 */
#include "grpc_local.h"

#include <stdio.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "client_key.h"
#include "grpc_wire.h"

#define PIECE_BYTES_PER_TURN ((size_t)512 << 10)
/* A connection with nothing unsent gets a message of this size whole, however short memory is. Some
 * clients of the gateway take each chunk for a message. */
#define WHOLE_MESSAGE_BYTES ((size_t)32 << 10)

struct grpc_local {
    struct grpc_call call;
    struct task task;
    struct list_link link; /* in the server's list of local calls */
    /* The call holds one reference until its end is reported, or until the caller cancels it. Each
     * grpc_keep() adds one. */
    uint32_t refs;
    struct byte_buffer in, out;
    size_t out_taken;                       /* the bytes of `out` that the caller has taken */
    size_t passing_bytes;                   /* its part of grpc_server.passing_bytes */
    grpc_local_done *done;                  /* receives the answer of a unary call */
    const struct grpc_local_events *events; /* the callbacks of a stream */
    grpc_local_piece *piece;
    /* the bytes that a stream has sent since it last waited for the next turn */
    size_t piece_bytes;
    void *context;
    struct byte_buffer *answer; /* `answer` and `hint` are copied from the grpc_local_request. */
    char *hint;
    enum grpc_status status; /* the status of the answer */
    char text[GRPC_ERROR_TEXT_BYTES_MAX];
    struct channel_peer peer;
    bool has_said_all; /* The caller has half-closed the stream. */
    bool waits;        /* A stream waits for its admission, or for room in its handler. */
    bool blocked;      /* the caller has no room for the next answer */
};

static struct grpc_local *local_of(const struct grpc_call *call)
{
    return (struct grpc_local *)(uintptr_t)call;
}

static void local_wake(struct grpc_call *call)
{
    tasks_add(call->server->tasks, &local_of(call)->task);
}

static size_t local_unsent(const struct grpc_local *local)
{
    return local->out.size - local->out_taken;
}

/* ---- the wire ---- */

static void local_keep(struct grpc_call *call)
{
    local_of(call)->refs++;
}

static void local_let_go(struct grpc_call *call)
{
    struct grpc_local *local = local_of(call);

    assert(local->refs > 0);
    if (--local->refs > 0)
        return;
    byte_buffer_release(&local->in);
    byte_buffer_release(&local->out);
    free(local);
}

static const struct channel_peer *local_peer(const struct grpc_call *call)
{
    return &local_of(call)->peer;
}

static size_t local_answer_room(const struct grpc_call *)
{
    return SIZE_MAX;
}

static void local_end(struct grpc_call *call, enum grpc_status status, const char *text)
{
    struct grpc_local *local = local_of(call);

    local->status = status;
    if (local->hint != NULL && !grpc_hint(call, text, local->hint))
        local->hint[0] = '\0';
    (void)snprintf(local->text, sizeof(local->text), "%s", text);
    local_wake(call);
}

static void local_offer(struct grpc_call *call)
{
    local_of(call)->waits = false;
    local_wake(call);
}

/* The caller copies each message to a connection, where it counts only if the socket does not take
 * it. So only a part of the budget may be on its way to the callers at a time. */
static size_t local_stream_room(const struct grpc_call *call)
{
    struct client_budget *budget = call->server->budget;
    const struct budget_account *account;
    bool is_read;

    if (budget == NULL)
        return SIZE_MAX;
    if (local_of(call)->blocked || call->server->passing_bytes > budget->limits.answer_bytes / 4)
        return 0;
    account = client_budget_find(budget, local_peer(call));
    is_read = account != NULL && account->bytes[BUDGET_EVENTS] + account->bytes[BUDGET_UNREAD] == 0;
    return (size_t)max_u64(client_budget_plenty(budget),
                           is_read ? WHOLE_MESSAGE_BYTES : BUDGET_FREE_BYTES);
}

static void local_end_passing(struct grpc_local *local)
{
    local->call.server->passing_bytes -= local->passing_bytes;
    local->passing_bytes = 0;
}

static int local_room(struct grpc_call *call, size_t size, uint8_t **ret_room)
{
    struct grpc_local *local = local_of(call);
    size_t unsent = local_unsent(local);

    if (unsent > 0 && unsent + size > call->server->options.stream_unsent_bytes_max)
        return DECREE_FULL;
    if (local->out_taken > 0 && local->out_taken >= unsent) {
        memmove(local->out.data, local->out.data + local->out_taken, unsent);
        local->out.size = unsent;
        local->out_taken = 0;
    }
    *ret_room = byte_buffer_reserve(&local->out, size);
    local->out.failed = false;
    return *ret_room != NULL ? 0 : DECREE_NOMEM;
}

static void local_more(struct grpc_call *call, size_t size)
{
    byte_buffer_grew(call->out, size);
    local_of(call)->passing_bytes += size;
    call->server->passing_bytes += size;
    local_wake(call);
}

static bool local_takes_pieces(const struct grpc_call *call)
{
    return local_of(call)->piece != NULL;
}

/* Passes a piece of an answer to the caller, or returns FULL if the caller has not taken all
 * earlier messages. A stream also gets FULL after PIECE_BYTES_PER_TURN, so that it lets other
 * work run even if the caller always has room. */
static int local_piece(struct grpc_call *call, const struct grpc_piece *piece)
{
    struct grpc_local *local = local_of(call);
    int error;

    if (local->blocked || local_unsent(local) > 0)
        return DECREE_FULL;
    if (call->opened && local->piece_bytes >= PIECE_BYTES_PER_TURN) {
        local->piece_bytes = 0;
        local_wake(call);
        return DECREE_FULL;
    }
    local->piece_bytes += piece->size;
    error = local->piece(local->context, call, piece);
    local->blocked = error == DECREE_FULL;
    return error;
}

static const struct grpc_wire LOCAL_WIRE = {.keep = local_keep,
                                            .let_go = local_let_go,
                                            .peer = local_peer,
                                            .answer_room = local_answer_room,
                                            .reply = local_wake,
                                            .end = local_end,
                                            .offer = local_offer,
                                            .stream_room = local_stream_room,
                                            .await_room = local_wake,
                                            .reserve = local_room,
                                            .more = local_more,
                                            .takes_pieces = local_takes_pieces,
                                            .piece = local_piece};

/* ---- the end ---- */

static void local_close(struct grpc_local *local)
{
    list_remove(&local->link);
    grpc_call_close(&local->call);
    task_cancel(&local->task);
    local_end_passing(local);
}

/* Calls done() with the answer. Its message is empty if the answer came in pieces. */
static void local_report_answer(struct grpc_local *local)
{
    bool has_message = local->status == GRPC_OK && local->out.size > 0;
    const uint8_t *message = has_message ? local->out.data + GRPC_PREFIX_BYTES
                                         : (const uint8_t *)"";
    size_t size = has_message ? local->out.size - GRPC_PREFIX_BYTES : 0;

    if (has_message && local->answer != NULL) {
        *local->answer = local->out;
        local->out = (struct byte_buffer){0};
    }
    local->done(local->context, local->status, local->text,
                local->status == GRPC_OK ? message : NULL, size);
}

static void local_report_end(struct grpc_local *local)
{
    assert(local->call.is_over);
    local_close(local);
    if (local->events != NULL)
        local->events->ended(local->context, local->status, local->text);
    else
        local_report_answer(local);
    local_let_go(&local->call);
}

void grpc_local_cancel(struct grpc_local *local)
{
    local_close(local);
    local_let_go(&local->call);
}

void grpc_locals_end_all(struct grpc_server *server)
{
    while (!list_alone(&server->locals)) {
        struct grpc_local *local = list_owner(server->locals.next, struct grpc_local, link);

        grpc_stream_end(&local->call, GRPC_UNAVAILABLE, "etcdserver: server stopped");
        local_report_end(local);
    }
}

/* Allocates a local call for the request. Returns NULL when out of memory. */
static struct grpc_local *local_new(struct grpc_server *server,
                                    const struct grpc_local_request *request,
                                    void (*run)(struct task *task))
{
    struct grpc_local *local = calloc(1, sizeof(*local));
    struct grpc_call *call;

    if (local == NULL)
        return NULL;
    call = &local->call;
    grpc_call_init(call, server, &LOCAL_WIRE, &local->in, &local->out);
    call->method = grpc_methods_find(&server->methods, (const uint8_t *)request->path,
                                     strlen(request->path));
    call->is_local = true;
    call->requires_leader = request->requires_leader;
    call->is_forwarded = request->is_forwarded;
    call->is_own = request->is_own;
    call->timeout_ms = request->timeout_ms;
    call->has_timeout = request->timeout_ms > 0;
    if (request->token != NULL)
        grpc_token_set(call, (const uint8_t *)request->token, strlen(request->token));
    if (request->peer != NULL)
        local->peer = *request->peer;
    call->client_key = client_key_of_peer(&local->peer);
    local->peer.common_name[0] = '\0';
    local->refs = 1;
    local->done = request->done;
    local->piece = request->piece;
    local->context = request->context;
    local->answer = request->answer;
    local->hint = request->hint;
    task_init(&local->task, run, NULL);
    list_init(&local->link);
    list_append(&server->locals, &local->link);
    return local;
}

static void local_start(struct grpc_call *call)
{
    grpc_count_started(call);
    if (call->has_timeout)
        grpc_deadline_arm_for_client(call);
}

/* ---- calls ---- */

/* Runs a unary call. Its handler may answer, keep the call, or return FULL. */
static void local_call_run(struct task *task)
{
    struct grpc_local *local = list_owner(task, struct grpc_local, task);
    struct grpc_call *call = &local->call;

    if (call->is_over)
        local_report_end(local);
    else if (call->server->options.admit(call) &&
             grpc_handle_message(call, local->in.data, local->in.size) == DECREE_FULL &&
             !call->is_over)
        tasks_poll(call->server->tasks, task);
}

int grpc_local_begin(struct grpc_local **ret_local, struct grpc_server *server,
                     const struct grpc_local_request *request)
{
    struct grpc_local *local = local_new(server, request, local_call_run);
    struct grpc_call *call;

    assert(request->done != NULL);
    if (local == NULL)
        return DECREE_NOMEM;
    if (byte_buffer_reserve(&local->in, request->size) == NULL) {
        grpc_local_cancel(local);
        return DECREE_NOMEM;
    }
    byte_buffer_append(&local->in, request->message, request->size);
    *ret_local = local;
    call = &local->call;
    if (call->method == NULL) {
        grpc_fail(call, GRPC_UNIMPLEMENTED, "decree: there is no such method");
    } else if (call->method->handle == NULL) {
        grpc_fail_not_implemented(call);
    } else if (request->size > server->options.message_bytes_max) {
        grpc_fail_too_large(call, request->size);
    } else {
        local_start(call);
        grpc_count_received(call, request->size);
        grpc_deadline_arm_own(call);
        local_call_run(&local->task);
    }
    return 0;
}

int grpc_local_call(struct grpc_server *server, const struct grpc_local_request *request)
{
    struct grpc_local *local;

    return grpc_local_begin(&local, server, request);
}

void grpc_local_piece_writable(struct grpc_call *call)
{
    assert(call->is_local && !call->opened);
    local_of(call)->blocked = false;
    if (!call->is_over)
        call->answer(call);
}

/* ---- streams ---- */

/* Passes the caller's waiting messages to the stream's handler, as far as it has room, and then the
 * half-close if the caller has ended its side. */
static void local_hand_on(struct grpc_local *local)
{
    struct grpc_call *call = &local->call;
    size_t at = 0;

    while (at < local->in.size && !local->waits && !call->is_over) {
        uint32_t size = grpc_prefix_length(local->in.data + at);

        local->waits = grpc_stream_take(call, local->in.data + at + GRPC_PREFIX_BYTES, size) ==
                       DECREE_FULL;
        if (local->waits)
            break;
        grpc_count_received(call, size);
        at += GRPC_PREFIX_BYTES + size;
    }
    if (at > 0)
        memmove(local->in.data, local->in.data + at, local->in.size - at);
    local->in.size -= at;
    if (local->in.size == 0)
        byte_buffer_reset(&local->in, BUDGET_FREE_BYTES);
    if (local->has_said_all && local->in.size == 0 && !call->half_closed && !call->is_over)
        grpc_stream_half_close(call);
    arena_reset(&call->server->arena);
}

static void local_report_messages(struct grpc_local *local)
{
    while (!local->blocked && local_unsent(local) > 0) {
        const uint8_t *message = local->out.data + local->out_taken;
        uint32_t size = grpc_prefix_length(message);

        local->blocked = local->events->message(local->context, message + GRPC_PREFIX_BYTES,
                                                size) == DECREE_FULL;
        if (!local->blocked)
            local->out_taken += GRPC_PREFIX_BYTES + size;
    }
    local_end_passing(local);
    if (local_unsent(local) == 0) {
        byte_buffer_reset(&local->out, BUDGET_FREE_BYTES);
        local->out_taken = 0;
    }
}

/* Calls writable() for a handler that waits for room to send. It does nothing while the caller
 * refuses messages, because the handler would only get FULL again. */
static void local_report_room(struct grpc_local *local)
{
    struct grpc_call *call = &local->call;

    if (!call->wants_writable || call->is_over || local->blocked)
        return;
    grpc_stream_writable(call);
}

static void local_stream_run(struct task *task)
{
    struct grpc_local *local = list_owner(task, struct grpc_local, task);
    struct grpc_call *call = &local->call;

    if (!call->opened && !call->is_over && !local->waits)
        local->waits = !grpc_stream_admit(call);
    if (call->opened)
        local_hand_on(local);
    local_report_messages(local);
    local_report_room(local);
    if (call->is_over && local_unsent(local) == 0)
        local_report_end(local);
}

int grpc_local_stream(struct grpc_local **ret_local, struct grpc_server *server,
                      const struct grpc_local_request *request,
                      const struct grpc_local_events *events)
{
    struct grpc_local *local = local_new(server, request, local_stream_run);
    int error = 0;

    if (local == NULL)
        return DECREE_NOMEM;
    if (local->call.method == NULL || local->call.method->stream == NULL)
        error = DECREE_INVALID;
    else if (!request->stays_open)
        error = grpc_local_send(local, request->message, request->size);
    if (error != 0) {
        grpc_local_cancel(local);
        return error;
    }
    *ret_local = local;
    local->events = events;
    local->has_said_all = !request->stays_open;
    local_start(&local->call);
    local->waits = !grpc_stream_admit(&local->call);
    /* The request's copy counts nowhere else while it waits. A refusal is reported as the call's end. */
    if (local->waits && !local->call.is_over)
        (void)grpc_hold_or_fail(&local->call, local->in.size);
    return 0;
}

int grpc_local_send(struct grpc_local *local, const void *message, size_t size)
{
    uint8_t *room;

    assert(!local->has_said_all);
    if (size > UINT32_MAX)
        return DECREE_TOO_LARGE;
    room = byte_buffer_reserve(&local->in, GRPC_PREFIX_BYTES + size);
    local->in.failed = false;
    if (room == NULL)
        return DECREE_NOMEM;
    grpc_prefix_write(room, (uint32_t)size);
    byte_buffer_grew(&local->in, GRPC_PREFIX_BYTES);
    byte_buffer_append(&local->in, message, size);
    local_wake(&local->call);
    return 0;
}

void grpc_local_half_close(struct grpc_local *local)
{
    local->has_said_all = true;
    local_wake(&local->call);
}

void grpc_local_writable(struct grpc_local *local)
{
    local->blocked = false;
    local_wake(&local->call);
}
