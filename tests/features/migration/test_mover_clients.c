/* SPDX-License-Identifier: MIT */
/* test_mover_clients.c -- tests how a cut-over finds out whether etcd still has clients of its own. */
#include "mover_tests.h"

static void a_silent_watcher_of_etcd_prevents_the_cut_over(void **)
{
    struct move_actor actor;

    open_world(MOVE_FAULT_NONE, 0);
    world.has_other_client = true;
    move_actor_init(&world, &actor);
    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
    for (unsigned steps = 0; kv_migration(world.decree)->wants_cut_over != 0; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    assert_int_equal(move_phase(&world), MIGRATION_FOLLOWING);
    assert_int_equal(world.pauses, 0);
    assert_true(migration_relays_streams(kv_migration(world.decree)));
    move_actor_release(&actor);
    move_check_one_side_has_all(&world);
    close_world();
}

/* The mover looks for other clients in etcd's metrics. etcd counts each of decree's own calls in
 * two metrics, and a page may show it in only one of them. Such a brief difference must not be
 * taken for another client. */
static void a_count_that_passes_is_no_client(void **)
{
    open_world(MOVE_FAULT_NONE, 0);
    world.has_high_pages = true;
    move_run_until(&world, true);
    close_world();
}

/* A page can also show too few calls. The next page is right again, and that rise is no client. */
static void a_count_that_was_too_low_is_no_client(void **)
{
    for (unsigned low_page = 1; low_page <= 8; low_page++) {
        struct move_actor actor;

        open_world(MOVE_FAULT_NONE, 0);
        world.low_page = low_page;
        world.quiet_ms = 1;
        move_actor_init(&world, &actor);
        assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                    move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
        for (unsigned steps = 0; kv_migration(world.decree)->wants_cut_over != 0; steps++)
            assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        move_actor_release(&actor);
        assert_int_equal(move_phase(&world), MIGRATION_SERVING);
        close_world();
    }
}

int run_clients_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_watcher_of_etcd_prevents_the_cut_over),
        cmocka_unit_test(a_count_that_passes_is_no_client),
        cmocka_unit_test(a_count_that_was_too_low_is_no_client)};

    return cmocka_run_group_tests_name("clients", tests, NULL, NULL);
}
