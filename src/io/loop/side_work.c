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
    uv_close((uv_handle_t *)ended, side_work_closed);
}

void side_work_start(struct side_work *work, uv_loop_t *loop, void (*run)(struct side_work *work),
                     void (*done)(struct side_work *work))
{
    int error = uv_async_init(loop, &work->ended, side_work_ended);

    assert(error == 0); /* uv_async_init() needs no new descriptor */
    work->ended.data = work;
    work->run = run;
    work->done = done;
    work->has_thread = thread_start(&work->thread, "side_work", side_work_run, work) == 0;
    if (!work->has_thread)
        (void)side_work_run(work);
}
