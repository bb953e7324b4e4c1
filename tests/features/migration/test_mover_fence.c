/* SPDX-License-Identifier: MIT */
/* test_mover_fence.c -- tests what decree knows and reports about a fenced etcd, and about the
 * changes that pass a lock. */
#include "mover_tests.h"

static void a_cluster_that_is_recovered_in_the_pause_lets_etcd_serve(void **)
{
    struct move_actor actor;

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

static Decree__V1__MigrationProgress *present_note(void)
{
    struct kv_bytes note = kv_migration(world.decree)->note;

    return decree__v1__migration_progress__unpack(NULL, note.size, note.data);
}

static void end_the_lease_and_die_after_the_commit(void *)
{
    end_a_lease_in_etcd();
    world.fault = MOVE_FAULT_KILL;
    world.after_fault = NULL;
    world.fault_phase = MIGRATION_SERVING;
    world.fault_at = world.calls + 1;
}

static Decree__V1__MigrationProgress *note_of_a_new_leader(void)
{
    struct move_actor actor;

    move_actor_init(&world, &actor);
    assert_true(mover_step(actor.mover));
    move_actor_release(&actor);
    return present_note();
}

/* A change happens in etcd although etcd is locked. decree must either get the whole change, or
 * get none of it and report that. The mover dies just after the commit. */
static void a_change_that_passes_the_lock_is_copied_or_reported(void **)
{
    unsigned reported = 0, taken_back = 0;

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

static void a_guard_that_etcd_does_not_let_in_says_so(void **)
{
    Decree__V1__MigrationProgress *note;

    open_world_with_old_etcd();
    move_run_until(&world, true);
    world.is_stranger = true;
    note = note_of_a_new_leader();
    assert_non_null(strstr(note->trouble, "cannot test the fence"));
    remote_free(note);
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

static void a_cancelled_return_forgets_nothing_about_etcd(void **)
{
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

int run_fence_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_that_is_recovered_in_the_pause_lets_etcd_serve),
        cmocka_unit_test(a_change_that_passes_the_lock_is_copied_or_reported),
        cmocka_unit_test(a_guard_that_etcd_does_not_let_in_says_so),
        cmocka_unit_test(a_cancelled_return_forgets_nothing_about_etcd)};

    return cmocka_run_group_tests_name("fence", tests, NULL, NULL);
}
