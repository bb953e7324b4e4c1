/* SPDX-License-Identifier: MIT */
/* tcp_wire.c -- the connections of the tcp transport to its peers; a struct peer_wire.
 *
 *     dial --> handshake, with TLS --> hello --> the peer's answer --> ready: frames
 *
 * If another program takes the connection, or nothing answers, the next attempt leaves out the first address of the
 * name. When no address is left, the name is looked up again.
 *
 * Frames that the kernel does not take at once are passed to libuv, and are then called in flight.
 * They must not be dropped or freed until libuv has written them.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dial.h"
#include "socket_progress.h"
#include "tcp.h"
#include "tcp_parts.h"

/* The limit for the frames that are passed to libuv at a time; a single frame may be larger. The
 * other frames stay in the queue, where they can still be dropped. */
#define FLIGHT_BYTES_MAX (256u << 10)

struct tcp_link {
    struct peer_link base;         /* must be first, so that pointers can be cast */
    struct address_list addresses; /* the addresses to try; empty before the lookup */
    uint32_t url_index;            /* the URL that these addresses belong to */
    struct dial *dial;             /* the running attempt to connect, or NULL */
    struct channel channel;
    uv_write_t write;
    /* The bytes that the request `write` is sending, or 0 while it is not in use. */
    size_t writing_bytes;
    struct send_queue flight; /* the frames that libuv is writing */
    char end_reason[PEER_LINKS_ERROR_BYTES];
    struct votes_buffer received; /* the answer to the hello, and then votes */
};

static struct tcp_link *tcp_link_of(const struct peer_link *link)
{
    return (struct tcp_link *)(uintptr_t)link;
}

static struct tcp *tcp_of(const struct peer_links *links)
{
    return (struct tcp *)(uintptr_t)links;
}

/* ---- the end of a connection ---- */

static void leave_first_address_out(struct address_list *addresses)
{
    if (addresses->count == 0)
        return;
    addresses->count--;
    memmove(&addresses->list[0], &addresses->list[1],
            addresses->count * sizeof(addresses->list[0]));
}

static void on_tcp_link_closed(uv_handle_t *handle)
{
    struct tcp_link *link = handle->data;

    assert(link->writing_bytes == 0);
    peer_link_note_dropped(&link->base, send_queue_clear(&link->flight));
    if (!link->base.falls_back)
        leave_first_address_out(&link->addresses);
    peer_link_closed(&link->base, false, link->end_reason);
}

static void tcp_wire_disconnect(struct peer_link *base, const char *reason)
{
    struct tcp_link *link = tcp_link_of(base);

    (void)snprintf(link->end_reason, sizeof(link->end_reason), "%s", reason);
    if (link->dial != NULL)
        dial_cancel(link->dial);
    else
        channel_close(&link->channel, on_tcp_link_closed);
}

static void tcp_link_fail(struct tcp_link *link, int error)
{
    const char *reason = channel_error_text(&link->channel, error);

    if (channel_handshake_failed(&link->channel))
        peer_link_note_tls_failure(&link->base, reason);
    peer_link_fail(&link->base, reason);
}

/* ---- the hello ---- */

/* Logs that the peer has closed the connection after this node's hello. That usually means that
 * the peer does not know this node, or has other settings. */
static void note_hang_up(struct tcp_link *link)
{
    const struct peer_link *base = &link->base;

    if (peer_link_note_silence(&link->base))
        log_warn(base->links->config.logger, "hello_refused",
                 "peer=%u host=%s port=%u reason=\"it has closed the connection without an answer. "
                 "That is usual while members change, start or stop; if it lasts, it sees another "
                 "cluster, or the same with other settings%s\"",
                 base->peer, base->host, base->port,
                 base->endpoint.tls == NULL ? ", or takes only TLS" : "");
}

static void log_wrong_answer(const struct peer_link *link)
{
    uint32_t suppressed;

    if (peer_links_may_log(link->links, &suppressed))
        log_warn(
            link->links->config.logger, "peer_is_another",
            "peer=%u host=%s port=%u suppressed=%u hint=\"all members need the same "
            "--transport\" other_cause=\"etcd runs there, or decree still takes over its folder\"",
            link->peer, link->host, link->port, suppressed);
}

