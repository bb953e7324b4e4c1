/* SPDX-License-Identifier: MIT */
/* test_protobuf_json.c -- the JSON form of messages: what is written, what is taken in, what is
 * refused with which words, and that noise does no harm. */
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include <decree/error.h>

#include "base64.h"
#include "decree.pb-c.h"
#include "kv.pb-c.h"
#include "prng.h"
#include "protobuf_json.h"
#include "rpc.pb-c.h"

#define ARENA_BYTES (8u << 20)

static struct arena arena;
static char sentence[PROTOBUF_JSON_SENTENCE_BYTES];

static int set_up(void **state)
{
    (void)state;
    arena_init(&arena, ARENA_BYTES);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_release(&arena);
    return 0;
}

static void assert_written(const void *message, const char *expected)
{
    struct byte_buffer out = {0};

    protobuf_json_write(&out, message);
    byte_buffer_append(&out, "", 1);
    assert_false(out.failed);
    assert_string_equal((const char *)out.data, expected);
    byte_buffer_release(&out);
}

static void *read_or_fail(const ProtobufCMessageDescriptor *descriptor, const char *text)
{
    ProtobufCMessage *message = NULL;

    if (protobuf_json_read(&message, text, strlen(text), NULL, descriptor, &arena, sentence) != 0)
        fail_msg("%s: %s", text, sentence);
    return message;
}

/* Reads text and writes it again. */
static void assert_becomes(const ProtobufCMessageDescriptor *descriptor, const char *text,
                           const char *expected)
{
    assert_written(read_or_fail(descriptor, text), expected);
    arena_reset(&arena);
}

static void assert_refused(const ProtobufCMessageDescriptor *descriptor, const char *text,
                           const char *expected)
{
    ProtobufCMessage *message;
    int error = protobuf_json_read(&message, text, strlen(text), NULL, descriptor, &arena,
                                   sentence);

    assert_int_equal(error, DECREE_INVALID);
    assert_string_equal(sentence, expected);
    arena_reset(&arena);
}

#define RANGE &etcdserverpb__range_request__descriptor
#define KEY_VALUE &mvccpb__key_value__descriptor
#define MESSAGE &decree__v1__message__descriptor

static void zero_values_are_left_out(void **state)
{
    Mvccpb__KeyValue pair = MVCCPB__KEY_VALUE__INIT;
    Etcdserverpb__RangeResponse response = ETCDSERVERPB__RANGE_RESPONSE__INIT;

    (void)state;
    assert_written(&pair, "{}");
    assert_written(&response, "{}");
    pair.create_revision = 2;
    pair.key = (ProtobufCBinaryData){3, (uint8_t *)"foo"};
    assert_written(&pair, "{\"key\":\"Zm9v\",\"create_revision\":\"2\"}");
}

static void long_numbers_are_strings_and_short_ones_are_not(void **state)
{
    (void)state;
    assert_becomes(KEY_VALUE,
                   "{\"version\":-9223372036854775808,\"lease\":\"9223372036854775807\"}",
                   "{\"version\":\"-9223372036854775808\",\"lease\":\"9223372036854775807\"}");
    assert_becomes(MESSAGE, "{\"cluster_id\":\"18446744073709551615\",\"sender\":4294967295}",
                   "{\"cluster_id\":\"18446744073709551615\",\"sender\":4294967295}");
    assert_becomes(MESSAGE, "{\"cluster_id\":12,\"sender\":\"7\"}",
                   "{\"cluster_id\":\"12\",\"sender\":7}");
    assert_becomes(KEY_VALUE, "{\"version\":1e3,\"lease\":2.0}",
                   "{\"version\":\"1000\",\"lease\":\"2\"}");
}

