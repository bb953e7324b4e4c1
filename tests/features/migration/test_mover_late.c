/* SPDX-License-Identifier: MIT */
/* test_mover_late.c -- tests that late steps and calls of a mover do no harm, and how long they are
 * waited for. */
#include "mover_tests.h"

static enum kv_error enter(uint64_t attempt, enum migration_phase next)
{
    return move_apply(
        &world, world.decree,
        &(struct command){.op = COMMAND_EXTENSION,
                          .u.extension = {MIGRATION_ENTER, attempt, {next, 1, 0}, {0}}});
}

/* The commit of an earlier attempt must be refused. etcd has accepted writes since that attempt,
 * so its mover's knowledge is out of date. */
static void a_commit_of_an_earlier_try_is_void(void **)
{
    open_world(MOVE_FAULT_NONE, 0);
    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
    for (uint64_t attempt = 1; attempt <= 4; attempt++)
        assert_int_equal(enter(attempt, attempt % 2 == 1 ? MIGRATION_FOLLOWING : MIGRATION_FENCED),
                         KV_OK);
    assert_int_equal(enter(3, MIGRATION_SERVING), KV_OUT_OF_TURN);
    assert_int_equal(enter(5, MIGRATION_SERVING), KV_OK);
    close_world();
}

/* Takes and releases two locks in decree. Their keys are gone afterwards, so a compare in a txn
 * cannot tell whether etcd has already got these changes. */
static void take_and_release_locks(void)
{
    write_to_decree((struct command){.op = COMMAND_PUT, .u.put.key = TEXT("lock")});
    write_to_decree(
        (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = TEXT("lock")});
    write_to_decree((struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {99, 600}});
    write_to_decree(
        (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("held"), .lease = 99}});
    write_to_decree((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
}

static void a_late_call_changes_nothing(void **)
{
    static const char *const methods[] = {"/Txn", "/AuthEnable", "/LeaseGrant"};

    for (unsigned i = 0; i < 3 * (MOVE_HOLDS - 1); i++) {
        struct kv_lease lease;

        open_world_serving();
        take_and_release_locks();
        world.held_method = methods[i % 3];
        world.hold = (enum move_hold)(1 + i / 3);
        assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
        move_run_until(&world, false);
        assert_int_equal(world.hold, MOVE_HOLD_NONE);
        if (world.now_ms < world.late_until_ms)
            move_call_etcd(&world, &world.late, "");
        byte_buffer_release(&world.late.request);
        byte_buffer_release(&world.late.answer);
        assert_false(kv_auth_is_enabled(world.backend.kv) ||
                     kv_lease(world.backend.kv, 99, &lease));
        move_check_one_side_has_all(&world);
        close_world();
    }
}

/* The first mover dies while its txn is in the network. The txn reaches etcd after the next
 * mover has made steps_before steps. Returns false if it is too late by then to take effect. */
static bool run_with_txn_of_dead_mover(unsigned steps_before)
{
    struct move_actor actor;
    bool arrives = false;

    open_world_serving();
    take_and_release_locks();
    world.held_method = "/Txn";
    world.hold = MOVE_HOLD_IN_NETWORK;
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; world.hold != MOVE_HOLD_NONE; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; move_phase(&world) != MIGRATION_PASSING; steps++) {
        if (steps == steps_before && world.now_ms < world.late_until_ms) {
            move_call_etcd(&world, &world.late, world.late_token);
            assert_int_equal(world.late.status, GRPC_OK);
            arrives = true;
        }
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        assert_int_equal(kv_migration(world.decree)->failure.size, 0);
    }
    move_actor_release(&actor);
    byte_buffer_release(&world.late.request);
    byte_buffer_release(&world.late.answer);
    move_check_one_side_has_all(&world);
    close_world();
    return arrives;
}

/* The next mover must not send txns while a txn of the dead mover can still arrive. Only
 * delaying the hand-over would not be enough: if the late txn came after the next mover's own
 * copy of it, etcd would make the same revision twice. */
static void a_successor_sends_nothing_while_a_late_txn_can_arrive(void **)
{
    unsigned steps = 0;

    while (run_with_txn_of_dead_mover(steps))
        steps++;
    assert_int_not_equal(steps, 0);
}

/* A call to etcd gets no answer. etcd must stay locked while that call may still take effect
 * (REMOTE_DOUBT_MS). After that time it must be unlocked. */
static void a_call_without_an_answer_is_waited_for_only_once(void **)
{
    open_world_with_old_etcd();
    world.held_method = "/UserRevokeRole";
    world.hold = MOVE_HOLD_IN_NETWORK;
    world.awaits_timeout = true;
    move_run_until(&world, true);
    assert_in_range(world.longest_pause_ms, REMOTE_DOUBT_MS, REMOTE_DOUBT_MS + 500);
    byte_buffer_release(&world.late.request);
    close_world();
}

/* etcd hashes a password before it proposes the change, which can take long. So for such a call,
 * the wait of REMOTE_DOUBT_MS begins only when the call has failed. */
static void a_password_without_an_answer_is_waited_for_longer(void **)
{
    open_world_with_old_etcd();
    world.held_method = "/UserChangePassword";
    world.hold = MOVE_HOLD_IN_NETWORK;
    world.awaits_timeout = true;
    move_run_until(&world, true);
    assert_in_range(world.longest_pause_ms, REMOTE_DOUBT_MS + 1000, 2 * REMOTE_DOUBT_MS);
    byte_buffer_release(&world.late.request);
    close_world();
}

int run_late_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_commit_of_an_earlier_try_is_void),
        cmocka_unit_test(a_late_call_changes_nothing),
        cmocka_unit_test(a_successor_sends_nothing_while_a_late_txn_can_arrive),
        cmocka_unit_test(a_call_without_an_answer_is_waited_for_only_once),
        cmocka_unit_test(a_password_without_an_answer_is_waited_for_longer)};

    return cmocka_run_group_tests_name("late", tests, NULL, NULL);
}
