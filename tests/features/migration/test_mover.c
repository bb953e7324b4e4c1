/* SPDX-License-Identifier: MIT */
/* test_mover.c -- a migration there and back with one fault at each call of the mover's ports, and some stories. */
#include "mover_world.h"

/* A new leader finds etcd serving. */
static void assert_leases_were_renewed(void)
{
    struct kv_lease lease;
    struct actor actor;

    actor_init(&actor);
    assert_true(mover_step(actor.mover));
    actor_release(&actor);
    for (size_t at = 0; kv_next_lease(world.decree, &at, &lease);)
        assert_true(world.is_renewed[lease.id]);
    assert_int_equal(kv_migration(world.decree)->owes_renewals, 0);
}

/* Returns the number of calls. */
static unsigned run(enum fault fault, unsigned fault_at)
{
    struct kv_user user;
    unsigned calls;

    world_init(fault, fault_at);
    run_until(true);
    world.fault_at *= world.fault_at > world.calls + 20; /* the judges have no faults */
    assert_one_side_has_all();
    run_until(false);
    calls = world.calls;
    world.fault_at = 0;
    assert_leases_were_renewed();
    assert_one_side_has_all();
    assert_false(kv_auth_is_enabled(world.backend.kv));
    assert_true(!kv_user_at(world.backend.kv, 0, &user));
    world_release();
    return calls;
}

static void one_side_serves_after_a_fault_at_any_step(void **state)
{
    unsigned calls = run(FAULT_NONE, 0);

    (void)state;
    print_message("%u calls\n", calls);
    for (enum fault fault = FAULT_KILL; fault < FAULTS; fault++)
        for (unsigned at = 1; at <= calls; at++)
            (void)run(fault, at);
}

