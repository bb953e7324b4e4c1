/* SPDX-License-Identifier: MIT */
/* request_queue.c -- a stack that any thread pushes to and the loop empties at once.
 *
 * A push is one compare-and-swap. The loop takes the whole stack with one atomic exchange. No
 * element is ever popped alone, so the ABA problem cannot arise. Only the thread that pushes onto
 * an empty stack wakes the loop. The loop reverses the stack to get the order of pushing.
 */
#include "request_queue.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "value.h"

/* ---- blocks ---- */

/* There is no lock. Instead, a thread removes the open block from struct request_blocks while it
 * allocates from it, and then puts it back. A thread that finds no block there opens a new one. */

#define REQUEST_BLOCK_PIECE_BYTES_MAX 1024u

#define LINE_BYTES 64u /* the size of a cache line */
#define BLOCK_BYTES (16u << 10)

struct request_block {
    /* The block's reference count. It starts at BLOCK_BYTES, which exceeds any possible number of
     * pieces. So allocating a piece need not write to this cache line. Closing the block subtracts
     * the references that no piece has used. */
    atomic_uint_least32_t pieces;
    uint8_t apart[LINE_BYTES];
    uint32_t used, taken;
    uint8_t bytes[];
};

static void forget_pieces(struct request_block *block, uint32_t count)
{
    if (atomic_fetch_sub_explicit(&block->pieces, count, memory_order_acq_rel) == count)
        free(block);
}

static void close_block(struct request_block *block)
{
    if (block != NULL)
        forget_pieces(block, BLOCK_BYTES - block->taken);
}

static struct request_block *open_block(void)
{
    struct request_block *block = malloc(sizeof(*block) + BLOCK_BYTES);

    if (block == NULL)
        return NULL;
    atomic_init(&block->pieces, BLOCK_BYTES);
    block->used = (uint32_t)(-(uintptr_t)block->bytes % LINE_BYTES);
    block->taken = 0;
    return block;
}