static void names_come_in_two_spellings_and_go_out_in_one(void **state)
{
    (void)state;
    assert_becomes(KEY_VALUE, "{\"createRevision\":\"5\",\"mod_revision\":6}",
                   "{\"create_revision\":\"5\",\"mod_revision\":\"6\"}");
    assert_becomes(&etcdserverpb__lease_time_to_live_response__descriptor,
                   "{\"ID\":1,\"TTL\":2,\"grantedTTL\":3}",
                   "{\"ID\":\"1\",\"TTL\":\"2\",\"grantedTTL\":\"3\"}");
    assert_becomes(&etcdserverpb__member__descriptor,
                   "{\"isLearner\":true,\"clientURLs\":[\"a\",\"b\"],\"peerURLs\":[]}",
                   "{\"clientURLs\":[\"a\",\"b\"],\"isLearner\":true}");
}

static void enums_are_names_or_numbers(void **state)
{
    (void)state;
    assert_becomes(RANGE, "{\"sort_order\":\"DESCEND\",\"sortTarget\":\"MOD\"}",
                   "{\"sort_order\":\"DESCEND\",\"sort_target\":\"MOD\"}");
    assert_becomes(RANGE, "{\"sort_order\":1}", "{\"sort_order\":\"ASCEND\"}");
    assert_becomes(RANGE, "{\"sort_order\":77}", "{\"sort_order\":77}");
    assert_refused(RANGE, "{\"sort_order\":\"UPWARD\"}",
                   "sort_order: not a known name of this enum");
    assert_refused(RANGE, "{\"sort_order\":5000000000}",
                   "sort_order: not a known name of this enum");
}

static void a_oneof_is_flat_and_shows_even_a_zero(void **state)
{
    Decree__V1__SynodMessage synod = DECREE__V1__SYNOD_MESSAGE__INIT;

    (void)state;
    assert_written(&synod, "{}");
    synod.content_case = DECREE__V1__SYNOD_MESSAGE__CONTENT_VALUE;
    assert_written(&synod, "{\"value\":\"\"}");
    assert_becomes(&etcdserverpb__compare__descriptor, "{\"target\":\"VERSION\",\"version\":\"0\"}",
                   "{\"version\":\"0\"}");
    assert_becomes(&etcdserverpb__txn_request__descriptor,
                   "{\"success\":[{\"requestPut\":{\"key\":\"YQ\"}},{}]}",
                   "{\"success\":[{\"request_put\":{\"key\":\"YQ==\"}},{}]}");
    assert_refused(MESSAGE, "{\"paxos\":{},\"synod\":{}}",
                   "synod: cannot be combined with another field in this message");
}

static void bytes_come_in_either_alphabet(void **state)
{
    static const char *const same[] = {"+/+/", "-_-_", "+/-_", "+/+/"};

    (void)state;
    for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
        char text[64];

        (void)snprintf(text, sizeof(text), "{\"key\":\"%s\"}", same[i]);
        assert_becomes(KEY_VALUE, text, "{\"key\":\"+/+/\"}");
    }
    assert_becomes(KEY_VALUE, "{\"key\":\"YWI\"}", "{\"key\":\"YWI=\"}");
    assert_becomes(KEY_VALUE, "{\"key\":\"YWI=\"}", "{\"key\":\"YWI=\"}");
    assert_refused(KEY_VALUE, "{\"key\":\"Y\"}", "key: not base64");
    assert_refused(KEY_VALUE, "{\"key\":\"YWI==\"}", "key: not base64");
    assert_refused(KEY_VALUE, "{\"key\":\"Y=I=\"}", "key: not base64");
    assert_refused(KEY_VALUE, "{\"key\":\"YWJ\\u0000\"}", "key: not base64");
    assert_refused(KEY_VALUE, "{\"key\":\"YR\"}", "key: not base64"); /* bits left over */
    assert_refused(KEY_VALUE, "{\"key\":7}", "key: not a string in base64");
}

static void all_sizes_of_bytes_come_back(void **state)
{
    uint8_t data[64], back[80];
    char text[100];
    size_t size;

    (void)state;
    for (size_t i = 0; i < sizeof(data); i++) {
        data[i] = (uint8_t)(i * 37 + 200);
        base64_encode(text, data, i);
        assert_true(base64_decode(back, &size, text, base64_encoded_size(i)));
        assert_int_equal(size, i);
        assert_memory_equal(back, data, i);
    }
}

