/* SPDX-License-Identifier: MIT */
/* grpc_wire.h -- the interface between the calls of grpc.h and the wires that carry them,
 * grpc_port.c and grpc_local.c. No handler includes it. */
#ifndef DECREE_CALLS_GRPC_WIRE_H
#define DECREE_CALLS_GRPC_WIRE_H

#include "arena.h"
#include "client_budget.h"
#include "grpc.h"
#include "grpc_counters.h"
#include "grpc_meter.h"
#include "grpc_methods.h"
#include "grpc_parse.h"

#define GRPC_ERROR_TEXT_BYTES_MAX 1024u /* The longest text of an error, after escaping. */

/* The functions of a wire, which carries calls over HTTP/2 or inside the process. They may be called:
 *
 *     let_go(), peer()         at any time
 *     keep(), answer_room()    until grpc_call_close()
 *     all others               until call->is_over is set
 */
struct grpc_wire {
    void (*let_go)(struct grpc_call *call); /* undoes keep(); may free the call */
    const struct channel_peer *(*peer)(const struct grpc_call *call);
    void (*keep)(struct grpc_call *call);
    size_t (*answer_room)(const struct grpc_call *call);
    /* Calls call->answer() when answer_room() is SIZE_MAX again. It is NULL if that always holds. */
    void (*await_reader)(struct grpc_call *call);
    /* Sends call->out, which has one message with its prefix, and the status OK. */
    void (*reply)(struct grpc_call *call);
    /* Sends the status, after the messages of a stream. */
    void (*end)(struct grpc_call *call, enum grpc_status status, const char *text);
    /* Gives the call another turn, in which it is admitted, handled or answered. */
    void (*offer)(struct grpc_call *call);
    /* See grpc_stream_room(). Here the room includes the message's prefix. */
    size_t (*stream_room)(const struct grpc_call *call);
    void (*await_room)(struct grpc_call *call);
    /* Reserves room for `size` bytes in a stream's output. The wire's more() then sends them.
     * Errors: FULL, NOMEM. */
    int (*reserve)(struct grpc_call *call, size_t size, uint8_t **ret_dest);
    void (*more)(struct grpc_call *call, size_t size);
    /* Sends the message in `buffer`, which includes its prefix, by taking ownership of the buffer.
     * Returns false if the wire cannot do that. May be NULL. */
    bool (*take)(struct grpc_call *call, struct byte_buffer *buffer);
    /* Returns true if the call's answer may be sent in pieces. If this is NULL, it always may. */
    bool (*takes_pieces)(const struct grpc_call *call);
    int (*piece)(struct grpc_call *call, const struct grpc_piece *piece);
};

struct grpc_counters {
    struct grpc_method_counters *methods; /* indexed like the table of methods */
    size_t count;
    struct grpc_version_counters versions[GRPC_VERSIONS_MAX];
    uint32_t version_count;
    uint64_t bytes_received, bytes_sent;
};

struct grpc_server {
    struct grpc_options options;
    struct grpc_methods methods;
    /* The methods that diverted calls use: a copy of each method, with the handlers of
     * grpc_set_detour(). It is NULL until that function is called. */
    struct grpc_method *detours;
    struct grpc_stream_handler detour_streams[2]; /* indexed by answers_once */
    struct grpc_counters counters;
    struct grpc_meter meter; /* all zero without grpc_set_meter() */
    struct tasks *tasks;
    /* This task checks for expired deadlines. It is queued while `wheel` has any. */
    struct task tick;
    struct deadline_wheel wheel;
    struct list_link streams; /* the open streams, until their handler's gone() is called */
    bool has_ended_streams;
    struct list_link locals; /* local calls whose ends are not reported yet */
    size_t passing_bytes; /* the messages of local streams that their callers have not seen yet */
    /* The last time that a handler accepted a call for which it had returned FULL before. */
    uint64_t moved_ms;
    struct arena arena;
    struct grpc_token *spare_tokens;
    uint32_t spare_token_count;
    /* The network port that serves this server sets these fields. They are NULL without a port. */
    void *port;
    struct client_budget *budget;
    void (*log_refused)(void *port, const struct channel_peer *peer, const char *reason);
    uint32_t (*reached_limit)(void *port);
};

