/* SPDX-License-Identifier: MIT */
/* leader_watch.c -- see leader_watch.h. */
#include "leader_watch.h"

#include <assert.h>

#define CHECKS_PER_TIMEOUT 10u

bool leader_watch_is_over(const struct leader_watch *watch)
{
    return watch->since_ms != 0 && uv_now(watch->loop) - watch->since_ms >= watch->timeout_ms;
}

static void check_for_leader(void *context)
{
    struct leader_watch *watch = context;
    struct backend_status status;

    watch->backend->ops->status(watch->backend, &status);
    if (status.leader_id != 0)
        watch->since_ms = 0;
    else if (watch->since_ms == 0)
        watch->since_ms = uv_now(watch->loop);
    else if (leader_watch_is_over(watch))
        watch->leaderless(watch->context);
}

void leader_watch_start(struct leader_watch *watch, uv_loop_t *loop, struct backend *backend,
                        uint32_t timeout_ms, void (*leaderless)(void *context), void *context)
{
    static const struct loop_part_calls part_calls = {.timer = check_for_leader};
    uint32_t interval_ms = timeout_ms / CHECKS_PER_TIMEOUT + 1;

    assert(leaderless != NULL);
    *watch = (struct leader_watch){.loop = loop,
                                   .backend = backend,
                                   .timeout_ms = timeout_ms,
                                   .leaderless = leaderless,
                                   .context = context};
    loop_part_start(&watch->part, loop, &part_calls, watch);
    loop_part_set_timer(&watch->part, interval_ms, interval_ms);
}

void leader_watch_close(struct leader_watch *watch, void (*closed)(void *context), void *context)
{
    loop_part_close(&watch->part, closed, context);
}
