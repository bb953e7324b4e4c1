/* SPDX-License-Identifier: MIT */
/* log_subscription.c -- runs the threads that deliver new items of the ordered log to
 * subscribers. */
#include "log_subscription.h"

#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>

#include "array.h"

/* A subscription looks up at most this many items each time it takes the board's lock. */
#define RUN_ITEMS 64u
/* After a failed allocation, a subscription sleeps this long before it tries again. */
#define NO_MEMORY_MS 20u

struct decree_log_subscription {
    struct decree_log_subscription *next;
    struct log_subscriptions *siblings;
    struct log_board *board;
    struct log_reader reader; /* guarded by the board's lock */
    decree_log_deliver *deliver;
    void *argument;
    uv_thread_t thread;
    bool ending; /* The thread is asked to end. The board's lock guards this field. */
    /* The index of the next item to deliver. Only the subscription's thread uses this field and the
     * following ones. */
    uint64_t index;
    struct decree_log_value *values;
    uint32_t value_capacity;
};

/* ---- the thread of a subscription ---- */

/* Waits for the next item, and leaves the subscription's reader at a log that has it. The caller
 * holds the board's lock. */
static void await_item(struct decree_log_subscription *subscription)
{
    struct log_board *board = subscription->board;

    while (!subscription->ending && ordered_log_last(board->items) < subscription->index) {
        log_board_read(board, &subscription->reader,
                       subscription->index); /* A load may have replaced board->items. */
        log_board_sleep(board);
    }
    if (subscription->index < ordered_log_readable(board->items)) {
        /* A loaded state lacks the next item. The log that it has replaced may still have it. */
        if (subscription->index <= ordered_log_last(subscription->reader.items))
            return;
        subscription->index = ordered_log_readable(board->items);
    }
    log_board_read(board, &subscription->reader, subscription->index);
}

/* Waits for new items, stores them in `commands`, and returns their number. Returns 0 when the
 * subscription ends. */
static uint32_t next_run(struct decree_log_subscription *subscription, struct log_command *commands)
{
    struct log_board *board = subscription->board;
    const struct log_reader *reader = &subscription->reader;
    uint32_t count = 0;

    uv_mutex_lock(&board->lock);
    await_item(subscription);
    while (!subscription->ending && count < RUN_ITEMS &&
           subscription->index + count <= ordered_log_last(reader->items)) {
        commands[count] = ordered_log_item(reader->items, subscription->index + count, NULL);
        count++;
    }
    uv_mutex_unlock(&board->lock);
    return count;
}

static bool is_ending(struct decree_log_subscription *subscription)
{
    bool ending;

    uv_mutex_lock(&subscription->board->lock);
    ending = subscription->ending;
    uv_mutex_unlock(&subscription->board->lock);
    return ending;
}

static bool deliver_command(struct decree_log_subscription *subscription,
                            struct log_command *command)
{
    struct decree_log_item item = {.index = subscription->index,
                                   .origin = command->origin,
                                   .request_id = command->request_id,
                                   .value_count = command->value_count};

    /* Retry until there is memory, because no item may be skipped. */
    while (!ARRAY_RESERVE(subscription->values, subscription->value_capacity, command->value_count,
                          1)) {
        if (is_ending(subscription))
            return false;
        uv_sleep(NO_MEMORY_MS);
    }
    for (uint32_t i = 0; i < item.value_count; i++)
        subscription->values[i] = log_command_next(command);
    item.values = subscription->values;
    subscription->index++;
    return subscription->deliver(subscription->argument, &item) == 0;
}

static void deliver_all(struct decree_log_subscription *subscription)
{
    struct log_command commands[RUN_ITEMS];
    uint32_t count;

    while ((count = next_run(subscription, commands)) > 0)
        for (uint32_t i = 0; i < count; i++)
            if (!deliver_command(subscription, &commands[i]) || is_ending(subscription))
                return;
}

static void run_subscription(void *argument)
{
    struct decree_log_subscription *subscription = argument;
    sigset_t all;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
    deliver_all(subscription);
    uv_mutex_lock(&subscription->board->lock);
    log_board_end_read(subscription->board, &subscription->reader);
    uv_mutex_unlock(&subscription->board->lock);
}

/* ---- open and close ---- */

/* Starts the subscription's thread, adds it to the log's list, and registers it as a reader. That
 * keeps the items from its index on in memory. The caller holds the board's lock, for which the new
 * thread waits. Errors: CLOSED, COMPACTED, IO. */
static int enlist(struct decree_log_subscription *subscription)
{
    struct log_board *board = subscription->board;

    if (subscription->siblings->is_closed)
        return DECREE_CLOSED;
    if (subscription->index < ordered_log_first(board->items))
        return DECREE_COMPACTED;
    if (uv_thread_create(&subscription->thread, run_subscription, subscription) != 0)
        return DECREE_IO;
    log_board_read(board, &subscription->reader, subscription->index);
    subscription->next = subscription->siblings->first;
    subscription->siblings->first = subscription;
    return 0;
}

static void delist(struct decree_log_subscription *subscription)
{
    struct decree_log_subscription **link = &subscription->siblings->first;

    while (*link != subscription)
        link = &(*link)->next;
    *link = subscription->next;
}

int log_subscription_open(struct log_subscriptions *subscriptions, struct log_board *board,
                          uint64_t from, decree_log_deliver *deliver_item, void *argument,
                          struct decree_log_subscription **ret_subscription)
{
    struct decree_log_subscription *subscription = calloc(1, sizeof(*subscription));
    int error;

    assert(from > 0);
    if (subscription == NULL)
        return DECREE_NOMEM;
    subscription->siblings = subscriptions;
    subscription->board = board;
    subscription->deliver = deliver_item;
    subscription->argument = argument;
    subscription->index = from;
    uv_mutex_lock(&board->lock);
    error = enlist(subscription);
    uv_mutex_unlock(&board->lock);
    if (error != 0) {
        free(subscription);
        return error;
    }
    *ret_subscription = subscription;
    return 0;
}

void log_subscription_close(struct decree_log_subscription *subscription)
{
    struct log_board *board = subscription->board;

    uv_mutex_lock(&board->lock);
    delist(subscription);
    subscription->ending = true;
    uv_cond_broadcast(&board->grown);
    uv_mutex_unlock(&board->lock);
    uv_thread_join(&subscription->thread);
    free(subscription->values);
    free(subscription);
}

void log_subscriptions_close(struct log_subscriptions *subscriptions, struct log_board *board)
{
    uv_mutex_lock(&board->lock);
    subscriptions->is_closed = true;
    uv_mutex_unlock(&board->lock);
    while (subscriptions->first != NULL)
        log_subscription_close(subscriptions->first);
}
