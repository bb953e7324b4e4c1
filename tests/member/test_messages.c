/* SPDX-License-Identifier: MIT */
/* test_messages.c -- the bytes and fields of the messages between members, as the releases send and expect them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "catch_up.h"
#include "messages.h"
#include "transport.h"

#define FROM 2u
#define TO 3u

static struct form_0_5 form;

/* Writes a message in the form of 0.5.0, and compares all its fields except the pvalues themselves.
 * Returns what a member reads from that form. */
static struct member_message expect(struct member_message typed, struct decree_message expected)
{
    const struct decree_message *message = &form.letter.u.paxos;
    struct member_message read;
    struct peer_message old;

    typed.from = FROM;
    typed.to = TO;
    old = form_0_5_write(&(struct peer_message){.protocol = PEER_MEMBER, .u.member = &typed}, false,
                         &form);
    assert_ptr_equal(old.u.paxos, message);
    assert_int_equal(peer_message_is_greeting(&old), member_message_is_note(&typed));
    assert_int_equal(peer_message_is_urgent(&old),
                     peer_message_is_urgent(
                         &(struct peer_message){.protocol = PEER_MEMBER, .u.member = &typed}));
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
    assert_int_equal(form_0_5_read(&old, &read).protocol, PEER_MEMBER);
    assert_true(read.type == typed.type && read.from == FROM && read.to == TO);
    assert_ptr_equal(read.value, typed.value);
    return read;
}

static void expect_carrier(const void *bytes, size_t size)
{
    const struct decree_pvalue *carrier = form.letter.u.paxos.pvalues;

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
static void expect_note(enum member_message_type type, struct decree_value *note,
                        const uint8_t *bytes, size_t size)
{
    (void)expect((struct member_message){.type = type, .value = note},
                 (struct decree_message){.type = DECREE_HEARTBEAT_ACK, .pvalue_count = 1});
    expect_carrier(bytes, size);
    decree_value_unref(note);
}

static void a_greeting_has_its_numbers_in_order(void **)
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

    expect_note(MEMBER_GREETING, greeting_encode(&greeting, NULL), bytes, sizeof(bytes));
    memset(&greeting, 0, sizeof(greeting));
    assert_true(greeting_decode(&value, &greeting, &roster));
    expect_note(MEMBER_GREETING, greeting_encode(&greeting, NULL), bytes, sizeof(bytes));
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
                 {4, {.has_registers = true}},
                 {8, {.is_fresh = true}},
                 {16, {.wants_renewal = true}},
                 {32, {.lacks_base = true}},
                 {128, {.is_volatile = true}},
                 {1024, {.recognises = true}},
                 {262144, {.lacks_part = true}},
                 {524288, {.holds_registers = true}},
                 {8388608, {.has_types = true}}};
    const uint64_t of_0_3 = 64 + 256 + 512, of_0_4 = of_0_3 + 131072;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct greeting decoded = greeting_with(of_0_4 + cases[i].flags);

        assert_int_equal(flags_of(&cases[i].greeting), of_0_4 + cases[i].flags);
        assert_int_equal(flags_of(&decoded), of_0_4 + cases[i].flags);
    }
    assert_true(greeting_with(of_0_3).is_old_release);
    assert_false(greeting_with(UINT64_MAX).is_old_release); /* a later release has more flags */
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

    expect_note(MEMBER_SAMPLES, samples_encode(&note), bytes, sizeof(bytes));
    memset(&note, 0, sizeof(note));
    assert_true(samples_decode(&value, &note));
    expect_note(MEMBER_SAMPLES, samples_encode(&note), bytes, sizeof(bytes));
    value.size--;
    assert_false(samples_decode(&value, &note));
    expect_note(MEMBER_REGISTER_LIST, decree_value_copy((uint8_t[]){CATCH_UP_NOTE}, 1),
                (const uint8_t *)"\x04", 1);
}

/* Writes a message of a core in the form of 0.5.0, and returns the extra that a member reads. */
static struct peer_extra extra_after_trip(struct peer_message message)
{
    struct peer_message old = form_0_5_write(&message, false, &form);
    struct member_message room;

    assert_false(peer_extra_is_set(&old.extra));
    return form_0_5_read(&old, &room).extra;
}

static struct peer_extra log_extra_after_trip(enum decree_message_type type,
                                              struct peer_extra extra)
{
    struct decree_message message = {.type = type};

    return extra_after_trip(
        (struct peer_message){.protocol = PEER_PAXOS, .u.paxos = &message, .extra = extra});
}

static void extras_and_stamps_use_free_fields(void **)
{
    const struct decree_register_message accepted = {.type = DECREE_REGISTER_ACCEPTED};
    const struct peer_extra stamped = {.stamp = {.lsn = 11, .run = 12}};
    const struct decree_message *old = &form.letter.u.paxos;
    struct peer_extra read;

    for (uint32_t count = 0; count < 3; count++) {
        read = log_extra_after_trip(DECREE_HEARTBEAT,
                                    (struct peer_extra){.greets = count != 1,
                                                        .can_load = count > 0,
                                                        .has_checkpoint = count != 1});
        assert_true(old->count == count && old->last == (count != 1));
        assert_int_equal(read.greets, count != 1);
        assert_int_equal(read.can_load, count > 0);
        assert_int_equal(read.has_checkpoint, count == 2);
    }
    read = log_extra_after_trip(DECREE_HAND_OVER, (struct peer_extra){.is_requested = true});
    assert_true(old->count == 1 && read.is_requested);
    read = log_extra_after_trip(DECREE_P2B, stamped);
    assert_true(old->last == 11 && old->age_ns == 12);
    assert_true(read.stamp.lsn == 11 && read.stamp.run == 12);
    read = log_extra_after_trip(DECREE_P1B, (struct peer_extra){.stamp.run = 12});
    assert_true(old->age_ns == 12 && read.stamp.run == 12);
    read = extra_after_trip(
        (struct peer_message){.protocol = PEER_REGISTER, .u.reg = &accepted, .extra = stamped});
    assert_true(form.letter.u.reg.first == 11 && form.letter.u.reg.next == 12);
    assert_true(read.stamp.lsn == 11 && read.stamp.run == 12);
    assert_int_equal(STAMP_RUN_MASK, 0xfffffff);
}

