/* SPDX-License-Identifier: MIT */
/* node_wait.c -- the blocking forms of requests.
 *
 * A request cannot be taken back, so its completion may come after the caller has gone. Both share a waiter, and the
 * later one frees it. The completion calls take under the lock, so the caller does not leave meanwhile.
 */
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include <decree/machine.h>

#include "node_inside.h"

#define MS_NS UINT64_C(1000000)
#define WAIT_NS_MAX (3600000 * MS_NS) /* libuv adds the clock to it */

struct waiter {
    uv_mutex_t lock;
    uv_cond_t completed;
    uint64_t ends_ns;
    decree_take *take;
    void *argument;
    void *state; /* of a read */
    bool is_read, is_done, is_abandoned;
    int error;
};

static int waiter_new(struct waiter **ret_waiter, const struct decree_node *node,
                      uint64_t timeout_ms)
{
    uint64_t now_ns = uv_hrtime();
    struct waiter *waiter;

    if (node_is_loop_thread(node))
        return DECREE_MISUSE;
    waiter = calloc(1, sizeof(*waiter));
    if (waiter == NULL || uv_mutex_init(&waiter->lock) != 0) {
        free(waiter);
        return DECREE_NOMEM;
    }
    if (uv_cond_init(&waiter->completed) != 0) {
        uv_mutex_destroy(&waiter->lock);
        free(waiter);
        return DECREE_NOMEM;
    }
    waiter->ends_ns = timeout_ms < (UINT64_MAX - now_ns) / MS_NS ? now_ns + timeout_ms * MS_NS
                                                                 : UINT64_MAX;
    *ret_waiter = waiter;
    return 0;
}

static void waiter_free(struct waiter *waiter)
{
    uv_cond_destroy(&waiter->completed);
    uv_mutex_destroy(&waiter->lock);
    free(waiter);
}

static void waiter_complete(void *argument, int error, decree_slot slot, void *result)
{
    struct waiter *waiter = argument;
    bool is_abandoned;

    (void)slot;
    uv_mutex_lock(&waiter->lock);
    is_abandoned = waiter->is_abandoned;
    if (!is_abandoned && error == 0 && waiter->take != NULL)
        waiter->take(waiter->argument, waiter->is_read ? waiter->state : result);
    waiter->error = error;
    waiter->is_done = true;
    uv_cond_signal(&waiter->completed);
    uv_mutex_unlock(&waiter->lock);
    if (is_abandoned)
        waiter_free(waiter);
}

/* error is that of the call that has sent the request. */
static int waiter_wait(struct waiter *waiter, int error)
{
    bool is_abandoned = false;

    if (error == 0) {
        uv_mutex_lock(&waiter->lock);
        for (uint64_t now_ns; !waiter->is_done && (now_ns = uv_hrtime()) < waiter->ends_ns;) {
            uint64_t left_ns = waiter->ends_ns - now_ns;

            (void)uv_cond_timedwait(&waiter->completed, &waiter->lock,
                                    left_ns < WAIT_NS_MAX ? left_ns : WAIT_NS_MAX);
        }
        waiter->is_abandoned = is_abandoned = !waiter->is_done;
        error = is_abandoned ? DECREE_LOST : waiter->error;
        uv_mutex_unlock(&waiter->lock);
    }
    if (!is_abandoned)
        waiter_free(waiter);
    return error;
}

/* Returns true, after a pause, if the request has found no room and should be sent again. */
static bool waiter_retries(const struct waiter *waiter, int error)
{
    if (error != DECREE_FULL || uv_hrtime() >= waiter->ends_ns)
        return false;
    uv_sleep(1);
    return true;
}

int decree_node_propose_wait(struct decree_node *node, const void *data, size_t size,
                             uint64_t timeout_ms, decree_take *take, void *argument)
{
    struct waiter *waiter;
    int error = waiter_new(&waiter, node, timeout_ms);

    if (error != 0)
        return error;
    waiter->take = take;
    waiter->argument = argument;
    do
        error = decree_node_propose(node, data, size, waiter_complete, waiter);
    while (waiter_retries(waiter, error));
    return waiter_wait(waiter, error);
}

int decree_node_read_wait(struct decree_node *node, uint64_t timeout_ms, decree_take *take,
                          void *argument)
{
    struct waiter *waiter;
    int error = waiter_new(&waiter, node, timeout_ms);

    if (error != 0)
        return error;
    waiter->take = take;
    waiter->argument = argument;
    waiter->is_read = true;
    waiter->state = node_machine_context(node);
    do
        error = decree_node_read(node, waiter_complete, waiter);
    while (waiter_retries(waiter, error));
    return waiter_wait(waiter, error);
}

static void waiter_on_handed_over(void *argument, int error, decree_node_id leader,
                                  const char *text)
{
    (void)leader, (void)text;
    waiter_complete(argument, error, 0, NULL);
}

int decree_node_hand_over_wait(struct decree_node *node, decree_node_id to, uint64_t timeout_ms)
{
    struct waiter *waiter;
    int error = waiter_new(&waiter, node, timeout_ms);

    if (error != 0)
        return error;
    return waiter_wait(waiter,
                       decree_node_hand_over(node, to, timeout_ms, waiter_on_handed_over, waiter));
}

/* ---- orders; the loop ends each of them in time, with its reason, so the caller needs no limit of its own ---- */

static void waiter_on_order_done(void *argument, int error, const char *text)
{
    struct waiter *waiter = argument;
    char **ret_error_text = waiter->argument;

    if (error != 0 && ret_error_text != NULL)
        *ret_error_text = strdup(text);
    waiter_complete(waiter, error, 0, NULL);
}

static int waiter_new_for_order(struct waiter **ret_waiter, const struct decree_node *node,
                                char **ret_error_text)
{
    int error = waiter_new(ret_waiter, node, DECREE_FOREVER);

    if (error == 0)
        (*ret_waiter)->argument = ret_error_text;
    else if (ret_error_text != NULL)
        *ret_error_text = strdup(decree_error_text(error));
    return error;
}

/* error is that of the call that has queued the order. */
static int waiter_wait_for_order(struct waiter *waiter, int error)
{
    char **ret_error_text = waiter->argument;

    if (error != 0 && ret_error_text != NULL)
        *ret_error_text = strdup(error == DECREE_INVALID ? "this program cannot run that version"
                                                         : decree_error_text(error));
    return waiter_wait(waiter, error);
}

int decree_node_switch_wait(struct decree_node *node, uint32_t version, uint64_t timeout_ms,
                            char **ret_error_text)
{
    struct waiter *waiter;
    int error = waiter_new_for_order(&waiter, node, ret_error_text);

    if (error != 0)
        return error;
    return waiter_wait_for_order(
        waiter, decree_node_switch(node, version, timeout_ms, waiter_on_order_done, waiter));
}

int decree_node_save_wait(struct decree_node *node, uint64_t timeout_ms, char **ret_error_text)
{
    struct waiter *waiter;
    int error = waiter_new_for_order(&waiter, node, ret_error_text);

    if (error != 0)
        return error;
    return waiter_wait_for_order(waiter,
                                 decree_node_save(node, timeout_ms, waiter_on_order_done, waiter));
}
