/* SPDX-License-Identifier: MIT */
/* fuzz_http2.c -- sends fuzzed frames to the real HTTP/2 server, over a pair of sockets.
 *
 * Input: a byte for the size of the portions, and what follows the preface and the first SETTINGS. The server echoes
 * each body; a path that begins with /p gets it back in pieces. All that the server writes must be frames whose
 * headers can be decoded, and no stream may be left when the connection is gone.
 */
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fuzz.h"
#include "http2_connection.h"

#define IDLE_TURNS 3u

struct echo {
    struct http2_stream stream; /* must be the first field */
    bool wants_pieces;
};

struct bed {
    int socket;
    struct byte_buffer answers;
};

static const struct http2_field HEADERS[] = {HTTP2_FIELD(":status", "200"),
                                             HTTP2_FIELD("content-type", "application/grpc")};
static const struct http2_field TRAILERS[] = {HTTP2_FIELD("grpc-status", "0")};

static void on_begin(struct http2_stream *stream)
{
    ((struct echo *)stream)->wants_pieces = false;
}

static void on_header(struct http2_stream *stream, const uint8_t *name, size_t name_size,
                      const uint8_t *value, size_t value_size)
{
    if (fuzz_equal(name, name_size, ":path", strlen(":path")))
        ((struct echo *)stream)->wants_pieces = value_size > 1 && value[1] == 'p';
}

static void on_head(struct http2_stream *stream)
{
    if (!((struct echo *)stream)->wants_pieces)
        return;
    http2_take_parts(stream);
    http2_answer_begin(stream, HEADERS, FUZZ_COUNT(HEADERS));
}

static void on_body(struct http2_stream *stream)
{
    if (stream->in.data[0] == '!' && !stream->in_parts)
        http2_answer(stream, HEADERS, 1, NULL, 0);
    else if (stream->in_parts)
        http2_offer(stream);
}

static int on_request(struct http2_stream *stream)
{
    size_t size = stream->in.size;
    uint8_t *dest;

    if (!stream->in_parts) {
        byte_buffer_append(&stream->out, stream->in.data, size);
        http2_answer(stream, HEADERS, FUZZ_COUNT(HEADERS), TRAILERS, size % 2);
        return 0;
    }
    if (size > 0 && http2_answer_room(stream, size, 64, &dest) == 0) {
        memcpy(dest, stream->in.data, size);
        http2_answer_more(stream, size);
        http2_drop_part(stream, size);
    }
    if (stream->complete && stream->in.size == 0)
        http2_answer_end(stream, TRAILERS, 1);
    return 0;
}

static void ignore_stream(struct http2_stream *) {}

static void on_closed(void *) {}

static bool bed_turn(struct bed *bed)
{
    ssize_t count;

    uv_run(uv_default_loop(), UV_RUN_NOWAIT);
    count = read(bed->socket, byte_buffer_reserve(&bed->answers, 4096), 4096);
    byte_buffer_grew(&bed->answers, count > 0 ? (size_t)count : 0);
    return count > 0;
}

static int bed_send(void *context, const uint8_t *data, size_t size)
{
    struct bed *bed = context;
    bool is_sent = write(bed->socket, data, size) == (ssize_t)size;

    (void)bed_turn(bed);
    return !is_sent;
}

static void bed_run(struct bed *bed)
{
    for (unsigned idle = 0; idle < IDLE_TURNS; idle++)
        if (bed_turn(bed))
            idle = 0;
}

static void assert_decodes(nghttp2_hd_inflater *inflater, const uint8_t *block, size_t size)
{
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
        nghttp2_nv field;
        ssize_t taken = nghttp2_hd_inflate_hd2(inflater, &field, &flags, block, size, 1);

        assert(taken >= 0);
        block += taken;
        size -= (size_t)taken;
    }
    nghttp2_hd_inflate_end_headers(inflater);
}

