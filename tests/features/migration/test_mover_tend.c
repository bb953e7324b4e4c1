/* SPDX-License-Identifier: MIT */
/* test_mover_tend.c -- tests how decree looks after etcd between the steps of a migration: which
 * leases it renews, how often it asks, and which member it calls. All times are simulated. */
#include "mover_tests.h"

enum { LONG_LEASE = 100, SHORT_LEASE, OTHER_LEASE };

static struct move_actor actor;

static int set_up(void **)
{
    open_world(MOVE_FAULT_NONE, 0);
    world.is_quiet = true;
    move_actor_init(&world, &actor);
    return 0;
}

static int tear_down(void **)
{
    move_actor_release(&actor);
    close_world();
    return 0;
}

/* ---- leases ---- */

static void grant_in_etcd(int64_t id, uint64_t seconds)
{
    write_to_model((struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, seconds}});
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

static void a_lease_in_a_fenced_etcd_is_renewed_after_a_quarter_of_its_time(void **)
{
    grant_in_etcd(LONG_LEASE, 400);
    grant_in_etcd(SHORT_LEASE, 40);
    move_run_until(&world, true);
    assert_int_equal(count_renewals(SHORT_LEASE, 35), 4);
    assert_int_equal(count_renewals(LONG_LEASE, 60), 0);
    assert_int_equal(count_renewals(LONG_LEASE, 10), 1);
}

static void apply_to_decree(struct command command)
{
    assert_int_equal(move_apply(&world, world.decree, &command), KV_OK);
}

static int64_t time_in_etcd(int64_t id)
{
    struct kv_lease lease;

    return kv_lease(world.backend.kv, id, &lease) ? lease.granted : 0;
}

/* Deleting these keys is too much for a txn, so the way back does that by revoking their lease. */
static void put_long_keys(void)
{
    static uint8_t key[10000];

    for (unsigned i = 0; i < 130; i++) {
        key[0] = (uint8_t)(1 + i);
        apply_to_decree((struct command){
            .op = COMMAND_PUT, .u.put = {.key = {key, sizeof(key)}, .lease = LONG_LEASE}});
    }
}

static void revoke_in_decree(int64_t id)
{
    apply_to_decree((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = id});
}

static void tend_once_etcd_is_locked(void *)
{
    if (kv_auth_is_enabled(world.backend.kv))
        assert_int_equal(count_renewals(LONG_LEASE, 1), 1);
    else
        world.fault_at = world.calls + 1;
}

/* Orders the way back. The tending member plans its renewals just before the leader's first round,
 * and then does not look until the test lets it. */
static void begin_way_back(struct move_actor *leader)
{
    grant_in_etcd(LONG_LEASE, 400);
    grant_in_etcd(OTHER_LEASE, 400);
    move_run_until(&world, true);
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    world.fault = MOVE_FAULT_OF_TEST;
    world.after_fault = tend_once_etcd_is_locked;
    world.fault_at = world.calls + 1;
    move_actor_init(&world, leader);
}

static void step_until_etcd_has(struct move_actor *leader, int64_t seconds)
{
    for (unsigned steps = 0; time_in_etcd(LONG_LEASE) != seconds; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(leader->mover));
}

static void grant_shorter_in_decree(void)
{
    apply_to_decree((struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {LONG_LEASE, 40}});
    apply_to_decree(
        (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("held"), .lease = LONG_LEASE}});
}

/* Lets the leader work until it dies in the pause, and releases it. Its successor only takes the
 * hand-over back. */
static void die_in_the_pause(struct move_actor *leader)
{
    world.fault = MOVE_FAULT_KILL;
    world.after_fault = NULL;
    world.fault_phase = MIGRATION_CLOSED;
    world.fault_at = world.calls + 1;
    for (unsigned steps = 0; mover_step(leader->mover); steps++)
        assert_in_range(steps, 0, MOVE_STEPS_MAX);
    move_actor_release(leader);
    move_actor_init(&world, leader);
    assert_true(mover_step(leader->mover) && move_phase(&world) == MIGRATION_RETURNING);
    move_actor_release(leader);
    assert_int_equal(time_in_etcd(LONG_LEASE), 40);
}

/* Lets the way back give etcd the long lease again, with a tenth of its time. The tending member
 * has planned by the old time, and does not look meanwhile. With is_missed, etcd lacks the lease
 * for one round. The leader dies in the pause, and the lease ends in decree. */
static void shorten_unnoticed(bool is_missed, bool has_long_keys)
{
    struct move_actor leader;

    begin_way_back(&leader);
    if (has_long_keys)
        put_long_keys();
    revoke_in_decree(LONG_LEASE);
    if (!is_missed)
        grant_shorter_in_decree();
    step_until_etcd_has(&leader, is_missed ? 0 : 40);
    if (is_missed)
        grant_shorter_in_decree();
    die_in_the_pause(&leader);
    revoke_in_decree(LONG_LEASE);
    world.is_renewed[OTHER_LEASE] = false;
}

static void a_lease_that_the_way_back_shortens_is_renewed_sooner(void **)
{
    shorten_unnoticed(false, false);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
    assert_false(world.is_renewed[OTHER_LEASE]);
}

