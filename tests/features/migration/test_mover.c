/* SPDX-License-Identifier: MIT */
/* test_mover.c -- tests the mover (mover.h), which migrates a store from etcd to decree and
 * back. A whole migration is repeated with one fault at each call of the mover's ports in turn.
 * Other tests play single scenarios. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "move_world.h"

static struct move_world world;

static void open_world(enum move_fault fault, unsigned fault_at)
{
    move_world_init(&world);
    world.fault = fault;
    world.fault_at = fault_at;
}

/* The test fails here if a checker of the world has failed. */
static void close_world(void)
{
    move_world_release(&world);
    if (world.verdict.failed)
        fail_msg("fault %d at %u: %s: %s", world.fault, world.fault_at, world.verdict.checker,
                 world.verdict.text);
}

/* Starts a new mover, as a new leader would after etcd serves again. Checks that it renews all
 * leases in etcd. */
static void assert_leases_were_renewed(void)
{
    struct kv_lease lease;
    struct move_actor actor;

    move_actor_init(&world, &actor);
    assert_true(mover_step(actor.mover));
    move_actor_release(&actor);
    for (size_t at = 0; kv_next_lease(world.decree, &at, &lease);)
        assert_true(world.is_renewed[lease.id]);
    assert_int_equal(kv_migration(world.decree)->owes_renewals, 0);
}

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

static void a_silent_watcher_of_etcd_prevents_the_cut_over(void **state)
{
    struct move_actor actor;

    (void)state;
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
static void a_count_that_passes_is_no_client(void **state)
{
    (void)state;
    open_world(MOVE_FAULT_NONE, 0);
    world.has_high_pages = true;
    move_run_until(&world, true);
    close_world();
}

/* A page can also show too few calls. The next page is right again, and that rise is no client. */
static void a_count_that_was_too_low_is_no_client(void **state)
{
    (void)state;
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

/* The mover must never ask etcd for a hash. While etcd computes one, it stops its writers, and
 * during the migration back it would let its leases run out. */
static void etcd_is_not_asked_for_a_hash(void **state)
{
    (void)state;
    open_world(MOVE_FAULT_NONE, 0);
    move_run_until(&world, true);
    move_run_until(&world, false);
    assert_int_equal(world.hashes, 0);
    close_world();
}

static void a_cluster_that_is_recovered_in_the_pause_lets_etcd_serve(void **state)
{
    struct move_actor actor;

    (void)state;
    open_world(MOVE_FAULT_RECOVER, 6);
    world.fault_phase = MIGRATION_FENCED;
    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; mover_step(actor.mover); steps++)
        assert_in_range(steps, 0, MOVE_STEPS_MAX);
    move_actor_release(&actor);
    assert_int_equal(move_phase(&world), MIGRATION_FENCED);
    world.former_identity = 0; /* Act as if the cluster had been recovered twice. */
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; kv_migration(world.decree)->wants_cut_over != 0; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    assert_int_equal(move_phase(&world), MIGRATION_FOLLOWING);
    move_check_one_side_has_all(&world);
    close_world();
}

/* ---- what a lock lets through ---- */

static int64_t stray_revision;
static uint64_t stray_attempt;
static int calls_to_the_end;

static void take_a_lock_in_etcd(void)
{
    const struct command grant = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {99, 600}};
    const struct command put = {.op = COMMAND_PUT, .u.put = {.key = TEXT("held"), .lease = 99}};

    assert_true(move_apply(&world, world.backend.kv, &grant) == KV_OK &&
                move_apply(&world, world.backend.kv, &put) == KV_OK);
}

/* Ends a lease in etcd. This is an example of a change that happens although the mover has
 * locked etcd's users out. A write with root's certificate would be another. */
static void end_a_lease_in_etcd(void)
{
    assert_int_equal(move_apply(&world, world.backend.kv,
                                &(struct command){.op = COMMAND_LEASE_REVOKE,
                                                  .caller.kind = CALLER_SERVER,
                                                  .u.lease_revoke = 99}),
                     KV_OK);
    stray_revision = kv_revision(world.backend.kv);
    stray_attempt = kv_migration(world.decree)->attempt;
}