static bool is_peers_answer(const struct tcp_link *link, struct hello *hello)
{
    const struct peer_links_config *config = &link->base.links->config;
    const uint8_t *payload = link->received.bytes + FRAME_HEADER_BYTES;
    struct frame_header header;

    return frame_header_read(&header, link->received.bytes, HELLO_FRAME_BYTES) == 0 &&
           frame_is_sound(&header, payload) && hello_read(hello, &header, payload) == 0 &&
           hello->cluster_id == config->cluster_id && hello->from == link->base.peer &&
           hello->to == config->self;
}

static void take_answer(struct tcp_link *link)
{
    struct peer_link *base = &link->base;
    struct hello hello;

    if (!is_peers_answer(link, &hello)) {
        log_wrong_answer(base);
        peer_link_fail(base, uv_strerror(UV_EPROTO));
        return;
    }
    link->received.size = 0;
    /* The looked-up addresses are dropped, because the next connection goes to endpoint.host. */
    link->addresses.count = 0;
    if (peer_link_note_answer(base))
        log_info(base->links->config.logger, "link_up", "peer=%u transport=%s host=%s port=%u",
                 base->peer, base->links->wire->name, base->host, base->port);
    peer_link_ready(base);
}

static void on_answer_alloc(uv_handle_t *handle, size_t, uv_buf_t *ret_buffer)
{
    struct tcp_link *link = handle->data;
    struct votes_buffer *received = &link->received;
    size_t capacity = link->base.state == PEER_LINK_UP ? VOTES_BUFFER_BYTES : HELLO_FRAME_BYTES;

    assert(received->size < capacity);
    *ret_buffer = uv_buf_init((char *)received->bytes + received->size,
                              (unsigned)(capacity - received->size));
}

static void on_answer_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *)
{
    struct tcp_link *link = stream->data;
    bool is_up = link->base.state == PEER_LINK_UP;

    if (count == 0)
        return;
    if ((count == UV_EOF || count == UV_ECONNRESET) && !is_up &&
        !channel_handshake_failed(&link->channel)) {
        note_hang_up(link);
        peer_link_fail(&link->base, "the other side closes the connection without an answer");
    } else if (count < 0) {
        tcp_link_fail(link, (int)count);
    } else if (is_up) {
        if (!votes_take(&link->base, &link->received, (size_t)count))
            tcp_link_fail(link, UV_EPROTO);
    } else {
        link->received.size += (size_t)count;
        if (link->received.size == HELLO_FRAME_BYTES)
            take_answer(link);
    }
}

static int say_hello(struct tcp_link *link)
{
    const struct peer_links_config *config = &link->base.links->config;
    uint8_t data[HELLO_FRAME_BYTES];
    uv_buf_t buffer = uv_buf_init((char *)data, sizeof(data));
    int written;

    hello_write(&(struct hello){config->cluster_id, config->self, link->base.peer,
                                link->base.is_urgent, !link->base.is_urgent, true,
                                (uint32_t)config->seed},
                data);
    written = channel_try_write(&link->channel, &buffer, 1);
    if (written < 0)
        return written;
    /* a new connection always has room for a hello */
    return written == (int)sizeof(data) ? 0 : UV_EPIPE;
}

/* ---- connecting ---- */

static int open_socket(struct tcp_link *link, uv_os_sock_t descriptor)
{
    int error = channel_init(&link->channel, link->base.links->loop);

    assert(error == 0);
    link->channel.tcp.data = link;
    error = uv_tcp_open(&link->channel.tcp, descriptor);
    if (error != 0) {
        (void)close(descriptor);
        return error;
    }
    return uv_tcp_nodelay(&link->channel.tcp, 1);
}