static void every_character_is_its_digit_or_refused_at_every_place(void **)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    for (unsigned i = 0; i < 4 * 256; i++) {
        char text[] = "AAAAAAAA", character = (char)(i / 4);
        const char *digit = memchr(digits,
                                   character == '-'   ? '+'
                                   : character == '_' ? '/'
                                                      : character,
                                   64);
        uint8_t data[9];
        size_t size;

        text[i % 4] = character;
        assert_int_equal(base64_decode(data, &size, text, 8), digit != nullptr);
        if (digit != nullptr)
            assert_int_equal(data[0] << 16 | data[1] << 8 | data[2], (digit - digits)
                                                                         << (18 - i % 4 * 6));
    }
}

static void every_byte_at_every_place_of_a_long_string_is_judged_as_by_jansson(void **)
{
    for (unsigned i = 0; i < 17 * 256; i++) {
        char text[] = "{\"unknown\":\"nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn\"}";
        ProtobufCMessage *message;
        json_t *tree;

        text[12 + i % 17] = (char)(i / 17);
        tree = json_loadb(text, sizeof(text) - 1, 0, nullptr);
        assert_int_equal(protobuf_json_read(&message, text, sizeof(text) - 1, nullptr, KEY_VALUE,
                                            &arena, sentence),
                         tree != nullptr ? 0 : DECREE_INVALID);
        json_decref(tree);
        arena_reset(&arena);
    }
}

static void unknown_fields_are_ignored_and_null_is_nothing(void **state)
{
    (void)state;
    assert_becomes(KEY_VALUE,
                   "{\"colour\":{\"of\":[1,\"\\u0000\",null]},\"lease\":null,\"key\":\"YQ==\"}",
                   "{\"key\":\"YQ==\"}");
}

static void text_is_escaped(void **state)
{
    Etcdserverpb__Member member = ETCDSERVERPB__MEMBER__INIT;

    (void)state;
    member.name = (char *)(uintptr_t)"a\"b\\c\n\x01\xc3\xa9\xff\xed\xa0\x80\xe2\x82";
    assert_written(&member, "{\"name\":\"a\\\"b\\\\c\\n\\u0001\xc3\xa9\\ufffd\\ufffd\\ufffd\\ufffd"
                            "\\ufffd\\ufffd\"}");
    assert_becomes(&etcdserverpb__member__descriptor, "{\"name\":\"\\u00e9\\ud83d\\ude00\"}",
                   "{\"name\":\"\xc3\xa9\xf0\x9f\x98\x80\"}");
    assert_refused(&etcdserverpb__member__descriptor, "{\"name\":\"a\\u0000b\"}",
                   "name: has a zero byte");
}

/* Returns what is printed to a stream; the caller frees it. */
static char *printed(const ProtobufCMessage *message, const struct protobuf_json_style *style)
{
    char *text = NULL;
    size_t size;
    struct json_writer json = {.stream = open_memstream(&text, &size)};

    assert_non_null(json.stream);
    protobuf_json_put(&json, NULL, message, style);
    assert_true(json.text.size < 70000);
    json_flush(&json);
    byte_buffer_release(&json.text);
    fclose(json.stream);
    return text;
}

static void a_stream_gets_what_a_buffer_gets(void **state)
{
    enum { PAIRS = 3000 };
    static const struct protobuf_json_style protobuf_style;
    static Mvccpb__KeyValue pairs[PAIRS], *list[PAIRS];
    Etcdserverpb__RangeResponse response = ETCDSERVERPB__RANGE_RESPONSE__INIT;
    const ProtobufCMessage *message = &response.base;
    char *text;

    (void)state;
    for (int i = 0; i < PAIRS; i++) {
        mvccpb__key_value__init(&pairs[i]);
        pairs[i].key = (ProtobufCBinaryData){3, (uint8_t *)"foo"};
        pairs[i].mod_revision = i;
        list[i] = &pairs[i];
    }
    response.kvs = list;
    response.n_kvs = PAIRS;
    text = printed(message, &protobuf_style);
    assert_true(strlen(text) > 100000);
    assert_written(message, text);
    free(text);
}

