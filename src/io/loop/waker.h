/* SPDX-License-Identifier: MIT */
/* waker.h -- wakes a loop from any thread, as uv_async_t does, without making anybody spin.
 *
 * uv_async_t makes the loop spin until the sender is back from its system call. With a journal that
 * wakes the loop for every sync, this spinning took a twentieth of the node's CPU time.
 */
#ifndef DECREE_LOOP_WAKER_H
#define DECREE_LOOP_WAKER_H

#include <stdatomic.h>

#include <uv.h>

#include "os.h"

struct waker {
    uv_poll_t poll; /* poll.data is for the owner's use */
    struct os_event event;
    atomic_bool asked; /* waker_wake() was called since the loop last woke */
};

/* Returns 0 or libuv's error. After an error there is nothing to close. */
[[nodiscard]] int waker_init(struct waker *waker, uv_loop_t *loop);

/* Makes the loop run an iteration. Several calls may cause only one. Any thread may call this,
 * until waker_release(). */
void waker_wake(struct waker *waker);

/* Stops waking the loop. Calls closed() later, with the handle `poll`. */
void waker_close(struct waker *waker, uv_close_cb closed);

/* Frees what is left of the waker. Call this after closed() was called, when no thread can call
 * waker_wake() again. */
void waker_release(struct waker *waker);

#endif
