/* SPDX-License-Identifier: MIT */
/* node_wait.c -- the functions of a node that block until their request is complete.
 *
 * A request cannot be canceled, so its completion may come after the caller has timed out. The
 * caller and the completion therefore share a struct waiter, and the one that finishes last
 * frees it.
 *
 * There are two locks. The completion holds waiter->lock while it calls the program's take(), so
 * that the caller cannot return meanwhile. The caller sleeps with the lock of struct node_waits.
 * That lock is not held during take(), so take() may call any function of the node.
 */
#include <stdio.h>
#include <stdlib.h>

#include <uv.h>

#include <decree/machine.h>

#include "arithmetic.h"
#include "node_inside.h"
#include "node_members.h"
#include "node_wait.h"
#include "node_watch.h"
#include "time_units.h"

/* A single uv_cond_timedwait() lasts at most this long. libuv adds the present time to the
 * timeout, and the sum must not overflow. */
#define WAIT_NS_MAX (3600000 * MS_NS)
/* The caller of a hand-over waits up to this long beyond its timeout. The loop ends the hand-over
 * only in its next turn, and would refuse a new one until then. The extra wait has a limit because
 * the loop may be blocked. */
#define HAND_OVER_GRACE_MS 1000u
/* While an old member prevents sessions, the caller asks again at this interval. */
#define UPGRADE_POLL_MS 20u

struct waiter {
    uv_mutex_t lock;
    struct decree_node *node;
    struct node_members *members;
    struct node_sleeper sleeper;
    uint64_t ends_ns;
    decree_take *take;
    void *argument;
    bool is_abandoned;
    /* This is set while both `lock` and the lock of struct node_waits are held. */
    bool is_done;
    int error;
};

/* A blocking call. `send` makes its request, with a completion that finishes the waiter. */
struct blocking_call {
    int (*send)(const struct blocking_call *call, struct waiter *waiter);
    uint64_t ends_ns;
    bool tries_once; /* FULL is returned at once. */
    decree_take *take;
    void *argument;
    /* These are the arguments of `send`. */
    const void *data;
    size_t size;
    struct decree_request_id id;
    uint32_t number; /* a member or a version */
    uint64_t timeout_ms;
};

static uint64_t deadline_after(uint64_t timeout_ms)
{
    return saturated_sum(uv_hrtime(), saturated_product(timeout_ms, MS_NS));
}

static int waiter_new(struct waiter **ret_waiter, struct decree_node *node, uint64_t ends_ns)
{
    struct waiter *waiter;

    if (node_is_loop_thread(node))
        return DECREE_MISUSE;
    if (node_members_of(node)->waits.are_ended)
        return DECREE_CLOSED;
    waiter = calloc(1, sizeof(*waiter));
    if (waiter == NULL || uv_mutex_init(&waiter->lock) != 0) {
        free(waiter);
        return DECREE_NOMEM;
    }
    if (uv_cond_init(&waiter->sleeper.woken) != 0) {
        uv_mutex_destroy(&waiter->lock);
        free(waiter);
        return DECREE_NOMEM;
    }
    waiter->node = node;
    waiter->members = node_members_of(node);
    list_init(&waiter->sleeper.link);
    waiter->ends_ns = ends_ns;
    *ret_waiter = waiter;
    return 0;
}

static void waiter_free(struct waiter *waiter)
{
    uv_cond_destroy(&waiter->sleeper.woken);
    uv_mutex_destroy(&waiter->lock);
    free(waiter);
}

/* Completes a waiter, and wakes its thread. If `takes` is set, the result is passed to the waiter's
 * take(), even if the request has failed. */
static void waiter_finish(struct waiter *waiter, int error, bool takes, void *result)
{
    struct node_waits *waits = &waiter->members->waits;
    bool is_abandoned;

    node_publish_version(waiter->node);
    uv_mutex_lock(&waiter->lock);
    is_abandoned = waiter->is_abandoned;
    if (!is_abandoned && takes && waiter->take != NULL)
        waiter->take(waiter->argument, result);
    waiter->error = error;
    uv_mutex_lock(&waits->lock);
    waiter->is_done = true;
    uv_cond_signal(&waiter->sleeper.woken);
    uv_mutex_unlock(&waits->lock);
    uv_mutex_unlock(&waiter->lock);
    if (is_abandoned)
        waiter_free(waiter);
}

static void waiter_complete(void *argument, int error, decree_slot, void *result)
{
    waiter_finish(argument, error, error == 0, result);
}