static void end_the_lease_and_die_after_the_commit(void *owner)
{
    (void)owner;
    end_a_lease_in_etcd();
    world.fault = MOVE_FAULT_KILL;
    world.after_fault = NULL;
    world.fault_phase = MIGRATION_SERVING;
    world.fault_at = world.calls + 1;
}

static Decree__V1__MigrationProgress *note_of_a_new_leader(void)
{
    struct kv_bytes note;
    struct move_actor actor;

    move_actor_init(&world, &actor);
    assert_true(mover_step(actor.mover));
    move_actor_release(&actor);
    note = kv_migration(world.decree)->note;
    return decree__v1__migration_progress__unpack(NULL, note.size, note.data);
}

static void open_world_with_old_etcd(void)
{
    open_world(MOVE_FAULT_NONE, 0);
    world.is_old_etcd = world.is_quiet = true;
    take_a_lock_in_etcd();
    move_add_users(&world);
    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
}

/* A change happens in etcd although etcd is locked. decree must either get the whole change, or
 * get none of it and report that. The mover dies just after the commit. */
static void a_change_that_passes_the_lock_is_copied_or_reported(void **state)
{
    unsigned reported = 0, taken_back = 0;

    (void)state;
    for (unsigned at = 1;; at++) {
        Decree__V1__MigrationProgress *note;
        struct kv_lease lease;

        open_world_with_old_etcd();
        stray_revision = 0;
        world.fault = MOVE_FAULT_OF_TEST;
        world.after_fault = end_the_lease_and_die_after_the_commit;
        world.fault_phase = MIGRATION_FENCED;
        world.fault_at = world.calls + at;
        move_run_until(&world, true);
        if (stray_revision == 0)
            break;
        note = note_of_a_new_leader();
        if (kv_revision(world.decree) == stray_revision) {
            assert_false(kv_lease(world.decree, 99, &lease));
            taken_back += kv_migration(world.decree)->attempt > stray_attempt + 1;
        } else {
            assert_true(kv_lease(world.decree, 99, &lease));
            assert_int_equal(lease.granted, 600);
            reported++;
        }
        assert_int_equal(note->stray_revisions, stray_revision - kv_revision(world.decree));
        remote_free(note);
        close_world();
    }
    close_world();
    assert_int_not_equal(taken_back, 0);
    /* Only two calls come after the mover's last check of etcd: the last note and the commit. */
    assert_in_range(reported, 1, 2);
}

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

static void end_the_lock(void *owner)
{
    (void)owner;
    assert_the_lock_can_end();
    if (--calls_to_the_end == 0)
        end_a_lease_in_etcd();
}

/* A client's lock in etcd ends while the mover copies it. Its key must never have an endless
 * lease in decree, not even briefly. If etcd were lost at that moment, decree would keep the
 * lock for ever. */
