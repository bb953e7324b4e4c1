/* SPDX-License-Identifier: MIT */
/* progress.c -- prints the progress of long work; see progress.h. */
#include "progress.h"

#include <stdio.h>

#include <uv.h>

#include "short_text.h"

#define INTERVAL_NS UINT64_C(5000000000)

struct progress progress_begin(const char *work, uint64_t total)
{
    return (struct progress){.work = work, .total = total, .next_ns = uv_hrtime() + INTERVAL_NS};
}

void progress_add(struct progress *progress, uint64_t bytes)
{
    char done[SHORT_TEXT_SIZE_BYTES], total[SHORT_TEXT_SIZE_BYTES];

    progress->done += bytes;
    if (progress->work == NULL || progress->done > progress->total ||
        uv_hrtime() < progress->next_ns)
        return;
    progress->next_ns = uv_hrtime() + INTERVAL_NS;
    short_text_size(done, sizeof(done), (double)progress->done);
    short_text_size(total, sizeof(total), (double)progress->total);
    if (progress->logger != NULL)
        log_info(progress->logger, "loading", "progress=\"%s: %s of %s\"", progress->work, done,
                 total);
    else
        fprintf(stderr, "%s: %s of %s\n", progress->work, done, total);
}
