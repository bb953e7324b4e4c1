/* SPDX-License-Identifier: MIT */
/* deferred_calls.c -- see deferred_calls.h. In each turn some calls get one step each, so the loop reads
 * its sockets in between, however many calls there are. */
#include "deferred_calls.h"

#include <assert.h>

#define WAITING_STEP_MS 10u
#define STEPS_PER_TURN 4u

/* The first of the list gets a step, and goes to the end of the list where it belongs then. */
static void step_first(struct deferred_calls *calls, struct list_link *list, bool stop)
{
    struct deferred_call *deferred = list_owner(list->next, struct deferred_call, link);
    enum deferred_state state;

    list_remove(&deferred->link);
    stop = stop || !grpc_is_awaited(deferred->call);
    state = deferred->step(deferred, stop);
    assert(!stop || state == DEFERRED_DONE);
    if (state == DEFERRED_WORKS)
        list_append(&calls->working, &deferred->link);
    else if (state == DEFERRED_WAITS)
        list_append(&calls->waiting, &deferred->link);
}

static void step_all(struct deferred_calls *calls, struct list_link *from, bool stop)
{
    struct list_link taken;

    list_init(&taken);
    list_move_all(&taken, from);
    while (!list_alone(&taken))
        step_first(calls, &taken, stop);
}

static void schedule_steps(struct deferred_calls *calls)
{
    loop_part_stay_awake(&calls->part, !list_alone(&calls->working));
    if (list_alone(&calls->waiting))
        loop_part_stop_timer(&calls->part);
    else if (!loop_part_has_timer(&calls->part))
        loop_part_set_timer(&calls->part, WAITING_STEP_MS, WAITING_STEP_MS);
}

static void step_working(void *context)
{
    struct deferred_calls *calls = context;
    const struct list_link *last = calls->working.previous;
    bool more = !list_alone(&calls->working);

    if (!more)
        return;
    for (unsigned i = 0; i < STEPS_PER_TURN && more; i++) {
        more = calls->working.next != last;
        step_first(calls, &calls->working, false);
    }
    schedule_steps(calls);
}

static void step_waiting(void *context)
{
    struct deferred_calls *calls = context;

    step_all(calls, &calls->waiting, false);
    schedule_steps(calls);
}

void deferred_calls_start(struct deferred_calls *calls, uv_loop_t *loop)
{
    static const struct loop_part_calls part_calls = {.turn = step_working, .timer = step_waiting};

    *calls = (struct deferred_calls){.loop = loop};
    list_init(&calls->working);
    list_init(&calls->waiting);
    loop_part_start(&calls->part, loop, &part_calls, calls);
}

void deferred_calls_add(struct deferred_calls *calls, struct deferred_call *deferred)
{
    assert(deferred->step != NULL);
    if (calls->part.is_closing) {
        (void)deferred->step(deferred, true);
        return;
    }
    list_init(&deferred->link);
    list_append(&calls->working, &deferred->link);
    schedule_steps(calls);
}

void deferred_calls_wake(struct deferred_calls *calls, const struct grpc_call *call)
{
    for (struct list_link *at = calls->waiting.next; at != &calls->waiting; at = at->next) {
        if (list_owner(at, struct deferred_call, link)->call != call)
            continue;
        list_remove(at);
        list_append(&calls->working, at);
        schedule_steps(calls);
        return;
    }
}

bool deferred_call_resume(struct deferred_call *deferred, bool late)
{
    bool waiting = grpc_resume(deferred->call);

    if (waiting && late)
        etcd_fail(deferred->call, ETCD_TIMEOUT);
    return waiting && !late;
}

void deferred_calls_close(struct deferred_calls *calls, void (*closed)(void *context),
                          void *context)
{
    step_all(calls, &calls->working, true);
    step_all(calls, &calls->waiting, true);
    loop_part_close(&calls->part, closed, context);
}
