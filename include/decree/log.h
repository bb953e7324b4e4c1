/* SPDX-License-Identifier: MIT */
/* log.h -- an ordered log: every member can enter items, and all members have the same items in the
 * same order.
 *
 *     struct decree_log_options options = {
 *         .node = {.name = "n1", .cluster = "n1=127.0.0.1:7001,n2=127.0.0.1:7002", .data_dir = "n1"},
 *     };
 *     decree_log_open(&log, &options, NULL);
 *     decree_log_propose(log, 17, "hello", 5, done, NULL);      done receives the index
 *     decree_log_wait(log, 1, DECREE_LOG_FOREVER);
 *     decree_log_get(log, 1, 100, &batch);                      items 1 to 100, as far as they exist
 *     decree_log_subscribe(log, 1, print, NULL, &subscription); these and all later items
 *
 * An item has an index, from 1 and without gaps; an origin, which is the member where it was
 * proposed; the request id of its proposal; and one or more values. No-ops and internal commands of
 * the cluster have no index. All items of the log are decided: they never change, and are not lost
 * while a quorum of disks survives.
 *
 * A request id other than 0 identifies a request of its origin. If a program proposes the same
 * request again because it does not know the outcome, the item is not entered twice: the completion
 * receives the existing index, or CONFLICT and that index if the values differ. The log remembers
 * the request ids of its last DECREE_LOG_WINDOW items. A request with an older id would be entered
 * again. A member that replaces another one is a new origin, with request ids of its own.
 *
 * Every member keeps all items in memory. An item takes its size and about 24 bytes. The options
 * keep_items and keep_bytes limit the log: then all members drop the same oldest items, and indexes
 * and request ids stay as they are. A dropped item takes 24 bytes until its request id is forgotten.
 *
 * A log runs the threads of its node (node.h), and one for each subscription. Any thread may call
 * any function at any time until decree_log_close(), unless the function's comment says otherwise.
 */
#ifndef DECREE_LOG_H
#define DECREE_LOG_H

#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DECREE_LOG_WINDOW (UINT64_C(1) << 20) /* items with remembered request ids */
#define DECREE_LOG_VALUES_MAX 65536u          /* of one item */
#define DECREE_LOG_FOREVER UINT64_MAX

struct decree_log;
struct decree_log_subscription;

struct decree_log_value {
    const uint8_t *data; /* may be NULL if size is 0 */
    size_t size;
};

struct decree_log_item {
    uint64_t index;        /* from 1, without gaps */
    decree_node_id origin; /* the id of the member where it was proposed */
    uint64_t request_id;   /* 0 if it has none */
    uint32_t value_count;
    const struct decree_log_value *values;
};

/* The index of a request of this member. */
struct decree_log_place {
    uint64_t request_id;
    uint64_t index;
};

struct decree_log_batch {
    uint32_t item_count;
    const struct decree_log_item *items;
    uint32_t local_count; /* items of this member that have a request id */
    const struct decree_log_place *local;
    uint64_t last; /* index of the last item that this member had */
};

#define DECREE_LOG_KEEP_ALL UINT64_MAX

/* The limits are a part of the log, and equal on all members: when a member opens with others than
 * those in force, it proposes its own, and the last decided ones count. So give all members the same
 * ones. 0 leaves a limit as it is; a new log has none. */
struct decree_log_options {
    struct decree_node_options node; /* machine is ignored */
    uint64_t keep_items;             /* drop older ones; DECREE_LOG_KEEP_ALL removes the limit */
    uint64_t keep_bytes;             /* of all values and about 10 bytes for each item; likewise */
};

/* Opens the node and replays its journal. When this returns, the log has all items that this member
 * knew to be decided before. Errors and ret_error_text are those of decree_node_open(). */
int decree_log_open(struct decree_log **ret_log, const struct decree_log_options *options,
                    char **ret_error_text);

/* Ends the subscriptions, completes open requests with LOST, closes the node and frees the memory.
 * Do not call this from a completion or from the callback of a subscription. No other call may run
 * at the same time or later. NULL is allowed. */
void decree_log_close(struct decree_log *log);

