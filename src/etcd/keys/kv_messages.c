/* SPDX-License-Identifier: MIT */
/* kv_messages.c -- see kv_messages.h. */
#include "kv_messages.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))
#define TAG_BYTES 2u /* the kind of a field that has a length */
#define HEADER_BYTES_MAX (4u * (1 + VARINT_BYTES_MAX))

static const struct wire_field RANGE_FIELDS[] = {
    {WIRE_BYTES, offsetof(struct range_request, key)},
    {WIRE_BYTES, offsetof(struct range_request, range_end)},
    {WIRE_INT64, offsetof(struct range_request, limit)},
    {WIRE_INT64, offsetof(struct range_request, revision)},
    {WIRE_INT32, offsetof(struct range_request, sort_order)},
    {WIRE_INT32, offsetof(struct range_request, sort_target)},
    {WIRE_BOOL, offsetof(struct range_request, serializable)},
    {WIRE_BOOL, offsetof(struct range_request, keys_only)},
    {WIRE_BOOL, offsetof(struct range_request, count_only)},
    {WIRE_INT64, offsetof(struct range_request, min_mod_revision)},
    {WIRE_INT64, offsetof(struct range_request, max_mod_revision)},
    {WIRE_INT64, offsetof(struct range_request, min_create_revision)},
    {WIRE_INT64, offsetof(struct range_request, max_create_revision)},
};

static const struct wire_field PUT_FIELDS[] = {
    {WIRE_BYTES, offsetof(struct put_request, key)},
    {WIRE_BYTES, offsetof(struct put_request, value)},
    {WIRE_INT64, offsetof(struct put_request, lease)},
    {WIRE_BOOL, offsetof(struct put_request, prev_kv)},
    {WIRE_BOOL, offsetof(struct put_request, ignore_value)},
    {WIRE_BOOL, offsetof(struct put_request, ignore_lease)},
};

static const struct wire_field DELETE_RANGE_FIELDS[] = {
    {WIRE_BYTES, offsetof(struct delete_range_request, key)},
    {WIRE_BYTES, offsetof(struct delete_range_request, range_end)},
    {WIRE_BOOL, offsetof(struct delete_range_request, prev_kv)},
};

static const struct wire_field COMPACTION_FIELDS[] = {
    {WIRE_INT64, offsetof(struct compaction_request, revision)},
    {WIRE_BOOL, offsetof(struct compaction_request, physical)},
};

bool range_request_read(const uint8_t *message, size_t size, struct range_request *ret_request)
{
    *ret_request = (struct range_request){0};
    return wire_read(message, size, RANGE_FIELDS, COUNT(RANGE_FIELDS), ret_request);
}

bool put_request_read(const uint8_t *message, size_t size, struct put_request *ret_request)
{
    *ret_request = (struct put_request){0};
    return wire_read(message, size, PUT_FIELDS, COUNT(PUT_FIELDS), ret_request);
}

bool delete_range_request_read(const uint8_t *message, size_t size,
                               struct delete_range_request *ret_request)
{
    *ret_request = (struct delete_range_request){0};
    return wire_read(message, size, DELETE_RANGE_FIELDS, COUNT(DELETE_RANGE_FIELDS), ret_request);
}

bool compaction_request_read(const uint8_t *message, size_t size,
                             struct compaction_request *ret_request)
{
    *ret_request = (struct compaction_request){0};
    return wire_read(message, size, COMPACTION_FIELDS, COUNT(COMPACTION_FIELDS), ret_request);
}

/* These write a field with a number below 16, and return its end. They check no bounds, because the
 * caller has reserved the room. Every answer spends time here, and lists spend most of theirs. */
static inline uint8_t *put_field(uint8_t *at, uint32_t tag, uint64_t number)
{
    *at = (uint8_t)tag;
    return varint_put(at + 1, number);
}

static inline uint8_t *put_number(uint8_t *at, uint32_t field, uint64_t number)
{
    return number != 0 ? put_field(at, field << 3, number) : at;
}

