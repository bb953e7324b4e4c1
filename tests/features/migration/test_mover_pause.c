/* SPDX-License-Identifier: MIT */
/* test_mover_pause.c -- tests how long the writers wait, in both directions of a migration. */
#include "mover_tests.h"

/* The mover must never ask etcd for a hash. While etcd computes one, it stops its writers, and
 * during the migration back it would let its leases run out. */
static void etcd_is_not_asked_for_a_hash(void **)
{
    open_world(MOVE_FAULT_NONE, 0);
    move_run_until(&world, true);
    move_run_until(&world, false);
    assert_int_equal(world.hashes, 0);
    close_world();
}

static void add_many_users(void (*apply)(struct command command))
{
    struct command command = {.op = COMMAND_AUTH,
                              .u.auth = {.action = AUTH_ROLE_ADD, .role = TEXT("many")}};
    char name[8];

    apply(command);
    for (unsigned i = 0; i < 150; i++) {
        (void)snprintf(name, sizeof(name), "u%u", i);
        command.u.auth = (struct command_auth){
            .action = AUTH_USER_ADD, .user = TEXT(name), .no_password = true};
        apply(command);
        command.u.auth = (struct command_auth){
            .action = AUTH_USER_GRANT_ROLE, .user = TEXT(name), .role = TEXT("many")};
        apply(command);
    }
}

static void a_return_that_does_not_fit_into_the_pause_is_refused(void **)
{
    struct move_actor actor;

    for (unsigned has_users = 0; has_users < 2; has_users++) {
        struct kv_bytes failure;

        open_world_serving();
        if (has_users)
            add_many_users(write_to_decree);
        else
            grant_many_leases(10);
        world.round_ms = 400;
        assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
        move_actor_init(&world, &actor);
        for (unsigned steps = 0;
             move_phase(&world) != MIGRATION_SERVING && move_phase(&world) != MIGRATION_PASSING;
             steps++)
            assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        move_actor_release(&actor);
        assert_in_range(world.longest_pause_ms, 0, 1500 + world.round_ms);
        failure = kv_migration(world.decree)->failure;
        assert_true(failure.size > 11 &&
                    memcmp(failure.data + failure.size - 11, "--max-pause", 11) == 0);
        close_world();
    }
}

/* Returns true if decree serves in the end. */
static bool cut_over_from_slow_etcd(uint64_t hash_ms, uint64_t role_ms)
{
    struct move_actor actor;
    bool serves;

    open_world_with_old_etcd();
    add_many_users(write_to_model);
    world.hash_ms = hash_ms;
    world.role_ms = role_ms;
    move_actor_init(&world, &actor);
    for (unsigned steps = 0;
         move_phase(&world) != MIGRATION_SERVING && kv_migration(world.decree)->wants_cut_over != 0;
         steps++)
        assert_true(steps < 4 * MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    assert_in_range(world.longest_pause_ms, 0, 1500);
    serves = move_phase(&world) == MIGRATION_SERVING;
    close_world();
    return serves;
}

static void a_lock_is_opened_again_within_the_pause(void **)
{
    assert_true(cut_over_from_slow_etcd(100, 2));
    assert_true(cut_over_from_slow_etcd(250, 0));
    assert_false(cut_over_from_slow_etcd(100, 4));
    assert_false(cut_over_from_slow_etcd(0, 30));
    assert_int_not_equal(world.pauses, 0);
    assert_false(cut_over_from_slow_etcd(600, 0));
    assert_int_equal(world.pauses, 0);
}

static void the_pause_of_the_way_back_counts_a_new_login(void **)
{
    Decree__V1__MigrationProgress *note;
    struct kv_bytes bytes;

    open_world(MOVE_FAULT_NONE, 0);
    move_add_users(&world);
    move_run_until(&world, true);
    world.is_quiet = true; /* A login of the client would advance the clock too. */
    world.hash_ms = 300;
    world.longest_pause_ms = 0;
    move_run_until(&world, false);
    bytes = kv_migration(world.decree)->note;
    note = decree__v1__migration_progress__unpack(NULL, bytes.size, bytes.data);
    assert_in_range(note->paused_ms - world.longest_pause_ms, 300, 350);
    remote_free(note);
    close_world();
}

/* The limit on decree's writers stays while a few calls to etcd fail. It is lifted if etcd stays
 * unreachable for long. */
static void fast_writers_are_limited_while_decree_waits_for_etcd(void **)
{
    struct move_actor actor;
    uint64_t began_ms;

    open_world_serving();
    world.is_etcd_lost = true;
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_actor_init(&world, &actor);
    world.writes_in_rest = 200;
    for (unsigned steps = 0; steps < 4; steps++)
        assert_true(mover_step(actor.mover) && kv_migration(world.decree)->delay_ms == 0);
    world.writes_in_rest = 600;
    assert_true(mover_step(actor.mover));
    for (began_ms = world.now_ms; kv_migration(world.decree)->delay_ms != 0;)
        assert_true(world.now_ms < began_ms + 600000 && mover_step(actor.mover));
    assert_true(world.now_ms > began_ms + 60000);
    move_actor_release(&actor);
    world.is_etcd_lost = false;
    move_run_until(&world, false);
    move_check_one_side_has_all(&world);
    close_world();
}

/* A write that the rate limit is delaying when the hand-over begins must also wait for the
 * hand-over's pause, which may take all of --max-pause. Both waits together must stay below two
 * seconds. */
static void no_limited_write_waits_two_seconds(void **)
{
    open_world_serving();
    world.writes_in_rest = 600;
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_run_until(&world, false);
    assert_in_range(world.held_at_pause_ms, 1, 1900 - kv_migration(world.decree)->pause_ms);
    move_check_one_side_has_all(&world);
    close_world();
}

int run_pause_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(etcd_is_not_asked_for_a_hash),
        cmocka_unit_test(a_return_that_does_not_fit_into_the_pause_is_refused),
        cmocka_unit_test(a_lock_is_opened_again_within_the_pause),
        cmocka_unit_test(the_pause_of_the_way_back_counts_a_new_login),
        cmocka_unit_test(fast_writers_are_limited_while_decree_waits_for_etcd),
        cmocka_unit_test(no_limited_write_waits_two_seconds)};

    return cmocka_run_group_tests_name("pause", tests, NULL, NULL);
}
