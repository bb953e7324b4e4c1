/* SPDX-License-Identifier: MIT */
/* write_window.c -- limits the heavy writes that are under way; see write_window.h. */
#include "write_window.h"

#include <assert.h>

#include "arithmetic.h"

/* The ratio of two times is computed in units of 1 / PARTS, because multiplying bytes by
 * nanoseconds could overflow. */
#define PARTS UINT64_C(256)

void write_window_restart(struct write_window *window, uint64_t bytes_min, uint64_t slack_ns,
                          uint64_t now_ns)
{
    assert(bytes_min > 0 && slack_ns > 0);
    *window = (struct write_window){.bytes = bytes_min,
                                    .bytes_min = bytes_min,
                                    .used_bytes = window->used_bytes,
                                    .slack_ns = slack_ns,
                                    .restarted_ns = now_ns,
                                    .quickest_ns = UINT64_MAX,
                                    .period_began_ns = now_ns};
}

void write_window_end(struct write_window *window, uint64_t bytes, uint64_t began_ns,
                      uint64_t now_ns)
{
    uint64_t target_ns, period_ns = now_ns - window->period_began_ns;

    assert(window->used_bytes >= bytes && now_ns >= began_ns);
    window->used_bytes -= bytes;
    if (began_ns < window->restarted_ns)
        return;
    window->quickest_ns = min_u64(window->quickest_ns, now_ns - began_ns);
    window->period_bytes += bytes;
    target_ns = 2 * window->quickest_ns + window->slack_ns;
    if (period_ns < target_ns)
        return;
    window->bytes = max_u64(window->bytes_min,
                            window->period_bytes * (PARTS * target_ns / period_ns) / PARTS);
    window->period_began_ns = now_ns;
    window->period_bytes = 0;
}
