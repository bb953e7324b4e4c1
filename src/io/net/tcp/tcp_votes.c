/* SPDX-License-Identifier: MIT */
/* tcp_votes.c -- sends votes back on the connection that has brought their p2a.
 *
 * On a connection that carries messages one way, the kernel acknowledges each message in a packet
 * of its own. When the votes use the same connection, the packet with a vote also acknowledges the
 * p2a, and the next p2a acknowledges the vote. So a command takes half as many packets.
 *
 * A vote goes back this way only if the peer's hello has asked for that, and while both of this
 * node's links to the peer are up. The kernel must also have taken all earlier votes. In every
 * other case the vote takes the urgent link. It does not matter in which order votes arrive.
 *
 * Receipts (peer_links.h) have the form of votes, and take the same way back.
 */
#include <string.h>

#include "tcp_parts.h"

/* ---- the accepting side ---- */

/* Returns NULL also if two processes call as this peer. Only the one at its address may get the vote. */
static struct inbound *votes_find_inbound(const struct tcp *tcp, decree_node_id peer)
{
    struct inbound *found = NULL;

    for (struct inbound *inbound = tcp->members.first; inbound != NULL; inbound = inbound->next) {
        if (inbound->peer != peer || !inbound->takes_votes)
            continue;
        if (found != NULL)
            return NULL;
        found = inbound;
    }
    return found;
}

/* Writes with one system call. Returns true if the kernel has taken all that was offered. */
static bool votes_write_some(struct inbound *inbound)
{
    struct peer_links *links = &inbound->tcp->links;
    struct peer_pair *pair = peer_links_find(links, inbound->peer);
    size_t offered;
    ssize_t written = tcp_write_queue(&inbound->channel, &inbound->votes, &offered);

    if (written == UV_EAGAIN)
        return false;
    /* After a write error, no more votes are sent on this connection. It stays open, because it
     * may still hold incoming messages that are not read yet. */
    if (written < 0) {
        inbound->takes_votes = false;
        links->counters.messages_dropped += send_queue_clear(&inbound->votes);
        return false;
    }
    links->counters.writes++;
    links->counters.messages_sent += send_queue_written(&inbound->votes, (size_t)written);
    if (pair != NULL)
        pair->urgent->traffic.bytes_sent += (uint64_t)written;
    return (size_t)written == offered;
}

static void votes_write_all(struct inbound *inbound)
{
    while (!send_queue_is_empty(&inbound->votes) && votes_write_some(inbound))
        continue;
    inbound->has_backlog = !send_queue_is_empty(&inbound->votes);
}

void votes_flush(struct tcp *tcp)
{
    if (tcp->voted_on != NULL)
        votes_write_all(tcp->voted_on);
}

bool votes_send_back(struct peer_links *links, decree_node_id peer, struct frame *frame)
{
    struct tcp *tcp = (struct tcp *)links;
    struct inbound *inbound = votes_find_inbound(tcp, peer);

    if (inbound == NULL || frame->size > VOTES_BUFFER_BYTES)
        return false;
    if (tcp->voted_on != inbound)
        votes_flush(tcp);
    tcp->voted_on = inbound;
    if (inbound->has_backlog)
        return false;
    send_queue_push(&inbound->votes, frame);
    return true;
}

/* Sends a receipt, which shows the peer that its connection works. None is sent if votes are
 * queued, because those show it just as well. */
void votes_send_receipt(struct inbound *inbound)
{
    struct peer_links *links = &inbound->tcp->links;
    struct frame *frame;
    size_t offered;
    ssize_t written;

    inbound->receipt_due_ms = uv_now(links->loop) +
                              links->config.delivery_timeout_ms / LINK_CHECKS / 2;
    if (!send_queue_is_empty(&inbound->votes)) {
        if (inbound->has_backlog)
            votes_write_all(inbound);
        return;
    }
    frame = peer_links_encode_probe(links, inbound->peer);
    if (frame == NULL)
        return;
    send_queue_push(&inbound->votes, frame);
    written = tcp_write_queue(&inbound->channel, &inbound->votes, &offered);
    if (written > 0)
        (void)send_queue_written(&inbound->votes, (size_t)written);
    else if (written < 0 && written != UV_EAGAIN)
        (void)send_queue_clear(&inbound->votes);
    inbound->has_backlog = !send_queue_is_empty(&inbound->votes);
}

void votes_drop(struct inbound *inbound)
{
    struct tcp *tcp = inbound->tcp;

    tcp->links.counters.messages_dropped += send_queue_clear(&inbound->votes);
    if (tcp->voted_on == inbound)
        tcp->voted_on = NULL;
}

/* ---- the connecting side ---- */

/* Gives a vote to the sink, and skips a receipt or an unknown type. Returns false for other messages
 * of the cores. If memory runs out, the vote is lost. */
static bool votes_deliver(struct peer_link *link, const struct frame_header *header,
                          const uint8_t *payload)
{
    struct tcp *tcp = (struct tcp *)link->links;
    struct peer_message message;
    struct peer_letter decoded;
    bool is_vote;
    int error;

    if (!frame_is_sound(header, payload))
        return false;
    error = decoder_decode(&tcp->decoder, header, payload, NULL, link->peer, tcp->links.config.self,
                           &decoded);
    if (error != 0)
        return error != DECREE_CORRUPT;
    message = peer_letter_message(&decoded);
    is_vote = message.protocol == PEER_PAXOS && message.u.paxos->type == DECREE_P2B;
    if (is_vote)
        peer_links_deliver(&tcp->links, &message, link->endpoint.name);
    decoder_drop(&tcp->decoder, &decoded);
    return is_vote || message.protocol == PEER_MEMBER;
}

bool votes_take(struct peer_link *link, struct votes_buffer *buffer, size_t count)
{
    struct peer_pair *pair = peer_links_find(link->links, link->peer);
    size_t taken = 0;

    peer_link_note_proof(link);
    pair->bytes_received += count;
    buffer->size += count;
    while (link->state == PEER_LINK_UP && buffer->size - taken >= FRAME_HEADER_BYTES) {
        const uint8_t *data = buffer->bytes + taken;
        struct frame_header header;

        if (frame_header_read(&header, data, VOTES_BUFFER_BYTES) != 0)
            return false;
        if (buffer->size - taken < FRAME_HEADER_BYTES + header.payload_size)
            break;
        if (!votes_deliver(link, &header, data + FRAME_HEADER_BYTES))
            return false;
        taken += FRAME_HEADER_BYTES + header.payload_size;
    }
    buffer->size -= taken;
    memmove(buffer->bytes, buffer->bytes + taken, buffer->size);
    return true;
}
