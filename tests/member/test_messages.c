/* SPDX-License-Identifier: MIT */
/* test_messages.c -- the bytes and fields of the messages between members, as the releases send and expect them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "messages.h"
#include "peer_message.h"

#define FROM 2u
#define TO 3u

/* Seals a message, compares all its fields except the pvalues themselves, and returns it. */
static const struct decree_message *expect(struct packed *packed, struct decree_message expected)
{
    const struct decree_message *message = packed_seal(packed, FROM);

    assert_int_equal(message->type, expected.type);
    assert_int_equal(message->from, FROM);
    assert_int_equal(message->to, TO);
    assert_int_equal(message->ballot.round, expected.ballot.round);
    assert_int_equal(message->ballot.node, expected.ballot.node);
    assert_int_equal(message->slot, expected.slot);
    assert_int_equal(message->last, expected.last);
    assert_int_equal(message->decided, expected.decided);
    assert_int_equal(message->round, expected.round);
    assert_int_equal(message->age_ns, expected.age_ns);
    assert_int_equal(message->count, expected.count);
    assert_int_equal(message->pvalue_count, expected.pvalue_count);
    assert_int_equal(message->again, expected.again);
    return message;
}

static void expect_carrier(const struct decree_message *message, const void *bytes, size_t size)
{
    const struct decree_pvalue *carrier = message->pvalues;

    assert_int_equal(carrier->slot, 1);
    assert_int_equal(carrier->ballot.round, 1);
    assert_int_equal(carrier->ballot.node, FROM);
    assert_int_equal(carrier->command.origin, FROM);
    assert_int_equal(carrier->command.incarnation, 0);
    assert_int_equal(carrier->command.sequence, 0);
    assert_int_equal(carrier->command.value->size, size);
    assert_memory_equal(carrier->command.value->data, bytes, size);
}

/* Checks that a note has these bytes. Takes over the reference to `note`. */
static void expect_note(struct decree_value *note, const uint8_t *bytes, size_t size)
{
    struct packed packed = note_pack(TO, note);
    const struct decree_message *message = expect(
        &packed, (struct decree_message){.type = DECREE_HEARTBEAT_ACK, .pvalue_count = 1});

    expect_carrier(message, bytes, size);
    assert_true(peer_message_is_greeting(&(struct peer_message){PEER_PAXOS, {.paxos = message}}));
    assert_ptr_equal(note_unpack(message), note);
    assert_false(note_is_of_registers(note));
    packed_release(&packed);
}

static void a_greeting_has_its_numbers_in_order(void **state)
{
    static const uint8_t bytes[] =
        "\x01\xc5\x86\x08\x0b\x0c\x0d\x0e\x0f\x10\x11\x12\x13\x14\x15\x16\x17\x18\x19\x1a\x01n\x01h\x07";
    static struct roster roster;
    struct decree_value value = {.data = bytes, .size = sizeof(bytes)};
    struct greeting greeting = {.asks = true,
                                .has_registers = true,
                                .identity = 11,
                                .former = 12,
                                .epoch = 13,
                                .applied_epoch = 14,
                                .applied = 15,
                                .moved_era = 16,
                                .folder = 17,
                                .doubt = 18,
                                .mark = {19, 20, 21},
                                .your_run = 22,
                                .your_folder = 23,
                                .your_mark = {24, 25, 26},
                                .contact = {.name = "n", .host = "h", .port = 7}};
    struct samples_note samples;

    (void)state;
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

static void flags_keep_their_bits(void **state)
{
    static const struct {
        uint64_t flags;
        struct greeting greeting;
    } cases[] = {{1, {.asks = true}},
                 {2, {.can_load = true}},
                 {4, {.has_registers = true}},
                 {8, {.is_fresh = true}},
                 {16, {.wants_renewal = true}},
                 {32, {.lacks_base = true}},
                 {128, {.is_volatile = true}},
                 {1024, {.recognises = true}},
                 {262144, {.lacks_part = true}},
                 {524288, {.holds_registers = true}}};
    const uint64_t of_0_3 = 64 + 256 + 512, of_0_4 = of_0_3 + 131072;

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct greeting decoded = greeting_with(of_0_4 + cases[i].flags);

        assert_int_equal(flags_of(&cases[i].greeting), of_0_4 + cases[i].flags);
        assert_int_equal(flags_of(&decoded), of_0_4 + cases[i].flags);
    }
    assert_true(greeting_with(of_0_3).is_old_release);
    assert_false(greeting_with(UINT64_MAX).is_old_release); /* a later release has more flags */
}

static void samples_have_varints_and_whole_digests(void **state)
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

    (void)state;
    expect_note(samples_encode(&note), bytes, sizeof(bytes));
    memset(&note, 0, sizeof(note));
    assert_true(samples_decode(&value, &note));
    expect_note(samples_encode(&note), bytes, sizeof(bytes));
    value.size--;
    assert_false(samples_decode(&value, &note));
    assert_true(
        note_is_of_registers(&(struct decree_value){.data = (const uint8_t *)"\x04", .size = 1}));
}

