/* SPDX-License-Identifier: MIT */
/* spin_policy.h -- decides whether a loop polls before it sleeps. The caller supplies the time.
 *
 * A loop polls only while most of its waits end within the limit, so an idle member, or one with far
 * peers and slow disks, always sleeps. It stops polling for a while when other threads have kept its
 * core for long, because a sleeping loop would have got the core back as soon as its event came. Each
 * pause is twice as long as the one before, unless the core was free in between.
 */
#ifndef DECREE_LOOP_SPIN_POLICY_H
#define DECREE_LOOP_SPIN_POLICY_H

#include <stdbool.h>
#include <stdint.h>

struct spin_policy { /* begins as all zero */
    uint32_t credit; /* grows with short waits, and shrinks with long ones */
    uint64_t pause_ns, paused_until_ns;
};

bool spin_policy_spins(const struct spin_policy *policy, uint64_t now_ns);

/* Reports that a wait has ended, with or without polling. limit_ns is the longest spin. */
void spin_policy_note_wait(struct spin_policy *policy, uint64_t waited_ns, uint64_t limit_ns);

/* Reports that the loop has yielded its core, and got it back after away_ns. */
void spin_policy_note_yield(struct spin_policy *policy, uint64_t away_ns, uint64_t now_ns);

#endif
