/* SPDX-License-Identifier: MIT */
/* log.c -- the public API of the ordered log: a node with machines/log/ as its machine.
 *
 *     any thread                                  loop thread
 *     decree_log_propose: encode, propose  -> ... decided ... -> apply: enter, under the lock
 *     decree_log_get: copy, under the lock                       done: the index
 *     decree_log_wait, subscriptions: sleep  <--- wake -----------|
 *
 * One lock guards the log. It is held only while an item is added or a batch is looked up, and
 * never during a callback. Items are copied without the lock, because they stay in memory while a
 * reader is registered (log_board.h).
 */
#include <assert.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include <decree/log.h>
#include <uv.h>

#include "array.h"
#include "log_board.h"
#include "log_state.h"
#include "machines.h"
#include "node_inside.h"

/* This lists all subscriptions of a log. Initialise it with zeros. The board's lock guards it. */
struct log_subscriptions {
    struct decree_log_subscription *first;
    bool is_closed;
};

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

/* ---- the list of subscriptions ---- */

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

static int log_subscription_open(struct log_subscriptions *subscriptions, struct log_board *board,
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

static void log_subscription_close(struct decree_log_subscription *subscription)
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

/* Ends and frees all subscriptions, and refuses new ones. The refusal is needed because the node's
 * completions still run afterwards, and may try to subscribe. */
static void log_subscriptions_close(struct log_subscriptions *subscriptions,
                                    struct log_board *board)
{
    uv_mutex_lock(&board->lock);
    subscriptions->is_closed = true;
    uv_mutex_unlock(&board->lock);
    while (subscriptions->first != NULL)
        log_subscription_close(subscriptions->first);
}

/* ---- the log ---- */

/* A command up to this size is encoded on the stack, which saves an allocation. */
#define SMALL_BYTES 1024u
/* A batch takes no further item once it has this size. So its last item may exceed the limit. */
#define BATCH_BYTES_MAX (16u * 1024 * 1024)
#define BATCH_ITEMS_MAX 65536u

struct decree_log {
    struct decree_node *node;
    struct machines machines;
    struct log_board board;
    /* The result of the last applied command. Only the loop thread uses this field and the next. */
    struct ordered_log_result result;
    bool lacks_item; /* An item was lost for lack of memory. */
    struct log_subscriptions subscriptions;
    struct decree_member_options members; /* a copy of the program's options */
    void *members_context;
};

struct proposal { /* This holds a proposal until it is completed. */
    decree_log_done *done;
    void *argument;
    struct decree_log *log;
};

/* ---- the loop thread ---- */

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct decree_log *log = context;

    assert(slot > 0);
    if (log->lacks_item)
        return &log->result;
    log->result = log_board_apply(&log->board, data, size);
    if (log->result.error == DECREE_NOMEM) {
        log->lacks_item = true;
        /* This member lacks the item, but it is decided, and the other members have it. */
        log->result.error = DECREE_LOST;
        node_fail_for_memory();
    }
    return &log->result;
}

/* The state of a save that is under way. It registers as a reader of the board, so that the items
 * stay in memory until they are saved. log_state.h defines the format. */
struct board_save {
    struct log_save *log;
    struct log_reader reader;
};

static void move_reader(struct log_board *board, struct board_save *save)
{
    uv_mutex_lock(&board->lock);
    log_board_read(board, &save->reader, log_save_lowest(save->log));
    uv_mutex_unlock(&board->lock);
}

static void *save_begin(void *context)
{
    struct decree_log *log = context;
    struct log_board *board = &log->board;
    struct board_save *save = log->lacks_item ? NULL : calloc(1, sizeof(*save));

    if (save == NULL)
        return NULL;
    save->log = log_save_new(board->items);
    if (save->log == NULL) {
        free(save);
        return NULL;
    }
    move_reader(board, save);
    return save;
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct log_board *board = &((struct decree_log *)context)->board;
    struct board_save *saving = save;
    int result;

    if (saving->reader.items != board->items)
        return DECREE_LOST; /* a saved state has replaced the log meanwhile */
    result = log_save_next(saving->log, data, size, ret_size);
    move_reader(board, saving);
    return result;
}

static void save_end(void *context, void *save)
{
    struct log_board *board = &((struct decree_log *)context)->board;
    struct board_save *saving = save;

    uv_mutex_lock(&board->lock);
    log_board_end_read(board, &saving->reader);
    uv_mutex_unlock(&board->lock);
    log_save_free(saving->log);
    free(saving);
}

