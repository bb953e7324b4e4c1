/* SPDX-License-Identifier: MIT */
/* user_frame.h -- the frames that a user's transport moves: a batch of messages, or a piece of one.
 *
 *    0  2    0xdec5
 *    2  1    version of this format, 1
 *    3  1    0
 *    4  4    sender
 *    8  4    receiver
 *   12  4    bytes of the whole batch, at least 1
 *   16  8    cluster id
 *   24  8    number of the batch: rises with each batch, from 1 at the sender's start
 *   32  4    offset in the batch of the bytes that follow
 *   36  4    0
 *   40  8    checksum: XXH3-64 of the bytes that follow, seeded with that of the 40 before
 *   48 ...   bytes of the batch, at least 1, to the end of the frame
 *
 * Numbers are little-endian. The pieces of a batch must arrive in order; a batch with a missing piece is dropped when
 * the next one begins. Memory is allocated only for bytes that have arrived, whatever lengths a frame claims.
 */
#ifndef DECREE_NET_USER_FRAME_H
#define DECREE_NET_USER_FRAME_H

#include <decree/paxos.h>

#include "chunk.h"

/* ---- queues of frames between threads; the owner of a queue must lock it ---- */

struct encoded_message { /* a message, or a piece of one */
    struct encoded_message *next;
    decree_node_id from;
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

/* ---- frames and batches ---- */

#define USER_FRAME_MAGIC 0xdec5u
#define USER_FRAME_VERSION 1u
#define USER_FRAME_HEAD_BYTES 48u

struct user_frame_head {
    decree_node_id from, to;
    uint32_t batch_size, offset;
    uint64_t cluster_id, number;
};

/* Writes the header of a frame whose total size is `size`. The bytes after the header must be
 * filled in already. */
void user_frame_write(const struct user_frame_head *head, uint8_t *frame, size_t size);

/* Parses a frame's head. Returns false if the bytes are not a frame, or if its batch is longer than
 * batch_size_max. */
bool user_frame_read(struct user_frame_head *ret_head, const uint8_t *frame, size_t size,
                     uint32_t batch_size_max);

/* Returns true if the checksum is right. Call user_frame_read() first. */
bool user_frame_is_sound(const uint8_t *frame, size_t size);

/* The pieces of a sender's batch that have arrived. */
struct user_batch {
    uint64_t number;
    uint32_t size, got;          /* the batch's size, and the bytes that have arrived */
    struct encoded_queue pieces; /* the frames, including their heads */
};

/* Adds a frame whose checksum is right to the batch, and takes ownership of the frame. Returns
 * how many frames were dropped. The new frame is dropped if it is a duplicate, or if the piece
 * before it is missing. The pieces of an incomplete batch are dropped when the next batch
 * begins. */
uint32_t user_batch_add(struct user_batch *batch, const struct user_frame_head *head,
                        struct encoded_message *frame);

/* Returns true if all pieces have arrived. */
bool user_batch_is_whole(const struct user_batch *batch);

/* Removes a complete batch, and returns it in one chunk, whose reference the caller gets. The batch
 * begins at *ret_offset. Returns NULL when out of memory, and the batch is then lost. */
struct chunk *user_batch_take(struct user_batch *batch, size_t *ret_offset);

void user_batch_release(struct user_batch *batch);

#endif
