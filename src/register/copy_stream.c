/* SPDX-License-Identifier: MIT */
/* copy_stream.c -- encodes and decodes the stream of an acceptor's state; see copy_stream.h. */
#include "copy_stream.h"

#include <stdlib.h>

#include "array.h"
#include "bytes.h"
#include "registers_core.h"

#define PREFIX_BYTES 4u
/* A record takes at most this many bytes in addition to its value. */
#define OVERHEAD_BYTES_MAX (DECREE_REGISTER_KEY_BYTES_MAX + 128u)

void copy_stream_release(struct copy_stream *stream)
{
    free(stream->data);
    *stream = (struct copy_stream){.data = NULL};
}

bool copy_stream_put_bytes(struct copy_stream *stream, const uint8_t *data, size_t size)
{
    if (size == 0)
        return true;
    if (stream->start > 0)
        memmove(stream->data, stream->data + stream->start, stream->size);
    stream->start = 0;
    if (!ARRAY_RESERVE(stream->data, stream->capacity, stream->size + size, 1))
        return false;
    memcpy(stream->data + stream->size, data, size);
    stream->size += size;
    return true;
}

bool copy_stream_put_record(struct copy_stream *stream, const struct register_record *record)
{
    struct decree_value *bytes = register_record_encode(record);
    uint8_t prefix[PREFIX_BYTES];
    struct writer writer;
    bool is_put;

    if (bytes == NULL)
        return false;
    writer_init(&writer, prefix, sizeof(prefix));
    write_u32(&writer, bytes->size);
    is_put = copy_stream_put_bytes(stream, prefix, sizeof(prefix)) &&
             copy_stream_put_bytes(stream, bytes->data, bytes->size);
    decree_value_unref(bytes);
    return is_put;
}

static const uint8_t *copy_stream_take(struct copy_stream *stream, size_t size)
{
    const uint8_t *data = stream->data + stream->start;

    assert(size > 0 && size <= stream->size);
    stream->start += size;
    stream->size -= size;
    return data;
}

struct decree_value *copy_stream_take_page(struct copy_stream *stream, uint32_t bytes_max)
{
    uint32_t size = stream->size < bytes_max ? (uint32_t)stream->size : bytes_max;

    return decree_value_copy(copy_stream_take(stream, size), size);
}

int copy_stream_take_record(struct copy_stream *stream, uint32_t value_bytes_max,
                            struct register_record *ret_record)
{
    struct decree_value bytes = {.size = 0};
    struct register_record record;
    struct reader reader;

    if (stream->size < PREFIX_BYTES)
        return DECREE_NOT_FOUND;
    reader_init(&reader, stream->data + stream->start, stream->size);
    bytes.size = read_u32(&reader);
    if (bytes.size > (uint64_t)value_bytes_max + OVERHEAD_BYTES_MAX)
        return DECREE_CORRUPT;
    if (bytes.size > reader_left(&reader))
        return DECREE_NOT_FOUND;
    bytes.data = copy_stream_take(stream, PREFIX_BYTES + (size_t)bytes.size) + PREFIX_BYTES;
    if (!register_record_decode(&bytes, &record) || !register_record_has_key(record.kind) ||
        record.value_size > value_bytes_max || record.version > REGISTER_VERSION_SANE_MAX ||
        record.ballot.round > REGISTER_ROUND_SANE_MAX)
        return DECREE_CORRUPT;
    *ret_record = record;
    return 0;
}

void copy_stream_send(struct register_outbox *outbox, const struct decree_register_message *message)
{
    struct decree_value *name = decree_value_copy("*", 1);

    assert(message->to != outbox->self);
    if (name != NULL && register_outbox_has_room(outbox) && register_outbox_reserve(outbox))
        register_outbox_reply(outbox, name, message, outbox->appended);
    decree_value_unref(name);
}
