/* SPDX-License-Identifier: MIT */
/* broadcast.c -- the public API of total order broadcast. It is a node with machines/broadcast/ as
 * its machine.
 *
 * decree_broadcast_send() runs on any thread. It gives the message a sequence number, proposes it,
 * and queues its completion. When the message is decided, broadcast_apply() runs on the loop thread. It holds
 * the message back until all earlier messages of the same sender are delivered, and then delivers it.
 * So this member's own messages are delivered in the order of their completions in the queue.
 *
 * The saved state consists of the program's state and of the messages that are held back
 * (machines.h). If the program has no save functions, nothing is saved, and the journal keeps all
 * messages.
 *
 * One lock guards the sequence numbers and the queue. It is held while a message is proposed, so that
 * messages are proposed in the order of their numbers. It is never held during a callback.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include <decree/broadcast.h>
#include <uv.h>

#include "holdback_state.h"
#include "machines.h"
#include "node_inside.h"
#include "sender.h"

/* This byte identifies the program's state machine in a checkpoint (machines.h). No command begins
 * with it. */
#define PROGRAM_MACHINE 0x01u

/* This holds the completion of a message that this member has sent, until the message is
 * delivered. */
struct waiting {
    struct waiting *next;
    decree_delivered *delivered; /* may be NULL */
    void *argument;
    uint32_t size; /* the size of the message */
};

struct broadcast_read { /* This holds a read that is under way. */
    const struct decree_broadcast *broadcast;
    decree_done *done;
    void *argument;
};

struct decree_broadcast {
    struct decree_node *node;
    struct machines machines;
    decree_deliver *deliver;
    void *context;
    struct decree_member_options members; /* a copy of the program's options */
    void *members_context;
    struct holdback holdback; /* Only the loop thread uses this field and the next. */
    bool lacks_message;       /* A message was lost for lack of memory. */
    uv_mutex_t lock;
    /* The lock guards the following fields. */
    struct sender sender;
    struct waiting *first, **last;
};

/* ---- the loop thread ---- */

/* Takes the completion of this message off the queue, and returns it. Returns NULL unless this
 * member has sent the message since it started. */
static struct waiting *waiting_for(struct decree_broadcast *broadcast,
                                   const struct envelope *message)
{
    struct waiting *waiting = NULL;

    uv_mutex_lock(&broadcast->lock);
    if (sender_delivered(&broadcast->sender, message)) {
        waiting = broadcast->first;
        assert(waiting != NULL);
        broadcast->first = waiting->next;
        if (broadcast->first == NULL)
            broadcast->last = &broadcast->first;
    }
    uv_mutex_unlock(&broadcast->lock);
    return waiting;
}

static void complete(struct waiting *waiting, int error)
{
    if (waiting->delivered != NULL)
        waiting->delivered(waiting->argument, error);
    free(waiting);
}

static void *broadcast_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct decree_broadcast *broadcast = context;
    struct envelope message;

    assert(slot > 0);
    if (broadcast->lacks_message || !holdback_take_in(&broadcast->holdback, data, size)) {
        broadcast->lacks_message = true;
        node_fail_for_memory();
        return NULL;
    }
    while (holdback_next(&broadcast->holdback, &message)) {
        struct waiting *waiting;

        broadcast->deliver(broadcast->context, envelope_member(&message), message.message,
                           message.size);
        waiting = waiting_for(broadcast, &message);
        if (waiting != NULL)
            complete(waiting, 0);
    }
    return NULL;
}

/* Completes all undelivered messages of this member with an error. The node already refuses new
 * messages. */
static void lose_waiting(void *context)
{
    struct decree_broadcast *broadcast = context;
    struct waiting *waiting;

    uv_mutex_lock(&broadcast->lock);
    waiting = broadcast->first;
    broadcast->first = NULL;
    broadcast->last = &broadcast->first;
    sender_give_up(&broadcast->sender);
    uv_mutex_unlock(&broadcast->lock);
    for (struct waiting *next; waiting != NULL; waiting = next) {
        next = waiting->next;
        complete(waiting, DECREE_LOST);
    }
}

static void broadcast_on_changed(void *context, const struct decree_member_list *list)
{
    const struct decree_broadcast *broadcast = context;

    if (broadcast->members.changed != NULL)
        broadcast->members.changed(broadcast->members_context, list);
}

static void broadcast_on_ended(void *context, enum decree_fate fate, const char *text)
{
    struct decree_broadcast *broadcast = context;

    lose_waiting(broadcast);
    if (broadcast->members.ended != NULL)
        broadcast->members.ended(broadcast->members_context, fate, text);
}

/* ---- the state ---- */

