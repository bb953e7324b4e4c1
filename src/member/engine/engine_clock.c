/* SPDX-License-Identifier: MIT */
/* engine_clock.c -- brings the cluster's time (timekeeper.h) into the log, and from there to the machine.
 *
 * Each member stamps the commands that it proposes. The time of a slot is the largest stamp up to that slot (annex.h), so it
 * follows from the log alone. A stamp is taken after the program has asked, and before the command is decided.
 *
 * WAKE-UPS. When the machine's wake_at has come, the leader proposes a stamp without a command. wake_at is a function of the
 * state, so nothing is stored for it, and a new leader just asks its own machine. A needless wake-up does no harm.
 *
 * SWITCHES. A command without a stamp may be decided after a switch to a version that needs the time. So a member agrees to
 * a switch only after a stamp of its own is in the log. No machine gets that entry.
 */
#include "engine_clock.h"

#include "engine_inside.h"
#include "time_units.h"

/* A wall clock that is off by more than this and an election timeout is reported, once in each WARN_AGAIN_NS. */
#define WRONG_MS 1000u
#define WARN_AGAIN_NS (600 * SECOND_NS)

uint64_t engine_logged_ms(const struct engine *engine)
{
    return engine->annex.now_ms;
}

uint64_t engine_alarm_at(const struct engine *engine)
{
    return engine->clock.alarm_ns;
}

int64_t engine_clock_error_ms(const struct engine *engine)
{
    return timekeeper_own_error_ms(&engine->clock.keeper);
}

bool engine_has_guessed_time(const struct engine *engine)
{
    return engine->clock.keeper.has_guessed;
}

static uint64_t engine_owner_ns(const struct engine *engine)
{
    return engine->view.now_ns + engine->paused_ns;
}

void engine_open_clock(struct engine *engine, const struct engine_config *config)
{
    struct engine_clock *clock = &engine->clock;

    clock->keeper.view = &engine->view;
    clock->keeper.out = &engine->out;
    clock->keeper.paused_ns = &engine->paused_ns;
    clock->keeper.logged_ms = &engine->annex.now_ms;
    clock->keeper.wall = config->wall;
    clock->is_used = config->machine.tick != nullptr || config->disk.wake_at != nullptr;
    clock->first_version = config->versions.machine.first_with_time;
    clock->alarm_ns = clock->polled = UINT64_MAX;
    engine->reconfigurer.notes_protocols |= clock->is_used;
    assert(!clock->is_used || (config->members != nullptr && config->wall.offset_us != nullptr));
}

/* ---- stamps ---- */

/* The latest roster counts, because a member that lags proposes for later slots than it has applied. */
bool engine_stamps(const struct engine *engine)
{
    const struct roster *roster = &engine->view.metadata.roster;

    return engine->clock.is_used &&
           max_u64(roster_version(roster), roster->next_version) >= engine->clock.first_version;
}

int engine_stamp(struct engine *engine, struct wrapper *wrapper)
{
    if (!engine_stamps(engine))
        return 0;
    wrapper->flags |= WRAPPER_TIME;
    wrapper->time_ms = timekeeper_now_ms(&engine->clock.keeper);
    return wrapper->time_ms != 0 ? 0 : DECREE_FULL;
}

uint64_t engine_machine_ms(const struct engine *engine)
{
    return engine->clock.is_used && engine->view.version >= engine->clock.first_version
               ? engine->annex.now_ms
               : 0;
}

/* ---- the library's own entries ---- */

/* Returns when the machine wants to be woken, or 0. */
static uint64_t engine_wake_ms(struct engine *engine)
{
    const struct view *view = &engine->view;
    const struct applier *applier = engine->applier;
    struct engine_clock *clock = &engine->clock;

    if (view->version < clock->first_version || versions_are_awaited(view))
        return 0;
    if (applier != nullptr)
        return applier_is_whole(applier) && applier->found.slot == 0 ? applier->wake_ms : 0;
    if (engine->machine.wake_at == nullptr || !view_is_in_step(view))
        return 0;
    if (clock->polled != view->applied)
        clock->wake_ms = engine->machine.wake_at(engine->machine.context);
    clock->polled = view->applied;
    return clock->wake_ms;
}

/* Sets the alarm, and returns true if a wake-up is due now. If the last one has not changed wake_at, the next waits for a
 * heartbeat, so that a careless machine does not fill the log. */
