/* SPDX-License-Identifier: MIT */
/* machine_threads.c -- see machine_threads.h. */
#include "machine_threads.h"

#include <assert.h>
#include <stdlib.h>

#include <decree/error.h>

#include "thread_util.h"

struct machine_threads {
    pthread_mutex_t lock;
    pthread_cond_t has_work, has_done;
    struct list_link lanes; /* the engines (one lane each) whose jobs are waiting */
    bool stops;
    uint32_t count, count_max;
    uint32_t jobs; /* the jobs that wait or run */
    pthread_t all[] __attribute__((counted_by(count_max)));
};

/* The main function of each thread. It calls wake() under the lock. A closing engine takes the
 * same lock when it checks for the last time whether its job is done, so wake() is never called
 * after the close. */
static void *machine_thread_run(void *argument)
{
    struct machine_threads *threads = argument;

    pthread_mutex_lock(&threads->lock);
    while (!threads->stops) {
        struct machine_lane *lane = (struct machine_lane *)threads->lanes.next;

        if (list_alone(&threads->lanes)) {
            pthread_cond_wait(&threads->has_work, &threads->lock);
            continue;
        }
        list_remove(&lane->link);
        pthread_mutex_unlock(&threads->lock);
        lane->job->run(lane->job);
        pthread_mutex_lock(&threads->lock);
        threads->jobs--;
        atomic_store_explicit(&lane->is_done, true, memory_order_release);
        lane->wake(lane->context);
        pthread_cond_broadcast(&threads->has_done);
    }
    pthread_mutex_unlock(&threads->lock);
    return NULL;
}

/* Starts one more thread. Returns false if it cannot. */
static bool threads_add(struct machine_threads *threads)
{
    if (threads->count == threads->count_max ||
        thread_start(&threads->all[threads->count], "decree-machine", machine_thread_run,
                     threads) != 0)
        return false;
    threads->count++;
    return true;
}

static void lane_start(void *context, struct runner_job *job)
{
    struct machine_lane *lane = context;

    pthread_mutex_lock(&lane->threads->lock);
    assert(atomic_load(&lane->is_done));
    atomic_store(&lane->is_done, false);
    lane->job = job;
    list_append(&lane->threads->lanes, &lane->link);
    if (++lane->threads->jobs > lane->threads->count)
        (void)threads_add(lane->threads);
    pthread_mutex_unlock(&lane->threads->lock);
    pthread_cond_signal(&lane->threads->has_work);
}

static bool lane_is_done(void *context)
{
    return atomic_load_explicit(&((struct machine_lane *)context)->is_done, memory_order_acquire);
}

static void lane_wait(void *context)
{
    struct machine_lane *lane = context;

    pthread_mutex_lock(&lane->threads->lock);
    if (!list_alone(&lane->link)) {
        list_remove(&lane->link);
        lane->threads->jobs--;
        atomic_store(&lane->is_done, true);
    }
    while (!atomic_load(&lane->is_done))
        pthread_cond_wait(&lane->threads->has_done, &lane->threads->lock);
    pthread_mutex_unlock(&lane->threads->lock);
}

struct machine_runner machine_lane_init(struct machine_lane *lane, struct machine_threads *threads,
                                        void (*wake)(void *context), void *context)
{
    *lane = (struct machine_lane){.threads = threads, .wake = wake, .context = context};
    list_init(&lane->link);
    atomic_init(&lane->is_done, true);
    return (struct machine_runner){lane, lane_start, lane_is_done, lane_wait};
}

int machine_threads_open(struct machine_threads **ret_threads, uint32_t count_max)
{
    struct machine_threads *threads = calloc(1, sizeof(*threads) + count_max * sizeof(pthread_t));

    if (threads == NULL)
        return DECREE_NOMEM;
    pthread_mutex_init(&threads->lock, NULL);
    pthread_cond_init(&threads->has_work, NULL);
    pthread_cond_init(&threads->has_done, NULL);
    list_init(&threads->lanes);
    threads->count_max = count_max;
    if (!threads_add(threads)) {
        machine_threads_close(threads);
        return DECREE_IO;
    }
    *ret_threads = threads;
    return 0;
}

void machine_threads_close(struct machine_threads *threads)
{
    if (threads == NULL)
        return;
    pthread_mutex_lock(&threads->lock);
    assert(list_alone(&threads->lanes));
    threads->stops = true;
    pthread_cond_broadcast(&threads->has_work);
    pthread_mutex_unlock(&threads->lock);
    for (uint32_t i = 0; i < threads->count; i++)
        pthread_join(threads->all[i], NULL);
    pthread_cond_destroy(&threads->has_work);
    pthread_cond_destroy(&threads->has_done);
    pthread_mutex_destroy(&threads->lock);
    free(threads);
}
