/* SPDX-License-Identifier: MIT */
/* group_sleep.c -- see group_sleep.h, which also has the numbered rules that the comments here
 * refer to. */
#include "group_sleep.h"

#include "arithmetic.h"
#include "ballot.h"
#include "engine_members.h"
#include "engine_rest.h"

/* sleep_end() may advance the engine's clock, but it stops this many heartbeat intervals short of
 * an election timeout. So running members have time to be heard, and are not taken for silent. */
#define MARGIN_HEARTBEATS 3u

/* Returns true if the engine and the links agree on which members are reachable. *ret_any is set
 * if any member is reachable. */
static bool routes_agree(const struct local_group *local, const struct engine *engine,
                         bool *ret_any)
{
    *ret_any = false;
    for (const struct route *route = local->routes; route != NULL; route = route->next) {
        bool is_reached = route->is_up && !route->is_absent;

        if (is_reached != engine_hears(engine, route->member))
            return false;
        *ret_any = *ret_any || is_reached;
    }
    return true;
}

/* Returns true if a follower may obey its leader's SLEEP. It must be idle and agree with the
 * members that it reaches (engine_is_calm()). It must also be at the same ballot and slot as the
 * leader. */
static bool sleep_may_follow(const struct group_sleep *sleep, const struct engine *engine,
                             const struct local_group *local)
{
    struct decree_status status;
    bool any;

    engine_status(engine, &status);
    return ballot_equal(status.leader_ballot, sleep->told.ballot) &&
           engine_applied(engine) == sleep->told.applied && routes_agree(local, engine, &any) &&
           engine_is_calm(engine);
}

/* Decides whether a leader, or a member that reaches nobody, may sleep. These are rules 1 and 3 of group_sleep.h. */
static enum sleep_step sleep_judge(const struct engine *engine, const struct local_group *local,
                                   struct sleep_notice *ret_notice)
{
    struct decree_status status;
    bool any;

    if (!routes_agree(local, engine, &any))
        return SLEEP_STAY;
    engine_status(engine, &status);
    *ret_notice = (struct sleep_notice){status.leader_ballot, engine_applied(engine)};
    if (status.leading)
        return engine_is_calm(engine) ? SLEEP_LEAD : SLEEP_STAY;
    return !any && status.leader == 0 && !status.quorum_connected && engine_is_idle(engine)
               ? SLEEP_BEGIN
               : SLEEP_STAY;
}

/* A group may sleep after an election timeout without a command, a read or another request. Each of
 * these restarts the wait. At the end of the wait, the engine must also be "calm": it has no work
 * under way, and agrees with the members that it reaches (engine_is_calm()). During the wait it may
 * briefly have journal records that no request waits for. */
enum sleep_step sleep_decide(struct group_sleep *sleep, const struct engine *engine,
                             const struct local_group *local,
                             const struct shared_links_limits *limits, uint64_t now_ns,
                             bool is_busy, struct sleep_notice *ret_notice)
{
    uint64_t activity = engine_activity(engine);

    if (is_busy || activity != sleep->activity || sleep->check_ns == 0)
        sleep->check_ns = now_ns + limits->election_ns;
    sleep->activity = activity;
    if (sleep->is_told) {
        sleep->is_told = false;
        return !is_busy && sleep_may_follow(sleep, engine, local) ? SLEEP_BEGIN : SLEEP_REFUSE;
    }
    if (now_ns < sleep->check_ns)
        return SLEEP_STAY;
    sleep->check_ns = now_ns + limits->heartbeat_ns / 2;
    return sleep_judge(engine, local, ret_notice);
}

/* The routes must agree too, because a member that has just woken still names its former leader. */
bool sleep_has_settled(const struct engine *engine, const struct local_group *local)
{
    const struct roster *roster = engine_roster(engine);
    struct decree_status status;
    bool any;

    engine_status(engine, &status);
    return status.leader != 0 && (roster->identity != 0 || roster->count == 1) &&
           engine_progress(engine, local->self).caught_up && routes_agree(local, engine, &any);
}

void sleep_begin(struct group_sleep *sleep, struct engine *engine, uint64_t now_ns)
{
    struct decree_status status;
    uint64_t shape;

    assert(!sleep->is_asleep);
    engine_status(engine, &status);
    shape = 1 + status.promised.round + engine_roster(engine)->epoch;
    if (shape != sleep->trimmed)
        engine_trim(engine);
    sleep->trimmed = shape;
    sleep->is_asleep = true;
    sleep->since_ns = now_ns;
    engine_rest(engine);
}

/* Heartbeats that were on their way when the group fell asleep must not wake it (rule 4 of
 * group_sleep.h). */
bool sleep_drops_pulse(const struct group_sleep *sleep, const struct shared_links_limits *limits,
                       uint64_t now_ns)
{
    return sleep->is_asleep && sleep->since_ns != 0 &&
           now_ns - sleep->since_ns < limits->election_ns / 3;
}

/* A late turn advances the engine's clock by at most one and a half heartbeats. So an overloaded
 * process does not take its own delay for the silence of its peers (rule 7 of group_sleep.h). */
void sleep_set_clock(struct engine *engine, const struct shared_links_limits *limits,
                     uint64_t now_ns)
{
    uint64_t passed_ns = engine_behind_ns(engine, now_ns);

    engine_pause(engine, passed_ns - min_u64(passed_ns, 3 * limits->heartbeat_ns / 2));
    engine_set_now(engine, now_ns);
}

/* The engine's clock does not count the time of the sleep. But if the group wakes because a peer's
 * process has fallen silent, the clock advances by the length of that silence. So a dead leader is
 * replaced in the usual time. */
void sleep_end(struct group_sleep *sleep, struct engine *engine,
               const struct shared_links_limits *limits, uint64_t now_ns, bool after_silence)
{
    uint64_t margin_ns = min_u64(MARGIN_HEARTBEATS * limits->heartbeat_ns, limits->election_ns);
    uint64_t silence_ns = min_u64(limits->election_ns / 2, limits->election_ns - margin_ns);
    uint64_t slept_ns = engine_behind_ns(engine, now_ns);

    assert(sleep->is_asleep);
    engine_pause(engine, slept_ns - (after_silence ? min_u64(silence_ns, slept_ns) : 0));
    engine_set_now(engine, now_ns);
    sleep->is_asleep = false;
    sleep->check_ns = 0;
}
