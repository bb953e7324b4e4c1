/* SPDX-License-Identifier: MIT */
/* loop_part.h -- runs one component of a program on a libuv loop. It gives the component its turns and
 * a timer, and reports when it has closed.
 *
 *     loop_part_start(&part, loop, &calls, context)
 *         calls.turn    before the loop waits for events, in every turn of it
 *         calls.timer   when the timer that was set has run out
 *     loop_part_close(&part, closed, context)
 *         closed        when the part's handles are closed and every hold is released
 *
 * A part with work left calls loop_part_stay_awake(), and the loop polls without waiting. If the owner
 * has further handles, each takes a hold on the part, so that closed() is called only when they have
 * closed too:
 *
 *     loop_part_hold(&part);  ...  uv_close(handle, loop_part_handle_closed);    (handle->data = &part)
 *
 * All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_LOOP_LOOP_PART_H
#define DECREE_LOOP_LOOP_PART_H

#include <stdint.h>

#include <uv.h>

struct loop_part_calls { /* Each callback may be NULL. */
    void (*turn)(void *context);
    void (*timer)(void *context);
};

struct loop_part { /* the owner keeps this memory until closed() is called */
    uv_prepare_t prepare;
    uv_idle_t awake;
    uv_timer_t timer;
    const struct loop_part_calls *calls;
    void *context;
    uint32_t holds; /* counts the open handles, plus the owner's loop_part_hold() calls */
    bool is_closing;
    /* If the part was never started, loop_part_stay_awake() only stores its argument here. A
     * started part never sets this flag. */
    bool wants_turn;
    void (*closed)(void *context);
    void *closed_context;
    struct loop_part *older; /* links the parts in a temporary list during loop_part_turn_all() */
};

/* Puts the part on the loop. `calls` is borrowed until closed() is called. This cannot fail. */
void loop_part_start(struct loop_part *part, uv_loop_t *loop, const struct loop_part_calls *calls,
                     void *context);

/* Calls turn() of every part on the loop, in the same order as libuv. A program that waits for
 * events by itself calls this after uv_run(). Otherwise the parts would react to the last events
 * only after that wait. All prepare handles of the loop must belong to parts. */
void loop_part_turn_all(uv_loop_t *loop);

/* While `awake` is set, the loop polls without waiting. */
void loop_part_stay_awake(struct loop_part *part, bool awake);
bool loop_part_is_awake(const struct loop_part *part);

/* Sets or resets the timer. If repeat_ms is 0, it fires once. */
void loop_part_set_timer(struct loop_part *part, uint64_t delay_ms, uint64_t repeat_ms);
void loop_part_stop_timer(struct loop_part *part);
bool loop_part_has_timer(const struct loop_part *part);

void loop_part_hold(struct loop_part *part);

/* Releases one hold. If that was the last hold of a closing part, closed() is called, which may
 * free the part. */
void loop_part_let_go(struct loop_part *part);

/* A uv_close_cb that releases one hold on the part in handle->data. */
void loop_part_handle_closed(uv_handle_t *handle);

/* A closed() callback for a loop_part that another one, `outer`, owns. It releases one hold on
 * `outer`, which cannot finish closing while it is held. */
void loop_part_inner_closed(void *outer);

/* Begins to close the part. The callbacks turn() and timer() are not called again. closed() is
 * called once, later. */
void loop_part_close(struct loop_part *part, void (*closed)(void *context), void *context);

#endif
