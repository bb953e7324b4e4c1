/* SPDX-License-Identifier: MIT */
/* test_messages.c -- the bytes and fields of the messages between members, as the releases send and expect them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "messages.h"
#include "pieces_0_6.h"

/* Checks that a note has these bytes. Takes over the reference to `note`. */
static void expect_note(struct decree_value *note, const uint8_t *bytes, size_t size)
{
    assert_int_equal(note->size, size);
    assert_memory_equal(note->data, bytes, size);
    decree_value_unref(note);
}

static void a_greeting_has_its_numbers_in_order(void **)
{
    static const uint8_t bytes[] =
        "\x01\xc5\x86\x88\x06\x0b\x0c\x0d\x0e\x0f\x10\x11\x12\x13\x14\x15\x16\x17\x18\x19\x1a\x01n\x01h\x07";
    static struct roster roster;
    struct decree_value value = {.data = bytes, .size = sizeof(bytes)};
    struct greeting greeting = {.asks = true,
                                .has_side_core = true,
                                .identity = 11,
                                .former = 12,
                                .epoch = 13,
                                .applied_epoch = 14,
                                .applied = 15,
                                .moved_era = 16,
                                .folder = 17,
                                .repair_incarnation = 18,
                                .position = {19, 20, 21},
                                .your_run = 22,
                                .your_folder = 23,
                                .your_position = {24, 25, 26},
                                .contact = {.name = "n", .host = "h", .port = 7}};
    struct samples_note samples;

    expect_note(greeting_encode(&greeting, NULL), bytes, sizeof(bytes));
    memset(&greeting, 0, sizeof(greeting));
    assert_true(greeting_decode(&value, &greeting, &roster));
    expect_note(greeting_encode(&greeting, NULL), bytes, sizeof(bytes));
    assert_false(samples_decode(&value, &samples));
}

static uint64_t flags_of(const struct greeting *greeting)
{
    struct decree_value *value = greeting_encode(greeting, NULL);
    struct reader reader;
    uint64_t flags;

    reader_init(&reader, value->data + 1, value->size - 1);
    flags = read_varint(&reader);
    decree_value_unref(value);
    return flags;
}

static struct greeting greeting_with(uint64_t flags)
{
    static const uint8_t rest[20] = {[8] = 1}; /* the greeting's field `run` must not be 0 */
    static struct roster roster;
    struct greeting greeting;
    struct writer writer;
    struct decree_value *value = roster_value_begin(64, &writer);

    write_varint(&writer, 1);
    write_varint(&writer, flags);
    write_bytes(&writer, rest, sizeof(rest));
    assert_true(greeting_decode(roster_value_end(value, &writer), &greeting, &roster));
    decree_value_unref(value);
    return greeting;
}

static void flags_keep_their_bits(void **)
{
    static const struct {
        uint64_t flags;
        struct greeting greeting;
    } cases[] = {{1, {.asks = true}},
                 {2, {.can_load = true}},
                 {4, {.has_side_core = true}},
                 {8, {.is_fresh = true}},
                 {16, {.wants_renewal = true}},
                 {32, {.lacks_base = true}},
                 {128, {.is_volatile = true}},
                 {1024, {.recognises = true}},
                 {262144, {.lacks_part = true}},
                 {524288, {.has_side_data = true}},
                 {16777216, {.has_open_port = true}}};
    const uint64_t of_0_5 = 64 + 256 + 512 + 131072,
                   of_0_6 = of_0_5 + 4194304 + 8388608; /* PROTOCOL_0_6 */

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct greeting decoded = greeting_with(of_0_6 + cases[i].flags);

        assert_int_equal(flags_of(&cases[i].greeting), of_0_6 + cases[i].flags);
        assert_int_equal(flags_of(&decoded), of_0_6 + cases[i].flags);
    }
    assert_int_equal(greeting_with(of_0_5).protocol, 0);
    assert_int_equal(greeting_with(of_0_6).protocol, PROTOCOL_0_6);
}

