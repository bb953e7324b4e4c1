/* SPDX-License-Identifier: MIT */
/* test_channel.c -- open channels: reading, writing and their ends. */
#include "channel_bed.h"

#include <sys/ioctl.h>

#define RECORD_OVERHEAD_BYTES 22

static void large_writes_cross_and_a_shutdown_follows_them(void **)
{
    struct pair *pair = pair_open();

    side_write(&pair->client, 0, PATTERN_BYTES);
    side_write(&pair->server, 0, PATTERN_BYTES);
    assert_int_equal(side_try(&pair->client, 0, 1), UV_EAGAIN);
    side_shut(&pair->client);
    side_expect_error(&pair->server, "end of file");
    assert_int_equal(pair->server.received, PATTERN_BYTES);
    assert_false(channel_may_be_truncated(&pair->server.channel));
    assert_true(pair->client.written && pair->client.shut && !pair->server.written);
    side_read(&pair->client);
    RUN_UNTIL(pair->client.received == PATTERN_BYTES && pair->server.written);
    assert_int_equal(pair->server.write_status, 0);
}

static void small_buffers_share_a_record(void **)
{
    struct pair *pair = pair_open();
    uv_buf_t buffers[100];
    int arrived;

    for (size_t i = 0; i < 100; i++)
        buffers[i] = uv_buf_init(bed.pattern + 10 * i, 10);
    assert_int_equal(channel_try_write(&pair->client.channel, buffers, 100), 1000);
    assert_int_equal(ioctl(channel_socket(pair->server.channel.tls), FIONREAD, &arrived), 0);
    assert_int_equal(arrived, 1000 + RECORD_OVERHEAD_BYTES);
    RUN_UNTIL(pair->server.received == 1000);
}

static void a_close_after_a_full_socket_loses_nothing(void **)
{
    static const size_t sizes[] = {1, 5000};

    for (size_t i = 0; i < 2; i++) {
        struct pair *pair = pair_open();
        size_t at = 0;
        int taken;

        while ((taken = side_try(&pair->server, at, at + sizes[i])) == (int)sizes[i])
            at += sizes[i];
        assert_int_equal(taken, sizes[i] == 1 ? UV_EAGAIN : (int)sizes[i] - 1);
        at += sizes[i];
        side_write(&pair->server, at - 1, at + i);
        pair->server.then = side_close;
        side_read(&pair->client);
        side_expect_error(&pair->client, "end of file");
        assert_int_equal(pair->client.received, at + i);
    }
}

static void input_that_is_left_over_comes_later_and_before_the_end(void **)
{
    struct pair *pair = pair_open(), *other = pair_open();

    pair->server.room = 100;
    pair->server.then = side_stop;
    assert_int_equal(side_try(&pair->client, 0, 40000), 40000);
    side_shut(&pair->client);
    RUN_UNTIL(pair->server.received > 0);
    side_write(&other->client, 0, 50000); /* overwrites the shared buffers */
    RUN_UNTIL(other->server.received == 50000);
    pair->server.then = NULL;
    side_read(&pair->server);
    assert_int_equal(pair->server.received, 100);
    bed_turn();
    assert_in_range(pair->server.received, 200, 10000);
    side_expect_error(&pair->server, "end of file");
    assert_int_equal(pair->server.received, 40000);
}

static void a_close_while_reading_cancels_requests(void **)
{
    struct pair *pair = pair_open();

    side_write(&pair->server, 0, PATTERN_BYTES);
    side_shut(&pair->server);
    pair->server.room = 10;
    pair->server.then = side_close;
    side_write(&pair->client, 0, PATTERN_BYTES);
    RUN_UNTIL(pair->server.closed && pair->client.written);
    assert_int_equal(pair->server.reads, 1);
    assert_int_equal(pair->server.write_status, UV_ECANCELED);
    assert_int_equal(pair->server.shutdown_status, UV_ECANCELED);
    assert_true(pair->client.write_status < 0);
}

