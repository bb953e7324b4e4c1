/* SPDX-License-Identifier: MIT */
/* load.c -- puts distinct keys over gRPC, many at a time, or sets registers. Its keys are short and
 * numbered, for stores of millions of keys; bench/kube_load has the other loads.
 *
 *     load [OPTION...] HOST PORT CONNECTIONS STREAMS COUNT [VALUE_BYTES [KEYS [PATH [RATE]]]]
 *
 * Keys are 16 bytes, "k" and fifteen digits: COUNT of them in a scattered order that visits each
 * once, or KEYS of them in turn. PATH is that of a method whose request has key and value as its
 * fields 1 and 2; default /etcdserverpb.KV/Put, another is /decree.v1.Register/Set. Prints one line:
 * the number of answers with grpc-status 0, of others, seconds, calls per second, mean latency.
 * Exits 1 when any failed.
 *
 * With RATE, so many calls are due in a second, whether or not earlier ones are answered, and the
 * line has percentiles too. A call that is sent late has waited since it was due.
 *
 *     -s FIRST  visits the KEYS in the scattered order, from this position on
 *     -t PUTS   each request is a txn of so many puts; PATH must be /etcdserverpb.KV/Txn
 *     -a BYTES  an answer with fewer bytes has failed, such as a get that found nothing
 *     -u        with RATE: prints "ready 1" at the first answer, and stops when stdin ends
 */
#include <inttypes.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#define KEY_BYTES 16u
#define VALUE_BYTES_MAX 65536u
#define TXN_PUTS_MAX 10000u
#define CONNECTIONS_MAX 1024u
#define WRITE_BYTES 65536u

struct load {
    uint64_t count, keys, started, good, bad, waited_ns;
    uint64_t rate, began_ns, due; /* calls; without a rate all are due */
    uint32_t *waits_us;           /* NULL: no percentiles */
    uint64_t ended;
    struct connection **connections;
    uint32_t connection_count, next_connection;
    uint32_t streams, value_bytes, txn_puts, answer_bytes_min;
    uint64_t first;
    bool scatters, ends_with_input;
    const char *path;
    char authority[128];
    uint8_t value[VALUE_BYTES_MAX];
};

struct connection {
    struct load *load;
    uv_tcp_t tcp;
    nghttp2_session *session;
    uint32_t open;
    char input[65536];
};

struct request { /* one call: the frame to send, and how much of it is sent */
    size_t size, sent, received;
    uint64_t began_ns;
    bool good;
    uint8_t frame[];
};

static size_t put_varint(uint8_t *at, uint64_t number)
{
    size_t size = 0;

    for (; number >= 0x80; number >>= 7)
        at[size++] = (uint8_t)(number | 0x80);
    at[size++] = (uint8_t)number;
    return size;
}

static size_t varint_bytes(uint64_t number)
{
    uint8_t scratch[10];

    return put_varint(scratch, number);
}

/* PutRequest {key = 1, value = 2}; in a txn, within TxnRequest {success = 2 {request_put = 2}}. */
static uint8_t *put_pair(const struct load *load, uint8_t *at, uint64_t number)
{
    size_t value_size = load->value_bytes > 0
                            ? 1 + varint_bytes(load->value_bytes) + load->value_bytes
                            : 0;
    size_t size = 2 + KEY_BYTES + value_size;
    uint64_t keys = load->keys > 0 ? load->keys : load->count;

    number = (load->first + number) % keys;
    if (load->keys == 0 || load->scatters)
        number = number * UINT64_C(7368787) % keys; /* a prime */
    if (load->txn_puts > 0) {
        *at++ = 0x12;
        at += put_varint(at, 1 + varint_bytes(size) + size);
        *at++ = 0x12;
        at += put_varint(at, size);
    }
    *at++ = 0x0a;
    *at++ = KEY_BYTES;
    at[0] = 'k';
    for (size_t i = KEY_BYTES - 1; i > 0; i--, number /= 10)
        at[i] = (uint8_t)('0' + number % 10);
    at += KEY_BYTES;
    if (load->value_bytes == 0) /* in a get, etcd takes an empty field 2 for "all further keys" */
        return at;
    *at++ = 0x12;
    at += put_varint(at, load->value_bytes);
    memcpy(at, load->value, load->value_bytes);
    return at + load->value_bytes;
}

