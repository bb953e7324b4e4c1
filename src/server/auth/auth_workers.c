/* SPDX-License-Identifier: MIT */
/* auth_workers.c -- runs the threads that hash passwords or sign tokens; see auth_workers.h. The
 * loop owns the queue, and gives each thread one job at a time. */
#include "auth_workers.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "thread_util.h"

/* With more jobs than this in the queue, the newest job of a client host runs before its older ones
 * (auth_workers.h). */
#define LONG_QUEUE_JOBS 32u
#define AUTH_STACK_BYTES ((size_t)512 << 10)

struct auth_thread {
    pthread_t id;
    /* The thread's job, or NULL if it is free. Only the loop uses this field. */
    struct auth_job *job;
    uv_async_t *finished;
    pthread_cond_t changed;
    pthread_mutex_t mutex;   /* guards the next three fields */
    void (*run)(void *data); /* While this is not NULL, `data` belongs to the thread. */
    bool stops;
    bool is_abandoned; /* Nobody waits for the thread, so it frees this struct itself. */
    _Alignas(16) uint8_t data[AUTH_JOB_DATA_BYTES];
};

/* ---- a thread ---- */

static void auth_thread_free(struct auth_thread *thread)
{
    pthread_cond_destroy(&thread->changed);
    pthread_mutex_destroy(&thread->mutex);
    explicit_bzero(thread->data, sizeof(thread->data));
    free(thread);
}

static void *auth_thread_main(void *argument)
{
    struct auth_thread *thread = argument;
    bool is_abandoned;

    pthread_mutex_lock(&thread->mutex);
    while (!thread->stops) {
        void (*run)(void *data) = thread->run;

        if (run == NULL) {
            pthread_cond_wait(&thread->changed, &thread->mutex);
            continue;
        }
        pthread_mutex_unlock(&thread->mutex);
        run(thread->data);
        pthread_mutex_lock(&thread->mutex);
        thread->run = NULL;
        if (!thread->stops)
            uv_async_send(thread->finished);
    }
    is_abandoned = thread->is_abandoned;
    pthread_mutex_unlock(&thread->mutex);
    if (is_abandoned)
        auth_thread_free(thread);
    return NULL;
}

/* Starts a thread that blocks all signals. Returns NULL if that fails. */
static struct auth_thread *auth_thread_new(struct auth_workers *workers)
{
    const char *name = workers->is_helper ? "decree-helper" : "decree-auth";
    struct auth_thread *thread = calloc(1, sizeof(*thread));

    if (thread == NULL)
        return NULL;
    thread->finished = &workers->finished;
    pthread_cond_init(&thread->changed, NULL);
    pthread_mutex_init(&thread->mutex, NULL);
    if (thread_start_with_stack(&thread->id, name, AUTH_STACK_BYTES, auth_thread_main, thread) == 0)
        return thread;
    auth_thread_free(thread);
    return NULL;
}

static void auth_thread_give(struct auth_thread *thread, struct auth_job *job)
{
    assert(thread->job == NULL);
    thread->job = job;
    memcpy(thread->data, job->data, job->size);
    pthread_mutex_lock(&thread->mutex);
    thread->run = job->run;
    pthread_mutex_unlock(&thread->mutex);
    pthread_cond_signal(&thread->changed);
}

static void auth_thread_collect(struct auth_thread *thread)
{
    struct auth_job *job = thread->job;
    bool is_busy;

    pthread_mutex_lock(&thread->mutex);
    is_busy = thread->run != NULL;
    pthread_mutex_unlock(&thread->mutex);
    if (job == NULL || is_busy)
        return;
    thread->job = NULL;
    memcpy(job->data, thread->data, job->size);
    explicit_bzero(thread->data, job->size);
    job->done(job, AUTH_JOB_DONE);
}

static void auth_thread_close(struct auth_thread *thread)
{
    struct auth_job *job = thread->job;
    bool abandons = job != NULL && job->may_be_abandoned;
    pthread_t id = thread->id;

    pthread_mutex_lock(&thread->mutex);
    thread->stops = true;
    thread->is_abandoned = abandons;
    pthread_cond_signal(&thread->changed);
    pthread_mutex_unlock(&thread->mutex);
    if (abandons) {
        pthread_detach(id);
    } else {
        pthread_join(id, NULL);
        auth_thread_collect(thread);
        job = thread->job;
        auth_thread_free(thread);
    }
    if (job != NULL)
        job->done(job, AUTH_JOB_STOPPED);
}

/* ---- the queue ---- */

static struct auth_job *auth_job_at(struct list_link *link)
{
    return list_owner(link, struct auth_job, link);
}

