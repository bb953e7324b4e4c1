/* SPDX-License-Identifier: MIT */
/* channel_bed.c -- see channel_bed.h. */
#include "channel_bed.h"

#include <signal.h>
#include <stdio.h>

#include "sentence.h"

#define ROOM_BYTES 65536u

struct bed bed;

static void side_go_on(struct side *side)
{
    assert_false(side->closed);
    if (side->then != NULL)
        side->then(side);
}

static void side_on_allocate(uv_handle_t *handle, size_t, uv_buf_t *ret_buffer)
{
    static char bytes[ROOM_BYTES];

    assert_false(uv_is_closing(handle));
    *ret_buffer = uv_buf_init(bytes, ((struct side *)handle)->room);
}

static void side_on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct side *side = (struct side *)stream;

    assert_int_equal(side->error, 0);
    if (size == 0)
        return;
    if (size > 0) {
        assert_int_equal(memcmp(buffer->base, bed.pattern + side->received, (size_t)size), 0);
        side->received += (size_t)size;
        side->reads++;
    } else {
        side->error = (int)size;
    }
    side_go_on(side);
}

void side_read(struct side *side)
{
    assert_int_equal(channel_read_start(&side->channel, side_on_allocate, side_on_read), 0);
}

void side_stop(struct side *side)
{
    channel_read_stop(&side->channel);
}

int side_try(struct side *side, size_t from, size_t to)
{
    uv_buf_t buffer = uv_buf_init(bed.pattern + from, (unsigned)(to - from));

    return channel_try_write(&side->channel, &buffer, 1);
}

static void side_on_written(uv_write_t *write, int status)
{
    struct side *side = (struct side *)write->handle;

    assert_false(side->written);
    side->written = true;
    side->write_status = status;
    side_go_on(side);
}

void side_write(struct side *side, size_t from, size_t to)
{
    size_t third = (to - from) / 3;
    uv_buf_t buffers[] = {uv_buf_init(bed.pattern + from, (unsigned)third), uv_buf_init(NULL, 0),
                          uv_buf_init(bed.pattern + from + third, (unsigned)(to - from - third))};

    side->written = false;
    assert_int_equal(channel_write(&side->write, &side->channel, buffers, 3, side_on_written), 0);
    assert_false(side->written);
}

static void side_on_shut(uv_shutdown_t *shutdown, int status)
{
    struct side *side = (struct side *)shutdown->handle;

    assert_false(side->shut);
    side->shut = true;
    side->shutdown_status = status;
    side_go_on(side);
}

void side_shut(struct side *side)
{
    assert_int_equal(channel_shutdown(&side->shutdown, &side->channel, side_on_shut), 0);
}

static void side_on_closed(uv_handle_t *handle)
{
    ((struct side *)handle)->closed = true;
}

void side_close(struct side *side)
{
    if (!uv_is_closing((uv_handle_t *)side))
        channel_close(&side->channel, side_on_closed);
    assert_true(uv_is_closing((uv_handle_t *)side));
}

void side_expect_error(struct side *side, const char *words)
{
    RUN_UNTIL(side->error != 0);
    if (strstr(channel_error_text(&side->channel, side->error), words) == NULL)
        fail_msg("the error is: %s", channel_error_text(&side->channel, side->error));
}

static void side_on_connected(struct channel *channel, int error)
{
    struct side *side = (struct side *)channel;

    side->connected = error == 0;
    side->error = error;
    side_go_on(side);
}

static void side_open(struct side *side, int descriptor)
{
    int buffer_bytes = ROOM_BYTES;

    side->room = ROOM_BYTES;
    assert_int_equal(channel_init(&side->channel, &bed.loop), 0);
    assert_int_equal(uv_tcp_open(&side->channel.tcp, descriptor), 0);
    assert_int_equal(uv_send_buffer_size((uv_handle_t *)side, &buffer_bytes), 0);
}

/* Opens a pair of channels over local sockets, which have no delays and hold a fixed number of
 * bytes. */