/* The message follows gRPC's five bytes. */
static struct request *request_new(const struct load *load, uint64_t number)
{
    size_t puts = load->txn_puts > 0 ? load->txn_puts : 1, body;
    struct request *request = calloc(1, sizeof(*request) +
                                            puts * (32 + KEY_BYTES + load->value_bytes));
    uint8_t *at;

    if (request == NULL)
        abort();
    at = request->frame + 5;
    request->began_ns = load->rate == 0
                            ? uv_hrtime()
                            : load->began_ns + number * UINT64_C(1000000000) / load->rate;
    for (size_t i = 0; i < puts; i++)
        at = put_pair(load, at, number * puts + i);
    body = (size_t)(at - request->frame) - 5;
    for (int i = 0; i < 4; i++)
        request->frame[1 + i] = (uint8_t)(body >> (8 * (3 - i)));
    request->size = body + 5;
    return request;
}

static ssize_t read_body(nghttp2_session *session, int32_t stream, uint8_t *buffer, size_t size,
                         uint32_t *flags, nghttp2_data_source *source, void *context)
{
    struct request *request = source->ptr;
    size_t left = request->size - request->sent;

    (void)session, (void)stream, (void)context;
    if (size > left)
        size = left;
    memcpy(buffer, request->frame + request->sent, size);
    request->sent += size;
    if (request->sent == request->size)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)size;
}

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        strlen(value),
                        NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

static void submit(struct connection *connection)
{
    struct load *load = connection->load;
    nghttp2_nv headers[] = {header(":method", "POST"),
                            header(":scheme", "http"),
                            header(":path", load->path),
                            header(":authority", load->authority),
                            header("content-type", "application/grpc"),
                            header("te", "trailers")};

    while (connection->open < load->streams && load->started < load->due) {
        struct request *request = request_new(load, load->started++);
        nghttp2_data_provider body = {.source.ptr = request, .read_callback = read_body};

        if (nghttp2_submit_request(connection->session, NULL, headers, 6, &body, request) < 0)
            abort();
        connection->open++;
    }
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                     void *context)
{
    struct request *request = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

    (void)flags, (void)context;
    if (request != NULL && name_size == 11 && memcmp(name, "grpc-status", 11) == 0)
        request->good = value_size == 1 && value[0] == '0';
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t size, void *context)
{
    struct request *request = nghttp2_session_get_stream_user_data(session, stream);

    (void)flags, (void)data, (void)context;
    if (request != NULL)
        request->received += size;
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t error, void *context)
{
    struct connection *connection = context;
    struct request *request = nghttp2_session_get_stream_user_data(session, stream);

    (void)error;
    connection->load->waited_ns += uv_hrtime() - request->began_ns;
    if (connection->load->waits_us != NULL)
        connection->load->waits_us[connection->load->ended++] =
            (uint32_t)((uv_hrtime() - request->began_ns) / 1000);
    if (connection->load->ends_with_input && connection->load->ended == 1) {
        printf("ready 1\n");
        (void)fflush(stdout);
    }
    if (request->good && request->received >= connection->load->answer_bytes_min)
        connection->load->good++;
    else
        connection->load->bad++;
    free(request);
    connection->open--;
    submit(connection);
    return 0;
}

static void on_written(uv_write_t *write, int status)
{
    (void)status;
    free(write);
}

static void write_copy(struct connection *connection, const uint8_t *data, size_t size)
{
    uv_write_t *write = malloc(sizeof(*write) + size);
    uv_buf_t buffer;

    if (write == NULL)
        abort();
    memcpy(write + 1, data, size);
    buffer = uv_buf_init((char *)(write + 1), (unsigned)size);
    if (uv_write(write, (uv_stream_t *)&connection->tcp, &buffer, 1, on_written) != 0) {
        fprintf(stderr, "load: the connection is closed\n");
        exit(1);
    }
}

