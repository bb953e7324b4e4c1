/* SPDX-License-Identifier: MIT */
/* test_mover_leases.c -- tests that both directions of a migration keep the TTL of each lease, also
 * if a client revokes the lease and grants its id again. */
#include "mover_tests.h"

/* ---- leases that end while they are copied ---- */

static int calls_to_the_end;

static void assert_the_lock_can_end(void)
{
    struct kv_range_result result;
    struct kv_lease lease;

    assert_int_equal(kv_range(world.decree,
                              &(struct kv_range_request){.key = TEXT("held"), .count_only = true},
                              NULL, NULL, &result),
                     KV_OK);
    if (result.count > 0 && kv_lease(world.decree, 99, &lease))
        assert_int_not_equal(lease.granted, MIGRATION_ENDLESS_SECONDS);
    world.fault_at = world.calls + 1;
}

static void end_the_lock(void *)
{
    assert_the_lock_can_end();
    if (--calls_to_the_end == 0)
        end_a_lease_in_etcd();
}

/* A client's lock in etcd ends while the mover copies it. Its key must never have an endless
 * lease in decree, not even briefly. If etcd were lost at that moment, decree would keep the
 * lock for ever. */
static void a_copied_key_never_has_a_lease_without_an_end(void **)
{
    for (unsigned calls = 1; calls < 40; calls++) {
        struct move_actor actor;

        open_world(MOVE_FAULT_NONE, 0);
        world.is_quiet = true;
        assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
        move_actor_init(&world, &actor);
        for (unsigned steps = 0; steps < 2; steps++)
            assert_true(mover_step(actor.mover));
        take_a_lock_in_etcd();
        calls_to_the_end = (int)calls;
        world.fault = MOVE_FAULT_OF_TEST;
        world.fault_at = world.calls + 1;
        world.after_fault = end_the_lock;
        for (unsigned steps = 0; steps < 40; steps++)
            assert_true(mover_step(actor.mover));
        assert_int_equal(kv_revision(world.decree), stray_revision);
        move_actor_release(&actor);
        close_world();
    }
}

static void hand_the_lock_on(void *)
{
    assert_the_lock_can_end();
    if (--calls_to_the_end == 0)
        end_a_lease_in_etcd();
    if (calls_to_the_end == -2)
        take_a_lock_in_etcd();
}

/* The lease ends, and its id is granted again just after the mover has found it missing. */
static void a_lease_that_comes_back_at_once_has_an_end(void **)
{
    for (unsigned calls = 1; calls < 40; calls++) {
        struct move_actor actor;

        open_world(MOVE_FAULT_NONE, 0);
        world.is_quiet = true;
        take_a_lock_in_etcd();
        assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
        move_actor_init(&world, &actor);
        for (unsigned steps = 0; steps < 2; steps++)
            assert_true(mover_step(actor.mover));
        calls_to_the_end = (int)calls;
        world.fault = MOVE_FAULT_OF_TEST;
        world.fault_at = world.calls + 1;
        world.after_fault = hand_the_lock_on;
        for (unsigned steps = 0; steps < 60; steps++)
            assert_true(mover_step(actor.mover));
        assert_int_equal(kv_revision(world.decree), stray_revision + 1);
        move_actor_release(&actor);
        close_world();
    }
}

/* ---- ids that are granted again ---- */

static void grant_with_key(void (*apply)(struct command command), uint64_t seconds, bool has_key)
{
    apply((struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {99, seconds}});
    if (has_key)
        apply((struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("held"), .lease = 99}});
}

static void write_before_the_move(struct command command)
{
    write_to_model(command);
    assert_int_equal(move_apply(&world, world.truth, &command), KV_OK);
}

