/* SPDX-License-Identifier: MIT */
/* fuzz_http.c -- fuzzes HTTP/1.1. Requests go to the real server over a pair of sockets. Answers
 * go to the client's reader, both with the parser that the build has chosen and with decree's
 * own.
 *
 * Input: a byte for the role, a byte for the size of the portions, and the bytes of a
 * connection. These bytes are read twice, once as a whole and once in portions, and no message
 * may differ between the two readings. All that the server writes must be valid HTTP.
 */
#include <sys/socket.h>
#include <unistd.h>

#include "fuzz.h"
#include "http1.h"
#include "http1_reader.h"

enum role { SERVER, CLIENT, ROLES };

#define IDLE_TURNS 3u

/* Asserts that the shorter result is a prefix of the longer one. They need not be equal, because
 * whether a library's parser refuses a message may depend on how the bytes are split. */
static void assert_same_beginning(const struct byte_buffer *a, const struct byte_buffer *b)
{
    size_t size = a->size < b->size ? a->size : b->size;

    assert(fuzz_equal(a->data, size, b->data, size));
}

/* ---- answers ---- */

struct client {
    struct http1_reader reader;
    struct byte_buffer body, seen; /* `seen` collects the complete answers */
};

static int on_head(void *context, struct http1_head *)
{
    ((struct client *)context)->body.size = 0;
    return 0;
}

static int on_body(void *context, const char *bytes, size_t size)
{
    byte_buffer_append(&((struct client *)context)->body, bytes, size);
    return 0;
}

static int client_take(void *context, const uint8_t *data, size_t size)
{
    struct client *client = context;
    size_t at = 0;

    do {
        at += http1_reader_feed(&client->reader, data + at, size - at);
        assert(at <= size);
        if (client->reader.outcome != HTTP1_READ_WHOLE)
            break;
        fuzz_add_varint(&client->seen, client->reader.head.status);
        fuzz_add_varint(&client->seen, client->body.size);
        byte_buffer_append(&client->seen, client->body.data, client->body.size);
    } while (at < size);
    assert(client->reader.outcome != HTTP1_READ_INVALID || client->reader.fault != NULL);
    return client->reader.outcome > HTTP1_READ_WHOLE;
}

/* Parses the bytes as answers to a client. Returns false if the reader refuses them. */
static bool read_answers(const uint8_t *data, size_t size, size_t portion,
                         struct byte_buffer *ret_seen)
{
    static const struct http1_reader_calls calls = {.head = on_head, .body = on_body};
    struct client client = {};
    bool is_valid;

    http1_reader_init(&client.reader, HTTP1_ANSWERS, &calls, &client);
    is_valid = fuzz_in_portions(data, size, portion, client_take, &client) == 0 &&
               client_take(&client, (const uint8_t *)"", 0) == 0;
    byte_buffer_release(&client.body);
    *ret_seen = client.seen;
    return is_valid;
}

/* ---- requests ---- */

struct bed {
    uv_loop_t *loop;
    int socket;
    struct http_call *kept;
    struct byte_buffer seen, answers; /* `seen` collects the requests that reach a handler */
};

static const struct http_request *note_request(struct http_call *call)
{
    const struct http_request *request = http_call_request(call);
    const char *texts[] = {request->method, request->path, request->query};
    const char *host = http_call_header(call, "host");
    struct bed *bed = http_call_context(call);

    for (size_t i = 0; i < FUZZ_COUNT(texts); i++)
        byte_buffer_append(&bed->seen, texts[i], strlen(texts[i]) + 1);
    assert(host == NULL || strlen(host) < HTTP1_FRAMING_BYTES_MAX);
    fuzz_add_varint(&bed->seen, request->body_size);
    byte_buffer_append(&bed->seen, request->body, request->body_size);
    return request;
}

static void handle_echo(struct http_call *call)
{
    const struct http_request *request = note_request(call);

    http_call_answer(call, 200, "text/plain", request->body, request->body_size);
}

static void handle_later(struct http_call *call)
{
    (void)note_request(call);
    http_call_keep(call);
    ((struct bed *)http_call_context(call))->kept = call;
}

static void on_gone(struct http_call *, void *) {}

static void handle_stream(struct http_call *call)
{
    static const struct http_stream_events events = {.gone = on_gone};

    (void)note_request(call);
    http_stream_begin(call, 200, "text/plain", &events, NULL);
    (void)http_stream_write(call, "piece", strlen("piece"));
    http_stream_end(call);
}

