/* SPDX-License-Identifier: MIT */
/* checkpoint_maker.c -- a thread that writes a checkpoint in the background. */
#include "checkpoint_maker.h"

#include <assert.h>
#include <decree/error.h>
#include <stdatomic.h>

#include "thread_util.h"

#define REST_MAX_NS UINT64_C(20000000)
#define JOURNAL_IDLE_NS UINT64_C(100000000)

static bool maker_has_idle_journal(struct checkpoint_maker *maker, uint64_t now_ns)
{
    uint64_t bytes = atomic_load_explicit(maker->journal_bytes, memory_order_relaxed);

    if (bytes != maker->journal_bytes_seen)
        maker->journal_wrote_ns = now_ns;
    maker->journal_bytes_seen = bytes;
    return now_ns - maker->journal_wrote_ns >= JOURNAL_IDLE_NS;
}

/* Between two pieces: rests for as long as the last one took. Returns false to give up. */
static bool maker_pace(void *context)
{
    struct checkpoint_maker *maker = context;
    uint64_t now_ns = thread_now_ns(), rest_ns = now_ns - maker->piece_began_ns;
    bool goes_on;

    if (rest_ns > REST_MAX_NS)
        rest_ns = REST_MAX_NS;
    if (maker_has_idle_journal(maker, now_ns))
        rest_ns = 0;
    pthread_mutex_lock(&maker->mutex);
    while (rest_ns > 0 && !maker->stopping && !maker->cancelled &&
           thread_wait(&maker->changed, &maker->mutex, now_ns + rest_ns))
        continue;
    goes_on = !maker->stopping && !maker->cancelled;
    pthread_mutex_unlock(&maker->mutex);
    maker->piece_began_ns = thread_now_ns();
    return goes_on;
}

static int maker_write(struct checkpoint_maker *maker, struct checkpoint_report *report)
{
    const struct checkpoint_order *order = &report->order;
    int result = 0;

    if (order->first) {
        checkpoint_writer_abandon(&maker->writer);
        result = checkpoint_writer_open(&maker->writer, &maker->place, &report->error);
    } else if (!maker->writer.is_open) {
        return store_error_set(&report->error, DECREE_CLOSED, 0, "the checkpoint was given up");
    }
    if (result == 0 && order->data != NULL)
        result = checkpoint_writer_add(&maker->writer, order->data, order->size, &report->error);
    else if (result == 0)
        result = checkpoint_writer_finish(&maker->writer, order->first_lsn, &report->header,
                                          &report->error);
    if (result != 0)
        checkpoint_writer_abandon(&maker->writer);
    return result;
}

/* Without the mutex, which the caller holds before and after. */
static void maker_work(struct checkpoint_maker *maker)
{
    struct checkpoint_report report = maker->report;

    if (report.order.first)
        maker->cancelled = false;
    pthread_mutex_unlock(&maker->mutex);
    maker->piece_began_ns = thread_now_ns();
    report.result = maker_write(maker, &report);
    pthread_mutex_lock(&maker->mutex);
    maker->report = report;
    maker->state = CHECKPOINT_MAKER_DONE;
    pthread_mutex_unlock(&maker->mutex);
    maker->done(maker->done_context);
    pthread_mutex_lock(&maker->mutex);
}

static void *maker_run(void *argument)
{
    struct checkpoint_maker *maker = argument;

    pthread_mutex_lock(&maker->mutex);
    while (!maker->stopping) {
        if (maker->state == CHECKPOINT_MAKER_BUSY) {
            maker_work(maker);
        } else if (maker->cancelled && maker->writer.is_open) {
            pthread_mutex_unlock(&maker->mutex);
            checkpoint_writer_abandon(&maker->writer);
            pthread_mutex_lock(&maker->mutex);
        } else {
            pthread_cond_wait(&maker->changed, &maker->mutex);
        }
    }
    pthread_mutex_unlock(&maker->mutex);
    checkpoint_writer_abandon(&maker->writer);
    return NULL;
}

int checkpoint_maker_start(struct checkpoint_maker *maker, const struct checkpoint_place *place,
                           const _Atomic uint64_t *journal_bytes, void (*done)(void *context),
                           void *done_context)
{
    *maker = (struct checkpoint_maker){.place = *place,
                                       .done = done,
                                       .done_context = done_context,
                                       .state = CHECKPOINT_MAKER_IDLE};
    maker->journal_bytes = journal_bytes;
    maker->place.pace = maker_pace;
    maker->place.pace_context = maker;
    pthread_mutex_init(&maker->mutex, NULL);
    thread_condition_init(&maker->changed);
    if (thread_start(&maker->thread, "decree-checkpt", maker_run, maker) == 0)
        return 0;
    pthread_cond_destroy(&maker->changed);
    pthread_mutex_destroy(&maker->mutex);
    return DECREE_IO;
}

void checkpoint_maker_give(struct checkpoint_maker *maker, const struct checkpoint_order *order)
{
    pthread_mutex_lock(&maker->mutex);
    assert(maker->state == CHECKPOINT_MAKER_IDLE);
    maker->report = (struct checkpoint_report){.order = *order};
    maker->state = CHECKPOINT_MAKER_BUSY;
    pthread_cond_broadcast(&maker->changed);
    pthread_mutex_unlock(&maker->mutex);
}

void checkpoint_maker_cancel(struct checkpoint_maker *maker)
{
    pthread_mutex_lock(&maker->mutex);
    maker->cancelled = true;
    pthread_cond_broadcast(&maker->changed);
    pthread_mutex_unlock(&maker->mutex);
}

bool checkpoint_maker_collect(struct checkpoint_maker *maker, struct checkpoint_report *ret_report)
{
    bool done;

    pthread_mutex_lock(&maker->mutex);
    done = maker->state == CHECKPOINT_MAKER_DONE;
    if (done) {
        *ret_report = maker->report;
        maker->state = CHECKPOINT_MAKER_IDLE;
    }
    pthread_mutex_unlock(&maker->mutex);
    return done;
}

void checkpoint_maker_stop(struct checkpoint_maker *maker)
{
    int result;

    pthread_mutex_lock(&maker->mutex);
    maker->stopping = true;
    pthread_cond_broadcast(&maker->changed);
    pthread_mutex_unlock(&maker->mutex);
    result = pthread_join(maker->thread, NULL);
    assert(result == 0);
    (void)result;
    pthread_cond_destroy(&maker->changed);
    pthread_mutex_destroy(&maker->mutex);
}