static bool waiter_is_done(const struct waiter *waiter)
{
    return waiter->is_done;
}

/* Sleeps until the condition holds, and then returns true. Returns false if the time is up first,
 * or after decree_node_end_waits(). */
static bool waiter_sleep(struct waiter *waiter, bool (*condition)(const struct waiter *waiter))
{
    struct node_waits *waits = &waiter->members->waits;
    uint64_t now_ns;
    bool holds;

    uv_mutex_lock(&waits->lock);
    list_append(&waits->sleepers, &waiter->sleeper.link);
    while (!(holds = condition(waiter)) && !waits->are_ended &&
           (now_ns = uv_hrtime()) < waiter->ends_ns) {
        uint64_t left_ns = waiter->ends_ns - now_ns;

        (void)uv_cond_timedwait(&waiter->sleeper.woken, &waits->lock,
                                left_ns < WAIT_NS_MAX ? left_ns : WAIT_NS_MAX);
    }
    list_remove(&waiter->sleeper.link);
    uv_mutex_unlock(&waits->lock);
    return holds;
}

/* Waits for the completion, and returns its error. `error` is the result of the call that has sent
 * the request. */
static int waiter_wait(struct waiter *waiter, int error)
{
    bool is_abandoned = false;

    if (error == DECREE_FULL && waiter->members->waits.are_ended)
        error = DECREE_CLOSED;
    if (error == 0) {
        (void)waiter_sleep(waiter, waiter_is_done);
        uv_mutex_lock(&waiter->lock);
        waiter->is_abandoned = is_abandoned = !waiter->is_done;
        error = is_abandoned ? DECREE_LOST : waiter->error;
        uv_mutex_unlock(&waiter->lock);
    }
    if (!is_abandoned)
        waiter_free(waiter);
    return error;
}

/* Returns true, after a pause, if the request was refused with FULL and should be sent again. */
static bool waiter_retries(const struct waiter *waiter, int error)
{
    if (error != DECREE_FULL || uv_hrtime() >= waiter->ends_ns || waiter->members->waits.are_ended)
        return false;
    uv_sleep(1);
    return true;
}

static int node_block_on(struct decree_node *node, struct blocking_call call)
{
    struct waiter *waiter;
    int error = waiter_new(&waiter, node, call.ends_ns);

    if (error != 0)
        return error;
    waiter->take = call.take;
    waiter->argument = call.argument;
    do
        error = call.send(&call, waiter);
    while (!call.tries_once && waiter_retries(waiter, error));
    return waiter_wait(waiter, error);
}

/* Sends a request until the node has room for it, and passes its result to `take`. */
static int node_block_for(struct decree_node *node, struct blocking_call call, uint64_t timeout_ms,
                          decree_take *take, void *argument)
{
    call.timeout_ms = timeout_ms;
    call.ends_ns = deadline_after(timeout_ms);
    call.take = take;
    call.argument = argument;
    return node_block_on(node, call);
}

static int blocking_propose(const struct blocking_call *call, struct waiter *waiter)
{
    return decree_node_propose(waiter->node, call->data, call->size, waiter_complete, waiter);
}

int decree_node_propose_wait(struct decree_node *node, const void *data, size_t size,
                             uint64_t timeout_ms, decree_take *take, void *argument)
{
    struct blocking_call call = {.send = blocking_propose, .data = data, .size = size};

    return node_block_for(node, call, timeout_ms, take, argument);
}

static int blocking_propose_once(const struct blocking_call *call, struct waiter *waiter)
{
    return decree_node_propose_once(waiter->node, call->id, call->data, call->size, waiter_complete,
                                    waiter);
}

int decree_node_propose_once_wait(struct decree_node *node, struct decree_request_id id,
                                  const void *data, size_t size, uint64_t timeout_ms,
                                  decree_take *take, void *argument)
{
    struct blocking_call call = {
        .send = blocking_propose_once, .id = id, .data = data, .size = size};

    return node_block_for(node, call, timeout_ms, take, argument);
}

static void waiter_on_read(void *argument, int error, decree_slot, void *)
{
    struct waiter *waiter = argument;

    waiter_finish(waiter, error, error == 0, node_machine_context(waiter->node));
}

static int blocking_read(const struct blocking_call *, struct waiter *waiter)
{
    return decree_node_read(waiter->node, waiter_on_read, waiter);
}

