/* SPDX-License-Identifier: MIT */
/* refusal_log.c -- logs refused connections at a bounded rate; see refusal_log.h. */
#include "refusal_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "checksum.h"

static struct refusal_line refusal_line_of(const struct refusal *refusal)
{
    const char *colon = strrchr(refusal->address, ':');
    size_t host_size = colon != NULL ? (size_t)(colon - refusal->address) : 0;

    return (struct refusal_line){checksum(refusal->address, host_size, 0),
                                 checksum(refusal->reason, strlen(refusal->reason), 0)};
}

static bool refusal_log_admits(const struct refusal_log *log, struct refusal_line line)
{
    uint32_t of_host = 0, of_reason = 0;

    for (uint32_t i = 0; i < log->line_count; i++) {
        if (log->lines[i].host == line.host && log->lines[i].reason == line.reason)
            return false;
        of_host += log->lines[i].host == line.host;
        of_reason += log->lines[i].reason == line.reason;
    }
    return log->line_count < REFUSAL_LOG_LINES_MAX && of_host < REFUSAL_LOG_SIMILAR_LINES_MAX &&
           of_reason < REFUSAL_LOG_SIMILAR_LINES_MAX;
}

void refusal_log_write(struct refusal_log *log, const struct logger *logger, uint64_t now_ms,
                       const struct refusal *refusal)
{
    struct refusal_line line = refusal_line_of(refusal);
    char side[40] = "", suppressed[40] = "";

    if (now_ms - log->since_ms >= REFUSAL_LOG_INTERVAL_MS) {
        log->since_ms = now_ms;
        log->line_count = 0;
    }
    if (!refusal_log_admits(log, line)) {
        log->suppressed++;
        return;
    }
    log->lines[log->line_count++] = line;
    if (refusal->side != NULL)
        (void)snprintf(side, sizeof(side), "side=%s ", refusal->side);
    if (log->suppressed > 0)
        (void)snprintf(suppressed, sizeof(suppressed), " suppressed=%" PRIu64, log->suppressed);
    log->suppressed = 0;
    log_warn(logger, refusal->event, "%saddress=%s reason=\"%s\"%s", side, refusal->address,
             refusal->reason, suppressed);
}
