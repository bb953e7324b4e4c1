/* SPDX-License-Identifier: MIT */
/* spinner.c -- see spinner.h. */
#include "spinner.h"

#include <poll.h>
#include <sched.h>

#include "time_units.h"

static uint64_t spinner_limit_ns(const struct spinner *spinner)
{
    return atomic_load_explicit(&spinner->limit_ns, memory_order_relaxed);
}

/* Yields the CPU core to other threads, and returns the time at which this thread runs again. */
static uint64_t spinner_yield(struct spinner *spinner, uint64_t before_ns)
{
    uint64_t now_ns;

    (void)sched_yield();
    now_ns = uv_hrtime();
    spin_policy_note_yield(&spinner->policy, now_ns - before_ns, now_ns);
    return now_ns;
}

/* Polls until the loop has an event, or the limit has passed. The loop's own descriptor becomes
 * readable with any event. */
static void spinner_poll(struct spinner *spinner, uv_loop_t *loop, uint64_t limit_ns)
{
    struct pollfd events = {.fd = uv_backend_fd(loop), .events = POLLIN};
    uint64_t now_ns = spinner->wait_began_ns, until_ns = now_ns + limit_ns;

    while (now_ns < until_ns && poll(&events, 1, 0) == 0) {
        now_ns = spinner_yield(spinner, now_ns);
        if (spinner->look != NULL && spinner->look(spinner->look_context))
            break;
    }
    uv_update_time(loop); /* so that the time of the spin counts for the next timer */
}

static void spinner_before_wait(uv_prepare_t *handle)
{
    struct spinner *spinner = handle->data;
    uint64_t limit_ns = spinner_limit_ns(spinner);
    int timeout_ms = limit_ns == 0 ? 0 : uv_backend_timeout(handle->loop);

    spinner->wait_began_ns = 0;
    if (timeout_ms == 0)
        return;
    if (timeout_ms > 0 && limit_ns > (uint64_t)timeout_ms * MS_NS)
        limit_ns = (uint64_t)timeout_ms * MS_NS;
    spinner->wait_began_ns = uv_hrtime();
    if (spin_policy_spins(&spinner->policy, spinner->wait_began_ns))
        spinner_poll(spinner, handle->loop, limit_ns);
}

/* Tells the policy how long the loop has waited for events. That time includes the events'
 * callbacks, so a loop with much work counts as one that has waited long. */
static void spinner_after_wait(uv_check_t *handle)
{
    struct spinner *spinner = handle->data;

    if (spinner->wait_began_ns != 0)
        spin_policy_note_wait(&spinner->policy, uv_hrtime() - spinner->wait_began_ns,
                              spinner_limit_ns(spinner));
}

void spinner_start(struct spinner *spinner, uv_loop_t *loop)
{
    *spinner = (struct spinner){.wait_began_ns = 0};
    uv_prepare_init(loop, &spinner->before_wait);
    uv_check_init(loop, &spinner->after_wait);
    spinner->before_wait.data = spinner->after_wait.data = spinner;
    uv_unref((uv_handle_t *)&spinner->before_wait);
    uv_unref((uv_handle_t *)&spinner->after_wait);
    uv_prepare_start(&spinner->before_wait, spinner_before_wait);
    uv_check_start(&spinner->after_wait, spinner_after_wait);
}

void spinner_set_limit(struct spinner *spinner, uint64_t limit_ns)
{
    atomic_store_explicit(&spinner->limit_ns, limit_ns, memory_order_relaxed);
}

void spinner_set_look(struct spinner *spinner, bool (*look)(void *context), void *context)
{
    spinner->look = look;
    spinner->look_context = context;
}

void spinner_note_calls(struct spinner *spinner, uint64_t begun, uint64_t open, uint64_t now_ns)
{
    spin_policy_note_calls(&spinner->policy, begun, open, now_ns, spinner_limit_ns(spinner));
}

bool spinner_offer(struct spinner *spinner)
{
    uint64_t now_ns;

    if (spinner_limit_ns(spinner) == 0)
        return false;
    now_ns = uv_hrtime();
    if (!spin_policy_spins(&spinner->policy, now_ns))
        return false;
    (void)spinner_yield(spinner, now_ns);
    return true;
}

void spinner_close(struct spinner *spinner)
{
    uv_close((uv_handle_t *)&spinner->before_wait, NULL);
    uv_close((uv_handle_t *)&spinner->after_wait, NULL);
}
