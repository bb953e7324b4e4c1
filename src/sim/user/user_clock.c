/* SPDX-License-Identifier: MIT */
/* user_clock.c -- the wall clocks of a run whose machine uses the time, and the checks of that time and of wake-ups.
 *
 * A run simulates some seconds, and a lease lasts much longer. So the true time leaps now and then, mostly to near the moment
 * at which the machine wants to be woken. All clocks leap with it, and the engines take it as a pause.
 *
 * In most runs one node has a wrong wall clock, whose error keeps changing. In a few, all clocks are set by the same amount.
 */
#include "user_run.h"

#include <inttypes.h>
#include <time.h>

#include "arithmetic.h"
#include "engine_clock.h"
#include "engine_rest.h"
#include "random_range.h"
#include "sim_node_inside.h"

#define SECOND_MS UINT64_C(1000)
#define DAY_MS (86400 * SECOND_MS)
/* The runs begin in September 2001, far from the real time. */
#define FIRST_MS UINT64_C(1000000000000)
#define LEAP_MS_MAX (400 * DAY_MS)
/* A run has about this many leaps, and as many changes of the wrong clock. */
#define EVENTS_PER_RUN 8u
/* The monotonic clocks differ from the true time by at most this many parts in a million, as real ones do. */
#define SKEW_MAX 500u
#define LATE_WAKE_UPS_MAX 8u
#define FRUITLESS_WAKE_UPS_MAX 10u

static struct decree_sim *clock_sim_of(const struct sim_node *node)
{
    return node->cluster->options->app->context;
}

bool user_machine_uses_time(const struct user_machine *machine)
{
    return machine->given.tick != nullptr || machine->given.wake_at != nullptr;
}

static bool machine_has_time_at(const struct user_machine *machine, size_t step)
{
    return user_machine_uses_time(machine) &&
           machine->sim->steps[step].version >= machine->given.versions.first_with_time;
}

uint64_t user_machine_now_ms(const struct user_machine *machine, size_t step)
{
    return machine_has_time_at(machine, step) ? machine->sim->steps[step].now_ms : 0;
}

uint64_t user_machine_wake_ms(const struct user_machine *machine)
{
    if (machine->given.wake_at == nullptr || user_failed(machine->sim) ||
        !machine_has_time_at(machine, machine->step))
        return 0;
    return machine->given.wake_at(machine->state);
}

/* ---- the clocks ---- */

static uint64_t clock_true_us(const struct decree_sim *sim)
{
    return (FIRST_MS + sim->clock.leapt_ms) * 1000 + sim->cluster->world->now_ns / 1000;
}

/* A wrong clock cannot be outvoted if it is the only voter's, or if a member has had to guess. */
static void clock_look_at(struct decree_sim *sim, const struct sim_node *node)
{
    const struct roster *roster = engine_roster(node->engine);
    uint32_t voters = roster_set(roster, ROSTER_VOTER);

    if (sim->clock.wrong_node != 0 &&
        (engine_has_guessed_time(node->engine) ||
         (__builtin_popcount(voters) == 1 &&
          roster->members[__builtin_ctz(voters)].contact.port == sim->clock.wrong_node)))
        sim->clock.may_be_wrong = true;
}

static int64_t clock_offset_us(void *context)
{
    const struct sim_node *node = context;
    struct decree_sim *sim = clock_sim_of(node);
    const struct user_clock *clock = &sim->clock;
    uint64_t monotonic_ns = sim_node_time(node, node->cluster->world->now_ns) + node->paused_ns;
    bool is_wrong = clock->sets_all || clock->wrong_node == node->id;

    clock_look_at(sim, node);
    return (int64_t)clock_true_us(sim) + (is_wrong ? clock->error_ms * 1000 : 0) -
           (int64_t)(monotonic_ns / 1000);
}

