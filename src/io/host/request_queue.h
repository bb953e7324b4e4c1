/* SPDX-License-Identifier: MIT */
/* request_queue.h -- proposals, reads and requests of registers on their way from any thread to the loop, in order.
 *
 *     threads --push--> [shared stack] --collect--> [list in order] --first, pop--> engine
 *     loop    ------------------append------------------^
 *
 * A request is one piece of memory with its bytes at the end; the value in it hands the same bytes to
 * journal, peers and machine. Bounded by bytes, headers counted; the bound is checked where
 * requests come in and freed when they leave for the engine, which has bounds of its own.
 */
#ifndef DECREE_NODE_REQUEST_QUEUE_H
#define DECREE_NODE_REQUEST_QUEUE_H

#include <stdatomic.h>

#include <decree/node.h>

#include "request_block.h"

enum request_kind { REQUEST_PROPOSE = 1, REQUEST_READ, REQUEST_REGISTER };

struct request {
    struct request *next;
    union {
        decree_done *done;
        decree_register_done *answered; /* of a register */
    };
    void *argument;
    /* A reference of it belongs to the request as long as it is queued. */
    struct decree_value value;
    struct request_block *block; /* NULL: it is from malloc() */
    enum request_kind kind;
    /* The value's. For a register: its struct, the value's, and the key's. */
    _Alignas(struct decree_register_request) uint8_t bytes[];
};

static inline const struct decree_register_request *request_of_register(
    const struct request *request)
{
    return (const struct decree_register_request *)(const void *)request->bytes;
}

struct request_queue {
    _Atomic(struct request *) shared; /* newest first */
    atomic_size_t bytes;              /* charged to what is in stack and list */
    size_t bytes_max;
    struct request_blocks blocks;
    uint8_t apart[64];                     /* so that the threads share no line of the cache */
    struct request *first, **last;         /* the loop's list */
    size_t popped_bytes, popped_bytes_max; /* still charged */
    uint8_t apart_too[64];
};

/* A proposal with size bytes to be filled in, or a read with none; NULL when out of memory. */
struct request *request_new(bool is_read, uint32_t size, decree_done *done, void *argument);

/* Any thread. A proposal for this queue, otherwise as above. */
struct request *request_new_proposal(struct request_queue *queue, uint32_t size, decree_done *done,
                                     void *argument);

/* A copy of a register's request; NULL when out of memory. */
struct request *request_new_register(const struct decree_register_request *request,
                                     decree_register_done *answered, void *argument);

/* Tells who asked that nothing came of it. */
void request_fail(const struct request *request, int error);

/* Drops the queue's reference; the bytes live on as long as others hold the value. */
void request_drop(struct request *request);

void request_queue_init(struct request_queue *queue, size_t bytes_max);

/* The queue is empty. Values may outlive it. */
void request_queue_release(struct request_queue *queue);

/* Any thread. Takes the request, or FULL. ret_wake: the loop must be woken, as nobody else has done
 * it. */
int request_queue_push(struct request_queue *queue, struct request *request, bool *ret_wake);

/* The loop's thread, like all below. Takes the request to the end of the list, or FULL. */
int request_queue_append(struct request_queue *queue, struct request *request);

/* Moves what was pushed to the list, in the order of pushing. */
void request_queue_collect(struct request_queue *queue);

/* The oldest of the list, or NULL. */
struct request *request_queue_first(const struct request_queue *queue);

/* Takes the first off the list; the caller owns it. Room is given back in portions, and whenever the list is empty. */
struct request *request_queue_pop(struct request_queue *queue);

#endif
