/* SPDX-License-Identifier: MIT */
/* thread_pool.c -- see thread_pool.h. */
#include "thread_pool.h"

#include <signal.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "thread_util.h"
#include "time_units.h"

/* During a long series of turns, the lead thread flushes the network and the journal at this
 * interval. */
#define FLUSH_NS (MS_NS / 2)
/* After this time, the lead thread interrupts a series of turns to poll for I/O. */
#define ROW_NS (4 * MS_NS)
/* The watcher thread checks at this interval whether the lead thread is stuck in a turn. */
#define WATCH_NS (5 * MS_NS)
/* The watcher thread takes over from the lead thread when a turn has lasted this long. */
#define TAKE_OVER_NS (10 * MS_NS)
/* If the lead thread has run no turn during this many checks in a row, the watcher thread sleeps
 * until the lead's next turn. */
#define QUIET_WATCHES 20u
#define HELPERS_MAX 8u
/* The disk counts as slow if one run of a task that writes a group's files takes this long. */
#define SLOW_DISK_NS (20 * MS_NS)
/* A timer that is more than FAR_STEPS * grid_ns away is rounded up to a multiple of grid_ns. */
#define FAR_STEPS 4u

/* A turn of a group counts as long from this duration on. The group counts as slow if about one in
 * eight of its turns is long, or if one turn takes VERY_LONG_TURN_NS. A single long turn is not
 * enough, because the system may stop any thread for some milliseconds. */
#define LONG_TURN_NS (2 * MS_NS)
#define VERY_LONG_TURN_NS (100 * MS_NS)
#define LONG_TURN_POINTS 8u
#define SLOW_POINTS 20u
#define POINTS_MAX 128u

static _Thread_local char thread_mark; /* Its address identifies the thread. */

static void pool_add_turner(struct thread_pool *pool);

/* ---- the lock ---- */

void pool_lock(struct thread_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
}

static void pool_call_writers(struct thread_pool *pool, uint32_t count)
{
    for (uint32_t i = 0; i < count && i < POOL_WRITERS_MAX; i++)
        pthread_cond_signal(&pool->for_writers);
}

/* Other threads are woken only after the lock is free. Otherwise they would run just to wait for it. */
void pool_unlock(struct thread_pool *pool)
{
    bool interrupts = pool->owes_interrupt, is_lead = pool->lead == &thread_mark;
    uint32_t writers = pool->owed_writers;

    pool->owes_interrupt = false;
    pool->owed_writers = 0;
    pthread_mutex_unlock(&pool->lock);
    pool_call_writers(pool, writers);
    if (interrupts)
        pool->centre.interrupt(pool->centre.context, is_lead);
}

static bool pool_sleep(struct thread_pool *pool, pthread_cond_t *condition, uint64_t until_ns)
{
    if (pool->owes_interrupt)
        pool->centre.interrupt(pool->centre.context, false);
    pool->owes_interrupt = false;
    pool_call_writers(pool, pool->owed_writers);
    pool->owed_writers = 0;
    return thread_wait(condition, &pool->lock, until_ns);
}

bool pool_wait(struct thread_pool *pool, uint64_t until_ns)
{
    return pool_sleep(pool, &pool->changed, until_ns);
}

/* ---- tasks ---- */

void pool_wake_centre(struct thread_pool *pool)
{
    pool->is_centre_due = true;
    pool->owes_interrupt = pool->owes_interrupt || pool->is_polling;
    pool->is_polling = false;
}

static void pool_queue_turn(struct thread_pool *pool, struct pool_task *task)
{
    task->row = pool->row;
    list_append(&pool->turns.ready, &task->link);
    pool_wake_centre(pool);
}

static void pool_call_helper(struct thread_pool *pool)
{
    if (pool->idle > 0)
        pthread_cond_signal(&pool->for_helpers);
    else if (pool->helping < HELPERS_MAX)
        pool_add_turner(pool);
    /* If no helper exists and none can start, the lead thread runs the slow turns too. */
    while (pool->idle == 0 && pool->helping == 0 && !list_alone(&pool->slow)) {
        struct list_link *link = pool->slow.next;

        list_remove(link);
        pool_queue_turn(pool, list_owner(link, struct pool_task, link));
    }
}

void pool_wake(struct thread_pool *pool, struct pool_task *task)
{
    if (task->is_running || !list_alone(&task->link)) {
        task->is_woken = task->is_running;
    } else if (task->queue == &pool->disks) {
        list_append(&pool->disks.ready, &task->link);
        pool->owed_writers++;
    } else if (task->slowness >= SLOW_POINTS) {
        list_append(&pool->slow, &task->link);
        pool_call_helper(pool);
    } else {
        pool_queue_turn(pool, task);
    }
}