/* Called once, on the loop thread. It must not block, but may call all functions of this file that
 * do not block. error is one of these:
 *   0         index is that of the item
 *   CONFLICT  the item at index has the same request id and other values
 *   LOST      the outcome is unknown, as after a close, and the item may still be entered */
typedef void decree_log_done(void *argument, int error, uint64_t index);

/* Proposes an item with one value, which it copies. done, which may be NULL, is called when the
 * item is decided and in the log of this member. After an error, done is not called: FULL (wait for
 * completions), TOO_LARGE (the whole item exceeds the node's value_bytes_max), CLOSED, NOMEM. */
int decree_log_propose(struct decree_log *log, uint64_t request_id, const void *value, size_t size,
                       decree_log_done *done, void *argument);

/* Proposes one item with 1 to DECREE_LOG_VALUES_MAX values. Errors are those of
 * decree_log_propose(), and INVALID. */
int decree_log_multi_propose(struct decree_log *log, uint64_t request_id,
                             const struct decree_log_value *values, uint32_t value_count,
                             decree_log_done *done, void *argument);

/* Returns the items of this member from the index from (1 or more) on: at most count items and
 * about 16 MiB, but at least one if it exists. A batch without items is no error. The caller owns
 * the batch and frees it with decree_log_batch_free(). Errors: INVALID, NOMEM, and COMPACTED if the
 * item was dropped: decree_log_first() returns the first one that is left. */
int decree_log_get(struct decree_log *log, uint64_t from, uint32_t count,
                   struct decree_log_batch **ret_batch);
void decree_log_batch_free(struct decree_log_batch *batch); /* NULL is allowed */

/* Returns the index of the first item that is not dropped: 1 in a log without limits. */
uint64_t decree_log_first(struct decree_log *log);

/* Returns the index of the last item that this member has, or 0 if it has none. */
uint64_t decree_log_last(struct decree_log *log);

/* Returns the index of the item with this request id of this member, which may be dropped, or 0 if
 * it does not exist or its id is forgotten. */
uint64_t decree_log_find(struct decree_log *log, uint64_t request_id);

/* Blocks until this member has the item, but at most for timeout_ms. Do not call this on the loop
 * thread. Returns 0, NOT_FOUND after the timeout, or CLOSED if the node has ended without the item. */
int decree_log_wait(struct decree_log *log, uint64_t index, uint64_t timeout_ms);

/* Asks a majority, and calls done when this member has every item that any member had at the time
 * of this call. done receives the index of the last item. Errors are as for a proposal. */
int decree_log_read(struct decree_log *log, decree_log_done *done, void *argument);

/* Called for each item, in order, on the subscription's own thread. It may block: this delays only
 * its own subscription, because the log itself is the queue. item is valid during the call. A
 * result other than 0 ends the deliveries. */
typedef int decree_log_deliver(void *argument, const struct decree_log_item *item);

/* Delivers all existing and future items from the index from on. Dropped items stay in memory until
 * the subscription has delivered them. But a member that was away never gets the items that its
 * peers have dropped meanwhile, so the index then jumps. No more items come after members.ended.
 * Errors: INVALID, NOMEM, CLOSED, COMPACTED (the item is dropped already), IO (no thread could be
 * started). */
int decree_log_subscribe(struct decree_log *log, uint64_t from, decree_log_deliver *deliver,
                         void *argument, struct decree_log_subscription **ret_subscription);

/* Ends the subscription, waits until its callback has returned, and frees it. Do not call this from
 * the callback, or after decree_log_close(), which frees all subscriptions. */
void decree_log_unsubscribe(struct decree_log_subscription *subscription);

/* Returns this member's id, the origin of its items. */
decree_node_id decree_log_self(const struct decree_log *log);

/* Returns the node, for decree_node_members() and decree_node_change(). Do not propose to it or close
 * it. */
struct decree_node *decree_log_node(struct decree_log *log);

/* Works as decree_node_status(). */
void decree_log_status(struct decree_log *log, struct decree_status *ret_status);

#ifdef __cplusplus
}
#endif

#endif
