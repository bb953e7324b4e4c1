/* SPDX-License-Identifier: MIT */
/* tcp_parts.h -- the inside of the tcp transport. Each file calls only those below it.
 *
 *     tcp_wire.c       opening, and connections to peers: hello, encoding, writing
 *     tcp_inbound.c    accepted connections: their bounds, hello, frames, questions over HTTP
 *     tcp_votes.c      votes and receipts, which travel back on an accepted connection
 */
#ifndef DECREE_NET_TCP_PARTS_H
#define DECREE_NET_TCP_PARTS_H

#include "address_list.h"
#include "channel.h"
#include "codec.h"
#include "listener.h"
#include "peer_links_parts.h"
#include "tcp.h"

/* The size of the buffer for votes that a peer sends back on this node's connection (tcp_votes.c).
 * No frame in that direction may be larger. */
#define VOTES_BUFFER_BYTES 1024u
#define TCP_PIECES_MAX 256u /* the limit for buffers in one system call */

struct votes_buffer {
    size_t size;
    uint8_t bytes[VOTES_BUFFER_BYTES];
};

struct inbound { /* an accepted connection */
    struct tcp *tcp;
    struct inbound *previous, *next; /* links in tcp.strangers or tcp.members, oldest first */
    decree_node_id peer;             /* 0 until a valid hello has come */
    decree_node_id receiver;         /* the id that the peer has called */
    bool is_urgent;
    uint32_t process; /* from the hello */
    char remote[ADDRESS_TEXT_BYTES];
    uint64_t since_ms, read_ms;
    bool is_closing;
    struct channel channel;
    struct inbox inbox;
    struct send_queue votes;
    bool takes_votes, takes_receipts;
    /* When bytes are read after this time, a receipt is sent back, to show the peer that its
     * connection works. */
    uint64_t receipt_due_ms;
    bool has_backlog; /* the last flush could not write all votes */
};

struct inbounds {
    struct inbound *first, *last;
    uint32_t count;
};

struct tcp {
    struct peer_links links; /* must be first, so that pointers can be cast */
    struct encoder encoder;
    struct decoder decoder;
    struct listener listener; /* a connection waits there only while memory is lacking */
    struct inbounds strangers, members;
    struct inbound *voted_on; /* the connection on which the last vote was sent back, or NULL */
    uint64_t tls_line_due_ms; /* An unwanted TLS handshake is not logged again before this time. */
};

/* Writes from a queue that is not empty, with one system call. Returns the bytes written, which may
 * be fewer than offered, or an error of libuv. */
[[nodiscard]] static inline ssize_t tcp_write_queue(struct channel *channel,
                                                    const struct send_queue *queue,
                                                    size_t *ret_offered)
{
    struct iovec pieces[TCP_PIECES_MAX];
    uv_buf_t buffers[TCP_PIECES_MAX];
    uint32_t count = send_queue_gather(queue, pieces, TCP_PIECES_MAX, ret_offered);

    assert(count > 0);
    for (uint32_t i = 0; i < count; i++)
        buffers[i] = (uv_buf_t){.base = pieces[i].iov_base, .len = pieces[i].iov_len};
    return channel_try_write(channel, buffers, count);
}

/* ---- tcp_inbound.c ---- */

extern const struct loop_part_calls tcp_listener_calls;
[[nodiscard]] int tcp_listener_open(struct tcp *tcp, char *error_text);
void tcp_listener_close(struct peer_links *links);

/* ---- tcp_votes.c ---- */

bool votes_send_back(struct peer_links *links, decree_node_id peer, struct frame *frame);
void votes_flush(struct tcp *tcp);
void votes_send_receipt(struct inbound *inbound);

/* Discards the votes that still wait to be sent on a connection. Call it when the connection is
 * closing. */
void votes_drop(struct inbound *inbound);

/* Handles `count` new bytes on a link that is UP, and delivers the votes that are complete.
 * Returns false if the bytes are not valid votes. The sink may close the link. */
bool votes_take(struct peer_link *link, struct votes_buffer *buffer, size_t count);

#endif