static void a_copied_key_never_has_a_lease_without_an_end(void **state)
{
    (void)state;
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

static void hand_the_lock_on(void *owner)
{
    (void)owner;
    assert_the_lock_can_end();
    if (--calls_to_the_end == 0)
        end_a_lease_in_etcd();
    if (calls_to_the_end == -2)
        take_a_lock_in_etcd();
}

/* The lease ends, and its id is granted again just after the mover has found it missing. */
static void a_lease_that_comes_back_at_once_has_an_end(void **state)
{
    (void)state;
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

static void a_guard_that_etcd_does_not_let_in_says_so(void **state)
{
    Decree__V1__MigrationProgress *note;

    (void)state;
    open_world_with_old_etcd();
    move_run_until(&world, true);
    world.is_stranger = true;
    note = note_of_a_new_leader();
    assert_non_null(strstr(note->trouble, "cannot test the fence"));
    remote_free(note);
    close_world();
}

static enum kv_error enter(uint64_t attempt, enum migration_phase next)
{
    return move_apply(
        &world, world.decree,
        &(struct command){.op = COMMAND_EXTENSION,
                          .u.extension = {MIGRATION_ENTER, attempt, {next, 1, 0}, {0}}});
}

/* The commit of an earlier attempt must be refused. etcd has accepted writes since that attempt,
 * so its mover's knowledge is out of date. */
static void a_commit_of_an_earlier_try_is_void(void **state)
{
    (void)state;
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

static void write_to_decree(struct command command)
{
    command.caller.kind = CALLER_SERVER;
    assert_true(move_apply(&world, world.decree, &command) == KV_OK &&
                move_apply(&world, world.truth, &command) == KV_OK);
}

static void open_world_serving(void)
{
    open_world(MOVE_FAULT_NONE, 0);
    move_run_until(&world, true);
    world.is_quiet = true;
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

static void a_late_call_changes_nothing(void **state)
{
    static const char *const methods[] = {"/Txn", "/AuthEnable", "/LeaseGrant"};

    (void)state;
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
    struct move_actor actor;

    (void)state;
    open_world_serving();
    grant_many_leases(600);
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; move_phase(&world) != MIGRATION_PASSING; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    assert_false(world.is_renewed[100]);
    move_restart(&world);
    assert_leases_were_renewed();
    close_world();
}

static void renewals_can_be_owed_with_users(void **state)
{
    (void)state;
    open_world(MOVE_FAULT_NONE, 0);
    move_add_users(&world);
    move_run_until(&world, true);
    world.is_quiet = true;
    grant_many_leases(30);
    world.round_ms = 400;
    move_run_until(&world, false);
    assert_leases_were_renewed();
    move_check_users(&world);
    close_world();
}

/* One call of each batch reaches etcd late. It must not repeat a revision that etcd already has. */
static void a_long_tail_arrives_in_order(void **state)
{
    char key[8];

    (void)state;
    open_world_serving();
    for (unsigned i = 0; i < 1500; i++) {
        (void)snprintf(key, sizeof(key), "t%u", (unsigned)prng_below(&world.prng, 300));
        write_to_decree(i % 5 == 0 ? (struct command){.op = COMMAND_DELETE_RANGE,
                                                      .u.delete_range.key = TEXT(key)}
                                   : (struct command){.op = COMMAND_PUT, .u.put.key = TEXT(key)});
    }
    world.delays_one = true;
    world.round_ms = 30; /* The replay then lasts long enough for an estimate. */
    move_run_until(&world, false);
    move_check_one_side_has_all(&world);
    close_world();
}

static void a_new_access_remembers_that_etcd_was_changed(void **state)
{
    struct move_actor actor;

    (void)state;
    for (unsigned cancels_at_once = 0; cancels_at_once < 2; cancels_at_once++) {
        open_world_serving();
        assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
        move_actor_init(&world, &actor);
        for (unsigned steps = 0; !kv_auth_is_enabled(world.backend.kv); steps++)
            assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        world.has_new_access = true;
        assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
        assert_int_equal(kv_migration(world.decree)->source_id, world.backend.base.cluster_id);
        for (unsigned steps = 0; cancels_at_once == 0 && steps < 3; steps++)
            assert_true(mover_step(actor.mover));
        assert_int_equal(move_order(&world, MIGRATION_CANCEL), KV_OK);
        for (unsigned steps = 0; move_phase(&world) != MIGRATION_SERVING; steps++)
            assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
        move_actor_release(&actor);
        assert_false(kv_auth_is_enabled(world.backend.kv));
        move_check_one_side_has_all(&world);
        close_world();
    }
}

/* The operator cancels the migration back, but the mover now reaches a wrong etcd, which refuses
 * it. The cancellation must not complete, because the right etcd is still locked and has no
 * fence yet. */
static void a_refusal_of_another_etcd_ends_no_recall(void **state)
{
    struct move_actor actor;

    (void)state;
    open_world_serving();
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; !kv_auth_is_enabled(world.backend.kv); steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    world.has_new_access = world.is_stranger = true;
    assert_true(move_order(&world, MIGRATION_BACK) == KV_OK &&
                move_order(&world, MIGRATION_CANCEL) == KV_OK);
    for (unsigned steps = 0; steps < 20; steps++)
        assert_true(mover_step(actor.mover));
    assert_int_equal(move_phase(&world), MIGRATION_RECALLING);
    move_actor_release(&actor);
    close_world();
}

static void write_to_model(struct command command)
{
    command.caller.kind = CALLER_SERVER;
    assert_int_equal(move_apply(&world, world.backend.kv, &command), KV_OK);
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

static void a_return_that_does_not_fit_into_the_pause_is_refused(void **state)
{
    struct move_actor actor;

    (void)state;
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

static void a_lock_is_opened_again_within_the_pause(void **state)
{
    (void)state;
    assert_true(cut_over_from_slow_etcd(100, 2));
    assert_true(cut_over_from_slow_etcd(250, 0));
    assert_false(cut_over_from_slow_etcd(100, 4));
    assert_false(cut_over_from_slow_etcd(0, 30));
    assert_int_not_equal(world.pauses, 0);
    assert_false(cut_over_from_slow_etcd(600, 0));
    assert_int_equal(world.pauses, 0);
}

/* A call to etcd gets no answer. etcd must stay locked while that call may still take effect
 * (REMOTE_DOUBT_MS), but no longer. */
static void a_call_without_an_answer_is_waited_for_only_once(void **state)
{
    (void)state;
    open_world_with_old_etcd();
    world.held_method = "/UserRevokeRole";
    world.hold = MOVE_HOLD_IN_NETWORK;
    world.awaits_timeout = true;
    move_run_until(&world, true);
    assert_in_range(world.longest_pause_ms, REMOTE_DOUBT_MS, REMOTE_DOUBT_MS + 500);
    byte_buffer_release(&world.late.request);
    close_world();
}

static void the_pause_of_the_way_back_counts_a_new_login(void **state)
{
    Decree__V1__MigrationProgress *note;
    struct kv_bytes bytes;

    (void)state;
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
static void fast_writers_are_limited_while_decree_waits_for_etcd(void **state)
{
    struct move_actor actor;
    uint64_t began_ms;

    (void)state;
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
static void no_limited_write_waits_two_seconds(void **state)
{
    (void)state;
    open_world_serving();
    world.writes_in_rest = 600;
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_run_until(&world, false);
    assert_in_range(world.held_at_pause_ms, 1, 1900 - kv_migration(world.decree)->pause_ms);
    move_check_one_side_has_all(&world);
    close_world();
}

static unsigned renamed_roots;

static void rename_root(struct byte_buffer *snapshot)
{
    for (size_t at = 0; at + 4 <= snapshot->size; at++)
        if (memcmp(snapshot->data + at, "root", 4) == 0) {
            snapshot->data[at + 3] = 'z';
            renamed_roots++;
        }
}

/* While etcd is locked, its users and roles may be in a state that decree's store would refuse
 * to load. In this test, root is missing. */
static void the_hash_of_a_snapshot_ignores_its_users(void **state)
{
    (void)state;
    open_world_serving();
    world.on_snapshot = rename_root;
    move_run_until(&world, false);
    close_world();
    assert_int_not_equal(renamed_roots, 0);
}

/* etcd hashes a password before it proposes the change, which can take long. So for such a call,
 * the wait of REMOTE_DOUBT_MS begins only when the call has failed. */
static void a_password_without_an_answer_is_waited_for_longer(void **state)
{
    (void)state;
    open_world_with_old_etcd();
    world.held_method = "/UserChangePassword";
    world.hold = MOVE_HOLD_IN_NETWORK;
    world.awaits_timeout = true;
    move_run_until(&world, true);
    assert_in_range(world.longest_pause_ms, REMOTE_DOUBT_MS + 1000, 2 * REMOTE_DOUBT_MS);
    byte_buffer_release(&world.late.request);
    close_world();
}

/* Lets decree serve beside an etcd that has made a revision of its own, and that may count as
 * replaced. */
static void open_world_with_stray_revision(bool is_replaced)
{
    struct command step = {
        .op = COMMAND_EXTENSION, .caller.kind = CALLER_SERVER, .u.extension.kind = MIGRATION_NOTE};
    Decree__V1__MigrationProgress *note;
    uint8_t bytes[256];

    open_world_with_old_etcd();
    move_run_until(&world, true);
    end_a_lease_in_etcd();
    note = note_of_a_new_leader();
    /* An etcd with a shorter log than the noted one counts as another etcd. */
    note->fenced_index += is_replaced ? 100000 : 0;
    step.u.extension.attempt = kv_migration(world.decree)->attempt;
    step.u.extension.data = (struct kv_bytes){bytes, protobuf_c_message_pack(&note->base, bytes)};
    remote_free(note);
    assert_int_equal(move_apply(&world, world.decree, &step), KV_OK);
}

static void step_as_leader(struct move_actor *actor, bool is_new)
{
    if (is_new) {
        move_actor_release(actor);
        move_restart(&world);
        move_actor_init(&world, actor);
    }
    assert_true(mover_step(actor->mover));
}

static Decree__V1__MigrationProgress *present_note(void)
{
    struct kv_bytes note = kv_migration(world.decree)->note;

    return decree__v1__migration_progress__unpack(NULL, note.size, note.data);
}

static void a_cancelled_return_forgets_nothing_about_etcd(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 8; i++) {
        bool is_replaced = (i & 1) != 0, changes_leader = (i & 2) != 0, is_repeated = (i & 4) != 0;
        Decree__V1__MigrationProgress *note;
        struct move_actor actor;

        open_world_with_stray_revision(is_replaced);
        move_actor_init(&world, &actor);
        assert_true(mover_step(actor.mover));
        world.is_etcd_lost = true;
        for (unsigned orders = 0; orders <= is_repeated; orders++) {
            world.has_new_access = orders == is_repeated;
            assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
            step_as_leader(&actor, changes_leader);
            step_as_leader(&actor, false);
        }
        /* Meanwhile the status is that of the way back, which may lead to another etcd. */
        note = present_note();
        assert_true(note->trouble[0] != '\0' && note->stray_revisions == 0 &&
                    note->equal_revision == 0 && !note->etcd_is_replaced);
        remote_free(note);
        world.is_etcd_lost = false;
        assert_int_equal(move_order(&world, MIGRATION_CANCEL), KV_OK);
        step_as_leader(&actor, changes_leader);
        move_actor_release(&actor);
        note = note_of_a_new_leader();
        assert_int_equal(note->stray_revisions, 1);
        assert_int_equal(note->etcd_is_replaced, is_replaced);
        assert_string_equal(note->trouble, "");
        remote_free(note);
        close_world();
    }
}

/* An argument is a pattern for the names of the tests to run. */
int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cancelled_return_forgets_nothing_about_etcd),
        cmocka_unit_test(a_commit_of_an_earlier_try_is_void),
        cmocka_unit_test(a_change_that_passes_the_lock_is_copied_or_reported),
        cmocka_unit_test(a_count_that_passes_is_no_client),
        cmocka_unit_test(a_count_that_was_too_low_is_no_client),
        cmocka_unit_test(a_copied_key_never_has_a_lease_without_an_end),
        cmocka_unit_test(a_lease_that_comes_back_at_once_has_an_end),
        cmocka_unit_test(a_guard_that_etcd_does_not_let_in_says_so),
        cmocka_unit_test(a_late_call_changes_nothing),
        cmocka_unit_test(no_limited_write_waits_two_seconds),
        cmocka_unit_test(the_hash_of_a_snapshot_ignores_its_users),
        cmocka_unit_test(a_password_without_an_answer_is_waited_for_longer),
        cmocka_unit_test(a_call_without_an_answer_is_waited_for_only_once),
        cmocka_unit_test(a_lock_is_opened_again_within_the_pause),
        cmocka_unit_test(the_pause_of_the_way_back_counts_a_new_login),
        cmocka_unit_test(fast_writers_are_limited_while_decree_waits_for_etcd),
        cmocka_unit_test(a_successor_sends_nothing_while_a_late_txn_can_arrive),
        cmocka_unit_test(a_cluster_that_is_recovered_in_the_pause_lets_etcd_serve),
        cmocka_unit_test(renewals_can_be_owed_with_users),
        cmocka_unit_test(a_long_tail_arrives_in_order),
        cmocka_unit_test(etcd_is_not_asked_for_a_hash),
        cmocka_unit_test(a_return_that_does_not_fit_into_the_pause_is_refused),
        cmocka_unit_test(a_new_access_remembers_that_etcd_was_changed),
        cmocka_unit_test(a_refusal_of_another_etcd_ends_no_recall),
        cmocka_unit_test(renewals_that_are_owed_outlast_the_leader),
        cmocka_unit_test(a_silent_watcher_of_etcd_prevents_the_cut_over),
        cmocka_unit_test(one_side_serves_after_a_fault_at_any_step)};

    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
