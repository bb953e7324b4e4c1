/* SPDX-License-Identifier: MIT */
/* test_mover_seeds.c -- migrations there and back with many faults, which a seed chooses, and with the loss of a whole side.
 *
 * Never may two stores take writes; mover_world.c asserts that at each write. And one side must serve in the end, after the one
 * command that the manual names. The arguments FIRST and LAST choose other seeds.
 */
#include "etcd_rescue.h"
#include "mover_world.h"

#define GAP_MAX 80u /* At most so many calls lie between two faults. */

static uint64_t first_seed = 1, last_seed = 300;
static struct prng faults;
static unsigned faults_left;
static unsigned lost_in[2][MIGRATION_RECALLING +
                           1]; /* It counts the losses of decree, and of etcd, by phase. */

static void count_loss(void)
{
    lost_in[world.fault == FAULT_ETCD_LOST][phase()]++;
}

static void choose_fault(void)
{
    bool is_last = --faults_left == 0;

    world.fault_phase = is_last ? (enum migration_phase)prng_below(&faults, MIGRATION_RECALLING + 1)
                                : MIGRATION_NONE;
    world.fault_at = world.calls + 1 +
                     (unsigned)prng_below(&faults, world.fault_phase == MIGRATION_NONE ? GAP_MAX
                                                   : world.fault_phase == MIGRATION_COPYING ? 8
                                                                                            : 24);
    world.fault = is_last ? FAULT_DECREE_LOST + (enum fault)prng_below(&faults, 2)
                          : FAULT_KILL + (enum fault)prng_below(&faults, FAULT_RECOVER);
    world.after_fault = is_last ? count_loss : choose_fault;
}

/* The side that is left has every write up to its revision. The client goes on from there. */
static void assert_serves(struct kv *kv)
{
    struct command put = {.op = COMMAND_PUT, .u.put.key = TEXT("k0")};

    assert_in_range(kv_revision(kv), 1, kv_revision(world.truth));
    assert_int_equal(sum_of_keys(kv), world.sums[kv_revision(kv)]);
    if (world.has_users)
        put.caller = (struct command_caller){CALLER_USER, TEXT("alice"), kv_auth_revision(kv)};
    assert_int_equal(apply_to(kv, &put), KV_OK);
}

static void go_on_without_decree(void)
{
    static struct remote remote;
    struct actor operator= {.is_operator = true};
    struct kv_bytes source = kv_migration(world.decree)->source;
    struct etcd_rescue rescue;

    remote = (struct remote){.link = actor_link(&operator)};
    remote_set_source(&remote,
                      decree__v1__migration_source__unpack(NULL, source.size, source.data));
    if (!etcd_rescue_run(&remote, &rescue))
        fail_msg("%s", remote.text);
    remote_set_source(&remote, NULL);
    assert_int_equal(rescue.revision, kv_revision(world.backend.kv));
    assert_true(rescue.was_fenced || rescue.revision == kv_revision(world.truth));
    assert_users_are_as_at_first();
    assert_serves(world.backend.kv);
}

/* Only an etcd that is lost during a first copy leaves nothing that could serve. */
static void go_on_without_etcd(void)
{
    enum migration_phase lost_phase = phase();
    bool had_data = decree_has_data();

    if (order(MIGRATION_ABANDON) != KV_OK) {
        assert_true(lost_phase == MIGRATION_COPYING || lost_phase == MIGRATION_LIFTING ||
                    lost_phase == MIGRATION_PASSING);
        assert_true(kv_migration(world.decree)->has_users == 0 ||
                    kv_migration(world.decree)->holds != 0);
        return;
    }
    assert_true(!had_data || kv_revision(world.decree) == kv_revision(world.truth));
    assert_serves(world.decree);
    world.is_etcd_lost = false;
    assert_etcd_is_fenced_again();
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
    prng_init(&faults, seed);
    prng_init(&world.prng, seed);
    world.is_old_etcd = seed % 2 == 0;
    if (seed % 4 < 2)
        world_add_users();
    faults_left = 1 + (unsigned)prng_below(&faults, 5);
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
    static const enum migration_phase phases[] = {MIGRATION_COPYING, MIGRATION_FOLLOWING,
                                                  MIGRATION_FENCED,  MIGRATION_RETURNING,
                                                  MIGRATION_CLOSED,  MIGRATION_OPENING};

    (void)state;
    for (running_seed = first_seed; running_seed <= last_seed; running_seed++)
        run_seed(running_seed);
    for (size_t i = 0; last_seed - first_seed >= 299 && i < sizeof(phases) / sizeof(phases[0]); i++)
        assert_true(lost_in[0][phases[i]] > 0 && lost_in[1][phases[i]] > 0);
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