static void a_peer_with_types_gets_free_fields_only_in_a_heartbeat(void **)
{
    struct decree_message sent = {.type = DECREE_P2B};
    struct peer_message message = {
        .protocol = PEER_PAXOS, .u.paxos = &sent, .extra.stamp = {11, 12}};

    message = form_0_5_write(&message, true, &form);
    assert_true(message.u.paxos->last == 0 && message.extra.stamp.lsn == 11);
    sent.type = DECREE_HEARTBEAT;
    message.extra = (struct peer_extra){.greets = true};
    message = form_0_5_write(&message, true, &form);
    assert_true(message.u.paxos->last == 1 && message.extra.greets);
}

static void pieces_and_their_requests(void **)
{
    struct decree_value *value = decree_value_copy("abc", 3);
    struct piece_ask ask =
        expect((struct member_message){.type = MEMBER_CHECKPOINT_ASK,
                                       .u.piece_ask = {.digest = 11, .offset = 12, .count = 13}},
               (struct decree_message){
                   .type = DECREE_CHECKPOINT_ASK, .round = 11, .last = 12, .count = 13})
            .u.piece_ask;
    struct piece_place place =
        expect(
            (struct member_message){.type = MEMBER_CHECKPOINT,
                                    .value = value,
                                    .u.piece = {.digest = 11, .bytes = 15, .offset = 12}},
            (struct decree_message){
                .type = DECREE_CHECKPOINT, .round = 11, .slot = 15, .last = 12, .pvalue_count = 1})
            .u.piece;

    expect_carrier("abc", 3);
    assert_true(ask.digest == 11 && ask.offset == 12 && ask.count == 13);
    assert_true(place.digest == 11 && place.bytes == 15 && place.offset == 12);
    (void)expect(
        (struct member_message){.type = MEMBER_STREAM, .again = true, .value = value},
        (struct decree_message){.type = DECREE_CHECKPOINT, .pvalue_count = 1, .again = true});
    decree_value_unref(value);
}

static void a_piece_lies_inside_its_checkpoint(void **)
{
    const struct decree_value value = {.size = 3};

    assert_true(piece_is_valid(&(struct piece_place){.bytes = 15, .offset = 12}, &value));
    assert_false(piece_is_valid(&(struct piece_place){.bytes = 15, .offset = 13}, &value));
    assert_false(piece_is_valid(&(struct piece_place){.bytes = 15, .offset = UINT64_MAX}, &value));
    assert_false(piece_is_valid(&(struct piece_place){.bytes = 15}, NULL));
}

static void a_survey_has_bounds_and_pages(void **)
{
    const struct decree_pvalue votes[2] = {{.slot = 13}, {.slot = 14}};
    struct survey_ask ask = {.question = 11, .epoch = 12, .first = 13, .is_repeated = true};
    struct survey_answer bounds = {
        .ask.question = 11, .decided = 14, .promised = {15, 1}, .last = 16, .is_damaged = true};
    struct survey_answer page = {
        .ask = ask, .decided = 9, .slot_count = 17, .vote_count = 2, .votes = votes};

    ask = expect((struct member_message){.type = MEMBER_SURVEY_ASK, .u.survey_ask = ask},
                 (struct decree_message){
                     .type = DECREE_SURVEY_ASK, .round = 11, .last = 12, .slot = 13, .count = 1})
              .u.survey_ask;
    assert_true(ask.question == 11 && ask.epoch == 12 && ask.first == 13 && ask.is_repeated);
    bounds = expect((struct member_message){.type = MEMBER_SURVEY, .u.survey = bounds},
                    (struct decree_message){.type = DECREE_SURVEY,
                                            .round = 11,
                                            .decided = 14,
                                            .ballot = {15, 1},
                                            .last = 16,
                                            .count = 1})
                 .u.survey;
    assert_true(bounds.ask.question == 11 && bounds.decided == 14 && bounds.promised.round == 15);
    assert_true(bounds.last == 16 && bounds.is_damaged && bounds.slot_count == 0);
    page = expect((struct member_message){.type = MEMBER_SURVEY, .again = true, .u.survey = page},
                  (struct decree_message){.type = DECREE_SURVEY,
                                          .round = 11,
                                          .slot = 13,
                                          .decided = 9,
                                          .count = 17,
                                          .pvalue_count = 2,
                                          .again = true})
               .u.survey;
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
        cmocka_unit_test(a_peer_with_types_gets_free_fields_only_in_a_heartbeat),
        cmocka_unit_test(pieces_and_their_requests),
        cmocka_unit_test(a_piece_lies_inside_its_checkpoint),
        cmocka_unit_test(a_survey_has_bounds_and_pages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
