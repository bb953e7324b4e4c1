/* SPDX-License-Identifier: MIT */
/* node_orders.c -- handles the program's requests (orders) to save a node's state machine, or to
 * switch it to another version; see node_orders.h. */
#include "node_orders.h"

#include <assert.h>
#include <stdlib.h>

#include "engine_machine.h"
#include "sentence.h"
#include "time_units.h"

#define ORDERS_MAX 32u
#define ORDER_WAITS 1

struct node_order {
    struct node_order *next;
    uint32_t version; /* the machine's version to switch to; 0 for a request to save */
    uint64_t ends_ms;
    decree_machine_done *done;
    void *argument;
    /* If is_asked is set, the engine has been asked to save, and `ticket` identifies that
     * request. */
    bool is_asked;
    uint64_t ticket;
};

int node_orders_init(struct node_orders *orders)
{
    return uv_mutex_init(&orders->lock) == 0 ? 0 : DECREE_NOMEM;
}

void node_orders_release(struct node_orders *orders)
{
    assert(orders->count == 0);
    uv_mutex_destroy(&orders->lock);
}

int node_orders_add(struct node_orders *orders, uint32_t version, uint64_t timeout_ms,
                    decree_machine_done *done, void *argument)
{
    struct node_order *order = malloc(sizeof(*order));
    uint64_t now_ms = uv_hrtime() / MS_NS;
    int error;

    assert(done != NULL);
    if (order == NULL)
        return DECREE_NOMEM;
    *order = (struct node_order){.version = version,
                                 .ends_ms = timeout_ms < UINT64_MAX - now_ms ? now_ms + timeout_ms
                                                                             : UINT64_MAX,
                                 .done = done,
                                 .argument = argument};
    uv_mutex_lock(&orders->lock);
    error = orders->is_stopped ? DECREE_CLOSED : orders->count == ORDERS_MAX ? DECREE_FULL : 0;
    if (error == 0) {
        order->next = orders->queued;
        orders->queued = order;
        orders->count++;
    }
    uv_mutex_unlock(&orders->lock);
    if (error != 0)
        free(order);
    return error;
}

/* ---- the loop thread; each of the next two returns 0, an error with its text, or ORDER_WAITS ---- */

static int order_check_save(struct node_order *order, struct engine *engine, bool is_late,
                            char *text)
{
    if (!order->is_asked && engine_save(engine, &order->ticket) != 0)
        return sentence_fail(
            text, DECREE_REFUSED,
            "a node saves its state only if it has a data_dir, and its machine has save functions, "
            "and it has not differed from a voter since it caught up");
    order->is_asked = true;
    if (engine_has_saved(engine, order->ticket))
        return 0;
    if (!is_late)
        return ORDER_WAITS;
    return sentence_fail(
        text, DECREE_LOST,
        "the state is not saved yet; check that the machine's save succeeds, that the disk has room, "
        "and that all members have been heard and have load functions");
}

static int order_check_switch(const struct node_order *order, struct host *host, bool is_late,
                              char *text)
{
    struct engine_switch progress = engine_switch_progress(host_engine(host), order->version);
    const struct roster_member *member = roster_find(host_roster(host), progress.obstacle);
    const char *name = member != NULL && member->contact.name[0] != '\0' ? member->contact.name
                                                                         : "a new member";

    if (progress.is_done)
        return 0;
    if (!is_late)
        return ORDER_WAITS;
    if (progress.is_under_way)
        return sentence_fail(
            text, DECREE_LOST,
            "the switch to version %u is under way, and may still happen; ask again. A member that has stopped meanwhile may need the new program once more before it can go back",
            order->version);
    if (progress.obstacle == 0)
        return sentence_fail(
            text, DECREE_REFUSED,
            "the switch to version %u has not begun in time; it needs a leader, and this node must have caught up",
            order->version);
    if (progress.range.newest == 0)
        return sentence_fail(
            text, DECREE_REFUSED,
            "%s does not answer, and a switch to version %u needs all members; start it, or remove it",
            name, order->version);
    return sentence_fail(
        text, DECREE_REFUSED,
        "%s cannot run version %u: its program has the versions %u to %u. Upgrade it first", name,
        order->version, progress.range.oldest, progress.range.newest);
}

/* Moves the orders from `queued` to the end of `taken`. `queued` has the newest order first, and
 * `taken` the oldest. */
static void orders_take(struct node_orders *orders)
{
    struct node_order **end = &orders->taken;

    while (*end != NULL)
        end = &(*end)->next;
    uv_mutex_lock(&orders->lock);
    while (orders->queued != NULL) {
        struct node_order *order = orders->queued;

        orders->queued = order->next;
        order->next = *end;
        *end = order;
    }
    uv_mutex_unlock(&orders->lock);
}

/* Removes the order that `link` points to, completes it, and frees it. */
static void orders_complete(struct node_orders *orders, struct node_order **link, int error,
                            const char *text)
{
    struct node_order *order = *link;

    *link = order->next;
    orders->count--;
    order->done(order->argument, error, error == 0 ? "" : text);
    free(order);
}

/* Advances all orders, and completes those that are done or have timed out. If several orders
 * ask for a switch, the lowest version is tried first, because the members are most likely to
 * support it. */
void node_orders_turn(struct node_orders *orders, struct host *host)
{
    struct node_order **link = &orders->taken;
    struct engine *engine;
    uint32_t wanted = 0;

    if (orders->count == 0)
        return;
    if ((engine = host_engine(host)) == NULL) {
        node_orders_stop(orders);
        return;
    }
    orders_take(orders);
    while (*link != NULL) {
        struct node_order *order = *link;
        bool is_late = uv_hrtime() / MS_NS >= order->ends_ms;
        char text[SENTENCE_BYTES];
        int result = order->version == 0 ? order_check_save(order, engine, is_late, text)
                                         : order_check_switch(order, host, is_late, text);

        if (result != ORDER_WAITS) {
            orders_complete(orders, link, result, text);
            continue;
        }
        if (order->version != 0 && (wanted == 0 || order->version < wanted))
            wanted = order->version;
        link = &order->next;
    }
    engine_await(engine, wanted, orders->taken != NULL);
}

void node_orders_stop(struct node_orders *orders)
{
    uv_mutex_lock(&orders->lock);
    orders->is_stopped = true;
    uv_mutex_unlock(&orders->lock);
    orders_take(orders);
    while (orders->taken != NULL)
        orders_complete(orders, &orders->taken, DECREE_LOST, "the node has ended, or closes");
}
