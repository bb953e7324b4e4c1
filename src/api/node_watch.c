/* SPDX-License-Identifier: MIT */
/* node_watch.c -- watches a public node after each turn; see node_watch.h. A node has a turn at
 * each heartbeat, so this file needs no timer. */
#include "node_watch.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "arithmetic.h"
#include "engine_machine.h"
#include "host_carrier.h"
#include "host_metrics.h"
#include "sentence.h"
#include "time_units.h"

/* ---- orders to switch or save the machine ---- */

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

static void node_orders_stop(struct node_orders *orders);

/* Initialises `orders`, which must be all zero before the call. Errors: NOMEM. */
static int node_orders_init(struct node_orders *orders)
{
    return uv_mutex_init(&orders->lock) == 0 ? 0 : DECREE_NOMEM;
}

static void node_orders_release(struct node_orders *orders)
{
    assert(orders->count == 0);
    uv_mutex_destroy(&orders->lock);
}

/* Queues an order to switch the machine to this version. Version 0 orders a save instead. The
 * caller then wakes the loop. Errors: FULL, CLOSED, NOMEM. */
static int node_orders_add(struct node_orders *orders, uint32_t version, uint64_t timeout_ms,
                           decree_machine_done *done, void *argument)
{
    struct node_order *order = malloc(sizeof(*order));
    uint64_t now_ms = uv_hrtime() / MS_NS;
    int error;

    assert(done != NULL);
    if (order == NULL)
        return DECREE_NOMEM;
    *order = (struct node_order){.version = version,
                                 .ends_ms = saturated_sum(now_ms, timeout_ms),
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
static void node_orders_turn(struct node_orders *orders, struct host *host)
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
        int result = order->version == NODE_ORDER_VISIT ? 0
                     : order->version == 0 ? order_check_save(order, engine, is_late, text)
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

static void node_orders_stop(struct node_orders *orders)
{
    uv_mutex_lock(&orders->lock);
    orders->is_stopped = true;
    uv_mutex_unlock(&orders->lock);
    orders_take(orders);
    while (orders->taken != NULL)
        orders_complete(orders, &orders->taken, DECREE_LOST, "the node has ended, or closes");
}

/* ---- the watch ---- */

/* A node warns after two election timeouts without a leader, but no sooner than this. */
#define PATIENCE_MS_MIN 2000u
/* A node without a leader repeats its warning at this interval. */
#define WARN_EVERY_MS 30000u
/* A request to hand over the leadership is repeated at this interval. */
#define HAND_OVER_AGAIN_MS 250u
/* A thread that asks for metrics waits this long for the loop to measure them. */
#define METRICS_WAIT_NS (100 * MS_NS)
#define NAMES_BYTES 400u

static uint64_t watch_now_ms(void)
{
    return uv_hrtime() / MS_NS;
}

static void watch_wake(struct node_watch *watch, bool stirs)
{
    if (watch->carrier != NULL)
        watch->carrier->wake(watch->carrier, true, stirs);
    else
        (void)uv_async_send(&watch->wake);
}

/* ---- the leader ---- */

static decree_node_id watch_leader(const struct node_watch *watch)
{
    const struct decree_status *status = host_latest_status(watch->host);

    return status->leader == host_self(watch->host) && !status->leading ? 0 : status->leader;
}

/* Lists the silent voters as "n2 at 10.0.0.2:7101, n3 at ...". The addresses are shown because a
 * wrong one looks like a member that is down. */
static void watch_name_silent(const struct node_watch *watch, char *ret_names)
{
    const struct roster *roster = host_roster(watch->host);
    size_t used = 0;

    ret_names[0] = '\0';
    for (uint32_t i = 0; i < roster->count && used < NAMES_BYTES; i++) {
        const struct roster_member *member = &roster->members[i];
        char address[CLUSTER_ADDRESS_BYTES] = "";

        if (member->id == host_self(watch->host) || (member->flags & ROSTER_VOTER) == 0 ||
            host_progress(watch->host, member->id).heard)
            continue;
        if (member->contact.port != 0)
            cluster_address_write(member->contact.host, member->contact.port, false, address);
        used += (size_t)snprintf(ret_names + used, NAMES_BYTES - used, "%s%s%s%s",
                                 used == 0 ? "" : ", ", member->contact.name,
                                 address[0] == '\0' ? "" : " at ", address);
    }
}

static void watch_leaderless(struct node_watch *watch)
{
    uint64_t now_ms = watch_now_ms();
    char names[NAMES_BYTES];

    if (watch->warn_at_ms == 0)
        watch->warn_at_ms = now_ms + watch->patience_ms;
    if (now_ms < watch->warn_at_ms)
        return;
    watch_name_silent(watch, names);
    if (names[0] == '\0')
        return;
    watch->warn_at_ms = now_ms + WARN_EVERY_MS;
    log_warn(
        watch->logger, "no_leader",
        "reason=\"no answer from %s; a majority of the members must run\" hint=\"check %s\"", names,
        watch->carrier != NULL
            ? "the addresses, and that these processes have this group open; they may have removed it"
            : "the addresses, and that all have the same cluster and token, and that this member does not run twice");
}

/* ---- hand-over ---- */

static void hand_over_end(struct node_watch *watch, int error, const char *text)
{
    struct hand_over ended = watch->hand_over;

    watch->has_hand_over = false;
    ended.done(ended.argument, error, error == 0 ? watch->leader : 0, text);
}

static bool is_worse_successor(struct engine_progress progress, struct engine_progress best)
{
    return progress.declines_lead != best.declines_lead ? progress.declines_lead
                                                        : progress.applied < best.applied;
}

/* Returns the voter that shall take the lead: the requested one, or else the most up to date. A
 * voter that declines the lead comes last. Returns 0 if no such voter answers. */
static decree_node_id hand_over_choose(const struct node_watch *watch)
{
    const struct roster *roster = host_roster(watch->host);
    decree_node_id to = watch->hand_over.to, best = 0;
    struct engine_progress best_progress = {.declines_lead = true};

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        struct engine_progress progress = host_progress(watch->host, member->id);

        if ((to != 0 ? member->id != to : member->id == host_self(watch->host)) ||
            (member->flags & (ROSTER_VOTER | ROSTER_LEAVING)) != ROSTER_VOTER || !progress.heard ||
            progress.needs_repair || is_worse_successor(progress, best_progress))
            continue;
        best = member->id;
        best_progress = progress;
    }
    return best;
}

static void hand_over_ask(struct node_watch *watch, struct engine *engine)
{
    decree_node_id self = host_self(watch->host), to = hand_over_choose(watch);
    bool is_first = watch->hand_over.again_ms == 0;

    watch->hand_over.again_ms = watch_now_ms() + HAND_OVER_AGAIN_MS;
    if (to == self)
        engine_campaign(engine);
    else if (to != 0 && watch->leader == self && watch->hand_over.to == 0)
        engine_resign(engine, to);
    else if (to != 0 && watch->leader == self)
        engine_hand_over(engine, to);
    else if (is_first && to != 0)
        hand_over_end(watch, DECREE_REFUSED,
                      "this node does not lead; ask at the leader, or at the new one");
    else if (is_first)
        hand_over_end(watch, DECREE_REFUSED,
                      watch->hand_over.to != 0 ? "that member is no voter, or does not answer"
                                               : "no other voter answers");
}

static bool hand_over_is_complete(const struct node_watch *watch, struct engine *engine)
{
    if (watch->hand_over.to == host_self(watch->host))
        return watch->leader == watch->hand_over.to && engine_choose_own_lead(engine);
    if (watch->hand_over.to != 0)
        return watch->leader == watch->hand_over.to;
    return watch->leader != host_self(watch->host) &&
           (watch->leader != 0 || watch->hand_over.again_ms == 0);
}

static const char *hand_over_timeout_text(const struct node_watch *watch)
{
    decree_node_id to = hand_over_choose(watch);

    return to != 0 && host_progress(watch->host, to).declines_lead
               ? "the voter declines the lead while it receives a peer's state, or has no room on its disk"
               : "the voter has not taken over in time; it may still do so";
}

static void hand_over_turn(struct node_watch *watch)
{
    struct engine *engine = host_engine(watch->host);

    if (engine == NULL)
        hand_over_end(watch, DECREE_LOST, "the node has ended");
    else if (hand_over_is_complete(watch, engine))
        hand_over_end(watch, 0, "");
    else if (watch_now_ms() >= watch->hand_over.ends_ms)
        hand_over_end(watch, DECREE_LOST, hand_over_timeout_text(watch));
    else if (watch_now_ms() >= watch->hand_over.again_ms)
        hand_over_ask(watch, engine);
}

int node_watch_hand_over(struct node_watch *watch, decree_node_id to, uint64_t timeout_ms,
                         decree_change_done *done, void *argument)
{
    uint64_t now_ms = watch_now_ms();
    int error;

    assert(done != NULL);
    uv_mutex_lock(&watch->lock);
    error = watch->is_stopped ? DECREE_CLOSED : watch->has_hand_over ? DECREE_FULL : 0;
    if (error == 0) {
        watch->hand_over = (struct hand_over){.to = to,
                                              .ends_ms = saturated_sum(now_ms, timeout_ms),
                                              .done = done,
                                              .argument = argument};
        watch->has_hand_over = true;
        watch_wake(watch, true);
    }
    uv_mutex_unlock(&watch->lock);
    return error;
}

/* ---- orders ---- */

int node_watch_order(struct node_watch *watch, uint32_t version, uint64_t timeout_ms,
                     decree_machine_done *done, void *argument)
{
    int error;

    uv_mutex_lock(&watch->lock);
    error = watch->is_stopped
                ? DECREE_CLOSED
                : node_orders_add(&watch->orders, version, timeout_ms, done, argument);
    if (error == 0)
        watch_wake(watch, true);
    uv_mutex_unlock(&watch->lock);
    return error;
}

/* ---- metrics ---- */

static void watch_measure(struct node_watch *watch)
{
    const struct roster *roster = host_roster(watch->host);
    struct decree_metrics metrics;
    struct host_metrics all;

    host_metrics(watch->host, &all);
    metrics = (struct decree_metrics){
        .leader = watch->leader,
        .members = roster->count,
        .applied = host_progress(watch->host, host_self(watch->host)).applied,
        .leader_changes = all.leader_changes,
        .elections = all.traces[DECREE_TRACE_SCOUTING],
        .proposals = all.engine.proposals,
        .reads = all.engine.reads,
        .register_requests = all.engine.side_requests,
        .syncs = histogram_count(&all.journal.sync_ns),
        .sync_ns = all.journal.sync_ns.sum,
        .journal_bytes = all.journal.journal_bytes,
        .checkpoint_bytes = all.journal.checkpoint_bytes,
        .checkpoints = all.engine.checkpoints,
        .transfers = all.engine.transfers,
        .turns = histogram_count(&all.turn_ns),
        .turn_ns = all.turn_ns.sum};
    for (uint32_t type = 0; type < DECREE_MESSAGE_TYPES; type++) {
        metrics.messages_sent += all.engine.sent[type];
        metrics.messages_received += all.engine.received[type];
    }
    for (uint32_t i = 0; i < roster->count; i++) {
        metrics.members_heard += host_progress(watch->host, roster->members[i].id).heard;
        metrics.bytes_sent += all.traffic[i].bytes_sent;
        metrics.bytes_received += all.traffic[i].bytes_received;
    }
    uv_mutex_lock(&watch->lock);
    watch->metrics = metrics;
    watch->measurements++;
    uv_cond_broadcast(&watch->measured);
    uv_mutex_unlock(&watch->lock);
}

void node_watch_metrics(struct node_watch *watch, bool is_on_loop,
                        struct decree_metrics *ret_metrics)
{
    if (is_on_loop && watch->host != NULL)
        watch_measure(watch);
    uv_mutex_lock(&watch->lock);
    if (!is_on_loop && !watch->is_stopped) {
        uint64_t before = watch->measurements;

        watch->wants_metrics = true;
        watch_wake(watch, false);
        while (watch->measurements == before &&
               uv_cond_timedwait(&watch->measured, &watch->lock, METRICS_WAIT_NS) == 0)
            continue;
    }
    *ret_metrics = watch->metrics;
    uv_mutex_unlock(&watch->lock);
}

/* ---- turns and lifetime ---- */

void node_watch_turn(struct node_watch *watch)
{
    decree_node_id before = watch->leader;

    if (watch->host == NULL)
        return;
    watch->leader = watch_leader(watch);
    if (watch->leader != before && watch->leader_changed != NULL)
        watch->leader_changed(watch->context, watch->node, watch->leader);
    if (watch->leader == 0)
        watch_leaderless(watch);
    else
        watch->warn_at_ms = 0;
    if (watch->has_hand_over)
        hand_over_turn(watch);
    watch->version = host_machine_version(watch->host);
    node_orders_turn(&watch->orders, watch->host);
}

void node_watch_on_call(struct node_watch *watch, bool is_awake)
{
    bool wants_metrics;

    uv_mutex_lock(&watch->lock);
    wants_metrics = watch->wants_metrics;
    watch->wants_metrics = false;
    uv_mutex_unlock(&watch->lock);
    if (is_awake)
        node_watch_turn(watch);
    if (wants_metrics)
        watch_measure(watch);
}

static void watch_on_wake(uv_async_t *wake)
{
    node_watch_on_call(wake->data, true);
}

int node_watch_init(struct node_watch *watch, struct decree_node *node)
{
    watch->node = node;
    if (uv_mutex_init(&watch->lock) != 0)
        return DECREE_NOMEM;
    if (uv_cond_init(&watch->measured) == 0) {
        if (node_orders_init(&watch->orders) == 0)
            return 0;
        uv_cond_destroy(&watch->measured);
    }
    uv_mutex_destroy(&watch->lock);
    return DECREE_NOMEM;
}

void node_watch_release(struct node_watch *watch)
{
    assert(!watch->has_hand_over);
    node_orders_release(&watch->orders);
    uv_cond_destroy(&watch->measured);
    uv_mutex_destroy(&watch->lock);
}

/* Starts the watch. It also wakes the loop, so that a leader that was found during the open is
 * reported at once. */
void node_watch_start(struct node_watch *watch, uv_loop_t *loop, struct host *host,
                      const struct host_options *options, const struct decree_node_options *given)
{
    int error = loop == NULL ? 0 : uv_async_init(loop, &watch->wake, watch_on_wake);

    assert(error == 0);
    watch->wake.data = watch;
    watch->leader_changed = given->leader_changed;
    watch->context = given->context;
    watch->logger = options->logger;
    watch->patience_ms = max_u64(2 * (uint64_t)options->election_ms, PATIENCE_MS_MIN);
    watch->host = host;
    watch->carrier = host_carrier(host);
    watch->version = host_machine_version(host);
    watch_measure(watch);
    watch_wake(watch, false);
}

void node_watch_stop(struct node_watch *watch)
{
    uv_mutex_lock(&watch->lock);
    watch->is_stopped = true;
    uv_mutex_unlock(&watch->lock);
    if (watch->has_hand_over)
        hand_over_end(watch, DECREE_LOST, "the node closes");
    node_orders_stop(&watch->orders);
    watch->host = NULL;
    if (watch->carrier == NULL)
        uv_close((uv_handle_t *)&watch->wake, NULL);
}
