/* SPDX-License-Identifier: MIT */
/* call_failures.c -- see call_failures.h. */
#include "call_failures.h"

#include <string.h>

#define FAILURES_MANY 3u
#define RECOVERED_MS 3000u /* without a failure */

/* A client whose time is up cancels its call. That something is absent or exists already is an ordinary answer. */
static enum call_end call_end_of(enum grpc_status status)
{
    if (status == GRPC_OK || status == GRPC_NOT_FOUND || status == GRPC_ALREADY_EXISTS)
        return CALL_SERVED;
    if (status == GRPC_CANCELLED || status == GRPC_DEADLINE_EXCEEDED ||
        status == GRPC_UNAVAILABLE || status == GRPC_RESOURCE_EXHAUSTED ||
        status == GRPC_INTERNAL || status == GRPC_DATA_LOSS)
        return CALL_FAILED;
    return CALL_REFUSED;
}

void call_failures_take(struct call_failures *failures, const uint64_t handled[GRPC_STATUSES],
                        uint64_t now_ms)
{
    uint64_t period = now_ms / PERIOD_MS;

    for (uint64_t age = 0; age < period - failures->period && age < PERIODS; age++)
        memset(failures->ends[(period - age) % PERIODS], 0, sizeof(failures->ends[0]));
    failures->period = period;
    if (memcmp(handled, failures->handled, sizeof(failures->handled)) == 0)
        return;
    for (uint32_t status = 0; status < GRPC_STATUSES; status++) {
        uint64_t count = handled[status] - failures->handled[status];
        enum call_end end = call_end_of((enum grpc_status)status);

        if (count == 0)
            continue;
        failures->handled[status] = handled[status];
        failures->ends[period % PERIODS][end] += (uint32_t)count;
        failures->latest[end] = (enum grpc_status)status;
        if (end == CALL_SERVED)
            failures->failed_in_row = 0;
        if (end == CALL_FAILED) {
            failures->failed_in_row += count;
            failures->failed_ms = now_ms;
        }
    }
}

uint64_t call_failures_count(const struct call_failures *failures, enum call_end end)
{
    uint64_t count = 0;

    for (size_t i = 0; i < PERIODS; i++)
        count += failures->ends[i][end];
    return count;
}

bool call_failures_are_grave(const struct call_failures *failures, uint64_t now_ms)
{
    uint64_t failed = call_failures_count(failures, CALL_FAILED);

    if (failed < FAILURES_MANY ||
        (failures->failed_in_row == 0 && now_ms - failures->failed_ms >= RECOVERED_MS))
        return false;
    return failures->failed_in_row >= FAILURES_MANY ||
           9 * failed >= call_failures_count(failures, CALL_SERVED);
}
