/* SPDX-License-Identifier: MIT */
/* http_transport.c -- sends messages as JSON over HTTP/1.1. call_transport.c receives them. */
#include "http_transport.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "call_parts.h"
#include "http1_client.h"
#include "protobuf_json.h"

/* The limit for the size of a JSON list of messages in one call. A single message may be larger. */
#define BATCH_BYTES_MAX (512u << 10)
/* The buffer for JSON keeps this much memory between messages. */
#define TEXT_KEPT_BYTES (512u << 10)
#define HTTP_MESSAGE_BYTES_MAX (96u << 20)

struct http_transport {
    struct call_transport base; /* must be first, so that pointers can be cast */
    struct byte_buffer text;    /* the JSON that is being written */
};

struct http_post { /* a call under way */
    struct call_link *link;
    uint64_t bytes;
    uint32_t messages;
};

static struct http_transport *http_transport_of(const struct peer_links *links)
{
    return (struct http_transport *)(uintptr_t)links;
}

/* ---- encoding ---- */

static int write_json(struct http_transport *http, const Decree__V1__Message *message,
                      struct frame **ret_frame)
{
    struct byte_buffer *text = &http->text;
    struct frame *frame;
    uint8_t *bytes;

    byte_buffer_reset(text, TEXT_KEPT_BYTES);
    protobuf_json_write(text, &message->base);
    if (text->size > http->base.links.config.message_bytes_max)
        return DECREE_TOO_LARGE;
    frame = text->failed ? NULL : frame_new_raw((uint32_t)text->size, &bytes);
    if (frame == NULL)
        return DECREE_NOMEM;
    memcpy(bytes, text->data, text->size);
    *ret_frame = frame;
    return 0;
}

static int http_wire_encode(struct peer_links *links, const struct peer_message *message,
                            struct frame **ret_frame)
{
    struct http_transport *http = http_transport_of(links);
    const Decree__V1__Message *wrapped = peer_proto_wrap(&http->base.sending,
                                                         links->config.cluster_id, message);
    int error = wrapped == NULL ? DECREE_NOMEM : write_json(http, wrapped, ret_frame);

    arena_reset(&http->base.sending);
    return error;
}

/* ---- the connection ---- */

static void on_http_ready(void *context)
{
    struct call_link *link = context;

    peer_link_ready(&link->base);
}

static void on_http_closed(void *context, const char *reason)
{
    struct call_link *link = context;

    call_note_closed(link, http1_client_handshake_failed(link->connection), reason);
}

static bool http_wire_connect(struct peer_link *base)
{
    struct call_link *link = call_link_of(base);
    struct http1_client_sink sink = {link, on_http_ready, on_http_closed};

    link->connection = http1_client_open(base->links->loop, &base->endpoint, NULL, &sink);
    return link->connection != NULL;
}

static void http_wire_disconnect(struct peer_link *link, const char *reason)
{
    http1_client_close(call_link_of(link)->connection, reason);
}

static const uv_tcp_t *http_wire_socket(const struct peer_link *link)
{
    return http1_client_socket(call_link_of(link)->connection);
}

/* ---- calls ---- */

/* Copies the reason for a failed call from an answer's body, which is untrusted. Control characters
 * and double quotes become spaces, so that it fits into one log line. */
static void copy_reason(char *ret_text, size_t text_size, unsigned status, const uint8_t *body,
                        size_t size)
{
    size_t at = 0;

    if (status != 0) /* With status 0, the body is an error text of this node's HTTP client. */
        at = (size_t)snprintf(ret_text, text_size, "status %u: ", status);
    for (size_t i = 0; i < size && at + 1 < text_size; i++)
        ret_text[at++] = body[i] < 0x20 || body[i] == '"' || body[i] == 0x7f ? ' ' : (char)body[i];
    while (at > 0 && ret_text[at - 1] == ' ')
        at--;
    ret_text[at] = '\0';
}

/* Returns true if this HTTP status is one that a decree member can send. Any other status comes
 * from another program. */
static bool is_status_of_member(unsigned status)
{
    return status == 200 || status == 400 || status == 403 || status == 409 || status == 413;
}