/* Frames are gathered, because a system call for each would cost more than the server's work. */
static void flush(struct connection *connection)
{
    static uint8_t gathered[WRITE_BYTES];
    const uint8_t *data;
    size_t used = 0;
    ssize_t size;

    while ((size = nghttp2_session_mem_send(connection->session, &data)) > 0) {
        if (used + (size_t)size > sizeof(gathered)) { /* a frame has at most 16 KiB */
            write_copy(connection, gathered, used);
            used = 0;
        }
        memcpy(gathered + used, data, (size_t)size);
        used += (size_t)size;
    }
    if (used > 0)
        write_copy(connection, gathered, used);
}

static void on_alloc(uv_handle_t *handle, size_t size, uv_buf_t *buffer)
{
    struct connection *connection = handle->data;

    (void)size;
    *buffer = uv_buf_init(connection->input, sizeof(connection->input));
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct connection *connection = stream->data;

    if (size < 0 ||
        nghttp2_session_mem_recv(connection->session, (uint8_t *)buffer->base, (size_t)size) < 0) {
        connection->load->bad += connection->open;
        connection->open = 0;
        uv_close((uv_handle_t *)stream, NULL);
        return;
    }
    flush(connection);
    if (connection->open == 0 && connection->load->started == connection->load->count)
        uv_close((uv_handle_t *)stream, NULL);
}

static void on_connect(uv_connect_t *connect, int status)
{
    struct connection *connection = connect->data;
    nghttp2_session_callbacks *callbacks;

    if (status != 0) {
        fprintf(stderr, "load: cannot connect: %s\n", uv_strerror(status));
        exit(1);
    }
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_session_client_new(&connection->session, callbacks, connection);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(connection->session, NGHTTP2_FLAG_NONE, NULL, 0);
    submit(connection);
    flush(connection);
    uv_read_start((uv_stream_t *)&connection->tcp, on_alloc, on_read);
    free(connect);
}

static struct connection *connection_open(struct load *load, uv_loop_t *loop,
                                          const struct sockaddr *address)
{
    struct connection *connection = calloc(1, sizeof(*connection));
    uv_connect_t *connect = calloc(1, sizeof(*connect));

    if (connection == NULL || connect == NULL)
        abort();
    connection->load = load;
    uv_tcp_init(loop, &connection->tcp);
    uv_tcp_nodelay(&connection->tcp, 1);
    connection->tcp.data = connection;
    connect->data = connection;
    uv_tcp_connect(connect, &connection->tcp, address, on_connect);
    return connection;
}

/* Every millisecond: shares out the calls that are due by now. */
static void on_tick(uv_timer_t *timer)
{
    struct load *load = timer->data;
    uint64_t due = (uv_hrtime() - load->began_ns) / 1000 * load->rate / 1000000;
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};

    if (load->ends_with_input && due < load->count && poll(&input, 1, 0) > 0)
        load->count = due;
    due = due < load->count ? due : load->count;
    while (load->due < due) {
        struct connection *connection =
            load->connections[load->next_connection++ % load->connection_count];

        load->due++;
        if (connection->session == NULL)
            continue;
        submit(connection);
        flush(connection);
    }
    if (load->started < load->count)
        return;
    uv_close((uv_handle_t *)timer, NULL);
    for (uint32_t i = 0; i < load->connection_count; i++) {
        uv_handle_t *handle = (uv_handle_t *)&load->connections[i]->tcp;

        if (load->connections[i]->open == 0 && !uv_is_closing(handle))
            uv_close(handle, NULL);
    }
}

static int compare_waits(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;

    return (left > right) - (left < right);
}

static void print_percentiles(const struct load *load)
{
    static const double parts[] = {0.5, 0.99, 0.999};

    if (load->ended == 0)
        return;
    qsort(load->waits_us, load->ended, sizeof(load->waits_us[0]), compare_waits);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        printf(" p%g_us %" PRIu32, 100 * parts[i],
               load->waits_us[(uint64_t)(parts[i] * (double)(load->ended - 1))]);
    printf(" max_us %" PRIu32, load->waits_us[load->ended - 1]);
}

