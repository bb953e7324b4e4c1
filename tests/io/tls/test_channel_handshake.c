/* SPDX-License-Identifier: MIT */
/* test_channel_handshake.c -- handshakes of channels: refusals, bounds, and closing in the middle. */
#include "channel_bed.h"

/* Returns a pair in the middle of its handshake: the server has answered the hello, and the
 * client goes no further. */
static struct pair *pair_half_done(void)
{
    struct pair *pair = pair_accept();
    SSL *session = tls_session_connect(bed.client, "localhost", false);
    uv_os_fd_t descriptor;

    assert_int_equal(uv_fileno((uv_handle_t *)&pair->client, &descriptor), 0);
    assert_int_equal(SSL_set_fd(session, descriptor), 1);
    assert_int_equal(SSL_connect(session), -1);
    SSL_free(session);
    RUN_UNTIL(pair->server.channel.tls->phase == CHANNEL_WAITING);
    return pair;
}

static void a_refused_client_learns_why_by_reading_or_by_writing(void **)
{
    bed_revoke_alice();
    for (unsigned writes = 0; writes < 2; writes++) {
        struct pair *pair = pair_connect();

        side_expect_error(&pair->server, "revoked");
        RUN_UNTIL(pair->client.connected);
        if (writes)
            assert_int_equal(side_try(&pair->client, 0, 10), UV_EPROTO);
        side_read(&pair->client);
        side_expect_error(&pair->client, "revoked");
        assert_true(channel_handshake_failed(&pair->client.channel));
    }
    assert_int_equal(bed_status().handshakes_refused, 2);
}

static void a_certificate_that_is_revoked_during_its_handshake_is_refused(void **)
{
    struct pair *pair = pair_connect();

    RUN_UNTIL(pair->server.channel.tls->session != NULL);
    bed_revoke_alice();
    side_expect_error(&pair->server, "revoked");
    assert_int_equal(bed_status().handshakes, 0);
}

static void a_channel_may_close_while_the_pool_has_its_session(void **)
{
    struct pair *early = pair_connect(), *pair = pair_connect();

    assert_true(early->client.channel.tls->is_in_job);
    side_close(&early->client);
    RUN_UNTIL(pair->server.channel.tls->session != NULL);
    side_close(&pair->server);
    RUN_UNTIL(early->client.closed && early->server.error != 0 && pair->server.closed);
    assert_false(early->client.connected);
    assert_int_equal(early->client.error, 0);
    assert_string_equal(bed.last_warning, "");
}

static void a_channel_may_close_when_it_is_connected(void **)
{
    struct pair *pair = pair_connect();

    pair->client.then = side_close;
    RUN_UNTIL(pair->client.closed && pair->server.error != 0);
    assert_true(pair->client.connected);
}

static void only_handshakes_have_a_time_limit(void **)
{
    struct pair *open = pair_open(), *half = pair_half_done(), *silent = pair_accept();

    bed.limits->handshake_ms = 1;
    side_expect_error(&half->server, "within 1 ms");
    side_expect_error(&silent->server, "within 1 ms");
    assert_int_equal(bed_status().handshakes_refused, 1);
    assert_int_equal(side_try(&open->server, 0, 10), 10);
}

static void the_oldest_silent_connection_makes_way(void **)
{
    bed.limits->handshakes_max = 4;
    bed.limits->sessions_max = 2;
    for (unsigned i = 0; i < 10; i++)
        pair_accept();
    pair_open();
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(bed.pairs[i].server.error, i < 7 ? UV_ECONNABORTED : 0);
        assert_null(bed.pairs[i].server.channel.tls->session);
    }
}

static void the_oldest_half_done_handshake_makes_way_after_its_grace(void **)
{
    struct pair *first = pair_half_done(), *second = pair_half_done(), *honest = pair_connect();

    bed.limits->sessions_max = 2;
    bed.limits->grace_ms = UINT32_MAX;
    RUN_UNTIL(honest->server.channel.tls->phase != CHANNEL_NEW);
    assert_null(honest->server.channel.tls->session);
    bed.limits->grace_ms = 1;
    RUN_UNTIL(bed_status().handshakes == 1);
    side_expect_error(&first->server, "too many TLS handshakes");
    assert_int_equal(second->server.error, 0);
}

static void a_burst_of_more_clients_than_sessions_loses_none(void **)
{
    bed.limits->sessions_max = 20;
    bed.limits->grace_ms = UINT32_MAX;
    for (unsigned i = 0; i < PAIRS_MAX; i++)
        pair_connect();
    RUN_UNTIL(bed_status().handshakes_open == 0);
    assert_int_equal(bed_status().handshakes, PAIRS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BED_TEST(a_refused_client_learns_why_by_reading_or_by_writing),
        BED_TEST(a_certificate_that_is_revoked_during_its_handshake_is_refused),
        BED_TEST(a_channel_may_close_while_the_pool_has_its_session),
        BED_TEST(a_channel_may_close_when_it_is_connected),
        BED_TEST(only_handshakes_have_a_time_limit),
        BED_TEST(the_oldest_silent_connection_makes_way),
        BED_TEST(the_oldest_half_done_handshake_makes_way_after_its_grace),
        BED_TEST(a_burst_of_more_clients_than_sessions_loses_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
