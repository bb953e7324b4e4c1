/* SPDX-License-Identifier: MIT */
/* node_watch.h -- the work that a public node does after each turn of its loop.
 *
 * It reports a new leader, and warns of silent members while there is no leader. It carries out a
 * hand-over of the lead, and the orders to switch or save a machine. It also collects metrics for
 * other threads.
 */
#ifndef DECREE_NODE_NODE_WATCH_H
#define DECREE_NODE_NODE_WATCH_H

#include "host.h"

/* An order is a request to switch or save a machine (decree/machine.h). Any thread queues it. After
 * each turn the loop tells the engine what is wanted, and completes the orders that are done or
 * late. */
struct node_orders {
    /* These orders have left the queue, and are not completed yet. Only the loop thread uses this
     * list. */
    struct node_order *taken;
    uv_mutex_t lock;
    /* The lock guards the following fields. */
    struct node_order *queued;
    bool is_stopped;
    /* This counts the orders in `taken` and `queued`, and may be read without the lock. */
    atomic_uint count;
};

struct hand_over {
    decree_node_id to; /* the next leader; 0: any other voter */
    uint64_t ends_ms;
    decree_change_done *done;
    void *argument;
    /* This is when the request to take the lead is sent again. It is 0 before the first request. */
    uint64_t again_ms;
};

struct node_watch {
    struct decree_node *node;
    void (*leader_changed)(void *context, struct decree_node *node, decree_node_id leader);
    void *context;
    const struct logger *logger;
    struct host *host; /* NULL while the node opens or closes */
    uv_async_t wake;
    /* A node in a group (groups.c) has no event loop, so it is woken through this carrier instead
     * of `wake`. */
    struct host_carrier *carrier;
    decree_node_id leader;
    /* The node warns when it has lacked a leader for patience_ms. warn_at_ms is the time of the
     * next warning. */
    uint64_t patience_ms, warn_at_ms;
    /* While has_hand_over is set, only the loop thread uses this. */
    struct hand_over hand_over;
    atomic_bool has_hand_over;
    struct node_orders orders;
    _Atomic uint32_t version; /* the machine's version, for other threads */
    uv_mutex_t lock;
    uv_cond_t measured;
    /* The lock guards the following fields. */
    bool is_stopped, wants_metrics;
    uint64_t measurements;
    struct decree_metrics metrics;
};

/* The struct must be all zero. Errors: NOMEM. */
[[nodiscard]] int node_watch_init(struct node_watch *watch, struct decree_node *node);
void node_watch_release(struct node_watch *watch);

/* The loop thread calls the first function after host_open(), the second after each turn, and the
 * third before host_close(). */
void node_watch_start(struct node_watch *watch, uv_loop_t *loop, struct host *host,
                      const struct host_options *options, const struct decree_node_options *given);
void node_watch_turn(struct node_watch *watch);
void node_watch_stop(struct node_watch *watch);

/* Handles the requests of other threads. A group, which has no loop, calls this when a request has
 * woken it. A request for metrics leaves a sleeping group asleep. */
void node_watch_on_call(struct node_watch *watch, bool is_awake);

/* These implement decree_node_hand_over() and decree_node_metrics(). */
[[nodiscard]] int node_watch_hand_over(struct node_watch *watch, decree_node_id to,
                                       uint64_t timeout_ms, decree_change_done *done,
                                       void *argument);
void node_watch_metrics(struct node_watch *watch, bool is_on_loop,
                        struct decree_metrics *ret_metrics);

/* As a version, this orders nothing. Its completion runs on the loop thread, and may call the engine. */
#define NODE_ORDER_VISIT UINT32_MAX

/* Queues an order to switch to this version, or with 0 to save, and wakes the loop. Errors: FULL,
 * CLOSED, NOMEM. */
[[nodiscard]] int node_watch_order(struct node_watch *watch, uint32_t version, uint64_t timeout_ms,
                                   decree_machine_done *done, void *argument);

#endif
