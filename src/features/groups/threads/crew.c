/* SPDX-License-Identifier: MIT */
/* crew.c -- see crew.h. */
#include "crew.h"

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

static void crew_add_turner(struct crew *crew);

/* ---- the lock ---- */

void crew_lock(struct crew *crew)
{
    pthread_mutex_lock(&crew->lock);
}

void crew_unlock(struct crew *crew)
{
    bool interrupts = crew->owes_interrupt, is_lead = crew->lead == &thread_mark;

    crew->owes_interrupt = false;
    pthread_mutex_unlock(&crew->lock);
    if (interrupts)
        crew->centre.interrupt(crew->centre.context, is_lead);
}

static bool crew_sleep(struct crew *crew, pthread_cond_t *condition, uint64_t until_ns)
{
    if (crew->owes_interrupt)
        crew->centre.interrupt(crew->centre.context, false);
    crew->owes_interrupt = false;
    return thread_wait(condition, &crew->lock, until_ns);
}

bool crew_wait(struct crew *crew, uint64_t until_ns)
{
    return crew_sleep(crew, &crew->changed, until_ns);
}

/* ---- tasks ---- */

void crew_wake_centre(struct crew *crew)
{
    crew->is_centre_due = true;
    crew->owes_interrupt = crew->owes_interrupt || crew->is_polling;
    crew->is_polling = false;
}

static void crew_call_helper(struct crew *crew)
{
    if (crew->idle > 0)
        pthread_cond_signal(&crew->for_helpers);
    else if (crew->helping < HELPERS_MAX)
        crew_add_turner(crew);
    /* If no helper exists and none can start, the lead thread runs the slow turns too. */
    while (crew->idle == 0 && crew->helping == 0 && !list_alone(&crew->slow)) {
        struct list_link *link = crew->slow.next;

        list_remove(link);
        list_append(&crew->turns.ready, link);
        crew_wake_centre(crew);
    }
}

void crew_wake(struct crew *crew, struct crew_task *task)
{
    if (task->is_running || !list_alone(&task->link)) {
        task->is_woken = task->is_running;
    } else if (task->queue == &crew->disks) {
        list_append(&crew->disks.ready, &task->link);
        pthread_cond_signal(&crew->for_writers);
    } else if (task->slowness >= SLOW_POINTS) {
        list_append(&crew->slow, &task->link);
        crew_call_helper(crew);
    } else {
        list_append(&crew->turns.ready, &task->link);
        crew_wake_centre(crew);
    }
}

bool crew_add(struct crew_queue *queue, struct crew_task *task,
              uint64_t (*run)(struct crew_task *task, uint64_t now_ns))
{
    if (!timer_heap_reserve(&queue->timers, queue->tasks + 1))
        return false;
    queue->tasks++;
    *task = (struct crew_task){.run = run, .queue = queue, .is_running = true};
    list_init(&task->link);
    return true;
}

void crew_let_run(struct crew *crew, struct crew_task *task)
{
    task->is_running = task->is_woken = false;
    crew_wake(crew, task);
}

void crew_end(struct crew *crew, struct crew_task *task, bool is_held)
{
    task->is_watched = true;
    while (task->is_running && !is_held)
        (void)crew_wait(crew, UINT64_MAX);
    list_remove(&task->link);
    timer_stop(&task->queue->timers, &task->timer);
    task->queue->tasks--;
}

static struct crew_task *crew_take(struct list_link *list)
{
    struct crew_task *task = list_owner(list->next, struct crew_task, link);

    list_remove(&task->link);
    task->is_running = true;
    return task;
}

/* Ends a run of the task, and schedules the next one for due_ns. If the task's timer is already
 * set for an earlier time, it is left alone. One needless run costs less than moving the timer
 * after every run. */
static void crew_finish(struct crew *crew, struct crew_task *task, uint64_t due_ns, uint64_t now_ns)
{
    struct timer_heap *timers = &task->queue->timers;

    task->is_running = false;
    if (task->is_watched)
        pthread_cond_broadcast(&crew->changed);
    if (task->is_woken || due_ns <= now_ns) {
        task->is_woken = false;
        crew_wake(crew, task);
        return;
    }
    if (due_ns == UINT64_MAX) {
        timer_stop(timers, &task->timer);
        return;
    }
    if (due_ns - now_ns > FAR_STEPS * crew->grid_ns)
        due_ns += crew->grid_ns - due_ns % crew->grid_ns;
    if (task->timer.place != 0 && task->timer.at_ns <= due_ns)
        return;
    timer_set(timers, &task->timer, due_ns);
    if (timer_first(timers) != &task->timer)
        return;
    if (task->queue == &crew->disks)
        pthread_cond_signal(&crew->for_writers);
    else if (crew->lead != &thread_mark)
        crew_wake_centre(crew);
}

/* Wakes the tasks that are due, and returns the time of the next one. */
static uint64_t crew_fire(struct crew *crew, struct crew_queue *queue, uint64_t now_ns)
{
    struct timer_node *first;

    while ((first = timer_first(&queue->timers)) != NULL && first->at_ns <= now_ns) {
        timer_stop(&queue->timers, first);
        crew_wake(crew, (struct crew_task *)(void *)first);
    }
    return first == NULL ? UINT64_MAX : first->at_ns;
}

