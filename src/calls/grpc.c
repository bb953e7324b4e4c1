/* SPDX-License-Identifier: MIT */
/* grpc.c -- dispatches gRPC calls, and handles their deadlines and answers; see grpc.h. */
#include "grpc_wire.h"

#include <stdio.h>
#include <string.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "spool.h"

#define MESSAGE_BYTES_MAX (2u * 1024 * 1024)
#define REQUEST_TIMEOUT_MS 7000u
#define STREAM_UNSENT_BYTES_MAX ((size_t)1024 * 1024)
#define DECODED_BYTES_MAX (64u * 1024 * 1024)
#define STOPPED_TEXT "etcdserver: server stopped"
/* A client's deadline gets this margin, because the server's clock is coarse and rounded down. */
#define CLOCK_STEPS_MS 2u
/* A client's deadline is also extended by 1 / DRIFT_PARTS of its timeout, because the clocks of two
 * machines may drift apart by that much. */
#define DRIFT_PARTS 1024u

/* Returns the counter grpc_options.invalidations, which rises when answers under way may have become
 * invalid. Another thread may raise it. */
static uint64_t server_invalidations(const struct grpc_server *server)
{
    const uint64_t *invalidations = server->options.invalidations;

    return invalidations != NULL ? __atomic_load_n(invalidations, __ATOMIC_SEQ_CST) : 0;
}

/* ---- the life of a call ---- */

void grpc_call_init(struct grpc_call *call, struct grpc_server *server,
                    const struct grpc_wire *wire, struct byte_buffer *in, struct byte_buffer *out)
{
    call->wire = wire;
    call->server = server;
    call->context = server->options.context;
    call->invalidations = server_invalidations(server);
    call->in = in;
    call->out = out;
    list_init(&call->deadline.link);
    list_init(&call->stream_link);
}

void grpc_call_finish(struct grpc_call *call, enum grpc_status status)
{
    assert(!call->is_over);
    call->is_over = true;
    grpc_count_handled(call, status);
    deadline_disarm(&call->server->wheel, &call->deadline);
    if (call->turn.ticket.waits_in != NULL)
        fair_ticket_close(&call->turn.ticket, call->turn.ticket.waits_in,
                          tasks_now_ms(call->server->tasks));
}

void grpc_call_close(struct grpc_call *call)
{
    if (!call->is_over)
        grpc_call_finish(call, GRPC_CANCELLED);
    if (call->opened) {
        list_remove(&call->stream_link);
        if (call->method->stream->gone != NULL)
            call->method->stream->gone(call);
    }
    if (call->backlog != NULL)
        spool_free(call->backlog);
    call->backlog = NULL;
    call->ends_after_backlog = false;
    if (call->held.bytes > 0)
        budget_watches_remove(&call->held, call->held.bytes);
    if (call->has_admission)
        call->server->options.dismiss(call);
    if (call->has_token)
        grpc_token_forget(call);
}

void grpc_keep(struct grpc_call *call)
{
    assert(!call->is_over);
    call->wire->keep(call);
}

bool grpc_resume(struct grpc_call *call)
{
    bool is_awaited = !call->is_over;

    call->wire->let_go(call);
    return is_awaited;
}

void grpc_offer_again(struct grpc_call *call)
{
    assert(!call->is_over && !call->opened);
    call->wire->offer(call);
}

const struct channel_peer *grpc_call_peer(const struct grpc_call *call)
{
    return call->wire->peer(call);
}

void grpc_name_user(const struct grpc_call *call, const void *name, size_t size)
{
    if (call->server->budget != NULL)
        client_budget_name_user(call->server->budget, grpc_call_peer(call), name, size);
}

const ProtobufCServiceDescriptor *const *grpc_services(const struct grpc_call *call)
{
    return call->server->options.services;
}

uint64_t grpc_age_ms(const struct grpc_call *call)
{
    return tasks_now_ms(call->server->tasks) - call->started_ms;
}

void grpc_wipe_request(struct grpc_call *call)
{
    if (call->in->size > 0)
        explicit_bzero(call->in->data, call->in->size);
}