static void a_silent_watcher_of_etcd_prevents_the_cut_over(void **state)
{
    struct actor actor;

    (void)state;
    world_init(FAULT_NONE, 0);
    world.has_other_client = true;
    actor_init(&actor);
    assert_true(order(MIGRATION_FOLLOW) == KV_OK && order(MIGRATION_CUT_OVER) == KV_OK);
    for (unsigned steps = 0; kv_migration(world.decree)->wants_cut_over != 0; steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    assert_int_equal(phase(), MIGRATION_FOLLOWING);
    assert_int_equal(world.pauses, 0);
    assert_true(migration_relays_streams(kv_migration(world.decree)));
    actor_release(&actor);
    assert_one_side_has_all();
    world_release();
}

static void etcd_is_not_asked_for_a_hash_while_it_serves(void **state)
{
    (void)state;
    world_init(FAULT_NONE, 0);
    run_until(true);
    assert_int_equal(world.hashes, 0);
    world_release();
}

static void a_cluster_that_is_recovered_in_the_pause_lets_etcd_serve(void **state)
{
    struct actor actor;

    (void)state;
    world_init(FAULT_RECOVER, 6);
    world.fault_phase = MIGRATION_FENCED;
    assert_true(order(MIGRATION_FOLLOW) == KV_OK && order(MIGRATION_CUT_OVER) == KV_OK);
    actor_init(&actor);
    for (unsigned steps = 0; mover_step(actor.mover); steps++)
        assert_in_range(steps, 0, STEPS_MAX);
    actor_release(&actor);
    assert_int_equal(phase(), MIGRATION_FENCED);
    world.former_identity = 0; /* It was recovered twice. */
    actor_init(&actor);
    for (unsigned steps = 0; kv_migration(world.decree)->wants_cut_over != 0; steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    actor_release(&actor);
    assert_int_equal(phase(), MIGRATION_FOLLOWING);
    assert_one_side_has_all();
    world_release();
}

static enum kv_error enter(uint64_t attempt, enum migration_phase next)
{
    return apply_to(
        world.decree,
        &(struct command){.op = COMMAND_EXTENSION,
                          .u.extension = {MIGRATION_ENTER, attempt, {next, 1, 0}, {0}}});
}

/* etcd was open in between, so the first mover's knowledge is old. */
static void a_commit_of_an_earlier_try_is_void(void **state)
{
    (void)state;
    world_init(FAULT_NONE, 0);
    assert_true(order(MIGRATION_FOLLOW) == KV_OK && order(MIGRATION_CUT_OVER) == KV_OK);
    for (uint64_t attempt = 1; attempt <= 4; attempt++)
        assert_int_equal(enter(attempt, attempt % 2 == 1 ? MIGRATION_FOLLOWING : MIGRATION_FENCED),
                         KV_OK);
    assert_int_equal(enter(3, MIGRATION_SERVING), KV_OUT_OF_TURN);
    assert_int_equal(enter(5, MIGRATION_SERVING), KV_OK);
    world_release();
}

static void write_to_decree(struct command command)
{
    command.caller.kind = CALLER_SERVER;
    assert_true(apply_to(world.decree, &command) == KV_OK &&
                apply_to(world.truth, &command) == KV_OK);
}

static void world_init_serving(void)
{
    world_init(FAULT_NONE, 0);
    run_until(true);
    world.is_quiet = true;
}

/* A lock that was taken and released leaves no trace that a compare could see. */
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

static void a_late_call_changes_nothing(void **state)
{
    static const char *const methods[] = {"/Txn", "/AuthEnable", "/LeaseGrant"};

    (void)state;
    for (unsigned i = 0; i < 3 * (HOLDS - 1); i++) {
        struct kv_lease lease;

        world_init_serving();
        take_and_release_locks();
        world.held_method = methods[i % 3];
        world.hold = (enum hold)(1 + i / 3);
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        run_until(false);
        assert_int_equal(world.hold, HOLD_NONE);
        if (world.now_ms < world.late_until_ms)
            call_model(&world.late, "");
        byte_buffer_release(&world.late.request);
        byte_buffer_release(&world.late.answer);
        assert_false(kv_auth_is_enabled(world.backend.kv) ||
                     kv_lease(world.backend.kv, 99, &lease));
        assert_one_side_has_all();
        world_release();
    }
}

/* The first mover dies while its txn is in the network, and the txn arrives after some steps of the successor.
 * Returns false if etcd has dropped it by then. */
static bool run_with_txn_of_dead_mover(unsigned steps_before)
{
    struct actor actor;
    bool arrives = false;

    world_init_serving();
    take_and_release_locks();
    world.held_method = "/Txn";
    world.hold = HOLD_IN_NETWORK;
    assert_int_equal(order(MIGRATION_BACK), KV_OK);
    actor_init(&actor);
    for (unsigned steps = 0; world.hold != HOLD_NONE; steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    actor_release(&actor);
    actor_init(&actor);
    for (unsigned steps = 0; phase() != MIGRATION_PASSING; steps++) {
        if (steps == steps_before && world.now_ms < world.late_until_ms) {
            call_model(&world.late, world.late_token);
            assert_int_equal(world.late.status, GRPC_OK);
            arrives = true;
        }
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
        assert_int_equal(kv_migration(world.decree)->failure.size, 0);
    }
    actor_release(&actor);
    byte_buffer_release(&world.late.request);
    byte_buffer_release(&world.late.answer);
    assert_one_side_has_all();
    world_release();
    return arrives;
}

/* It is not enough to delay the hand-over, because a txn that comes after the successor's own makes a revision again. */
static void a_successor_sends_nothing_while_a_late_txn_can_arrive(void **state)
{
    unsigned steps = 0;

    (void)state;
    while (run_with_txn_of_dead_mover(steps))
        steps++;
    assert_int_not_equal(steps, 0);
}

static void grant_many_leases(uint64_t seconds)
{
    for (int64_t id = 100; id < 500; id++)
        write_to_decree(
            (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, seconds}});
}

static void renewals_that_are_owed_outlast_the_leader(void **state)
{
    struct actor actor;

    (void)state;
    world_init_serving();
    grant_many_leases(600);
    assert_int_equal(order(MIGRATION_BACK), KV_OK);
    actor_init(&actor);
    for (unsigned steps = 0; phase() != MIGRATION_PASSING; steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    actor_release(&actor);
    assert_false(world.is_renewed[100]);
    restart_from_image();
    assert_leases_were_renewed();
    world_release();
}

static void renewals_can_be_owed_with_users(void **state)
{
    (void)state;
    world_init(FAULT_NONE, 0);
    world_add_users();
    run_until(true);
    world.is_quiet = true;
    grant_many_leases(30);
    world.round_ms = 400;
    run_until(false);
    assert_leases_were_renewed();
    assert_users_are_as_at_first();
    world_release();
}

/* A copy that comes late must not make a revision again. */
static void a_long_tail_arrives_in_order(void **state)
{
    char key[8];

    (void)state;
    world_init_serving();
    for (unsigned i = 0; i < 1500; i++) {
        (void)snprintf(key, sizeof(key), "t%u", (unsigned)prng_below(&world.prng, 300));
        write_to_decree(i % 5 == 0 ? (struct command){.op = COMMAND_DELETE_RANGE,
                                                      .u.delete_range.key = TEXT(key)}
                                   : (struct command){.op = COMMAND_PUT, .u.put.key = TEXT(key)});
    }
    world.delays_one = true;
    run_until(false);
    assert_one_side_has_all();
    world_release();
}

static void a_new_access_remembers_that_etcd_was_changed(void **state)
{
    struct actor actor;

    (void)state;
    for (unsigned cancels_at_once = 0; cancels_at_once < 2; cancels_at_once++) {
        world_init_serving();
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        actor_init(&actor);
        for (unsigned steps = 0; !kv_auth_is_enabled(world.backend.kv); steps++)
            assert_true(steps < STEPS_MAX && mover_step(actor.mover));
        world.has_new_access = true;
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        assert_int_equal(kv_migration(world.decree)->source_id, world.backend.base.cluster_id);
        for (unsigned steps = 0; cancels_at_once == 0 && steps < 3; steps++)
            assert_true(mover_step(actor.mover));
        assert_int_equal(order(MIGRATION_CANCEL), KV_OK);
        for (unsigned steps = 0; phase() != MIGRATION_SERVING; steps++)
            assert_true(steps < STEPS_MAX && mover_step(actor.mover));
        actor_release(&actor);
        assert_false(kv_auth_is_enabled(world.backend.kv));
        assert_one_side_has_all();
        world_release();
    }
}

/* The right etcd is still locked, and has no fence. */
static void a_refusal_of_another_etcd_ends_no_recall(void **state)
{
    struct actor actor;

    (void)state;
    world_init_serving();
    assert_int_equal(order(MIGRATION_BACK), KV_OK);
    actor_init(&actor);
    for (unsigned steps = 0; !kv_auth_is_enabled(world.backend.kv); steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    world.has_new_access = world.is_stranger = true;
    assert_true(order(MIGRATION_BACK) == KV_OK && order(MIGRATION_CANCEL) == KV_OK);
    for (unsigned steps = 0; steps < 20; steps++)
        assert_true(mover_step(actor.mover));
    assert_int_equal(phase(), MIGRATION_RECALLING);
    actor_release(&actor);
    world_release();
}

static void add_many_users(void)
{
    struct command command = {.op = COMMAND_AUTH,
                              .u.auth = {.action = AUTH_ROLE_ADD, .role = TEXT("staff")}};
    char name[8];

    write_to_decree(command);
    for (unsigned i = 0; i < 150; i++) {
        (void)snprintf(name, sizeof(name), "u%u", i);
        command.u.auth = (struct command_auth){
            .action = AUTH_USER_ADD, .user = TEXT(name), .no_password = true};
        write_to_decree(command);
        command.u.auth = (struct command_auth){
            .action = AUTH_USER_GRANT_ROLE, .user = TEXT(name), .role = TEXT("staff")};
        write_to_decree(command);
    }
}

static void a_return_that_does_not_fit_into_the_pause_is_refused(void **state)
{
    struct actor actor;

    (void)state;
    for (unsigned has_users = 0; has_users < 2; has_users++) {
        struct kv_bytes failure;

        world_init_serving();
        if (has_users)
            add_many_users();
        else
            grant_many_leases(10);
        world.round_ms = 400;
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        actor_init(&actor);
        for (unsigned steps = 0; phase() != MIGRATION_SERVING && phase() != MIGRATION_PASSING;
             steps++)
            assert_true(steps < STEPS_MAX && mover_step(actor.mover));
        actor_release(&actor);
        assert_in_range(world.longest_pause_ms, 0, 1500 + world.round_ms);
        failure = kv_migration(world.decree)->failure;
        assert_true(failure.size > 11 &&
                    memcmp(failure.data + failure.size - 11, "--max-pause", 11) == 0);
        world_release();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_commit_of_an_earlier_try_is_void),
        cmocka_unit_test(a_late_call_changes_nothing),
        cmocka_unit_test(a_successor_sends_nothing_while_a_late_txn_can_arrive),
        cmocka_unit_test(a_cluster_that_is_recovered_in_the_pause_lets_etcd_serve),
        cmocka_unit_test(renewals_can_be_owed_with_users),
        cmocka_unit_test(a_long_tail_arrives_in_order),
        cmocka_unit_test(etcd_is_not_asked_for_a_hash_while_it_serves),
        cmocka_unit_test(a_return_that_does_not_fit_into_the_pause_is_refused),
        cmocka_unit_test(a_new_access_remembers_that_etcd_was_changed),
        cmocka_unit_test(a_refusal_of_another_etcd_ends_no_recall),
        cmocka_unit_test(renewals_that_are_owed_outlast_the_leader),
        cmocka_unit_test(a_silent_watcher_of_etcd_prevents_the_cut_over),
        cmocka_unit_test(one_side_serves_after_a_fault_at_any_step)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