static void *load_begin(void *context)
{
    assert(context != NULL);
    return log_load_new();
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    assert(context != NULL);
    return log_load_next(load, data, size);
}

static int load_end(void *context, void *load, bool accept)
{
    struct log_board *board = &((struct decree_log *)context)->board;
    struct ordered_log *items = accept ? log_load_take(load) : NULL;
    int error = accept && items == NULL ? DECREE_CORRUPT : 0;

    if (items != NULL)
        error = log_board_replace(board, items);
    if (error != 0)
        ordered_log_free(items);
    log_load_free(load);
    return error;
}

static void log_on_changed(void *context, const struct decree_member_list *list)
{
    const struct decree_log *log = context;

    if (log->members.changed != NULL)
        log->members.changed(log->members_context, list);
}

static void log_on_ended(void *context, enum decree_fate fate, const char *text)
{
    struct decree_log *log = context;

    log_board_end(&log->board);
    if (log->members.ended != NULL)
        log->members.ended(log->members_context, fate, text);
}

static void proposed(void *argument, int error, decree_slot slot, void *result)
{
    struct proposal proposal = *(struct proposal *)argument;
    const struct ordered_log_result *entered = result;

    assert(error != 0 || slot > 0);
    free(argument);
    if (proposal.done == NULL)
        return;
    if (error == 0)
        proposal.done(proposal.argument, entered->error, entered->index);
    else
        proposal.done(proposal.argument, error, 0);
}

static void has_read(void *argument, int error, decree_slot, void *result)
{
    struct proposal proposal = *(struct proposal *)argument;

    assert(result == NULL);
    free(argument);
    if (proposal.log->lacks_item)
        error = DECREE_LOST;
    if (proposal.done != NULL)
        proposal.done(proposal.argument, error, error == 0 ? decree_log_last(proposal.log) : 0);
}

/* ---- proposing ---- */

static struct proposal *proposal_new(struct decree_log *log, decree_log_done *done, void *argument)
{
    struct proposal *proposal = malloc(sizeof(*proposal));

    if (proposal != NULL)
        *proposal = (struct proposal){.done = done, .argument = argument, .log = log};
    return proposal;
}

int decree_log_multi_propose(struct decree_log *log, uint64_t request_id,
                             const struct decree_log_value *values, uint32_t value_count,
                             decree_log_done *done, void *argument)
{
    struct log_command command = {.origin = decree_node_self(log->node),
                                  .request_id = request_id,
                                  .value_count = value_count};
    uint8_t small[SMALL_BYTES], *data = small;
    struct proposal *proposal;
    size_t size;
    int error = DECREE_NOMEM;

    if (value_count == 0 || value_count > DECREE_LOG_VALUES_MAX)
        return DECREE_INVALID;
    size = log_command_size(&command, values);
    if (size > LOG_COMMAND_BYTES_MAX)
        return DECREE_TOO_LARGE;
    proposal = proposal_new(log, done, argument);
    if (size > sizeof(small))
        data = malloc(size);
    if (proposal != NULL && data != NULL) {
        log_command_encode(&command, values, data, size);
        error = decree_node_propose(log->node, data, size, proposed, proposal);
    }
    if (error != 0)
        free(proposal);
    if (data != small)
        free(data);
    return error;
}

int decree_log_propose(struct decree_log *log, uint64_t request_id, const void *value, size_t size,
                       decree_log_done *done, void *argument)
{
    struct decree_log_value values[] = {{value, size}};

    assert(value != NULL || size == 0);
    return decree_log_multi_propose(log, request_id, values, 1, done, argument);
}

int decree_log_read(struct decree_log *log, decree_log_done *done, void *argument)
{
    struct proposal *proposal = proposal_new(log, done, argument);
    int error;

    if (proposal == NULL)
        return DECREE_NOMEM;
    error = decree_node_read(log->node, has_read, proposal);
    if (error != 0)
        free(proposal);
    return error;
}

/* ---- batches ---- */

struct batch_size {
    uint32_t items, local;
    size_t values, bytes;
};

/* Looks up at most `count` items from the index `from` on, and computes how much room their copies
 * need. It registers `reader`, so the items stay in memory until log_board_end_read(). Errors:
 * COMPACTED. */
static int look_up(struct decree_log *log, uint64_t from, uint32_t count,
                   struct log_command *commands, struct log_reader *reader,
                   struct batch_size *ret_size)
{
    struct batch_size size = {0};