/* Returns true if a request was answered, and the connection was not broken. */
static bool check_answers(const struct byte_buffer *answers)
{
    bool is_answered = false, is_broken = false;
    nghttp2_hd_inflater *inflater;
    struct reader reader;

    assert(nghttp2_hd_inflate_new(&inflater) == 0);
    reader_init(&reader, answers->data, answers->size);
    while (reader_left(&reader) >= HTTP2_HEAD_BYTES) {
        const uint8_t *head = read_bytes(&reader, HTTP2_HEAD_BYTES);
        size_t size = http2_read_u32(head) >> 8;
        const uint8_t *payload = read_bytes(&reader, size);

        assert(size <= HTTP2_PAYLOAD_BYTES_MAX && head[3] <= NGHTTP2_WINDOW_UPDATE);
        if (payload == NULL)
            break;
        if (head[3] == NGHTTP2_HEADERS)
            assert_decodes(inflater, payload, size);
        is_answered |= head[3] == NGHTTP2_HEADERS;
        is_broken |= head[3] == NGHTTP2_GOAWAY;
    }
    nghttp2_hd_inflate_del(inflater);
    return is_answered && !is_broken;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    static const uint8_t GREETING[] = NGHTTP2_CLIENT_MAGIC "\0\0\0\4\0\0\0\0\0";
    static const struct http2_handler handler = {.stream_bytes = sizeof(struct echo),
                                                 .begin = on_begin,
                                                 .header = on_header,
                                                 .head = on_head,
                                                 .body = on_body,
                                                 .whole = ignore_stream,
                                                 .request = on_request,
                                                 .closed = ignore_stream};
    static const struct http2_limits limits = {
        .connection_streams_max = 12, .header_count_max = 8, .request_ms = UINT32_MAX};
    struct http2_server *server;
    struct channel *channel;
    struct bed bed = {0};
    bool is_accepted;
    int sockets[2];

    if (size == 0)
        return false;
    (void)signal(SIGPIPE, SIG_IGN);
    channel = calloc(1, sizeof(*channel));
    assert(http2_open(&server, uv_default_loop(), &handler, NULL, &limits, NULL) == 0);
    assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets) == 0);
    assert(channel_init(channel, uv_default_loop()) == 0);
    assert(uv_tcp_open(&channel->tcp, sockets[1]) == 0);
    bed.socket = sockets[0];
    http2_connection_adopt(server, channel, GREETING, sizeof(GREETING) - 1);
    (void)fuzz_in_portions(data + 1, size - 1, data[0], bed_send, &bed);
    bed_run(&bed);
    close(bed.socket);
    bed_run(&bed);
    assert(server->counters.connections == 0 && server->counters.streams == 0);
    assert(server->counters.answer_bytes == 0);
    http2_close(server, 0, on_closed, NULL);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    http2_free(server);
    is_accepted = check_answers(&bed.answers);
    byte_buffer_release(&bed.answers);
    return is_accepted;
}

#define FRAME(type, flags, id, payload) \
    http2_write_frame(&frames, NGHTTP2_##type, flags, id, payload, sizeof(payload) - 1)

static void add_seed(struct http2_writer *frames, uint8_t portion)
{
    struct byte_buffer input = {0};

    byte_buffer_append(&input, &portion, 1);
    byte_buffer_append(&input, frames->bytes.data, frames->bytes.size);
    fuzz_seed(&input);
    byte_buffer_release(&input);
    byte_buffer_release(&frames->bytes);
}

void fuzz_make_seeds(void)
{
    const uint8_t whole = NGHTTP2_FLAG_END_HEADERS, end = NGHTTP2_FLAG_END_STREAM;
    struct http2_writer frames = {0};

    FRAME(SETTINGS, NGHTTP2_FLAG_ACK, 0, "");
    FRAME(HEADERS, NGHTTP2_FLAG_PADDED | NGHTTP2_FLAG_PRIORITY, 1, "\1\0\0\0\0\7\x83\0");
    FRAME(CONTINUATION, whole, 1, "\x44\2/a");
    FRAME(DATA, NGHTTP2_FLAG_PADDED | end, 1, "\2abc\0\0");
    FRAME(HEADERS, whole, 3, "\x83\xbe");
    FRAME(DATA, 0, 3, "!");
    FRAME(PING, 0, 0, "12345678");
    FRAME(HEADERS, whole | end, 5, "\x82\x84");
    add_seed(&frames, 7);
    FRAME(SETTINGS, 0, 0, "\0\1\0\0\0\0\0\4\0\0\0\2");
    FRAME(HEADERS, whole, 1, "\x83\x44\2/p");
    FRAME(HEADERS, whole, 3, "\x83\xbe");
    FRAME(DATA, 0, 1, "hello");
    FRAME(DATA, 0, 3, "there");
    FRAME(WINDOW_UPDATE, 0, 1, "\0\0\0\2");
    FRAME(RST_STREAM, 0, 3, "\0\0\0\10");
    FRAME(SETTINGS, 0, 0, "\0\4\0\0\1\0");
    FRAME(HEADERS, whole | end, 1, "\0\1a\1b");
    FRAME(GOAWAY, 0, 0, "\0\0\0\0\0\0\0\0bye");
    add_seed(&frames, 20);
}