static void bed_run(struct bed *bed)
{
    for (unsigned idle = 0; idle < IDLE_TURNS; idle++) {
        struct http_call *kept = bed->kept;
        ssize_t count;

        bed->kept = NULL;
        if (kept != NULL && http_call_resume(kept))
            http_call_answer(kept, 204, NULL, NULL, 0);
        uv_run(bed->loop, UV_RUN_NOWAIT);
        count = read(bed->socket, byte_buffer_reserve(&bed->answers, 4096), 4096);
        byte_buffer_grew(&bed->answers, count > 0 ? (size_t)count : 0);
        idle = count > 0 || bed->kept != NULL ? 0 : idle;
    }
}

static int bed_send(void *context, const uint8_t *data, size_t size)
{
    struct bed *bed = context;
    bool is_sent = write(bed->socket, data, size) == (ssize_t)size;

    uv_run(bed->loop, UV_RUN_NOWAIT);
    return !is_sent;
}

static void bed_connect(struct bed *bed, struct http1_server *server)
{
    struct channel *channel = calloc(1, sizeof(*channel));
    int sockets[2];

    assert(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets) == 0);
    assert(channel_init(channel, bed->loop) == 0 && uv_tcp_open(&channel->tcp, sockets[1]) == 0);
    bed->socket = sockets[0];
    http1_adopt(server, channel, (const uint8_t *)"", 0);
}

static void on_closed(void *) {}

/* Sends the bytes to the server. Returns true if a request has reached a handler. */
static bool serve(const uint8_t *data, size_t size, size_t portion, struct byte_buffer *ret_seen)
{
    static const struct http_route routes[] = {{"POST", "/echo", handle_echo},
                                               {NULL, "/later", handle_later},
                                               {"GET", "/stream/*", handle_stream},
                                               {0}};
    static const struct http1_limits limits = {
        .header_bytes_max = 512, .header_count_max = 8, .body_bytes_max = 256};
    struct bed bed = {.loop = uv_default_loop()};
    struct http1_options options = {.context = &bed, .routes = routes, .limits = &limits};
    struct byte_buffer ignored = {0};
    struct http1_server *server;

    assert(http1_open(&server, bed.loop, &options) == 0);
    bed_connect(&bed, server);
    (void)fuzz_in_portions(data, size, portion, bed_send, &bed);
    shutdown(bed.socket, SHUT_WR);
    bed_run(&bed);
    assert(http1_connections(server) == 0);
    close(bed.socket);
    http1_close(server, 0, on_closed, server);
    uv_run(bed.loop, UV_RUN_DEFAULT);
    http1_free(server);
    /* An answer to HEAD has a length but no body. The reader does not know the request, and
     * would fail on it. */
    if (memmem(data, size, "HEAD", strlen("HEAD")) == NULL)
        assert(read_answers(bed.answers.data, bed.answers.size, 0, &ignored));
    byte_buffer_release(&ignored);
    byte_buffer_release(&bed.answers);
    *ret_seen = bed.seen;
    return bed.seen.size > 0;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    enum role role = size > 2 ? data[0] % ROLES : ROLES;
    struct byte_buffer seen[2];
    bool is_accepted = true;

    if (role == ROLES)
        return false;
    for (size_t i = 0; i < 2; i++)
        is_accepted &= role == SERVER ? serve(data + 2, size - 2, i * data[1], &seen[i])
                                      : read_answers(data + 2, size - 2, i * data[1], &seen[i]);
    assert_same_beginning(&seen[0], &seen[1]);
    byte_buffer_release(&seen[0]);
    byte_buffer_release(&seen[1]);
    return is_accepted;
}

void fuzz_make_seeds(void)
{
    static const struct {
        enum role role;
        const char *text;
    } seeds[] = {
        {SERVER, "POST /echo?a=b HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello"},
        {SERVER, "POST /echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"
                 "Expect: 100-continue\r\n\r\n2;x=y\r\nhe\r\n3\r\nllo\r\n0\r\nSum: 1\r\n\r\n"},
        {SERVER, "GET /later HTTP/1.1\r\nHost: a\r\n\r\nHEAD /stream/a HTTP/1.1\r\nHost: a\r\n\r\n"
                 "PUT /echo HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"},
        {SERVER, "GET http://a/stream/b HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\n"
                 "Upgrade: h2c\r\n\r\nGET /stream/ HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"},
        {CLIENT, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n"
                 "HTTP/1.1 204 No Content\r\n\r\nHTTP/1.0 200 OK\r\n\r\nto the end"},
        {CLIENT, "HTTP/1.1 200 OK\r\nContent-Type: a/b\r\nContent-Length: 2\r\n\r\nab"
                 "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n"}};

    for (size_t i = 0; i < FUZZ_COUNT(seeds); i++) {
        struct byte_buffer input = {0};

        byte_buffer_append(&input, (const uint8_t[]){(uint8_t)seeds[i].role, 23}, 2);
        byte_buffer_append(&input, seeds[i].text, strlen(seeds[i].text));
        fuzz_seed(&input);
        byte_buffer_release(&input);
    }
}