void *grpc_decode(struct grpc_call *call, const ProtobufCMessageDescriptor *descriptor,
                  const uint8_t *message, size_t size)
{
    ProtobufCMessage *decoded = protobuf_c_message_unpack(
        descriptor, &call->server->arena.allocator, size, message);

    if (decoded != NULL)
        return decoded;
    if (call->server->arena.exhausted)
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "decree: no memory for a request of this kind");
    else
        grpc_fail_malformed(call);
    return NULL;
}

/* ---- deadlines ----
 *
 * A call may take until the client's deadline or the server's own time limit, whichever comes first. The
 * server's limit is for a cluster that does not answer, and not for a client that is fast. So a call does not
 * run out of time while it waits in a queue that moves, and its time begins again when its handler takes it.
 */

/* Makes sure that the deadlines are checked at at_ms, or earlier. A check at each tick of the wheel
 * would wake a lightly loaded member thirty times a second. */
static void grpc_deadlines_check_by(struct grpc_server *server, uint64_t at_ms)
{
    uint64_t now_ms;

    if (task_is_queued(&server->tick) && server->tick.at_ms <= at_ms)
        return;
    now_ms = tasks_now_ms(server->tasks);
    tasks_add_in(server->tasks, &server->tick, at_ms > now_ms ? at_ms - now_ms : 1);
}

static void grpc_deadline_arm(struct grpc_call *call, uint64_t at_ms, bool own)
{
    struct grpc_server *server = call->server;

    if (!list_alone(&call->deadline.link) && call->deadline.at_ms <= at_ms)
        return;
    call->own_deadline = own;
    grpc_deadlines_check_by(server, deadline_arm(&server->wheel, &call->deadline, at_ms));
}

void grpc_deadline_arm_own(struct grpc_call *call)
{
    const struct grpc_server *server = call->server;

    grpc_deadline_arm(call, tasks_now_ms(server->tasks) + server->options.request_timeout_ms, true);
}

/* Arms the deadline that the client has asked for, plus a small margin, so that the client's own
 * timer runs out first. If DEADLINE_EXCEEDED came earlier, etcd's Go client would repeat the
 * call, even a put. */
void grpc_deadline_arm_for_client(struct grpc_call *call)
{
    call->ends_ms = call->started_ms + call->timeout_ms + call->timeout_ms / DRIFT_PARTS +
                    CLOCK_STEPS_MS;
    grpc_deadline_arm(call, call->ends_ms, false);
}

void grpc_lift_own_deadline(struct grpc_call *call)
{
    if (list_alone(&call->deadline.link) || !call->own_deadline)
        return;
    deadline_disarm(&call->server->wheel, &call->deadline);
    if (call->has_timeout)
        grpc_deadline_arm(call, call->ends_ms, false);
}

void grpc_restore_own_deadline(struct grpc_call *call)
{
    if (!call->is_over)
        grpc_deadline_arm_own(call);
}

static bool grpc_queue_moves(const struct grpc_server *server, uint64_t moved_ms)
{
    return moved_ms != 0 &&
           tasks_now_ms(server->tasks) - moved_ms < server->options.request_timeout_ms;
}

/* Returns when the queue in which the call waits has last moved, or 0 if it waits in none. */
static uint64_t grpc_queue_moved_ms(const struct grpc_call *call)
{
    const struct fair_queue *queue = call->turn.ticket.waits_in;

    if (queue != NULL)
        return max_u64(queue->moved_ms, call->server->moved_ms);
    if (call->method->stream != NULL)
        return 0;
    if (call->is_taken && !call->has_proposed && !grpc_may_answer(call))
        return tasks_now_ms(call->server->tasks); /* The call waits for its client. */
    return call->is_taken ? 0 : call->server->moved_ms;
}

static bool grpc_waits_in_moving_queue(const struct grpc_call *call)
{
    return grpc_queue_moves(call->server, grpc_queue_moved_ms(call));
}

