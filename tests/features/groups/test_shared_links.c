/* SPDX-License-Identifier: MIT */
/* test_shared_links.c -- tests what a group learns about another process, and how long a link lasts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared_links.h"

#define ELECTION_NS 10u /* a heartbeat takes 1 ns */

static const struct route_wish WISH = {2, "there", "", 0, false};
static const struct process_address ADDRESS;

static struct shared_links here, there;
static struct local_group group;
static uint64_t now_ns;

static void ignore_mail(struct local_group *) {}

static void beat(unsigned times, bool arrives)
{
    for (; times > 0; times--, now_ns++) {
        struct member_message message;
        struct bundle *bundle;

        shared_links_tick(&here, now_ns);
        shared_links_tick(&there, now_ns);
        bundle = neighbour_next(&there, there.neighbours[0]);
        message = bundle_seal(bundle, there.self, here.self);
        if (arrives)
            shared_links_receive(
                &here, &(struct peer_message){.protocol = PEER_MEMBER, .u.member = &message},
                now_ns);
        free(bundle);
    }
}

static void expect_news(unsigned news, bool is_up)
{
    struct route *route = local_group_route(&group, WISH.member);
    struct byte_buffer inbox = {0};

    assert_int_equal(local_group_take(&here, &group, &inbox), news != 0);
    assert_int_equal(route->taken_news, news);
    assert_int_equal(route->is_up, is_up);
    route->taken_news = 0;
    byte_buffer_release(&inbox);
}

static void test_a_process_that_refuses_is_down_at_once_and_until_it_is_heard(void **)
{
    for (int i = 0; i < 2; i++) {
        shared_links_on_refused(&here, there.self);
        expect_news(ROUTE_REFUSED, false);
        shared_links_on_refused(&here, there.self);
        expect_news(0, false);
        beat(1, true);
        expect_news(ROUTE_STIRRED, true);
    }
}

static void test_silence_is_reported_once_and_an_own_pause_is_no_silence(void **)
{
    now_ns += 1000;
    beat(2, false);
    expect_news(0, true);
    beat(ELECTION_NS / 2, false);
    expect_news(ROUTE_SILENT, false);
    beat(ELECTION_NS, false);
    expect_news(0, false);
}

static void test_a_lost_bundle_and_a_restart_stir_the_group(void **)
{
    beat(ELECTION_NS, true);
    expect_news(0, true);
    beat(1, false);
    beat(1, true);
    expect_news(ROUTE_STIRRED, true);
    there.run++;
    beat(1, true);
    expect_news(ROUTE_STIRRED, true);
}

static void test_a_link_outlasts_its_last_route_for_a_while(void **)
{
    for (int i = 0; i < 2; i++) {
        assert_int_equal(shared_links_route(&here, &group, &WISH, 1), 0);
        beat(10 * ELECTION_NS, true);
        assert_int_equal(shared_links_route(&here, &group, NULL, 0), 0);
        beat(4 * ELECTION_NS, true);
        assert_int_equal(here.neighbour_count, 1);
    }
    here.has_moved = false;
    beat(2 * ELECTION_NS, true);
    assert_int_equal(here.neighbour_count, 0);
    assert_true(here.has_moved);
    assert_int_equal(there.neighbour_count, 1); /* A kept link needs no route. */
}

static int setup(void **)
{
    static const struct shared_links_limits limits = {1, ELECTION_NS, 1000, 1000, 1000, 1000};

    now_ns = 1;
    group = (struct local_group){.key.hash = 1, .self = 1};
    shared_links_init(&here, &limits, ignore_mail, "here", 1);
    shared_links_init(&there, &limits, ignore_mail, "there", 1);
    assert_int_equal(shared_links_keep(&there, "here", &ADDRESS), 0);
    assert_int_equal(shared_links_enter(&here, &group), 0);
    assert_int_equal(shared_links_route(&here, &group, &WISH, 1), 0);
    beat(1, true);
    expect_news(ROUTE_STIRRED, true);
    return 0;
}

static int teardown(void **)
{
    shared_links_leave(&here, &group);
    shared_links_release(&here);
    shared_links_release(&there);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_process_that_refuses_is_down_at_once_and_until_it_is_heard),
        TEST(test_silence_is_reported_once_and_an_own_pause_is_no_silence),
        TEST(test_a_lost_bundle_and_a_restart_stir_the_group),
        TEST(test_a_link_outlasts_its_last_route_for_a_while),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
