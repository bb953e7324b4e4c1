/* SPDX-License-Identifier: MIT */
/* register_outbox.c -- collects the records, messages and answers of a register core; see
 * register_outbox.h. */
#include "register_outbox.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"

#define OUTBOX_CAPACITY_MIN 16u
/* Handling one message or timer adds at most this many items to the outbox. The worst case is an
 * outcome that is sent to all members, plus two new rounds. */
#define UNIT_MESSAGES (4u * DECREE_MEMBERS_MAX)
#define UNIT_QUEUED 8u
#define UNIT_RECORDS 4u

/* --- queues --- */

static bool message_queue_reserve(struct message_queue *queue, uint32_t more)
{
    if (queue->first > 0 && queue->first + queue->count + more > queue->capacity &&
        queue->first >= queue->count) {
        memmove(queue->items, queue->items + queue->first, queue->count * sizeof(*queue->items));
        queue->first = 0;
    }
    return ARRAY_RESERVE(queue->items, queue->capacity, queue->first + queue->count + more,
                         OUTBOX_CAPACITY_MIN);
}

static void message_queue_put(struct message_queue *queue, const struct queued_message *queued)
{
    assert(queue->first + queue->count < queue->capacity);
    queue->items[queue->first + queue->count++] = *queued;
}

bool message_queue_take(struct message_queue *queue, struct queued_message *ret_queued)
{
    if (queue->count == 0)
        return false;
    *ret_queued = queue->items[queue->first++];
    if (--queue->count == 0)
        queue->first = 0;
    return true;
}

void queued_message_drop(struct queued_message *queued)
{
    decree_value_unref(queued->name);
    decree_value_unref(queued->message.value);
}

static void message_queue_release(struct message_queue *queue)
{
    struct queued_message queued;

    while (message_queue_take(queue, &queued))
        queued_message_drop(&queued);
    free(queue->items);
}

/* --- the outbox --- */

void register_outbox_begin(struct register_outbox *outbox)
{
    if (!outbox->taken)
        return;
    for (uint32_t i = 0; i < outbox->record_count; i++)
        decree_value_unref(outbox->records[i].value);
    for (uint32_t i = 0; i < outbox->message_count; i++) {
        decree_value_unref(outbox->names[i]);
        decree_value_unref(outbox->messages[i].value);
    }
    for (uint32_t i = 0; i < outbox->answer_count; i++) {
        const struct decree_register_answer *answer = &outbox->answers[i];

        for (uint32_t j = 0; j < answer->version_count; j++)
            decree_value_unref(answer->versions[j].value);
        free(outbox->answer_values[i].many);
    }
    outbox->record_count = outbox->message_count = outbox->answer_count = 0;
    outbox->taken = false;
}

void register_outbox_show_answers(struct register_outbox *outbox)
{
    for (uint32_t i = 0; i < outbox->answer_count; i++) {
        struct register_outbox_answer *values = &outbox->answer_values[i];

        outbox->answers[i].versions = values->many != NULL ? values->many : &values->one;
    }
}

void register_outbox_release(struct register_outbox *outbox)
{
    register_outbox_show_answers(outbox);
    outbox->taken = true;
    register_outbox_begin(outbox);
    message_queue_release(&outbox->to_acceptor);
    message_queue_release(&outbox->held);
    message_queue_release(&outbox->to_proposer);
    free(outbox->records);
    free(outbox->messages);
    free(outbox->names);
    free(outbox->answers);
    free(outbox->answer_values);
}

static void message_queue_rest(struct message_queue *queue)
{
    if (queue->count > 0)
        return;
    free(queue->items);
    *queue = (struct message_queue){.items = NULL};
}

void register_outbox_rest(struct register_outbox *outbox)
{
    register_outbox_begin(outbox);
    message_queue_rest(&outbox->to_acceptor);
    message_queue_rest(&outbox->held);
    message_queue_rest(&outbox->to_proposer);
    if (outbox->message_count > 0)
        return;
    free(outbox->messages);
    free(outbox->names);
    outbox->messages = NULL;
    outbox->names = NULL;
    outbox->message_capacity = outbox->name_capacity = 0;
}

bool register_outbox_reserve_versions(struct register_outbox *outbox, uint32_t count)
{
    uint32_t messages = outbox->message_count + UNIT_MESSAGES + count * outbox->members.count;

    return ARRAY_RESERVE(outbox->records, outbox->record_capacity,
                         outbox->record_count + UNIT_RECORDS + count, OUTBOX_CAPACITY_MIN) &&
           ARRAY_RESERVE(outbox->messages, outbox->message_capacity, messages,
                         OUTBOX_CAPACITY_MIN) &&
           ARRAY_RESERVE(outbox->names, outbox->name_capacity, messages, OUTBOX_CAPACITY_MIN) &&
           message_queue_reserve(&outbox->to_acceptor, UNIT_QUEUED + count) &&
           message_queue_reserve(&outbox->held, UNIT_QUEUED) &&
           message_queue_reserve(&outbox->to_proposer, UNIT_QUEUED);
}