static void tcp_link_on_open(struct channel *channel, int error)
{
    struct tcp_link *link = channel->tcp.data;

    if (error == 0)
        error = say_hello(link);
    if (error == 0)
        error = channel_read_start(channel, on_answer_alloc, on_answer_read);
    if (error != 0)
        tcp_link_fail(link, error);
}

static void on_dialled(void *context, int error, uv_os_sock_t descriptor)
{
    struct tcp_link *link = context;
    struct tls_context *tls = link->base.endpoint.tls;

    link->dial = NULL;
    if (error != 0) {
        if (error == UV_ECONNREFUSED)
            link->addresses.count = 0;
        else
            leave_first_address_out(&link->addresses);
        peer_link_closed(&link->base, error == UV_ECONNREFUSED,
                         error == UV_ECANCELED ? link->end_reason : uv_strerror(error));
        return;
    }
    link->received.size = 0;
    error = open_socket(link, descriptor);
    if (error == 0 && tls != NULL)
        error = channel_connect(&link->channel, tls, link->base.host, false, tcp_link_on_open);
    if (error != 0 || tls == NULL)
        tcp_link_on_open(&link->channel, error);
}

static bool tcp_wire_connect(struct peer_link *base)
{
    struct tcp_link *link = tcp_link_of(base);
    const char *host = base->endpoint.host;

    assert(send_queue_is_empty(&link->flight));
    if (link->url_index != base->url_index)
        link->addresses.count = 0;
    link->url_index = base->url_index;
    if (link->addresses.count == 0)
        (void)address_list_parse(&link->addresses, host, base->port);
    link->dial = dial_start(base->links->loop, host, base->port, &link->addresses, on_dialled,
                            link);
    return link->dial != NULL;
}

static bool tcp_wire_is_looking_up(const struct peer_link *base)
{
    const struct tcp_link *link = tcp_link_of(base);

    return link->dial != NULL && link->addresses.count == 0;
}

static const uv_tcp_t *tcp_wire_socket(const struct peer_link *link)
{
    return &tcp_link_of(link)->channel.tcp;
}

/* ---- writing ---- */

static void on_flight_written(uv_write_t *request, int status);

/* Passes the frames in link->flight to libuv, as many as one write takes. */
static void write_flight(struct tcp_link *link)
{
    struct iovec pieces[TCP_PIECES_MAX];
    uv_buf_t buffers[TCP_PIECES_MAX];
    uint32_t count;
    int error;

    assert(link->writing_bytes == 0);
    count = send_queue_gather(&link->flight, pieces, TCP_PIECES_MAX, &link->writing_bytes);
    assert(count > 0);
    for (uint32_t i = 0; i < count; i++)
        buffers[i] = (uv_buf_t){.base = pieces[i].iov_base, .len = pieces[i].iov_len};
    link->write.data = link;
    error = channel_write(&link->write, &link->channel, buffers, count, on_flight_written);
    if (error == 0)
        return;
    link->writing_bytes = 0;
    peer_link_fail(&link->base, uv_strerror(error));
}

static void note_written(struct tcp_link *link, struct send_queue *queue, size_t bytes)
{
    struct peer_links_counters *counters = &link->base.links->counters;

    counters->writes++;
    counters->messages_sent += send_queue_written(queue, bytes);
    peer_link_note_sent(&link->base, bytes);
}

static void on_flight_written(uv_write_t *request, int status)
{
    struct tcp_link *link = request->data;
    size_t bytes = link->writing_bytes;

    assert(bytes > 0);
    link->writing_bytes = 0;
    if (link->base.state != PEER_LINK_UP)
        return;
    if (status < 0) {
        peer_link_fail(&link->base, uv_strerror(status));
        return;
    }
    note_written(link, &link->flight, bytes);
    if (send_queue_is_empty(&link->flight))
        peer_link_send(&link->base);
    else
        write_flight(link);
}

/* Writes the queue until it is empty, or the kernel takes no more. In that case libuv gets the
 * oldest frames, and writes them later. */