static void assert_styled(const struct protobuf_json_style *style, const ProtobufCMessage *message,
                          const char *expected)
{
    char *text = printed(message, style);

    assert_string_equal(text, expected);
    free(text);
}

static void each_part_of_a_style_changes_one_thing(void **state)
{
    static const struct protobuf_json_style none, numbers = {.plain_numbers = true};
    const struct protobuf_json_style wrapped = {.wrapped = &etcdserverpb__response_op__descriptor,
                                                .wrapper = "Response"};
    Etcdserverpb__DeleteRangeResponse deleted = ETCDSERVERPB__DELETE_RANGE_RESPONSE__INIT;
    Etcdserverpb__ResponseOp op = ETCDSERVERPB__RESPONSE_OP__INIT;
    Etcdserverpb__AlarmMember alarm = ETCDSERVERPB__ALARM_MEMBER__INIT;
    Etcdserverpb__Member member = ETCDSERVERPB__MEMBER__INIT;

    (void)state;
    alarm.memberid = UINT64_MAX;
    alarm.alarm = ETCDSERVERPB__ALARM_TYPE__NOSPACE;
    assert_styled(&none, &alarm.base,
                  "{\"memberID\":\"18446744073709551615\",\"alarm\":\"NOSPACE\"}");
    assert_styled(&numbers, &alarm.base, "{\"memberID\":18446744073709551615,\"alarm\":1}");
    member.name = (char *)(uintptr_t)"\"\\\n\t\x01\xc3\xa9\xff";
    assert_styled(&none, &member.base, "{\"name\":\"\\\"\\\\\\n\\t\\u0001\xc3\xa9\\ufffd\"}");
    member.name = (char *)(uintptr_t)"<&>\xe2\x80\xa9";
    assert_styled(&none, &member.base, "{\"name\":\"<&>\xe2\x80\xa9\"}");
    op.response_case = ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE;
    op.response_delete_range = &deleted;
    deleted.deleted = 2;
    assert_styled(&none, &op.base, "{\"response_delete_range\":{\"deleted\":\"2\"}}");
    assert_styled(&wrapped, &op.base,
                  "{\"Response\":{\"ResponseDeleteRange\":{\"deleted\":\"2\"}}}");
}

static void the_writer_sets_commas_and_escapes(void **)
{
    struct json_writer json = {.escapes_more = true};

    json_begin_object(&json, NULL);
    json_begin_array(&json, "a");
    json_begin_array(&json, NULL);
    json_end_array(&json);
    json_put_signed(&json, NULL, INT64_MIN);
    json_put_real(&json, NULL, 0.26, 1);
    json_put_null(&json, NULL);
    json_end_array(&json);
    json_put_hex(&json, "id", UINT64_MAX);
    json_put_text(&json, "shown", "<&>\xe2\x80\xa9\x7f\xc2\x9b\xc3\xa9");
    json_put_sized_text(&json, "cut", "\0\xc3\xa9", 2);
    json_end_object(&json);
    byte_buffer_append(&json.text, "", 1);
    assert_string_equal(
        (char *)json.text.data,
        "{\"a\":[[],-9223372036854775808,0.3,null],\"id\":\"ffffffffffffffff\","
        "\"shown\":\"\\u003c\\u0026\\u003e\\u2029\\u007f\\u009b\xc3\xa9\",\"cut\":\"\\u0000\\ufffd\"}");
    byte_buffer_release(&json.text);
}

