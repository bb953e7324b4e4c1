/* SPDX-License-Identifier: MIT */
/* tls_watch.c -- see tls_watch.h. One check at a time runs on another thread. */
#include "tls_watch.h"

#include <assert.h>
#include <time.h>

#include "side_work.h"
#include "tls_check.h"

/* The files are checked for changes at this interval. */
#define INTERVAL_MS 1000u

struct tls_watch {
    struct tls_context *context;
    uv_timer_t timer;
    struct side_work work;
    struct tls_check check;
    bool is_checking, is_requested, is_closing;
    void (*closed)(void *context);
    void *closed_context;
};

static void watch_schedule(struct tls_watch *watch);

static void watch_timer_closed(uv_handle_t *timer)
{
    struct tls_watch *watch = timer->data;
    void (*closed)(void *context) = watch->closed;
    void *context = watch->closed_context;

    free(watch);
    if (closed != NULL)
        closed(context);
}

static void watch_work(struct side_work *work)
{
    struct tls_watch *watch = work->data;

    tls_check_run(&watch->check);
    /* Free OpenSSL's state for this thread; see job_on_work() in channel_handshake.c. */
    OPENSSL_thread_stop();
}

static void watch_work_done(struct side_work *work)
{
    struct tls_watch *watch = work->data;

    assert(watch->is_checking);
    if (watch->is_closing)
        tls_set_drop(watch->check.set);
    else
        /* The callbacks that this runs may close the watch. */
        tls_context_finish_check(watch->context, &watch->check);
    watch->is_checking = false;
    watch_schedule(watch);
}

static void watch_timer_fired(uv_timer_t *timer)
{
    struct tls_watch *watch = timer->data;

    assert(!watch->is_checking && !watch->is_closing);
    tls_context_begin_check(watch->context, time(NULL), watch->is_requested, &watch->check);
    watch->is_requested = false;
    watch->is_checking = true;
    side_work_start(&watch->work, timer->loop, watch_work, watch_work_done);
}

static void watch_schedule(struct tls_watch *watch)
{
    if (watch->is_checking)
        return;
    if (watch->is_closing)
        uv_close((uv_handle_t *)&watch->timer, watch_timer_closed);
    else
        (void)uv_timer_start(&watch->timer, watch_timer_fired,
                             watch->is_requested ? 0 : INTERVAL_MS, 0);
}

struct tls_watch *tls_watch_start(uv_loop_t *loop, struct tls_context *context)
{
    struct tls_watch *watch = calloc(1, sizeof(*watch));

    if (watch == NULL)
        return NULL;
    watch->context = context;
    (void)uv_timer_init(loop, &watch->timer);
    watch->timer.data = watch->work.data = watch;
    watch_schedule(watch);
    return watch;
}

void tls_watch_check(struct tls_watch *watch)
{
    assert(!watch->is_closing);
    watch->is_requested = true;
    watch_schedule(watch);
}

void tls_watch_close(struct tls_watch *watch, void (*closed)(void *context), void *context)
{
    assert(!watch->is_closing);
    watch->is_closing = true;
    watch->closed = closed;
    watch->closed_context = context;
    watch_schedule(watch);
}