static void tcp_wire_send(struct peer_link *base)
{
    struct tcp_link *link = tcp_link_of(base);
    struct send_queue *queue = &base->queue;
    size_t offered = 0;
    ssize_t written;

    if (link->writing_bytes > 0)
        return;
    while (!send_queue_is_empty(queue)) {
        written = tcp_write_queue(&link->channel, queue, &offered);
        if (written < 0 && written != UV_EAGAIN) {
            peer_link_fail(base, uv_strerror((int)written));
            return;
        }
        note_written(link, queue, written > 0 ? (size_t)written : 0);
        if (written < 0 || (size_t)written < offered) {
            send_queue_split(queue, &link->flight, FLIGHT_BYTES_MAX);
            write_flight(link);
            return;
        }
    }
}

static void tcp_wire_flush(struct peer_link *link)
{
    votes_flush(tcp_of(link->links));
}

static uint64_t tcp_wire_pending_bytes(const struct peer_link *base)
{
    const struct tcp_link *link = tcp_link_of(base);

    return link->flight.bytes + socket_waiting(&link->channel.tcp);
}

static void tcp_wire_probe(struct peer_link *base)
{
    struct tcp_link *link = tcp_link_of(base);
    struct frame *frame;
    size_t offered;
    ssize_t written;

    if (tcp_wire_pending_bytes(base) > 0)
        return;
    frame = peer_links_encode_probe(base->links, base->peer);
    if (frame == NULL)
        return;
    send_queue_push(&link->flight, frame);
    written = tcp_write_queue(&link->channel, &link->flight, &offered);
    if (written > 0) {
        (void)send_queue_written(&link->flight, (size_t)written);
        peer_link_note_sent(base, (uint64_t)written);
    }
    if (written < 0 && written != UV_EAGAIN) {
        (void)send_queue_clear(&link->flight);
        peer_link_fail(base, uv_strerror((int)written));
    } else if (!send_queue_is_empty(&link->flight)) {
        write_flight(link);
    }
}

/* ---- the struct peer_wire ---- */

static int tcp_wire_encode(struct peer_links *links, const struct peer_message *message,
                           struct frame **ret_frame)
{
    return encoder_encode(&tcp_of(links)->encoder, message, ret_frame);
}

static void tcp_wire_release(struct peer_links *links)
{
    struct tcp *tcp = tcp_of(links);

    encoder_release(&tcp->encoder);
    decoder_release(&tcp->decoder);
    free(tcp);
}

static const struct peer_wire tcp_wire = {.name = "tcp",
                                          .link_bytes = sizeof(struct tcp_link),
                                          .message_bytes_max = FRAME_BYTES_MAX_DEFAULT,
                                          .encode = tcp_wire_encode,
                                          .connect = tcp_wire_connect,
                                          .is_looking_up = tcp_wire_is_looking_up,
                                          .disconnect = tcp_wire_disconnect,
                                          .send = tcp_wire_send,
                                          .send_back = votes_send_back,
                                          .flush = tcp_wire_flush,
                                          .probe = tcp_wire_probe,
                                          .pending_bytes = tcp_wire_pending_bytes,
                                          .socket = tcp_wire_socket,
                                          .stop_listening = tcp_listener_close,
                                          .release = tcp_wire_release};

/* ---- opening the transport ---- */

int tcp_open(struct transport **ret_transport, uv_loop_t *loop,
             const struct peer_links_config *config, const struct transport_sink *sink,
             char *error_text)
{
    struct tcp *tcp = calloc(1, sizeof(*tcp));
    int error = tcp == NULL ? DECREE_NOMEM
                            : peer_links_init(&tcp->links, &tcp_wire, loop, &tcp_listener_calls,
                                              config, sink);

    if (error != 0) {
        free(tcp);
        (void)snprintf(error_text, PEER_LINKS_ERROR_BYTES, "out of memory");
        return error;
    }
    encoder_init(&tcp->encoder, tcp->links.config.message_bytes_max);
    decoder_init(&tcp->decoder);
    error = tcp_listener_open(tcp, error_text);
    if (error != 0) {
        peer_links_abandon(&tcp->links);
        return error;
    }
    *ret_transport = &tcp->links.transport;
    return 0;
}