static void what_is_wrong_is_named_by_its_path(void **state)
{
    (void)state;
    assert_refused(MESSAGE, "{\"paxos\":{\"pvalues\":[{},{},{\"slot\":\"x\"}]}}",
                   "paxos.pvalues[2].slot: not a number");
    assert_refused(MESSAGE, "{\"paxos\":{\"pvalues\":[{\"ballot\":{\"node\":-1}}]}}",
                   "paxos.pvalues[0].ballot.node: out of range");
    assert_refused(MESSAGE, "{\"paxos\":{\"pvalues\":{}}}", "paxos.pvalues: not a list");
    assert_refused(MESSAGE, "{\"paxos\":[]}", "paxos: not an object");
    assert_refused(MESSAGE, "{\"sender\":4294967296}", "sender: out of range");
    assert_refused(MESSAGE, "{\"sender\":1.5}", "sender: not a whole number");
    assert_refused(MESSAGE, "{\"cluster_id\":\"18446744073709551616\"}",
                   "cluster_id: out of range");
    assert_refused(MESSAGE, "{\"cluster_id\":\"-\"}", "cluster_id: not a number");
    assert_refused(MESSAGE, "{\"cluster_id\":1,\"clusterId\":1}",
                   "cluster_id: appears twice, in both spellings");
    assert_refused(RANGE, "{\"serializable\":1}", "serializable: not true or false");
    assert_refused(MESSAGE, "[]", "not an object");
    assert_refused(MESSAGE, "{", "not JSON: line 1, column 1: string or '}' expected");
    assert_refused(MESSAGE, "", "not JSON: line 1, column 0: '[' or '{' expected");
    assert_refused(MESSAGE, "{\"sender\":1,\"sender\":1}",
                   "not JSON: line 1, column 20: duplicate object key");
}

static void a_list_is_read_message_by_message(void **state)
{
    static const char text[] = "[{\"sender\":1},{\"sender\":2},{\"receiver\":true}]";
    struct protobuf_json_document *document;
    ProtobufCMessage *message;

    (void)state;
    assert_int_equal(protobuf_json_open(&document, text, strlen(text), NULL, sentence), 0);
    assert_int_equal(protobuf_json_count(document), 3);
    assert_int_equal(protobuf_json_message(&message, document, 1, MESSAGE, &arena, sentence), 0);
    assert_written(message, "{\"sender\":2}");
    assert_int_equal(protobuf_json_message(&message, document, 2, MESSAGE, &arena, sentence),
                     DECREE_INVALID);
    assert_string_equal(sentence, "[2].receiver: not a number");
    protobuf_json_close(document);
    arena_reset(&arena);
}

static void plain_numbers_have_64_bits(void **state)
{
    (void)state;
    assert_becomes(MESSAGE,
                   "{\"x\":\"\\\" 18446744073709551615\",\"cluster_id\":18446744073709551615}",
                   "{\"cluster_id\":\"18446744073709551615\"}");
    assert_becomes(
        KEY_VALUE,
        "{\"x\":[9223372036854775808,0.12345678901234567890],\"lease\":-9223372036854775808}",
        "{\"lease\":\"-9223372036854775808\"}");
    assert_refused(MESSAGE, "{\"cluster_id\":18446744073709551616}", "cluster_id: out of range");
    assert_refused(KEY_VALUE, "{\"lease\":9223372036854775808}", "lease: out of range");
    assert_refused(KEY_VALUE, "{\"key\":18446744073709551615}", "key: not a string in base64");
}

/* Depth and memory for the message each have a bound. */
static void what_costs_too_much_is_refused(void **state)
{
    enum { SIZE = 1 << 20 };
    struct protobuf_json_limits limits = {.depth_max = 10};
    struct protobuf_json_document *document;
    char *text = calloc(1, SIZE);
    ProtobufCMessage *message;

    (void)state;
    memset(text, '[', 1000);
    assert_int_equal(protobuf_json_open(&document, text, 1000, &limits, sentence),
                     DECREE_TOO_LARGE);
    assert_string_equal(sentence, "nested deeper than 10 levels");
    assert_int_equal(protobuf_json_open(&document, text, 1000, NULL, sentence), DECREE_TOO_LARGE);
    memset(text, 'a', SIZE);
    memcpy(text, "{\"key\":\"", 8);
    memcpy(text + SIZE - 2, "\"}", 2);
    arena_release(&arena);
    arena_init(&arena, 64u << 10);
    assert_int_equal(protobuf_json_read(&message, text, SIZE, NULL, KEY_VALUE, &arena, sentence),
                     DECREE_NOMEM);
    assert_string_equal(sentence, "needs more memory than allowed");
    arena_release(&arena);
    arena_init(&arena, ARENA_BYTES);
    free(text);
}

static uint64_t any_number(struct prng *prng)
{
    return prng_chance(prng, 300000) ? 0 : prng_next(prng) >> prng_below(prng, 64);
}

