/* SPDX-License-Identifier: MIT */
/* start_report.c -- keeps systemd from ending a member whose start takes long; see
 * start_report.h. */
#include "start_report.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "notify.h"

/* Sends a report to systemd. A failure is ignored here, and shows in the log when the member
 * reports that it is ready. */
static void start_report_send(struct start_report *report)
{
    char state[160];

    (void)snprintf(state, sizeof(state), "Reading the data%s", report->detail);
    notify_waiting(state);
}

static void start_report_run(void *argument)
{
    struct start_report *report = argument;
    struct timespec before = {0}, now;

    uv_mutex_lock(&report->mutex);
    while (!report->has_ended) {
        if (uv_cond_timedwait(&report->ended, &report->mutex, report->interval_ns) == 0 ||
            clock_gettime(report->clock, &now) != 0)
            continue;
        if (now.tv_sec != before.tv_sec || now.tv_nsec != before.tv_nsec)
            start_report_send(report);
        before = now;
    }
    uv_mutex_unlock(&report->mutex);
}

void start_report_begin(struct start_report *report, uint32_t interval_ms)
{
    assert(interval_ms > 0);
    *report = (struct start_report){.interval_ns = interval_ms * UINT64_C(1000000)};
    if (uv_mutex_init(&report->mutex) != 0 || uv_cond_init(&report->ended) != 0)
        abort(); /* cannot happen on Linux, where neither call allocates */
    report->has_thread = getenv("NOTIFY_SOCKET") != NULL &&
                         pthread_getcpuclockid(pthread_self(), &report->clock) == 0 &&
                         uv_thread_create(&report->thread, start_report_run, report) == 0;
}

void start_report_detail(struct start_report *report, const char *text)
{
    assert(!report->has_ended);
    uv_mutex_lock(&report->mutex);
    (void)snprintf(report->detail, sizeof(report->detail), ": %s", text);
    start_report_send(report);
    uv_mutex_unlock(&report->mutex);
}

void start_report_end(struct start_report *report)
{
    assert(!report->has_ended);
    uv_mutex_lock(&report->mutex);
    report->has_ended = true;
    uv_cond_signal(&report->ended);
    uv_mutex_unlock(&report->mutex);
    if (report->has_thread)
        uv_thread_join(&report->thread);
    uv_cond_destroy(&report->ended);
    uv_mutex_destroy(&report->mutex);
}