static void on_http_answer(void *context, unsigned status, const uint8_t *body, size_t size)
{
    struct http_post *post = context;
    char reason[PEER_LINKS_ERROR_BYTES];

    if (status != 200)
        copy_reason(reason, sizeof(reason), status, body, size);
    call_note_ended(post->link, post->bytes, post->messages, status == 200 ? NULL : reason,
                    is_status_of_member(status));
    free(post);
}

/* Writes the oldest messages of the queue as a JSON list, as many as fit into one call. */
static void write_list(struct byte_buffer *text, const struct send_queue *queue,
                       uint32_t *ret_count)
{
    const struct frame *frame = queue->first;
    uint32_t count = 0;

    byte_buffer_reset(text, TEXT_KEPT_BYTES);
    byte_buffer_append(text, "[", 1);
    do {
        if (count > 0)
            byte_buffer_append(text, ",", 1);
        byte_buffer_append(text, frame->pieces[0].iov_base, frame->size);
        frame = frame->next;
        count++;
    } while (frame != NULL && text->size + frame->size <= BATCH_BYTES_MAX);
    byte_buffer_append(text, "]", 1);
    *ret_count = count;
}

static bool http_post_text(struct call_link *link, const void *body, size_t size, uint32_t messages)
{
    struct http_post *post = calloc(1, sizeof(*post));
    struct http1_client_request request = {.method = "POST",
                                           .path = "/handle",
                                           .content_type = "application/json",
                                           .body = body,
                                           .body_size = size,
                                           .done = on_http_answer,
                                           .context = post};

    if (post == NULL)
        return false;
    *post = (struct http_post){link, size, messages};
    if (http1_client_send(link->connection, &request) != 0) {
        free(post);
        return false;
    }
    call_note_begun(link, size, messages);
    return true;
}

/* Sends the oldest messages of the queue in one call: a single one as it is, and several as a JSON
 * list. */
static bool http_post_oldest(struct call_link *link)
{
    struct byte_buffer *text = &http_transport_of(link->base.links)->text;
    struct send_queue *queue = &link->base.queue;
    const struct frame *first = queue->first;
    uint32_t count;
    bool is_sent;

    write_list(text, queue, &count);
    if (count == 1)
        is_sent = http_post_text(link, first->pieces[0].iov_base, first->size, 1);
    else
        is_sent = !text->failed && http_post_text(link, text->data, text->size, count);
    for (uint32_t i = 0; is_sent && i < count; i++)
        frame_free(send_queue_pop(queue));
    return is_sent;
}

static void http_wire_send(struct peer_link *base)
{
    struct call_link *link = call_link_of(base);

    while (call_may_begin(link) && http_post_oldest(link))
        ;
}

static void http_wire_probe(struct peer_link *base)
{
    struct frame *probe = call_new_probe(call_link_of(base));

    if (probe != NULL)
        (void)http_post_text(call_link_of(base), probe->pieces[0].iov_base, probe->size, 0);
    frame_free(probe);
}

/* ---- opening and closing ---- */

static void http_wire_release(struct peer_links *links)
{
    struct http_transport *http = http_transport_of(links);

    call_transport_release(&http->base);
    byte_buffer_release(&http->text);
    free(http);
}

static const struct peer_wire http_wire = {.name = "http",
                                           .link_bytes = sizeof(struct call_link),
                                           .message_bytes_max = HTTP_MESSAGE_BYTES_MAX,
                                           .has_answers = true,
                                           .encode = http_wire_encode,
                                           .connect = http_wire_connect,
                                           .disconnect = http_wire_disconnect,
                                           .send = http_wire_send,
                                           .probe = http_wire_probe,
                                           .pending_bytes = call_pending_bytes,
                                           .socket = http_wire_socket,
                                           .stop_listening = call_server_close,
                                           .release = http_wire_release};

int http_transport_open(struct transport **ret_transport, uv_loop_t *loop,
                        const struct peer_links_config *config, const struct transport_sink *sink,
                        char *error_text)
{
    return call_transport_new(ret_transport, sizeof(struct http_transport), &http_wire, loop,
                              config, sink, error_text);
}
