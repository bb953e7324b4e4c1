/* SPDX-License-Identifier: MIT */
/* grpc_local.h -- makes gRPC calls from inside the process. The JSON gateway, the health checks
 * and the simulator use this, so each method needs only one implementation. A local call passes
 * admit() and has deadlines, like the call of any client.
 *
 * Callbacks come later, from a turn of the server's tasks, and never from inside a handler or a
 * completion.
 */
#ifndef DECREE_CALLS_GRPC_LOCAL_H
#define DECREE_CALLS_GRPC_LOCAL_H

#include "grpc.h"

struct grpc_local;

/* Receives the end of a call. If status is OK, `message` is the answer, borrowed for the call.
 * Otherwise `text` has the reason. */
typedef void grpc_local_done(void *context, enum grpc_status status, const char *text,
                             const uint8_t *message, size_t size);

/* Takes a piece of an answer; the piece is borrowed for the call. If this returns FULL, the same
 * piece is offered again once the caller reports room: with grpc_local_writable() for a stream,
 * and with grpc_local_piece_writable() for a unary call. Other errors end the call. If an answer
 * came in pieces, done() gets an empty message. */
typedef int grpc_local_piece(void *context, struct grpc_call *call, const struct grpc_piece *piece);
void grpc_local_piece_writable(struct grpc_call *call);

struct grpc_local_request {
    const char *path;    /* "/etcdserverpb.KV/Put"; borrowed for the call */
    const void *message; /* also borrowed for the call */
    size_t size;
    const char *token; /* the login token, which is copied; NULL: none */
    /* The client, which is copied without its common name. It may be NULL. */
    const struct channel_peer *peer;
    uint64_t timeout_ms; /* the client's deadline; 0: it has none */
    bool requires_leader, is_forwarded, is_own;
    bool stays_open;       /* The stream begins without a message; see grpc_local_send(). */
    grpc_local_done *done; /* receives the result of a unary call */
    void *context;         /* is passed to done(), or to the callbacks in grpc_local_events */
    /* If this is not NULL, the answer's message is put into this buffer before done() is called,
     * and the caller may keep it. */
    struct byte_buffer *answer;
    /* If this is not NULL, it has room for GRPC_HINT_BYTES, and gets any advice on an error
     * (grpc_meter.h) before done() is called. */
    char *hint;
    grpc_local_piece *piece; /* takes large answers in pieces; NULL if all must come whole */
};

/* Calls a method that has no stream handler. done is called once, at the latest when the server stops;
 * *ret_local is valid until then. Errors, and done is not called: NOMEM. */
[[nodiscard]] int grpc_local_begin(struct grpc_local **ret_local, struct grpc_server *server,
                                   const struct grpc_local_request *request);

/* Works like grpc_local_begin(), for a caller that never cancels. */
[[nodiscard]] int grpc_local_call(struct grpc_server *server,
                                  const struct grpc_local_request *request);

/* The callbacks of a local stream. They may send, but must not cancel their stream. */
struct grpc_local_events {
    /* Takes a message of the stream. Returns 0, or FULL if it has not taken it. The message then
     * comes again after grpc_local_writable(). */
    int (*message)(void *context, const uint8_t *message, size_t size);
    /* The stream is over. This is the last event. */
    void (*ended)(void *context, enum grpc_status status, const char *text);
};

/* Calls a method that has a stream handler. That includes the unary methods Lock and Campaign.
 * Unless request->stays_open is set, the stream sends the request's message and is then
 * half-closed. `events` is borrowed until the stream ends. Errors: NOMEM; INVALID: no stream has
 * this path. */
[[nodiscard]] int grpc_local_stream(struct grpc_local **ret_local, struct grpc_server *server,
                                    const struct grpc_local_request *request,
                                    const struct grpc_local_events *events);

/* Sends the next message of a stream that stays open. It is copied, and waits until the handler
 * takes it. Errors: NOMEM, TOO_LARGE. */
[[nodiscard]] int grpc_local_send(struct grpc_local *local, const void *message, size_t size);
void grpc_local_half_close(struct grpc_local *local);

void grpc_local_writable(struct grpc_local *local);

/* Cancels the call, so that no further callback comes. It must not be called after done() or
 * ended(). */
void grpc_local_cancel(struct grpc_local *local);

/* Ends all local calls with UNAVAILABLE, and reports that before it returns. Unread messages are lost. */
void grpc_locals_end_all(struct grpc_server *server);

#endif