/* Returns false if an option is wrong. */
static bool parse_options(struct load *load, int argc, char **argv)
{
    int option;

    while ((option = getopt(argc, argv, "s:t:a:u")) != -1) {
        if (option == 's') {
            load->scatters = true;
            load->first = strtoull(optarg, NULL, 10);
        } else if (option == 't')
            load->txn_puts = (uint32_t)strtoul(optarg, NULL, 10);
        else if (option == 'a')
            load->answer_bytes_min = (uint32_t)strtoul(optarg, NULL, 10);
        else if (option == 'u')
            load->ends_with_input = true;
        else
            return false;
    }
    return load->txn_puts <= TXN_PUTS_MAX;
}

static int usage(void)
{
    fprintf(stderr,
            "usage: load [-s FIRST] [-t PUTS] [-a BYTES] [-u] HOST PORT CONNECTIONS STREAMS COUNT\n"
            "            [VALUE_BYTES [KEYS [PATH [RATE]]]]\n");
    return 64;
}

int main(int argc, char **argv)
{
    static struct load load;
    static uv_timer_t tick;
    static struct connection *connections[CONNECTIONS_MAX];
    struct sockaddr_in address;
    uint32_t count;
    uint64_t start;
    double seconds;

    if (!parse_options(&load, argc, argv))
        return usage();
    argc -= optind - 1;
    argv += optind - 1;
    count = argc > 3 ? (uint32_t)strtoul(argv[3], NULL, 10) : 0;
    if (argc < 6 || count == 0 || count > CONNECTIONS_MAX ||
        uv_ip4_addr(argv[1], (int)strtol(argv[2], NULL, 10), &address) != 0)
        return usage();
    load.streams = (uint32_t)strtoul(argv[4], NULL, 10);
    load.count = strtoull(argv[5], NULL, 10);
    load.value_bytes = argc > 6 ? (uint32_t)strtoul(argv[6], NULL, 10) : 256;
    load.keys = argc > 7 ? strtoull(argv[7], NULL, 10) : 0;
    load.path = argc > 8 ? argv[8] : "/etcdserverpb.KV/Put";
    load.rate = argc > 9 ? strtoull(argv[9], NULL, 10) : 0;
    load.due = load.rate == 0 ? load.count : 0;
    load.connections = connections;
    load.connection_count = count;
    if (load.value_bytes > VALUE_BYTES_MAX)
        return usage();
    for (uint32_t i = 0; i < load.value_bytes; i++)
        load.value[i] = (uint8_t)(i * 131);
    (void)snprintf(load.authority, sizeof(load.authority), "%s:%s", argv[1], argv[2]);
    start = load.began_ns = uv_hrtime();
    if (load.rate > 0) {
        load.waits_us = calloc(load.count, sizeof(load.waits_us[0]));
        if (load.waits_us == NULL)
            abort();
        tick.data = &load;
        uv_timer_init(uv_default_loop(), &tick);
        uv_timer_start(&tick, on_tick, 1, 1);
    }
    for (uint32_t i = 0; i < count; i++)
        connections[i] = connection_open(&load, uv_default_loop(), (struct sockaddr *)&address);
    uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    seconds = (double)(uv_hrtime() - start) / 1e9;
    for (uint32_t i = 0; i < count; i++) {
        nghttp2_session_del(connections[i]->session);
        free(connections[i]);
    }
    printf("good %" PRIu64 " bad %" PRIu64 " seconds %.3f puts/s %.0f mean_us %.1f", load.good,
           load.bad, seconds, (double)load.good / seconds,
           (double)load.waited_ns / 1e3 / (double)load.count);
    print_percentiles(&load);
    putchar('\n');
    free(load.waits_us);
    return load.bad == 0 && load.good == load.count ? 0 : 1;
}
