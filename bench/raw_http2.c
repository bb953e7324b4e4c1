/* SPDX-License-Identifier: MIT */
/* raw_http2.c -- see raw_http2.h. */
#include "raw_http2.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "raw_tls.h"

#define FRAME_HEAD_BYTES 9u
#define PREFIX_BYTES 5u
#define READ_BYTES (1u << 20)
#define WINDOW_MAX 0x7fffffffu
#define WINDOW_FIRST 65535u
#define WINDOW_UPDATE_BYTES (1u << 29) /* of what came, till it is given back */
#define EVENTS_MAX 64
#define PAYLOAD_BYTES_MAX (1u << 14)
#define PATHS_MAX 16u
#define COMMON_FIELDS 3u /* the first entries of the dynamic table; the paths follow */
#define STATIC_FIELDS 61u
#define SETTING_FIRST_WINDOW 4u

enum frame_kind {
    FRAME_DATA = 0,
    FRAME_HEADERS = 1,
    FRAME_RST_STREAM = 3,
    FRAME_SETTINGS = 4,
    FRAME_PING = 6,
    FRAME_GOAWAY = 7,
    FRAME_WINDOW_UPDATE = 8
};
enum frame_flag { FLAG_ACK = 1, FLAG_END_STREAM = 1, FLAG_END_HEADERS = 4, FLAG_PADDED = 8 };

struct raw_connection {
    struct raw_client *client;
    struct raw_connection *next;
    int socket;
    struct raw_tls *tls; /* NULL: plain text */
    char authority[64];
    const char *paths[PATHS_MAX];
    uint32_t path_count;
    struct raw_stream **streams;      /* stream number n * 2 + 1 at n % stream_room; NULL: gone */
    size_t stream_count, stream_room; /* open streams; a power of two */
    uint32_t next_number;
    struct raw_stream *waiting, **waiting_end;
    bool is_broken, is_blocked;
    uint32_t unacked;
    int64_t send_window, stream_window; /* the latter as streams begin with it */
    uint8_t *out;
    size_t out_size, out_sent, out_room;
    uint8_t *in; /* READ_BYTES and a frame */
    size_t in_size;
};

void raw_die(const char *what)
{
    (void)fprintf(stderr, "%s\n", what);
    exit(1);
}

uint64_t raw_now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * UINT64_C(1000000000) + (uint64_t)now.tv_nsec;
}

struct sockaddr_in raw_address(const char *host, const char *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET};

    address.sin_port = htons((uint16_t)strtoul(port, NULL, 10));
    if (inet_pton(AF_INET, host, &address.sin_addr) != 1 || address.sin_port == 0)
        raw_die("the server is to be given as a numeric address and a port");
    return address;
}

/* ---- writing ---- */

static void *grow(void *memory, size_t *room, size_t needed, size_t element_size)
{
    if (needed <= *room)
        return memory;
    *room = 2 * needed + 64;
    memory = realloc(memory, *room * element_size);
    if (memory == NULL)
        raw_die("out of memory");
    return memory;
}

static uint8_t *reserve(struct raw_connection *connection, size_t size)
{
    connection->out = grow(connection->out, &connection->out_room, connection->out_size + size, 1);
    return connection->out + connection->out_size;
}

static uint8_t *put_u32(uint8_t *at, uint32_t number)
{
    for (int shift = 24; shift >= 0; shift -= 8)
        *at++ = (uint8_t)(number >> shift);
    return at;
}