/* Runs the task's turn, and returns the time at which it has ended. */
static uint64_t crew_run_turn(struct crew *crew, struct crew_task *task)
{
    uint64_t began_ns, due_ns, now_ns;

    crew_unlock(crew);
    began_ns = uv_hrtime();
    due_ns = task->run(task, began_ns);
    now_ns = uv_hrtime();
    crew_lock(crew);
    if (now_ns - began_ns >= LONG_TURN_NS)
        task->slowness += now_ns - began_ns >= VERY_LONG_TURN_NS ? POINTS_MAX / 2
                                                                 : LONG_TURN_POINTS;
    else if (task->slowness > 0)
        task->slowness--;
    task->slowness = task->slowness < POINTS_MAX ? task->slowness : POINTS_MAX;
    crew_finish(crew, task, due_ns, now_ns);
    return now_ns;
}

/* ---- the lead ---- */

static uint64_t crew_flush(struct crew *crew, uint64_t now_ns)
{
    uint64_t due_ns;

    crew->is_centre_due = false;
    crew_unlock(crew);
    due_ns = crew->centre.flush(crew->centre.context, now_ns);
    crew_lock(crew);
    return due_ns;
}

/* Runs the turns that are ready now. Turns that become ready meanwhile run after the next poll.
 * Returns false if another thread has become the lead thread. */
static bool crew_run_ready(struct crew *crew)
{
    uint64_t now_ns = uv_hrtime(), flushed_ns = now_ns, until_ns = now_ns + ROW_NS;
    uint32_t count = 0;

    (void)crew_fire(crew, &crew->turns, now_ns);
    for (struct list_link *at = crew->turns.ready.next; at != &crew->turns.ready; at = at->next)
        count++;
    for (; count > 0 && !list_alone(&crew->turns.ready) && now_ns < until_ns; count--) {
        crew->lead_turn_ns = now_ns;
        crew->lead_turns++;
        if (crew->watcher_sleeps)
            pthread_cond_signal(&crew->for_watcher);
        crew->watcher_sleeps = false;
        now_ns = crew_run_turn(crew, crew_take(&crew->turns.ready));
        if (crew->lead != &thread_mark)
            return false;
        crew->lead_turn_ns = 0;
        if (now_ns - flushed_ns >= FLUSH_NS && count > 1) {
            (void)crew_flush(crew, now_ns);
            flushed_ns = now_ns = uv_hrtime();
        }
    }
    return true;
}

static void crew_lead(struct crew *crew)
{
    crew->lead = &thread_mark;
    crew->lead_turn_ns = 0;
    while (crew_run_ready(crew)) {
        uint64_t until_ns = crew_flush(crew, uv_hrtime());
        const struct timer_node *first = timer_first(&crew->turns.timers);

        if (crew->is_stopping) {
            crew_unlock(crew);
            crew->centre.close(crew->centre.context);
            crew_lock(crew);
            return;
        }
        if (first != NULL)
            until_ns = min_u64(until_ns, first->at_ns);
        crew->is_polling = !crew->is_centre_due && list_alone(&crew->turns.ready);
        until_ns = crew->is_polling ? until_ns : 0;
        crew_unlock(crew);
        crew->centre.poll(crew->centre.context, until_ns);
        crew_lock(crew);
        crew->is_polling = false;
    }
}

/* Watches the lead thread until it is stuck in a turn, or the crew stops. In the first case this
 * clears crew->lead before it returns, so that another thread can become the lead. */
static void crew_watch(struct crew *crew)
{
    uint64_t seen = crew->lead_turns;
    unsigned quiet = 0;

    crew->has_watcher = true;
    while (!crew->is_stopping) {
        uint64_t now_ns = uv_hrtime();

        if (crew->lead_turn_ns != 0 && now_ns >= crew->lead_turn_ns + TAKE_OVER_NS) {
            crew->lead = NULL;
            break;
        }
        quiet = seen == crew->lead_turns && crew->lead_turn_ns == 0 ? quiet + 1 : 0;
        seen = crew->lead_turns;
        crew->watcher_sleeps = quiet >= QUIET_WATCHES;
        (void)crew_sleep(crew, &crew->for_watcher,
                         crew->watcher_sleeps ? UINT64_MAX : thread_now_ns() + WATCH_NS);
    }
    crew->has_watcher = crew->watcher_sleeps = false;
    if (crew->idle > 0)
        pthread_cond_signal(&crew->for_helpers);
    else
        crew_add_turner(crew);
}

/* ---- threads ---- */

static void block_signals(void)
{
    sigset_t all;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
}

/* This is the main function of a thread that runs groups' turns or watches over them, in one of the
 * roles of crew.h: lead, watcher or helper. It counts as idle until it has a role. */
