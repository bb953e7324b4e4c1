/* SPDX-License-Identifier: MIT */
/* encoded_queue.c -- see encoded_queue.h. */
#include "encoded_queue.h"

#include <assert.h>
#include <stdlib.h>

struct encoded_message *encoded_message_new(size_t size)
{
    struct encoded_message *message = calloc(1, sizeof(*message));
    struct chunk *chunk = chunk_new(size);

    if (message == NULL || chunk == NULL) {
        free(message);
        chunk_unref(chunk);
        return NULL;
    }
    message->chunk = chunk;
    message->size = size;
    return message;
}

void encoded_message_free(struct encoded_message *message)
{
    if (message == NULL)
        return;
    chunk_unref(message->chunk);
    free(message);
}

void encoded_queue_push(struct encoded_queue *queue, struct encoded_message *message)
{
    assert(message->next == NULL);
    if (queue->last == NULL)
        queue->first = message;
    else
        queue->last->next = message;
    queue->last = message;
    queue->bytes += message->size;
}

struct encoded_message *encoded_queue_pop(struct encoded_queue *queue)
{
    struct encoded_message *message = queue->first;

    if (message == NULL)
        return NULL;
    queue->first = message->next;
    if (queue->first == NULL)
        queue->last = NULL;
    message->next = NULL;
    assert(queue->bytes >= message->size);
    queue->bytes -= message->size;
    return message;
}

uint32_t encoded_queue_trim(struct encoded_queue *queue, uint64_t bytes_max)
{
    uint32_t dropped = 0;

    while (queue->bytes > bytes_max && queue->first != queue->last) {
        encoded_message_free(encoded_queue_pop(queue));
        dropped++;
    }
    return dropped;
}

void encoded_queue_release(struct encoded_queue *queue)
{
    struct encoded_message *message;

    while ((message = encoded_queue_pop(queue)) != NULL)
        encoded_message_free(message);
    assert(queue->bytes == 0);
}