    uv_mutex_lock(&log->board.lock);
    if (from < ordered_log_first(log->board.items)) {
        uv_mutex_unlock(&log->board.lock);
        return DECREE_COMPACTED;
    }
    log_board_read(&log->board, reader, from);
    while (size.items < count && (size.items == 0 || size.bytes < BATCH_BYTES_MAX)) {
        struct log_command *command = &commands[size.items];
        size_t bytes;

        *command = ordered_log_item(log->board.items, from + size.items, &bytes);
        size.items++;
        size.values += command->value_count;
        size.bytes += bytes;
        if (command->origin == decree_node_self(log->node) && command->request_id != 0)
            size.local++;
    }
    uv_mutex_unlock(&log->board.lock);
    *ret_size = size;
    return 0;
}

static void end_read(struct decree_log *log, struct log_reader *reader)
{
    uv_mutex_lock(&log->board.lock);
    log_board_end_read(&log->board, reader);
    uv_mutex_unlock(&log->board.lock);
}

/* A batch is a single allocation. The arrays of its items, places and values follow this struct,
 * and then the bytes of the values. */
struct whole_batch {
    struct decree_log_batch batch;
    uint8_t rest[];
};

static void fill_item(struct decree_log_item *item, struct log_command *command,
                      struct decree_log_value *values, uint8_t **bytes)
{
    item->origin = command->origin;
    item->request_id = command->request_id;
    item->value_count = command->value_count;
    item->values = values;
    for (uint32_t i = 0; i < item->value_count; i++) {
        struct decree_log_value value = log_command_next(command);

        memcpy(*bytes, value.data, value.size);
        values[i] = (struct decree_log_value){.data = *bytes, .size = value.size};
        *bytes += value.size;
    }
}

static struct decree_log_batch *copy_batch(struct decree_log *log, uint64_t from,
                                           struct log_command *commands,
                                           const struct batch_size *size)
{
    struct decree_log_item *items;
    struct decree_log_place *local;
    struct decree_log_value *values;
    uint8_t *bytes;
    uint32_t local_count = 0;
    struct whole_batch *whole = malloc(sizeof(*whole) + size->items * sizeof(*items) +
                                       size->local * sizeof(*local) +
                                       size->values * sizeof(*values) + size->bytes);

    if (whole == NULL)
        return NULL;
    items = (struct decree_log_item *)(void *)whole->rest;
    local = (struct decree_log_place *)(void *)(items + size->items);
    values = (struct decree_log_value *)(void *)(local + size->local);
    bytes = (uint8_t *)(values + size->values);
    for (uint32_t i = 0; i < size->items; i++) {
        items[i].index = from + i;
        fill_item(&items[i], &commands[i], values, &bytes);
        values += items[i].value_count;
        if (items[i].origin == decree_node_self(log->node) && items[i].request_id != 0)
            local[local_count++] = (struct decree_log_place){items[i].request_id, from + i};
    }
    assert(local_count == size->local);
    whole->batch = (struct decree_log_batch){
        .item_count = size->items, .items = items, .local_count = local_count, .local = local};
    return &whole->batch;
}

int decree_log_get(struct decree_log *log, uint64_t from, uint32_t count,
                   struct decree_log_batch **ret_batch)
{
    uint64_t last = decree_log_last(log);
    uint64_t there = from > last ? 0 : last - from + 1;
    struct batch_size size = {0};
    struct log_reader reader = {0};
    struct log_command *commands;
    struct decree_log_batch *batch = NULL;
    int error;

    if (from == 0)
        return DECREE_INVALID;
    if (count > there)
        count = (uint32_t)there;
    if (count > BATCH_ITEMS_MAX)
        count = BATCH_ITEMS_MAX;
    commands = malloc((count + 1u) * sizeof(*commands));
    if (commands == NULL)
        return DECREE_NOMEM;
    error = look_up(log, from, count, commands, &reader, &size);
    if (error == 0)
        batch = copy_batch(log, from, commands, &size);
    end_read(log, &reader);
    free(commands);
    if (batch == NULL)
        return error != 0 ? error : DECREE_NOMEM;
    batch->last = last;
    *ret_batch = batch;
    return 0;
}

void decree_log_batch_free(struct decree_log_batch *batch)
{
    free(batch);
}

/* ---- asking ---- */

uint64_t decree_log_first(struct decree_log *log)
{
    uint64_t first;

    uv_mutex_lock(&log->board.lock);
    first = ordered_log_first(log->board.items);
    uv_mutex_unlock(&log->board.lock);
    return first;
}