static void an_end_without_close_notify_is_marked(void **)
{
    struct pair *pair = pair_open();

    assert_int_equal(shutdown(channel_socket(pair->client.channel.tls), SHUT_WR), 0);
    side_expect_error(&pair->server, "end of file");
    assert_true(channel_may_be_truncated(&pair->server.channel));
}

static void a_damaged_record_fails_after_the_good_ones(void **)
{
    static const uint8_t record[37] = {23, 3, 3, 0, 32};
    struct pair *pair = pair_open();

    assert_int_equal(side_try(&pair->client, 0, 10), 10);
    assert_int_equal(send(channel_socket(pair->client.channel.tls), record, sizeof(record), 0),
                     sizeof(record));
    RUN_UNTIL(pair->server.error != 0);
    assert_int_equal(pair->server.error, UV_EPROTO);
    assert_int_equal(pair->server.received, 10);
    assert_false(channel_handshake_failed(&pair->server.channel));
}

static void update_keys(struct side *side, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        assert_int_equal(SSL_key_update(side->channel.tls->session, SSL_KEY_UPDATE_REQUESTED), 1);
        assert_int_equal(SSL_do_handshake(side->channel.tls->session), 1);
    }
    channel_flush(side->channel.tls);
}

static void key_updates_work_on_a_full_socket_and_are_bounded(void **)
{
    struct pair *pair = pair_open();

    side_write(&pair->server, 0, PATTERN_BYTES);
    update_keys(&pair->client, 3);
    side_write(&pair->client, 0, 10);
    RUN_UNTIL(pair->server.received == 10);
    side_read(&pair->client);
    RUN_UNTIL(pair->client.received == PATTERN_BYTES);
    side_stop(&pair->client);
    update_keys(&pair->client, 2500);
    side_expect_error(&pair->server, "records without data");
}

static void a_reload_closes_only_revoked_connections(void **)
{
    struct pair *pair = pair_open();

    tls_fixture_crl(bed.fixture, "list", bed.ca, tls_fixture_leaf(bed.fixture, bed.ca, "bob"));
    assert_true(tls_context_reload(bed.server.context));
    assert_int_equal(side_try(&pair->server, 0, 10), 10);
    assert_int_equal(side_try(&pair->client, 0, 10), 10);
    bed_revoke_alice();
    side_expect_error(&pair->server, "revoked");
    assert_int_equal(pair->server.received, 0);
    assert_non_null(strstr(bed.last_warning, "tls_closed"));
    side_read(&pair->client);
    side_expect_error(&pair->client, "end of file");
}

static void plain_connections_pass_only_if_allowed(void **)
{
    struct pair *pair = pair_accept();

    side_write(&pair->client, 0, 10);
    side_expect_error(&pair->server, "expects TLS");
    assert_int_equal(pair->server.received, 0);
    bed.server.allows_plain = true;
    pair = pair_accept();
    side_write(&pair->server, 0, PATTERN_BYTES);
    side_write(&pair->client, 0, PATTERN_BYTES);
    side_read(&pair->client);
    RUN_UNTIL(pair->server.received == PATTERN_BYTES && pair->client.received == PATTERN_BYTES);
    assert_int_equal(bed_status().plain_connections, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BED_TEST(large_writes_cross_and_a_shutdown_follows_them),
        BED_TEST(small_buffers_share_a_record),
        BED_TEST(a_close_after_a_full_socket_loses_nothing),
        BED_TEST(input_that_is_left_over_comes_later_and_before_the_end),
        BED_TEST(a_close_while_reading_cancels_requests),
        BED_TEST(an_end_without_close_notify_is_marked),
        BED_TEST(a_damaged_record_fails_after_the_good_ones),
        BED_TEST(key_updates_work_on_a_full_socket_and_are_bounded),
        BED_TEST(a_reload_closes_only_revoked_connections),
        BED_TEST(plain_connections_pass_only_if_allowed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
