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

struct call_failures {               /* of one method; all zero at first */
    uint64_t handled[GRPC_STATUSES]; /* the counters at the last reading */
    uint32_t ends[PERIODS][CALL_REFUSED + 1];
    enum grpc_status latest[CALL_REFUSED + 1]; /* the status of each end that came last */
    uint64_t period;                           /* the number of the present one */
    uint64_t failed_ms;                        /* when the last call failed */
    uint64_t failed_in_row;                    /* calls that have failed since one was served */
};

void call_failures_take(struct call_failures *failures, const uint64_t handled[GRPC_STATUSES],
                        uint64_t now_ms);

uint64_t call_failures_count(const struct call_failures *failures, enum call_end end);

/* Whether at least three calls have failed, in a row or as a tenth of all, and the method has not recovered since. */
bool call_failures_are_grave(const struct call_failures *failures, uint64_t now_ms);

#endif
