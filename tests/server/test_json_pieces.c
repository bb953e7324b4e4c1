/* SPDX-License-Identifier: MIT */
/* test_json_pieces.c -- a message in pieces gives the JSON of the whole message, wherever it is cut. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "json_pieces.h"
#include "prng.h"
#include "protobuf_json.h"
#include "rpc.pb-c.h"

#define PAIRS 6u
#define OPS 3u

static uint8_t noise[20000];

struct sample {
    Mvccpb__KeyValue pairs[OPS][PAIRS], *pair_list[OPS][PAIRS];
    Etcdserverpb__RangeResponse ranges[OPS];
    Etcdserverpb__ResponseOp ops[OPS], *op_list[OPS];
    Etcdserverpb__ResponseHeader header;
    Etcdserverpb__TxnResponse txn;
};

static ProtobufCBinaryData some_bytes(struct prng *prng)
{
    return (ProtobufCBinaryData){(size_t)prng_below(prng, prng_below(prng, 2) ? 5 : sizeof(noise)),
                                 noise};
}

static void draw_sample(struct sample *sample, struct prng *prng)
{
    etcdserverpb__txn_response__init(&sample->txn);
    etcdserverpb__response_header__init(&sample->header);
    sample->header.revision = (int64_t)prng_below(prng, 2);
    for (size_t op = 0; op < OPS; op++) {
        for (size_t i = 0; i < PAIRS; i++) {
            Mvccpb__KeyValue *pair = sample->pair_list[op][i] = &sample->pairs[op][i];

            mvccpb__key_value__init(pair);
            pair->key = some_bytes(prng);
            pair->value = some_bytes(prng);
            pair->lease = (int64_t)prng_below(prng, 3) - 1;
        }
        etcdserverpb__range_response__init(&sample->ranges[op]);
        sample->ranges[op].kvs = sample->pair_list[op];
        sample->ranges[op].n_kvs = (size_t)prng_below(prng, PAIRS + 1);
        sample->ranges[op].count = (int64_t)prng_below(prng, 2);
        etcdserverpb__response_op__init(&sample->ops[op]);
        sample->ops[op].response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE;
        sample->ops[op].response_range = &sample->ranges[op];
        sample->op_list[op] = &sample->ops[op];
    }
    sample->txn.header = &sample->header;
    sample->txn.succeeded = prng_below(prng, 2) != 0;
    sample->txn.responses = sample->op_list;
    sample->txn.n_responses = (size_t)prng_below(prng, OPS + 1);
}

static struct byte_buffer convert(const uint8_t *message, size_t size, struct prng *prng)
{
    struct json_pieces pieces = {0};
    struct byte_buffer json = {0};
    struct arena arena;

    arena_init(&arena, 1u << 20);
    json_pieces_begin(&pieces, &etcdserverpb__txn_response__descriptor, size, &json);
    for (size_t at = 0, part; at < size; at += part) {
        part = 1 + (size_t)prng_below(prng, UINT64_C(1) << prng_below(prng, 14));
        part = part < size - at ? part : size - at;
        json_pieces_add(&pieces, message + at, part, &arena, &json);
        assert_true(json.failed || pieces.field.capacity <= 8192);
    }
    json_pieces_release(&pieces);
    arena_release(&arena);
    return json;
}

static void pieces_give_the_json_of_the_whole(void **)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (size_t i = 0; i < sizeof(noise); i++)
        noise[i] = (uint8_t)prng_next(&prng);
    for (unsigned round = 0; round < 300; round++) {
        struct byte_buffer whole = {0}, packed = {0}, json;
        struct sample sample;
        size_t size;

        draw_sample(&sample, &prng);
        protobuf_json_write(&whole, &sample.txn.base);
        size = protobuf_c_message_get_packed_size(&sample.txn.base);
        protobuf_c_message_pack(&sample.txn.base, byte_buffer_reserve(&packed, size));
        json = convert(packed.data, size, &prng);
        assert_false(json.failed);
        assert_int_equal(json.size, whole.size);
        assert_memory_equal(json.data, whole.data, whole.size);
        byte_buffer_release(&json);
        byte_buffer_release(&whole);
        byte_buffer_release(&packed);
    }
}

static void a_malformed_message_fails(void **)
{
    static const char *const MESSAGES[] = {"\x0a\x7f\x08", "\x78\x01", "\x10\x80", "\x15\x01"};
    struct prng prng;

    prng_init(&prng, 1);
    for (size_t i = 0; i < sizeof(MESSAGES) / sizeof(MESSAGES[0]); i++) {
        struct byte_buffer json = convert((const uint8_t *)MESSAGES[i], strlen(MESSAGES[i]), &prng);

        assert_true(json.failed);
        byte_buffer_release(&json);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(pieces_give_the_json_of_the_whole),
                                       cmocka_unit_test(a_malformed_message_fails)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