static uint32_t get_u32(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

/* The frame's payload, of this size, is to be filled in. */
static uint8_t *put_frame(struct raw_connection *connection, enum frame_kind kind, int flags,
                          uint32_t stream, size_t size)
{
    uint8_t *at = reserve(connection, FRAME_HEAD_BYTES + size);

    assert(size <= PAYLOAD_BYTES_MAX);
    put_u32(at, (uint32_t)size << 8 | (uint32_t)kind);
    at[4] = (uint8_t)flags;
    put_u32(at + 5, stream);
    connection->out_size += FRAME_HEAD_BYTES + size;
    return at + FRAME_HEAD_BYTES;
}

static void give_back(struct raw_connection *connection, uint32_t stream, uint32_t *unacked,
                      size_t size)
{
    *unacked += (uint32_t)size;
    if (*unacked < WINDOW_UPDATE_BYTES)
        return;
    put_u32(put_frame(connection, FRAME_WINDOW_UPDATE, 0, stream, 4), *unacked);
    *unacked = 0;
}

static void set_blocked(struct raw_connection *connection, bool is_blocked)
{
    struct epoll_event event = {.events = EPOLLIN | (is_blocked ? EPOLLOUT : 0),
                                .data.ptr = connection};

    if (connection->is_blocked != is_blocked &&
        epoll_ctl(connection->client->epoll, EPOLL_CTL_MOD, connection->socket, &event) != 0)
        raw_die("no epoll");
    connection->is_blocked = is_blocked;
}

static void write_out(struct raw_connection *connection)
{
    while (connection->out_sent < connection->out_size) {
        const uint8_t *data = connection->out + connection->out_sent;
        size_t size = connection->out_size - connection->out_sent;
        ssize_t count = connection->tls != NULL
                            ? raw_tls_send(connection->tls, data, size)
                            : send(connection->socket, data, size, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (count < 0) {
            connection->is_broken |= errno != EAGAIN;
            break;
        }
        connection->out_sent += (size_t)count;
    }
    if (connection->out_sent > connection->out_size / 2) {
        connection->out_size -= connection->out_sent;
        memmove(connection->out, connection->out + connection->out_sent, connection->out_size);
        connection->out_sent = 0;
    }
    set_blocked(connection, connection->out_size > 0);
}

/* A literal that enters the dynamic table. */
static uint8_t *put_header(uint8_t *at, const char *name, const char *value)
{
    size_t name_size = strlen(name), value_size = strlen(value);

    assert(name_size < 127);
    assert(value_size < 127);
    *at++ = 0x40;
    *at++ = (uint8_t)name_size;
    memcpy(at, name, name_size);
    at += name_size;
    *at++ = (uint8_t)value_size;
    memcpy(at, value, value_size);
    return at + value_size;
}

/* The dynamic table has, from its oldest entry on: the first path, the common fields, the other
 * paths. The newest entry has the lowest index. */
static uint8_t *put_headers(struct raw_connection *connection, uint8_t *at, const char *path)
{
    uint32_t known = 0, oldest;
    bool is_first = connection->path_count == 0;

    while (known < connection->path_count && connection->paths[known] != path)
        known++;
    *at++ = 0x83; /* :method POST */
    *at++ = 0x86; /* :scheme http */
    if (known == connection->path_count) {
        assert(known < PATHS_MAX);
        connection->paths[connection->path_count++] = path;
        at = put_header(at, ":path", path);
        known = UINT32_MAX;
    }
    if (is_first) {
        at = put_header(at, ":authority", connection->authority);
        at = put_header(at, "content-type", "application/grpc");
        return put_header(at, "te", "trailers");
    }
    oldest = 0x80 + STATIC_FIELDS + COMMON_FIELDS + connection->path_count;
    if (known != UINT32_MAX)
        *at++ = (uint8_t)(known == 0 ? oldest : oldest - COMMON_FIELDS - known);
    for (uint32_t i = 1; i <= COMMON_FIELDS; i++)
        *at++ = (uint8_t)(oldest - i);
    return at;
}

static struct raw_stream **place_of(const struct raw_connection *connection, uint32_t id)
{
    return &connection->streams[id / 2 & (connection->stream_room - 1)];
}

static void widen_streams(struct raw_connection *connection)
{
    struct raw_stream **old = connection->streams;
    size_t old_room = connection->stream_room;

    connection->stream_room = old_room > 0 ? 2 * old_room : 64;
    connection->streams = calloc(connection->stream_room, sizeof(struct raw_stream *));
    if (connection->streams == NULL)
        raw_die("out of memory");
    for (size_t i = 0; i < old_room; i++)
        if (old[i] != NULL)
            *place_of(connection, old[i]->id) = old[i];
    free(old);
}

struct raw_stream *raw_stream_open(struct raw_connection *connection, const char *path, void *owner)
{
    struct raw_stream *stream = malloc(sizeof(*stream));
    uint8_t block[512], *end = put_headers(connection, block, path);

    if (stream == NULL)
        raw_die("out of memory");
    if (++connection->stream_count > connection->stream_room / 2)
        widen_streams(connection);
    *stream = (struct raw_stream){.connection = connection, .owner = owner};
    do /* a number whose place is taken is left out */
        stream->id = connection->next_number++ * 2 + 1;
    while (*place_of(connection, stream->id) != NULL);
    *place_of(connection, stream->id) = stream;
    memcpy(
        put_frame(connection, FRAME_HEADERS, FLAG_END_HEADERS, stream->id, (size_t)(end - block)),
        block, (size_t)(end - block));
    if (connection->client->has_unread_streams && owner != NULL)
        put_u32(put_frame(connection, FRAME_WINDOW_UPDATE, 0, stream->id, 4),
                WINDOW_MAX - WINDOW_FIRST);
    return stream;
}

static size_t send_room(const struct raw_stream *stream)
{
    int64_t room = stream->connection->stream_window - stream->sent;

    room = room < stream->connection->send_window ? room : stream->connection->send_window;
    return room > 0 ? (size_t)room : 0;
}

/* The prefix, if there is one, goes before the data. */
static void put_data(struct raw_stream *stream, const uint8_t *prefix, const uint8_t *data,
                     size_t size, bool last)
{
    size_t before = prefix != NULL ? PREFIX_BYTES : 0;

    stream->sent += (int64_t)(before + size);
    stream->connection->send_window -= (int64_t)(before + size);
    while (before + size > 0) {
        size_t now = before + size > PAYLOAD_BYTES_MAX ? PAYLOAD_BYTES_MAX - before : size;
        uint8_t *at = put_frame(stream->connection, FRAME_DATA,
                                last && now == size ? FLAG_END_STREAM : 0, stream->id,
                                before + now);

        if (before > 0)
            memcpy(at, prefix, PREFIX_BYTES);
        memcpy(at + before, data, now);
        data += now;
        size -= now;
        before = 0;
    }
}

void raw_stream_send(struct raw_stream *stream, const uint8_t *message, size_t size, bool last)
{
    struct raw_connection *connection = stream->connection;
    uint8_t prefix[PREFIX_BYTES] = {0};

    put_u32(prefix + 1, (uint32_t)size);
    if (connection->waiting == NULL && PREFIX_BYTES + size <= send_room(stream)) {
        put_data(stream, prefix, message, size, last);
        return;
    }
    if (stream->waiting_size == 0) {
        *connection->waiting_end = stream;
        connection->waiting_end = &stream->next_waiting;
    }
    stream->waiting = grow(stream->waiting, &stream->waiting_room,
                           stream->waiting_size + PREFIX_BYTES + size, 1);
    memcpy(stream->waiting + stream->waiting_size, prefix, PREFIX_BYTES);
    memcpy(stream->waiting + stream->waiting_size + PREFIX_BYTES, message, size);
    stream->waiting_size += PREFIX_BYTES + size;
    stream->ends_after_waiting = last;
}

static void stop_waiting(struct raw_stream **link)
{
    struct raw_stream *stream = *link;

    *link = stream->next_waiting;
    if (*link == NULL)
        stream->connection->waiting_end = link;
    stream->next_waiting = NULL;
    stream->waiting_size = stream->waiting_sent = 0;
}

static void send_waiting(struct raw_connection *connection)
{
    for (struct raw_stream **link = &connection->waiting;
         *link != NULL && connection->send_window > 0;) {
        struct raw_stream *stream = *link;
        size_t left = stream->waiting_size - stream->waiting_sent, room = send_room(stream);
        size_t size = left < room ? left : room;

        put_data(stream, NULL, stream->waiting + stream->waiting_sent, size,
                 size == left && stream->ends_after_waiting);
        stream->waiting_sent += size;
        if (size == left)
            stop_waiting(link);
        else
            link = &stream->next_waiting;
    }
}

static void free_stream(struct raw_stream *stream)
{
    struct raw_connection *connection = stream->connection;
    struct raw_stream **link = &connection->waiting;

    if (stream->waiting_size > 0) {
        while (*link != stream)
            link = &(*link)->next_waiting;
        stop_waiting(link);
    }
    *place_of(connection, stream->id) = NULL;
    connection->stream_count--;
    free(stream->waiting);
    free(stream->part);
    free(stream);
}

void raw_stream_cancel(struct raw_stream *stream)
{
    put_u32(put_frame(stream->connection, FRAME_RST_STREAM, 0, stream->id, 4), 8); /* CANCEL */
    free_stream(stream);
}

/* ---- reading ---- */

static struct raw_stream *find_stream(struct raw_connection *connection, uint32_t id)
{
    struct raw_stream *stream;

    if (id % 2 == 0 || id / 2 >= connection->next_number)
        raw_die("the server speaks of a stream that is none");
    stream = *place_of(connection, id);
    return stream != NULL && stream->id == id ? stream : NULL;
}

static void end_stream(struct raw_stream *stream)
{
    stream->connection->client->ended(stream);
    free_stream(stream);
}

/* Hands on the whole messages; returns what is left over. */
static size_t hand_on(struct raw_stream *stream, const uint8_t *data, size_t size)
{
    while (size >= PREFIX_BYTES && size - PREFIX_BYTES >= get_u32(data + 1)) {
        size_t length = get_u32(data + 1);

        stream->messages++;
        stream->connection->client->message(stream, data + PREFIX_BYTES, length);
        data += PREFIX_BYTES + length;
        size -= PREFIX_BYTES + length;
    }
    return size;
}

static void on_data(struct raw_stream *stream, const uint8_t *data, size_t size)
{
    size_t left;

    give_back(stream->connection, stream->id, &stream->unacked, size);
    if (stream->part_size > 0) {
        stream->part = grow(stream->part, &stream->part_room, stream->part_size + size, 1);
        memcpy(stream->part + stream->part_size, data, size);
        data = stream->part;
        size += stream->part_size;
    }
    left = hand_on(stream, data, size);
    if (left > 0 && (stream->part_size == 0 || left < size)) {
        stream->part = grow(stream->part, &stream->part_room, left, 1);
        memmove(stream->part, data + (size - left), left);
    }
    stream->part_size = left;
}

static void on_window_update(struct raw_connection *connection, uint32_t id, const uint8_t *payload)
{
    struct raw_stream *stream = id != 0 ? find_stream(connection, id) : NULL;

    if (id == 0)
        connection->send_window += get_u32(payload);
    else if (stream != NULL)
        stream->sent -= get_u32(payload);
}

static void on_settings(struct raw_connection *connection, const uint8_t *payload, size_t size)
{
    for (size_t at = 0; at + 6 <= size; at += 6)
        if (payload[at] == 0 && payload[at + 1] == SETTING_FIRST_WINDOW)
            connection->stream_window = get_u32(payload + at + 2);
    (void)put_frame(connection, FRAME_SETTINGS, FLAG_ACK, 0, 0);
}

static void on_frame(struct raw_connection *connection, const uint8_t *frame, size_t size)
{
    const uint8_t *payload = frame + FRAME_HEAD_BYTES;
    uint32_t id = get_u32(frame + 5) & WINDOW_MAX;
    struct raw_stream *stream = frame[3] <= FRAME_RST_STREAM ? find_stream(connection, id) : NULL;

    switch ((enum frame_kind)frame[3]) {
    case FRAME_DATA:
        if ((frame[4] & FLAG_PADDED) != 0)
            raw_die("the server pads");
        give_back(connection, 0, &connection->unacked, size);
        if (stream != NULL)
            on_data(stream, payload, size);
        if (stream != NULL && (frame[4] & FLAG_END_STREAM) != 0)
            end_stream(stream);
        break;
    case FRAME_HEADERS:
        if (stream != NULL && (frame[4] & FLAG_END_STREAM) != 0)
            end_stream(stream);
        break;
    case FRAME_RST_STREAM:
        if (stream != NULL)
            end_stream(stream);
        break;
    case FRAME_SETTINGS:
        if ((frame[4] & FLAG_ACK) == 0)
            on_settings(connection, payload, size);
        break;
    case FRAME_PING:
        if ((frame[4] & FLAG_ACK) == 0)
            memcpy(put_frame(connection, FRAME_PING, FLAG_ACK, 0, 8), payload, 8);
        break;
    case FRAME_GOAWAY:
        connection->is_broken = true;
        break;
    case FRAME_WINDOW_UPDATE:
        on_window_update(connection, id, payload);
        break;
    }
}

static void take_frames(struct raw_connection *connection)
{
    size_t at = 0;

    while (connection->in_size - at >= FRAME_HEAD_BYTES) {
        const uint8_t *frame = connection->in + at;
        size_t size = get_u32(frame) >> 8;

        if (size > PAYLOAD_BYTES_MAX)
            raw_die("the server sends a frame that is too long");
        if (connection->in_size - at < FRAME_HEAD_BYTES + size)
            break;
        on_frame(connection, frame, size);
        at += FRAME_HEAD_BYTES + size;
    }
    connection->in_size -= at;
    memmove(connection->in, connection->in + at, connection->in_size);
}

/* Returns true if there is more input, which epoll does not report. */
static bool read_in(struct raw_connection *connection)
{
    uint8_t *data = connection->in + connection->in_size;
    size_t size = READ_BYTES - connection->in_size;
    ssize_t count = connection->tls != NULL ? raw_tls_receive(connection->tls, data, size)
                                            : recv(connection->socket, data, size, MSG_DONTWAIT);

    if (count <= 0) {
        connection->is_broken |= count == 0 || errno != EAGAIN;
        return false;
    }
    connection->in_size += (size_t)count;
    take_frames(connection);
    return connection->tls != NULL && raw_tls_has_input(connection->tls);
}

/* ---- the client ---- */

void raw_client_init(struct raw_client *client)
{
    client->connections = NULL;
    client->has_tls = false;
    client->lost = NULL;
    client->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (client->epoll < 0)
        raw_die("no epoll");
}

static void greet(struct raw_connection *connection)
{
    static const char PREFACE[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    uint8_t *at = reserve(connection, sizeof(PREFACE) - 1);

    memcpy(at, PREFACE, sizeof(PREFACE) - 1);
    connection->out_size += sizeof(PREFACE) - 1;
    at = put_frame(connection, FRAME_SETTINGS, 0, 0, 6);
    at[0] = 0;
    at[1] = SETTING_FIRST_WINDOW;
    put_u32(at + 2, connection->client->has_unread_streams ? WINDOW_FIRST : WINDOW_MAX);
    put_u32(put_frame(connection, FRAME_WINDOW_UPDATE, 0, 0, 4), WINDOW_MAX - WINDOW_FIRST);
}

struct raw_connection *raw_try_connect(struct raw_client *client, const struct sockaddr_in *address)
{
    struct raw_connection *connection = calloc(1, sizeof(*connection));
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
    int one = 1;

    if (connection == NULL || (connection->in = malloc(READ_BYTES)) == NULL)
        raw_die("out of memory");
    connection->socket = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connection->socket < 0 ||
        connect(connection->socket, (const struct sockaddr *)address, sizeof(*address)) != 0) {
        close(connection->socket);
        free(connection->in);
        free(connection);
        return NULL;
    }
    (void)setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    if (client->has_tls)
        connection->tls = raw_tls_open(connection->socket);
    connection->client = client;
    connection->send_window = connection->stream_window = WINDOW_FIRST;
    connection->waiting_end = &connection->waiting;
    (void)snprintf(connection->authority, sizeof(connection->authority), "127.0.0.1:%u",
                   (unsigned)ntohs(address->sin_port));
    greet(connection);
    connection->next = client->connections;
    client->connections = connection;
    if (epoll_ctl(client->epoll, EPOLL_CTL_ADD, connection->socket, &event) != 0)
        raw_die("no epoll");
    return connection;
}

struct raw_connection *raw_connect(struct raw_client *client, const struct sockaddr_in *address)
{
    struct raw_connection *connection = raw_try_connect(client, address);

    if (connection == NULL)
        raw_die("cannot connect to the server");
    return connection;
}

/* The caller has taken it from the client's list. */
static void free_connection(struct raw_connection *connection, bool ends_streams)
{
    for (size_t i = 0; i < connection->stream_room; i++)
        if (connection->streams[i] != NULL)
            (ends_streams ? end_stream : free_stream)(connection->streams[i]);
    if (connection->tls != NULL)
        raw_tls_close(connection->tls);
    close(connection->socket);
    free(connection->streams);
    free(connection->out);
    free(connection->in);
    free(connection);
}

static void drop_broken(struct raw_client *client)
{
    for (struct raw_connection **link = &client->connections; *link != NULL;) {
        struct raw_connection *connection = *link;

        if (!connection->is_broken) {
            link = &connection->next;
            continue;
        }
        if (client->lost == NULL)
            raw_die("the connection to the server broke");
        *link = connection->next;
        client->lost(connection);
        free_connection(connection, true);
    }
}

void raw_client_turn_until(struct raw_client *client, uint64_t until_ns)
{
    struct epoll_event events[EVENTS_MAX];
    uint64_t now_ns, wait_ns;
    struct timespec wait;
    int count;

    for (struct raw_connection *at = client->connections; at != NULL; at = at->next) {
        send_waiting(at);
        write_out(at);
    }
    now_ns = raw_now_ns();
    wait_ns = until_ns > now_ns ? until_ns - now_ns : 0;
    wait = (struct timespec){(time_t)(wait_ns / 1000000000), (long)(wait_ns % 1000000000)};
    count = epoll_pwait2(client->epoll, events, EVENTS_MAX, until_ns == UINT64_MAX ? NULL : &wait,
                         NULL);
    if (count < 0 && errno != EINTR)
        raw_die("no epoll_pwait2: this needs Linux 5.11");
    for (int i = 0; i < count; i++)
        while (events[i].data.ptr != NULL && read_in(events[i].data.ptr))
            continue;
    drop_broken(client);
}

void raw_client_turn(struct raw_client *client, int timeout_ms)
{
    raw_client_turn_until(client, timeout_ms < 0 ? UINT64_MAX
                                                 : raw_now_ns() + (uint64_t)timeout_ms * 1000000);
}

void raw_client_wake_on(struct raw_client *client, int descriptor)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};

    (void)epoll_ctl(client->epoll, EPOLL_CTL_ADD, descriptor, &event); /* a file is always ready */
}

void raw_client_release(struct raw_client *client)
{
    while (client->connections != NULL) {
        struct raw_connection *connection = client->connections;

        client->connections = connection->next;
        free_connection(connection, false);
    }
    close(client->epoll);
}