static struct auth_job *auth_workers_take(struct auth_workers *workers, struct list_link *link)
{
    assert(workers->queued > 0);
    workers->queued--;
    list_remove(link);
    return auth_job_at(link);
}

/* Swaps the first job of the queue with the newest job of the same client host. */
static void auth_workers_prefer_newest(struct auth_workers *workers)
{
    struct auth_job *first = auth_job_at(workers->queue.next);
    struct auth_job *last = auth_job_at(workers->queue.previous);
    uint64_t round = first->round;

    while (last->lane != first->lane)
        last = auth_job_at(last->link.previous);
    if (last == first)
        return;
    first->round = last->round;
    last->round = round;
    list_remove(&first->link);
    list_append(&last->link, &first->link);
    list_remove(&last->link);
    list_append(workers->queue.next, &last->link);
}

static void auth_workers_feed(struct auth_workers *workers, struct auth_thread **place)
{
    while (workers->queued > 0 && (*place == NULL || (*place)->job == NULL)) {
        struct auth_job *job;

        if (*place == NULL)
            *place = auth_thread_new(workers);
        if (*place == NULL && workers->threads[0] != NULL)
            return; /* the job waits for the first thread */
        if (workers->queued > LONG_QUEUE_JOBS)
            auth_workers_prefer_newest(workers);
        job = auth_workers_take(workers, workers->queue.next);
        workers->round = job->round;
        if (*place == NULL)
            job->done(job, AUTH_JOB_NO_ROOM);
        else if (!job->is_wanted(job))
            job->done(job, AUTH_JOB_SKIPPED);
        else
            auth_thread_give(*place, job);
    }
}

static void auth_workers_on_finished(uv_async_t *handle)
{
    struct auth_workers *workers = list_owner(handle, struct auth_workers, finished);

    for (uint32_t i = 0; i < workers->thread_count; i++) {
        if (workers->threads[i] != NULL)
            auth_thread_collect(workers->threads[i]);
        auth_workers_feed(workers, &workers->threads[i]);
    }
}

static void auth_workers_insert(struct auth_workers *workers, struct auth_job *job)
{
    struct list_link *head = &workers->queue, *at = head->previous;

    while (at != head && auth_job_at(at)->lane != job->lane)
        at = at->previous;
    job->round = (at != head ? auth_job_at(at)->round : workers->round) + 1;
    at = at->next;
    while (at != head && auth_job_at(at)->round <= job->round)
        at = at->next;
    list_init(&job->link);
    list_append(at, &job->link);
    workers->queued++;
}

void auth_workers_add(struct auth_workers *workers, struct auth_job *job)
{
    assert(job->size <= AUTH_JOB_DATA_BYTES);
    assert(workers->thread_count > 0);
    auth_workers_insert(workers, job);
    for (uint32_t i = 0; i < workers->thread_count; i++)
        auth_workers_feed(workers, &workers->threads[i]);
    if (workers->queued > AUTH_JOBS_MAX) {
        struct auth_job *last = auth_workers_take(workers, workers->queue.previous);

        last->done(last, AUTH_JOB_NO_ROOM);
    }
}

static void auth_workers_init(struct auth_workers *workers, uv_loop_t *loop,
                              struct loop_part *owner, uint32_t thread_count)
{
    int error;

    assert(thread_count > 0 && thread_count <= AUTH_WORKERS_MAX);
    *workers = (struct auth_workers){.thread_count = thread_count};
    list_init(&workers->queue);
    error = uv_async_init(loop, &workers->finished, auth_workers_on_finished);
    assert(error == 0); /* uv_async_init() needs no new descriptor, so it cannot fail. */
    workers->finished.data = owner;
    loop_part_hold(owner);
}

void auth_workers_start(struct auth_workers *workers, uv_loop_t *loop, struct loop_part *owner,
                        uint32_t thread_count)
{
    auth_workers_init(workers, loop, owner, thread_count);
    workers->threads[0] = auth_thread_new(workers);
}

void auth_workers_start_helper(struct auth_workers *workers, uv_loop_t *loop,
                               struct loop_part *owner)
{
    auth_workers_init(workers, loop, owner, 1);
    workers->is_helper = true;
}

void auth_workers_close(struct auth_workers *workers)
{
    for (uint32_t i = 0; i < workers->thread_count; i++)
        if (workers->threads[i] != NULL)
            auth_thread_close(workers->threads[i]);
    workers->thread_count = 0;
    while (workers->queued > 0) {
        struct auth_job *job = auth_workers_take(workers, workers->queue.next);

        job->done(job, AUTH_JOB_STOPPED);
    }
    uv_close((uv_handle_t *)&workers->finished, loop_part_handle_closed);
}