static void a_lease_that_comes_back_between_two_lists_is_renewed_sooner(void **)
{
    shorten_unnoticed(true, false);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
    assert_false(world.is_renewed[OTHER_LEASE]);
}

static void a_lease_that_comes_back_after_a_large_deletion_is_renewed_sooner(void **)
{
    shorten_unnoticed(true, true);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
}

static void a_new_access_hides_no_shortened_lease(void **)
{
    shorten_unnoticed(false, false);
    world.has_new_access = true;
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
}

static void the_note_of_a_new_leader_hides_no_shortened_lease(void **)
{
    struct move_actor leader;

    shorten_unnoticed(false, false);
    grant_shorter_in_decree();
    move_actor_init(&world, &leader);
    die_in_the_pause(&leader);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
}

static void a_member_may_miss_a_whole_way_back(void **)
{
    struct move_actor leader;

    grant_in_etcd(LONG_LEASE, 400);
    move_run_until(&world, true);
    assert_int_equal(count_renewals(LONG_LEASE, 1), 1);
    revoke_in_decree(LONG_LEASE);
    grant_shorter_in_decree();
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_actor_init(&world, &leader);
    die_in_the_pause(&leader);
    assert_int_equal(move_order(&world, MIGRATION_CANCEL), KV_OK);
    move_actor_init(&world, &leader);
    for (unsigned steps = 0; move_phase(&world) != MIGRATION_SERVING; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(leader.mover));
    move_actor_release(&leader);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
}

static void a_lease_that_the_next_leader_grants_again_is_renewed_sooner(void **)
{
    struct move_actor leader;

    begin_way_back(&leader);
    revoke_in_decree(LONG_LEASE);
    step_until_etcd_has(&leader, 0);
    move_actor_release(&leader);
    grant_shorter_in_decree();
    move_actor_init(&world, &leader);
    die_in_the_pause(&leader);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
}

/* The mover cannot remember each lease that it has revoked. */
static void a_lease_that_comes_back_after_many_others_is_renewed_sooner(void **)
{
    struct move_actor leader;

    begin_way_back(&leader);
    revoke_in_decree(LONG_LEASE);
    step_until_etcd_has(&leader, 0);
    world.round_ms = 1000; /* The next rounds are too slow for a hand-over. */
    for (int64_t first = 1000; first < 4000; first += 100) {
        for (int64_t id = first; id < first + 100; id++)
            grant_in_etcd(id, 400);
        assert_true(mover_step(leader.mover) && time_in_etcd(first) == 0);
    }
    world.round_ms = 0;
    grant_shorter_in_decree();
    die_in_the_pause(&leader);
    assert_int_equal(count_renewals(LONG_LEASE, 35), 4);
}

/* An etcd without the fence may be a new one at the same addresses. */
static void leases_are_left_alone_in_an_etcd_without_the_fence(void **)
{
    grant_in_etcd(SHORT_LEASE, 40);
    move_run_until(&world, true);
    assert_int_equal(count_renewals(SHORT_LEASE, 1), 1);
    move_disarm(&world);
    assert_int_equal(count_renewals(SHORT_LEASE, 30), 0);
}

static void leases_are_left_to_their_clients_while_etcd_serves(void **)
{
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

static void a_hand_over_that_is_taken_back_owes_no_renewals(void **)
{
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
static void an_absent_etcd_is_asked_again_soon_and_a_refusing_one_seldom(void **)
{
    uint64_t usual_ms;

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

static void the_call_after_a_lost_answer_goes_to_the_next_member(void **)
{
    char first[] = "http://a:2379", second[] = "http://b:2379", third[] = "http://c:2379";
    char *urls[] = {first, second, third};
    Decree__V1__MigrationSource source = DECREE__V1__MIGRATION_SOURCE__INIT;
    struct remote remote = {.link = move_actor_link(&actor)};
    uint8_t bytes[128];
    int64_t revision;
    size_t size;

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

int run_tend_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lease_in_a_fenced_etcd_is_renewed_after_a_quarter_of_its_time),
        TEST(a_lease_that_the_way_back_shortens_is_renewed_sooner),
        TEST(a_lease_that_comes_back_between_two_lists_is_renewed_sooner),
        TEST(a_lease_that_comes_back_after_a_large_deletion_is_renewed_sooner),
        TEST(a_new_access_hides_no_shortened_lease),
        TEST(the_note_of_a_new_leader_hides_no_shortened_lease),
        TEST(a_member_may_miss_a_whole_way_back),
        TEST(a_lease_that_the_next_leader_grants_again_is_renewed_sooner),
        TEST(a_lease_that_comes_back_after_many_others_is_renewed_sooner),
        TEST(leases_are_left_alone_in_an_etcd_without_the_fence),
        TEST(leases_are_left_to_their_clients_while_etcd_serves),
        TEST(a_hand_over_that_is_taken_back_owes_no_renewals),
        TEST(an_absent_etcd_is_asked_again_soon_and_a_refusing_one_seldom),
        TEST(the_call_after_a_lost_answer_goes_to_the_next_member)};

    return cmocka_run_group_tests_name("tend", tests, NULL, NULL);
}
