/* SPDX-License-Identifier: MIT */
/* test_mover_back.c -- tests the way back to etcd: the order of its changes, a new access, its hash,
 * and the renewals that it owes. */
#include "mover_inside.h"
#include "mover_tests.h"

static void renewals_that_are_owed_outlast_the_leader(void **)
{
    struct move_actor actor;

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

static void renewals_can_be_owed_with_users(void **)
{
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
static void a_long_tail_arrives_in_order(void **)
{
    char key[8];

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

/* 200 writers with a sync of 400 ms make 500 revisions a second in etcd alone. */
static void a_slow_sync_does_not_limit_the_replay(void **)
{
    static const uint8_t value[10000];
    char key[8];

    for (size_t size = 100; size <= sizeof(value); size *= 100) {
        unsigned revisions = size == 100 ? 3600 : 500;
        uint64_t began_ms;

        open_world_serving();
        for (unsigned i = 0; i < revisions; i++) {
            (void)snprintf(key, sizeof(key), "t%u", i % 200);
            write_to_decree((struct command){.op = COMMAND_PUT,
                                             .u.put = {.key = TEXT(key), .value = {value, size}}});
        }
        world.round_ms = 400;
        world.disorder = size == 100 ? 4 : 0;
        began_ms = world.now_ms;
        move_run_until(&world, false);
        assert_in_range(world.now_ms - began_ms, 0, 12000);
        assert_int_equal(kv_revision(world.backend.kv), kv_revision(world.truth));
        close_world();
    }
}

/* The fewer keys there are, the sooner a key is deleted after its creation. */
static void calls_in_any_order_make_each_revision_once(void **)
{
    char key[8];

    for (unsigned run = 0; run < 12; run++) {
        open_world_serving();
        for (unsigned i = 0; i < 600; i++) {
            uint64_t draw = prng_next(&world.prng);

            (void)snprintf(key, sizeof(key), "t%u", (unsigned)(draw >> 8) % (3u << run % 4 * 2));
            write_to_decree(
                draw % 3 == 0
                    ? (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = TEXT(key)}
                    : (struct command){.op = COMMAND_PUT, .u.put.key = TEXT(key)});
        }
        world.disorder = (size_t)4 << run / 4 * 2;
        world.delays_one = true;
        move_run_until(&world, false);
        move_check_one_side_has_all(&world);
        close_world();
    }
}

static void a_new_access_remembers_that_etcd_was_changed(void **)
{
    struct move_actor actor;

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
static void a_refusal_of_another_etcd_ends_no_recall(void **)
{
    struct move_actor actor;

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
static void the_hash_of_a_snapshot_ignores_its_users(void **)
{
    open_world_serving();
    world.on_snapshot = rename_root;
    move_run_until(&world, false);
    close_world();
    assert_int_not_equal(renamed_roots, 0);
}

/* Waits for the first replayed revision, and then writes to etcd as a stranger. */
static void write_amid_the_replay(void *first_revision)
{
    if (kv_revision(world.backend.kv) == *(int64_t *)first_revision)
        world.fault_at++;
    else
        write_to_model((struct command){.op = COMMAND_PUT, .u.put.key = TEXT("foreign")});
}

static void a_foreign_write_to_etcd_ends_the_way_back(void **)
{
    struct move_actor actor;
    int64_t first_revision;

    open_world_serving();
    first_revision = kv_revision(world.backend.kv);
    for (unsigned i = 0; i < 3000; i++)
        write_to_decree((struct command){.op = COMMAND_PUT, .u.put.key = TEXT("ours")});
    world.fault = MOVE_FAULT_OF_TEST;
    world.fault_at = world.calls + 1;
    world.after_fault = write_amid_the_replay;
    world.owner = &first_revision;
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_actor_init(&world, &actor);
    for (unsigned steps = 0; move_phase(&world) != MIGRATION_SERVING; steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor.mover));
    move_actor_release(&actor);
    assert_true(has_words(kv_migration(world.decree)->failure, "somebody has written to it"));
    move_check_one_side_has_all(&world);
    close_world();
}

/* etcd's leases have run out behind its fence, until it gets a new leader. Only the present leader
 * accepts MoveLeader. The voter 0 is the one whose URL the operator has given. */
static unsigned leading_voter;
static bool leases_have_run_out;

static void exchange_with_old_leases(void *context, struct link_call *const *calls, size_t count,
                                     const struct link_terms *terms)
{
    struct move_actor *actor = context;
    const char *path = calls[0]->path;

    if (strstr(path, "/MoveLeader") != NULL) {
        calls[0]->status = actor->voter == leading_voter ? GRPC_OK : GRPC_FAILED_PRECONDITION;
        leases_have_run_out &= calls[0]->status != GRPC_OK;
    } else if (strstr(path, "/Status") != NULL || strstr(path, "/MemberList") != NULL) {
        move_voters_link(move_actor_link(actor)).exchange(actor, calls, count, terms);
    } else {
        move_actor_link(actor).exchange(actor, calls, count, terms);
    }
    for (size_t i = 0; leases_have_run_out && i < count; i++)
        if (strstr(calls[i]->path, "/LeaseTimeToLive") != NULL)
            byte_buffer_append(&calls[i]->answer, "\x18", 2); /* This overrides the TTL with 0. */
}

/* Goes back to such an etcd. Checks that the fence still stands when the status has the words. */
static void go_back_to_old_leases(enum move_voter further, const char *words)
{
    struct move_actor actor;
    size_t alarm_count;

    open_world(MOVE_FAULT_NONE, 0);
    world.is_quiet = leases_have_run_out = true;
    world.voters[0] = world.voters[1] = further;
    take_a_lock_in_etcd();
    move_run_until(&world, true);
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    move_actor_init(&world, &actor);
    actor.mover->remote.link.connect = move_voters_link(move_actor_link(&actor)).connect;
    actor.mover->remote.link.exchange = exchange_with_old_leases;
    step_until_noted(&actor, words);
    move_actor_release(&actor);
    (void)kv_alarms(world.backend.kv, &alarm_count);
    assert_int_not_equal(alarm_count, 0);
}

static void etcd_gets_a_new_leader_if_its_leases_have_run_out(void **)
{
    for (leading_voter = 0; leading_voter <= MOVE_FURTHER_VOTERS; leading_voter++) {
        go_back_to_old_leases(MOVE_VOTER_EQUAL, "so it has got a new leader");
        assert_false(leases_have_run_out);
        move_run_until(&world, false);
        close_world();
    }
}

static void a_sole_etcd_whose_leases_have_run_out_needs_a_restart(void **)
{
    leading_voter = 0;
    go_back_to_old_leases(MOVE_VOTER_NONE, "restart etcd, which renews them");
    assert_true(leases_have_run_out);
    close_world();
}

int run_back_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(renewals_that_are_owed_outlast_the_leader),
        cmocka_unit_test(renewals_can_be_owed_with_users),
        cmocka_unit_test(a_long_tail_arrives_in_order),
        cmocka_unit_test(a_slow_sync_does_not_limit_the_replay),
        cmocka_unit_test(calls_in_any_order_make_each_revision_once),
        cmocka_unit_test(a_new_access_remembers_that_etcd_was_changed),
        cmocka_unit_test(a_refusal_of_another_etcd_ends_no_recall),
        cmocka_unit_test(a_foreign_write_to_etcd_ends_the_way_back),
        cmocka_unit_test(etcd_gets_a_new_leader_if_its_leases_have_run_out),
        cmocka_unit_test(a_sole_etcd_whose_leases_have_run_out_needs_a_restart),
        cmocka_unit_test(the_hash_of_a_snapshot_ignores_its_users)};

    return cmocka_run_group_tests_name("back", tests, NULL, NULL);
}