bool pool_add(struct pool_queue *queue, struct pool_task *task,
              uint64_t (*run)(struct pool_task *task, uint64_t now_ns))
{
    if (!timer_heap_reserve(&queue->timers, queue->tasks + 1))
        return false;
    queue->tasks++;
    *task = (struct pool_task){.run = run, .queue = queue, .is_running = true};
    list_init(&task->link);
    return true;
}

void pool_let_run(struct thread_pool *pool, struct pool_task *task)
{
    task->is_running = task->is_woken = false;
    pool_wake(pool, task);
}

void pool_end(struct thread_pool *pool, struct pool_task *task, bool is_held)
{
    task->is_watched = true;
    while (task->is_running && !is_held)
        (void)pool_wait(pool, UINT64_MAX);
    list_remove(&task->link);
    timer_stop(&task->queue->timers, &task->timer);
    task->queue->tasks--;
}

static struct pool_task *pool_take_task(struct list_link *list)
{
    struct pool_task *task = list_owner(list->next, struct pool_task, link);

    list_remove(&task->link);
    task->is_running = true;
    return task;
}

/* Ends a run of the task, and schedules the next one for due_ns. If the task's timer is already
 * set for an earlier time, it is left alone. One needless run costs less than moving the timer
 * after every run. */
static void pool_finish(struct thread_pool *pool, struct pool_task *task, uint64_t due_ns,
                        uint64_t now_ns)
{
    struct timer_heap *timers = &task->queue->timers;

    task->is_running = false;
    if (task->is_watched)
        pthread_cond_broadcast(&pool->changed);
    if (task->is_woken || due_ns <= now_ns) {
        task->is_woken = false;
        pool_wake(pool, task);
        return;
    }
    if (due_ns == UINT64_MAX) {
        timer_stop(timers, &task->timer);
        return;
    }
    if (due_ns - now_ns > FAR_STEPS * pool->grid_ns)
        due_ns += pool->grid_ns - due_ns % pool->grid_ns;
    if (task->timer.place != 0 && task->timer.at_ns <= due_ns)
        return;
    timer_set(timers, &task->timer, due_ns);
    if (timer_first(timers) != &task->timer)
        return;
    if (task->queue == &pool->disks)
        pthread_cond_signal(&pool->for_writers);
    else if (pool->lead != &thread_mark)
        pool_wake_centre(pool);
}

/* Wakes the tasks that are due, and returns the time of the next one. */
static uint64_t pool_fire(struct thread_pool *pool, struct pool_queue *queue, uint64_t now_ns)
{
    struct timer_node *first;

    while ((first = timer_first(&queue->timers)) != NULL && first->at_ns <= now_ns) {
        timer_stop(&queue->timers, first);
        pool_wake(pool, (struct pool_task *)(void *)first);
    }
    return first == NULL ? UINT64_MAX : first->at_ns;
}

/* Runs the task's turn, and returns the time at which it has ended. */
static uint64_t pool_run_turn(struct thread_pool *pool, struct pool_task *task)
{
    uint64_t began_ns, due_ns, now_ns;

    pool_unlock(pool);
    began_ns = uv_hrtime();
    due_ns = task->run(task, began_ns);
    now_ns = uv_hrtime();
    pool_lock(pool);
    if (now_ns - began_ns >= LONG_TURN_NS)
        task->slowness += now_ns - began_ns >= VERY_LONG_TURN_NS ? POINTS_MAX / 2
                                                                 : LONG_TURN_POINTS;
    else if (task->slowness > 0)
        task->slowness--;
    task->slowness = task->slowness < POINTS_MAX ? task->slowness : POINTS_MAX;
    pool_finish(pool, task, due_ns, now_ns);
    return now_ns;
}

/* ---- the lead ---- */

static uint64_t pool_flush(struct thread_pool *pool, uint64_t now_ns)
{
    uint64_t due_ns;

    pool->is_centre_due = false;
    pool_unlock(pool);
    due_ns = pool->centre.flush(pool->centre.context, now_ns);
    pool_lock(pool);
    return due_ns;
}

/* Returns true if the first ready turn was ready when the present series of turns began. */
static bool pool_row_goes_on(const struct thread_pool *pool)
{
    const struct list_link *ready = &pool->turns.ready;

    return !list_alone(ready) && list_owner(ready->next, struct pool_task, link)->row < pool->row;
}

