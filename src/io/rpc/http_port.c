/* SPDX-License-Identifier: MIT */
/* http_port.c -- see http_port.h. */
#include "http_port.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "fork_guard.h"
#include "port_reserve.h"
#include "socket_progress.h"

#define LISTEN_BACKLOG 4096
#define TIMER_MS 1000u
#define KEEPALIVE_SECONDS 30u
#define SNIFFED_BYTES 4u
/* One turn of the loop accepts at most this many connections, and hands at most this many to the
 * HTTP servers. That keeps ten thousand new clients from stalling the existing ones. */
#define ACCEPTS_PER_TURN 128u
#define GREETINGS_PER_TURN 128u

static const char PREFACE[SNIFFED_BYTES + 1] = "PRI ";

struct newcomer {
    /* This must be first, because the server that takes over the channel calls free() on its
     * address. */
    struct channel channel;
    struct http_port *port;
    struct list_link link;
    uint64_t accepted_ms;
    /* The number of bytes received so far. Unless `waiting` is set, those bytes are not stored,
     * because they equal the beginning of HTTP/2's preface. */
    size_t size;
    /* If not NULL, this holds the `size` received bytes until a later turn hands the connection
     * on. */
    uint8_t *waiting;
    bool is_http2; /* valid while `waiting` is set */
};

static struct newcomer *newcomer_of(void *handle)
{
    struct newcomer *newcomer = (struct newcomer *)handle;

    assert(newcomer->port != NULL);
    return newcomer;
}

static void newcomer_remove(struct newcomer *newcomer)
{
    assert(newcomer->port->newcomer_count > 0);
    list_remove(&newcomer->link);
    newcomer->port->newcomer_count--;
}

static void newcomer_on_closed(uv_handle_t *handle)
{
    struct newcomer *newcomer = newcomer_of(handle);
    struct http_port *port = newcomer->port;

    free(newcomer->waiting);
    free(newcomer);
    loop_part_let_go(&port->part);
}

static void newcomer_close(struct newcomer *newcomer)
{
    newcomer_remove(newcomer);
    channel_close(&newcomer->channel, newcomer_on_closed);
}

static void http_port_log(struct http_port *port, const char *event,
                          const struct channel_peer *peer, const char *reason)
{
    struct refusal refusal = {.event = event, .address = peer->address, .reason = reason};

    refusal_log_write(&port->refusals, port->logger, uv_now(port->loop), &refusal);
}

void http_port_log_dropped(struct http_port *port, const struct channel_peer *peer,
                           const char *reason)
{
    http_port_log(port, "client_dropped", peer, reason);
}

void http_port_log_refused(struct http_port *port, const struct channel_peer *peer,
                           const char *reason)
{
    http_port_log(port, "request_refused", peer, reason);
}

static void newcomer_refuse(struct newcomer *newcomer, const char *event, const char *reason)
{
    struct channel_peer peer;

    newcomer->port->broken++;
    channel_peer(&newcomer->channel, &peer);
    http_port_log(newcomer->port, event, &peer, reason);
    newcomer_close(newcomer);
}

uint32_t http_port_connections(const struct http_port *port)
{
    return port->sink.connections(port->sink.context) + port->newcomer_count;
}

/* Counts a connection for which the port has no room, and logs that at a limited rate. */
static void note_refused(struct http_port *port)
{
    port->refused++;
    if (uv_now(port->loop) < port->full_line_due_ms)
        return;
    port->full_line_due_ms = uv_now(port->loop) + REFUSAL_LOG_INTERVAL_MS / 2;
    log_warn(port->logger, "client_refused",
             "connections=%u refused=%" PRIu64 " reason=\"the port has too many connections\" "
             "hint=\"look for a client that leaks connections with `ss -tn`, or raise the limit of "
             "descriptors (ulimit -n, LimitNOFILE)\"",
             http_port_connections(port), port->refused);
}

/* ---- the first bytes ---- */

static void newcomer_on_allocate(uv_handle_t *handle, size_t, uv_buf_t *ret_buffer)
{
    struct newcomer *newcomer = newcomer_of(handle);
    struct http_port *port = newcomer->port;

    *ret_buffer = uv_buf_init((char *)port->read_bytes + newcomer->size,
                              (unsigned)(sizeof(port->read_bytes) - newcomer->size));
}

/* Hands the connection to the sink, with its first `size` bytes, which must be in the port's
 * shared read buffer. The bytes of earlier reads did not need to be saved, because they can only
 * be the beginning of HTTP/2's preface. */
