/* SPDX-License-Identifier: MIT */
/* client_inside.h -- the client's struct, and its functions for calling any method. The client's
 * own files use them, and so do features that have a stream. */
#ifndef DECREE_CLIENT_CLIENT_INSIDE_H
#define DECREE_CLIENT_CLIENT_INSIDE_H

#include <stdatomic.h>

#include <uv.h>

#include "client.h"
#include "client_login.h"
#include "grpc_client.h"

/* A session or a watch pauses this long after each round through all servers. */
#define ROUND_PAUSE_MS 200u

struct client_stream {
    struct grpc_client_call call;
    struct client *client;
    bool (*take)(void *context, const uint8_t *message, size_t size);
    const ProtobufCMessage *(*ask)(void *context);
    bool (*waits_on)(void *context);
    void *context;
    bool (*wake)(struct client_stream *stream); /* see client.wakeup */
    bool stirred; /* A message has arrived, or the stream has ended. */
    bool is_open, is_kept, has_delivered;
};

struct client {
    uv_loop_t loop;
    uv_timer_t timer, keepalive;
    /* Another thread signals this handle to make client_talk() call its ask() at once.
     * wakeup.data points to the open stream, or is NULL. */
    uv_async_t wakeup;
    atomic_uint progress_wanted;
    uint64_t await_ms;
    FILE *trace;
    bool asks_reserve;
    struct endpoints endpoints;
    size_t at;    /* the index of the present endpoint */
    size_t about; /* the index of the endpoint that `text` is about */
    bool reached; /* The last attempt has reached its server. */
    uint64_t timeout_ms, dial_timeout_ms, keepalive_ms, keepalive_timeout_ms;
    uint64_t request_bytes_max, answer_bytes_max;
    bool time_is_up;
    bool call_is_done;
    struct grpc_client *connection; /* NULL: none */
    bool connection_is_ready;
    struct client_stream kept; /* see client_stream_kept() */
    char text[REPLY_TEXT_BYTES], hint[REPLY_TEXT_BYTES];
    /* was_answered says that a server has answered the last call. request_bytes is the size of that
     * call's request. */
    bool was_answered;
    size_t request_bytes;
    bool may_have_written;       /* see client_may_have_written() */
    struct tls_context *own_tls; /* may be NULL */
    const char *path; /* This is the method of the last call, or of its login if that has failed. */
    bool has_connected;
    /* These endpoints have refused the client's certificate since it was last connected. */
    bool refuses_certificate[ENDPOINTS_MAX];
    bool handshake_failed;          /* The TLS handshake of the last connection has failed. */
    struct client_login *login;     /* NULL: there is no user */
    char token[CLIENT_TOKEN_BYTES]; /* This client's calls carry this token. It may be empty. */
    bool needs_no_token;            /* the last login found authentication off */
};

/*
 * Makes a unary call. After GRPC_OK, the caller owns the response. After any other code,
 * client_error_text() says more.
 */
enum grpc_status client_call(struct client *client, const struct client_method *method,
                             const ProtobufCMessage *request, ProtobufCMessage **ret_response);

/* Makes a call whose answer is a stream, at one endpoint. `take` borrows each message as it
 * comes. If it returns false, the call ends with GRPC_CANCELLED. timeout_ms limits the wait for
 * each message. For the first message, that includes the time to connect, log in and retry. */
enum grpc_status client_stream(struct client *client, const char *path,
                               const ProtobufCMessage *request, uint64_t timeout_ms,
                               bool (*take)(void *context, const uint8_t *message, size_t size),
                               void *context);

/* Works like client_stream(), but returns after one answer, and keeps the stream open for the next
 * request. So a balancer cannot pass that request to another member, which might be frozen. All such
 * calls of one client must have the same `path` and `take`. */
enum grpc_status client_stream_kept(
    struct client *client, const char *path, const ProtobufCMessage *request, uint64_t timeout_ms,
    bool (*take)(void *context, const uint8_t *message, size_t size), void *context);

/* This describes a stream on which the client sends more than one request. */
struct client_talk {
    uint64_t silence_ms; /* After this much silence, the client calls ask(). */
    bool (*take)(void *context, const uint8_t *message, size_t size); /* as for client_stream() */
    /* This returns the next request to send, which is borrowed, or NULL to end the stream. */
    const ProtobufCMessage *(*ask)(void *context);
    /* A stream that takes no further request has this instead. It returns false to end the stream. */
    bool (*waits_on)(void *context);
};

/* Opens a stream with a request. If talk->ask is set, the client keeps its side open for more
 * requests. The stream requires a leader: the server ends it if it knows of none. */
enum grpc_status client_talk(struct client *client, const char *path,
                             const ProtobufCMessage *request, const struct client_talk *talk,
                             void *context);

void client_set_error(struct client *client, const char *text);

/* ---- the steps of a call ---- */

/* Returns false, with the reason in ret_text, if the message is larger than the options allow. */
bool client_accepts_size(const struct client *client, size_t size,
                         char ret_text[static REPLY_TEXT_BYTES]);

/*
 * Encodes the request behind gRPC's 5-byte header. The caller frees the result, which is NULL when
 * out of memory.
 */
uint8_t *client_frame(const ProtobufCMessage *request, size_t *ret_size);

/* Returns the milliseconds that are left of a timeout, but at least 1. */
uint64_t client_left_ms(uint64_t start_ns, uint64_t timeout_ms);

/* Runs the loop until *flag is set, the connection has closed, or the time is up. */
void client_wait_for(struct client *client, const bool *flag, uint64_t timeout_ms);

/* Waits for the first connection to a server; see client_options.await_ms. */
void client_await_server(struct client *client);

/* Connects to the present endpoint, logs in if needed, and gives the call its token. Returns false if the
 * call cannot begin; call->reply then has the reason. */
bool client_prepare(struct client *client, struct grpc_client_call *call, uint64_t timeout_ms);

/* The tries of one call at one address. The counts begin at 0. */
struct client_tries {
    uint64_t start_ns, timeout_ms;
    bool is_repeatable;
    unsigned logins, repeats;
};

/* Returns true if a call that has ended should be made again at the same address, and then releases
 * its reply. */
bool client_tries_again(struct client *client, struct grpc_client_call *call,
                        struct client_tries *tries);

/* Gets the token of the login that the client shares with others. Returns false if the client has to log in. */
bool client_find_token(struct client *client);

/* Keeps the token of a login's reply. Returns false, with the reason in `failure`, if the login has failed. */
bool client_take_login(struct client *client, const struct reply *reply, struct reply *failure);

/* Forgets the token. The next call logs in again, unless a client that shares this login has got a
 * newer token meanwhile. */
void client_drop_token(struct client *client);

/* Returns true if the call should be repeated after a new login, and then drops the token. That
 * is so if a login may cure the error, and the call has not used up its repeats. *repeats counts
 * them, and starts at 0 for each call. */
bool client_should_log_in_again(struct client *client, const char *error_text, unsigned *repeats);

#endif
