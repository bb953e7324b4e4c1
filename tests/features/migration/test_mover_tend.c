/* SPDX-License-Identifier: MIT */
/* test_mover_tend.c -- tests how decree looks after etcd between the steps of a migration: which
 * leases it renews, how often it asks, and which member it calls. All times are simulated. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "move_world.h"

enum { LONG_LEASE = 100, SHORT_LEASE };

static struct move_world world;
static struct move_actor actor;

static int set_up(void **state)
{
    (void)state;
    move_world_init(&world);
    world.is_quiet = true;
    move_actor_init(&world, &actor);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    move_actor_release(&actor);
    move_world_release(&world);
    if (world.verdict.failed)
        fail_msg("%s: %s", world.verdict.checker, world.verdict.text);
    return 0;
}

/* ---- leases ---- */

static void grant_in_etcd(int64_t id, uint64_t seconds)
{
    const struct command grant = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, seconds}};

    assert_int_equal(move_apply(&world, world.backend.kv, &grant), KV_OK);
}

/* Lets the member tend etcd for this time, and returns how often it has renewed the lease. */
static unsigned count_renewals(int64_t id, uint64_t seconds)
{
    unsigned count = 0;

    for (uint64_t until_ms = world.now_ms + seconds * 1000; world.now_ms < until_ms;) {
        world.is_renewed[id] = false;
        assert_true(mover_tend(actor.mover));
        count += world.is_renewed[id];
    }
    return count;
}

static void a_lease_in_a_fenced_etcd_is_renewed_after_a_quarter_of_its_time(void **state)
{
    (void)state;
    grant_in_etcd(LONG_LEASE, 400);
    grant_in_etcd(SHORT_LEASE, 40);
    move_run_until(&world, true);
    assert_int_equal(count_renewals(SHORT_LEASE, 35), 4);
    assert_int_equal(count_renewals(LONG_LEASE, 60), 0);
    assert_int_equal(count_renewals(LONG_LEASE, 10), 1);
}

/* An etcd without the fence may be a new one at the same addresses. */
static void leases_are_left_alone_in_an_etcd_without_the_fence(void **state)
{
    (void)state;
    grant_in_etcd(SHORT_LEASE, 40);
    move_run_until(&world, true);
    assert_int_equal(count_renewals(SHORT_LEASE, 1), 1);
    move_disarm(&world);
    assert_int_equal(count_renewals(SHORT_LEASE, 30), 0);
}

static void leases_are_left_to_their_clients_while_etcd_serves(void **state)
{
    (void)state;
    grant_in_etcd(SHORT_LEASE, 40);
    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    assert_int_equal(count_renewals(SHORT_LEASE, 30), 0);
}

static void apply_step(enum migration_kind kind, uint64_t number)
{
    const struct command step = {
        .op = COMMAND_EXTENSION,
        .u.extension = {(uint8_t)kind, kv_migration(world.decree)->attempt, {number}, {0}}};

    assert_int_equal(move_apply(&world, world.decree, &step), KV_OK);
}

static void begin_hand_over_that_owes_renewals(void)
{
    apply_step(MIGRATION_ENTER, MIGRATION_CLOSED);
    apply_step(MIGRATION_OWE, true);
    assert_true(kv_migration(world.decree)->owes_renewals);
}

static void a_hand_over_that_is_taken_back_owes_no_renewals(void **state)
{
    (void)state;
    move_run_until(&world, true);
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    begin_hand_over_that_owes_renewals();
    apply_step(MIGRATION_ENTER, MIGRATION_RETURNING);
    assert_false(kv_migration(world.decree)->owes_renewals);

    apply_step(MIGRATION_TOUCH, MIGRATION_WAS_OPEN);
    begin_hand_over_that_owes_renewals();
    apply_step(MIGRATION_ENTER, MIGRATION_RECALLING);
    apply_step(MIGRATION_ENTER, MIGRATION_SERVING);
    assert_false(kv_migration(world.decree)->owes_renewals);
}

/* ---- failures of etcd ---- */

static uint64_t time_one_round(void)
{
    uint64_t began_ms = world.now_ms;

    assert_true(mover_tend(actor.mover));
    return world.now_ms - began_ms;
}

/* An etcd that comes back may have an obsolete fence, which blocks its clients until it is lifted. */
static void an_absent_etcd_is_asked_again_soon_and_a_refusing_one_seldom(void **state)
{
    uint64_t usual_ms;

    (void)state;
    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    usual_ms = time_one_round();
    world.is_etcd_lost = true;
    assert_in_range(time_one_round(), usual_ms / 2, 2 * usual_ms);
    world.is_etcd_lost = false;
    world.is_stranger = true;
    assert_in_range(time_one_round(), 5 * usual_ms, 20 * usual_ms);
}

static void assert_call_goes_to(struct remote *remote, const char *url)
{
    int64_t revision;

    assert_true(remote_revision(remote, &revision));
    assert_string_equal(remote->urls[remote->at], url);
}

static void the_call_after_a_lost_answer_goes_to_the_next_member(void **state)
{
    char first[] = "http://a:2379", second[] = "http://b:2379", third[] = "http://c:2379";
    char *urls[] = {first, second, third};
    Decree__V1__MigrationSource source = DECREE__V1__MIGRATION_SOURCE__INIT;
    struct remote remote = {.link = move_actor_link(&actor)};
    uint8_t bytes[128];
    int64_t revision;
    size_t size;

    (void)state;
    source.urls = urls;
    source.n_urls = 3;
    size = decree__v1__migration_source__pack(&source, bytes);
    remote_set_source(&remote, decree__v1__migration_source__unpack(NULL, size, bytes));
    world.fault = MOVE_FAULT_LOSS;
    for (size_t i = 0; i < 3; i++) {
        assert_call_goes_to(&remote, urls[i]);
        assert_call_goes_to(&remote, urls[i]);
        world.fault_at = world.calls + 1;
        assert_false(remote_revision(&remote, &revision));
        assert_true(remote_says(&remote, urls[i]));
    }
    /* The failed member was left already, so this skips no other. */
    remote_leave(&remote);
    assert_call_goes_to(&remote, first);
    remote_set_source(&remote, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lease_in_a_fenced_etcd_is_renewed_after_a_quarter_of_its_time),
        TEST(leases_are_left_alone_in_an_etcd_without_the_fence),
        TEST(leases_are_left_to_their_clients_while_etcd_serves),
        TEST(a_hand_over_that_is_taken_back_owes_no_renewals),
        TEST(an_absent_etcd_is_asked_again_soon_and_a_refusing_one_seldom),
        TEST(the_call_after_a_lost_answer_goes_to_the_next_member)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