/* Allocates a piece, and returns it and its block. Returns NULL when out of memory. */
static void *request_blocks_take(struct request_blocks *blocks, size_t size,
                                 struct request_block **ret_block)
{
    struct request_block *block = atomic_exchange_explicit(&blocks->open, NULL,
                                                           memory_order_acquire);
    uint32_t rounded = ((uint32_t)size + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
    void *piece;

    assert(size > 0 && size <= REQUEST_BLOCK_PIECE_BYTES_MAX);
    if (block == NULL || block->used + rounded > BLOCK_BYTES) {
        close_block(block);
        if ((block = open_block()) == NULL)
            return NULL;
    }
    piece = block->bytes + block->used;
    block->used += rounded;
    block->taken++;
    *ret_block = block;
    close_block(atomic_exchange_explicit(&blocks->open, block, memory_order_acq_rel));
    return piece;
}

/* Frees one piece of the block. Call this once for each piece. */
static void request_block_give_back(struct request_block *block)
{
    forget_pieces(block, 1);
}

/* Gives up the block from which new pieces are allocated. Pieces that are still in use stay
 * valid. */
static void request_blocks_release(struct request_blocks *blocks)
{
    close_block(atomic_exchange_explicit(&blocks->open, NULL, memory_order_acquire));
}

/* ---- requests ---- */

/* Proposals are allocated in blocks once the queue holds this many bytes. */
#define BURST_BYTES 1024u
/* The bytes of popped requests are subtracted from the queue's size in batches. One batch is
 * 1/PORTIONS of the queue's limit. */
#define PORTIONS 1024u

static size_t charge_of(const struct request *request)
{
    size_t bytes = sizeof(*request) + request->value.size;

    if (request->kind == REQUEST_REGISTER)
        bytes += sizeof(struct decree_register_request) + request_of_register(request)->key.size;
    return bytes;
}

static void release_request(struct decree_value *value)
{
    struct request *request = (void *)((char *)value - offsetof(struct request, value));

    if (request->block != NULL)
        request_block_give_back(request->block);
    else
        free(request);
}

/* Allocates a request from the blocks, or with malloc() if `blocks` is NULL. */
static struct request *allocate(struct request_blocks *blocks, enum request_kind kind, size_t size,
                                uint32_t value_size)
{
    struct request_block *block = NULL;
    struct request *request = blocks != NULL
                                  ? request_blocks_take(blocks, sizeof(*request) + size, &block)
                                  : malloc(sizeof(*request) + size);

    assert(size >= value_size);
    if (request == NULL)
        return NULL;
    request->next = NULL;
    request->block = block;
    request->kind = kind;
    request->value = (struct decree_value){
        .refs = 1, .size = value_size, .data = request->bytes, .release = release_request};
    return request;
}

static struct request *with_callback(struct request *request, decree_done *done, void *argument)
{
    assert(done != NULL);
    if (request == NULL)
        return NULL;
    request->done = done;
    request->argument = argument;
    return request;
}

struct request *request_new(bool is_read, uint32_t size, decree_done *done, void *argument)
{
    assert(!is_read || size == 0);
    return with_callback(allocate(NULL, is_read ? REQUEST_READ : REQUEST_PROPOSE, size, size), done,
                         argument);
}

/* A proposal is allocated in a block only during a burst, so that a thousand idle groups keep no
 * blocks. A nearly full queue uses no blocks either, because a refused proposal would leave a hole
 * in its block. */
struct request *request_new_proposal(struct request_queue *queue, uint32_t size, decree_done *done,
                                     void *argument)
{
    size_t queued = atomic_load_explicit(&queue->bytes, memory_order_relaxed);
    bool gets_block = size <= REQUEST_BLOCK_PIECE_BYTES_MAX - sizeof(struct request) &&
                      queued >= BURST_BYTES &&
                      queued + REQUEST_BLOCK_PIECE_BYTES_MAX <= queue->bytes_max;

    return with_callback(allocate(gets_block ? &queue->blocks : NULL, REQUEST_PROPOSE, size, size),
                         done, argument);
}

struct request *request_new_session(decree_done *done, void *argument)
{
    return with_callback(allocate(NULL, REQUEST_SESSION, 0, 0), done, argument);
}

struct request *request_new_once(struct decree_request_id id, const void *data, uint32_t size,
                                 decree_done *done, void *argument)
{
    struct request *request = allocate(NULL, REQUEST_ONCE, sizeof(id) + size, size);

    if (request == NULL)
        return NULL;
    memcpy(request->bytes, &id, sizeof(id));
    if (size > 0)
        memcpy(request->bytes + sizeof(id), data, size);
    request->value.data += sizeof(id);
    return with_callback(request, done, argument);
}

struct request *request_new_register(const struct decree_register_request *given,
                                     decree_register_done *answered, void *argument)
{
    uint32_t value_size = given->value == NULL ? 0 : given->value->size;
    size_t size = sizeof(*given) + value_size + given->key.size;
    struct request *request = allocate(NULL, REQUEST_REGISTER, size, value_size);
    struct decree_register_request *copy;
    uint8_t *bytes;

    assert(answered != NULL);
    if (request == NULL)
        return NULL;
    request->answered = answered;
    request->argument = argument;
    copy = (struct decree_register_request *)(void *)request->bytes;
    request->value.data = bytes = (uint8_t *)(copy + 1);
    if (value_size > 0)
        memcpy(bytes, given->value->data, value_size);
    memcpy(bytes + value_size, given->key.data, given->key.size);
    *copy = *given;
    copy->key.data = bytes + value_size;
    copy->value = given->value == NULL ? NULL : &request->value;
    return request;
}

void request_fail(const struct request *request, int error)
{
    struct decree_register_answer answer = {.error = error};

    assert(error < 0);
    if (request->kind == REQUEST_REGISTER)
        request->answered(request->argument, &answer);
    else
        request->done(request->argument, error, 0, NULL);
}

void request_drop(struct request *request)
{
    value_unref(&request->value);
}

void request_queue_init(struct request_queue *queue, size_t bytes_max)
{
    assert(bytes_max > 0);
    atomic_init(&queue->shared, NULL);
    atomic_init(&queue->bytes, 0);
    queue->bytes_max = bytes_max;
    atomic_init(&queue->blocks.open, NULL);
    queue->first = NULL;
    queue->last = &queue->first;
    queue->popped_bytes = 0;
    queue->popped_bytes_max = bytes_max / PORTIONS;
}

void request_queue_release(struct request_queue *queue)
{
    request_blocks_release(&queue->blocks);
}

/* Adds the bytes to the queue's size, or returns false if they exceed its limit. An empty queue
 * accepts a request of any size. */
static bool charge(struct request_queue *queue, size_t bytes)
{
    size_t before = atomic_fetch_add_explicit(&queue->bytes, bytes, memory_order_relaxed);

    if (before == 0 || before + bytes <= queue->bytes_max)
        return true;
    atomic_fetch_sub_explicit(&queue->bytes, bytes, memory_order_relaxed);
    return false;
}

int request_queue_push(struct request_queue *queue, struct request *request, bool *ret_wake)
{
    struct request *top;

    assert(request->next == NULL);
    if (!charge(queue, charge_of(request)))
        return DECREE_FULL;
    top = atomic_load_explicit(&queue->shared, memory_order_relaxed);
    do
        request->next = top;
    while (!atomic_compare_exchange_weak_explicit(&queue->shared, &top, request,
                                                  memory_order_release, memory_order_relaxed));
    *ret_wake = top == NULL;
    return 0;
}

int request_queue_append(struct request_queue *queue, struct request *request)
{
    assert(request->next == NULL);
    if (!charge(queue, charge_of(request)))
        return DECREE_FULL;
    *queue->last = request;
    queue->last = &request->next;
    return 0;
}

void request_queue_collect(struct request_queue *queue)
{
    struct request *newest, *list = NULL;

    if (atomic_load_explicit(&queue->shared, memory_order_relaxed) == NULL)
        return;
    newest = atomic_exchange_explicit(&queue->shared, NULL, memory_order_acquire);
    if (newest == NULL)
        return;
    for (struct request *request = newest, *older; request != NULL; request = older) {
        older = request->next;
        request->next = list;
        list = request;
    }
    *queue->last = list;
    queue->last = &newest->next;
    assert(newest->next == NULL);
}

struct request *request_queue_first(const struct request_queue *queue)
{
    return queue->first;
}

struct request *request_queue_pop(struct request_queue *queue)
{
    struct request *request = queue->first;

    assert(request != NULL);
    queue->first = request->next;
    if (queue->first == NULL)
        queue->last = &queue->first;
    request->next = NULL;
    queue->popped_bytes += charge_of(request);
    if (queue->first == NULL || queue->popped_bytes >= queue->popped_bytes_max) {
        atomic_fetch_sub_explicit(&queue->bytes, queue->popped_bytes, memory_order_relaxed);
        queue->popped_bytes = 0;
    }
    return request;
}
