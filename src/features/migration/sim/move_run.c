/* SPDX-License-Identifier: MIT */
/* move_run.c -- `decree sim --migration`: simulates a move to decree and back. A seed chooses
 * the faults, and the last fault is the loss of etcd or of decree.
 *
 * The two sides must never both accept writes, which move_world.c checks at each write. After
 * the loss, the simulated operator gives the one command that the manual names. The remaining
 * side must then serve, and the command's report on its data must be true.
 */
#include <assert.h>
#include <stdlib.h>

#include "etcd_rescue.h"
#include "move_world.h"
#include "sim_feature.h"

/* A fault that is not planned for a certain phase comes after at most this many further calls that
 * the migration makes to etcd or to decree's log. */
#define GAP_MAX 80u

#define PHASES MIGRATION_RECALLING /* This is the number of the migration's phases, without NONE. */
#define KINDS_OF_ETCD 4u           /* The simulated etcd is old or new, and has users or none. */
/* This many consecutive seeds cover each kind of etcd, each phase and each side that can be lost
 * (etcd or decree) once. */
#define ROUND (KINDS_OF_ETCD * PHASES * 2)

struct run {
    struct move_world world;
    struct remote remote; /* The operator's command uses this client of etcd. */
    struct prng faults;
    unsigned faults_left;
    int64_t first_revision; /* etcd's revision before the migration */
    /* The run's last fault is `loss`, the loss of etcd or of decree. It happens in the phase
     * loss_phase. */
    enum move_fault loss;
    enum migration_phase loss_phase;
};

/* Returns the phase in which the run must cancel the move, or NONE if it need not. A cancellation
 * is needed if the run's last fault, the loss of etcd or of decree, is planned for LIFTING or
 * RECALLING, because nothing else leads to these phases. */
static enum migration_phase phase_to_cancel(struct run *run)
{
    bool is_in_pause = prng_below(&run->faults, 2) == 0;

    if (run->loss_phase == MIGRATION_LIFTING)
        return is_in_pause ? MIGRATION_FENCED : MIGRATION_FOLLOWING;
    if (run->loss_phase == MIGRATION_RECALLING)
        return is_in_pause ? MIGRATION_CLOSED : MIGRATION_RETURNING;
    return MIGRATION_NONE;
}

static void choose_fault(void *owner)
{
    /* This estimates how many calls a mover makes in each phase. */
    static const unsigned calls[PHASES + 1] = {GAP_MAX, 8, 32, 20, 4, 60, 8, 12, 2, 6, 12};
    struct run *run = owner;
    struct move_world *world = &run->world;

    run->faults_left--;
    world->fault_phase = run->faults_left == 0   ? run->loss_phase
                         : run->faults_left == 1 ? phase_to_cancel(run)
                                                 : MIGRATION_NONE;
    world->fault_at = world->calls + 1 +
                      (unsigned)prng_below(&run->faults, calls[world->fault_phase]);
    if (run->faults_left == 0)
        world->fault = run->loss;
    else if (world->fault_phase != MIGRATION_NONE)
        world->fault = MOVE_FAULT_CANCEL;
    else
        world->fault = MOVE_FAULT_KILL +
                       (enum move_fault)prng_below(&run->faults, MOVE_FAULT_RECOVER);
    world->after_fault = run->faults_left == 0 ? NULL : choose_fault;
}

/* Checks the store that is left after etcd or decree was lost. Its keys must be exactly those that
 * the client's writes had made at its revision. It must also accept a new write. */
static void check_serves(struct run *run, struct kv *kv)
{
    struct command put = {.op = COMMAND_PUT, .u.put.key = TEXT("k0")};
    struct move_world *world = &run->world;
    int64_t revision = kv_revision(kv);

    move_expect(world,
                revision >= run->first_revision && revision <= kv_revision(world->truth) &&
                    revision < MOVE_REVISIONS_MAX && move_sum_of_keys(kv) == world->sums[revision],
                MOVE_DATA, "the side that is left has keys that its revision never had");
    if (world->has_users)
        put.caller = (struct command_caller){CALLER_USER, TEXT("alice"), kv_auth_revision(kv)};
    move_expect(world, move_apply(world, kv, &put) == KV_OK, MOVE_WAY_OUT,
                "the side that is left refuses a write");
}