static void clock_leap(struct decree_sim *sim)
{
    struct prng *prng = &sim->clock.prng;
    uint64_t now_ms = clock_true_us(sim) / 1000, wake_ms = sim->steps[sim->step_count - 1].wake_ms;
    uint64_t distance_ms = wake_ms > now_ms ? min_u64(wake_ms - now_ms, LEAP_MS_MAX) : 0;
    uint64_t leap_ms = distance_ms > 0 && prng_below(prng, 4) != 0
                           ? distance_ms - min_u64(distance_ms, random_magnitude(prng, 1, 1000))
                           : random_magnitude(prng, SECOND_MS, DAY_MS);

    sim->clock.leapt_ms += leap_ms;
    user_trace(sim, 0, "%" PRIu64 " ms pass; the true time is %" PRIu64, leap_ms, now_ms + leap_ms);
    for (unsigned id = 1; id <= sim->cluster->node_count; id++) {
        struct sim_node *node = sim_cluster_node(sim->cluster, id);

        if (node->engine == nullptr)
            continue;
        node->paused_ns += leap_ms * SIM_MILLISECOND;
        engine_pause(node->engine, leap_ms * SIM_MILLISECOND);
        sim_node_turn_soon(node);
    }
}

static void clock_set_wrong(struct decree_sim *sim)
{
    struct user_clock *clock = &sim->clock;
    int64_t error_ms = (int64_t)random_magnitude(&clock->prng, 60 * SECOND_MS, DAY_MS);

    if (clock->wrong_node == 0)
        return;
    clock->error_ms = error_ms * ((int64_t)prng_below(&clock->prng, 3) - 1);
    sim->result->wrong_clocks += clock->error_ms != 0;
    user_trace(sim, clock->sets_all ? 0 : clock->wrong_node, "%s off by %" PRId64 " ms",
               clock->sets_all ? "all wall clocks are" : "the wall clock is", clock->error_ms);
}

static void clock_on_event(void *context, uint64_t leaps, void *)
{
    struct decree_sim *sim = context;
    struct world *world = sim->cluster->world;
    uint64_t wait_ns = random_between(&sim->clock.prng, 1,
                                      2 * sim->cluster->options->seconds / EVENTS_PER_RUN);

    if (!user_has_faults(sim))
        return;
    if (leaps != 0)
        clock_leap(sim);
    else
        clock_set_wrong(sim);
    world_at(world, world->now_ns + wait_ns, clock_on_event, sim, leaps, nullptr);
}

static void clock_begin(struct decree_sim *sim)
{
    struct user_clock *clock = &sim->clock;
    struct world *world = sim->cluster->world;
    uint64_t kind;

    clock->has_begun = true;
    prng_init(&clock->prng, world_seed(world, "wall clocks", 0));
    kind = prng_below(&clock->prng, 8);
    if (kind != 0 && (sim->options->without & DECREE_SIM_CLOCKS) == 0) {
        clock->wrong_node = 1 + (unsigned)prng_below(&clock->prng, sim->cluster->options->nodes);
        clock->sets_all = clock->may_be_wrong = kind == 1;
    }
    clock_on_event(sim, 0, nullptr);
    world_at(world, world->now_ns + sim->cluster->options->seconds / EVENTS_PER_RUN, clock_on_event,
             sim, 1, nullptr);
}

void user_clock_adapt(const struct decree_sim *sim, struct sim_options *knobs)
{
    if (user_machine_uses_time(&sim->reference))
        knobs->clock_skew = min_u64(knobs->clock_skew, SKEW_MAX);
}

void user_clock_configure(void *context, struct sim_node *node, struct engine_config *config,
                          struct engine_checks *)
{
    struct decree_sim *sim = context;

    if (!user_machine_uses_time(&sim->reference))
        return;
    if (!sim->clock.has_begun)
        clock_begin(sim);
    config->wall = (struct wall_clock){node, clock_offset_us};
    config->versions.machine.first_with_time =
        sim->nodes[node->id].machine.given.versions.first_with_time;
}

/* The later phases of a run wait until the log stands still, which a machine with a periodic task would prevent. So
 * only a few wake-ups follow the faults. */
uint64_t user_clock_wake_at(void *context)
{
    const struct user_machine *machine = &((struct user_node *)context)->machine;

    user_machine_enter(machine);
    return machine->sim->clock.late_wake_ups < LATE_WAKE_UPS_MAX ? user_machine_wake_ms(machine)
                                                                 : 0;
}

/* ---- checks of the cluster ---- */

static bool clock_must_be_right(struct decree_sim *sim)
{
    for (unsigned id = 1; id <= sim->cluster->node_count; id++)
        if (sim->cluster->nodes[id].engine != nullptr)
            clock_look_at(sim, &sim->cluster->nodes[id]);
    return !sim->clock.may_be_wrong;
}