/* etcd's clients compare the whole text, so only decree's own client gets the reason. */
static void grpc_fail_timed_out(struct grpc_call *call)
{
    char text[GRPC_ERROR_TEXT_BYTES_MAX] = "etcdserver: request timed out";

    if ((call->was_full && !call->is_taken) || call->turn.ticket.waits_in != NULL)
        grpc_log_refused(call, "the queue of requests has not moved; nothing was done");
    if (call->is_of_decree && call->server->options.explain_timeout != NULL)
        call->server->options.explain_timeout(call, text + strlen(text),
                                              sizeof(text) - strlen(text));
    grpc_fail(call, GRPC_UNAVAILABLE, text);
}

static void grpc_deadline_expired(void *context, struct deadline *deadline)
{
    struct grpc_call *call = list_owner(deadline, struct grpc_call, deadline);

    assert(call->server == context);
    assert(!call->is_over);
    if (!call->own_deadline) {
        grpc_fail(call, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
    } else if (call->is_once_only) {
        grpc_fail_unknown(call, "the request timed out");
    } else if (grpc_waits_in_moving_queue(call)) {
        grpc_deadline_arm(
            call, grpc_queue_moved_ms(call) + call->server->options.request_timeout_ms, true);
        if (call->has_timeout && call->ends_ms < call->deadline.at_ms)
            grpc_lift_own_deadline(call);
    } else {
        grpc_fail_timed_out(call);
    }
}

static void grpc_deadlines_check(struct task *task)
{
    struct grpc_server *server = list_owner(task, struct grpc_server, tick);

    deadline_wheel_turn(&server->wheel, tasks_now_ms(server->tasks), grpc_deadline_expired, server);
    if (server->wheel.count > 0)
        grpc_deadlines_check_by(server, deadline_wheel_next_ms(&server->wheel));
}

int grpc_handle_message(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct grpc_server *server = call->server;
    int error;

    if (!call->is_taken && grpc_queue_moves(server, server->moved_ms)) {
        grpc_lift_own_deadline(call);
        grpc_restore_own_deadline(call);
    }
    error = call->method->handle(call, message, size);
    arena_reset(&server->arena);
    assert(error == 0 || error == DECREE_FULL);
    call->is_taken = error == 0;
    if (error != 0)
        call->was_full = true;
    else if (call->was_full && !call->is_over)
        server->moved_ms = tasks_now_ms(server->tasks);
    return error;
}

int grpc_handle_again(struct grpc_call *call)
{
    size_t prefix_bytes = call->is_local ? 0 : GRPC_PREFIX_BYTES;

    assert(!call->is_over && call->method->stream == NULL);
    if (grpc_waits_in_moving_queue(call)) {
        grpc_lift_own_deadline(call);
        grpc_restore_own_deadline(call);
    }
    if (!call->server->options.admit(call))
        return 0;
    return grpc_handle_message(call, call->in->data + prefix_bytes, call->in->size - prefix_bytes);
}

/* ---- errors ---- */

void grpc_fail(struct grpc_call *call, enum grpc_status status, const char *text)
{
    assert(status != GRPC_OK);
    assert(!call->is_over || call->method->stream != NULL);
    grpc_stream_end(call, status, text);
}

void grpc_refuse(struct grpc_call *call, enum grpc_status status, const char *text)
{
    grpc_count_refused(call, status);
    grpc_fail(call, status, text);
}

void grpc_fail_unknown(struct grpc_call *call, const char *reason)
{
    char text[GRPC_ERROR_TEXT_BYTES_MAX];

    (void)snprintf(text, sizeof(text), "%s; " GRPC_OUTCOME_UNKNOWN_TEXT, reason);
    grpc_fail(call, GRPC_UNKNOWN, text);
}

void grpc_fail_malformed(struct grpc_call *call)
{
    grpc_refuse(call, GRPC_INTERNAL, "grpc: error unmarshalling request: malformed message");
}

void grpc_fail_not_implemented(struct grpc_call *call)
{
    char text[GRPC_PATH_BYTES_MAX + 64];

    snprintf(text, sizeof(text), "decree: %s is not implemented yet", call->method->path + 1);
    grpc_fail(call, GRPC_UNIMPLEMENTED, text);
}

void grpc_fail_too_large(struct grpc_call *call, size_t size)
{
    char text[96];

    (void)snprintf(text, sizeof(text), "grpc: received message larger than max (%zu vs. %u)", size,
                   call->server->options.message_bytes_max);
    grpc_refuse(call, GRPC_RESOURCE_EXHAUSTED, text);
}

void grpc_log_refused(const struct grpc_call *call, const char *reason)
{
    if (call->server->port != NULL)
        call->server->log_refused(call->server->port, grpc_call_peer(call), reason);
}

/* ---- replies ---- */

bool grpc_may_send(struct grpc_call *call)
{
    const struct grpc_options *options = &call->server->options;
    uint64_t invalidations = server_invalidations(call->server);

    if (invalidations != call->invalidations && !call->is_over) {
        call->invalidations = invalidations;
        options->on_invalidation(call);
    }
    return !call->is_over;
}

struct byte_buffer *grpc_reply_begin(struct grpc_call *call)
{
    static const uint8_t PREFIX[GRPC_PREFIX_BYTES];

    assert(call->out->size == 0);
    byte_buffer_append(call->out, PREFIX, sizeof(PREFIX));
    return call->out;
}

void grpc_reply_end(struct grpc_call *call)
{
    struct byte_buffer *out = call->out;

    if (out->failed || out->size - GRPC_PREFIX_BYTES > UINT32_MAX) {
        const char *text = "decree: no memory for a reply of this size";

        if (call->has_proposed || call->is_once_only)
            grpc_fail_unknown(call, text);
        else
            grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, text);
        return;
    }
    assert(out->size >= GRPC_PREFIX_BYTES && !call->is_over);
    if (!grpc_may_send(call))
        return;
    grpc_count_sent(call, out->size - GRPC_PREFIX_BYTES);
    grpc_prefix_write(out->data, (uint32_t)(out->size - GRPC_PREFIX_BYTES));
    grpc_call_finish(call, GRPC_OK);
    call->wire->reply(call);
}

