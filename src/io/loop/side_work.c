/* SPDX-License-Identifier: MIT */
/* side_work.c -- see side_work.h. */
#include "side_work.h"

#include <assert.h>

#include "thread_util.h"

static void *side_work_run(void *argument)
{
    struct side_work *work = argument;

    work->run(work);
    (void)uv_async_send(&work->ended);
    return NULL;
}

static void side_work_closed(uv_handle_t *ended)
{
    struct side_work *work = ended->data;

    work->done(work);
}

static void side_work_ended(uv_async_t *ended)
{
    struct side_work *work = ended->data;

    if (work->has_thread)
        (void)pthread_join(work->thread, NULL);
    if (work->lender != NULL) { /* This waits until uv_async_send() has returned. */
        pthread_mutex_lock(&work->lender->lock);
        pthread_mutex_unlock(&work->lender->lock);
    }
    uv_close((uv_handle_t *)ended, side_work_closed);
}

static void side_work_init(struct side_work *work, uv_loop_t *loop,
                           void (*run)(struct side_work *work),
                           void (*done)(struct side_work *work))
{
    int error = uv_async_init(loop, &work->ended, side_work_ended);

    assert(error == 0); /* uv_async_init() needs no new descriptor */
    work->ended.data = work;
    work->run = run;
    work->done = done;
    work->has_thread = false;
    work->lender = NULL;
}

void side_work_start(struct side_work *work, uv_loop_t *loop, void (*run)(struct side_work *work),
                     void (*done)(struct side_work *work))
{
    side_work_init(work, loop, run, done);
    work->has_thread = thread_start(&work->thread, "side_work", side_work_run, work) == 0;
    if (!work->has_thread)
        (void)side_work_run(work);
}

/* ---- a thread that stays ---- */

static void *side_thread_serve(void *argument)
{
    struct side_thread *thread = argument;

    pthread_mutex_lock(&thread->lock);
    while (!thread->must_stop) {
        struct side_work *work = thread->next;

        if (work == NULL) {
            pthread_cond_wait(&thread->changed, &thread->lock);
            continue;
        }
        thread->next = NULL;
        pthread_mutex_unlock(&thread->lock);
        work->run(work);
        pthread_mutex_lock(&thread->lock);
        (void)uv_async_send(&work->ended);
    }
    pthread_mutex_unlock(&thread->lock);
    return NULL;
}

void side_thread_run(struct side_thread *thread, struct side_work *work, uv_loop_t *loop,
                     void (*run)(struct side_work *work), void (*done)(struct side_work *work))
{
    side_work_init(work, loop, run, done);
    if (!thread->has_started) {
        *thread = (struct side_thread){.lock = PTHREAD_MUTEX_INITIALIZER,
                                       .changed = PTHREAD_COND_INITIALIZER};
        thread->has_started = thread_start(&thread->thread, "side_work", side_thread_serve,
                                           thread) == 0;
    }
    if (!thread->has_started) {
        (void)side_work_run(work);
        return;
    }
    work->lender = thread;
    pthread_mutex_lock(&thread->lock);
    assert(thread->next == NULL);
    thread->next = work;
    pthread_mutex_unlock(&thread->lock);
    pthread_cond_signal(&thread->changed);
}

void side_thread_stop(struct side_thread *thread)
{
    if (!thread->has_started)
        return;
    pthread_mutex_lock(&thread->lock);
    thread->must_stop = true;
    pthread_mutex_unlock(&thread->lock);
    pthread_cond_signal(&thread->changed);
    (void)pthread_join(thread->thread, NULL);
    pthread_cond_destroy(&thread->changed);
    pthread_mutex_destroy(&thread->lock);
    thread->has_started = false;
}
