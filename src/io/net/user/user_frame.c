/* SPDX-License-Identifier: MIT */
/* user_frame.c -- see user_frame.h. */
#include "user_frame.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "checksum.h"

/* ---- queues ---- */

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

/* ---- frames and batches ---- */

#define HEAD_BYTES USER_FRAME_HEAD_BYTES
#define SUMMED_BYTES 40u /* the bytes of the head that the checksum covers */

static uint64_t user_frame_checksum(const uint8_t *frame, size_t size)
{
    return checksum(frame + HEAD_BYTES, size - HEAD_BYTES, checksum(frame, SUMMED_BYTES, 0));
}

void user_frame_write(const struct user_frame_head *head, uint8_t *frame, size_t size)
{
    struct writer writer;

    assert(size > HEAD_BYTES);
    writer_init(&writer, frame, HEAD_BYTES);
    write_u16(&writer, USER_FRAME_MAGIC);
    write_u8(&writer, USER_FRAME_VERSION);
    write_u8(&writer, 0);
    write_u32(&writer, head->from);
    write_u32(&writer, head->to);
    write_u32(&writer, head->batch_size);
    write_u64(&writer, head->cluster_id);
    write_u64(&writer, head->number);
    write_u32(&writer, head->offset);
    write_u32(&writer, 0);
    write_u64(&writer, user_frame_checksum(frame, size));
    assert(!writer.failed && writer.at == writer.end);
}

bool user_frame_read(struct user_frame_head *ret_head, const uint8_t *frame, size_t size,
                     uint32_t batch_size_max)
{
    struct reader reader;

    if (size <= HEAD_BYTES)
        return false;
    reader_init(&reader, frame, HEAD_BYTES);
    if (read_u16(&reader) != USER_FRAME_MAGIC || read_u8(&reader) != USER_FRAME_VERSION ||
        read_u8(&reader) != 0)
        return false;
    ret_head->from = read_u32(&reader);
    ret_head->to = read_u32(&reader);
    ret_head->batch_size = read_u32(&reader);
    ret_head->cluster_id = read_u64(&reader);
    ret_head->number = read_u64(&reader);
    ret_head->offset = read_u32(&reader);
    return read_u32(&reader) == 0 && ret_head->batch_size <= batch_size_max &&
           ret_head->offset <= ret_head->batch_size &&
           size - HEAD_BYTES <= ret_head->batch_size - ret_head->offset;
}

bool user_frame_is_sound(const uint8_t *frame, size_t size)
{
    struct reader reader;

    assert(size > HEAD_BYTES);
    reader_init(&reader, frame + SUMMED_BYTES, HEAD_BYTES - SUMMED_BYTES);
    return read_u64(&reader) == user_frame_checksum(frame, size);
}

static uint32_t user_batch_drop(struct user_batch *batch)
{
    struct encoded_message *piece;
    uint32_t count = 0;

    while ((piece = encoded_queue_pop(&batch->pieces)) != NULL) {
        encoded_message_free(piece);
        count++;
    }
    batch->got = 0;
    return count;
}

uint32_t user_batch_add(struct user_batch *batch, const struct user_frame_head *head,
                        struct encoded_message *frame)
{
    bool same = batch->got > 0 && head->number == batch->number && head->batch_size == batch->size;
    uint32_t dropped = 0;

    assert(frame->size > HEAD_BYTES);
    if (!same && head->offset == 0) {
        dropped = user_batch_drop(batch);
        batch->number = head->number;
        batch->size = head->batch_size;
        same = true;
    }
    /* The frame is dropped if it is a duplicate, or if an earlier piece of its batch is missing. */
    if (!same || head->offset != batch->got) {
        encoded_message_free(frame);
        return dropped + 1;
    }
    batch->got += (uint32_t)(frame->size - HEAD_BYTES);
    encoded_queue_push(&batch->pieces, frame);
    return dropped;
}

bool user_batch_is_whole(const struct user_batch *batch)
{
    return batch->got > 0 && batch->got == batch->size;
}

/* Returns the buffer of a batch that has arrived in a single frame, without copying it. */
static struct chunk *take_only_piece(struct user_batch *batch, size_t *ret_offset)
{
    struct encoded_message *piece = encoded_queue_pop(&batch->pieces);
    struct chunk *chunk = chunk_ref(piece->chunk);

    encoded_message_free(piece);
    batch->got = 0;
    *ret_offset = HEAD_BYTES;
    return chunk;
}

struct chunk *user_batch_take(struct user_batch *batch, size_t *ret_offset)
{
    struct encoded_message *piece;
    struct chunk *chunk;
    size_t used = 0;

    assert(user_batch_is_whole(batch));
    if (batch->pieces.first == batch->pieces.last)
        return take_only_piece(batch, ret_offset);
    chunk = chunk_new(batch->size);
    for (; (piece = encoded_queue_pop(&batch->pieces)) != NULL; encoded_message_free(piece)) {
        size_t size = piece->size - HEAD_BYTES;

        if (chunk != NULL)
            memcpy(chunk->data + used, piece->chunk->data + HEAD_BYTES, size);
        used += size;
    }
    assert(used == batch->size);
    batch->got = 0;
    *ret_offset = 0;
    return chunk;
}

void user_batch_release(struct user_batch *batch)
{
    (void)user_batch_drop(batch);
    assert(batch->pieces.first == NULL);
}