static void samples_have_varints_and_whole_digests(void **)
{
    static const uint8_t bytes[] = "\x03\x0b\x0c\x0d\x0e\x01\xac\x02\x02"
                                   "\x21\0\0\0\0\0\0\x80\x22\0\0\0\0\0\0";
    struct decree_value value = {.data = bytes, .size = sizeof(bytes)};
    struct samples_note note = {
        .run = 11,
        .epoch = 12,
        .base = 13,
        .kind = 14,
        .count = 1,
        .samples = {{.slot = 300, .digests = {UINT64_C(0x8000000000000021), 0x22}, .backed = 2}}};

    expect_note(samples_encode(&note), bytes, sizeof(bytes));
    memset(&note, 0, sizeof(note));
    assert_true(samples_decode(&value, &note));
    expect_note(samples_encode(&note), bytes, sizeof(bytes));
    value.size--;
    assert_false(samples_decode(&value, &note));
}

static bool fits(uint64_t index, size_t size, uint64_t file_bytes)
{
    return stream_piece_fits(
        &(struct stream_message){.making = 7, .index = index, .number = file_bytes, .size = size});
}

static void a_piece_lies_inside_its_checkpoint(void **)
{
    assert_true(fits(0, PIECE_BYTES, PIECE_BYTES + 3) && fits(1, 3, PIECE_BYTES + 3));
    assert_false(fits(0, 3, PIECE_BYTES + 3));
    assert_false(fits(1, 4, PIECE_BYTES + 3));
    assert_false(fits(1, 0, PIECE_BYTES));
    assert_false(fits(UINT64_MAX / PIECE_BYTES + 1, 3, 3));
}

/* PROTOCOL_0_6 */
static void only_an_older_peer_gets_a_checkpoint_in_its_form(void **)
{
    struct stream_message sent = {.is_checkpoint = true, .making = 7, .index = 2, .number = 5},
                          read;
    struct peer peer = {.greeting.protocol = PROTOCOL_0_7};
    struct member_message message = {.type = MEMBER_STREAM};

    sent.kind = STREAM_ASK;
    message.value = stream_encode(&sent);
    pieces_0_6_write(&peer, &message);
    assert_false(pieces_0_6_read(&message, &read));
    peer.greeting.protocol = PROTOCOL_0_6;
    pieces_0_6_write(&peer, &message);
    assert_int_equal(message.type, MEMBER_CHECKPOINT_ASK);
    assert_int_equal(message.u.piece_ask.offset, 2 * PIECE_BYTES);
    assert_int_equal(message.u.piece_ask.count, 3);
    assert_true(pieces_0_6_read(&message, &read));
    assert_true(read.kind == STREAM_ASK && read.making == 7 && read.index == 2 && read.number == 5);

    sent.kind = STREAM_PIECE;
    sent.body = (const uint8_t *)"abc";
    sent.size = 3;
    message = (struct member_message){.type = MEMBER_STREAM, .value = stream_encode(&sent)};
    pieces_0_6_write(&peer, &message);
    assert_int_equal(message.type, MEMBER_CHECKPOINT);
    assert_int_equal(message.u.piece.offset, 2 * PIECE_BYTES);
    assert_true(pieces_0_6_read(&message, &read));
    assert_true(read.making == 7 && read.index == 2 && read.number == 5 && read.size == 3);
    assert_memory_equal(read.body, "abc", 3);
    message.u.piece.offset++;
    assert_false(pieces_0_6_read(&message, &read));
    member_message_drop(&message);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_greeting_has_its_numbers_in_order),
        cmocka_unit_test(flags_keep_their_bits),
        cmocka_unit_test(samples_have_varints_and_whole_digests),
        cmocka_unit_test(a_piece_lies_inside_its_checkpoint),
        cmocka_unit_test(only_an_older_peer_gets_a_checkpoint_in_its_form),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
