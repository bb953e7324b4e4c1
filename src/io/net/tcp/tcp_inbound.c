/* SPDX-License-Identifier: MIT */
/* tcp_inbound.c -- an accepted connection. It is a stranger until it has sent a valid hello, and then carries the
 * messages of one peer.
 *
 * A frame is decoded only after three checks: its size must be allowed, all its bytes must have
 * arrived, and its checksum must be right. The first fault ends the connection. With TLS, no byte
 * gets here before the handshake has passed.
 */
#include <assert.h>
#include <stdlib.h>

#include "address_list.h"
#include "fork_guard.h"
#include "tcp_parts.h"

/* TCP keep-alive eventually closes the connection of a peer that has lost power. */
#define KEEPALIVE_S 10u
#define TLS_LINE_INTERVAL_MS 60000u
/* A node that is not a peer may send frames of at most this size, which is just enough for a
 * greeting with a roster. */
#define GUEST_FRAME_BYTES_MAX (DECREE_NOTES_MAX + 4096u)

static void on_inbound_closed(uv_handle_t *handle)
{
    struct inbound *inbound = handle->data;
    struct tcp *tcp = inbound->tcp;

    inbox_release(&inbound->inbox);
    free(inbound);
    loop_part_let_go(&tcp->links.part);
}

void inbound_close(struct inbound *inbound)
{
    if (inbound->is_closing)
        return;
    inbound->is_closing = true;
    votes_drop(inbound);
    tcp_listener_forget(inbound);
    channel_close(&inbound->channel, on_inbound_closed);
}

void inbound_reject(struct inbound *inbound, const char *reason)
{
    char remote[ADDRESS_TEXT_BYTES];
    uint32_t suppressed;

    assert(!inbound->is_closing);
    inbound->tcp->links.counters.rejected++;
    if (peer_links_may_log(&inbound->tcp->links, &suppressed)) {
        address_of_peer(&inbound->channel.tcp, remote);
        log_warn(inbound->tcp->links.config.logger, "connection_refused",
                 "remote=%s peer=%u reason=\"%s\" suppressed=%u", remote, inbound->peer, reason,
                 suppressed);
    }
    inbound_close(inbound);
}

/* Rejects a TLS handshake on a port without TLS. The answer is plain text, which shows the
 * sender what is wrong. A member with certificates keeps trying, so such attempts are logged at
 * most once in TLS_LINE_INTERVAL_MS. */
static void inbound_reject_tls(struct inbound *inbound)
{
    struct tcp *tcp = inbound->tcp;
    uint64_t now_ms = uv_now(tcp->links.loop);
    char answer[] = "HTTP/1.1 400 Bad Request\r\n\r\n";
    uv_buf_t buffer = uv_buf_init(answer, sizeof(answer) - 1);

    (void)channel_try_write(&inbound->channel, &buffer, 1);
    if (now_ms < tcp->tls_line_due_ms) {
        tcp->links.counters.rejected++;
        inbound_close(inbound);
        return;
    }
    tcp->tls_line_due_ms = now_ms + TLS_LINE_INTERVAL_MS;
    inbound_reject(inbound, "the sender speaks TLS, but this member has no peer certificate");
}

static const char *header_error_text(int error)
{
    if (error == DECREE_VERSION)
        return "another version of the protocol";
    return error == DECREE_TOO_LARGE
               ? "a frame larger than allowed"
               : "not a frame: the sender is not a member, or has another --transport";
}

/* Checks a hello. Returns the reason for refusing it, or NULL. */
static const char *judge_hello(struct tcp *tcp, const struct hello *hello)
{
    const struct peer_links_config *config = &tcp->links.config;

    if (hello->cluster_id != config->cluster_id)
        return "another cluster, or the same with other settings: its first members, its token or its quorums differ";
    if (!peer_links_admits(&tcp->links, hello->from))
        return "not a member";
    return hello->to == config->self ? NULL : "meant for another member";
}

