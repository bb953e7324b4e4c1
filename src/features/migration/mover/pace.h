/* SPDX-License-Identifier: MIT */
/* pace.h -- decides how much decree's writers are slowed while a migration goes back to etcd,
 * and whether etcd can catch up at all.
 *
 * If the writers' rate exceeds two thirds of the rate at which etcd applies revisions, they are
 * limited to half of etcd's rate. To limit them, each member leaves a gap between two writes.
 * The gap is adjusted by the measured rate of the whole cluster, so it does not matter how the
 * writers are spread over the members.
 */
#ifndef DECREE_MIGRATION_PACE_H
#define DECREE_MIGRATION_PACE_H

#include <stdint.h>

#define PACE_MS 500u /* the least time between two calls of pace_update() */

struct pace {
    /* Each member leaves this much time between two writes. It is 0 if writers are not limited, as
     * in a new, zeroed struct. */
    uint64_t gap_us;
    /* These are revisions per second: how many etcd applies, and how many decree's writers make. */
    uint64_t sent, written;
    /* This estimates how long etcd still needs to catch up. It is 0 if unknown. */
    uint64_t left_ms;
    bool is_hopeless;

    uint64_t at_ms, trial_ms;
    int64_t position, revision, trial_lag;
    unsigned failed_trials;
};

/* Measures how fast etcd applies revisions and how fast decree's writers make them, and adjusts
 * gap_us. `position` is etcd's revision, and `revision` is decree's. */
void pace_update(struct pace *pace, uint64_t now_ms, int64_t position, int64_t revision);

/* Returns the revisions per second to which the writers are limited, or 0 if they are free. That is
 * half of etcd's rate, or their measured rate while the gap does not slow them that much. */
uint64_t pace_limit(const struct pace *pace);

/* Returns the delay that slowed writes should get just before clients are switched to etcd, which
 * pauses them for up to pause_ms. A write may have to wait for its delay and then for that pause.
 * The result keeps the sum below 2 s, the time in which a write should end. Returns 0 if the
 * present delay can stay. That is so if longest_delay_ms is short enough already, or if pause_ms is
 * so long that no useful delay would be left. */
uint64_t pace_last_delay_ms(uint64_t pause_ms, uint64_t longest_delay_ms);

#endif