static bool run_rescue(struct run *run, struct etcd_rescue *ret_rescue)
{
    struct move_world *world = &run->world;
    struct move_actor command = {.world = world, .is_operator = true};
    struct kv_bytes source = kv_migration(world->decree)->source;
    bool is_done;

    move_trace(world, SIM_TRACE_EVENTS, "the operator runs `decree migrate --without decree`");
    run->remote = (struct remote){.link = move_actor_link(&command)};
    remote_set_source(&run->remote,
                      decree__v1__migration_source__unpack(NULL, source.size, source.data));
    is_done = etcd_rescue_run(&run->remote, ret_rescue);
    remote_set_source(&run->remote, NULL);
    return is_done;
}

/* Plays the operator's `--without decree`, and checks the result. One answer of etcd may get
 * lost, so the command may fail once, and is then repeated. */
static void go_on_without_decree(struct run *run)
{
    struct move_world *world = &run->world;
    struct etcd_rescue rescue = {0};

    world->fault = MOVE_FAULT_LOSS;
    world->after_fault = NULL;
    world->fault_phase = MIGRATION_NONE;
    world->fault_at = world->calls + 1 + (unsigned)prng_below(&run->faults, 40);
    if (run_rescue(run, &rescue))
        move_expect(world, rescue.was_fenced || rescue.revision == kv_revision(world->truth),
                    MOVE_REPORTS, "the command says that etcd had no fence, but etcd lacks writes");
    else
        move_expect(world, run_rescue(run, &rescue), MOVE_WAY_OUT, "--without decree fails twice");
    move_expect(world, rescue.revision == kv_revision(world->backend.kv), MOVE_REPORTS,
                "the command names another revision than etcd has");
    move_expect(world, !rescue.has_other_alarm, MOVE_REPORTS,
                "the command takes the fence for an alarm of etcd's own");
    move_check_users(world);
    check_serves(run, world->backend.kv);
}

static void let_the_mover_try(struct run *run)
{
    struct move_world *world = &run->world;
    struct move_actor actor;

    move_actor_init(world, &actor);
    for (uint64_t steps = prng_below(&run->faults, 8); steps > 0; steps--)
        move_step(&actor);
    move_actor_release(&actor);
}

static void check_lease_can_end(void *context, const struct kv_pair *pair)
{
    struct move_world *world = context;
    struct kv_lease lease;

    if (pair->lease != 0 && kv_lease(world->decree, pair->lease, &lease))
        move_expect(world, lease.granted >= 1 && lease.granted <= 600 + lease.id, MOVE_DATA,
                    "a key has a lease that never ends");
}

/* Checks that no key in decree has a lease with an endless TTL. A client's lock with such a
 * lease would never be released. */
static void check_leases_can_end(struct move_world *world)
{
    const struct kv_range_request keys = {.key = TEXT("k"), .range_end = TEXT("l")};
    struct kv_range_result result;

    (void)kv_range(world->decree, &keys, check_lease_can_end, world, &result);
}

static int64_t reported_revisions(struct move_world *world)
{
    struct kv_bytes bytes = kv_migration(world->decree)->note;
    Decree__V1__MigrationProgress *note = decree__v1__migration_progress__unpack(NULL, bytes.size,
                                                                                 bytes.data);
    int64_t count = note != NULL ? note->stray_revisions : 0;

    remote_free(note);
    return count;
}

/* Plays the operator's `--without etcd`, and checks the result. The order may be refused only if
 * etcd was lost before decree had a complete copy. */
static void go_on_without_etcd(struct run *run)
{
    struct move_world *world = &run->world;
    bool had_data = move_decree_has_data(world);
    enum migration_phase lost_phase;
    int64_t lacked;

    let_the_mover_try(run);
    lost_phase = move_phase(world);
    if (move_order(world, MIGRATION_ABANDON) != KV_OK) {
        const struct migration *state = kv_migration(world->decree);

        move_expect(world,
                    (lost_phase == MIGRATION_COPYING || lost_phase == MIGRATION_LIFTING ||
                     lost_phase == MIGRATION_PASSING) &&
                        (state->has_users == 0 || state->holds != 0),
                    MOVE_WAY_OUT, "--without etcd is refused, although decree has a whole copy");
        move_expect(world, !migration_serves(state), MOVE_REPORTS,
                    "--without etcd is refused, but the status says that decree serves");
        return;
    }
    move_expect(world, migration_serves(kv_migration(world->decree)), MOVE_REPORTS,
                "--without etcd succeeds, but the status does not say that decree serves");
    move_expect(world, !had_data || kv_revision(world->decree) == kv_revision(world->truth),
                MOVE_DATA, "decree has served, but lacks writes");
    check_leases_can_end(world);
    lacked = kv_revision(world->truth) - kv_revision(world->decree);
    check_serves(run, world->decree);
    move_expect(world, kv_revision(world->decree) > kv_revision(world->truth), MOVE_DATA,
                "decree uses a revision again that etcd has used");
    world->is_etcd_lost = false;
    move_trace(world, SIM_TRACE_EVENTS, "the lost etcd comes back");
    move_check_fence(world);
    move_expect(world, reported_revisions(world) == lacked, MOVE_REPORTS,
                "the status does not name the revisions that decree lacks");
}

