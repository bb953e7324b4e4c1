/* SPDX-License-Identifier: MIT */
/* pace.h -- decides how much decree's writers are slowed on the way back, and whether etcd can catch up at all.
 *
 * Writers that make more than two thirds of what etcd takes are limited to half of it. The gap between writes is corrected by
 * what it has achieved, so it does not matter how the writers spread over the members.
 */
#ifndef DECREE_ETCD_PACE_H
#define DECREE_ETCD_PACE_H

#include <stdbool.h>
#include <stdint.h>

#define PACE_MS 500u /* the least time between two calls of pace_update() */

struct pace {        /* It begins all zero. */
    uint64_t gap_us; /* Each member leaves so long between two writes; 0: writers are free. */
    /* In a second, etcd takes `sent` revisions, and the writers make `written`. */
    uint64_t sent, written;
    uint64_t left_ms; /* etcd will have caught up after about so long; 0: unknown. */
    bool is_hopeless;

    uint64_t at_ms, trial_ms;
    int64_t position, revision, trial_lag;
    unsigned failed_trials;
};

/* position is etcd's revision, and revision is decree's. */
void pace_update(struct pace *pace, uint64_t now_ms, int64_t position, int64_t revision);

#endif