/* Initialises a call in memory that is all zero. The same struct may then be reused for later
 * calls. */
void grpc_call_init(struct grpc_call *call, struct grpc_server *server,
                    const struct grpc_wire *wire, struct byte_buffer *in, struct byte_buffer *out);

static inline void grpc_call_begin(struct grpc_call *call)
{
    assert(list_alone(&call->deadline.link) && list_alone(&call->stream_link) && !call->counted);
    call->method = NULL;
    call->answer = NULL;
    call->is_over = call->has_timeout = call->is_taken = call->was_full = false;
    call->has_proposed = call->was_detoured = call->wants_pings = false;
    call->is_once_only = call->requires_leader = call->has_admission = call->is_own = false;
    call->is_forwarded = call->is_of_prober = false;
    call->is_of_decree = call->bad_version = call->opened = call->has_message = call->half_closed =
        call->wants_writable = false;
    call->waits = call->version = 0;
    call->path[0] = '\0';
    if (call->server->options.invalidations != NULL)
        call->invalidations = *call->server->options.invalidations;
}

/* Counts the call in the metrics as ended with this status, and cancels its deadline. */
void grpc_call_finish(struct grpc_call *call, enum grpc_status status);

/* The wire calls this when it is done with the call, answered or not. The call lives on while a
 * handler keeps it. */
void grpc_call_close(struct grpc_call *call);

/* Asks the server's meter for advice on an error. Returns false if there is none. */
bool grpc_hint(const struct grpc_call *call, const char *text, char ret_hint[GRPC_HINT_BYTES]);

void grpc_fail_not_implemented(struct grpc_call *call);
void grpc_fail_too_large(struct grpc_call *call, size_t size);

void grpc_deadline_arm_own(struct grpc_call *call);
/* Starts the deadline that the client has named. Call this right after grpc_count_started(). */
void grpc_deadline_arm_for_client(struct grpc_call *call);

/* Gives a message to the handler of an admitted call. Returns 0 or FULL. */
[[nodiscard]] int grpc_handle_message(struct grpc_call *call, const uint8_t *message, size_t size);

/* Passes a stream through admit(). Returns true if it has opened. */
bool grpc_stream_admit(struct grpc_call *call);
void grpc_stream_half_close(struct grpc_call *call);

/* Call this before sending a message; it returns false if the call is over. If the answer may
 * have become invalid since the call began, it first lets grpc_options.on_invalidation() decide whether to
 * fail the call. */
bool grpc_may_send(struct grpc_call *call);

/* ---- grpc_memory.c ---- */

/* Gives a message to the handler of an open stream. Returns 0 or FULL. */
[[nodiscard]] int grpc_stream_take(struct grpc_call *call, const uint8_t *message, size_t size);

/* Continues a stream that has waited for room. */
void grpc_stream_writable(struct grpc_call *call);

/* Moves a unary answer from call->out to call->backlog if the budget has no room for it. The wire then
 * sends it in pieces. */
void grpc_spool_answer(struct grpc_call *call);

/* ---- grpc_token.c ---- */

void grpc_token_set(struct grpc_call *call, const uint8_t *value, size_t size);
void grpc_token_forget(struct grpc_call *call);
void grpc_spare_tokens_free(struct grpc_server *server);

/* ---- grpc_counters.c ---- */

/* Makes the counters for all methods. Errors: NOMEM. */
[[nodiscard]] int grpc_counters_init(struct grpc_counters *counters,
                                     const struct grpc_methods *methods);
void grpc_counters_release(struct grpc_counters *counters);

/* Copies the first bytes of the request, for grpc_request_head(). This is needed before an
 * answer is sent in pieces, because the wire frees the request at the first piece. */
void grpc_keep_head(struct grpc_call *call);

uint8_t grpc_count_version(struct grpc_counters *counters, const uint8_t *version, size_t size);
void grpc_count_started(struct grpc_call *call);
void grpc_count_received(struct grpc_call *call, size_t size);
void grpc_count_sent(struct grpc_call *call, size_t size);
void grpc_count_handled(struct grpc_call *call, enum grpc_status status);

#endif
