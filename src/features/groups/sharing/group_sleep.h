/* SPDX-License-Identifier: MIT */
/* group_sleep.h -- decides when a group sleeps. It does no I/O.
 *
 * A sleeping member sends no heartbeats, and its clock stands still. So when it wakes, it seems to have just
 * heard its leader, and no election is due. Safety depends on no clock, so these rules only concern progress.
 *
 *  1. A leader sends SLEEP, and sleeps, if it has had no request for an election timeout and is
 *     calm: it is idle, and the other members have the same log (engine_rest.h). A member whose
 *     process is down or does not run the group need not have the same log, once the engine regards
 *     that member as silent too.
 *  2. A follower that gets SLEEP sleeps too, if it is calm at the same ballot and slot. Otherwise it answers WAKE.
 *  3. A member that reaches no other member sleeps by itself, when it has no request.
 *  4. Any request, any message, and any news of a peer's process (shared_links.h) wakes a member.
 *     It then sends WAKE to all. Heartbeats wake it too, except those that were under way when it
 *     fell asleep. So if a SLEEP or a WAKE is lost, the later heartbeats of the members that are
 *     awake soon wake the others.
 *  5. If a member wakes because a neighbour has fallen silent, its clock advances by the length of that
 *     silence. So a dead leader is replaced in the usual time.
 *  6. A member begins asleep. To wake for its start or for news, it needs a place in the waking line
 *     (waking_line.h).
 *  7. If a turn is late, the clock advances by little more than a heartbeat. So an overloaded process does not
 *     take its own delay for the silence of others.
 *  8. A leader wakes when its machine has asked for that (engine_clock.h).
 */
#ifndef DECREE_GROUPS_GROUP_SLEEP_H
#define DECREE_GROUPS_GROUP_SLEEP_H

#include "engine.h"
#include "shared_links.h"

struct sleep_notice {
    struct decree_ballot ballot;
    decree_slot applied;
};

struct group_sleep {
    bool is_asleep;
    bool has_announced; /* The group has sent its peers the WAKE that announces its start. */
    uint64_t since_ns;  /* when the group fell asleep; 0: it has not run yet */
    uint64_t check_ns;  /* The group stays awake until this time. It is 0 until it is first set. */
    uint64_t activity;
    /* The leader's message SLEEP has arrived in this turn, and `told` has its contents. */
    bool is_told;
    struct sleep_notice told;
    /* This number is derived from the ballot and the roster's epoch at the last call of
     * engine_trim(), which frees unused pages of the engine's tables. A new ballot or epoch touches
     * these pages again. So if the number has changed, the group trims the engine again before it
     * sleeps. */
    uint64_t trimmed;
};

enum sleep_step {
    SLEEP_STAY = 1,
    SLEEP_REFUSE, /* The member sends WAKE. */
    SLEEP_BEGIN,
    SLEEP_LEAD /* The leader sends SLEEP, and falls asleep. */
};

/*
 * Decides whether a group that is awake falls asleep at the end of this turn. Sets *ret_notice for
 * SLEEP_LEAD.
 */
enum sleep_step sleep_decide(struct group_sleep *sleep, const struct engine *engine,
                             const struct local_group *local,
                             const struct shared_links_limits *limits, uint64_t now_ns,
                             bool is_busy, struct sleep_notice *ret_notice);

/* Returns true if a member has done the work of a start or of news: its group is founded and has a
 * leader, and the member has caught up. It then needs no place in the waking line. */
bool sleep_has_settled(const struct engine *engine, const struct local_group *local);

/* Puts the group to sleep, and lets its engine release as much memory as possible (engine_rest()).
 * The engine cannot work again until engine_rise(). */
void sleep_begin(struct group_sleep *sleep, struct engine *engine, uint64_t now_ns);

/* Returns true if a heartbeat (SECTION_PULSE) that arrives now is ignored, because the group has only just fallen asleep. */
bool sleep_drops_pulse(const struct group_sleep *sleep, const struct shared_links_limits *limits,
                       uint64_t now_ns);

/* Advances the engine's clock, but by one and a half heartbeats at most, however late the turn
 * is. Call it at the beginning of each turn in which the group is awake. */
void sleep_set_clock(struct engine *engine, const struct shared_links_limits *limits,
                     uint64_t now_ns);

/* Wakes the group, and restarts its engine's clock, which has stood still during the sleep. Set
 * after_silence if the group wakes because a peer's process has stopped sending heartbeats. The
 * clock then advances by the time that it took to notice this. The caller must first have called
 * engine_rise(), which gives the engine its memory back. */
void sleep_end(struct group_sleep *sleep, struct engine *engine,
               const struct shared_links_limits *limits, uint64_t now_ns, bool after_silence);

#endif