static void *broadcast_save_begin(void *context)
{
    struct decree_broadcast *broadcast = context;

    return broadcast->lacks_message ? NULL : holdback_save_new(&broadcast->holdback);
}

static int broadcast_save_next(void *context, void *save, uint8_t *data, size_t size,
                               size_t *ret_size)
{
    assert(context != NULL);
    return holdback_save_next(save, data, size, ret_size);
}

static void broadcast_save_end(void *context, void *save)
{
    assert(context != NULL);
    holdback_save_free(save);
}

static void *broadcast_load_begin(void *context)
{
    assert(context != NULL);
    return holdback_load_new();
}

static int broadcast_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    assert(context != NULL);
    return holdback_load_next(load, data, size);
}

/* Returns true if the loaded state contains the oldest message that this member has sent and not
 * yet delivered. */
static bool broadcast_find_loaded(struct decree_broadcast *broadcast, struct envelope *ret_message)
{
    const struct sender *sender = &broadcast->sender;
    const struct holdback_origin *self;
    bool is_loaded;

    uv_mutex_lock(&broadcast->lock);
    self = &broadcast->holdback.origins[sender->self];
    is_loaded = self->incarnation == sender->incarnation && sender->first < self->next &&
                broadcast->first != NULL;
    if (is_loaded)
        *ret_message = (struct envelope){.origin = sender->self,
                                         .incarnation = sender->incarnation,
                                         .sequence = sender->first,
                                         .size = broadcast->first->size};
    uv_mutex_unlock(&broadcast->lock);
    return is_loaded;
}

/* Completes this member's waiting messages that the loaded state contains. deliver is not called
 * for them, but the state has their effects. */
static void complete_loaded(struct decree_broadcast *broadcast)
{
    struct envelope message;

    while (broadcast_find_loaded(broadcast, &message))
        complete(waiting_for(broadcast, &message), 0);
}

static int broadcast_load_end(void *context, void *load, bool accept)
{
    struct decree_broadcast *broadcast = context;
    int error = accept ? holdback_load_apply(load, &broadcast->holdback) : 0;

    holdback_load_free(load);
    if (accept && error == 0)
        complete_loaded(broadcast);
    return error;
}

static void *ignore(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)context, (void)slot, (void)data, (void)size;
    return NULL;
}

static void add_machines(struct decree_broadcast *broadcast,
                         const struct decree_broadcast_options *options)
{
    struct decree_machine messages = {.context = broadcast,
                                      .apply = broadcast_apply,
                                      .save_begin = broadcast_save_begin,
                                      .save_next = broadcast_save_next,
                                      .save_end = broadcast_save_end,
                                      .load_begin = broadcast_load_begin,
                                      .load_next = broadcast_load_next,
                                      .load_end = broadcast_load_end};
    struct decree_machine program = {.context = options->context,
                                     .apply = ignore,
                                     .save_begin = options->save_begin,
                                     .save_next = options->save_next,
                                     .save_end = options->save_end,
                                     .load_begin = options->load_begin,
                                     .load_next = options->load_next,
                                     .load_end = options->load_end};

    machines_init(&broadcast->machines);
    machines_add(&broadcast->machines, PROGRAM_MACHINE, &program);
    machines_add(&broadcast->machines, ENVELOPE_MACHINE, &messages);
}

/* The completion of a message's proposal. It does nothing, because a decided message may still
 * have to wait for earlier messages of its sender. The program's completion is called at
 * delivery instead. */
static void decided(void *, int error, decree_slot slot, void *result)
{
    assert(error != 0 || slot > 0);
    assert(result == NULL);
}

static void broadcast_on_read(void *argument, int error, decree_slot slot, void *result)
{
    struct broadcast_read reading = *(struct broadcast_read *)argument;

    free(argument);
    if (reading.broadcast->lacks_message)
        reading.done(reading.argument, DECREE_LOST, 0, NULL);
    else
        reading.done(reading.argument, error, slot, result);
}

/* ---- any thread ---- */

/* Gives a message its sequence number, and proposes it. The caller holds the lock. */
static int propose(struct decree_broadcast *broadcast, const void *message, uint32_t size)
{
    struct envelope envelope = {0};
    uint32_t head_size;
    uint8_t *command;
    int error = sender_name(&broadcast->sender, size, &envelope);

    if (error != 0)
        return error;
    command = malloc(ENVELOPE_BYTES_MAX + (size_t)size);
    if (command == NULL)
        return DECREE_NOMEM;
    head_size = envelope_write(&envelope, command);
    if (size > 0)
        memcpy(command + head_size, message, size);
    error = decree_node_propose(broadcast->node, command, (size_t)head_size + size, decided,
                                broadcast);
    free(command);
    return error;
}

