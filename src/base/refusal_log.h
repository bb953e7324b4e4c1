/* SPDX-License-Identifier: MIT */
/* refusal_log.h -- logs refused connections at a limited rate, so that a flood of one kind does
 * not hide other refusals.
 *
 * Each combination of host and reason is logged once per interval. The number of lines per
 * interval is limited, and a single host or a single reason may use only a part of them. The
 * next line that is written says how many refusals were suppressed.
 */
#ifndef DECREE_BASE_REFUSAL_LOG_H
#define DECREE_BASE_REFUSAL_LOG_H

#include <stdint.h>

#include "logger.h"

#define REFUSAL_LOG_INTERVAL_MS 10000u
/* REFUSAL_LOG_LINES_MAX limits the log lines in one interval. REFUSAL_LOG_SIMILAR_LINES_MAX limits
 * how many of those lines one host or one reason may use. */
#define REFUSAL_LOG_LINES_MAX 64u
#define REFUSAL_LOG_SIMILAR_LINES_MAX 16u

struct refusal_log { /* all zero at first */
    uint64_t since_ms;
    uint64_t suppressed;
    uint32_t line_count;
    struct refusal_line {
        uint64_t host, reason; /* hashes of the host and of the reason */
    } lines[REFUSAL_LOG_LINES_MAX];
};

struct refusal {
    const char *event;
    const char *side;    /* "client" or "peer"; may be NULL */
    const char *address; /* "host:port" */
    const char *reason;  /* without control characters and double quotes */
};

void refusal_log_write(struct refusal_log *log, const struct logger *logger, uint64_t now_ms,
                       const struct refusal *refusal);

#endif