static void crew_run_turner(void *argument)
{
    struct crew *crew = argument;

    block_signals();
    crew_lock(crew);
    while (!crew->is_stopping || crew->lead == NULL) {
        bool helps = !list_alone(&crew->slow) && crew->helping < HELPERS_MAX;

        if (crew->lead != NULL && crew->has_watcher && !helps) {
            (void)crew_sleep(crew, &crew->for_helpers, UINT64_MAX);
            continue;
        }
        crew->idle--;
        if (crew->lead == NULL) {
            crew_lead(crew);
        } else if (!crew->has_watcher) {
            if (helps)
                crew_call_helper(crew);
            crew_watch(crew);
        } else {
            struct crew_task *task = crew_take(&crew->slow);

            crew->helping++;
            if (!list_alone(&crew->slow))
                crew_call_helper(crew);
            (void)crew_run_turn(crew, task);
            crew->helping--;
        }
        crew->idle++;
    }
    crew_unlock(crew);
}

static void crew_add_turner(struct crew *crew)
{
    if (crew->is_stopping || crew->turner_count == CREW_TURNERS_MAX ||
        uv_thread_create(&crew->turners[crew->turner_count], crew_run_turner, crew) != 0)
        return;
    crew->turner_count++;
    crew->idle++;
}

static void crew_run_writer(void *argument);

static bool crew_add_writer(struct crew *crew)
{
    if (crew->is_stopping || crew->writer_count == CREW_WRITERS_MAX ||
        uv_thread_create(&crew->writers[crew->writer_count], crew_run_writer, crew) != 0)
        return false;
    crew->writer_count++;
    return true;
}

static void crew_run_writer(void *argument)
{
    struct crew *crew = argument;

    block_signals();
    crew_lock(crew);
    while (!crew->is_stopping) {
        uint64_t now_ns = uv_hrtime(), next_ns = crew_fire(crew, &crew->disks, now_ns);
        struct crew_task *task;

        if (list_alone(&crew->disks.ready)) {
            (void)crew_sleep(crew, &crew->for_writers,
                             next_ns == UINT64_MAX ? next_ns
                                                   : thread_now_ns() + (next_ns - now_ns));
            continue;
        }
        task = crew_take(&crew->disks.ready);
        next_ns = task->run(task, now_ns);
        if (!list_alone(&crew->disks.ready) && uv_hrtime() - now_ns >= SLOW_DISK_NS)
            (void)crew_add_writer(crew);
        crew_finish(crew, task, next_ns, uv_hrtime());
    }
    crew_unlock(crew);
}

struct shared_work {
    void (*work)(void *context);
    void *context;
};

static void crew_run_shared(void *argument)
{
    const struct shared_work *shared = argument;

    block_signals();
    shared->work(shared->context);
}

void crew_run_together(void (*work)(void *context), void *context)
{
    struct shared_work shared = {work, context};
    uv_thread_t threads[CREW_WRITERS_MAX];
    unsigned count = 0;

    while (count < CREW_WRITERS_MAX &&
           uv_thread_create(&threads[count], crew_run_shared, &shared) == 0)
        count++;
    work(context);
    while (count > 0)
        uv_thread_join(&threads[--count]);
}

void crew_init(struct crew *crew, const struct crew_centre *centre, uint64_t grid_ns)
{
    pthread_mutex_init(&crew->lock, NULL);
    thread_condition_init(&crew->changed);
    thread_condition_init(&crew->for_watcher);
    thread_condition_init(&crew->for_helpers);
    thread_condition_init(&crew->for_writers);
    crew->centre = *centre;
    crew->grid_ns = grid_ns;
    list_init(&crew->turns.ready);
    list_init(&crew->disks.ready);
    list_init(&crew->slow);
}

/* Starts the writer threads, and two threads that run the groups' turns. If only one of those
 * two starts, everything still works, but a slow turn then delays the other groups. */
int crew_start(struct crew *crew)
{
    bool has_started;

    crew_lock(crew);
    while (crew->writer_count < CREW_WRITERS_FIRST && crew_add_writer(crew))
        continue;
    for (unsigned i = 0; i < 2 && crew->writer_count == CREW_WRITERS_FIRST; i++)
        crew_add_turner(crew);
    has_started = crew->turner_count > 0;
    crew_unlock(crew);
    return has_started ? 0 : DECREE_IO;
}

void crew_stop(struct crew *crew)
{
    crew_lock(crew);
    crew->is_stopping = true;
    crew_wake_centre(crew);
    pthread_cond_broadcast(&crew->for_watcher);
    pthread_cond_broadcast(&crew->for_helpers);
    pthread_cond_broadcast(&crew->for_writers);
    crew_unlock(crew);
    for (uint32_t i = 0; i < crew->turner_count; i++)
        uv_thread_join(&crew->turners[i]);
    for (uint32_t i = 0; i < crew->writer_count; i++)
        uv_thread_join(&crew->writers[i]);
}

void crew_release(struct crew *crew)
{
    timer_heap_release(&crew->turns.timers);
    timer_heap_release(&crew->disks.timers);
    pthread_cond_destroy(&crew->changed);
    pthread_cond_destroy(&crew->for_watcher);
    pthread_cond_destroy(&crew->for_helpers);
    pthread_cond_destroy(&crew->for_writers);
    pthread_mutex_destroy(&crew->lock);
}
