/* SPDX-License-Identifier: MIT */
/* waker.c -- see waker.h. The loop watches an os_event, which waker_wake() raises. The flag `asked`
 * saves the system call for all but the first of many wakes.
 *
 * The flag is cleared before the loop's turn looks for work, so work that comes later sets it and
 * raises the event again. No wake is lost, and at worst one is needless.
 */
#include "waker.h"

#include <assert.h>
#include <stddef.h>

static void on_readable(uv_poll_t *poll, int, int)
{
    struct waker *waker = (struct waker *)((char *)poll - offsetof(struct waker, poll));

    os_event_clear(&waker->event);
    /* This is an atomic exchange and not a store, so that the earlier writes of the waking thread
     * become visible here. */
    (void)atomic_exchange_explicit(&waker->asked, false, memory_order_acq_rel);
}

int waker_init(struct waker *waker, uv_loop_t *loop)
{
    int error = os_event_open(&waker->event);

    if (error != 0)
        return uv_translate_sys_error(-error);
    atomic_init(&waker->asked, false);
    error = uv_poll_init(loop, &waker->poll, waker->event.descriptor);
    if (error != 0) {
        os_event_close(&waker->event);
        return error;
    }
    error = uv_poll_start(&waker->poll, UV_READABLE, on_readable);
    assert(error == 0);
    return 0;
}

void waker_wake(struct waker *waker)
{
    if (!atomic_exchange_explicit(&waker->asked, true, memory_order_acq_rel))
        os_event_raise(&waker->event);
}

void waker_close(struct waker *waker, uv_close_cb closed)
{
    uv_poll_stop(&waker->poll);
    uv_close((uv_handle_t *)&waker->poll, closed);
}

void waker_release(struct waker *waker)
{
    os_event_close(&waker->event);
}