static bool is_whole(struct move_world *world)
{
    return !world->is_decree_lost && !world->is_etcd_lost;
}

static void lift_the_fence(struct move_world *world)
{
    unsigned fault_at = world->fault_at, calls = world->calls;

    move_trace(world, SIM_TRACE_EVENTS, "somebody lifts the fence");
    world->fault_at = 0;
    move_disarm(world);
    (void)move_apply(world, world->backend.kv,
                     &(struct command){.op = COMMAND_AUTH,
                                       .caller.kind = CALLER_SERVER,
                                       .u.auth = {.action = AUTH_USER_GRANT_ROLE,
                                                  .user = TEXT("alice"),
                                                  .role = TEXT("staff")}});
    move_check_fence(world);
    world->fault_at = fault_at > calls ? fault_at + world->calls - calls : 0;
}

static void run_seed(struct run *run, uint64_t seed)
{
    struct move_world *world = &run->world;

    world->owner = run;
    run->first_revision = kv_revision(world->truth);
    prng_init(&run->faults, seed);
    prng_init(&world->prng, seed);
    world->is_old_etcd = seed % 2 == 0;
    if (seed % KINDS_OF_ETCD < 2)
        move_add_users(world);
    move_trace(world, SIM_TRACE_EVENTS, "etcd %s runs %s users", world->is_old_etcd ? "3.5" : "3.6",
               world->has_users ? "with" : "without");
    run->loss_phase = (enum migration_phase)(1 + seed / KINDS_OF_ETCD % PHASES);
    run->loss = seed % ROUND < ROUND / 2 ? MOVE_FAULT_DECREE_LOST : MOVE_FAULT_ETCD_LOST;
    /* The faults come one after another, and the last is the loss of etcd or decree, in loss_phase.
     * Choose fewer if that phase is early. Otherwise it would be over before the last fault is due,
     * and no side would be lost. */
    run->faults_left = (run->loss_phase >= MIGRATION_LIFTING ? 2 : 1) +
                       (unsigned)prng_below(&run->faults,
                                            run->loss_phase <= MIGRATION_SERVING ? 2 : 4);
    choose_fault(run);
    move_run_until(world, true);
    if (is_whole(world) && move_phase(world) == MIGRATION_SERVING &&
        prng_below(&run->faults, 2) == 0)
        lift_the_fence(world);
    move_run_until(world, false);
    world->fault_at = 0;
    if (world->verdict.failed)
        return;
    if (is_whole(world))
        move_check_one_side_has_all(world);
    else if (world->is_etcd_lost)
        go_on_without_etcd(run);
    else
        go_on_without_decree(run);
}

static void simulate(uint64_t seed, FILE *trace, enum sim_trace_detail detail,
                     struct sim_result *ret_result)
{
    struct run *run = calloc(1, sizeof(*run));
    struct move_world *world;

    assert(run != NULL);
    world = &run->world;
    move_world_init(world);
    world->trace = trace;
    world->detail = detail;
    run_seed(run, seed);
    *ret_result = (struct sim_result){.verdict = world->verdict,
                                      .digest = move_sum_of_keys(world->truth) ^
                                                prng_next(&world->prng) ^ world->now_ms,
                                      .events = world->calls,
                                      .virtual_ns = move_now_ns(world),
                                      .crashes = world->faults,
                                      .operations = world->tried_writes,
                                      .acknowledged = world->writes};
    move_world_release(world);
    free(run);
}

const struct sim_feature migration_sim = {
    .option = "migration",
    .help =
        "Run a live migration from a model of etcd and back, with faults and the loss of either side. It takes no knobs",
    .run = simulate};
