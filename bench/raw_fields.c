/* SPDX-License-Identifier: MIT */
/* raw_fields.c -- reads and writes the fields of Protocol Buffers; see raw_http2.h. */
#include <string.h>

#include "raw_http2.h"

static uint8_t *put_varint(uint8_t *at, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        *at++ = (uint8_t)(number | 0x80);
    *at++ = (uint8_t)number;
    return at;
}

uint8_t *raw_put_number(uint8_t *at, uint32_t field, uint64_t number)
{
    return put_varint(put_varint(at, field << 3), number);
}

uint8_t *raw_put_head(uint8_t *at, uint32_t field, size_t size)
{
    return put_varint(put_varint(at, field << 3 | 2), size);
}

size_t raw_field_bytes(size_t size)
{
    uint8_t head[16];

    return (size_t)(raw_put_head(head, 1, size) - head) + size;
}

uint8_t *raw_put_bytes(uint8_t *at, uint32_t field, const void *bytes, size_t size)
{
    at = raw_put_head(at, field, size);
    memcpy(at, bytes, size);
    return at + size;
}

static uint64_t get_varint(const uint8_t **at, const uint8_t *end)
{
    uint64_t number = 0;

    for (unsigned shift = 0; *at < end && shift < 64; shift += 7) {
        uint8_t byte = *(*at)++;

        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return number;
    }
    raw_die("the server sends a message that is none");
}

bool raw_next_field(const uint8_t **at, const uint8_t *end, struct raw_field *ret_field)
{
    uint64_t tag;

    if (*at == end)
        return false;
    tag = get_varint(at, end);
    ret_field->number = (uint32_t)(tag >> 3);
    ret_field->value = get_varint(at, end);
    ret_field->bytes = NULL;
    if ((tag & 7) == 0)
        return true;
    if ((tag & 7) != 2 || ret_field->value > (size_t)(end - *at))
        raw_die("the server sends a message that is none");
    ret_field->bytes = *at;
    *at += ret_field->value;
    return true;
}

struct raw_field raw_find_field(struct raw_field message, uint32_t number)
{
    const uint8_t *at = message.bytes;
    struct raw_field field;

    while (at != NULL && raw_next_field(&at, message.bytes + message.value, &field))
        if (field.number == number)
            return field;
    return (struct raw_field){0};
}