void grpc_reply(struct grpc_call *call, const ProtobufCMessage *message)
{
    struct byte_buffer *out = grpc_reply_begin(call);
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *room = byte_buffer_reserve(out, size);

    if (room != NULL)
        byte_buffer_grew(out, protobuf_c_message_pack(message, room));
    grpc_reply_end(call);
}

void grpc_reply_whole(struct grpc_call *call, struct byte_buffer *reply)
{
    assert(call->out->size == 0);
    byte_buffer_release(call->out);
    *call->out = *reply;
    *reply = (struct byte_buffer){0};
    grpc_reply_end(call);
}

bool grpc_may_answer(const struct grpc_call *call)
{
    return call->wire->answer_room(call) == SIZE_MAX;
}

size_t grpc_answer_room(const struct grpc_call *call)
{
    return (size_t)max_u64(call->wire->answer_room(call), GRPC_SMALL_ANSWER_BYTES);
}

bool grpc_waits_for_reader(struct grpc_call *call, void (*again)(struct grpc_call *call))
{
    assert(call->answer == NULL && !call->is_over);
    if (grpc_may_answer(call))
        return false;
    grpc_lift_own_deadline(call);
    call->answer = again;
    call->wire->await_reader(call);
    return true;
}

/* ---- pieces: on the wire they make a message like any other ---- */

bool grpc_takes_pieces(const struct grpc_call *call)
{
    return call->wire->takes_pieces == NULL || call->wire->takes_pieces(call);
}

size_t grpc_unsent_bytes(const struct grpc_call *call)
{
    return call->server->budget != NULL ? client_budget_unsent(call->server->budget) : 0;
}