static void extras_and_stamps_use_free_fields(void **state)
{
    struct decree_register_message accepted = {.type = DECREE_REGISTER_ACCEPTED};
    struct decree_message message = {.type = DECREE_HEARTBEAT};

    (void)state;
    for (uint32_t count = 0; count < 3; count++) {
        heartbeat_extra_pack((struct heartbeat_extra){count != 1, count > 0, count != 1}, &message);
        assert_int_equal(message.count, count);
        assert_int_equal(message.last, count != 1);
        assert_int_equal(heartbeat_extra_unpack(&message).greets, count != 1);
        assert_int_equal(heartbeat_extra_unpack(&message).can_load, count > 0);
        assert_int_equal(heartbeat_extra_unpack(&message).has_checkpoint, count == 2);
    }
    stamp_pack((struct stamp){.lsn = 11, .run = 12}, &message);
    assert_true(message.last == 11 && message.age_ns == 12);
    assert_true(stamp_unpack(&message).lsn == 11 && stamp_unpack(&message).run == 12);
    stamp_pack_accepted((struct stamp){.lsn = 11, .run = 12}, &accepted);
    assert_true(accepted.first == 11 && accepted.next == 12);
    assert_true(stamp_unpack_accepted(&accepted).lsn == 11 &&
                stamp_unpack_accepted(&accepted).run == 12);
    assert_int_equal(STAMP_RUN_MASK, 0xfffffff);
}

static void requests_for_slots_and_pieces(void **state)
{
    struct packed packed = slots_ask_pack(TO, (struct slots_ask){.first = 11, .is_repeated = true});
    struct slots_ask slots = slots_ask_unpack(expect(
        &packed,
        (struct decree_message){
            .type = DECREE_CATCH_UP, .slot = 11, .last = INT64_MAX, .decided = 10, .count = 1}));
    struct piece_ask pieces;

    (void)state;
    assert_true(slots.first == 11 && slots.is_repeated);
    packed = piece_ask_pack(TO, (struct piece_ask){.digest = 11, .offset = 12, .count = 13});
    pieces = piece_ask_unpack(
        expect(&packed, (struct decree_message){
                            .type = DECREE_CHECKPOINT_ASK, .round = 11, .last = 12, .count = 13}));
    assert_true(pieces.digest == 11 && pieces.offset == 12 && pieces.count == 13);
}

static void a_piece_lies_inside_its_checkpoint(void **state)
{
    struct journal_piece piece = {.digest = 11,
                                  .bytes = 15,
                                  .offset = 12,
                                  .value = decree_value_copy("abc", 3)},
                         read;
    struct packed packed = piece_pack(TO, &piece);
    const struct decree_message *message = expect(
        &packed,
        (struct decree_message){
            .type = DECREE_CHECKPOINT, .round = 11, .slot = 15, .last = 12, .pvalue_count = 1});

    (void)state;
    decree_value_unref(piece.value);
    expect_carrier(message, "abc", 3);
    assert_true(piece_unpack(message, &read));
    assert_true(read.digest == 11 && read.bytes == 15 && read.offset == 12 &&
                read.value == piece.value);
    packed.message.last = 13;
    assert_false(piece_unpack(message, &read));
    packed.message.last = UINT64_MAX;
    assert_false(piece_unpack(message, &read));
    assert_false(
        piece_unpack(&(struct decree_message){.type = DECREE_CHECKPOINT, .slot = 15}, &read));
    packed_release(&packed);
}

static void a_survey_has_bounds_and_pages(void **state)
{
    const struct decree_pvalue votes[2] = {{.slot = 13}, {.slot = 14}};
    struct survey_ask ask = {.question = 11, .epoch = 12, .first = 13, .is_repeated = true};
    struct survey_answer bounds = {
        .ask.question = 11, .decided = 14, .promised = {15, 1}, .last = 16, .is_damaged = true};
    struct survey_answer page = {
        .ask = ask, .decided = 9, .slot_count = 17, .vote_count = 2, .votes = votes};
    struct packed packed = survey_ask_pack(TO, ask);

    (void)state;
    ask = survey_ask_unpack(expect(
        &packed, (struct decree_message){
                     .type = DECREE_SURVEY_ASK, .round = 11, .last = 12, .slot = 13, .count = 1}));
    assert_true(ask.question == 11 && ask.epoch == 12 && ask.first == 13 && ask.is_repeated);
    packed = survey_answer_pack(TO, &bounds);
    bounds = survey_answer_unpack(expect(&packed, (struct decree_message){.type = DECREE_SURVEY,
                                                                          .round = 11,
                                                                          .decided = 14,
                                                                          .ballot = {15, 1},
                                                                          .last = 16,
                                                                          .count = 1}));
    assert_true(bounds.ask.question == 11 && bounds.decided == 14 && bounds.promised.round == 15);
    assert_true(bounds.last == 16 && bounds.is_damaged && bounds.slot_count == 0);
    packed = survey_answer_pack(TO, &page);
    page = survey_answer_unpack(expect(&packed, (struct decree_message){.type = DECREE_SURVEY,
                                                                        .round = 11,
                                                                        .slot = 13,
                                                                        .decided = 9,
                                                                        .count = 17,
                                                                        .pvalue_count = 2,
                                                                        .again = true}));
    assert_true(page.ask.first == 13 && page.decided == 9 && page.slot_count == 17);
    assert_true(page.vote_count == 2 && page.votes == votes && !page.is_damaged);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_greeting_has_its_numbers_in_order),
        cmocka_unit_test(flags_keep_their_bits),
        cmocka_unit_test(samples_have_varints_and_whole_digests),
        cmocka_unit_test(extras_and_stamps_use_free_fields),
        cmocka_unit_test(requests_for_slots_and_pieces),
        cmocka_unit_test(a_piece_lies_inside_its_checkpoint),
        cmocka_unit_test(a_survey_has_bounds_and_pages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
