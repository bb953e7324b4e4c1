/* SPDX-License-Identifier: MIT */
/* test_mover_seeds.c -- migrations there and back with many faults, which a seed chooses, and with the loss of a whole side.
 *
 * Never may two stores take writes; mover_world.c asserts that at each write. And one side must serve in the end, after the one
 * command that the manual names. The arguments FIRST and LAST choose other seeds.
 */
#include "etcd_rescue.h"
#include "mover_world.h"

#define GAP_MAX 80u /* At most so many calls lie between two faults. */

#define PHASES MIGRATION_RECALLING         /* NONE is not counted. */
#define KINDS_OF_ETCD 4u                   /* It is old or new, and has users or none. */
#define ROUND (KINDS_OF_ETCD * PHASES * 2) /* So many seeds aim at each loss once. */

static uint64_t first_seed = 1, last_seed = UINT64_C(4) * ROUND;
static struct prng faults;
static unsigned faults_left;
static int64_t first_revision; /* etcd had it before the migration. */

/* The last fault of a run is this loss, in this phase. */
static enum fault loss;
static enum migration_phase loss_phase;

/* This counts the losses of decree, and those of etcd, by phase. */
static unsigned lost_in[2][PHASES + 1];

static void count_loss(void)
{
    lost_in[world.fault == FAULT_ETCD_LOST][phase()]++;
}

/* Only a cancellation leads to the phases LIFTING and RECALLING. Returns the phase for it, or NONE if none is needed. */
static enum migration_phase phase_to_cancel(void)
{
    bool is_in_pause = prng_below(&faults, 2) == 0;

    if (loss_phase == MIGRATION_LIFTING)
        return is_in_pause ? MIGRATION_FENCED : MIGRATION_FOLLOWING;
    if (loss_phase == MIGRATION_RECALLING)
        return is_in_pause ? MIGRATION_CLOSED : MIGRATION_RETURNING;
    return MIGRATION_NONE;
}

static void choose_fault(void)
{
    /* A mover makes about so many calls in each phase. */
    static const unsigned calls[PHASES + 1] = {GAP_MAX, 8, 32, 20, 4, 60, 8, 12, 2, 6, 12};

    faults_left--;
    world.fault_phase = faults_left == 0   ? loss_phase
                        : faults_left == 1 ? phase_to_cancel()
                                           : MIGRATION_NONE;
    world.fault_at = world.calls + 1 + (unsigned)prng_below(&faults, calls[world.fault_phase]);
    if (faults_left == 0)
        world.fault = loss;
    else if (world.fault_phase != MIGRATION_NONE)
        world.fault = FAULT_CANCEL;
    else
        world.fault = FAULT_KILL + (enum fault)prng_below(&faults, FAULT_RECOVER);
    world.after_fault = faults_left == 0 ? count_loss : choose_fault;
}

/* The side that is left has every write up to its revision. The client goes on from there. */
static void assert_serves(struct kv *kv)
{
    struct command put = {.op = COMMAND_PUT, .u.put.key = TEXT("k0")};

    assert_in_range(kv_revision(kv), first_revision, kv_revision(world.truth));
    assert_int_equal(sum_of_keys(kv), world.sums[kv_revision(kv)]);
    if (world.has_users)
        put.caller = (struct command_caller){CALLER_USER, TEXT("alice"), kv_auth_revision(kv)};
    assert_int_equal(apply_to(kv, &put), KV_OK);
}

static bool run_rescue(struct etcd_rescue *ret_rescue)
{
    static struct remote remote;
    struct actor operator= {.is_operator = true};
    struct kv_bytes source = kv_migration(world.decree)->source;
    bool is_done;

    remote = (struct remote){.link = actor_link(&operator)};
    remote_set_source(&remote,
                      decree__v1__migration_source__unpack(NULL, source.size, source.data));
    is_done = etcd_rescue_run(&remote, ret_rescue);
    remote_set_source(&remote, NULL);
    return is_done;
}

/* An answer of etcd may get lost, and then the operator repeats the command. */
static void go_on_without_decree(void)
{
    struct etcd_rescue rescue;

    world.fault = FAULT_LOSS;
    world.after_fault = NULL;
    world.fault_phase = MIGRATION_NONE;
    world.fault_at = world.calls + 1 + (unsigned)prng_below(&faults, 40);
    if (run_rescue(&rescue))
        assert_true(rescue.was_fenced || rescue.revision == kv_revision(world.truth));
    else
        assert_true(run_rescue(&rescue));
    assert_int_equal(rescue.revision, kv_revision(world.backend.kv));
    assert_users_are_as_at_first();
    assert_serves(world.backend.kv);
}

static void let_the_mover_try(void)
{
    struct actor actor;

    actor_init(&actor);
    for (uint64_t steps = prng_below(&faults, 8); steps > 0; steps--)
        assert_true(mover_step(actor.mover));
    actor_release(&actor);
}

