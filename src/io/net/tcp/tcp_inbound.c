/* SPDX-License-Identifier: MIT */
/* tcp_inbound.c -- the connections that the tcp transport accepts. Each is a stranger until it has
 * sent a valid hello, and then carries the messages of one peer. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "address_list.h"
#include "fork_guard.h"
#include "tcp_parts.h"

/* ---- questions over HTTP ---- */

/* Any program, such as curl, may ask for the chosen value or the roster:
 *
 *     GET /value HTTP/1.1             200 and the value's bytes, or 503 while none is chosen
 *     GET /roster HTTP/1.1            likewise
 *     GET /version HTTP/1.1           200 and peer_links_config.version, if that is set
 *
 * The connection ends after one answer. Until then it counts as a connection without a hello, so the limits on their
 * number and their time apply to it. A frame begins with the byte 0xc4, so it cannot be mistaken for a request.
 */

#define METHOD "GET "
#define REQUEST_BYTES_MAX 8192u
#define HEAD_BYTES 256u

struct answer {
    struct inbound *inbound;
    struct decree_value *value; /* the body; NULL if `head` has the whole answer */
    uv_write_t write;
    char head[HEAD_BYTES];
};

static void inbound_close(struct inbound *inbound);
static void inbound_reject(struct inbound *inbound, const char *reason);
static void tcp_listener_admit(struct inbound *inbound, decree_node_id peer, bool is_urgent);
static void tcp_listener_forget(struct inbound *inbound);
static void tcp_listener_close_replaced(const struct inbound *inbound);

/* Returns true if the bytes so far are the beginning of an HTTP request. */
static bool question_begins(const uint8_t *data, size_t size)
{
    size_t letters = size < strlen(METHOD) ? size : strlen(METHOD);

    return size > 0 && memcmp(data, METHOD, letters) == 0;
}

static void on_question_answered(uv_write_t *write, int status)
{
    struct answer *answer = write->data;

    (void)status; /* an error is ignored, because the client may have left */
    decree_value_unref(answer->value);
    inbound_close(answer->inbound);
    free(answer);
}

static void write_answer_head(struct answer *answer, const char *status, const char *type,
                              const char *text)
{
    int size = snprintf(answer->head, sizeof(answer->head),
                        "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
                        "Connection: close\r\n\r\n%s",
                        status, type, answer->value == NULL ? strlen(text) : answer->value->size,
                        text);

    assert(size > 0);
    assert((size_t)size < sizeof(answer->head));
}

/* Answers the request with the source's value, or with `json`. Both are NULL for an unknown path. */
static void answer_question(struct inbound *inbound, const struct value_source *source,
                            const char *json)
{
    bool is_synod = inbound->tcp->links.config.value != NULL;
    struct answer *answer = calloc(1, sizeof(*answer));
    uv_buf_t pieces[2];

    if (answer == NULL) {
        inbound_close(inbound);
        return;
    }
    answer->inbound = inbound;
    answer->write.data = answer;
    if (source != NULL)
        answer->value = decree_value_ref(source->value(source->context));
    if (json != NULL)
        write_answer_head(answer, "200 OK", "application/json", json);
    else if (source == NULL)
        write_answer_head(answer, "404 Not Found", "text/plain",
                          is_synod ? "only /value is available\n" : "only /roster is available\n");
    else if (answer->value == NULL)
        write_answer_head(answer, "503 Service Unavailable", "text/plain",
                          is_synod ? "not chosen yet\n" : "this node has no roster\n");
    else
        write_answer_head(answer, "200 OK", "application/octet-stream", "");
    pieces[0] = uv_buf_init(answer->head, (unsigned)strlen(answer->head));
    if (answer->value != NULL)
        pieces[1] = uv_buf_init((char *)(uintptr_t)answer->value->data, answer->value->size);
    channel_read_stop(&inbound->channel);
    if (channel_write(&answer->write, &inbound->channel, pieces, answer->value == NULL ? 1 : 2,
                      on_question_answered) != 0)
        on_question_answered(&answer->write, 0);
}