/* Runs the turns that are ready now. Turns that become ready meanwhile run after the next poll.
 * Returns false if another thread has become the lead thread. */
static bool pool_run_ready(struct thread_pool *pool)
{
    uint64_t now_ns = uv_hrtime(), flushed_ns = now_ns, until_ns = now_ns + ROW_NS;

    (void)pool_fire(pool, &pool->turns, now_ns);
    pool->row++;
    while (pool_row_goes_on(pool) && now_ns < until_ns) {
        pool->lead_turn_ns = now_ns;
        pool->lead_turns++;
        if (pool->watcher_sleeps)
            pthread_cond_signal(&pool->for_watcher);
        pool->watcher_sleeps = false;
        now_ns = pool_run_turn(pool, pool_take_task(&pool->turns.ready));
        if (pool->lead != &thread_mark)
            return false;
        pool->lead_turn_ns = 0;
        if (now_ns - flushed_ns >= FLUSH_NS && pool_row_goes_on(pool)) {
            (void)pool_flush(pool, now_ns);
            flushed_ns = now_ns = uv_hrtime();
        }
    }
    return true;
}

static void pool_lead(struct thread_pool *pool)
{
    pool->lead = &thread_mark;
    pool->lead_turn_ns = 0;
    while (pool_run_ready(pool)) {
        uint64_t until_ns = pool_flush(pool, uv_hrtime());
        const struct timer_node *first = timer_first(&pool->turns.timers);

        if (pool->is_stopping) {
            pool_unlock(pool);
            pool->centre.close(pool->centre.context);
            pool_lock(pool);
            return;
        }
        if (first != NULL)
            until_ns = min_u64(until_ns, first->at_ns);
        pool->is_polling = !pool->is_centre_due && list_alone(&pool->turns.ready);
        until_ns = pool->is_polling ? until_ns : 0;
        pool_unlock(pool);
        pool->centre.poll(pool->centre.context, until_ns);
        pool_lock(pool);
        pool->is_polling = false;
    }
}

/* Watches the lead thread until it is stuck in a turn, or the pool stops. In the first case this
 * clears pool->lead before it returns, so that another thread can become the lead. */
static void pool_watch(struct thread_pool *pool)
{
    uint64_t seen = pool->lead_turns;
    unsigned quiet = 0;

    pool->has_watcher = true;
    while (!pool->is_stopping) {
        uint64_t now_ns = uv_hrtime();

        if (pool->lead_turn_ns != 0 && now_ns >= pool->lead_turn_ns + TAKE_OVER_NS) {
            pool->lead = NULL;
            break;
        }
        quiet = seen == pool->lead_turns && pool->lead_turn_ns == 0 ? quiet + 1 : 0;
        seen = pool->lead_turns;
        pool->watcher_sleeps = quiet >= QUIET_WATCHES;
        (void)pool_sleep(pool, &pool->for_watcher,
                         pool->watcher_sleeps ? UINT64_MAX : thread_now_ns() + WATCH_NS);
    }
    pool->has_watcher = pool->watcher_sleeps = false;
    if (pool->idle > 0)
        pthread_cond_signal(&pool->for_helpers);
    else
        pool_add_turner(pool);
}

/* ---- threads ---- */

static void block_signals(void)
{
    sigset_t all;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
}

/* This is the main function of a thread that runs groups' turns or watches over them, in one of the
 * roles of thread_pool.h: lead, watcher or helper. It counts as idle until it has a role. */
static void pool_run_turner(void *argument)
{
    struct thread_pool *pool = argument;

    block_signals();
    pool_lock(pool);
    while (!pool->is_stopping || pool->lead == NULL) {
        bool helps = !list_alone(&pool->slow) && pool->helping < HELPERS_MAX;

        if (pool->lead != NULL && pool->has_watcher && !helps) {
            (void)pool_sleep(pool, &pool->for_helpers, UINT64_MAX);
            continue;
        }
        pool->idle--;
        if (pool->lead == NULL) {
            pool_lead(pool);
        } else if (!pool->has_watcher) {
            if (helps)
                pool_call_helper(pool);
            pool_watch(pool);
        } else {
            struct pool_task *task = pool_take_task(&pool->slow);

            pool->helping++;
            if (!list_alone(&pool->slow))
                pool_call_helper(pool);
            (void)pool_run_turn(pool, task);
            pool->helping--;
        }
        pool->idle++;
    }
    pool_unlock(pool);
}

