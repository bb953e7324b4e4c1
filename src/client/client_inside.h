/* SPDX-License-Identifier: MIT */
/* client_inside.h -- one call of any service, for the files of the client, and for the stream of a feature. */
#ifndef DECREE_CLIENT_CLIENT_INSIDE_H
#define DECREE_CLIENT_CLIENT_INSIDE_H

#include <stdatomic.h>

#include <uv.h>

#include "client.h"
#include "client_login.h"
#include "grpc_client.h"

struct client {
    uv_loop_t loop;
    uv_timer_t timer, keepalive;
    uv_async_t wakeup; /* makes the open talk ask at once; its data is that stream, or NULL */
    atomic_uint progress_wanted;
    uint64_t await_ms;
    FILE *trace;
    struct endpoints endpoints;
    size_t at;    /* which of the endpoints */
    size_t about; /* ... text says something of */
    bool reached; /* the last attempt found a server there */
    uint64_t timeout_ms, dial_timeout_ms, keepalive_ms, keepalive_timeout_ms;
    uint64_t request_bytes_max, answer_bytes_max;
    bool time_is_up;
    bool call_is_done;
    struct grpc_client *connection; /* NULL: none */
    bool connection_is_ready;
    uint64_t connection_count; /* that were opened */
    char text[REPLY_TEXT_BYTES], hint[REPLY_TEXT_BYTES];
    bool was_answered; /* of the last call, as the next */
    size_t request_bytes;
    struct tls_context *own_tls; /* may be NULL */
    const char *path;            /* of the last call, or of its login if that has failed */
    bool has_connected;
    bool refuses_certificate[ENDPOINTS_MAX]; /* since the last connection */
    bool handshake_failed;                   /* of the last connection */
    struct client_login *login;              /* NULL: there is no user */
    char token[CLIENT_TOKEN_BYTES];          /* of this client's calls; may be empty */
    bool needs_no_token;                     /* the last login found authentication off */
};

/* GRPC_OK, with a response of that descriptor, the caller's; or another code, and
 * client_error_text() says more. */
enum grpc_status client_call(struct client *client, const struct client_method *method,
                             const ProtobufCMessage *request, ProtobufCMessage **ret_response);

/* A call whose answer is a stream: each message is handed on as it comes, borrowed; false from take ends
 * it, with GRPC_CANCELLED. timeout_ms is how long there may be silence. Connecting, logins and repeats
 * count as silence before the first message. One endpoint is asked. */
enum grpc_status client_stream(struct client *client, const char *path,
                               const ProtobufCMessage *request, uint64_t timeout_ms,
                               bool (*take)(void *context, const uint8_t *message, size_t size),
                               void *context);

/* The same for one request on a stream that has two directions. The client closes its side only after the first answer, because
 * etcd's gRPC proxy ends the whole call as soon as it does. */
enum grpc_status client_stream_once(
    struct client *client, const char *path, const ProtobufCMessage *request, uint64_t timeout_ms,
    bool (*take)(void *context, const uint8_t *message, size_t size), void *context);

/* A stream on which the client says more than one thing. */
struct client_talk {
    uint64_t silence_ms;                                              /* after this, ask() */
    bool (*take)(void *context, const uint8_t *message, size_t size); /* as of client_stream() */
    const ProtobufCMessage *(*ask)(void *context); /* what to ask now, borrowed; NULL: give up */
};

/* Opens the stream with a request, and keeps it open if there is an ask(). A member that knows of no leader ends it. */
enum grpc_status client_talk(struct client *client, const char *path,
                             const ProtobufCMessage *request, const struct client_talk *talk,
                             void *context);

/* Leaves the server that was asked last: the next call goes to the next of the list. */
void client_next(struct client *client);

void client_set_error(struct client *client, const char *text);

/* ---- the steps of a call ---- */

/* Returns false, with the reason in ret_text, if the message is larger than the options allow. */
bool client_accepts_size(const struct client *client, size_t size,
                         char ret_text[static REPLY_TEXT_BYTES]);

/* Returns the message after its 5-byte head, for free(); NULL when out of memory. */
uint8_t *client_frame(const ProtobufCMessage *request, size_t *ret_size);

/* Returns the rest of a timeout, and at least 1. */
uint64_t client_left_ms(uint64_t start_ns, uint64_t timeout_ms);

/* Runs the loop until *flag is set, the connection has closed, or the time is up. */
void client_wait_for(struct client *client, const bool *flag, uint64_t timeout_ms);

void client_on_wakeup(uv_async_t *wakeup);

/* See client_options.await_ms. */
void client_await_server(struct client *client);

/* Connects to the present endpoint, logs in if needed, and gives the call its token. Returns false if the
 * call cannot begin; call->reply then has the reason. */
bool client_prepare(struct client *client, struct grpc_client_call *call, uint64_t timeout_ms);

/* Sends a call over the open connection, and waits for its outcome. */
void client_exchange(struct client *client, struct grpc_client_call *call, uint64_t timeout_ms);

/* Takes the shared token, or logs in over the open connection. Returns false, with the reason in failure,
 * if the login fails. */
bool client_find_token(struct client *client, uint64_t timeout_ms, struct reply *failure);

/* The next call logs in, unless another client has a newer token. */
void client_drop_token(struct client *client);

/* Returns true, and drops the token, if a new login may cure the error and the call has repeats left.
 * repeats is the call's counter, which begins at 0. */
bool client_should_log_in_again(struct client *client, const char *error_text, unsigned *repeats);

#endif
