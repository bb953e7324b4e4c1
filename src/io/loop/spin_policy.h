/* SPDX-License-Identifier: MIT */
/* spin_policy.h -- decides whether a loop polls before it sleeps. The caller supplies the time.
 *
 * Polling saves the time of a wake-up. That pays off for a client that calls again as soon as it has
 * its answer, because it saves that time on every call. The loop never polls for longer than a LIMIT
 * at a time, and polls only while all of this holds:
 *
 * 1. Most of its waits end within the limit. So an idle member, or one with far peers and slow disks,
 *    always sleeps.
 * 2. Nearly every call begins after the previous one has ended, and within the limit of that end.
 *    This excludes calls that arrive at random: whatever their rate, most come too early or too late.
 *    Rule 1 alone would not exclude them, because each call causes several short waits.
 * 3. Its CPU core is free. If other threads have kept the core for long, the loop stops polling for a
 *    while. Sleeping is then quicker, because a sleeping thread gets the core as soon as its event
 *    comes. Each pause is twice as long as the one before, unless the core was free in between.
 */
#ifndef DECREE_LOOP_SPIN_POLICY_H
#define DECREE_LOOP_SPIN_POLICY_H

#include <stdint.h>

struct spin_policy { /* begins as all zero */
    /* The loop polls only with enough credit. Short waits earn it. Long waits cost credit, and
     * so does a call that overlaps the previous one or comes long after it. */
    uint32_t credit;
    uint64_t pause_ns, paused_until_ns;
    uint64_t free_ns;     /* how long the loop has polled since its core was last contended */
    uint64_t begun, open; /* the last arguments of spin_policy_note_calls() */
    uint64_t worked_ns;   /* when the loop last worked for a call */
};

bool spin_policy_spins(const struct spin_policy *policy, uint64_t now_ns);

/* Reports that a wait has ended, with or without polling. limit_ns is the longest spin. */
void spin_policy_note_wait(struct spin_policy *policy, uint64_t waited_ns, uint64_t limit_ns);

/* Reports the state of the clients' calls after a turn that began at now_ns. `begun` is any number
 * that changes when a call begins, and `open` counts the calls that are under way. */
void spin_policy_note_calls(struct spin_policy *policy, uint64_t begun, uint64_t open,
                            uint64_t now_ns, uint64_t limit_ns);

/* Reports that the loop has yielded its core, and got it back after away_ns. */
void spin_policy_note_yield(struct spin_policy *policy, uint64_t away_ns, uint64_t now_ns);

#endif
