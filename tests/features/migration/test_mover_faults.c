/* SPDX-License-Identifier: MIT */
/* test_mover_faults.c -- repeats a whole migration, to decree and back, with one fault at each call
 * of the mover's ports in turn. */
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

static void one_side_serves_after_a_fault_at_any_step(void **state)
{
    unsigned calls = run(MOVE_FAULT_NONE, 0);

    (void)state;
    print_message("%u calls\n", calls);
    for (enum move_fault fault = MOVE_FAULT_KILL; fault < MOVE_FAULTS; fault++)
        for (unsigned at = 1; at <= calls; at++)
            (void)run(fault, at);
}

int run_faults_tests(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_side_serves_after_a_fault_at_any_step)};

    return cmocka_run_group_tests_name("faults", tests, NULL, NULL);
}
