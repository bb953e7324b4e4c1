/* SPDX-License-Identifier: MIT */
/* test_roster.c -- tests changes of the list of members (the roster), and the encodings of
 * rosters, metadata and greetings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "member_metadata.h"
#include "messages.h"
#include "roster_change.h"

static const struct roster_health all_well = {UINT32_MAX, UINT32_MAX};
static struct roster roster, next;
static struct roster_outcome outcome;
static struct prng prng;

static struct roster_contact contact(unsigned number)
{
    struct roster_contact made = {.host = "localhost", .port = (uint16_t)(7000 + number)};

    (void)snprintf(made.name, sizeof(made.name), "n%u", number);
    return made;
}

static void start_all(void)
{
    for (uint32_t i = 0; i < roster.count; i++)
        roster.members[i].flags |= ROSTER_STARTED;
}

static void found(uint32_t count, uint32_t prepare, uint32_t vote)
{
    roster_init(&roster, count, (struct roster_quorums){prepare, vote});
    roster.epoch = roster.identity = 1;
    for (uint32_t i = 0; i < count; i++)
        roster.members[i].contact = contact(i + 1);
    start_all();
}

/* Asks for a change while the founders 1 to `down` do not run. An accepted change is encoded and
 * decoded, as in the log. */
static enum roster_refusal ask(struct roster_change change, uint32_t down)
{
    struct roster_health health = {UINT32_MAX << (down + 1), UINT32_MAX << (down + 1)};
    struct decree_value *bytes;

    next = roster;
    next.epoch++;
    change.strict = true;
    if (!roster_change_apply(&next, &change, health, &prng, &outcome))
        return outcome.refusal;
    bytes = roster_encode(&next);
    assert_true(roster_decode(bytes->data, bytes->size, &roster));
    decree_value_unref(bytes);
    return ROSTER_ACCEPTED;
}

/* Returns a change with the contact of this number, or without a contact if it is 0. */
static struct roster_change change_of(enum roster_change_kind kind, uint64_t target,
                                      unsigned number)
{
    return (struct roster_change){
        .kind = kind, .target = target, .count = number != 0, .contacts = {contact(number)}};
}

static void strict_checks_are_those_of_etcd(void **)
{
    static const struct {
        uint32_t voters, down;
        bool add, remove_live;
    } rows[] = {{3, 0, true, true}, {3, 1, false, false}, {4, 1, true, true},
                {5, 1, true, true}, {5, 2, false, false}, {1, 0, true, false}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        uint32_t voters = rows[i].voters, down = rows[i].down;

        found(voters, 0, 0);
        assert_int_equal(ask(change_of(ROSTER_ADD, 0, 9), down) == 0, rows[i].add);
        found(voters, 0, 0);
        assert_int_equal(ask(change_of(ROSTER_REMOVE, voters, 0), down) == 0, rows[i].remove_live);
        found(voters, 0, 0);
        assert_true(down == 0 || ask(change_of(ROSTER_REMOVE, 1, 0), down) == 0);
    }
}

static void a_seat_is_used_again_but_no_id(void **)
{
    found(3, 0, 0);
    assert_int_equal(ask(change_of(ROSTER_REMOVE, 2, 0), 0), 0);
    assert_false(roster_has_dismissed(&roster, 2)); /* the others still copy from it */
    assert_int_equal(ask(change_of(ROSTER_ADD, 0, 2), 0), ROSTER_REFUSED_BUSY);
    roster_settle(&roster);
    assert_int_equal(ask(change_of(ROSTER_ADD, 0, 2), 0), 0);
    assert_int_equal(outcome.added.id, 3 * ROSTER_SEATS + 2);
    assert_true(roster_has_dismissed(&roster, 2));
    assert_false(roster_has_dismissed(&roster, 4 * ROSTER_SEATS + 4));
}

static void the_votes_pass_when_all_newcomers_have_caught_up(void **)
{
    struct roster_change set = {.kind = ROSTER_SET,
                                .sets_quorums = true,
                                .quorums = {3, 1},
                                .count = 3,
                                .contacts = {{.name = "n3"}, contact(4), contact(5)}};

    found(3, 0, 0);
    assert_int_equal(ask(set, 0), 0);
    assert_int_equal(ask(set, 0), 0);
    assert_int_equal(roster.count, 5);
    /* the new members' folders are not known yet */
    assert_false(roster_advance(&roster, all_well));
    start_all();
    assert_false(roster_advance(&roster, (struct roster_health){UINT32_MAX, ~(1u << 5)}));
    assert_true(roster_advance(&roster, all_well));
    assert_int_equal(roster_set(&roster, ROSTER_VOTER), 0x1c);
    assert_int_equal(roster_set(&roster, ROSTER_WAS_VOTER), 0x07);
    assert_int_equal(roster.quorums.vote, 1);
    assert_int_equal(roster.quorums_before.vote, 2);
    roster_settle(&roster);
    assert_int_equal(roster.count, 3);
    assert_true(roster_is_at_rest(&roster));
}

static void a_voter_stays_if_its_successor_is_removed(void **)
{
    found(3, 0, 0);
    assert_int_equal(ask(change_of(ROSTER_REPLACE, 1, 4), 0), 0);
    assert_int_equal(ask(change_of(ROSTER_REMOVE, outcome.added.public_id, 0), 0), 0);
    assert_false(roster_advance(&roster, all_well));
    assert_int_equal(roster_set(&roster, ROSTER_VOTER), 7);
}