static bool engine_wakes(struct engine *engine)
{
    struct engine_clock *clock = &engine->clock;
    uint64_t owner_ns = engine_owner_ns(engine), wake_ms, now_ms;
    struct decree_status status;

    decree_paxos_status(engine->log.paxos, &status);
    wake_ms = status.leading ? engine_wake_ms(engine) : 0;
    if (wake_ms == 0)
        return false;
    now_ms = timekeeper_now_ms(&clock->keeper);
    clock->alarm_ns = owner_ns + engine->view.heartbeat_ns;
    if (now_ms == 0) /* An attempt to propose raises the protocol in force, if that is missing. */
        return roster_protocol(&engine->view.metadata.roster) < PROTOCOL_0_7;
    if (now_ms < wake_ms) {
        clock->alarm_ns = saturated_sum(owner_ns, saturated_product(wake_ms - now_ms, MS_NS));
        return false;
    }
    if (wake_ms == clock->woken_for_ms && owner_ns < clock->woken_ns + engine->view.heartbeat_ns) {
        clock->alarm_ns = clock->woken_ns + engine->view.heartbeat_ns;
        return false;
    }
    clock->woken_for_ms = wake_ms;
    return true;
}

/* Before a new cluster has its first version, no command can be under way. */
bool engine_delays_switch(const struct engine *engine)
{
    return engine->view.metadata.roster.next_version != 0 && engine_stamps(engine) &&
           !engine->clock.has_stamped_for_switch && !versions_are_awaited(&engine->view);
}

static void engine_on_own_entry(void *argument, int error, decree_slot, void *)
{
    struct engine *engine = argument;

    engine->clock.is_proposing = false;
    engine->clock.is_due = true;
    engine->clock.woken_ns = engine_owner_ns(engine);
    if (error != 0 || !engine->clock.proposes_for_switch)
        return;
    engine->clock.has_stamped_for_switch = true;
    engine->out.wants |= WANT_TURN | WANT_GREETINGS;
}

/* ---- turns ---- */

static bool engine_keeps_time(const struct engine *engine)
{
    return engine_stamps(engine) && engine->view.fate == ENGINE_FATE_NONE &&
           roster_protocol(&engine->view.metadata.roster) >= PROTOCOL_0_7;
}

static void engine_judge_own_clock(struct engine *engine)
{
    int64_t error_ms = engine_clock_error_ms(engine);

    if ((uint64_t)(error_ms < 0 ? -error_ms : error_ms) <=
            WRONG_MS + engine->view.election_ns / MS_NS ||
        engine_owner_ns(engine) < engine->clock.warn_ns)
        return;
    engine->clock.warn_ns = engine_owner_ns(engine) + WARN_AGAIN_NS;
    engine_report(engine, ENGINE_EVENT_CLOCK_DIFFERS, 0, (uint64_t)error_ms);
}

struct clock_entry engine_turn_clock(struct engine *engine)
{
    struct engine_clock *clock = &engine->clock;
    struct clock_entry entry = {.done = engine_on_own_entry};

    clock->is_due = false;
    clock->alarm_ns = UINT64_MAX;
    if (engine->view.metadata.roster.next_version == 0)
        clock->has_stamped_for_switch = clock->proposes_for_switch = false;
    if (engine_keeps_time(engine)) {
        timekeeper_turn(&clock->keeper);
        engine_carry_out(engine);
        engine_judge_own_clock(engine);
    }
    if (clock->is_proposing || engine->view.fate != ENGINE_FATE_NONE)
        return entry;
    clock->proposes_for_switch = engine_delays_switch(engine);
    if (clock->proposes_for_switch)
        entry.flags = WRAPPER_TIME;
    else if (engine_stamps(engine) && engine_wakes(engine))
        entry.flags = WRAPPER_TIME | WRAPPER_COMMAND | WRAPPER_WAKES;
    return entry;
}

uint64_t engine_clock_due(const struct engine *engine, uint64_t wake_ns)
{
    uint64_t alarm_ns = engine->clock.alarm_ns;

    if (engine->clock.is_due)
        return engine->view.now_ns;
    if (engine_keeps_time(engine))
        wake_ns = min_u64(wake_ns, timekeeper_wake_at(&engine->clock.keeper));
    return alarm_ns == UINT64_MAX
               ? wake_ns
               : min_u64(wake_ns, alarm_ns - min_u64(alarm_ns, engine->paused_ns));
}

/* An answer may let waiting commands go, or move the alarm. */
void engine_on_clock_message(struct engine *engine, const struct member_message *message)
{
    if (engine->clock.keeper.wall.offset_us == nullptr || !engine->view.has_roster)
        return;
    timekeeper_on_message(&engine->clock.keeper, message);
    engine_carry_out(engine);
    engine->clock.is_due |= engine->clock.is_used && message->u.clock.wall_us != 0;
}
