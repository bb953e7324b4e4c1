/* SPDX-License-Identifier: MIT */
/* call_failures.h -- counts how the calls of each method have ended within the last minute.
 *
 * The counts are derived from the counters that the server already keeps for its metrics, so
 * they add no work to a call.
 */
#ifndef DECREE_INSIGHT_CALL_FAILURES_H
#define DECREE_INSIGHT_CALL_FAILURES_H

#include "grpc_counters.h"
#include "top_k.h"

enum call_end {
    CALL_SERVED = 0,
    CALL_FAILED, /* The cluster did not serve the call, or not in time. */
    CALL_REFUSED /* the request was wrong, or lacked a right */
};

/* Counts the outcomes of one method's calls. It is all zero at first. */
struct call_failures {
    /* These are the server's counters, as call_failures_take() has last seen them. */
    uint64_t handled[GRPC_STATUSES], refused[GRPC_STATUSES];
    /* How many calls have ended in each way, for each period of the last minute. */
    uint32_t ends[PERIODS][CALL_REFUSED + 1];
    /* For each enum call_end, this is the status of the latest call that has ended so. */
    enum grpc_status latest[CALL_REFUSED + 1];
    uint64_t period; /* the number of the present period */
    /* Both are indexed by enum call_end. last_ms is when the last call ended in that way. in_row
     * counts the calls that have ended in that way since the last served call. */
    uint64_t last_ms[CALL_REFUSED + 1], in_row[CALL_REFUSED + 1];
};

/*
 * Adds the calls that have ended since the last call of this function. may_wait says that the method's
 * calls may last as long as their clients like, as streams and the waits for locks do.
 */
void call_failures_take(struct call_failures *failures, const struct grpc_method_counters *method,
                        bool may_wait, uint64_t now_ms);

uint64_t call_failures_count(const struct call_failures *failures, enum call_end end);

/* Returns true if many calls have failed, or were refused (as `end` selects), and the method has
 * not recovered since. Many failures are at least three, which must be consecutive or make up a
 * tenth of the calls. Many refusals are at least twenty, which must be consecutive or make up
 * half of the calls. */
bool call_failures_are_grave(const struct call_failures *failures, enum call_end end,
                             uint64_t now_ms);

#endif