/* Returns true if the head of the request has arrived, up to its empty line. */
static bool question_is_complete(const uint8_t *data, size_t size)
{
    return memmem(data, size, "\r\n\r\n", 4) != NULL || memmem(data, size, "\n\n", 2) != NULL;
}

/* Returns true if the request has Accept-Language, which a web page cannot remove. A page could
 * otherwise send queries here, and read the answers after it has pointed its own name at this node. */
static bool question_is_of_browser(const uint8_t *data, size_t size)
{
    static const char header[] = "\naccept-language:";

    for (size_t at = 0; at + strlen(header) <= size; at++)
        if (strncasecmp((const char *)data + at, header, strlen(header)) == 0)
            return true;
    return false;
}

static bool question_is(const char *asked, const uint8_t *data, size_t size)
{
    size_t length = strlen(asked);

    if (size <= length || memcmp(data, asked, length) != 0)
        return false;
    return data[length] == ' ' || data[length] == '?' || data[length] == '\r' ||
           data[length] == '\n';
}

static const struct value_source *question_source(const struct peer_links_config *config,
                                                  const uint8_t *data, size_t size)
{
    if (question_is(METHOD "/value", data, size))
        return config->value;
    return question_is(METHOD "/roster", data, size) ? config->roster : NULL;
}

static void question_pass_query(const struct value_source *source, const uint8_t *data, size_t size)
{
    size_t begin = strlen(METHOD "/roster?"), end = begin;

    if (source == NULL || source->on_query == NULL || size < begin ||
        memcmp(data, METHOD "/roster?", begin) != 0)
        return;
    while (end < size && data[end] > ' ')
        end++;
    source->on_query(source->context, (const char *)data + begin, end - begin);
}

/* Takes the bytes of an HTTP request, and answers when it is complete. The connection then closes
 * by itself. */
static void question_take(struct inbound *inbound, const uint8_t *data, size_t size)
{
    assert(inbound->peer == 0);
    assert(question_begins(data, size));
    if (question_is_of_browser(data, size)) {
        inbound_reject(inbound, "a request of a browser");
    } else if (question_is_complete(data, size)) {
        question_pass_query(inbound->tcp->links.config.roster, data, size);
        answer_question(
            inbound, question_source(&inbound->tcp->links.config, data, size),
            question_is(METHOD "/version", data, size) ? inbound->tcp->links.config.version : NULL);
    } else if (size > REQUEST_BYTES_MAX) {
        inbound_reject(inbound, "an overlong request");
    }
}

/* ---- one connection ---- */

/* A frame is decoded only after three checks: its size must be allowed, all its bytes must have
 * arrived, and its checksum must be right. The first fault ends the connection. With TLS, no byte
 * gets here before the handshake has passed.
 */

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

/* The struct stays until libuv has closed the socket. */
static void inbound_close(struct inbound *inbound)
{
    if (inbound->is_closing)
        return;
    inbound->is_closing = true;
    votes_drop(inbound);
    tcp_listener_forget(inbound);
    channel_close(&inbound->channel, on_inbound_closed);
}