int decree_node_read_wait(struct decree_node *node, uint64_t timeout_ms, decree_take *take,
                          void *argument)
{
    return node_block_for(node, (struct blocking_call){.send = blocking_read}, timeout_ms, take,
                          argument);
}

static void waiter_on_visit(void *argument, int error, const char *)
{
    waiter_finish(argument, error, error == 0, NULL);
}

static int blocking_visit(const struct blocking_call *call, struct waiter *waiter)
{
    return node_watch_order(node_watch_of(waiter->node), NODE_ORDER_VISIT, call->timeout_ms,
                            waiter_on_visit, waiter);
}

int node_visit_wait(struct decree_node *node, uint64_t timeout_ms, decree_take *take,
                    void *argument)
{
    return node_block_for(node, (struct blocking_call){.send = blocking_visit}, timeout_ms, take,
                          argument);
}

static void waiter_on_handed_over(void *argument, int error, decree_node_id, const char *)
{
    waiter_complete(argument, error, 0, NULL);
}

static int blocking_hand_over(const struct blocking_call *call, struct waiter *waiter)
{
    return decree_node_hand_over(waiter->node, call->number, call->timeout_ms,
                                 waiter_on_handed_over, waiter);
}

int decree_node_hand_over_wait(struct decree_node *node, decree_node_id to, uint64_t timeout_ms)
{
    uint64_t ends_ns = deadline_after(saturated_sum(timeout_ms, HAND_OVER_GRACE_MS));

    return node_block_on(node, (struct blocking_call){.send = blocking_hand_over,
                                                      .ends_ns = ends_ns,
                                                      .tries_once = true,
                                                      .number = to,
                                                      .timeout_ms = timeout_ms});
}

/* ---- switches, saves and changes of members; the loop enforces their timeouts, so the caller
 * needs none ---- */

struct order_outcome {
    decree_node_id added;
    char text[SENTENCE_BYTES];
};

static void order_take(void *argument, void *result)
{
    *(struct order_outcome *)argument = *(const struct order_outcome *)result;
}

static void waiter_on_changed(void *argument, int error, decree_node_id added, const char *text)
{
    struct order_outcome outcome = {.added = added};

    (void)snprintf(outcome.text, sizeof(outcome.text), "%s", error != 0 ? text : "");
    waiter_finish(argument, error, true, &outcome);
}

static void waiter_on_order_done(void *argument, int error, const char *text)
{
    waiter_on_changed(argument, error, 0, text);
}

static int node_block_on_order(struct decree_node *node, struct blocking_call call,
                               struct order_outcome *outcome)
{
    call.ends_ns = deadline_after(DECREE_FOREVER);
    call.tries_once = true;
    call.take = order_take;
    call.argument = outcome;
    return node_block_on(node, call);
}

static int blocking_switch(const struct blocking_call *call, struct waiter *waiter)
{
    return decree_node_switch(waiter->node, call->number, call->timeout_ms, waiter_on_order_done,
                              waiter);
}

int decree_node_switch_wait(struct decree_node *node, uint32_t version, uint64_t timeout_ms,
                            char **ret_error_text)
{
    struct blocking_call call = {
        .send = blocking_switch, .number = version, .timeout_ms = timeout_ms};
    struct order_outcome outcome = {.added = 0};
    int error = node_block_on_order(node, call, &outcome);

    if (error == DECREE_INVALID && outcome.text[0] == '\0')
        return node_report_error(error, "this program cannot run that version", ret_error_text);
    return node_report_error(error, outcome.text, ret_error_text);
}

static int blocking_save(const struct blocking_call *call, struct waiter *waiter)
{
    return decree_node_save(waiter->node, call->timeout_ms, waiter_on_order_done, waiter);
}

int decree_node_save_wait(struct decree_node *node, uint64_t timeout_ms, char **ret_error_text)
{
    struct blocking_call call = {.send = blocking_save, .timeout_ms = timeout_ms};
    struct order_outcome outcome = {.added = 0};
    int error = node_block_on_order(node, call, &outcome);

    return node_report_error(error, outcome.text, ret_error_text);
}

static int blocking_change(const struct blocking_call *call, struct waiter *waiter)
{
    return decree_node_change(waiter->node, call->data, waiter_on_changed, waiter);
}

