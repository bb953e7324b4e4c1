/* SPDX-License-Identifier: MIT */
/* lessor_messages.c -- encodes and decodes the messages between a follower's lessor and the leader's.
 * Each is the value of a MEMBER_SERVICE (member_message.h). Numbers are little-endian.
 *
 *      0  1  kind: 1 renewals, 2 questions, 3 the answer to either. Other kinds are ignored
 *      1  8  the number of the request
 *      9  8  questions: the follower's kv_lease_stamp(). An answer: the leader's applied slot
 *     17     8 bytes for each lease. A request has its id, and an answer its seconds, in the same order
 */
#include "bytes.h"
#include "lessor_inside.h"
#include "value.h"

constexpr size_t LESSOR_HEAD_BYTES = 17;

bool lessor_send(struct lessor *lessor, uint64_t to, const struct lessor_message *message,
                 const int64_t *items)
{
    struct backend *backend = lessor->backend;
    size_t size = LESSOR_HEAD_BYTES + 8 * message->count;
    struct decree_value *value;
    struct writer writer;
    bool is_sent;

    if (backend->ops->tell == nullptr || to == 0 || to == backend->member_id)
        return false;
    value = value_new(size);
    if (value == nullptr)
        return false;
    writer_init(&writer, value_buffer(value), size);
    write_u8(&writer, (uint8_t)message->kind);
    write_u64(&writer, message->number);
    write_u64(&writer, message->progress);
    for (size_t i = 0; i < message->count; i++)
        write_u64(&writer, (uint64_t)items[i]);
    is_sent = backend->ops->tell(backend, to, value);
    decree_value_unref(value);
    return is_sent;
}

bool lessor_decode(const struct decree_value *value, struct lessor_message *ret_message)
{
    struct reader reader;

    if (value->size <= LESSOR_HEAD_BYTES || (value->size - LESSOR_HEAD_BYTES) % 8 != 0 ||
        value->size > LESSOR_HEAD_BYTES + 8 * LESSOR_BATCH_MAX ||
        value->data[0] < LESSOR_RENEWALS || value->data[0] > LESSOR_ANSWER)
        return false;
    reader_init(&reader, value->data, value->size);
    ret_message->kind = read_u8(&reader);
    ret_message->number = read_u64(&reader);
    ret_message->progress = read_u64(&reader);
    ret_message->count = (value->size - LESSOR_HEAD_BYTES) / 8;
    ret_message->items = value->data + LESSOR_HEAD_BYTES;
    return true;
}

int64_t lessor_item(const struct lessor_message *message, size_t index)
{
    struct reader reader;

    assert(index < message->count);
    reader_init(&reader, message->items + 8 * index, 8);
    return (int64_t)read_u64(&reader);
}
