/* SPDX-License-Identifier: MIT */
/* http2_pair.c -- see http2_pair.h. */
#include "http2_pair.h"

#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#define READ_BYTES 65536u

static const struct http2_field HEADERS[] = {HTTP2_FIELD(":status", "200"),
                                             HTTP2_FIELD("content-type", "application/grpc")};
static const struct http2_field TRAILER = HTTP2_FIELD("grpc-status", "0");

static struct pair pair;

/* ---- outcomes ---- */

static void digest_add(uint32_t *digest, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        *digest = (*digest + bytes[i] + 1) * 16777619u;
}

static void digest_field(uint32_t *digest, const uint8_t *name, size_t name_size,
                         const uint8_t *value, size_t value_size)
{
    digest_add(digest, name, name_size);
    digest_add(digest, (const uint8_t *)"=", 1);
    digest_add(digest, value, value_size);
}

static void side_deliver(struct pair_side *side, int32_t id, const struct byte_buffer *body)
{
    assert(side->outcome.streams[id].request == 0);
    side->outcome.streams[id].request = side->fields[id];
    digest_add(&side->outcome.streams[id].request, body->data, body->size);
}

static void side_read_block(struct pair_side *side, uint32_t *digest, const uint8_t *block,
                            size_t size)
{
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
        nghttp2_nv field;
        ssize_t taken = nghttp2_hd_inflate_hd2(side->inflater, &field, &flags, block, size, 1);

        assert(taken >= 0);
        if (flags & NGHTTP2_HD_INFLATE_EMIT)
            digest_field(digest, field.name, field.namelen, field.value, field.valuelen);
        block += taken;
        size -= (size_t)taken;
    }
    nghttp2_hd_inflate_end_headers(side->inflater);
}

static void side_read_frame(struct pair_side *side, const uint8_t *head, size_t size)
{
    const uint8_t *payload = head + HTTP2_HEAD_BYTES, type = head[3], flags = head[4];
    uint32_t id = http2_read_u32(head + 5);
    struct stream_outcome *stream;

    assert(id < PAIR_IDS && size <= HTTP2_PAYLOAD_BYTES_MAX);
    stream = &side->outcome.streams[id];
    if (type == NGHTTP2_HEADERS)
        side_read_block(side, &stream->answer, payload, size);
    else if (type == NGHTTP2_DATA)
        digest_add(&stream->answer, payload, size);
    else if (type == NGHTTP2_RST_STREAM && stream->reset == NO_CODE)
        stream->reset = http2_read_u32(payload);
    else if (type == NGHTTP2_GOAWAY)
        side->outcome.goaway = http2_read_u32(payload + 4);
    else if ((type == NGHTTP2_SETTINGS || type == NGHTTP2_PING) && (flags & NGHTTP2_FLAG_ACK))
        digest_add(&side->outcome.acks, head, HTTP2_HEAD_BYTES + size);
    if (type == NGHTTP2_HEADERS || type == NGHTTP2_DATA)
        stream->ends += (flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

static void side_read_output(struct pair_side *side)
{
    for (size_t at = 0, size; at < side->output.size; at += HTTP2_HEAD_BYTES + size) {
        size = http2_read_u32(side->output.data + at) >> 8;
        assert(at + HTTP2_HEAD_BYTES + size <= side->output.size);
        side_read_frame(side, side->output.data + at, size);
    }
    side->output.size = 0;
}

static void side_init(struct pair_side *side)
{
    side->outcome.goaway = NO_CODE;
    for (int id = 0; id < PAIR_IDS; id++)
        side->outcome.streams[id].reset = NO_CODE;
    assert(nghttp2_hd_inflate_new(&side->inflater) == 0);
}

static void side_release(struct pair_side *side)
{
    nghttp2_hd_inflate_del(side->inflater);
    byte_buffer_release(&side->output);
}

/* ---- decree's server ---- */

static void ours_ignore(struct http2_stream *) {}

static void ours_on_header(struct http2_stream *stream, const uint8_t *name, size_t name_size,
                           const uint8_t *value, size_t value_size)
{
    digest_field(&pair.ours.fields[stream->id], name, name_size, value, value_size);
}

static int ours_on_request(struct http2_stream *stream)
{
    side_deliver(&pair.ours, stream->id, &stream->in);
    byte_buffer_append(&stream->out, stream->in.data, stream->in.size);
    http2_answer(stream, HEADERS, 2, &TRAILER, 1);
    return 0;
}

static void ours_on_closed(void *) {}

static void ours_open(void)
{
    static const struct http2_handler handler = {.stream_bytes = sizeof(struct http2_stream),
                                                 .begin = ours_ignore,
                                                 .header = ours_on_header,
                                                 .head = ours_ignore,
                                                 .body = ours_ignore,
                                                 .whole = ours_ignore,
                                                 .request = ours_on_request,
                                                 .closed = ours_ignore};
    static const struct http2_limits limits = {.connection_streams_max = PAIR_OPEN_STREAMS_MAX,
                                               .greeting_ms = UINT32_MAX,
                                               .request_ms = UINT32_MAX};
    struct channel *channel = calloc(1, sizeof(*channel));
    uv_os_sock_t sockets[2];

    (void)signal(SIGPIPE, SIG_IGN);
    assert(http2_open(&pair.server, uv_default_loop(), &handler, NULL, &limits, NULL) == 0);
    assert(uv_socketpair(SOCK_STREAM, 0, sockets, UV_NONBLOCK_PIPE, UV_NONBLOCK_PIPE) == 0);
    assert(channel != NULL && channel_init(channel, uv_default_loop()) == 0);
    assert(uv_tcp_open(&channel->tcp, sockets[1]) == 0);
    pair.socket = sockets[0];
    http2_connection_adopt(pair.server, channel, (const uint8_t *)NGHTTP2_CLIENT_MAGIC,
                           NGHTTP2_CLIENT_MAGIC_LEN);
}

/* Runs the server until it has read the bytes or closed its socket, and sends nothing more. */
static void ours_send(const uint8_t *bytes, size_t size)
{
    ssize_t written, count;

    do {
        written = size > 0 ? write(pair.socket, bytes, size) : 0;
        if (written > 0) {
            bytes += written;
            size -= (size_t)written;
        }
        uv_run(uv_default_loop(), UV_RUN_NOWAIT);
        http2_flush(pair.server);
        count = read(pair.socket, byte_buffer_reserve(&pair.ours.output, READ_BYTES), READ_BYTES);
        byte_buffer_grew(&pair.ours.output, count > 0 ? (size_t)count : 0);
    } while (count > 0 || (written > 0 && size > 0));
}

/* ---- nghttp2's server ---- */

static nghttp2_nv theirs_field(const struct http2_field *field)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)field->name, (uint8_t *)(uintptr_t)field->value,
                        field->name_size, field->value_size, NGHTTP2_NV_FLAG_NONE};
}

