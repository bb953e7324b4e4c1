/* SPDX-License-Identifier: MIT */
/* call_failures.h -- counts how the calls of each method have ended within the last minute.
 *
 * It follows the counters that the server keeps for its metrics, so a call costs nothing more.
 */
#ifndef DECREE_ETCD_CALL_FAILURES_H
#define DECREE_ETCD_CALL_FAILURES_H

#include "grpc_counters.h"
#include "hitters.h"

enum call_end {
    CALL_SERVED = 0,
    CALL_FAILED, /* The cluster did not serve the call, or not in time. */
    CALL_REFUSED /* the request was wrong, or lacked a right */
};

/* Counts the outcomes of one method's calls. It is all zero at first. */
struct call_failures {
    /* These are the server's counters, as call_failures_take() has last seen them. */
    uint64_t handled[GRPC_STATUSES];
    /* How many calls have ended in each way, for each period of the last minute. */
    uint32_t ends[PERIODS][CALL_REFUSED + 1];
    /* For each enum call_end, this is the status of the latest call that has ended so. */
    enum grpc_status latest[CALL_REFUSED + 1];
    uint64_t period; /* the number of the present period */
    /* For each enum call_end, these say when the last such call ended, and how many there were since a call was served. */
    uint64_t last_ms[CALL_REFUSED + 1], in_row[CALL_REFUSED + 1];
};

/*
 * Adds the calls that have ended since the last call of this function. `path` names the method, as in
 * "/etcdserverpb.KV/Put".
 */
void call_failures_take(struct call_failures *failures, const char *path, bool is_stream,
                        const uint64_t handled[GRPC_STATUSES], uint64_t now_ms);

uint64_t call_failures_count(const struct call_failures *failures, enum call_end end);

/*
 * Returns true if many calls have ended in this way, and the method has not recovered since. Many
 * means three failures, in a row or as a tenth of all calls. For refusals it means twenty, in a row
 * or as half of all calls.
 */
bool call_failures_are_grave(const struct call_failures *failures, enum call_end end,
                             uint64_t now_ms);

#endif
