/* SPDX-License-Identifier: MIT */
/* test_shares.c -- greedy clients and their neighbours, on a model of the log. All sizes are a 16th
 * of a real server's, so that the stores stay small. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "modelled_log.h"
#include "prng.h"

#define BYTES(text) ((struct kv_bytes){(const uint8_t *)(text), sizeof(text) - 1})

#define LIGHT 4096u
#define LARGE 8000u
#define VAST 16000u
#define SPEED \
    4000u /* The log carries so many bytes in a millisecond, or 500 large puts a second. */

static struct crowd greedy_at(const char *host, unsigned connections)
{
    return (struct crowd){
        .host = host, .connections = connections, .calls = 100, .value_bytes = LARGE};
}

static struct crowd modest_at(const char *host, unsigned member, uint32_t value_bytes)
{
    return (struct crowd){.host = host,
                          .member = member,
                          .connections = 1,
                          .calls = 1,
                          .value_bytes = value_bytes,
                          .pause_ms = 5};
}

/* Lets two crowds settle on the open log, and then measures a second. Returns its throttle requests. */
static uint64_t meet(struct crowd *one, struct crowd *other)
{
    modelled_log_join(one);
    modelled_log_join(other);
    (void)modelled_log_run(1500);
    return modelled_log_run(1000);
}

static void greedy_clients_among_themselves_get_the_whole_log_and_never_ask_to_throttle(void **)
{
    struct crowd one = greedy_at("a", 4), other = greedy_at("b", 100);

    modelled_log_open(SPEED, 1, LIGHT);
    modelled_log_join(&one);
    modelled_log_join(&other);
    assert_int_equal(modelled_log_run(1000), 0);
    assert_in_range(one.answers + other.answers, 480, 500);
    modelled_log_close();
}

static void a_modest_client_does_not_wait_behind_a_greedy_one_wherever_it_is(void **)
{
    for (unsigned i = 0; i < 8; i++) {
        struct crowd greedy = greedy_at("a", i & 1 ? 100 : 1);
        struct crowd modest = modest_at("a", i & 2 ? 1 : 0, i & 4 ? 100 : 0);

        modelled_log_open(SPEED, 1, LIGHT);
        assert_in_range(meet(&greedy, &modest), 4, 5);
        assert_in_range(modest.longest_ms, 1, 10); /* The greedy client's calls take 200 ms. */
        assert_in_range(greedy.answers, 400, 500);
        modelled_log_close();
    }
}

static void huge_writes_rest_when_the_disk_slows_down_beside_a_neighbour(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 1, 100);
    struct modelled_log_options *log = modelled_log_open(VAST, 1, LIGHT);

    greedy.value_bytes = VAST;
    (void)meet(&greedy, &modest);
    log->bytes_per_ms = VAST / 5; /* That is enough for 200 writes a second. */
    (void)modelled_log_run(1000);
    assert_in_range(greedy.answers, 60, 120);
    modelled_log_leave(&modest);
    (void)modelled_log_run(2000);
    (void)modelled_log_run(1000);
    assert_in_range(greedy.answers, 195, 200);
    modelled_log_close();
}

static void a_larger_write_is_followed_by_a_longer_rest(void **)
{
    const uint32_t size = 1u << 20;
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 1, 100);
    struct modelled_log_options *log = modelled_log_open(size / 10, 1, LIGHT);

    greedy.value_bytes = size;
    greedy.calls = 4;
    modelled_log_join(&modest);
    modelled_log_join(&greedy);
    (void)modelled_log_run(300);
    log->bytes_per_ms = size / 25; /* That is enough for 40 writes a second. */
    (void)modelled_log_run(1000);
    assert_in_range(greedy.answers, 15, 22);
    modelled_log_close();
}

static void rests_do_not_keep_huge_writes_from_filling_a_far_link(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 1, 100);

    greedy.value_bytes = VAST;
    modelled_log_open(VAST / 5, 100, LIGHT);
    (void)meet(&greedy, &modest);
    /* A rest takes at most 8 ms of each round trip. */
    assert_in_range(greedy.answers, 175, 200);
    modelled_log_close();
}

static void a_flood_begins_with_a_narrow_window(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 1, 100);

    modelled_log_open(SPEED, 1, LIGHT);
    modelled_log_join(&modest);
    (void)modelled_log_run(1000);
    modelled_log_join(&greedy);
    (void)modelled_log_run(1000);
    assert_in_range(modest.longest_ms, 1, 10);
    modelled_log_close();
}