static void pool_add_turner(struct thread_pool *pool)
{
    if (pool->is_stopping || pool->turner_count == POOL_TURNERS_MAX ||
        uv_thread_create(&pool->turners[pool->turner_count], pool_run_turner, pool) != 0)
        return;
    pool->turner_count++;
    pool->idle++;
}

static void pool_run_writer(void *argument);

static bool pool_add_writer(struct thread_pool *pool)
{
    if (pool->is_stopping || pool->writer_count == POOL_WRITERS_MAX ||
        uv_thread_create(&pool->writers[pool->writer_count], pool_run_writer, pool) != 0)
        return false;
    pool->writer_count++;
    return true;
}

static void pool_run_writer(void *argument)
{
    struct thread_pool *pool = argument;

    block_signals();
    pool_lock(pool);
    while (!pool->is_stopping) {
        uint64_t now_ns = uv_hrtime(), next_ns = pool_fire(pool, &pool->disks, now_ns);
        struct pool_task *task;

        if (list_alone(&pool->disks.ready)) {
            (void)pool_sleep(pool, &pool->for_writers,
                             next_ns == UINT64_MAX ? next_ns
                                                   : thread_now_ns() + (next_ns - now_ns));
            continue;
        }
        task = pool_take_task(&pool->disks.ready);
        next_ns = task->run(task, now_ns);
        if (!list_alone(&pool->disks.ready) && uv_hrtime() - now_ns >= SLOW_DISK_NS)
            (void)pool_add_writer(pool);
        pool_finish(pool, task, next_ns, uv_hrtime());
    }
    pool_unlock(pool);
}

struct shared_work {
    void (*work)(void *context);
    void *context;
};

static void pool_run_shared(void *argument)
{
    const struct shared_work *shared = argument;

    block_signals();
    shared->work(shared->context);
}

void pool_run_together(void (*work)(void *context), void *context)
{
    struct shared_work shared = {work, context};
    uv_thread_t threads[POOL_WRITERS_MAX];
    unsigned count = 0;

    while (count < POOL_WRITERS_MAX &&
           uv_thread_create(&threads[count], pool_run_shared, &shared) == 0)
        count++;
    work(context);
    while (count > 0)
        uv_thread_join(&threads[--count]);
}

void pool_init(struct thread_pool *pool, const struct pool_centre *centre, uint64_t grid_ns)
{
    pthread_mutex_init(&pool->lock, NULL);
    thread_condition_init(&pool->changed);
    thread_condition_init(&pool->for_watcher);
    thread_condition_init(&pool->for_helpers);
    thread_condition_init(&pool->for_writers);
    pool->centre = *centre;
    pool->grid_ns = grid_ns;
    list_init(&pool->turns.ready);
    list_init(&pool->disks.ready);
    list_init(&pool->slow);
}

/* Starts the writer threads, and two threads that run the groups' turns. If only one of those
 * two starts, everything still works, but a slow turn then delays the other groups. */
int pool_start(struct thread_pool *pool)
{
    bool has_started;

    pool_lock(pool);
    while (pool->writer_count < POOL_WRITERS_FIRST && pool_add_writer(pool))
        continue;
    for (unsigned i = 0; i < 2 && pool->writer_count == POOL_WRITERS_FIRST; i++)
        pool_add_turner(pool);
    has_started = pool->turner_count > 0;
    pool_unlock(pool);
    return has_started ? 0 : DECREE_IO;
}

void pool_stop(struct thread_pool *pool)
{
    pool_lock(pool);
    pool->is_stopping = true;
    pool_wake_centre(pool);
    pthread_cond_broadcast(&pool->for_watcher);
    pthread_cond_broadcast(&pool->for_helpers);
    pthread_cond_broadcast(&pool->for_writers);
    pool_unlock(pool);
    for (uint32_t i = 0; i < pool->turner_count; i++)
        uv_thread_join(&pool->turners[i]);
    for (uint32_t i = 0; i < pool->writer_count; i++)
        uv_thread_join(&pool->writers[i]);
}

void pool_release(struct thread_pool *pool)
{
    timer_heap_release(&pool->turns.timers);
    timer_heap_release(&pool->disks.timers);
    pthread_cond_destroy(&pool->changed);
    pthread_cond_destroy(&pool->for_watcher);
    pthread_cond_destroy(&pool->for_helpers);
    pthread_cond_destroy(&pool->for_writers);
    pthread_mutex_destroy(&pool->lock);
}
