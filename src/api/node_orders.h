/* SPDX-License-Identifier: MIT */
/* node_orders.h -- passes requests to switch or save a machine (decree/machine.h) from the
 * program's threads to the loop. They are called orders here.
 *
 * Any thread queues an order. After each turn the loop tells the engine what is wanted, and completes the orders that are
 * done or late. A node has a turn at each heartbeat, so this needs no timer.
 */
#ifndef DECREE_NODE_NODE_ORDERS_H
#define DECREE_NODE_NODE_ORDERS_H

#include "host.h"

struct node_order;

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

/* Initialises `orders`, which must be all zero before the call. Errors: NOMEM. */
int node_orders_init(struct node_orders *orders);
void node_orders_release(struct node_orders *orders);

/* Queues an order to switch the machine to this version. Version 0 orders a save instead. The
 * caller then wakes the loop. Errors: FULL, CLOSED, NOMEM. */
int node_orders_add(struct node_orders *orders, uint32_t version, uint64_t timeout_ms,
                    decree_machine_done *done, void *argument);

/* The loop thread calls the first function after each turn, and the second before host_close(). */
void node_orders_turn(struct node_orders *orders, struct host *host);
void node_orders_stop(struct node_orders *orders);

#endif