static void a_client_whose_calls_pile_up_behind_a_flood_stays_light(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 1, 100);

    modelled_log_open(SPEED / 8, 1, LIGHT);
    modelled_log_join(&greedy);
    (void)modelled_log_run(2000);
    modest.calls = 100;
    modest.pause_ms = 2000;
    modelled_log_join(&modest);
    (void)modelled_log_run(1500);
    (void)modelled_log_run(500);
    assert_in_range(modest.longest_ms, 1, 60);
    modelled_log_close();
}

static void a_neighbour_that_calls_rarely_but_regularly_finds_a_narrow_window(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 1, 100);

    modelled_log_open(SPEED, 1, LIGHT);
    modest.pause_ms = 1000;
    meet(&greedy, &modest);
    (void)modelled_log_run(3000);
    assert_in_range(modest.longest_ms, 1, 10);
    modelled_log_close();
}

static void many_light_connections_of_one_client_are_heavy_together(void **)
{
    struct crowd swarm = {.host = "a", .connections = 400, .calls = 400, .value_bytes = 2000};
    struct crowd modest = modest_at("b", 0, 100);

    modelled_log_open(SPEED, 1, LIGHT);
    meet(&swarm, &modest);
    assert_in_range(modest.longest_ms, 1, 10);
    modelled_log_close();
}

static void shares_go_by_cost_and_not_by_calls_or_connections(void **)
{
    struct crowd large = greedy_at("a", 100);
    struct crowd small = {.host = "b", .connections = 1, .calls = 400, .value_bytes = 1600};

    modelled_log_open(SPEED, 1, LIGHT);
    meet(&large, &small);
    assert_in_range(10 * small.answers / large.answers, 38, 42);
    modelled_log_close();
}

static void the_window_grows_until_it_fills_a_long_link(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 0, 100);

    modelled_log_open(SPEED, 40, LIGHT);
    meet(&greedy, &modest);
    assert_in_range(greedy.answers, 450, 500);
    assert_in_range(modest.longest_ms, 40, 100);
    modelled_log_close();
}

static void the_window_follows_a_log_that_changes(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 0, 100);
    struct modelled_log_options *log = modelled_log_open(SPEED, 10, LIGHT);

    meet(&greedy, &modest);
    log->bytes_per_ms = SPEED / 4;
    (void)modelled_log_run(1000);
    (void)modelled_log_run(1000);
    assert_in_range(modest.longest_ms, 10, 40);
    log->delay_ms = 40;
    (void)modelled_log_run(8000);
    (void)modelled_log_run(1000);
    assert_in_range(greedy.answers, 110, 125);
    modelled_log_close();
}

static void the_window_widens_when_the_neighbour_has_left(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 0, 100);
    struct modelled_log_options *log = modelled_log_open(SPEED, 1, LIGHT);

    meet(&greedy, &modest);
    modelled_log_leave(&modest);
    log->delay_ms = 40;
    (void)modelled_log_run(3000);
    assert_int_equal(modelled_log_run(1000), 0);
    assert_in_range(greedy.answers, 490, 500);
    modelled_log_close();
}

static void a_quiet_log_gets_no_throttles(void **)
{
    struct crowd writer = modest_at("a", 0, 100), reader = modest_at("b", 1, 0);

    modelled_log_open(SPEED, 1, LIGHT);
    modelled_log_join(&writer);
    modelled_log_join(&reader);
    assert_int_equal(modelled_log_run(3000), 0);
    modelled_log_close();
}

static void a_call_outlasts_the_timeout_only_while_its_queue_moves(void **)
{
    struct crowd greedy = {.host = "a", .connections = 1, .calls = 500, .value_bytes = LARGE};
    struct modelled_log_options *log = modelled_log_open(SPEED / 10, 1, LIGHT);

    modelled_log_join(&greedy);
    (void)modelled_log_run(12000);
    assert_in_range(greedy.longest_ms, 9000, 11000);
    assert_int_equal(greedy.failures, 0);
    log->is_stalled = true;
    (void)modelled_log_run(7500);
    assert_true(greedy.failures >= greedy.calls);
    modelled_log_close();
}

static void waiting_calls_go_on_when_a_full_log_has_room_again(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 0, 100);
    struct modelled_log_options *log = modelled_log_open(SPEED, 1, LIGHT);

    meet(&greedy, &modest);
    log->room = 0;
    (void)modelled_log_run(100);
    log->room = 100;
    (void)modelled_log_run(1000);
    assert_in_range(greedy.longest_ms, 200, 400);
    assert_int_equal(greedy.failures, 0);
    modelled_log_close();
}