/* Handles the first frame, which must be a hello. Returns an error text, or NULL. */
static const char *take_hello(struct inbound *inbound, const struct frame_header *header,
                              const uint8_t *payload)
{
    struct tcp *tcp = inbound->tcp;
    uint8_t data[HELLO_FRAME_BYTES];
    uv_buf_t buffer = uv_buf_init((char *)data, sizeof(data));
    struct hello hello;
    const char *fault;

    assert(inbound->peer == 0);
    assert(!inbound->is_closing);
    if (hello_read(&hello, header, payload) != 0)
        return "the first frame is not a hello";
    fault = judge_hello(tcp, &hello);
    if (fault != NULL)
        return fault;
    tcp_listener_admit(inbound, hello.from, hello.urgent);
    inbound->takes_votes = hello.takes_votes;
    inbound->takes_receipts = hello.has_receipts;
    hello = (struct hello){hello.cluster_id, hello.to, hello.from,
                           hello.urgent,     false,    hello.has_receipts};
    hello_write(&hello, data);
    /* The write cannot be partial, because a new connection always has room for these few bytes. */
    if (channel_try_write(&inbound->channel, &buffer, 1) != (int)sizeof(data))
        inbound_close(inbound);
    return NULL;
}

/* Handles a frame after the hello. Returns an error text, or NULL. */
static const char *take_message(struct inbound *inbound, const struct frame_header *header,
                                const uint8_t *payload)
{
    struct tcp *tcp = inbound->tcp;
    struct peer_message message;
    struct peer_letter decoded;
    int error = decoder_decode(&tcp->decoder, header, payload, inbound->inbox.chunk, inbound->peer,
                               tcp->links.config.self, &decoded);

    assert(inbound->peer != 0);
    assert(!inbound->is_closing);
    if (error == DECREE_CORRUPT)
        return "a malformed message";
    if (error != 0) /* no memory: the message is lost */
        return NULL;
    message = peer_letter_message(&decoded);
    if (peer_links_is_probe(&message))
        inbound->receipt_due_ms = 0;
    else if (peer_links_wants(&tcp->links, &message))
        peer_links_deliver(&tcp->links, &message);
    decoder_drop(&tcp->decoder, &decoded);
    return NULL;
}

static uint32_t inbound_frame_bytes_max(const struct inbound *inbound)
{
    struct peer_links *links = &inbound->tcp->links;

    if (inbound->peer == 0)
        return HELLO_FRAME_BYTES;
    return peer_links_find(links, inbound->peer) == NULL ? GUEST_FRAME_BYTES_MAX
                                                         : links->config.message_bytes_max;
}

/* Handles the next frame. Returns false if that frame has not arrived completely, or if the
 * connection is closing. */
static bool take_frame(struct inbound *inbound)
{
    const struct peer_links_config *config = &inbound->tcp->links.config;
    bool is_stranger = inbound->peer == 0;
    struct frame_header header;
    const char *fault = "a wrong checksum";
    size_t size, frame_size;
    const uint8_t *data = inbox_peek(&inbound->inbox, &size);
    int error;

    assert(!inbound->is_closing);
    if (is_stranger && (config->value != NULL || config->roster != NULL) &&
        question_begins(data, size)) {
        question_take(inbound, data, size);
        return false;
    }
    if (size < FRAME_HEADER_BYTES)
        return false;
    if (is_stranger && config->tls.context == NULL && channel_begins_tls(data[0])) {
        inbound_reject_tls(inbound);
        return false;
    }
    error = frame_header_read(&header, data, inbound_frame_bytes_max(inbound));
    /* If a node that is not a peer sends too large a frame, the connection is closed without a
     * log line. The sender is not at fault: it cannot know that only its greetings are accepted
     * here. This also covers all senders once this member has ended, because it then has no
     * peers. */
    if (error == DECREE_TOO_LARGE && !is_stranger &&
        peer_links_find(&inbound->tcp->links, inbound->peer) == NULL) {
        inbound->tcp->links.counters.rejected++;
        inbound_close(inbound);
        return false;
    }
    if (error != 0) {
        inbound_reject(inbound, header_error_text(error));
        return false;
    }
    frame_size = FRAME_HEADER_BYTES + header.payload_size;
    if (size < frame_size) {
        inbox_expect(&inbound->inbox, frame_size);
        return false;
    }
    data += FRAME_HEADER_BYTES;
    if (frame_is_sound(&header, data))
        fault = is_stranger ? take_hello(inbound, &header, data)
                            : take_message(inbound, &header, data);
    if (fault != NULL && !inbound->is_closing)
        inbound_reject(inbound, fault);
    if (inbound->is_closing)
        return false;
    inbox_take(&inbound->inbox, frame_size);
    return true;
}