static void newcomer_hand_on(struct newcomer *newcomer, size_t size, bool is_http2)
{
    struct http_port *port = newcomer->port;

    newcomer_remove(newcomer);
    channel_read_stop(&newcomer->channel);
    port->sink.take(port->sink.context, &newcomer->channel, is_http2, port->read_bytes, size);
    loop_part_let_go(&port->part);
}

/* Keeps a new connection's first bytes until a later turn has time to hand it on. */
static void newcomer_wait(struct newcomer *newcomer, size_t size, bool is_http2)
{
    struct http_port *port = newcomer->port;

    newcomer->waiting = malloc(size);
    if (newcomer->waiting == NULL) {
        newcomer_close(newcomer);
        return;
    }
    memcpy(newcomer->waiting, port->read_bytes, size);
    newcomer->size = size;
    newcomer->is_http2 = is_http2;
    channel_read_stop(&newcomer->channel);
    list_remove(&newcomer->link);
    list_append(&port->waiting, &newcomer->link);
    loop_part_stay_awake(&port->part, true);
}

static void greet(struct newcomer *newcomer, size_t size, bool is_http2)
{
    struct http_port *port = newcomer->port;

    if (port->sink.connections(port->sink.context) >= port->connections_max &&
        !(is_http2 && port_reserve_is_asked(port->read_bytes, size))) {
        note_refused(port);
        newcomer_close(newcomer);
        return;
    }
    if (port->greetings_left == 0) {
        newcomer_wait(newcomer, size, is_http2);
        return;
    }
    port->greetings_left--;
    newcomer_hand_on(newcomer, size, is_http2);
}

static void greet_waiting(struct http_port *port)
{
    while (port->greetings_left > 0 && !list_alone(&port->waiting)) {
        struct newcomer *newcomer = list_owner(port->waiting.next, struct newcomer, link);
        uint8_t *bytes = newcomer->waiting;

        memcpy(port->read_bytes, bytes, newcomer->size);
        newcomer->waiting = NULL;
        free(bytes);
        greet(newcomer, newcomer->size, newcomer->is_http2);
    }
}

static void newcomer_on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *)
{
    struct newcomer *newcomer = newcomer_of(stream);
    struct http_port *port = newcomer->port;
    size_t size = newcomer->size + (count > 0 ? (size_t)count : 0);
    size_t sniffed = size < SNIFFED_BYTES ? size : SNIFFED_BYTES;

    if (count == 0)
        return;
    if (count < 0) {
        newcomer_close(newcomer);
        return;
    }
    memcpy(port->read_bytes, PREFACE, newcomer->size);
    if (channel_begins_tls(port->read_bytes[0]))
        newcomer_refuse(
            newcomer, "tls_refused",
            "the other side began a TLS handshake, but this port has no TLS; it must use http://, or this port needs a certificate");
    else if (channel_begins_proxy(port->read_bytes, size))
        newcomer_refuse(newcomer, "client_dropped", CHANNEL_PROXY_REASON);
    else if (memcmp(port->read_bytes, PREFACE, sniffed) != 0)
        greet(newcomer, size, false);
    else if (sniffed == SNIFFED_BYTES)
        greet(newcomer, size, true);
    else
        newcomer->size = size;
}

/* ---- accepting ---- */

/* Makes room for the newest connection, which is already included in the port's count. If the port
 * has used up its reserve too, this closes the oldest connection whose protocol is not known yet.
 * Returns false if no room could be made. */
static bool http_port_make_room(struct http_port *port, const struct newcomer *newest)
{
    struct newcomer *oldest = list_owner(port->newcomers.next, struct newcomer, link);
    uint64_t reserve = min_u64(port->connections_max / 8, PORT_RESERVE_CONNECTIONS_MAX);

    if (http_port_connections(port) <= port->connections_max + reserve)
        return true;
    note_refused(port);
    if (oldest == newest)
        return false;
    newcomer_close(oldest);
    return true;
}

/* Accepts the next connection. If the port has no room for it, the connection is closed at once. */
static int http_port_accept(struct http_port *port)
{
    struct newcomer *newcomer = calloc(1, sizeof(*newcomer));
    struct tls_policy tls;

    if (newcomer == NULL)
        return DECREE_NOMEM;
    newcomer->port = port;
    newcomer->accepted_ms = uv_now(port->loop);
    list_init(&newcomer->link);
    if (channel_init(&newcomer->channel, port->loop) != 0) {
        free(newcomer);
        return DECREE_NOMEM;
    }
    list_append(&port->newcomers, &newcomer->link);
    port->newcomer_count++;
    loop_part_hold(&port->part);
    if (listener_accept(&port->listener, &newcomer->channel.tcp, &tls) != 0 ||
        !http_port_make_room(port, newcomer) ||
        channel_accept(&newcomer->channel, &tls, port->sink.takes_http2) != 0 ||
        channel_read_start(&newcomer->channel, newcomer_on_allocate, newcomer_on_read) != 0) {
        newcomer_close(newcomer);
        return DECREE_FULL;
    }
    fork_guard_add_socket(&newcomer->channel.tcp);
    uv_tcp_nodelay(&newcomer->channel.tcp, 1);
    socket_keep_alive(&newcomer->channel.tcp, KEEPALIVE_SECONDS);
    return 0;
}