static void any_message(struct prng *prng, Decree__V1__Message *message,
                        Decree__V1__PaxosMessage *paxos, Decree__V1__Pvalue *pvalues,
                        Decree__V1__Pvalue **list, Decree__V1__Ballot *ballot, uint8_t *bytes)
{
    decree__v1__message__init(message);
    decree__v1__paxos_message__init(paxos);
    decree__v1__ballot__init(ballot);
    message->cluster_id = any_number(prng);
    message->sender = (uint32_t)any_number(prng);
    message->protocol_case = DECREE__V1__MESSAGE__PROTOCOL_PAXOS;
    message->paxos = paxos;
    paxos->type = (Decree__V1__PaxosMessage__Type)prng_below(prng, 14);
    paxos->slot = any_number(prng);
    paxos->ballot = prng_chance(prng, 500000) ? ballot : NULL;
    ballot->round = any_number(prng);
    paxos->n_pvalues = (size_t)prng_below(prng, 5);
    paxos->pvalues = list;
    for (size_t i = 0; i < paxos->n_pvalues; i++) {
        list[i] = &pvalues[i];
        decree__v1__pvalue__init(&pvalues[i]);
        pvalues[i].origin = (uint32_t)any_number(prng);
        if (prng_chance(prng, 300000))
            continue;
        pvalues[i].command_case = DECREE__V1__PVALUE__COMMAND_VALUE;
        pvalues[i].value = (ProtobufCBinaryData){(size_t)prng_below(prng, 30), bytes};
    }
}

/* Through JSON a message comes back the same: its binary form shows it. */
static void random_messages_come_back(void **state)
{
    Decree__V1__Pvalue pvalues[5], *list[5];
    uint8_t bytes[30], before[2000], after[2000];
    Decree__V1__PaxosMessage paxos;
    Decree__V1__Message message;
    Decree__V1__Ballot ballot;
    struct prng prng;

    (void)state;
    prng_init(&prng, 3);
    for (int round = 0; round < 2000; round++) {
        struct byte_buffer out = {0};
        ProtobufCMessage *back;
        size_t size;

        for (size_t i = 0; i < sizeof(bytes); i++)
            bytes[i] = (uint8_t)prng_next(&prng);
        any_message(&prng, &message, &paxos, pvalues, list, &ballot, bytes);
        protobuf_json_write(&out, &message.base);
        assert_int_equal(
            protobuf_json_read(&back, (char *)out.data, out.size, NULL, MESSAGE, &arena, sentence),
            0);
        size = protobuf_c_message_pack(&message.base, before);
        assert_true(size <= sizeof(before));
        assert_int_equal(protobuf_c_message_get_packed_size(back), size);
        (void)protobuf_c_message_pack(back, after);
        assert_memory_equal(before, after, size);
        byte_buffer_release(&out);
        arena_reset(&arena);
    }
}

/* Good texts with some bytes changed, cut or moved: refused with a sentence, or taken and written
 * again. The sanitizers see what is read and written. */
static void changed_texts_do_no_harm(void **state)
{
    static const char sample[] =
        "{\"cluster_id\":\"42\",\"sender\":1,\"paxos\":{\"type\":\"P2A\",\"ballot\":{\"round\":\"7\"},"
        "\"pvalues\":[{\"slot\":\"1\",\"value\":\"aGVsbG8=\"},{\"slot\":2e0,\"origin\":3}]},"
        "\"more\":[true,null,{\"x\":\"\\u00e9\"}]}";
    static const char pieces[] = "{}[]\",:0129-+.eE\\/untrfals=_\x80\xff";
    uint32_t taken = 0, refused = 0;
    struct prng prng;

    (void)state;
    prng_init(&prng, 17);
    for (int round = 0; round < 40000; round++) {
        size_t size = sizeof(sample) - 1;
        char text[sizeof(sample)];
        ProtobufCMessage *message;

        memcpy(text, sample, sizeof(text));
        for (uint64_t changes = prng_below(&prng, 4); changes > 0; changes--)
            text[prng_below(&prng, size)] = pieces[prng_below(&prng, sizeof(pieces) - 1)];
        if (prng_chance(&prng, 200000))
            size = (size_t)prng_below(&prng, size);
        sentence[0] = '\0';
        if (protobuf_json_read(&message, text, size, NULL, MESSAGE, &arena, sentence) == 0) {
            struct byte_buffer out = {0};

            protobuf_json_write(&out, message);
            byte_buffer_release(&out);
            taken++;
        } else {
            assert_int_not_equal(sentence[0], '\0');
            refused++;
        }
        arena_reset(&arena);
    }
    assert_true(taken > 1000);
    assert_true(refused > 1000);
}