bool register_outbox_reserve(struct register_outbox *outbox)
{
    return register_outbox_reserve_versions(outbox, 0);
}

bool register_outbox_reserve_answers(struct register_outbox *outbox, uint32_t count)
{
    return ARRAY_RESERVE(outbox->answers, outbox->answer_capacity, count, OUTBOX_CAPACITY_MIN) &&
           ARRAY_RESERVE(outbox->answer_values, outbox->answer_value_capacity, count,
                         OUTBOX_CAPACITY_MIN);
}

bool register_outbox_has_room(const struct register_outbox *outbox)
{
    assert(outbox->durable_bytes <= outbox->appended_bytes);
    return outbox->message_count < REGISTER_OUTBOX_MESSAGES_MAX &&
           outbox->held.count < REGISTER_OUTBOX_MESSAGES_MAX &&
           outbox->appended_bytes - outbox->durable_bytes < REGISTER_OUTBOX_WAITING_BYTES_MAX;
}

uint64_t register_outbox_record(struct register_outbox *outbox, struct decree_value *bytes)
{
    assert(!outbox->taken);
    assert(outbox->record_count < outbox->record_capacity);
    outbox->appended_bytes += bytes->size;
    outbox->records[outbox->record_count++] = (struct decree_register_record){
        .number = ++outbox->appended, .value = bytes};
    return outbox->appended;
}

static struct queued_message queued_message_make(struct decree_value *name,
                                                 const struct decree_register_message *message)
{
    struct queued_message queued = {.message = *message, .name = decree_value_ref(name)};

    queued.message.key = (struct decree_register_key){.data = name->data, .size = name->size};
    decree_value_ref(message->value);
    return queued;
}

/* Adds a queued message to the output for the owner, and takes over its references. */
static void register_outbox_post(struct register_outbox *outbox,
                                 const struct queued_message *queued)
{
    assert(!outbox->taken);
    assert(outbox->message_count < outbox->message_capacity);
    assert(outbox->message_count < outbox->name_capacity);
    assert(queued->message.to != outbox->self);
    outbox->names[outbox->message_count] = queued->name;
    outbox->messages[outbox->message_count++] = queued->message;
}

void register_outbox_send(struct register_outbox *outbox, struct decree_value *name,
                          const struct decree_register_message *message)
{
    struct queued_message queued = queued_message_make(name, message);

    queued.message.from = outbox->self;
    if (queued.message.to == queued.message.from)
        message_queue_put(&outbox->to_acceptor, &queued);
    else
        register_outbox_post(outbox, &queued);
}

static void register_outbox_pass_on(struct register_outbox *outbox,
                                    const struct queued_message *queued)
{
    if (queued->message.to == queued->message.from)
        message_queue_put(&outbox->to_proposer, queued);
    else
        register_outbox_post(outbox, queued);
}

void register_outbox_reply(struct register_outbox *outbox, struct decree_value *name,
                           const struct decree_register_message *message, uint64_t record)
{
    struct queued_message queued = queued_message_make(name, message);

    assert(record <= outbox->appended);
    queued.message.from = outbox->self;
    if (record <= outbox->persisted) {
        register_outbox_pass_on(outbox, &queued);
        return;
    }
    /* Records become durable in order, so the reply waits for all that were appended so far. */
    queued.record = outbox->appended;
    queued.bytes = outbox->appended_bytes;
    outbox->wanted = outbox->appended;
    message_queue_put(&outbox->held, &queued);
}

void register_outbox_persisted(struct register_outbox *outbox, uint64_t record)
{
    assert(record <= outbox->appended);
    if (record > outbox->persisted)
        outbox->persisted = record;
    if (outbox->persisted == outbox->appended)
        outbox->durable_bytes = outbox->appended_bytes;
}

bool register_outbox_release_held(struct register_outbox *outbox)
{
    struct queued_message queued;

    if (outbox->held.count == 0 ||
        outbox->held.items[outbox->held.first].record > outbox->persisted)
        return false;
    (void)message_queue_take(&outbox->held, &queued);
    assert(queued.bytes <= outbox->appended_bytes);
    if (queued.bytes > outbox->durable_bytes)
        outbox->durable_bytes = queued.bytes;
    register_outbox_pass_on(outbox, &queued);
    return true;
}

struct decree_register_answer *register_outbox_answer(struct register_outbox *outbox)
{
    uint32_t place = outbox->answer_count;

    assert(!outbox->taken);
    assert(place < outbox->answer_capacity);
    assert(place < outbox->answer_value_capacity);
    outbox->answer_count++;
    outbox->answer_values[place] = (struct register_outbox_answer){.many = NULL};
    outbox->answers[place] = (struct decree_register_answer){.error = 0};
    return &outbox->answers[place];
}
