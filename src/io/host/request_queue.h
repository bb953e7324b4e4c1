/* SPDX-License-Identifier: MIT */
/* request_queue.h -- passes proposals, reads and register requests from any thread to the loop, in
 * order.
 *
 *     threads --push--> [shared stack] --collect--> [list in order] --first, pop--> engine
 *     loop    ------------------append------------------^
 *
 * A request is one allocation with its bytes at the end. Journal, peers and machine share these
 * bytes through the request's value. The queue is limited in bytes, including the requests'
 * headers. A request counts from its push until it leaves for the engine, which has limits of its
 * own.
 */
#ifndef DECREE_NODE_REQUEST_QUEUE_H
#define DECREE_NODE_REQUEST_QUEUE_H

#include <stdatomic.h>
#include <stddef.h>

#include <decree/node.h>

/* Small requests are allocated next to each other in blocks.
 *
 * One thread fills a request, the loop reads it, and the journal's thread reads it again. If each
 * request comes from malloc(), the requests are scattered in memory, and each step waits for the
 * cache of another core. In a block, the processor prefetches the next requests.
 *
 * A block is freed with the last of its pieces. So it suits only pieces that live about equally long.
 */
struct request_blocks { /* begins as all zero */
    /* The block that new pieces come from. It is NULL if there is none, or while a thread takes a
     * piece of it. */
    _Atomic(struct request_block *) open;
};

enum request_kind {
    REQUEST_PROPOSE = 1,
    REQUEST_READ,
    REQUEST_REGISTER,
    REQUEST_SESSION,
    REQUEST_ONCE
};

struct request {
    struct request *next;
    union {
        decree_done *done;
        decree_register_done *answered; /* for REQUEST_REGISTER */
    };
    void *argument;
    /* The request holds one reference to this value while it is queued. */
    struct decree_value value;
    struct request_block *block; /* NULL if the request is from malloc() */
    enum request_kind kind;
    /* The bytes of the value. A register's request has its struct first, then the value, then the
     * key. REQUEST_ONCE has its id first. */
    _Alignas(struct decree_register_request) uint8_t bytes[];
};

static inline const struct decree_register_request *request_of_register(
    const struct request *request)
{
    return (const struct decree_register_request *)(const void *)request->bytes;
}

static inline struct decree_request_id request_id_of(const struct request *request)
{
    return *(const struct decree_request_id *)(const void *)request->bytes;
}

struct request_queue {
    _Atomic(struct request *) shared; /* the requests that threads have pushed, newest first */
    atomic_size_t bytes;              /* the size of the queued requests, for the limit */
    size_t bytes_max;
    struct request_blocks blocks;
    /* Padding, so that the pushing threads and the loop write to different cache lines. */
    uint8_t apart[64];
    /* the collected requests, oldest first; only the loop uses these */
    struct request *first, **last;
    /* popped_bytes is the size of the requests that were popped, but still count in `bytes`. When
     * popped_bytes reaches popped_bytes_max, it is subtracted from `bytes` in one step. */
    size_t popped_bytes, popped_bytes_max;
    uint8_t apart_too[64];
};

/* Makes a read, or a proposal whose `size` bytes the caller fills in. Returns NULL when out of
 * memory. */
struct request *request_new(bool is_read, uint32_t size, decree_done *done, void *argument);

/* Works like request_new() for a proposal that will go into this queue. Any thread may call it. */
struct request *request_new_proposal(struct request_queue *queue, uint32_t size, decree_done *done,
                                     void *argument);

/* These make the requests of decree_node_open_session() and decree_node_propose_once(). They return NULL
 * when out of memory. */
struct request *request_new_session(decree_done *done, void *argument);
struct request *request_new_once(struct decree_request_id id, const void *data, uint32_t size,
                                 decree_done *done, void *argument);

/* Makes a request from a copy of a register's request. Returns NULL when out of memory. */
struct request *request_new_register(const struct decree_register_request *given,
                                     decree_register_done *answered, void *argument);

/* Calls the request's completion with this error. */
void request_fail(const struct request *request, int error);

/* Drops the queue's reference to the request. Its bytes stay as long as others reference the
 * value. */
void request_drop(struct request *request);

void request_queue_init(struct request_queue *queue, size_t bytes_max);

/* Releases the queue, which must be empty. The values of its requests may outlive it. */
void request_queue_release(struct request_queue *queue);

/* Takes ownership of the request, or returns FULL. Any thread may call this. If *ret_wake is set,
 * the caller must wake the loop. */
[[nodiscard]] int request_queue_push(struct request_queue *queue, struct request *request,
                                     bool *ret_wake);

/* Takes ownership of the request and appends it to the list, or returns FULL. This and the
 * following functions are for the loop's thread. */
[[nodiscard]] int request_queue_append(struct request_queue *queue, struct request *request);

/* Moves the requests that other threads have pushed to the loop's own list, in the order in which
 * they were pushed. */
void request_queue_collect(struct request_queue *queue);

/* Returns the oldest request of the list, or NULL. */
struct request *request_queue_first(const struct request_queue *queue);

/* Removes the oldest request from the list, and the caller then owns it. Its bytes stop counting
 * towards the limit a little later, or at once if the list is now empty. */
struct request *request_queue_pop(struct request_queue *queue);

#endif