static void readers_share_the_loop_by_the_size_of_their_answers(void **)
{
    struct crowd writer = modest_at("w", 0, LARGE), modest = modest_at("c", 0, 0);
    struct crowd large = {.host = "a", .connections = 100, .calls = 100, .key = "w:0"};
    struct crowd small = {.host = "b", .connections = 1, .calls = 500};

    modelled_log_open((uint64_t)10 * SPEED, 1, LIGHT);
    modelled_log_join(&writer);
    modelled_log_join(&modest);
    meet(&large, &small);
    assert_in_range(small.answers / large.answers, 8, 9);
    assert_in_range(modest.longest_ms, 1, 3);
    modelled_log_close();
}

static void the_room_of_a_full_log_is_shared_too(void **)
{
    struct crowd greedy = greedy_at("a", 1), modest = modest_at("b", 0, 100);
    struct modelled_log_options *log = modelled_log_open(SPEED, 1, LIGHT);

    meet(&greedy, &modest);
    log->room = 1;
    (void)modelled_log_run(1000);
    assert_in_range(modest.longest_ms, 1, 30);
    assert_in_range(greedy.answers, 100, 500);
    modelled_log_close();
}

static void a_large_list_does_not_wait_for_all_lists_of_another_client(void **)
{
    struct crowd writer = {.host = "w", .connections = 100, .calls = 100, .value_bytes = 2 * LARGE};
    struct crowd many = {.host = "a", .connections = 4, .calls = 100, .key = "w", .range_end = "x"};
    struct crowd one = {.host = "b", .connections = 1, .calls = 1, .key = "w", .range_end = "x"};

    modelled_log_open(SPEED, 1, LIGHT);
    modelled_log_join(&writer);
    (void)modelled_log_run(600);
    modelled_log_leave(&writer);
    (void)modelled_log_run(500);
    modelled_log_join(&many);
    modelled_log_join(&one);
    (void)modelled_log_run(200);
    assert_in_range(many.longest_ms, 100, 200);
    assert_in_range(one.longest_ms, 1, 30);
    modelled_log_close();
}

/* Opens a log whose stores have this many keys between k and l. Returns a crowd whose txns put another
 * key, and either compare or read all of those. */
static struct crowd open_with_wide_txns(unsigned keys, bool compares, uint64_t txn_ms)
{
    modelled_log_open(SPEED, 1, LIGHT)->txn_ms = txn_ms;
    for (unsigned i = 0; i < keys; i++) {
        const uint8_t key[] = {'k', (uint8_t)(i >> 8), (uint8_t)i};

        modelled_log_apply(&(struct command){.op = COMMAND_PUT, .u.put.key = {key, sizeof(key)}});
    }
    return (struct crowd){
        .host = "a",
        .connections = 4,
        .calls = 8,
        .path = "/etcdserverpb.KV/Txn",
        .request = compares
                       ? BYTES("\x0a\x09\x08\x01\x1a\x01k\x82\x04\x01l\x12\x05\x12\x03\x0a\x01g")
                       : BYTES("\x12\x08\x0a\x06\x0a\x01k\x12\x01l\x12\x05\x12\x03\x0a\x01g")};
}

static void a_small_txn_that_reads_many_keys_is_heavy(void **)
{
    for (unsigned i = 0; i < 2; i++) {
        struct crowd greedy = open_with_wide_txns(200, i == 0, 10), modest = modest_at("b", 1, 100);

        (void)meet(&greedy, &modest);
        assert_in_range(modest.longest_ms, 1, 35); /* The greedy client's calls take 80 ms. */
        assert_in_range(greedy.answers, 90, 100);
        modelled_log_close();
    }
}

/* Only on a busy log does the window widen, and only there does a neighbour ask to throttle. */
static void a_few_txns_that_read_many_keys_make_the_log_busy(void **)
{
    for (unsigned i = 0; i < 2; i++) {
        struct crowd greedy = open_with_wide_txns(600, i == 0, 20), modest = modest_at("b", 1, 100);

        modest.pause_ms = 50;
        assert_in_range(meet(&greedy, &modest), 2, 5);
        modelled_log_close();
    }
}

