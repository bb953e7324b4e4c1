/* SPDX-License-Identifier: MIT */
/* encoded_queue.h -- queues of encoded messages between threads, each message in a chunk of its own. The owner of a
 * queue must lock it.
 */
#ifndef DECREE_NET_ENCODED_QUEUE_H
#define DECREE_NET_ENCODED_QUEUE_H

#include <decree/paxos.h>

#include "chunk.h"

struct encoded_message { /* a message, or a piece of one */
    struct encoded_message *next;
    decree_node_id from, to;
    size_t size;
    struct chunk *chunk; /* holds size bytes */
};

struct encoded_queue { /* A struct of all zeros is an empty queue. */
    struct encoded_message *first, *last;
    uint64_t bytes;
};

/* Returns a message with room for size bytes; NULL when out of memory. */
struct encoded_message *encoded_message_new(size_t size);
void encoded_message_free(struct encoded_message *message); /* NULL is fine */

void encoded_queue_push(struct encoded_queue *queue, struct encoded_message *message);
/* Removes and returns the oldest message, or NULL if the queue is empty. */
struct encoded_message *encoded_queue_pop(struct encoded_queue *queue);

/* Frees the oldest messages until at most bytes_max bytes are left. The newest message is always
 * kept. Returns the number of freed messages. */
uint32_t encoded_queue_trim(struct encoded_queue *queue, uint64_t bytes_max);
void encoded_queue_release(struct encoded_queue *queue);

#endif