/* jansson is the reference for what is JSON, and for what a string means. */
static void random_texts_mean_what_they_mean_to_jansson(void **state)
{
    static const char *const parts[] = {
        "\"",   "\\", "\\/", "\\n", "\\u00e9", "\\u20AC", "\\ud83d", "\\ude00", "\\u12", "\xc3",
        "\xa9", "\n", "[",   "]",   "{",       "}",       "{\"a\":", ",",       ":",     "0",
        "1",    "-",  ".",   "e-",  "true",    "null",    "fals",    " "};
    struct prng prng;

    (void)state;
    prng_init(&prng, 1);
    for (unsigned i = 0; i < 100000; i++) {
        char text[64], *end = stpcpy(text, i % 2 ? "{\"name\":\"" : "{\"x\":");
        ProtobufCMessage *message;
        json_t *tree;
        int error;

        for (uint64_t left = prng_below(&prng, 6); left > 0; left--)
            end = stpcpy(end, parts[prng_below(&prng, sizeof(parts) / sizeof(parts[0]))]);
        end = stpcpy(end, i % 2 ? "\"}" : "}");
        tree = json_loads(text, 0, NULL);
        error = protobuf_json_read(&message, text, (size_t)(end - text), NULL,
                                   &etcdserverpb__authenticate_request__descriptor, &arena,
                                   sentence);
        assert_int_equal(error, tree != NULL ? 0 : DECREE_INVALID);
        if (tree != NULL && i % 2)
            assert_string_equal(((Etcdserverpb__AuthenticateRequest *)message)->name,
                                json_string_value(json_object_get(tree, "name")));
        json_decref(tree);
        arena_reset(&arena);
    }
    assert_becomes(KEY_VALUE, "{\"k\\u0065y\":\"\\/\\/8\\u003d\"}", "{\"key\":\"//8=\"}");
    assert_refused(KEY_VALUE, "{\"key\":\"YQ\\u0000\"}", "key: not base64");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_numbers_have_64_bits),
        cmocka_unit_test(zero_values_are_left_out),
        cmocka_unit_test(long_numbers_are_strings_and_short_ones_are_not),
        cmocka_unit_test(names_come_in_two_spellings_and_go_out_in_one),
        cmocka_unit_test(enums_are_names_or_numbers),
        cmocka_unit_test(a_oneof_is_flat_and_shows_even_a_zero),
        cmocka_unit_test(bytes_come_in_either_alphabet),
        cmocka_unit_test(all_sizes_of_bytes_come_back),
        cmocka_unit_test(every_character_is_its_digit_or_refused_at_every_place),
        cmocka_unit_test(every_byte_at_every_place_of_a_long_string_is_judged_as_by_jansson),
        cmocka_unit_test(unknown_fields_are_ignored_and_null_is_nothing),
        cmocka_unit_test(text_is_escaped),
        cmocka_unit_test(a_stream_gets_what_a_buffer_gets),
        cmocka_unit_test(each_part_of_a_style_changes_one_thing),
        cmocka_unit_test(the_writer_sets_commas_and_escapes),
        cmocka_unit_test(what_is_wrong_is_named_by_its_path),
        cmocka_unit_test(a_list_is_read_message_by_message),
        cmocka_unit_test(what_costs_too_much_is_refused),
        cmocka_unit_test(random_texts_mean_what_they_mean_to_jansson),
        cmocka_unit_test(random_messages_come_back),
        cmocka_unit_test(changed_texts_do_no_harm),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
