/* SPDX-License-Identifier: MIT */
/* start_report.h -- keeps systemd from ending a member whose start takes long.
 *
 * A start has many long phases: it may load a snapshot or a checkpoint, replay or salvage the journal, and
 * recover a cluster. So a thread watches the CPU time of the starting thread, and extends the unit's
 * timeout while that time grows. A start that hangs on a dead disk still times out. */
#ifndef DECREE_SERVER_START_REPORT_H
#define DECREE_SERVER_START_REPORT_H

#include <stdint.h>
#include <time.h>

#include <uv.h>

struct start_report {
    uv_thread_t thread;
    uv_mutex_t mutex;
    uv_cond_t ended;
    clockid_t clock; /* the CPU clock of the starting thread */
    uint64_t interval_ns;
    bool has_thread;
    /* The mutex guards these fields. */
    bool has_ended;
    char detail[80];
};

/* These begin, update and end the reports to systemd. Only the thread that starts the member may
 * call them. */
void start_report_begin(struct start_report *report, uint32_t interval_ms);

/* Reports the progress of the start at once. */
void start_report_detail(struct start_report *report, const char *text);

void start_report_end(struct start_report *report);

#endif