uint64_t decree_log_last(struct decree_log *log)
{
    uint64_t last;

    uv_mutex_lock(&log->board.lock);
    last = ordered_log_last(log->board.items);
    uv_mutex_unlock(&log->board.lock);
    return last;
}

uint64_t decree_log_find(struct decree_log *log, uint64_t request_id)
{
    uint64_t index;

    uv_mutex_lock(&log->board.lock);
    index = ordered_log_find(log->board.items, decree_node_self(log->node), request_id);
    uv_mutex_unlock(&log->board.lock);
    return index;
}

int decree_log_wait(struct decree_log *log, uint64_t index, uint64_t timeout_ms)
{
    return log_board_wait(&log->board, index, timeout_ms);
}

decree_node_id decree_log_self(const struct decree_log *log)
{
    return decree_node_self(log->node);
}

struct decree_node *decree_log_node(struct decree_log *log)
{
    return log->node;
}

void decree_log_status(struct decree_log *log, struct decree_status *ret_status)
{
    decree_node_status(log->node, ret_status);
}

/* ---- subscribing ---- */

int decree_log_subscribe(struct decree_log *log, uint64_t from, decree_log_deliver *deliver,
                         void *argument, struct decree_log_subscription **ret_subscription)
{
    assert(deliver != NULL);
    if (from == 0)
        return DECREE_INVALID;
    return log_subscription_open(&log->subscriptions, &log->board, from, deliver, argument,
                                 ret_subscription);
}

void decree_log_unsubscribe(struct decree_log_subscription *subscription)
{
    if (subscription != NULL)
        log_subscription_close(subscription);
}

/* ---- open and close ---- */

static void release(struct decree_log *log)
{
    log_board_release(&log->board);
    free(log);
}

void decree_log_close(struct decree_log *log)
{
    if (log == NULL)
        return;
    log_subscriptions_close(&log->subscriptions, &log->board);
    decree_node_close(log->node);
    release(log);
}

static void limited(void *argument, int error, decree_slot, void *result)
{
    assert(argument == NULL);
    assert(error != 0 || result != NULL);
}

/* Proposes the log's limits, keep_items and keep_bytes, if the options set any. It does so even if
 * this member's log already has these limits, because another member may have changed them
 * meanwhile. */
static int propose_limits(struct decree_log *log, const struct decree_log_options *options)
{
    struct log_limits wanted = {options->keep_items, options->keep_bytes};
    uint8_t command[LOG_LIMITS_BYTES_MAX];

    if (wanted.items == 0 && wanted.bytes == 0)
        return 0;
    return decree_node_propose(log->node, command, log_limits_encode(&wanted, command), limited,
                               NULL);
}

int decree_log_open(struct decree_log **ret_log, const struct decree_log_options *options,
                    char **ret_error_text)
{
    struct decree_log *log;
    struct decree_node_options node;
    int error;

    assert(ret_log != NULL);
    assert(options != NULL);
    if (ret_error_text != NULL)
        *ret_error_text = NULL;
    log = calloc(1, sizeof(*log));
    if (log == NULL || log_board_init(&log->board) != 0) {
        free(log);
        return DECREE_NOMEM;
    }
    machines_init(&log->machines);
    machines_add(&log->machines, LOG_MACHINE,
                 &(struct decree_machine){.context = log,
                                          .apply = apply,
                                          .save_begin = save_begin,
                                          .save_next = save_next,
                                          .save_end = save_end,
                                          .load_begin = load_begin,
                                          .load_next = load_next,
                                          .load_end = load_end});
    node = options->node;
    node.machine = machines_all(&log->machines);
    log->members = node.members;
    node.members.changed = log_on_changed;
    node.members.ended = log_on_ended;
    log->members_context = node.context;
    /* No program can change what this machine does with old commands. */
    node.machine.without_digest = node.without_save_at_close = true;
    error = node_open_for(&log->node, &node, PROGRAM_LOG, log, ret_error_text);
    if (error != 0) {
        release(log);
        return error;
    }
    error = propose_limits(log, options);
    /* After CLOSED, the node has ended, and members.ended reports why. */
    if (error != 0 && error != DECREE_CLOSED) {
        decree_log_close(log);
        if (ret_error_text != NULL)
            *ret_error_text = strdup(
                error == DECREE_TOO_LARGE
                    ? "value_bytes_max is too small for the command that sets the log's limits"
                    : decree_error_text(error));
        return error;
    }
    *ret_log = log;
    return 0;
}
