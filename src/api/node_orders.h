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
    struct node_order *taken; /* Only the loop uses this list. */
    uv_mutex_t lock;
    /* The lock guards the following fields. */
    struct node_order *queued;
    bool is_stopped;
    atomic_uint count; /* This counts the orders in both lists, and may be read without the lock. */
};

/* The struct must be all zero. Errors: NOMEM. */
int node_orders_init(struct node_orders *orders);
void node_orders_release(struct node_orders *orders);

/* Queues a switch to the version, or with version 0 a save. The caller then wakes the loop. Errors: FULL, CLOSED, NOMEM. */
int node_orders_add(struct node_orders *orders, uint32_t version, uint64_t timeout_ms,
                    decree_machine_done *done, void *argument);

/* The loop thread calls these after each turn, and before host_close(). */
void node_orders_turn(struct node_orders *orders, struct host *host);
void node_orders_stop(struct node_orders *orders);

#endif
