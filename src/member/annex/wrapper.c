/* SPDX-License-Identifier: MIT */
/* wrapper.c -- encodes and decodes wrapped commands; see wrapper.h. */
#include "wrapper.h"

#include "bytes.h"
#include "value.h"

struct decree_value *wrapper_encode(const struct wrapper *wrapper)
{
    size_t capacity = WRAPPER_HEAD_BYTES_MAX + (size_t)wrapper->size;
    struct decree_value *value = value_new(capacity);
    struct writer writer;

    if (value == nullptr)
        return nullptr;
    writer_init(&writer, value_buffer(value), capacity);
    write_u8(&writer, (uint8_t)wrapper->flags);
    if ((wrapper->flags & (WRAPPER_OPENS | WRAPPER_REQUEST)) != 0)
        write_u64(&writer, wrapper->request.session);
    if ((wrapper->flags & WRAPPER_OPENS) != 0)
        write_u32(&writer, wrapper->sessions_max);
    if ((wrapper->flags & WRAPPER_REQUEST) != 0)
        write_varint(&writer, wrapper->request.number);
    if ((wrapper->flags & WRAPPER_TIME) != 0)
        write_u64(&writer, wrapper->time_ms);
    if (wrapper->size > 0)
        write_bytes(&writer, wrapper->data, wrapper->size);
    assert(!writer.failed);
    value->size = (uint32_t)(writer.at - value_buffer(value));
    return value;
}

static bool wrapper_is_valid(const struct wrapper *wrapper)
{
    bool has_command = (wrapper->flags & WRAPPER_COMMAND) != 0;

    if (wrapper->flags > WRAPPER_FLAGS || (!has_command && wrapper->size > 0))
        return false;
    if ((wrapper->flags & WRAPPER_WAKES) != 0)
        return wrapper->flags == (WRAPPER_WAKES | WRAPPER_TIME | WRAPPER_COMMAND) &&
               wrapper->size == 0;
    if ((wrapper->flags & WRAPPER_REQUEST) != 0)
        return has_command && (wrapper->flags & WRAPPER_OPENS) == 0 &&
               wrapper->request.session != 0 && wrapper->request.number != 0;
    return (wrapper->flags & WRAPPER_OPENS) == 0 ||
           (!has_command && wrapper->request.session != 0 && wrapper->sessions_max > 0 &&
            wrapper->sessions_max <= DECREE_SESSIONS_MAX);
}

bool wrapper_decode(const struct decree_value *value, struct wrapper *ret_wrapper)
{
    struct wrapper wrapper = {};
    struct reader reader;

    if (value->size == 0)
        return false;
    reader_init(&reader, value->data, value->size);
    wrapper.flags = read_u8(&reader);
    if ((wrapper.flags & (WRAPPER_OPENS | WRAPPER_REQUEST)) != 0)
        wrapper.request.session = read_u64(&reader);
    if ((wrapper.flags & WRAPPER_OPENS) != 0)
        wrapper.sessions_max = read_u32(&reader);
    if ((wrapper.flags & WRAPPER_REQUEST) != 0)
        wrapper.request.number = read_varint(&reader);
    if ((wrapper.flags & WRAPPER_TIME) != 0)
        wrapper.time_ms = read_u64(&reader);
    wrapper.data = reader.at;
    wrapper.size = (uint32_t)reader_left(&reader);
    if (reader.failed || !wrapper_is_valid(&wrapper))
        return false;
    *ret_wrapper = wrapper;
    return true;
}