static void on_inbound_alloc(uv_handle_t *handle, size_t suggested_size, uv_buf_t *ret_buffer)
{
    struct inbound *inbound = handle->data;
    size_t size = 0;
    uint8_t *data = inbox_space(&inbound->inbox, &size);

    (void)suggested_size;
    /* Without memory, libuv reports ENOBUFS to on_inbound_read(). */
    *ret_buffer = (uv_buf_t){.base = (char *)data, .len = data == NULL ? 0 : size};
}

static void on_inbound_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer)
{
    struct inbound *inbound = stream->data;
    struct peer_pair *pair = peer_links_find(&inbound->tcp->links, inbound->peer);
    /* Copy the flag before handling the frames, because the peer's hello sets it. That way no
     * receipt is sent back for the hello itself. */
    bool takes_receipts = inbound->takes_receipts;

    (void)buffer;
    if (inbound->is_closing || count == 0)
        return;
    if (count < 0) {
        inbound_close(inbound);
        return;
    }
    if (inbound->peer != 0 && !peer_links_admits(&inbound->tcp->links, inbound->peer)) {
        inbound_reject(inbound, "not a member");
        return;
    }
    if (pair != NULL)
        pair->bytes_received += (uint64_t)count;
    assert(inbound->inbox.chunk != NULL);
    inbox_filled(&inbound->inbox, (size_t)count);
    while (take_frame(inbound))
        ;
    if (takes_receipts && !inbound->is_closing &&
        uv_now(inbound->tcp->links.loop) >= inbound->receipt_due_ms)
        votes_send_receipt(inbound);
}

int inbound_accept(struct inbound **ret_inbound, struct tcp *tcp, struct tcp_listener *listener)
{
    struct inbound *inbound = calloc(1, sizeof(*inbound));
    int error;

    if (inbound == NULL)
        return DECREE_NOMEM;
    *inbound = (struct inbound){.tcp = tcp, .since_ms = uv_now(tcp->links.loop)};
    inbox_init(&inbound->inbox);
    error = channel_init(&inbound->channel, tcp->links.loop);
    assert(error == 0);
    loop_part_hold(&tcp->links.part);
    inbound->channel.tcp.data = inbound;
    error = uv_accept((uv_stream_t *)&listener->socket, (uv_stream_t *)&inbound->channel.tcp);
    fork_guard_add_socket(&inbound->channel.tcp);
    if (error == 0)
        error = uv_tcp_keepalive(&inbound->channel.tcp, 1, KEEPALIVE_S);
    if (error == 0)
        error = uv_tcp_nodelay(&inbound->channel.tcp, 1);
    if (error == 0)
        error = channel_accept(&inbound->channel, &listener->tls, false);
    if (error == 0)
        error = channel_read_start(&inbound->channel, on_inbound_alloc, on_inbound_read);
    if (error == 0) {
        *ret_inbound = inbound;
        return 0;
    }
    inbound->is_closing = true;
    channel_close(&inbound->channel, on_inbound_closed);
    return DECREE_IO;
}
