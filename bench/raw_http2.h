/* SPDX-License-Identifier: MIT */
/* raw_http2.h -- the client side of gRPC over HTTP/2 for load programs, as cheap as it can be: what
 * the client costs is taken from the server that is measured on the same machine.
 *
 *     frame    length (3 bytes), kind (1), flags (1), stream (4), payload
 *     message  0 (1 byte), length (4), bytes; in the payloads of a stream's DATA frames
 *
 * The server's header fields are never read, so a stream that ends without a message is one that
 * failed. The client's own fields are indexed, as Go's client does it. Its windows are opened as wide
 * as they go, and what exceeds the server's windows waits. One thread, one epoll; what is sent goes
 * out once a turn. Whatever a server has no reason to send ends the program.
 */
#ifndef DECREE_BENCH_RAW_HTTP2_H
#define DECREE_BENCH_RAW_HTTP2_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct raw_connection;

struct raw_stream {
    struct raw_connection *connection;
    void *owner; /* the program's */
    uint32_t id;
    uint32_t unacked;  /* bytes that came, and are not given back to the window */
    uint32_t messages; /* that came */
    uint8_t *part;     /* of a message that is not whole yet */
    size_t part_size, part_room;
    int64_t sent;     /* bytes, less those that the server has given back to the window */
    uint8_t *waiting; /* bytes for which the server's windows have no room yet */
    size_t waiting_size, waiting_sent, waiting_room;
    bool ends_after_waiting;
    struct raw_stream *next_waiting;
};

struct raw_client {
    int epoll;
    bool has_tls; /* for the connections that are made from then on */
    /* A stream without an owner keeps its first window, as if the program did not read it. Set this
     * before connecting. */
    bool has_unread_streams;
    /* A whole message of the server's; borrowed. */
    void (*message)(struct raw_stream *stream, const uint8_t *message, size_t size);
    /* The server has said all. The stream is gone with the return. */
    void (*ended)(struct raw_stream *stream);
    /* The connection broke; ended() follows for its streams. NULL: the program ends instead. */
    void (*lost)(struct raw_connection *connection);
    struct raw_connection *connections;
};

/* Says what is wrong, and exits with 1. */
_Noreturn void raw_die(const char *what) __attribute__((cold));

uint64_t raw_now_ns(void);

/* HOST a numeric address of IPv4. */
struct sockaddr_in raw_address(const char *host, const char *port);

void raw_client_init(struct raw_client *client);
struct raw_connection *raw_connect(struct raw_client *client, const struct sockaddr_in *address);
/* The same, but returns NULL if no server listens there. */
struct raw_connection *raw_try_connect(struct raw_client *client,
                                       const struct sockaddr_in *address);
/* The connection keeps the pointer path. */
struct raw_stream *raw_stream_open(struct raw_connection *connection, const char *path,
                                   void *owner);
/* last: the client has said all. */
void raw_stream_send(struct raw_stream *stream, const uint8_t *message, size_t size, bool last);
/* Frees the stream without a call of ended(). Not for use within a callback. */
void raw_stream_cancel(struct raw_stream *stream);

/* Writes what there is to write, waits for at most timeout_ms (-1: for ever), reads what has come. */
void raw_client_turn(struct raw_client *client, int timeout_ms);
/* The same, with a wait that ends at this time of raw_now_ns(). */
void raw_client_turn_until(struct raw_client *client, uint64_t until_ns);
/* New input on this descriptor also ends a wait. */
void raw_client_wake_on(struct raw_client *client, int descriptor);

void raw_client_release(struct raw_client *client);

/* ---- messages: the few bytes that a load program needs of Protocol Buffers ---- */

uint8_t *raw_put_number(uint8_t *at, uint32_t field, uint64_t number);
uint8_t *raw_put_bytes(uint8_t *at, uint32_t field, const void *bytes, size_t size);
/* The beginning of a field of bytes, which the caller then writes; and the size of the whole field.
 * Field numbers are below 16. */
uint8_t *raw_put_head(uint8_t *at, uint32_t field, size_t size);
size_t raw_field_bytes(size_t size);

struct raw_field {
    uint32_t number;
    uint64_t value;       /* of a number; the size of bytes */
    const uint8_t *bytes; /* NULL: a number */
};

/* The field at *at, which moves behind it; false at the end. */
bool raw_next_field(const uint8_t **at, const uint8_t *end, struct raw_field *ret_field);
/* The first field of a message with this number; all zeros if there is none. */
struct raw_field raw_find_field(struct raw_field message, uint32_t number);

#endif