/* Accepts the connections that wait. If memory is lacking, the timer tries again. */
static void http_port_accept_waiting(struct http_port *port)
{
    while (listener_has_waiting(&port->listener))
        if (http_port_accept(port) == DECREE_NOMEM)
            return;
}

static void http_port_on_connection(void *context, int status)
{
    struct http_port *port = context;

    if (status != 0) {
        log_warn(port->logger, "accept_failed", "reason=\"%s\"", uv_strerror(status));
        return;
    }
    port->accepted++;
    if (port->accepts_left == 0) {
        loop_part_stay_awake(&port->part, true);
        return;
    }
    port->accepts_left--;
    http_port_accept_waiting(port);
}

/* Resets the counts of connections that one turn of the loop may accept and hand on. Then it serves
 * the connections that had to wait for this turn. */
static void http_port_on_turn(void *context)
{
    struct http_port *port = context;

    port->accepts_left = ACCEPTS_PER_TURN;
    port->greetings_left = GREETINGS_PER_TURN;
    if (!loop_part_is_awake(&port->part))
        return;
    loop_part_stay_awake(&port->part, false);
    http_port_accept_waiting(port);
    greet_waiting(port);
    if (!list_alone(&port->waiting))
        loop_part_stay_awake(&port->part, true);
}

static void http_port_on_timer(void *context)
{
    struct http_port *port = context;
    uint64_t now_ms = uv_now(port->loop);

    http_port_accept_waiting(port);
    while (!list_alone(&port->newcomers)) {
        struct newcomer *oldest = list_owner(port->newcomers.next, struct newcomer, link);

        if (now_ms - oldest->accepted_ms < port->greeting_ms)
            return;
        newcomer_close(oldest);
    }
}

int http_port_listen(struct http_port *port, const char *host, uint16_t number,
                     const struct tls_policy *tls, uint16_t *ret_number)
{
    assert(!port->part.is_closing);
    if (!loop_part_has_timer(&port->part))
        loop_part_set_timer(&port->part, TIMER_MS, TIMER_MS);
    return listener_add(&port->listener, host, number, tls, ret_number);
}

/* ---- opening and closing ---- */

bool http_grace_is_over(const struct http_grace *grace, struct http_delivery *delivery,
                        const struct channel *channel, bool has_unsent)
{
    uint64_t now_ms = uv_now(channel->tcp.loop), age_ms = now_ms - grace->began_ms;
    uint64_t acked_bytes = socket_acked(&channel->tcp);

    if (acked_bytes != delivery->acked_bytes && (has_unsent || socket_waiting(&channel->tcp) > 0))
        delivery->moved_ms = now_ms;
    delivery->acked_bytes = acked_bytes;
    return age_ms >= grace->ms && (now_ms - delivery->moved_ms >= grace->ms ||
                                   age_ms >= (uint64_t)HTTP_PORT_GRACES_MAX * grace->ms);
}

void http_port_init(struct http_port *port, uv_loop_t *loop, const struct http_port_sink *sink,
                    const struct logger *logger, uint32_t connections_max, uint32_t greeting_ms)
{
    static const struct loop_part_calls calls = {.turn = http_port_on_turn,
                                                 .timer = http_port_on_timer};

    assert(sink->take != NULL);
    port->loop = loop;
    port->sink = *sink;
    port->logger = logger;
    port->connections_max = connections_max;
    port->greeting_ms = greeting_ms;
    port->accepts_left = ACCEPTS_PER_TURN;
    port->greetings_left = GREETINGS_PER_TURN;
    list_init(&port->waiting);
    list_init(&port->newcomers);
    loop_part_start(&port->part, loop, &calls, port);
    listener_init(&port->listener, &port->part, LISTEN_BACKLOG, http_port_on_connection);
}

void http_port_close(struct http_port *port, void (*closed)(void *context), void *context)
{
    listener_close(&port->listener);
    while (!list_alone(&port->newcomers))
        newcomer_close(list_owner(port->newcomers.next, struct newcomer, link));
    while (!list_alone(&port->waiting))
        newcomer_close(list_owner(port->waiting.next, struct newcomer, link));
    loop_part_close(&port->part, closed, context);
}

uint32_t http_port_newcomers(const struct http_port *port)
{
    return port->newcomer_count;
}
