/* SPDX-License-Identifier: MIT */
/* call_failures.c -- see call_failures.h. */
#include "call_failures.h"

#include <string.h>

#define FAILURES_MANY 3u
#define REFUSALS_MANY 20u
/* A method counts as recovered after this time without a failure. */
#define RECOVERED_MS 3000u

/* Returns true if the status is a normal answer of the method. Three errors count as normal: a
 * register has no version, an election has no leader, or a revoked lease had already ended. For
 * other methods, NOT_FOUND means that the client has made a mistake. */
static bool is_ordinary_answer(const char *path, enum grpc_status status)
{
    if (status == GRPC_NOT_FOUND || status == GRPC_ALREADY_EXISTS)
        return strstr(path, ".Register/") != NULL || strstr(path, "/LeaseRevoke") != NULL;
    return status == GRPC_OK ||
           (status == GRPC_UNKNOWN && strstr(path, ".Election/Leader") != NULL);
}

/* Classifies a call as served, failed or refused. A cancelled call counts as failed, because
 * clients cancel when they time out. If may_wait is set, it counts as served, because
 * cancelling is the usual end of a stream, and of the wait for a lock. */
static enum call_end call_end_of(const char *path, bool may_wait, enum grpc_status status)
{
    if (is_ordinary_answer(path, status) ||
        (may_wait && (status == GRPC_CANCELLED || status == GRPC_DEADLINE_EXCEEDED)))
        return CALL_SERVED;
    if (status == GRPC_CANCELLED || status == GRPC_DEADLINE_EXCEEDED ||
        status == GRPC_UNAVAILABLE || status == GRPC_RESOURCE_EXHAUSTED ||
        status == GRPC_INTERNAL || status == GRPC_DATA_LOSS)
        return CALL_FAILED;
    return CALL_REFUSED;
}

static void call_failures_add(struct call_failures *failures, enum call_end end,
                              enum grpc_status status, uint64_t count, uint64_t now_ms)
{
    if (count == 0)
        return;
    failures->ends[failures->period % PERIODS][end] += (uint32_t)count;
    failures->latest[end] = status;
    failures->last_ms[end] = now_ms;
    failures->in_row[end] += count;
    if (end == CALL_SERVED)
        failures->in_row[CALL_FAILED] = failures->in_row[CALL_REFUSED] = 0;
}

void call_failures_take(struct call_failures *failures, const struct grpc_method_counters *method,
                        bool may_wait, uint64_t now_ms)
{
    uint64_t period = now_ms / PERIOD_MS;

    for (uint64_t age = 0; age < period - failures->period && age < PERIODS; age++)
        memset(failures->ends[(period - age) % PERIODS], 0, sizeof(failures->ends[0]));
    failures->period = period;
    if (memcmp(method->handled, failures->handled, sizeof(failures->handled)) == 0)
        return;
    for (uint32_t i = 0; i < GRPC_STATUSES; i++) {
        enum grpc_status status = (enum grpc_status)i;
        uint64_t count = method->handled[i] - failures->handled[i];
        uint64_t refused = method->refused[i] - failures->refused[i];

        failures->handled[i] = method->handled[i];
        failures->refused[i] = method->refused[i];
        call_failures_add(failures, call_end_of(method->path, may_wait, status), status,
                          count - refused, now_ms);
        call_failures_add(failures, CALL_REFUSED, status, refused, now_ms);
    }
}

uint64_t call_failures_count(const struct call_failures *failures, enum call_end end)
{
    uint64_t count = 0;

    for (size_t i = 0; i < PERIODS; i++)
        count += failures->ends[i][end];
    return count;
}

bool call_failures_are_grave(const struct call_failures *failures, enum call_end end,
                             uint64_t now_ms)
{
    uint64_t count = call_failures_count(failures, end);
    uint64_t many = end == CALL_FAILED ? FAILURES_MANY : REFUSALS_MANY;

    if (count < many ||
        (failures->in_row[end] == 0 && now_ms - failures->last_ms[end] >= RECOVERED_MS))
        return false;
    return failures->in_row[end] >= many ||
           (end == CALL_FAILED ? 9 : 1) * count >= call_failures_count(failures, CALL_SERVED);
}