static void long_lists_of_leases_take_turns(void **)
{
    struct crowd many = {.host = "a",
                         .connections = 4,
                         .calls = 100,
                         .path = "/etcdserverpb.Lease/LeaseLeases",
                         .request = BYTES("")};
    struct crowd one = many, modest = modest_at("c", 0, 0);

    one.host = "b";
    one.connections = one.calls = 1;
    modelled_log_open(SPEED, 1, LIGHT);
    for (int64_t id = 1; id <= 2000; id++)
        modelled_log_apply(
            &(struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, 600}});
    modelled_log_join(&many);
    modelled_log_join(&one);
    modelled_log_join(&modest);
    (void)modelled_log_run(200);
    assert_in_range(many.answers, 1, 800); /* That is at most one in each turn. */
    assert_in_range(3 * one.longest_ms, 1, many.longest_ms);
    assert_in_range(modest.longest_ms, 1, 3);
    assert_int_equal(many.failures + one.failures, 0);
    modelled_log_leave(&many);
    (void)modelled_log_run(50);
    assert_true(one.answers > 1);
    modelled_log_close();
}

static struct crowd draw_crowd(struct prng *prng)
{
    static const char *const hosts[] = {"a", "b", "c"};
    struct crowd crowd = {.host = hosts[prng_below(prng, 3)]};

    crowd.member = (unsigned)prng_below(prng, SHARED_MEMBERS);
    crowd.calls = 1u << prng_below(prng, 7);
    crowd.connections = 1 + (unsigned)prng_below(prng, crowd.calls);
    crowd.value_bytes = prng_below(prng, 4) == 0 ? 0 : LARGE >> prng_below(prng, 4);
    crowd.pause_ms = (uint32_t)prng_below(prng, 20);
    return crowd;
}

static void nobody_starves_in_random_crowds(void **)
{
    for (unsigned seed = 1; seed <= 12; seed++) {
        struct crowd crowds[6];
        struct prng prng;

        prng_init(&prng, seed);
        modelled_log_open(SPEED, 1 + prng_below(&prng, 10), LIGHT);
        for (unsigned i = 0; i < 6; i++) {
            crowds[i] = draw_crowd(&prng);
            modelled_log_join(&crowds[i]);
            (void)modelled_log_run(prng_below(&prng, 100));
        }
        modelled_log_leave(&crowds[0]);
        (void)modelled_log_run(4000);
        for (unsigned i = 1; i < 6; i++)
            if (crowds[i].failures > 0 || crowds[i].longest_ms > 3500)
                fail_msg("seed %u: crowd %u starves", seed, i);
        modelled_log_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            greedy_clients_among_themselves_get_the_whole_log_and_never_ask_to_throttle),
        cmocka_unit_test(a_modest_client_does_not_wait_behind_a_greedy_one_wherever_it_is),
        cmocka_unit_test(huge_writes_rest_when_the_disk_slows_down_beside_a_neighbour),
        cmocka_unit_test(a_larger_write_is_followed_by_a_longer_rest),
        cmocka_unit_test(rests_do_not_keep_huge_writes_from_filling_a_far_link),
        cmocka_unit_test(a_flood_begins_with_a_narrow_window),
        cmocka_unit_test(a_client_whose_calls_pile_up_behind_a_flood_stays_light),
        cmocka_unit_test(a_neighbour_that_calls_rarely_but_regularly_finds_a_narrow_window),
        cmocka_unit_test(many_light_connections_of_one_client_are_heavy_together),
        cmocka_unit_test(shares_go_by_cost_and_not_by_calls_or_connections),
        cmocka_unit_test(the_window_grows_until_it_fills_a_long_link),
        cmocka_unit_test(the_window_follows_a_log_that_changes),
        cmocka_unit_test(the_window_widens_when_the_neighbour_has_left),
        cmocka_unit_test(a_quiet_log_gets_no_throttles),
        cmocka_unit_test(a_call_outlasts_the_timeout_only_while_its_queue_moves),
        cmocka_unit_test(waiting_calls_go_on_when_a_full_log_has_room_again),
        cmocka_unit_test(readers_share_the_loop_by_the_size_of_their_answers),
        cmocka_unit_test(the_room_of_a_full_log_is_shared_too),
        cmocka_unit_test(a_large_list_does_not_wait_for_all_lists_of_another_client),
        cmocka_unit_test(a_small_txn_that_reads_many_keys_is_heavy),
        cmocka_unit_test(a_few_txns_that_read_many_keys_make_the_log_busy),
        cmocka_unit_test(long_lists_of_leases_take_turns),
        cmocka_unit_test(nobody_starves_in_random_crowds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