int grpc_send_piece(struct grpc_call *call, const struct grpc_piece *piece)
{
    int error;

    assert(piece->size > 0 && piece->at + piece->size <= piece->message_bytes);
    assert(call->opened || call->answer != NULL);
    if (!grpc_may_send(call))
        return DECREE_CLOSED;
    if (piece->message_bytes > UINT32_MAX)
        return DECREE_TOO_LARGE;
    if (call->backlog != NULL)
        return DECREE_FULL;
    if (piece->at == 0 && call->server->meter.count != NULL)
        grpc_keep_head(call);
    error = call->wire->piece(call, piece);
    if (error == DECREE_FULL && call->opened)
        call->wants_writable = true;
    if (error == 0 && piece->at == 0)
        grpc_count_sent(call, piece->message_bytes);
    return error;
}

void grpc_reply_pieces_end(struct grpc_call *call)
{
    assert(!call->opened);
    call->answer = NULL;
    grpc_stream_end(call, GRPC_OK, "");
}

/* ---- streams ---- */

bool grpc_is_stream(const struct grpc_call *call)
{
    return call->method->stream != NULL && !call->method->stream->answers_once;
}

bool grpc_is_unopened_stream(const struct grpc_call *call)
{
    return call->method->stream != NULL && !call->opened;
}

/* Passes a stream through admit(), and opens it if that succeeds. The server's request timeout
 * applies only while the stream waits to be admitted. */
bool grpc_stream_admit(struct grpc_call *call)
{
    struct grpc_server *server = call->server;

    assert(!call->opened);
    if (server->has_ended_streams) {
        grpc_refuse(call, GRPC_UNAVAILABLE, STOPPED_TEXT);
        return false;
    }
    if (!server->options.admit(call)) {
        grpc_restore_own_deadline(call);
        return false;
    }
    grpc_lift_own_deadline(call);
    call->opened = true;
    list_append(&server->streams, &call->stream_link);
    memset(call->state, 0, sizeof(call->state));
    if (call->method->stream->open != NULL)
        call->method->stream->open(call);
    return true;
}

void grpc_stream_half_close(struct grpc_call *call)
{
    call->half_closed = true;
    if (call->method->stream->half_close != NULL)
        call->method->stream->half_close(call);
    else if (!call->has_message)
        grpc_refuse(call, GRPC_INTERNAL, "unexpected EOF");
}

void grpc_stream_resume(struct grpc_call *call)
{
    if (!call->is_over)
        call->wire->offer(call);
}

size_t grpc_stream_room(const struct grpc_call *call)
{
    size_t room = call->is_over ? SIZE_MAX : call->wire->stream_room(call);

    return room > GRPC_PREFIX_BYTES ? room - GRPC_PREFIX_BYTES : 0;
}

void grpc_stream_await_room(struct grpc_call *call)
{
    assert(call->opened && !call->is_over);
    call->wants_writable = true;
    call->wire->await_room(call);
}

void grpc_stream_end(struct grpc_call *call, enum grpc_status status, const char *text)
{
    if (call->is_over)
        return;
    if (status == GRPC_OK && call->backlog != NULL) {
        call->ends_after_backlog = true;
        return;
    }
    grpc_call_finish(call, status);
    call->wire->end(call, status, text);
}

void grpc_end_streams(struct grpc_server *server)
{
    struct list_link *next;

    for (struct list_link *link = server->streams.next; link != &server->streams; link = next) {
        struct grpc_call *call = list_owner(link, struct grpc_call, stream_link);

        next = link->next;
        grpc_stream_end(call, GRPC_UNAVAILABLE, STOPPED_TEXT);
    }
    server->has_ended_streams = true;
}

void grpc_each_stream(struct grpc_server *server, void (*visit)(struct grpc_call *call))
{
    struct list_link *next;

    for (struct list_link *link = server->streams.next; link != &server->streams; link = next) {
        struct grpc_call *call = list_owner(link, struct grpc_call, stream_link);

        next = link->next;
        if (!call->is_over && grpc_is_stream(call))
            visit(call);
    }
}

void grpc_each_timed(struct grpc_server *server, void (*visit)(struct grpc_call *call))
{
    for (size_t i = 0; i < DEADLINE_SLOTS; i++) {
        struct list_link waiting;

        list_init(&waiting);
        list_move_all(&waiting, &server->wheel.slots[i]);
        while (!list_alone(&waiting)) {
            struct grpc_call *call = list_owner(waiting.next, struct grpc_call, deadline.link);

            list_remove(&call->deadline.link);
            list_append(&server->wheel.slots[i], &call->deadline.link);
            visit(call);
        }
    }
}

