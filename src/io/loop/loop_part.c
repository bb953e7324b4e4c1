/* SPDX-License-Identifier: MIT */
/* loop_part.c -- see loop_part.h. */
#include "loop_part.h"

#include <assert.h>

#define OWN_HANDLES 3u

static void on_prepare(uv_prepare_t *prepare)
{
    struct loop_part *part = prepare->data;

    part->calls->turn(part->context);
}

static void on_timer(uv_timer_t *timer)
{
    struct loop_part *part = timer->data;

    assert(part->calls->timer != NULL);
    part->calls->timer(part->context);
}

/* Empty on purpose: an active idle handle keeps the loop from waiting. */
static void on_awake(uv_idle_t *) {}

/* The results of libuv are ignored, because these calls cannot fail on a new handle. */
void loop_part_start(struct loop_part *part, uv_loop_t *loop, const struct loop_part_calls *calls,
                     void *context)
{
    *part = (struct loop_part){.calls = calls, .context = context, .holds = OWN_HANDLES};
    uv_prepare_init(loop, &part->prepare);
    uv_idle_init(loop, &part->awake);
    uv_timer_init(loop, &part->timer);
    part->prepare.data = part->awake.data = part->timer.data = part;
    if (calls->turn != NULL)
        uv_prepare_start(&part->prepare, on_prepare);
}

static void note_part(uv_handle_t *handle, void *argument)
{
    struct loop_part *part = handle->data, **newest = argument;

    if (handle->type != UV_PREPARE || !uv_is_active(handle))
        return;
    part->older = *newest;
    *newest = part;
}

/* Collects all parts in a list, and then runs their turns. One part's turn may close another
 * part in the list. That is safe, because a closing part is not freed before the loop runs
 * again. */
void loop_part_turn_all(uv_loop_t *loop)
{
    struct loop_part *newest = NULL;

    uv_walk(loop, note_part, &newest);
    for (struct loop_part *part = newest; part != NULL; part = part->older)
        if (!part->is_closing)
            part->calls->turn(part->context);
}

void loop_part_stay_awake(struct loop_part *part, bool awake)
{
    if (part->calls == NULL)
        part->wants_turn = awake;
    else if (!awake)
        uv_idle_stop(&part->awake);
    else if (!part->is_closing)
        uv_idle_start(&part->awake, on_awake);
}

bool loop_part_is_awake(const struct loop_part *part)
{
    return part->wants_turn || uv_is_active((const uv_handle_t *)&part->awake) != 0;
}

void loop_part_set_timer(struct loop_part *part, uint64_t delay_ms, uint64_t repeat_ms)
{
    if (!part->is_closing)
        uv_timer_start(&part->timer, on_timer, delay_ms, repeat_ms);
}

void loop_part_stop_timer(struct loop_part *part)
{
    uv_timer_stop(&part->timer);
}

bool loop_part_has_timer(const struct loop_part *part)
{
    return uv_is_active((const uv_handle_t *)&part->timer) != 0;
}

void loop_part_hold(struct loop_part *part)
{
    assert(part->holds > 0);
    part->holds++;
}

void loop_part_let_go(struct loop_part *part)
{
    assert(part->holds > 0);
    if (--part->holds > 0)
        return;
    assert(part->is_closing);
    part->closed(part->closed_context);
}

void loop_part_handle_closed(uv_handle_t *handle)
{
    loop_part_let_go(handle->data);
}

void loop_part_inner_closed(void *outer)
{
    loop_part_let_go(outer);
}

void loop_part_close(struct loop_part *part, void (*closed)(void *context), void *context)
{
    assert(!part->is_closing);
    assert(closed != NULL);
    part->is_closing = true;
    part->closed = closed;
    part->closed_context = context;
    uv_close((uv_handle_t *)&part->prepare, loop_part_handle_closed);
    uv_close((uv_handle_t *)&part->awake, loop_part_handle_closed);
    uv_close((uv_handle_t *)&part->timer, loop_part_handle_closed);
}