void user_clock_on_decision(struct decree_sim *sim, const struct sim_node *node, bool is_wake_up)
{
    struct user_clock *clock = &sim->clock;
    uint64_t now_ms = engine_logged_ms(node->engine), true_ms = clock_true_us(sim) / 1000;
    uint64_t drift_ms = 2 + sim->cluster->world->now_ns / SIM_SECOND * 2 * SKEW_MAX / 1000;

    if (now_ms < clock->next_ms)
        user_fail(sim, USER_CAUSE_DECREE, "the time goes back by %" PRIu64 " ms",
                  clock->next_ms - now_ms);
    if (now_ms > true_ms + drift_ms && clock_must_be_right(sim))
        user_fail(sim, USER_CAUSE_DECREE, "the time is %" PRIu64 " ms ahead of the true time",
                  now_ms - true_ms);
    clock->next_ms = now_ms;
    clock->next_is_wake_up = is_wake_up;
    clock->late_wake_ups += is_wake_up && !user_has_faults(sim);
    sim->result->wake_ups += is_wake_up;
}

uint64_t user_clock_request_ms(const struct decree_sim *sim)
{
    bool is_stamped = user_machine_uses_time(&sim->reference) &&
                      sim->steps[sim->step_count - 1].version == sim->programs.newest;

    return is_stamped ? clock_true_us(sim) / 1000 : 0;
}

/* An estimate lags by the delays of the answers that it comes from, and each of these is below an election timeout. */
void user_clock_on_outcome(const struct user_machine *machine, uint64_t request_ms)
{
    struct decree_sim *sim = machine->sim;
    uint64_t now_ms = sim->steps[machine->step].now_ms;
    uint64_t lag_ms = SECOND_MS + 3 * sim->cluster->options->election / SIM_MILLISECOND;

    if (sim->steps[machine->step].command != nullptr && request_ms > now_ms + lag_ms &&
        clock_must_be_right(sim))
        user_fail(sim, USER_CAUSE_DECREE,
                  "the time of a command is %" PRIu64 " ms before its client has proposed it",
                  request_ms - now_ms);
}

void user_clock_expect(const struct user_machine *machine, size_t step, uint64_t now_ms,
                       bool is_wake_up)
{
    struct decree_sim *sim = machine->sim;

    if (!user_failed(sim) &&
        (now_ms != user_machine_now_ms(machine, step) || is_wake_up != sim->steps[step].is_wake_up))
        user_fail(sim, USER_CAUSE_DECREE,
                  "the machine gets the time %" PRIu64 " in a slot that had %" PRIu64 " before",
                  now_ms, user_machine_now_ms(machine, step));
}

/* ---- checks of the machine ---- */

void user_clock_note_step(struct decree_sim *sim)
{
    struct user_step *step = &sim->steps[sim->step_count - 1];

    step->wake_ms = user_machine_wake_ms(&sim->reference);
    if (!step->is_wake_up)
        return;
    if (step->wake_ms == 0 || step->wake_ms > step->now_ms || step->wake_ms != step[-1].wake_ms)
        sim->clock.fruitless_wake_ups = 0;
    else if (++sim->clock.fruitless_wake_ups == FRUITLESS_WAKE_UPS_MAX)
        user_fail(
            sim,
            "a wake-up leaves something that is due, or wake_at counts something that is over. A real node would write wake-ups for ever",
            "wake_at still returns %" PRIu64 " after %u wake-ups, the last at %" PRIu64,
            step->wake_ms, FRUITLESS_WAKE_UPS_MAX, step->now_ms);
}

void user_clock_compare(const struct user_machine *machine, const char *when)
{
    uint64_t found = user_machine_wake_ms(machine);
    uint64_t expected = machine->sim->steps[machine->step].wake_ms;

    if (found != expected)
        user_fail(
            machine->sim,
            machine->is_old
                ? "the new program asks for a wake-up under a version of the old one; set versions.first_with_time"
                : "wake_at uses a field that a load or an open does not rebuild, or a clock of its own",
            "%s, wake_at returns %" PRIu64 ", but %" PRIu64
            " at a machine that has applied the same commands",
            when, found, expected);
}

void user_clock_await_second(void)
{
    for (time_t began = time(nullptr); time(nullptr) == began;)
        (void)nanosleep(&(struct timespec){.tv_nsec = 10000000}, nullptr);
}
