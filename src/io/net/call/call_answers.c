/* SPDX-License-Identifier: MIT */
/* call_answers.c -- the calls of a link that are under way, and the answers to them.
 *
 * If the connection ends, the messages of the unanswered calls are lost. The protocols above
 * retransmit the messages that they still need.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "call_parts.h"

/* This limits the bytes of calls in flight, but a single call may exceed it. */
#define PENDING_BYTES_MAX (1u << 20)
#define PENDING_CALLS_MAX 256u

bool call_may_begin(const struct call_link *link)
{
    return link->base.state == PEER_LINK_UP && !send_queue_is_empty(&link->base.queue) &&
           link->pending_bytes < PENDING_BYTES_MAX && link->pending_calls < PENDING_CALLS_MAX;
}

struct frame *call_new_probe(struct call_link *link)
{
    return link->pending_calls == 0 ? peer_links_encode_probe(link->base.links, link->base.peer)
                                    : NULL;
}

void call_note_begun(struct call_link *link, uint64_t bytes, uint32_t messages)
{
    if (link->pending_calls == 0) {
        peer_link_note_progress(&link->base);
        link_pace_restart(&link->base.pace, uv_now(link->base.links->loop));
    }
    link_pace_note_call(&link->base.pace, bytes);
    link->pending_calls++;
    link->pending_bytes += bytes;
    link->base.links->counters.writes += messages > 0;
    peer_link_note_sent(&link->base, bytes);
}

uint64_t call_pending_bytes(const struct peer_link *link)
{
    return call_link_of(link)->pending_bytes;
}

/* Logs why the peer refuses messages. Many calls may fail for the same reason, on both links to
 * the peer. That reason is logged only once, until a call has succeeded again. */
static void log_refusal(struct call_link *link, const char *reason)
{
    struct peer_links *links = link->base.links;
    const struct call_link *other = call_link_of(peer_link_other(&link->base));
    bool is_known = strcmp(reason, link->refusal) == 0 || strcmp(reason, other->refusal) == 0;
    uint32_t suppressed;

    (void)snprintf(link->refusal, sizeof(link->refusal), "%s", reason);
    if (!is_known && peer_links_may_log(links, &suppressed))
        log_warn(links->config.logger, "peer_refuses",
                 "peer=%u transport=%s reason=\"%s\" suppressed=%u", link->base.peer,
                 links->wire->name, reason, suppressed);
}

static void note_silence(struct call_link *link, const char *reason)
{
    const struct peer_link *base = &link->base;

    if (peer_link_note_silence(&link->base))
        log_warn(base->links->config.logger, "peer_does_not_answer",
                 "peer=%u transport=%s address=%s reason=\"%s\" hint=\"all members need the same "
                 "--transport, and all or none need peer certificates\"",
                 base->peer, base->links->wire->name, base->endpoint.name, reason);
}

static void note_answer(struct call_link *link, const char *fault)
{
    const struct peer_link *base = &link->base;

    peer_link_note_proof(&link->base);
    if (peer_link_note_answer(&link->base))
        log_info(base->links->config.logger, "link_up", "peer=%u transport=%s address=%s",
                 base->peer, base->links->wire->name, base->endpoint.name);
    if (fault == NULL)
        link->refusal[0] = '\0';
    else
        log_refusal(link, fault);
}

void call_note_ended(struct call_link *link, uint64_t bytes, uint32_t messages, const char *fault,
                     bool is_answer)
{
    assert(link->pending_calls > 0);
    assert(link->pending_bytes >= bytes);
    link->pending_calls--;
    link->pending_bytes -= bytes;
    peer_link_note_progress(&link->base);
    if (fault == NULL) {
        link->base.links->counters.messages_sent += messages;
        link_pace_note_answer(&link->base.pace, bytes, uv_now(link->base.links->loop));
    } else {
        peer_link_note_dropped(&link->base, messages);
    }
    if (link->base.state == PEER_LINK_CLOSED)
        return;
    /* If the peer refuses calls, or has left more than one unanswered, its address may belong to
     * another node now. One unanswered call may only mean that its process has just ended. */
    link->base.is_unwelcome = is_answer ? fault != NULL : link->base.silences > 1;
    if (is_answer)
        note_answer(link, fault);
    else if (!link->base.has_answered)
        note_silence(link, fault);
    peer_link_send(&link->base);
}

/* Handles the end of a connection. A failure to connect, other than a refusal, counts as an
 * unanswered attempt. Such attempts suggest that another program has the port. The end of an
 * established connection does not count, because servers close idle connections. */
void call_note_closed(struct call_link *link, bool handshake_failed, const char *reason)
{
    bool is_refused = strcmp(reason, uv_strerror(UV_ECONNREFUSED)) == 0;
    enum peer_link_state state = link->base.state;

    assert(link->pending_calls == 0);
    assert(link->connection != NULL);
    link->connection = NULL;
    if (handshake_failed)
        peer_link_note_tls_failure(&link->base, reason);
    else if (!is_refused &&
             (state == PEER_LINK_CONNECTING || (state == PEER_LINK_CLOSING && !link->base.was_up)))
        note_silence(link, reason);
    peer_link_closed(&link->base, is_refused, reason);
}
