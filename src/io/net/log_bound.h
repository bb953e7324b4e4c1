/* SPDX-License-Identifier: MIT */
/* log_bound.h -- limits the rate of log lines about the faults of other programs. */
#ifndef DECREE_NET_LOG_BOUND_H
#define DECREE_NET_LOG_BOUND_H

#include <stdbool.h>
#include <stdint.h>

#define LOG_BOUND_WINDOW_MS 1000u
#define LOG_BOUND_LINES_MAX 5u /* At most this many lines are written in LOG_BOUND_WINDOW_MS. */

struct log_bound { /* begins as zero */
    uint64_t window_ms;
    uint32_t count, suppressed;
};

/* Returns true if one more line may be written now. *ret_suppressed is then the number of lines
 * that were left out before it. */
static inline bool log_bound_allows(struct log_bound *bound, uint64_t now_ms,
                                    uint32_t *ret_suppressed)
{
    if (now_ms - bound->window_ms >= LOG_BOUND_WINDOW_MS) {
        bound->window_ms = now_ms;
        bound->count = 0;
    }
    if (bound->count == LOG_BOUND_LINES_MAX) {
        bound->suppressed++;
        return false;
    }
    bound->count++;
    *ret_suppressed = bound->suppressed;
    bound->suppressed = 0;
    return true;
}

#endif
