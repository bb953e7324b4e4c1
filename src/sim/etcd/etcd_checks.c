/* SPDX-License-Identifier: MIT */
/* etcd_checks.c -- implements the functions that all checkers of etcd_checks.h use. */
#include "etcd_checks.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#define MILLION UINT64_C(1000000)

void etcd_checks_init(struct etcd_checks *checks, struct world *world, struct verdict *verdict)
{
    *checks = (struct etcd_checks){.world = world, .verdict = verdict, .steady_ns = UINT64_MAX};
    model_init(&checks->model);
}

void etcd_checks_release(struct etcd_checks *checks)
{
    model_release(&checks->model);
    free(checks->writes);
    free(checks->renewed_ids);
    free(checks->held);
    free(checks->sums);
}

void etcd_checks_fail(struct etcd_checks *checks, const char *checker, const char *format, ...)
{
    char text[VERDICT_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    verdict_fail(checks->verdict, checker, checks->world->now_ns, "%s", text);
    world_stop(checks->world);
}

uint64_t check_at_least_ns(const struct etcd_checks *checks, int64_t ms)
{
    return (uint64_t)ms * SIM_MILLISECOND * 1000 / ((MILLION + checks->skew) / 1000 + 1);
}

uint64_t check_at_most_ns(const struct etcd_checks *checks, int64_t ms)
{
    return (uint64_t)ms * SIM_MILLISECOND * 1000 / ((MILLION - checks->skew) / 1000);
}

void etcd_checks_step(struct etcd_checks *checks, uint64_t slot, unsigned node, const uint8_t *data,
                      size_t size)
{
    assert(slot > model_now(&checks->model)->slot);
    if (!model_apply(&checks->model, slot, checks->world->now_ns, data, size)) {
        etcd_checks_fail(checks, "txns", "slot %" PRIu64 " does not decode; expected a command",
                         slot);
        return;
    }
    checks->model.steps[checks->model.step].node = node;
    check_txns_step(checks);
    check_leases_step(checks);
    check_locks_step(checks);
}