/* Logs the reason, counts the rejection, and closes the connection. */
static void inbound_reject(struct inbound *inbound, const char *reason)
{
    uint32_t suppressed;

    assert(!inbound->is_closing);
    inbound->tcp->links.counters.rejected++;
    if (peer_links_may_log(&inbound->tcp->links, &suppressed))
        log_warn(inbound->tcp->links.config.logger, "connection_refused",
                 "remote=%s peer=%u reason=\"%s\" suppressed=%u", inbound->remote, inbound->peer,
                 reason, suppressed);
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

#define ELSEWHERE_TEXT "meant for another member"

/* Checks a hello. Returns the reason for refusing it, or NULL. */
static const char *judge_hello(struct tcp *tcp, const struct hello *hello)
{
    const struct peer_links_config *config = &tcp->links.config;

    if (hello->cluster_id != config->cluster_id && !config->hears_all)
        return "another cluster, or the same with other settings: its first members, its token or its quorums differ, or its backup (found_from, or a snapshot)";
    if (!peer_links_admits(&tcp->links, hello->from))
        return "not a member";
    return hello->to != hello->from && peer_links_receives(&tcp->links, hello->to) ? NULL
                                                                                   : ELSEWHERE_TEXT;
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
    inbound->process = hello.process;
    inbound->receiver = tcp->links.config.hears_all ? tcp->links.config.self : hello.to;
    tcp_listener_admit(inbound, hello.from, hello.urgent);
    inbound->takes_votes = hello.takes_votes;
    inbound->takes_receipts = hello.has_receipts;
    hello = (struct hello){hello.cluster_id,   hello.to, hello.from, hello.urgent, false,
                           hello.has_receipts, 0};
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
                               inbound->receiver, &decoded);

    assert(inbound->peer != 0);
    assert(!inbound->is_closing);
    if (error == DECREE_CORRUPT)
        return "a malformed message";
    if (error != 0) /* no memory: the message is lost */
        return NULL;
    message = peer_letter_message(&decoded);
    if (peer_message_is(&message, MEMBER_PROBE))
        inbound->receipt_due_ms = 0;
    else if (peer_links_wants(&tcp->links, &message))
        peer_links_deliver(&tcp->links, &message, inbound->remote);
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

static void on_inbound_alloc(uv_handle_t *handle, size_t, uv_buf_t *ret_buffer)
{
    struct inbound *inbound = handle->data;
    size_t size = 0;
    uint8_t *data = inbox_space(&inbound->inbox, &size);

    /* Without memory, libuv reports ENOBUFS to on_inbound_read(). */
    *ret_buffer = (uv_buf_t){.base = (char *)data, .len = data == NULL ? 0 : size};
}

static void on_inbound_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *)
{
    struct inbound *inbound = stream->data;
    struct peer_pair *pair = peer_links_find(&inbound->tcp->links, inbound->peer);
    /* Copy the flag before handling the frames, because the peer's hello sets it. That way no
     * receipt is sent back for the hello itself. */
    bool takes_receipts = inbound->takes_receipts;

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
    if (inbound->peer != 0 && !peer_links_receives(&inbound->tcp->links, inbound->receiver)) {
        inbound_reject(inbound, ELSEWHERE_TEXT);
        return;
    }
    if (pair != NULL)
        pair->bytes_received += (uint64_t)count;
    assert(inbound->inbox.chunk != NULL);
    inbound->read_ms = uv_now(inbound->tcp->links.loop);
    inbox_filled(&inbound->inbox, (size_t)count);
    while (take_frame(inbound))
        ;
    if (takes_receipts && !inbound->is_closing && inbound->read_ms >= inbound->receipt_due_ms) {
        votes_send_receipt(inbound);
        tcp_listener_close_replaced(inbound);
    }
}

/* Accepts a connection. Errors: NOMEM: the connection still waits to be accepted; IO: the
 * connection is gone. */
static int inbound_accept(struct inbound **ret_inbound, struct tcp *tcp)
{
    struct inbound *inbound = calloc(1, sizeof(*inbound));
    struct tls_policy tls;
    int error;

    if (inbound == NULL)
        return DECREE_NOMEM;
    *inbound = (struct inbound){.tcp = tcp, .since_ms = uv_now(tcp->links.loop)};
    inbox_init(&inbound->inbox);
    error = channel_init(&inbound->channel, tcp->links.loop);
    assert(error == 0);
    loop_part_hold(&tcp->links.part);
    inbound->channel.tcp.data = inbound;
    error = listener_accept(&tcp->listener, &inbound->channel.tcp, &tls);
    fork_guard_add_socket(&inbound->channel.tcp);
    if (error == 0)
        error = uv_tcp_keepalive(&inbound->channel.tcp, 1, KEEPALIVE_S);
    if (error == 0)
        error = uv_tcp_nodelay(&inbound->channel.tcp, 1);
    if (error == 0)
        error = channel_accept(&inbound->channel, &tls, false);
    if (error == 0)
        error = channel_read_start(&inbound->channel, on_inbound_alloc, on_inbound_read);
    if (error == 0) {
        address_of_peer(&inbound->channel.tcp, inbound->remote);
        *ret_inbound = inbound;
        return 0;
    }
    inbound->is_closing = true;
    channel_close(&inbound->channel, on_inbound_closed);
    return DECREE_IO;
}