/* ---- detours ---- */

int grpc_set_detour(struct grpc_server *server, grpc_handle *handle,
                    const struct grpc_stream_handler *stream)
{
    server->detours = calloc(server->methods.count + 1, sizeof(*server->detours));
    if (server->detours == NULL)
        return DECREE_NOMEM;
    server->detour_streams[0] = server->detour_streams[1] = *stream;
    server->detour_streams[1].answers_once = true;
    for (size_t i = 0; i < server->methods.count; i++) {
        struct grpc_method *twin = &server->detours[i];

        *twin = server->methods.methods[i];
        if (twin->stream != NULL)
            twin->stream = &server->detour_streams[twin->stream->answers_once];
        else
            twin->handle = handle;
    }
    return 0;
}

void grpc_detour(struct grpc_call *call)
{
    assert(call->counted && !call->opened);
    call->method = &call->server->detours[call->method_index];
}

void grpc_end_detour(struct grpc_call *call)
{
    assert(!call->opened || !call->has_message);
    call->method = &call->server->methods.methods[call->method_index];
    if (call->opened)
        list_remove(&call->stream_link);
    else
        grpc_restore_own_deadline(call);
    call->opened = false;
    call->was_detoured = true;
    grpc_offer_again(call);
}

void grpc_each_undiverted(struct grpc_server *server, void (*visit)(struct grpc_call *call))
{
    struct list_link *next;

    for (struct list_link *link = server->streams.next; link != &server->streams; link = next) {
        struct grpc_call *call = list_owner(link, struct grpc_call, stream_link);

        next = link->next;
        if (!call->is_over && call->method == &server->methods.methods[call->method_index])
            visit(call);
    }
}

/* ---- the server ---- */

void grpc_set_budget(struct grpc_server *server, struct client_budget *budget)
{
    server->budget = budget;
}

struct client_budget *grpc_budget(const struct grpc_call *call)
{
    return call->server->budget;
}

uint32_t grpc_reached_limit(const struct grpc_server *server)
{
    return server->port != NULL ? server->reached_limit(server->port) : 0;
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

int grpc_server_new(struct grpc_server **ret_server, struct tasks *tasks,
                    const struct grpc_options *options)
{
    struct grpc_server *server = calloc(1, sizeof(*server));
    int error;

    if (server == NULL)
        return DECREE_NOMEM;
    server->options = *options;
    if (server->options.message_bytes_max == 0)
        server->options.message_bytes_max = MESSAGE_BYTES_MAX;
    if (server->options.request_timeout_ms == 0)
        server->options.request_timeout_ms = REQUEST_TIMEOUT_MS;
    if (server->options.stream_unsent_bytes_max == 0)
        server->options.stream_unsent_bytes_max = STREAM_UNSENT_BYTES_MAX;
    server->tasks = tasks;
    task_init(&server->tick, grpc_deadlines_check, NULL);
    arena_init(&server->arena, DECODED_BYTES_MAX);
    list_init(&server->streams);
    list_init(&server->locals);
    deadline_wheel_init(&server->wheel, tasks_now_ms(tasks));
    error = grpc_methods_init(&server->methods, options->services, options->routes);
    if (error == 0)
        error = grpc_counters_init(&server->counters, &server->methods);
    if (error != 0) {
        grpc_server_free(server);
        return error;
    }
    *ret_server = server;
    return 0;
}

void grpc_server_free(struct grpc_server *server)
{
    if (server == NULL)
        return;
    assert(server->wheel.count == 0 && list_alone(&server->locals));
    task_cancel(&server->tick);
    grpc_spare_tokens_free(server);
    grpc_counters_release(&server->counters);
    free(server->detours);
    grpc_methods_release(&server->methods);
    arena_release(&server->arena);
    free(server);
}