struct pair *pair_accept(void)
{
    struct pair *pair = &bed.pairs[bed.pair_count++];
    int descriptors[2];

    assert_true(bed.pair_count <= PAIRS_MAX);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, descriptors), 0);
    side_open(&pair->client, descriptors[0]);
    side_open(&pair->server, descriptors[1]);
    assert_int_equal(channel_accept(&pair->server.channel, &bed.server, false), 0);
    side_read(&pair->server);
    return pair;
}

struct pair *pair_connect(void)
{
    struct pair *pair = pair_accept();

    assert_int_equal(
        channel_connect(&pair->client.channel, bed.client, "localhost", false, side_on_connected),
        0);
    return pair;
}

struct pair *pair_open(void)
{
    struct pair *pair = pair_connect();

    RUN_UNTIL(pair->server.error != 0 ||
              (pair->client.connected && pair->server.channel.tls->has_opened));
    assert_int_equal(pair->server.error, 0);
    return pair;
}

struct tls_status bed_status(void)
{
    struct tls_status status;

    tls_context_status(bed.server.context, &status);
    return status;
}

static void bed_on_tick(uv_timer_t *) {}

void bed_turn(void)
{
    uv_timer_start(&bed.tick, bed_on_tick, 5, 5);
    uv_run(&bed.loop, UV_RUN_ONCE);
}

void bed_revoke_alice(void)
{
    tls_fixture_crl(bed.fixture, "list", bed.ca, bed.alice);
    assert_true(tls_context_reload(bed.server.context));
}

static void bed_on_log(void *, enum decree_log_level, const char *event, const char *details)
{
    (void)snprintf(bed.last_warning, sizeof(bed.last_warning), "%s %s", event, details);
}

int bed_set_up(void **)
{
    static const struct logger logger = {.level = DECREE_LOG_WARN, .write = bed_on_log};
    struct tls_settings settings;
    char error_text[SENTENCE_BYTES];

    (void)signal(SIGPIPE, SIG_IGN);
    memset(&bed, 0, offsetof(struct bed, pattern));
    for (size_t i = 0; i < PATTERN_BYTES && bed.pattern[i] == 0; i++)
        bed.pattern[i] = (char)(1 + i % 127);
    uv_loop_init(&bed.loop);
    uv_timer_init(&bed.loop, &bed.tick);
    bed.fixture = tls_fixture_new();
    bed.ca = tls_fixture_ca(bed.fixture, "ca");
    bed.alice = tls_fixture_leaf(bed.fixture, bed.ca, "alice");
    settings = tls_fixture_settings(bed.alice, bed.ca);
    assert_int_equal(tls_context_open(&bed.client, &settings, error_text), 0);
    settings = tls_fixture_settings(tls_fixture_leaf(bed.fixture, bed.ca, "server"), bed.ca);
    settings.crl_file = tls_fixture_crl(bed.fixture, "list", bed.ca, NULL);
    settings.logger = &logger;
    assert_int_equal(tls_context_open(&bed.server.context, &settings, error_text), 0);
    bed.limits = &channel_group_of(bed.server.context)->limits;
    bed.limits->handshake_ms = channel_group_of(bed.client)->limits.handshake_ms = UINT32_MAX;
    return 0;
}

int bed_tear_down(void **)
{
    for (unsigned i = 0; i < bed.pair_count; i++) {
        side_close(&bed.pairs[i].client);
        side_close(&bed.pairs[i].server);
    }
    uv_close((uv_handle_t *)&bed.tick, NULL);
    uv_run(&bed.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&bed.loop), 0);
    for (unsigned i = 0; i < bed.pair_count; i++)
        assert_true(bed.pairs[i].client.closed && bed.pairs[i].server.closed);
    assert_int_equal(bed_status().handshakes_open, 0);
    assert_int_equal(bed_status().plain_connections, 0);
    tls_context_free(bed.client);
    tls_context_free(bed.server.context);
    tls_fixture_free(bed.fixture);
    return 0;
}
