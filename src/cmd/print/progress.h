/* SPDX-License-Identifier: MIT */
/* progress.h -- prints a line of progress on standard error every few seconds, for long work on a
 * known number of bytes. Short work prints nothing. */
#ifndef DECREE_CMD_PROGRESS_H
#define DECREE_CMD_PROGRESS_H

#include <stdint.h>

#include "logger.h"

struct progress {
    const char *work; /* borrowed; NULL: nothing is printed */
    uint64_t done, total;
    uint64_t next_ns;
    /* If this is set, progress is logged as events instead of printed. */
    const struct logger *logger;
};

struct progress progress_begin(const char *work, uint64_t total);
void progress_add(struct progress *progress, uint64_t bytes);

#endif
