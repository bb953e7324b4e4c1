/* SPDX-License-Identifier: MIT */
/* log_subscription.h -- subscriptions to the ordered log: each is a thread that waits for new items
 * (log_board.h), and delivers them. */
#ifndef DECREE_NODE_LOG_SUBSCRIPTION_H
#define DECREE_NODE_LOG_SUBSCRIPTION_H

#include "log_board.h"

/* This lists all subscriptions of a log. Initialise it with zeros. The board's lock guards it. */
struct log_subscriptions {
    struct decree_log_subscription *first;
    bool is_closed;
};

/* These implement decree_log_subscribe() and decree_log_unsubscribe(). */
int log_subscription_open(struct log_subscriptions *subscriptions, struct log_board *board,
                          uint64_t from, decree_log_deliver *deliver, void *argument,
                          struct decree_log_subscription **ret_subscription);
void log_subscription_close(struct decree_log_subscription *subscription);

/* Ends and frees all subscriptions, and refuses new ones. The refusal is needed because the node's
 * completions still run afterwards, and may try to subscribe. */
void log_subscriptions_close(struct log_subscriptions *subscriptions, struct log_board *board);

#endif