static void a_lease_that_was_granted_again_returns_with_its_new_time(void **)
{
    for (unsigned i = 0; i < 16; i++) {
        bool had_key = (i & 1) != 0, has_key = (i & 2) != 0, is_under_way = (i & 4) != 0;
        uint64_t seconds = (i & 8) != 0 ? 50 : 600;
        struct move_actor actor;
        struct kv_lease lease;

        open_world(MOVE_FAULT_NONE, 0);
        world.is_quiet = true;
        grant_with_key(write_before_the_move, 100, had_key);
        move_run_until(&world, true);
        assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
        move_actor_init(&world, &actor);
        for (unsigned steps = 0; is_under_way && !kv_auth_is_enabled(world.backend.kv); steps++)
            assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        if (had_key)
            write_to_decree(
                (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("more"), .lease = 99}});
        write_to_decree((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
        grant_with_key(write_to_decree, seconds, has_key);
        for (unsigned steps = 0; move_phase(&world) != MIGRATION_PASSING; steps++)
            assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        move_actor_release(&actor);
        assert_true(kv_lease(world.backend.kv, 99, &lease));
        assert_int_equal(lease.granted, seconds);
        move_check_one_side_has_all(&world);
        close_world();
    }
}

static void grant_again_in_etcd(void *)
{
    write_before_the_move((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
    grant_with_key(write_before_the_move, 600, true);
}

/* Among many leases, one is granted again long before the cut-over, and another at its last
 * moment. */
static void a_lease_that_was_granted_again_arrives_with_its_new_time(void **)
{
    struct move_actor actor;

    open_world(MOVE_FAULT_OF_TEST, 1);
    world.fault_phase = MIGRATION_FENCED;
    world.after_fault = grant_again_in_etcd;
    world.is_quiet = true;
    for (int64_t id = 99; id < 500; id++)
        write_before_the_move(
            (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, 100}});
    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; move_phase(&world) != MIGRATION_FOLLOWING; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    write_before_the_move((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 100});
    write_before_the_move((struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {100, 600}});
    assert_int_equal(move_order(&world, MIGRATION_CUT_OVER), KV_OK);
    move_run_until(&world, true);
    assert_int_equal(world.faults, 1);
    for (int64_t id = 99; id <= 100; id++) {
        struct kv_lease lease;

        assert_true(kv_lease(world.decree, id, &lease));
        assert_int_equal(lease.granted, 600);
    }
    move_check_one_side_has_all(&world);
    close_world();
}

static void grant_many_in_etcd(int64_t count, bool have_keys)
{
    char key[16];

    for (int64_t id = 100; id < 100 + count; id++) {
        (void)snprintf(key, sizeof(key), "m%u", (unsigned)id);
        write_before_the_move(
            (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, 3000}});
        if (have_keys)
            write_before_the_move(
                (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT(key), .lease = id}});
    }
}

static bool gets_key, is_granted_again;

