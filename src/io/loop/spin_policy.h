/* SPDX-License-Identifier: MIT */
/* spin_policy.h -- decides whether a loop polls before it sleeps. The caller supplies the time.
 *
 * Polling saves the time of a wake-up. That pays off for a client that calls again as soon as it has
 * its answer, because it saves that time on every call. So a loop polls only while all of this
 * holds:
 *
 * 1. Most of its waits end within the limit. An idle member, or one with far peers and slow disks,
 *    always sleeps.
 * 2. Nearly every call follows the one before: it begins after that one has ended, and within the
 *    limit. Of calls that come at random, most are either too early or too late for that, at any
 *    rate. Rule 1 does not find them, because each call causes several short waits.
 * 3. Its core is free. It stops polling for a while when other threads have kept the core for long,
 *    because a sleeping loop would have got the core back as soon as its event came. Each pause is
 *    twice as long as the one before, unless the core was free in between.
 */
#ifndef DECREE_LOOP_SPIN_POLICY_H
#define DECREE_LOOP_SPIN_POLICY_H

#include <stdbool.h>
#include <stdint.h>

struct spin_policy { /* begins as all zero */
    /* The loop polls only with enough credit. Short waits earn it. Long waits cost it, and so do
     * calls that break rule 2 above. */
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
