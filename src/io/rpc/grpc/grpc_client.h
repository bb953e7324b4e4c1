/* SPDX-License-Identifier: MIT */
/* grpc_client.h -- one HTTP/2 connection to a server, for gRPC calls: with TLS if the endpoint has a
 * context, otherwise in clear text and with prior knowledge.
 *
 *     grpc_client_open() --> sink.ready --> grpc_client_start() ... call.done
 *                      \--> sink.closed    (always the last; the client has then freed itself)
 *
 * The client is ready once the server has sent its SETTINGS. A stopped server process sends none, although
 * its kernel still accepts connections. So such a server never gets a request, and the request can safely
 * go to another server.
 *
 * Many calls may be under way at once. Their frames are written together, once in a turn of the loop.
 *
 * A call is a stream if its callback message() is set:
 *
 *     grpc_client_start() --> grpc_client_send() x N --> grpc_client_half_close()
 *                    call.message x N --> call.done
 *
 * All calls and callbacks are on the loop's thread. A callback may call any function of this file,
 * unless the function's comment forbids that.
 */
#ifndef DECREE_RPC_GRPC_CLIENT_H
#define DECREE_RPC_GRPC_CLIENT_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "byte_buffer.h"
#include "endpoints.h"
#include "linked_list.h"
#include "reply.h"

#define GRPC_CLIENT_PIECES_BYTES ((size_t)32 << 10)

struct grpc_client;

struct grpc_client_sink {
    void *context;
    void (*ready)(void *context);
    void (*closed)(void *context, const char *reason); /* `reason` is borrowed for the call */
};

/* One call. The caller owns this memory, and must not touch it between grpc_client_start() and
 * done(). Unused fields must be zero. */
struct grpc_client_call {
    const char *path; /* "/package.Service/Method" */
    /* The request message, with gRPC's 5-byte prefix. For a stream it is the first message, or
     * NULL. */
    const uint8_t *body;
    size_t body_size;
    /* The timeout is only sent to the server, so the caller needs its own timer. 0 means none. */
    uint64_t timeout_ms;
    bool requires_leader; /* a member that knows no leader refuses the call */
    /* The token of a login, which grpc_client_start() copies. It may be NULL or empty. */
    const char *token;
    const char *api_version; /* the value of the header client-api-version, or NULL */
    /* Marks the call as coming from a JSON gateway. etcd then does not take the user name from
     * the connection's client certificate. */
    bool is_of_gateway;
    void (*done)(struct grpc_client_call *call);
    void *context;

    /* These are for a stream. message() gets each message, which is borrowed. writable() may be
     * NULL, and reports that there is room again after grpc_client_send() has returned FULL. */
    void (*message)(struct grpc_client_call *call, const uint8_t *message, size_t size);
    void (*writable)(struct grpc_client_call *call);
    /* If piece() is set, messages of at least GRPC_CLIENT_PIECES_BYTES go to it and not to
     * message(). It gets them piece by piece, as they arrive. */
    void (*piece)(struct grpc_client_call *call, const uint8_t *data, size_t size, bool is_last);

    struct reply reply; /* the outcome; released by the caller */
    /* A retry is safe: the request has never left, or its stream is above the last one that the
     * server's GOAWAY names. */
    bool surely_not_done;

    int32_t stream_id; /* This field and the following ones are private to the client. */
    size_t body_sent;
    struct list_link link;
    /* A stream's outgoing messages. nghttp2 has taken the bytes up to out_sent. */
    struct byte_buffer out;
    size_t out_sent;
    size_t piece_bytes_left; /* the bytes still to come of a message that arrives in pieces */
    bool half_closed, is_idle, wants_room;
    /* nghttp2 has asked for the call's body, so the server may have received some of it. */
    bool has_left;
};

/* Begins to connect. Returns NULL only when out of memory. */
struct grpc_client *grpc_client_open(uv_loop_t *loop, const struct endpoint *endpoint,
                                     const struct grpc_client_sink *sink);

/* Asks for a connection even if the server has too many (port_reserve.h). Call it right after
 * grpc_client_open(). */
void grpc_client_ask_reserve(struct grpc_client *client);

/* Begins to close. Each call that is still open completes with UNAVAILABLE and this reason.
 * sink.closed is called after that. */
void grpc_client_close(struct grpc_client *client, const char *reason);

/* Begins a call. The client must be ready. On a connection that is going away, the call fails,
 * and its done() is called before this function returns. */
void grpc_client_start(struct grpc_client *client, struct grpc_client_call *call);

/* Returns true if the connection has ended because its TLS handshake failed, so the server has seen no
 * request. May be called until sink.closed returns. */
bool grpc_client_handshake_failed(const struct grpc_client *client);

/* Sends a PING. The client must be ready. */
void grpc_client_ping(struct grpc_client *client);

/* Returns true if no byte has arrived since the last ping. */
bool grpc_client_is_silent(const struct grpc_client *client);

/* Returns true if a new call would be refused: the server has sent GOAWAY, or the connection has ended. */
bool grpc_client_is_going_away(const struct grpc_client *client);

/* Returns how many calls the server lets be open at once. The client must be ready. */
uint32_t grpc_client_streams_max(const struct grpc_client *client);

/* Returns the socket, which is borrowed, for socket_progress.h. The client must be ready. */
const uv_tcp_t *grpc_client_socket(const struct grpc_client *client);

/* Writes the frames of all calls now instead of in the next turn, for callers that begin no more
 * calls in this turn. Do not call this from a callback. The client must be ready. */
void grpc_client_flush(struct grpc_client *client);

/* Sends a copy of the message on a stream. Do not call this after grpc_client_half_close() or
 * done(). Errors: NOMEM; FULL: 1 MiB is still unsent, so the message was not taken. That limit
 * does not restrict the size of a single message. */
[[nodiscard]] int grpc_client_send(struct grpc_client *client, struct grpc_client_call *call,
                                   const uint8_t *message, size_t size);

/* Tells the server that a stream will send no more messages. */
void grpc_client_half_close(struct grpc_client *client, struct grpc_client_call *call);

/* Cancels a call. It completes at once with this outcome. */
void grpc_client_cancel(struct grpc_client *client, struct grpc_client_call *call,
                        enum grpc_status code, const char *text);

#endif
