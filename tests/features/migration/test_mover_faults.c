/* SPDX-License-Identifier: MIT */
/* test_mover_faults.c -- repeats a whole migration, to decree and back, with one fault at each call
 * of the mover's ports in turn. Further tests have faults that the status has to name. */
#include "etcd_link.h"
#include "mover_inside.h"
#include "mover_tests.h"

/* Migrates to decree and back, with this fault at call number fault_at. Returns how many calls
 * of the ports that took. */
static unsigned run(enum move_fault fault, unsigned fault_at)
{
    struct kv_user user;
    unsigned calls;

    open_world(fault, fault_at);
    move_run_until(&world, true);
    /* Cancel a fault that would hit the calls of the following check. */
    world.fault_at *= world.fault_at > world.calls + 20;
    move_check_one_side_has_all(&world);
    move_run_until(&world, false);
    calls = world.calls;
    world.fault_at = 0;
    assert_leases_were_renewed();
    move_check_one_side_has_all(&world);
    assert_false(kv_auth_is_enabled(world.backend.kv));
    assert_true(!kv_user_at(world.backend.kv, 0, &user));
    close_world();
    return calls;
}

static void one_side_serves_after_a_fault_at_any_step(void **)
{
    unsigned calls = run(MOVE_FAULT_NONE, 0);

    print_message("%u calls\n", calls);
    for (enum move_fault fault = MOVE_FAULT_KILL; fault < MOVE_FAULTS; fault++)
        for (unsigned at = 1; at <= calls; at++)
            (void)run(fault, at);
}

/* Copies etcd with a mover that has this exchange(), until the status has the words. The same mover
 * then completes the move without the fault. */
static void expect_passing_trouble(void (*exchange)(void *, struct link_call *const *, size_t,
                                                    const struct link_terms *),
                                   const char *words)
{
    struct move_actor actor;

    open_world(MOVE_FAULT_NONE, 0);
    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
    move_actor_init(&world, &actor);
    actor.mover->remote.link.exchange = exchange;
    step_until_noted(&actor, words);
    assert_int_not_equal(move_phase(&world), MIGRATION_SERVING);
    actor.mover->remote.link = move_actor_link(&actor);
    for (unsigned steps = 0; move_phase(&world) != MIGRATION_SERVING; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    move_check_one_side_has_all(&world);
    close_world();
}

static void exchange_and_garble(void *context, struct link_call *const *calls, size_t count,
                                const struct link_terms *terms)
{
    move_actor_link(context).exchange(context, calls, count, terms);
    byte_buffer_append(&calls[0]->answer, "\xff", 1);
}

static void a_malformed_answer_delays_the_move(void **)
{
    expect_passing_trouble(exchange_and_garble, "the answer is malformed");
}

/* Leaves the buffer for the changes from etcd as a failed allocation does. */
static void exchange_and_use_up_memory(void *context, struct link_call *const *calls, size_t count,
                                       const struct link_terms *terms)
{
    move_actor_link(context).exchange(context, calls, count, terms);
    ((struct move_actor *)context)->mover->batch.failed = true;
}

static void a_lack_of_memory_delays_the_move(void **)
{
    expect_passing_trouble(exchange_and_use_up_memory, "out of memory");
}

/* The real link fails before it calls etcd, so it needs no connection. */
static void a_folder_that_cannot_keep_the_snapshot_is_named(void **)
{
    struct etcd_link *link = etcd_link_new("/dev/null/folder");
    char reason[LINK_TEXT_BYTES] = "";
    struct link_port port;
    struct bolt_file file;

    assert_non_null(link);
    port = etcd_link_port(link);
    assert_false(port.snapshot(port.context, "", NULL, NULL, &file, reason));
    etcd_link_free(link);
    assert_non_null(strstr(reason, "cannot keep etcd's data in a file of '/dev/null/folder': "));
}

int run_faults_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_side_serves_after_a_fault_at_any_step),
        cmocka_unit_test(a_malformed_answer_delays_the_move),
        cmocka_unit_test(a_lack_of_memory_delays_the_move),
        cmocka_unit_test(a_folder_that_cannot_keep_the_snapshot_is_named)};

    return cmocka_run_group_tests_name("faults", tests, NULL, NULL);
}