static inline uint8_t *put_bytes(uint8_t *at, uint32_t field, struct kv_bytes bytes)
{
    if (bytes.size == 0)
        return at;
    at = put_field(at, field << 3 | TAG_BYTES, bytes.size);
    memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

void response_header_write(struct byte_buffer *out, const struct response_header *header)
{
    uint8_t *room = byte_buffer_reserve(out, 2 + HEADER_BYTES_MAX), *at;

    _Static_assert(HEADER_BYTES_MAX < 0x80, "the header's length has one byte");
    if (room == NULL)
        return;
    at = put_number(room + 2, 1, header->cluster_id);
    at = put_number(at, 2, header->member_id);
    at = put_number(at, 3, (uint64_t)header->revision);
    at = put_number(at, 4, header->term);
    (void)put_field(room, 1 << 3 | TAG_BYTES, (uint64_t)(at - room) - 2);
    byte_buffer_grew(out, (size_t)(at - room));
}

static inline size_t pair_body_size(const struct kv_pair *pair, bool keys_only)
{
    return wire_bytes_size(pair->key.size) + wire_int_size((uint64_t)pair->create_revision) +
           wire_int_size((uint64_t)pair->mod_revision) + wire_int_size((uint64_t)pair->version) +
           wire_bytes_size(keys_only ? 0 : pair->value.size) + wire_int_size((uint64_t)pair->lease);
}

size_t pair_written_size(const struct kv_pair *pair, bool keys_only)
{
    size_t size = pair_body_size(pair, keys_only);

    return 1 + varint_bytes(size) + size;
}

void pair_write(struct byte_buffer *out, uint32_t field, const struct kv_pair *pair, bool keys_only)
{
    struct kv_bytes value = keys_only ? (struct kv_bytes){NULL, 0} : pair->value;
    size_t size = pair_body_size(pair, keys_only);
    size_t whole = 1 + varint_bytes(size) + size;
    uint8_t *room = byte_buffer_reserve(out, whole);
    uint8_t *at;

    if (room == NULL)
        return;
    assert(field < 16);
    at = put_field(room, field << 3 | TAG_BYTES, size);
    at = put_bytes(at, 1, pair->key);
    at = put_number(at, 2, (uint64_t)pair->create_revision);
    at = put_number(at, 3, (uint64_t)pair->mod_revision);
    at = put_number(at, 4, (uint64_t)pair->version);
    at = put_bytes(at, 5, value);
    at = put_number(at, 6, (uint64_t)pair->lease);
    assert(at == room + whole);
    byte_buffer_grew(out, whole);
}

/* Reserves one byte for the message's length, which is enough for most messages. message_end()
 * makes room if the length needs more. */
size_t message_begin(struct byte_buffer *out, uint32_t field)
{
    uint8_t head[] = {(uint8_t)(field << 3 | TAG_BYTES), 0};

    assert(field < 16);
    byte_buffer_append(out, head, sizeof(head));
    return out->size;
}

void message_end(struct byte_buffer *out, size_t begun)
{
    size_t size = out->size - begun;
    size_t more = varint_bytes(size) - 1;
    struct writer writer;

    if (out->failed || byte_buffer_reserve(out, more) == NULL)
        return;
    assert(out->size >= begun);
    memmove(out->data + begun + more, out->data + begun, size);
    byte_buffer_grew(out, more);
    writer_init(&writer, out->data + begun - 1, more + 1);
    write_varint(&writer, size);
    assert(!writer.failed);
}

void number_write(struct byte_buffer *out, uint32_t field, uint64_t number)
{
    uint8_t *room = byte_buffer_reserve(out, wire_int_size(number));

    assert(field < 16);
    if (room != NULL)
        byte_buffer_grew(out, (size_t)(put_number(room, field, number) - room));
}

/* ---- checks ---- */

enum etcd_error check_range(const struct range_request *request)
{
    if (request->key.size == 0)
        return ETCD_EMPTY_KEY;
    if (request->sort_order < SORT_NONE || request->sort_order > SORT_DESCEND ||
        request->sort_target < SORT_KEY || request->sort_target > SORT_VALUE)
        return ETCD_SORT_OPTION;
    return ETCD_OK;
}

enum etcd_error check_put(const struct put_request *request)
{
    if (request->key.size == 0)
        return ETCD_EMPTY_KEY;
    if (request->ignore_value && request->value.size > 0)
        return ETCD_VALUE_PROVIDED;
    if (request->ignore_lease && request->lease != 0)
        return ETCD_LEASE_PROVIDED;
    return ETCD_OK;
}

enum etcd_error check_delete_range(const struct delete_range_request *request)
{
    return request->key.size == 0 ? ETCD_EMPTY_KEY : ETCD_OK;
}