static void assert_lease_can_end(void *context, const struct kv_pair *pair)
{
    struct kv_lease lease;

    (void)context;
    if (pair->lease != 0 && kv_lease(world.decree, pair->lease, &lease))
        assert_in_range(lease.granted, 1, 600 + lease.id);
}

/* A lock whose lease has no end would never be free again. */
static void assert_leases_can_end(void)
{
    const struct kv_range_request keys = {.key = TEXT("k"), .range_end = TEXT("l")};
    struct kv_range_result result;

    assert_int_equal(kv_range(world.decree, &keys, assert_lease_can_end, NULL, &result), KV_OK);
}

static int64_t reported_revisions(void)
{
    struct kv_bytes bytes = kv_migration(world.decree)->note;
    Decree__V1__MigrationProgress *note = decree__v1__migration_progress__unpack(NULL, bytes.size,
                                                                                 bytes.data);
    int64_t count = note->stray_revisions;

    remote_free(note);
    return count;
}

/* Only an etcd that is lost during a first copy leaves nothing that could serve. */
static void go_on_without_etcd(void)
{
    bool had_data = decree_has_data();
    enum migration_phase lost_phase;
    int64_t lacked;

    let_the_mover_try();
    lost_phase = phase();
    if (order(MIGRATION_ABANDON) != KV_OK) {
        assert_true(lost_phase == MIGRATION_COPYING || lost_phase == MIGRATION_LIFTING ||
                    lost_phase == MIGRATION_PASSING);
        assert_true(kv_migration(world.decree)->has_users == 0 ||
                    kv_migration(world.decree)->holds != 0);
        return;
    }
    assert_true(!had_data || kv_revision(world.decree) == kv_revision(world.truth));
    assert_leases_can_end();
    lacked = kv_revision(world.truth) - kv_revision(world.decree);
    assert_serves(world.decree);
    world.is_etcd_lost = false;
    assert_etcd_is_fenced_again();
    assert_int_equal(reported_revisions(), lacked);
}

static bool is_whole(void)
{
    return !world.is_decree_lost && !world.is_etcd_lost;
}

static void lift_the_fence(void)
{
    unsigned fault_at = world.fault_at, calls = world.calls;

    world.fault_at = 0;
    disarm();
    (void)apply_to(world.backend.kv, &(struct command){.op = COMMAND_AUTH,
                                                       .caller.kind = CALLER_SERVER,
                                                       .u.auth = {.action = AUTH_USER_GRANT_ROLE,
                                                                  .user = TEXT("alice"),
                                                                  .role = TEXT("staff")}});
    assert_etcd_is_fenced_again();
    world.fault_at = fault_at > calls ? fault_at + world.calls - calls : 0;
}

static void run_seed(uint64_t seed)
{
    world_init(FAULT_NONE, 0);
    first_revision = kv_revision(world.truth);
    prng_init(&faults, seed);
    prng_init(&world.prng, seed);
    world.is_old_etcd = seed % 2 == 0;
    if (seed % KINDS_OF_ETCD < 2)
        world_add_users();
    loss_phase = (enum migration_phase)(1 + seed / KINDS_OF_ETCD % PHASES);
    loss = seed % ROUND < ROUND / 2 ? FAULT_DECREE_LOST : FAULT_ETCD_LOST;
    /* After many faults, the early phases would be over. */
    faults_left = (loss_phase >= MIGRATION_LIFTING ? 2 : 1) +
                  (unsigned)prng_below(&faults, loss_phase <= MIGRATION_SERVING ? 2 : 4);
    choose_fault();
    run_until(true);
    if (is_whole() && phase() == MIGRATION_SERVING && prng_below(&faults, 2) == 0)
        lift_the_fence();
    run_until(false);
    world.fault_at = 0;
    if (is_whole()) {
        assert_one_side_has_all();
    } else {
        (world.is_etcd_lost ? go_on_without_etcd : go_on_without_decree)();
    }
    world_release();
}

static uint64_t running_seed;

static void one_side_serves_in_the_end(void **state)
{
    (void)state;
    for (running_seed = first_seed; running_seed <= last_seed; running_seed++)
        run_seed(running_seed);
    for (unsigned i = 1; last_seed - first_seed >= 3 * ROUND && i <= PHASES; i++) {
        print_message("phase %u: decree was lost %u times, and etcd %u times\n", i, lost_in[0][i],
                      lost_in[1][i]);
        assert_true(lost_in[0][i] > 0 && lost_in[1][i] > 0);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_side_serves_in_the_end)};
    int failures;

    if (argc > 1) {
        first_seed = strtoull(argv[1], NULL, 10);
        last_seed = strtoull(argv[argc - 1], NULL, 10);
    }
    failures = cmocka_run_group_tests(tests, NULL, NULL);
    if (failures != 0 && running_seed <= last_seed)
        printf("To repeat it: %s %llu\n", argv[0], (unsigned long long)running_seed);
    return failures;
}