int decree_node_change_wait(struct decree_node *node, const struct decree_change *change,
                            decree_node_id *ret_added, char **ret_error_text)
{
    struct blocking_call call = {.send = blocking_change, .data = change};
    struct order_outcome outcome = {.added = 0};
    int error = node_block_on_order(node, call, &outcome);

    if (error == 0 && ret_added != NULL)
        *ret_added = outcome.added;
    return node_report_error(error, outcome.text, ret_error_text);
}

/* ---- sessions ---- */

static void session_take(void *argument, void *result)
{
    *(uint64_t *)argument = *(const uint64_t *)result;
}

static int blocking_open_session(const struct blocking_call *, struct waiter *waiter)
{
    return decree_node_open_session(waiter->node, waiter_complete, waiter);
}

static int session_report_old_member(struct decree_node *node, char **ret_error_text)
{
    struct decree_member_list list;
    const char *name = "a member";
    char text[SENTENCE_BYTES];

    decree_node_members(node, &list);
    for (uint32_t i = 0; i < list.count; i++)
        if (list.members[i].id == node_old_member(node))
            name = list.members[i].name;
    (void)snprintf(
        text, sizeof(text),
        "sessions need release 0.7.0 of decree at all members, and %s is not known to have it; upgrade and start that member, or remove it",
        name);
    return node_report_error(DECREE_REFUSED, text, ret_error_text);
}

int decree_node_open_session_wait(struct decree_node *node, uint64_t timeout_ms,
                                  uint64_t *ret_session, char **ret_error_text)
{
    uint64_t ends_ns = deadline_after(timeout_ms);
    struct blocking_call call = {.send = blocking_open_session,
                                 .ends_ns = ends_ns,
                                 .take = session_take,
                                 .argument = ret_session};
    int error = node_block_on(node, call);
    bool was_refused = error == DECREE_REFUSED;

    while (error == DECREE_REFUSED && uv_hrtime() < ends_ns) {
        uv_sleep(UPGRADE_POLL_MS);
        error = node_block_on(node, call);
    }
    if (was_refused &&
        (error == DECREE_REFUSED || (error == DECREE_LOST && uv_hrtime() >= ends_ns)))
        return session_report_old_member(node, ret_error_text);
    if (error == DECREE_MISUSE && !node_is_loop_thread(node))
        return node_report_error(
            error,
            "a machine with sessions needs the function result_size, or recall if it is on disk",
            ret_error_text);
    return node_report_error(error, "", ret_error_text);
}

/* ---- the end of a change ---- */

/* Completes a read, but first updates the list of members, so that the caller sees all changes that
 * the read has brought. */
static void waiter_on_read_members(void *argument, int error, decree_slot slot, void *result)
{
    struct waiter *waiter = argument;

    if (error == 0)
        node_members_publish(waiter->members);
    waiter_complete(waiter, error, slot, result);
}

static int blocking_read_members(const struct blocking_call *, struct waiter *waiter)
{
    return decree_node_read(waiter->node, waiter_on_read_members, waiter);
}

static bool waiter_sees_end(const struct waiter *waiter)
{
    return waiter->members->has_ended;
}

/* Returns true if the node has ended, or no change of members is under way. A node that is missing
 * from its own list of members counts as changing, because it is about to end. */
static bool waiter_sees_rest(const struct waiter *waiter)
{
    return waiter_sees_end(waiter) || !waiter->members->waits.is_changing;
}

/* If the read fails with LOST or CLOSED, this waits for the node's fate before it reports a
 * result. A node that is ending fails its reads first, and sets its fate only afterwards. */
int decree_node_settle_wait(struct decree_node *node, uint64_t timeout_ms)
{
    struct blocking_call call = {.send = blocking_read_members,
                                 .ends_ns = deadline_after(timeout_ms)};
    struct waiter *waiter;
    enum decree_fate fate;
    int error = waiter_new(&waiter, node, call.ends_ns);

    if (error != 0)
        return error;
    error = node_block_on(node, call);
    if (error == 0 && !waiter_sleep(waiter, waiter_sees_rest))
        error = DECREE_LOST;
    else if (error == DECREE_LOST || error == DECREE_CLOSED)
        (void)waiter_sleep(waiter, waiter_sees_end);
    waiter_free(waiter);
    fate = decree_node_fate(node, NULL, NULL);
    return fate == 0 ? error : fate == DECREE_FATE_REMOVED ? 0 : DECREE_CLOSED;
}

void decree_node_end_waits(struct decree_node *node)
{
    struct node_waits *waits = &node_members_of(node)->waits;

    waits->are_ended = true;
    node_waits_wake(waits);
}
