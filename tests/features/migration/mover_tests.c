/* SPDX-License-Identifier: MIT */
/* mover_tests.c -- see mover_tests.h. */
#include "mover_tests.h"

struct move_world world;
int64_t stray_revision;
uint64_t stray_attempt;

void open_world(enum move_fault fault, unsigned fault_at)
{
    move_world_init(&world);
    world.fault = fault;
    world.fault_at = fault_at;
}

void open_world_with_old_etcd(void)
{
    open_world(MOVE_FAULT_NONE, 0);
    world.is_old_etcd = world.is_quiet = true;
    take_a_lock_in_etcd();
    move_add_users(&world);
    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
}

void open_world_serving(void)
{
    open_world(MOVE_FAULT_NONE, 0);
    move_run_until(&world, true);
    world.is_quiet = true;
}

void close_world(void)
{
    move_world_release(&world);
    if (world.verdict.failed)
        fail_msg("fault %d at %u: %s: %s", world.fault, world.fault_at, world.verdict.checker,
                 world.verdict.text);
}

bool has_words(struct kv_bytes bytes, const char *words)
{
    return bytes.size > 0 && memmem(bytes.data, bytes.size, words, strlen(words)) != NULL;
}

void step_until_noted(struct move_actor *actor, const char *words)
{
    for (unsigned steps = 0; !has_words(kv_migration(world.decree)->note, words); steps++)
        assert_true(steps < MOVE_STEPS_MAX && mover_step(actor->mover));
}

void write_to_decree(struct command command)
{
    command.caller.kind = CALLER_SERVER;
    assert_true(move_apply(&world, world.decree, &command) == KV_OK &&
                move_apply(&world, world.truth, &command) == KV_OK);
}

void write_to_model(struct command command)
{
    command.caller.kind = CALLER_SERVER;
    assert_int_equal(move_apply(&world, world.backend.kv, &command), KV_OK);
}

void grant_many_leases(uint64_t seconds)
{
    for (int64_t id = 100; id < 500; id++)
        write_to_decree(
            (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, seconds}});
}

void take_a_lock_in_etcd(void)
{
    const struct command grant = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {99, 600}};
    const struct command put = {.op = COMMAND_PUT, .u.put = {.key = TEXT("held"), .lease = 99}};

    assert_true(move_apply(&world, world.backend.kv, &grant) == KV_OK &&
                move_apply(&world, world.backend.kv, &put) == KV_OK);
}

void end_a_lease_in_etcd(void)
{
    assert_int_equal(move_apply(&world, world.backend.kv,
                                &(struct command){.op = COMMAND_LEASE_REVOKE,
                                                  .caller.kind = CALLER_SERVER,
                                                  .u.lease_revoke = 99}),
                     KV_OK);
    stray_revision = kv_revision(world.backend.kv);
    stray_attempt = kv_migration(world.decree)->attempt;
}

void assert_leases_were_renewed(void)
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