static int theirs_on_header(nghttp2_session *session, const nghttp2_frame *frame,
                            const uint8_t *name, size_t name_size, const uint8_t *value,
                            size_t value_size, uint8_t flags, void *context)
{
    (void)session, (void)flags, (void)context;
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST)
        digest_field(&pair.theirs.fields[frame->hd.stream_id], name, name_size, value, value_size);
    return 0;
}

static int theirs_on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                          size_t size, void *context)
{
    (void)session, (void)flags, (void)context;
    byte_buffer_append(&pair.bodies[id], data, size);
    return 0;
}

static ssize_t theirs_echo(nghttp2_session *session, int32_t id, uint8_t *target, size_t room,
                           uint32_t *flags, nghttp2_data_source *source, void *)
{
    struct byte_buffer *body = source->ptr;
    size_t size = body->size < room ? body->size : room;
    nghttp2_nv trailer = theirs_field(&TRAILER);

    memcpy(target, body->data, size);
    body->size -= size;
    memmove(body->data, body->data + size, body->size);
    if (body->size == 0) {
        *flags = NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        assert(nghttp2_submit_trailer(session, id, &trailer, 1) == 0);
    }
    return (ssize_t)size;
}

static int theirs_on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *)
{
    nghttp2_nv headers[] = {theirs_field(&HEADERS[0]), theirs_field(&HEADERS[1])};
    nghttp2_nv trailer = theirs_field(&TRAILER);
    int32_t id = frame->hd.stream_id;
    nghttp2_data_provider echo = {.source.ptr = &pair.bodies[id], .read_callback = theirs_echo};

    if (frame->hd.type > NGHTTP2_HEADERS || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        return 0;
    side_deliver(&pair.theirs, id, &pair.bodies[id]);
    if (pair.bodies[id].size > 0)
        return nghttp2_submit_response(session, id, headers, 2, &echo);
    assert(nghttp2_submit_headers(session, 0, id, NULL, headers, 2, NULL) == 0);
    return nghttp2_submit_trailer(session, id, &trailer, 1);
}

static void theirs_send(const uint8_t *bytes, size_t size)
{
    ssize_t count = nghttp2_session_mem_recv(pair.session, bytes, size);

    assert(count >= 0);
    while ((count = nghttp2_session_mem_send(pair.session, &bytes)) > 0)
        byte_buffer_append(&pair.theirs.output, bytes, (size_t)count);
    assert(count == 0);
}

static void theirs_open(void)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, PAIR_OPEN_STREAMS_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, HTTP2_STREAM_WINDOW_BYTES},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}};
    nghttp2_session_callbacks *callbacks;

    assert(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, theirs_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, theirs_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, theirs_on_frame);
    assert(nghttp2_session_server_new(&pair.session, callbacks, NULL) == 0);
    nghttp2_session_callbacks_del(callbacks);
    assert(nghttp2_submit_settings(pair.session, 0, settings, 3) == 0);
    theirs_send((const uint8_t *)NGHTTP2_CLIENT_MAGIC, NGHTTP2_CLIENT_MAGIC_LEN);
}

/* ---- both ---- */

const struct pair *pair_begin(void)
{
    memset(&pair, 0, sizeof(pair));
    side_init(&pair.ours);
    side_init(&pair.theirs);
    ours_open();
    theirs_open();
    return &pair;
}

void pair_send(const uint8_t *frame, size_t size, size_t cut)
{
    if (cut > 0)
        ours_send(frame, cut);
    ours_send(frame + cut, size - cut);
    theirs_send(frame, size);
    side_read_output(&pair.ours);
    side_read_output(&pair.theirs);
}

void pair_close(void)
{
    close(pair.socket);
    while (pair.server->counters.connections > 0)
        uv_run(uv_default_loop(), UV_RUN_NOWAIT);
    assert(pair.server->counters.answer_bytes == 0);
    http2_close(pair.server, 0, ours_on_closed, NULL);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    http2_free(pair.server);
    nghttp2_session_del(pair.session);
    side_release(&pair.ours);
    side_release(&pair.theirs);
    for (int id = 0; id < PAIR_IDS; id++)
        byte_buffer_release(&pair.bodies[id]);
}
