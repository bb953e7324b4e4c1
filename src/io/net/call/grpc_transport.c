/* SPDX-License-Identifier: MIT */
/* grpc_transport.c -- sends messages as protobuf over gRPC. call_transport.c receives them. */
#include "grpc_transport.h"

#include <stdio.h>
#include <stdlib.h>

#include "call_parts.h"
#include "grpc_client.h"
#include "grpc_parse.h"

#define SMALL_BYTES_MAX 16384u /* a message up to this size fits into one HTTP/2 frame */
#define GRPC_MESSAGE_BYTES_MAX (96u << 20)

struct grpc_post { /* a call under way */
    struct grpc_client_call call;
    struct call_link *link;
    struct frame *frame;
    uint32_t messages; /* the number of messages in the call; 0 for a probe */
};

/* ---- encoding ---- */

/* Encodes the message with the prefix that gRPC requires. */
static int write_protobuf(const struct peer_links *links, const Decree__V1__Message *message,
                          struct frame **ret_frame)
{
    size_t size = protobuf_c_message_get_packed_size(&message->base);
    uint8_t *bytes;

    if (size > links->config.message_bytes_max)
        return DECREE_TOO_LARGE;
    *ret_frame = frame_new_raw(GRPC_PREFIX_BYTES + (uint32_t)size, &bytes);
    if (*ret_frame == NULL)
        return DECREE_NOMEM;
    grpc_prefix_write(bytes, (uint32_t)size);
    (void)protobuf_c_message_pack(&message->base, bytes + GRPC_PREFIX_BYTES);
    return 0;
}

static int grpc_wire_encode(struct peer_links *links, const struct peer_message *message,
                            struct frame **ret_frame)
{
    struct arena *arena = &call_transport_of(links)->sending;
    const Decree__V1__Message *wrapped = peer_proto_wrap(arena, links->config.cluster_id, message);
    int error = wrapped == NULL ? DECREE_NOMEM : write_protobuf(links, wrapped, ret_frame);

    arena_reset(arena);
    return error;
}

/* ---- the connection ---- */

static void on_grpc_ready(void *context)
{
    struct call_link *link = context;

    peer_link_ready(&link->base);
}

static void on_grpc_closed(void *context, const char *reason)
{
    struct call_link *link = context;

    call_note_closed(link, grpc_client_handshake_failed(link->connection), reason);
}

static bool grpc_wire_connect(struct peer_link *base)
{
    struct call_link *link = call_link_of(base);
    struct grpc_client_sink sink = {link, on_grpc_ready, on_grpc_closed};

    link->connection = grpc_client_open(base->links->loop, &base->endpoint, &sink);
    return link->connection != NULL;
}

static void grpc_wire_disconnect(struct peer_link *link, const char *reason)
{
    grpc_client_close(call_link_of(link)->connection, reason);
}

static const uv_tcp_t *grpc_wire_socket(const struct peer_link *link)
{
    return grpc_client_socket(call_link_of(link)->connection);
}

/* ---- calls ---- */

static void on_grpc_answer(struct grpc_client_call *call)
{
    struct grpc_post *post = call->context;
    struct call_link *link = post->link;
    struct reply reply = call->reply;
    char reason[PEER_LINKS_ERROR_BYTES];
    uint64_t bytes = post->frame->size;
    uint32_t messages = post->messages;

    if (link->sending == post)
        link->sending = NULL;
    frame_free(post->frame);
    free(post);
    reason[0] = '\0';
    if (reply.code != GRPC_OK)
        (void)snprintf(reason, sizeof(reason), "%s: %.400s", grpc_status_name(reply.code),
                       reply.text);
    for (char *at = reason; *at != '\0'; at++)
        *at = *at == '"' || (unsigned char)*at < 0x20 ? ' ' : *at;
    call_note_ended(link, bytes, messages, reply.code == GRPC_OK ? NULL : reason,
                    reply.http_status != 0);
    reply_release(&reply);
}

/* Returns true while a large message is being sent. No other call may start meanwhile. HTTP/2
 * would interleave the two, and the later message could arrive first. Small messages need no
 * such wait, because they arrive in the order of their calls. */
static bool is_sending_large(const struct call_link *link)
{
    const struct grpc_post *post = link->sending;

    return post != NULL && post->call.body_sent < post->call.body_size;
}

/* Starts a call. It takes ownership of `post` and `frame`, and frees them when the call ends. */
static void grpc_post_start(struct grpc_post *post, struct call_link *link, struct frame *frame,
                            uint32_t messages)
{
    post->link = link;
    post->messages = messages;
    post->frame = frame;
    post->call = (struct grpc_client_call){.path = "/decree.v1.Peer/Handle",
                                           .body = frame->pieces[0].iov_base,
                                           .body_size = frame->size,
                                           .done = on_grpc_answer,
                                           .context = post};
    link->sending = frame->size > SMALL_BYTES_MAX ? post : NULL;
    call_note_begun(link, frame->size, messages);
    grpc_client_start(link->connection, &post->call);
}

static bool grpc_post_oldest(struct call_link *link)
{
    struct grpc_post *post = is_sending_large(link) ? NULL : calloc(1, sizeof(*post));

    if (post == NULL)
        return false;
    grpc_post_start(post, link, send_queue_pop(&link->base.queue), 1);
    return true;
}

/* Starts calls for the queued messages, unless the connection is ending. On such a connection, each
 * call would fail at once and start the next one from its callback. With a long queue, that
 * recursion would overflow the stack. */
static void grpc_wire_send(struct peer_link *base)
{
    struct call_link *link = call_link_of(base);

    while (call_may_begin(link) && !grpc_client_is_going_away(link->connection) &&
           grpc_post_oldest(link))
        ;
}

static void grpc_wire_flush(struct peer_link *link)
{
    grpc_client_flush(call_link_of(link)->connection);
}

static void grpc_wire_probe(struct peer_link *base)
{
    struct frame *probe = call_new_probe(call_link_of(base));
    struct grpc_post *post = probe == NULL ? NULL : calloc(1, sizeof(*post));

    if (post == NULL)
        frame_free(probe);
    else
        grpc_post_start(post, call_link_of(base), probe, 0);
}

/* ---- opening and closing ---- */

static void grpc_wire_release(struct peer_links *links)
{
    struct call_transport *transport = call_transport_of(links);

    call_transport_release(transport);
    free(transport);
}

static const struct peer_wire grpc_wire = {.name = "grpc",
                                           .link_bytes = sizeof(struct call_link),
                                           .message_bytes_max = GRPC_MESSAGE_BYTES_MAX,
                                           .has_answers = true,
                                           .encode = grpc_wire_encode,
                                           .connect = grpc_wire_connect,
                                           .disconnect = grpc_wire_disconnect,
                                           .send = grpc_wire_send,
                                           .flush = grpc_wire_flush,
                                           .probe = grpc_wire_probe,
                                           .pending_bytes = call_pending_bytes,
                                           .socket = grpc_wire_socket,
                                           .stop_listening = call_server_close,
                                           .release = grpc_wire_release};

int grpc_transport_open(struct transport **ret_transport, uv_loop_t *loop,
                        const struct peer_links_config *config, const struct transport_sink *sink,
                        char *error_text)
{
    return call_transport_new(ret_transport, sizeof(struct call_transport), &grpc_wire, loop,
                              config, sink, error_text);
}
