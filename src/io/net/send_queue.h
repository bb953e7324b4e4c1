/* SPDX-License-Identifier: MIT */
/* send_queue.h -- a queue of frames (encoded messages) that wait for a connection. Its size is limited in bytes.
 *
 * Only the first frame can be written in part. The queue knows how much of it is written, and does not drop it to
 * make room.
 */
#ifndef DECREE_NET_SEND_QUEUE_H
#define DECREE_NET_SEND_QUEUE_H

#include "codec.h"

struct send_queue {
    struct frame *first, *last;
    uint64_t bytes; /* the bytes that are still to be written */
    size_t written; /* the bytes of `first` that are written */
};

static inline bool send_queue_is_empty(const struct send_queue *queue)
{
    return queue->first == NULL;
}

/* Appends the frame, and takes ownership of it. */
void send_queue_push(struct send_queue *queue, struct frame *frame);

/* Frees the oldest frames until at most bytes_max bytes are left. The newest frame and a partly
 * written frame are always kept. Returns the number of freed frames. */
uint32_t send_queue_trim(struct send_queue *queue, uint64_t bytes_max);

/* Removes and returns the oldest frame, which must not be partly written. Returns NULL if the queue
 * is empty. */
struct frame *send_queue_pop(struct send_queue *queue);

/* Frees the oldest frame if it is partly written, because its rest is useless on another
 * connection. Returns the number of freed frames, 0 or 1. */
uint32_t send_queue_drop_begun(struct send_queue *queue);

/* Frees all frames; returns how many. */
uint32_t send_queue_clear(struct send_queue *queue);

/* Lists the next buffers to write, oldest first, and at most pieces_max of them. Returns their
 * number, and their total size in *ret_bytes. */
uint32_t send_queue_gather(const struct send_queue *queue, struct iovec *ret_pieces,
                           uint32_t pieces_max, size_t *ret_bytes);

/* Reports that this many bytes from the front are written. Frees the frames that are complete, and
 * returns how many. */
uint32_t send_queue_written(struct send_queue *queue, size_t bytes);

/* Moves the oldest frames to the empty queue `to`: as many as fit into bytes_max, but at least
 * one. */
void send_queue_split(struct send_queue *queue, struct send_queue *to, size_t bytes_max);

#endif