int decree_broadcast_send(struct decree_broadcast *broadcast, const void *message, size_t size,
                          decree_delivered *delivered, void *argument)
{
    struct waiting *waiting;
    int error;

    assert(message != NULL || size == 0);
    if (size > UINT32_MAX - ENVELOPE_BYTES_MAX)
        return DECREE_TOO_LARGE;
    waiting = malloc(sizeof(*waiting));
    if (waiting == NULL)
        return DECREE_NOMEM;
    *waiting = (struct waiting){
        .delivered = delivered, .argument = argument, .size = (uint32_t)size};
    uv_mutex_lock(&broadcast->lock);
    error = propose(broadcast, message, (uint32_t)size);
    if (error == 0) {
        sender_sent(&broadcast->sender, (uint32_t)size);
        *broadcast->last = waiting;
        broadcast->last = &waiting->next;
    }
    uv_mutex_unlock(&broadcast->lock);
    if (error != 0)
        free(waiting);
    return error;
}

int decree_broadcast_read(struct decree_broadcast *broadcast, decree_done *done, void *argument)
{
    struct broadcast_read *reading = malloc(sizeof(*reading));
    int error;

    assert(done != NULL);
    if (reading == NULL)
        return DECREE_NOMEM;
    *reading = (struct broadcast_read){.broadcast = broadcast, .done = done, .argument = argument};
    error = decree_node_read(broadcast->node, broadcast_on_read, reading);
    if (error != 0)
        free(reading);
    return error;
}

decree_node_id decree_broadcast_self(const struct decree_broadcast *broadcast)
{
    return decree_node_self(broadcast->node);
}

struct decree_node *decree_broadcast_node(struct decree_broadcast *broadcast)
{
    return broadcast->node;
}

void decree_broadcast_status(struct decree_broadcast *broadcast, struct decree_status *ret_status)
{
    decree_node_status(broadcast->node, ret_status);
}

/* ---- open and close ---- */

/* Begins to number this member's messages. That is possible only after the node has opened, and
 * knows its incarnation. */
static void start_sender(struct decree_broadcast *broadcast)
{
    struct decree_status status;

    decree_node_status(broadcast->node, &status);
    assert(status.incarnation > 0);
    uv_mutex_lock(&broadcast->lock);
    sender_init(&broadcast->sender, decree_node_self(broadcast->node), status.incarnation);
    uv_mutex_unlock(&broadcast->lock);
}

static void broadcast_release(struct decree_broadcast *broadcast)
{
    holdback_release(&broadcast->holdback);
    uv_mutex_destroy(&broadcast->lock);
    free(broadcast);
}

int decree_broadcast_open(struct decree_broadcast **ret_broadcast,
                          const struct decree_broadcast_options *options, char **ret_error_text)
{
    struct decree_broadcast *broadcast;
    struct decree_node_options node;
    int error;

    assert(ret_broadcast != NULL);
    assert(options != NULL && options->deliver != NULL);
    if (ret_error_text != NULL)
        *ret_error_text = NULL;
    broadcast = calloc(1, sizeof(*broadcast));
    if (broadcast == NULL || uv_mutex_init(&broadcast->lock) != 0) {
        free(broadcast);
        return DECREE_NOMEM;
    }
    broadcast->deliver = options->deliver;
    broadcast->context = options->context;
    broadcast->last = &broadcast->first;
    holdback_init(&broadcast->holdback);
    broadcast->members = options->node.members;
    node = options->node;
    node.members.changed = broadcast_on_changed;
    node.members.ended = broadcast_on_ended;
    broadcast->members_context = node.context;
    add_machines(broadcast, options);
    if (!machines_is_complete(&broadcast->machines.by_byte[PROGRAM_MACHINE])) {
        if (ret_error_text != NULL)
            *ret_error_text = strdup(MACHINES_INCOMPLETE);
        broadcast_release(broadcast);
        return DECREE_INVALID;
    }
    node.machine = machines_all(&broadcast->machines);
    node.machine.without_digest = true;
    error = node_open_for(&broadcast->node, &node, PROGRAM_BROADCAST, broadcast, ret_error_text);
    if (error != 0) {
        broadcast_release(broadcast);
        return error;
    }
    node_refuse_exports(broadcast->node);
    start_sender(broadcast);
    *ret_broadcast = broadcast;
    return 0;
}

void decree_broadcast_close(struct decree_broadcast *broadcast)
{
    if (broadcast == NULL)
        return;
    node_close_with(broadcast->node, lose_waiting, broadcast);
    broadcast_release(broadcast);
}