static void a_needed_voter_keeps_its_address(void **)
{
    found(3, 0, 0);
    assert_int_equal(ask(change_of(ROSTER_REPLACE, 2, 0), 1), ROSTER_REFUSED_UNHEALTHY);
    assert_int_equal(ask(change_of(ROSTER_UPDATE, 2, 3), 0), ROSTER_REFUSED_ADDRESS_EXISTS);
    assert_int_equal(ask(change_of(ROSTER_REPLACE, 1, 0), 1), 0);
    assert_true(roster_has_dismissed(&roster, 1));
    assert_string_equal(outcome.added.contact.name, "n1");
}

static void a_dead_voter_stays_if_the_rest_could_not_elect(void **)
{
    found(5, 4, 2);
    assert_int_equal(ask(change_of(ROSTER_REMOVE, 1, 0), 2), ROSTER_REFUSED_UNHEALTHY);
}

static void only_a_stuck_move_is_ended_by_force(void **)
{
    found(2, 0, 0);
    assert_int_equal(ask(change_of(ROSTER_REMOVE, 1, 0), 0), 0);
    assert_int_equal(ask(change_of(ROSTER_SETTLE, 0, 0), 0), ROSTER_REFUSED_NOT_STUCK);
    assert_int_equal(ask(change_of(ROSTER_UPDATE, 2, 9), 1), 0);
    assert_int_equal(ask(change_of(ROSTER_SETTLE, 0, 0), 1), 0);
    assert_true(roster_is_at_rest(&roster));
}

static void limits_are_named(void **)
{
    found(4, 3, 2);
    assert_int_equal(ask(change_of(ROSTER_ADD, 0, 5), 0), ROSTER_REFUSED_QUORUMS);
    assert_non_null(strstr(outcome.text, "prepare quorum 3 and vote quorum 2 do not fit 5 voters"));
    found(DECREE_MEMBERS_MAX, 0, 0);
    assert_int_equal(ask(change_of(ROSTER_ADD, 0, 40), 0), ROSTER_REFUSED_TOO_MANY);
    assert_int_equal(ask(change_of(ROSTER_SET, 0, 0), 0), ROSTER_REFUSED_LAST_VOTER);
}

/* The data directories and the peers of other releases have these very bytes. */
static void the_metadata_has_fixed_bytes(void **)
{
    static const char bytes[] = "\1\1\1\x80\x08\0"
                                "\1\1\1\0\0\0\0\1\0\0\0\0\0\0\0\0\0\1"
                                "\1\3\1\0\0\0\2n1\x09localhost\xd9\x36\0";
    struct member_metadata metadata = {.self = 1, .fresh = true, .start_bound = 1024};
    struct decree_value *value;

    found(1, 0, 0);
    metadata.roster = roster;
    value = metadata_encode(&metadata);
    assert_int_equal(value->size, sizeof(bytes) - 1);
    assert_memory_equal(value->data, bytes, value->size);
    assert_int_equal(metadata_decode(value, &metadata), 0);
    while (value->size-- > 0)
        assert_int_equal(metadata_decode(value, &metadata), DECREE_CORRUPT);
    decree_value_unref(value);
}

static void a_later_protocol_in_force_keeps_this_release_out(void **)
{
    static struct member_metadata metadata, read;

    found(3, 0, 0);
    metadata = (struct member_metadata){.self = 1, .roster = roster};
    metadata.roster.flags = ROSTER_FRESH;
    for (uint32_t protocol = PROTOCOL_OLDEST; protocol <= PROTOCOL_OWN + 1; protocol++) {
        struct decree_value *value;

        metadata.roster.protocol = protocol;
        value = metadata_encode(&metadata);
        assert_int_equal(metadata_decode(value, &read),
                         protocol > PROTOCOL_OWN ? DECREE_VERSION : 0);
        assert_int_equal(read.roster.protocol, protocol);
        assert_int_equal(read.roster.flags, ROSTER_FRESH);
        decree_value_unref(value);
    }
}

static void a_changed_greeting_is_refused_or_usable(void **)
{
    struct greeting greeting = {
        .identity = 1, .epoch = 1, .position.run = 7, .contact = contact(1)};
    struct decree_value *value;
    unsigned accepted = 0;
    uint8_t bytes[256];

    found(3, 0, 0);
    value = greeting_encode(&greeting, &roster);
    for (uint32_t i = 0; i < 256 * value->size; i++) {
        struct decree_value changed = {.size = value->size, .data = bytes};
        struct membership members;

        memcpy(bytes, value->data, value->size);
        bytes[i / 256] = (uint8_t)i;
        if (!greeting_decode(&changed, &greeting, &next) || next.count == 0)
            continue;
        roster_membership(&next, 1, &members);
        assert_true(membership_is_vote_quorum(&members, members.voters));
        accepted++;
    }
    assert_in_range(accepted, value->size, 255 * value->size);
    decree_value_unref(value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strict_checks_are_those_of_etcd),
        cmocka_unit_test(a_seat_is_used_again_but_no_id),
        cmocka_unit_test(the_votes_pass_when_all_newcomers_have_caught_up),
        cmocka_unit_test(a_voter_stays_if_its_successor_is_removed),
        cmocka_unit_test(a_needed_voter_keeps_its_address),
        cmocka_unit_test(a_dead_voter_stays_if_the_rest_could_not_elect),
        cmocka_unit_test(only_a_stuck_move_is_ended_by_force),
        cmocka_unit_test(limits_are_named),
        cmocka_unit_test(the_metadata_has_fixed_bytes),
        cmocka_unit_test(a_later_protocol_in_force_keeps_this_release_out),
        cmocka_unit_test(a_changed_greeting_is_refused_or_usable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
