/* SPDX-License-Identifier: MIT */
/* call_failures.h -- how the calls of each method have ended within the last minute.
 *
 * It follows the counters that the server keeps for its metrics, so a call costs nothing more.
 */
#ifndef DECREE_ETCD_CALL_FAILURES_H
#define DECREE_ETCD_CALL_FAILURES_H

#include "grpc_counters.h"
#include "hitters.h"

enum call_end {
    CALL_SERVED = 0,
    CALL_FAILED, /* the cluster did not serve it, or not in time */
    CALL_REFUSED /* the request was wrong, or lacked a right */
};

/* The ends of the calls of one method. It is all zero at first. */
struct call_failures {
    /* The server's counters, as they were at the last reading. */
    uint64_t handled[GRPC_STATUSES];
    /* How many calls have ended in each way, for each period of the last minute. */
    uint32_t ends[PERIODS][CALL_REFUSED + 1];
    /* For each way to end, the status of the latest such call. */
    enum grpc_status latest[CALL_REFUSED + 1];
    uint64_t period;        /* the number of the present period */
    uint64_t failed_ms;     /* when the last call failed */
    uint64_t failed_in_row; /* how many calls have failed since one was served */
};

void call_failures_take(struct call_failures *failures, const uint64_t handled[GRPC_STATUSES],
                        uint64_t now_ms);

uint64_t call_failures_count(const struct call_failures *failures, enum call_end end);

/* Whether at least three calls have failed, in a row or as a tenth of all, and the method has not recovered since. */
bool call_failures_are_grave(const struct call_failures *failures, uint64_t now_ms);

#endif