/* ---- the listener ---- */

/* Each peer has two connections here, one of them for urgent messages. A new connection replaces
 * the peer's old one of the same kind, because a peer connects again only after it has lost the
 * old one. A connection of another process stays until it falls silent. Otherwise a copy of a member
 * would cut off the original.
 *
 * The number of connections without a hello ("strangers") is limited: when there are too many,
 * the oldest is closed. A member sends its hello at once, so a crowd of silent connections
 * cannot keep it out. Connections of guests (peer_links.h) are limited in the same way.
 *
 * When file descriptors run out, libuv accepts and closes the connections that wait, so the loop
 * does not spin.
 */

#define BACKLOG 511
/* A connection that could not be accepted for lack of memory is tried again after this time. */
#define ACCEPT_AGAIN_MS 100u
/* The limit for connections from nodes that are not peers. It leaves room for a whole cluster,
 * because a node that was down for long may know none of the current members. */
#define GUEST_CONNECTIONS_MAX 64u
/* This many further processes may be connected as the same peer. */
#define OTHER_PROCESSES_MAX 3u

static void list_append_inbound(struct inbounds *list, struct inbound *inbound)
{
    assert((list->first == NULL) == (list->last == NULL));
    assert((list->first == NULL) == (list->count == 0));
    inbound->previous = list->last;
    inbound->next = NULL;
    if (list->last == NULL)
        list->first = inbound;
    else
        list->last->next = inbound;
    list->last = inbound;
    list->count++;
}

static void list_remove_inbound(struct inbounds *list, struct inbound *inbound)
{
    assert(list->count > 0);
    if (inbound->previous == NULL)
        list->first = inbound->next;
    else
        inbound->previous->next = inbound->next;
    if (inbound->next == NULL)
        list->last = inbound->previous;
    else
        inbound->next->previous = inbound->previous;
    list->count--;
}

/* Sets the timer for the timeout of the oldest connection without a hello, or for the next attempt
 * to accept. */
static void set_listener_timer(struct tcp *tcp)
{
    const struct inbound *oldest = tcp->strangers.first;
    uint64_t now_ms = uv_now(tcp->links.loop), delay_ms = UINT64_MAX;

    if (oldest != NULL) {
        uint64_t end_ms = oldest->since_ms + tcp->links.config.hello_timeout_ms;

        delay_ms = end_ms > now_ms ? end_ms - now_ms : 0;
    }
    if (listener_has_waiting(&tcp->listener) && delay_ms > ACCEPT_AGAIN_MS)
        delay_ms = ACCEPT_AGAIN_MS;
    if (delay_ms == UINT64_MAX)
        loop_part_stop_timer(&tcp->links.part);
    else
        loop_part_set_timer(&tcp->links.part, delay_ms, 0);
}

static void accept_waiting(struct tcp *tcp)
{
    assert(!tcp->links.part.is_closing);
    while (listener_has_waiting(&tcp->listener)) {
        struct inbound *inbound;
        int error = inbound_accept(&inbound, tcp);

        if (error == DECREE_NOMEM)
            return;
        if (error != 0)
            continue;
        tcp->links.counters.accepted++;
        list_append_inbound(&tcp->strangers, inbound);
        if (tcp->strangers.count > tcp->links.config.strangers_max)
            inbound_reject(tcp->strangers.first, "too many connections without a hello");
    }
}