static void grant_again_unless_fenced(void *)
{
    size_t alarm_count;

    (void)kv_alarms(world.backend.kv, &alarm_count);
    is_granted_again = alarm_count == 0;
    if (!is_granted_again)
        return;
    write_before_the_move((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
    grant_with_key(write_before_the_move, 600, gets_key);
}

/* Cuts over with the fault at this call, and returns the lease's TTL in decree. */
static int64_t time_after_the_cut_over(unsigned fault_at, enum migration_phase fault_phase)
{
    struct kv_lease lease;

    world.is_quiet = true;
    world.fault_at = fault_at;
    world.fault_phase = fault_phase;
    world.after_fault = grant_again_unless_fenced;
    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
    move_run_until(&world, true);
    assert_int_equal(world.faults, 1);
    assert_true(kv_lease(world.decree, 99, &lease));
    return lease.granted;
}

static void a_lease_may_be_granted_again_at_any_call_before_the_fence(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        gets_key = (i & 1) != 0;
        is_granted_again = true;
        for (unsigned at = 1; is_granted_again; at++) {
            int64_t seconds;

            open_world(MOVE_FAULT_OF_TEST, 0);
            grant_with_key(write_before_the_move, 100, (i & 2) != 0);
            grant_many_in_etcd(300, false);
            seconds = time_after_the_cut_over(at, MIGRATION_NONE);
            assert_int_equal(seconds, is_granted_again ? 600 : 100);
            move_check_one_side_has_all(&world);
            close_world();
        }
    }
}

/* Asking for all of these leases would take 785 ms. */
static void leases_with_keys_do_not_lengthen_the_pause(void **)
{
    open_world(MOVE_FAULT_OF_TEST, 0);
    world.round_ms = 4;
    gets_key = false;
    grant_with_key(write_before_the_move, 100, false);
    grant_many_in_etcd(10000, true);
    assert_int_equal(time_after_the_cut_over(1, MIGRATION_FENCED), 600);
    assert_in_range(world.longest_pause_ms, 1, 50);
    close_world();
}

static void lose_etcd_once_the_key_is_copied(void *)
{
    world.is_etcd_lost |= kv_lease_has_keys(world.decree, 99);
    world.fault_at = world.calls + 1;
}

/* The history in etcd's snapshot names a lease that has ended, so the copy has it without a TTL. */
static void a_lease_of_the_history_gets_its_time_before_a_new_key(void **)
{
    struct move_actor actor;
    struct kv_lease lease;

    open_world(MOVE_FAULT_OF_TEST, 0);
    world.is_quiet = true;
    grant_with_key(write_before_the_move, 100, true);
    write_before_the_move((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    move_actor_init(&world, &actor);
    assert_true(mover_step(actor.mover) && move_phase(&world) == MIGRATION_FOLLOWING);
    grant_with_key(write_before_the_move, 600, true);
    world.after_fault = lose_etcd_once_the_key_is_copied;
    world.fault_at = world.calls + 1;
    for (unsigned steps = 0; !world.is_etcd_lost; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    assert_true(kv_lease(world.decree, 99, &lease));
    assert_int_equal(lease.granted, 600);
    close_world();
}

static void take_steps(struct move_actor *actor, unsigned count)
{
    while (count-- > 0)
        assert_true(mover_step(actor->mover));
}

static void follow_a_lease(struct move_actor *actor, bool has_key)
{
    open_world(MOVE_FAULT_NONE, 0);
    world.is_quiet = true;
    grant_with_key(write_before_the_move, 100, has_key);
    assert_int_equal(move_order(&world, MIGRATION_FOLLOW), KV_OK);
    move_actor_init(&world, actor);
    take_steps(actor, 2);
    assert_int_equal(move_phase(&world), MIGRATION_FOLLOWING);
}

/* No cut-over is ordered, and no poll finds the id missing. If etcd is lost, decree serves what it
 * has. */
static void a_key_of_a_followed_etcd_never_has_the_time_of_an_earlier_lease(void **)
{
    for (unsigned i = 0; i < 8; i++) {
        bool had_key = (i & 1) != 0, key_leaves = (i & 2) != 0, is_one_batch = (i & 4) != 0;
        struct move_actor actor;
        struct kv_lease lease;

        follow_a_lease(&actor, had_key);
        if (key_leaves)
            write_before_the_move((struct command){.op = COMMAND_PUT, .u.put.key = TEXT("held")});
        write_before_the_move((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
        grant_with_key(write_before_the_move, 600, false);
        take_steps(&actor, is_one_batch ? 0 : 2);
        write_before_the_move(
            (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("held"), .lease = 99}});
        for (unsigned steps = 0; kv_revision(world.decree) < kv_revision(world.truth); steps++)
            assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        move_actor_release(&actor);
        assert_true(kv_lease(world.decree, 99, &lease));
        assert_int_equal(lease.granted, 600);
        close_world();
    }
}

static unsigned calls_to_follow_puts(int64_t lease)
{
    struct move_actor actor;
    unsigned calls;

    follow_a_lease(&actor, true);
    calls = world.calls;
    for (unsigned i = 0; i < 20; i++) {
        write_before_the_move(
            (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("more"), .lease = lease}});
        take_steps(&actor, 1);
    }
    calls = world.calls - calls;
    move_actor_release(&actor);
    close_world();
    return calls;
}

static void a_lease_that_keeps_its_keys_costs_etcd_no_calls(void **)
{
    assert_int_equal(calls_to_follow_puts(99), calls_to_follow_puts(0));
}

/* Returns the calls that the way back needs for a queue of keys under one lease. Afterwards the
 * lease's id is granted again, for this time. */
static unsigned calls_for_a_queue(uint64_t seconds)
{
    enum { LENGTH = 500 };
    struct kv_lease lease;
    unsigned calls;
    char key[8];

    open_world(MOVE_FAULT_NONE, 0);
    world.is_quiet = true;
    grant_with_key(write_before_the_move, 100, false);
    write_before_the_move(
        (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("q0000"), .lease = 99}});
    move_run_until(&world, true);
    for (unsigned i = 1; i < 3 * LENGTH; i++) {
        (void)snprintf(key, sizeof(key), "q%04u", i);
        write_to_decree(
            (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT(key), .lease = 99}});
        if (i < LENGTH)
            continue;
        (void)snprintf(key, sizeof(key), "q%04u", i - LENGTH);
        write_to_decree(
            (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = TEXT(key)});
    }
    write_to_decree((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
    grant_with_key(write_to_decree, seconds, true);
    calls = world.calls;
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_run_until(&world, false);
    calls = world.calls - calls;
    assert_true(kv_lease(world.backend.kv, 99, &lease));
    assert_int_equal(lease.granted, seconds);
    move_check_one_side_has_all(&world);
    close_world();
    return calls;
}

static void a_lease_with_many_keys_and_another_time_costs_few_calls(void **)
{
    unsigned usual = calls_for_a_queue(100);

    assert_in_range(calls_for_a_queue(600), 0, usual + 40);
    assert_in_range(calls_for_a_queue(50), 0, usual + 40);
}

int run_leases_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copied_key_never_has_a_lease_without_an_end),
        cmocka_unit_test(a_lease_that_comes_back_at_once_has_an_end),
        cmocka_unit_test(a_lease_that_was_granted_again_returns_with_its_new_time),
        cmocka_unit_test(a_lease_that_was_granted_again_arrives_with_its_new_time),
        cmocka_unit_test(a_lease_may_be_granted_again_at_any_call_before_the_fence),
        cmocka_unit_test(leases_with_keys_do_not_lengthen_the_pause),
        cmocka_unit_test(a_lease_of_the_history_gets_its_time_before_a_new_key),
        cmocka_unit_test(a_key_of_a_followed_etcd_never_has_the_time_of_an_earlier_lease),
        cmocka_unit_test(a_lease_that_keeps_its_keys_costs_etcd_no_calls),
        cmocka_unit_test(a_lease_with_many_keys_and_another_time_costs_few_calls)};

    return cmocka_run_group_tests_name("leases", tests, NULL, NULL);
}
