/* SPDX-License-Identifier: MIT */
/* request_keys.c -- see request_keys.h. */
#include "request_keys.h"

#include "bytes.h"

#define TXN_DEPTH_MAX 4u

enum { TXN_COMPARE = 1, TXN_SUCCESS, TXN_FAILURE };
enum { OP_RANGE = 1, OP_PUT, OP_DELETE_RANGE, OP_TXN };
enum { COMPARE_KEY = 3 };

/*
 * Returns the first length-delimited field with this number, or as much of it as the message has.
 */
static struct kv_bytes field_of(struct kv_bytes message, uint64_t number)
{
    struct reader reader;

    if (message.size == 0)
        return message;
    reader_init(&reader, message.data, message.size);
    for (unsigned fields = 0; fields < 16 && reader_left(&reader) > 0; fields++) {
        uint64_t tag = read_varint(&reader), size = read_varint(&reader);

        if (reader.failed || ((tag & 7) != 0 && (tag & 7) != 2))
            break;
        if ((tag & 7) == 0)
            continue;
        size = size < reader_left(&reader) ? size : reader_left(&reader);
        if (tag >> 3 == number)
            return (struct kv_bytes){reader.at, (size_t)size};
        reader.at += size;
    }
    return (struct kv_bytes){NULL, 0};
}

static struct request_keys keys_of(struct kv_bytes message, bool is_range)
{
    return (struct request_keys){field_of(message, 1),
                                 is_range ? field_of(message, 2) : (struct kv_bytes){NULL, 0}};
}

static struct request_keys keys_of_txn(struct kv_bytes txn)
{
    struct request_keys keys = {.key = field_of(field_of(txn, TXN_COMPARE), COMPARE_KEY)};

    for (unsigned depth = 0; depth < TXN_DEPTH_MAX && txn.size > 0; depth++) {
        struct kv_bytes op = field_of(txn, TXN_SUCCESS);

        if (op.size == 0)
            op = field_of(txn, TXN_FAILURE);
        for (unsigned kind = OP_RANGE; kind < OP_TXN; kind++)
            if (field_of(op, kind).size > 0)
                return keys_of(field_of(op, kind), kind != OP_PUT);
        txn = field_of(op, OP_TXN);
    }
    return keys;
}

struct request_keys request_keys_find(enum method_keys place, struct kv_bytes message)
{
    switch (place) {
    case METHOD_HAS_KEY:
    case METHOD_HAS_RANGE:
        return keys_of(message, place == METHOD_HAS_RANGE);
    case METHOD_HAS_TXN:
        return keys_of_txn(message);
    case METHOD_HAS_NO_KEYS:
        break;
    }
    return (struct request_keys){{NULL, 0}, {NULL, 0}};
}

/* Counts the deletions in both branches of a txn, and sets *key to the key of the last one. A txn
 * that is cut off or nested too deeply counts as several. */
static size_t count_deletions(struct kv_bytes txn, unsigned depth, struct kv_bytes *key)
{
    struct reader reader;
    size_t count = 0;

    if (txn.size == 0)
        return 0;
    reader_init(&reader, txn.data, txn.size);
    while (count < 2 && reader_left(&reader) > 0) {
        uint64_t tag = read_varint(&reader), size = read_varint(&reader);
        struct kv_bytes op = {reader.at, (size_t)size};

        if (reader.failed || (tag & 7) != 2 || size > reader_left(&reader) ||
            depth == TXN_DEPTH_MAX)
            return 2;
        reader.at += size;
        if (tag >> 3 != TXN_SUCCESS && tag >> 3 != TXN_FAILURE)
            continue;
        if (field_of(op, OP_DELETE_RANGE).size > 0) {
            *key = keys_of(field_of(op, OP_DELETE_RANGE), true).key;
            count++;
        }
        count += count_deletions(field_of(op, OP_TXN), depth + 1, key);
    }
    return count;
}

struct kv_bytes request_keys_deleted(enum method_keys place, struct kv_bytes message)
{
    struct kv_bytes key = {NULL, 0};

    if (place != METHOD_HAS_TXN)
        return request_keys_find(place, message).key;
    return count_deletions(message, 0, &key) == 1 ? key : (struct kv_bytes){NULL, 0};
}

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

static size_t prefix_without_folder(const uint8_t *key, size_t size)
{
    for (size_t i = 1; i < size; i++) {
        if (key[i] == ':' || key[i] == '.' || key[i] == '-' || key[i] == '_')
            return i + 1;
        if (is_digit(key[i]))
            return i;
    }
    return size;
}

/* The prefix includes the key's second path segment, unless that has a digit. Such a segment is
 * probably an id, of which there are many. */
struct kv_bytes key_prefix(struct kv_bytes key)
{
    size_t size = key.size < KEY_PREFIX_BYTES_MAX ? key.size : KEY_PREFIX_BYTES_MAX;
    const uint8_t *slash = size > 1 ? memchr(key.data + 1, '/', size - 1) : NULL;
    size_t first, second;

    if (slash == NULL)
        return (struct kv_bytes){key.data, prefix_without_folder(key.data, size)};
    first = second = (size_t)(slash - key.data) + 1;
    while (second < size && key.data[second] != '/' && !is_digit(key.data[second]))
        second++;
    return (struct kv_bytes){key.data,
                             second < size && key.data[second] == '/' ? second + 1 : first};
}