static void on_listener_timer(void *context)
{
    struct tcp *tcp = context;
    uint64_t now_ms = uv_now(tcp->links.loop);

    accept_waiting(tcp);
    while (tcp->strangers.first != NULL &&
           tcp->strangers.first->since_ms + tcp->links.config.hello_timeout_ms <= now_ms)
        inbound_reject(tcp->strangers.first, "no hello in time");
    set_listener_timer(tcp);
}

static void on_connection(void *context, int status)
{
    struct tcp *tcp = context;
    uint32_t suppressed;

    if (status == 0)
        accept_waiting(tcp);
    else if (peer_links_may_log(&tcp->links, &suppressed))
        log_warn(tcp->links.config.logger, "accept_failed", "reason=\"%s\" suppressed=%u",
                 uv_strerror(status), suppressed);
    if (listener_has_waiting(&tcp->listener) || !loop_part_has_timer(&tcp->links.part))
        set_listener_timer(tcp);
}

static void close_oldest_guests(struct tcp *tcp)
{
    uint32_t guests = 0;

    for (struct inbound *inbound = tcp->members.last, *older; inbound != NULL; inbound = older) {
        older = inbound->previous;
        if (peer_links_find(&tcp->links, inbound->peer) == NULL && ++guests > GUEST_CONNECTIONS_MAX)
            inbound_close(inbound);
    }
}

static void tcp_listener_close_replaced(const struct inbound *inbound)
{
    const struct tcp *tcp = inbound->tcp;
    uint32_t others = 0;

    for (struct inbound *other = tcp->members.last, *older; other != NULL; other = older) {
        older = other->previous;
        if (other == inbound || other->peer != inbound->peer ||
            other->is_urgent != inbound->is_urgent)
            continue;
        if (other->process == inbound->process ||
            inbound->read_ms - other->read_ms > tcp->links.config.delivery_timeout_ms ||
            ++others > OTHER_PROCESSES_MAX)
            inbound_close(other);
    }
}

/* Admits a connection that has sent its hello. */
static void tcp_listener_admit(struct inbound *inbound, decree_node_id peer, bool is_urgent)
{
    struct tcp *tcp = inbound->tcp;

    assert(inbound->peer == 0);
    list_remove_inbound(&tcp->strangers, inbound);
    inbound->peer = peer;
    inbound->is_urgent = is_urgent;
    list_append_inbound(&tcp->members, inbound);
    tcp_listener_close_replaced(inbound);
    close_oldest_guests(tcp);
}

/* Removes a connection that is closing from the listener's lists. */
static void tcp_listener_forget(struct inbound *inbound)
{
    struct tcp *tcp = inbound->tcp;

    list_remove_inbound(inbound->peer == 0 ? &tcp->strangers : &tcp->members, inbound);
}

int tcp_listener_open(struct tcp *tcp, char *error_text)
{
    const struct peer_links_config *config = &tcp->links.config;
    int error;

    listener_init(&tcp->listener, &tcp->links.part, BACKLOG, on_connection);
    error = listener_add(&tcp->listener, config->listen_host, config->listen_port, &config->tls,
                         &tcp->links.port);
    if (error != 0)
        return peer_links_listen_failed(&tcp->links, error, error_text);
    for (uint32_t i = 0; i < config->more_listen_count; i++) {
        const struct peer_address *more = &config->more_listen[i];
        const struct tls_policy tls = peer_links_more_policy(&tcp->links, more);
        uint16_t port;

        error = listener_add(&tcp->listener, more->host, more->port, &tls, &port);
        if (error != 0)
            peer_links_more_failed(&tcp->links, more, error);
    }
    return 0;
}

void tcp_listener_close(struct peer_links *links)
{
    struct tcp *tcp = (struct tcp *)links;

    while (tcp->strangers.first != NULL)
        inbound_close(tcp->strangers.first);
    while (tcp->members.first != NULL)
        inbound_close(tcp->members.first);
    listener_close(&tcp->listener);
}

const struct loop_part_calls tcp_listener_calls = {.timer = on_listener_timer};
