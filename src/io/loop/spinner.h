/* SPDX-License-Identifier: MIT */
/* spinner.h -- makes a busy loop poll for a short time before it sleeps.
 *
 * Waking an idle core takes longer than a message over loopback, above all in a virtual machine. So the
 * loop polls while spin_policy.h expects an event soon. It offers its core to other threads between two
 * polls, and when its owner has just passed work to another process.
 */
#ifndef DECREE_LOOP_SPINNER_H
#define DECREE_LOOP_SPINNER_H

#include <stdatomic.h>

#include <uv.h>

#include "spin_policy.h"

#define SPIN_US_MAX 10000u

struct spinner { /* the owner keeps this memory until the loop has ended */
    uv_prepare_t before_wait;
    uv_check_t after_wait;
    struct spin_policy policy;
    _Atomic uint64_t limit_ns;
    uint64_t wait_began_ns; /* when the loop began to wait; 0 if it does not wait in this turn */
    bool (*look)(void *context);
    void *look_context;
};

/* Starts the spinner. Call it before anything else is on the loop. The spinner must run after
 * all other prepare handles, and libuv runs the oldest one last. The spinner does not keep the
 * loop alive. */
void spinner_start(struct spinner *spinner, uv_loop_t *loop);

/* Sets the longest spin; at first it is 0, and the loop never polls. Any thread may call this. */
void spinner_set_limit(struct spinner *spinner, uint64_t limit_ns);

/* Sets a function that the spinner calls between two polls, or NULL. The function looks for work
 * that it can find without a system call. If it has handled some, it returns true, which ends
 * the spin. Such work must still raise an event on the loop, because the function is not called
 * while the loop sleeps. */
void spinner_set_look(struct spinner *spinner, bool (*look)(void *context), void *context);

/* Reports the state of the clients' calls. spin_policy_note_calls() explains `begun` and `open`.
 * now_ns is a time of uv_hrtime(). */
void spinner_note_calls(struct spinner *spinner, uint64_t begun, uint64_t open, uint64_t now_ns);

/* Offers the CPU core to other threads with sched_yield(), but only while the policy lets the loop
 * poll before it sleeps. Returns true if it has yielded. */
bool spinner_offer(struct spinner *spinner);

void spinner_close(struct spinner *spinner);

#endif
