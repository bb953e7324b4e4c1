/* SPDX-License-Identifier: MIT */
/* test_replica_plan.c -- the decisions of --auto-join, in tables.
 *
 * A roster is a text of members, each a replica's number and a letter for its flags; see FLAGS. The answers of a round
 * are a text with one letter for each replica:
 *
 *     . the asker, or no answer     e no data     m a member with the roster     o with the older roster
 *     x the notice of another replica     f a roster of another cluster     ? other bytes
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "replica_plan.h"

#define FOLDER_OF_FIRST 5u
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const uint32_t FLAGS[128] = {['v'] = ROSTER_VOTER | ROSTER_STARTED,
                                    ['u'] = ROSTER_VOTER, /* has never started */
                                    ['j'] = ROSTER_JOINING,
                                    ['s'] = ROSTER_JOINING | ROSTER_STARTED,
                                    ['r'] = ROSTER_VOTER | ROSTER_STARTED | ROSTER_LEAVING |
                                            ROSTER_REPLACED,
                                    ['g'] = ROSTER_STARTED | ROSTER_REMOVED};

static struct replicas replicas;
static struct replica_round asker;
static struct roster roster;
static struct roster_change change;
static char reason[SENTENCE_BYTES];

static void use_count(uint32_t count)
{
    assert_int_equal(replicas_parse(&replicas, "db-{n}=db-{n}.peers:2380", count, reason), 0);
}

/* The members get the ids 1, 2, ... */
static const struct roster *make_roster(const char *text, uint64_t epoch)
{
    roster_init(&roster, (uint32_t)strlen(text) / 2, (struct roster_quorums){0, 0});
    roster.epoch = epoch;
    roster.identity = 7;
    roster.members[0].folder = FOLDER_OF_FIRST;
    for (uint32_t i = 0; i < roster.count; i++, text += 2) {
        cluster_member_contact(&replicas.all.members[text[0] - '0'], &roster.members[i].contact);
        roster.members[i].flags = FLAGS[(unsigned char)text[1]];
    }
    return &roster;
}

static void hear_roster(uint32_t number)
{
    struct decree_value *bytes = roster_encode(&roster);

    replica_round_hear(&asker, number, bytes->data, bytes->size);
    decree_value_unref(bytes);
}

static void answer(uint32_t number, char letter, const char *members, const char *older)
{
    char notice[REPLICA_NOTICE_BYTES];
    size_t size = replica_notice_write(&replicas, letter == 'x' ? number + 1 : number, notice);

    if (letter == 'm' || letter == 'o') {
        make_roster(letter == 'm' ? members : older, letter == 'm' ? 9 : 8);
        hear_roster(number);
    } else if (letter == 'f') {
        make_roster("0v", 20);
        roster.members[0].contact.port++;
        hear_roster(number);
    } else if (letter == '.') {
        replica_round_miss(&asker, number, "\"silent\"");
    } else {
        replica_round_hear(&asker, number, (const uint8_t *)notice, letter == '?' ? 5 : size);
    }
}

static enum replica_step play_once(const char *answers, const char *members, const char *older)
{
    uint32_t asked = replica_round_begin(&asker);

    assert_int_equal(asked >> asker.self & 1, asker.is_requester);
    for (; asked != 0; asked &= asked - 1) {
        uint32_t number = (uint32_t)__builtin_ctz(asked);

        answer(number, *(number < strlen(answers) ? &answers[number] : "."), members, older);
    }
    reason[0] = '\0';
    return replica_round_decide(&asker, reason);
}

/* The first round never founds a cluster of several. */
static enum replica_step play(const char *answers, const char *members, const char *older)
{
    assert_true(play_once(answers, members, older) != REPLICA_FOUND || replicas.count == 1);
    return play_once(answers, members, older);
}

static void begin(uint32_t count, uint32_t self, bool is_restored)
{
    use_count(count);
    asker = (struct replica_round){.replicas = &replicas, .self = self, .is_restored = is_restored};
}

static void a_round_decides(void **)
{
    static const struct {
        uint32_t count, self;
        const char *answers, *members, *older, *reason;
        enum replica_step step;
        bool is_restored;
    } cases[] = {
        {1, 0, ".", "", "", "", REPLICA_FOUND, false},
        {3, 0, ".ee", "", "", "", REPLICA_FOUND, false},
        {3, 0, ".ee", "", "", "", REPLICA_FOUND, true},
        {3, 0, ".eef?", "", "", "", REPLICA_FOUND, false},
        {3, 1, "e.e", "", "", "db-0 will found", REPLICA_WAIT, false},
        {3, 0, ".e.", "", "", "no answer from db-2 ('silent')", REPLICA_WAIT, false},
        {3, 0, "...", "", "", "no answer from db-1, db-2 (", REPLICA_WAIT, false},
        {3, 0, ".xe", "", "", "db-1 (the program at its address is not", REPLICA_WAIT, false},
        {3, 0, ".ef", "", "", "db-2 (the program at its address is not", REPLICA_WAIT, false},
        {3, 0, ".em", "0v1v2v", "", "has 1, because 2 lost their data", REPLICA_WAIT, false},
        {3, 0, ".ee.m", "0v1v2v3v4v", "", "because 3 lost their data", REPLICA_WAIT, false},
        {3, 0, ".m.", "0v1v2v", "", "has 1; no answer from db-2", REPLICA_WAIT, false},
        {2, 0, ".m", "0v1v", "", "needs 2 of its 2 voters", REPLICA_WAIT, false},
        {3, 0, ".mm", "0v1v2v", "", "has not admitted", REPLICA_WAIT, false},
        {3, 0, ".mm", "0u1v2v", "", "has not admitted", REPLICA_WAIT, false},
        {3, 0, ".mm", "0r1v2v0s", "", "has not admitted", REPLICA_WAIT, false},
        {3, 0, ".mm", "0r1v2v0j", "", "", REPLICA_JOIN, false},
        {3, 0, ".mm", "0j1v2v0r", "", "", REPLICA_JOIN, false},
        {3, 0, ".mm", "0r1v2v0j", "", "a cluster runs at db-1, db-2", REPLICA_WAIT, true},
        {3, 0, ".o.", "", "0r1v2v0j", "no answer from db-2", REPLICA_WAIT, false},
        {3, 0, ".om", "0v1v2v", "0r1v2v0j", "has not admitted", REPLICA_WAIT, false},
        {3, 0, ".mo", "0v1v2v", "0r1v2v0j", "has not admitted", REPLICA_WAIT, false},
        {3, 2, "me.", "0v1j2j", "", "", REPLICA_JOIN, false},
        {5, 4, "m.me.", "0v1v2v4j", "", "", REPLICA_JOIN, false},
    };

    for (size_t i = 0; i < COUNT(cases); i++) {
        begin(cases[i].count, cases[i].self, cases[i].is_restored);
        if (play(cases[i].answers, cases[i].members, cases[i].older) != cases[i].step ||
            strstr(reason, cases[i].reason) == NULL)
            fail_msg("case %zu: %s", i, reason);
    }
}

static void only_unanimous_answers_found(void **)
{
    static const char letters[] = "e.mxf?";

    for (uint32_t self = 0; self < 4; self++) {
        for (uint32_t all = 0; all < 6 * 6 * 6 * 6; all++) {
            char answers[] = {letters[all % 6], letters[all / 6 % 6], letters[all / 36 % 6],
                              letters[all / 216], '\0'};

            begin(4, self, false);
            assert_int_equal(play(answers, "0v1v2v3v", "") == REPLICA_FOUND,
                             self == 0 && strcmp(answers + 1, "eee") == 0);
        }
    }
}

static void members_of_an_earlier_round_must_answer_too(void **)
{
    begin(3, 0, false);
    assert_int_equal(play(".em", "0v1v2v8v9v", ""), REPLICA_WAIT);
    assert_int_equal(play(".ee", "", ""), REPLICA_WAIT);
    assert_non_null(strstr(reason, "no answer from db-8, db-9"));
    assert_int_equal(play(".ee.....ee", "", ""), REPLICA_FOUND);
}

static void a_request_founds_only_while_it_lasts(void **)
{
    begin(3, 0, false);
    asker.needs_request = true;
    replica_round_hear_query(&asker, "founder", 7);
    replica_round_hear_query(&asker, "found", 4);
    assert_int_equal(play_once(".ee", "", ""), REPLICA_WAIT);
    replica_round_hear_query(&asker, "replica=1", 9);
    assert_int_equal(play_once(".ee", "", ""), REPLICA_WAIT);
    assert_non_null(strstr(reason, "nobody requests an empty cluster"));
    replica_round_hear_query(&asker, "found", 5);
    assert_int_equal(play_once(".e.", "", ""), REPLICA_WAIT);
    assert_int_equal(play(".ee", "", ""), REPLICA_WAIT);
    replica_round_hear_query(&asker, "found", 5);
    assert_int_equal(play_once(".ee", "", ""), REPLICA_FOUND);

    begin(1, 0, true);
    asker.needs_request = true;
    asker.awaited = 3;
    assert_int_equal(play_once(".e.", "", ""), REPLICA_WAIT);
    assert_int_equal(play_once(".e.", "", ""), REPLICA_WAIT);
    assert_int_equal(play(".ee", "", ""), REPLICA_FOUND);
}

static void a_waiting_store_remembers_how_far_another_has_grown(void **)
{
    begin(3, 0, true);
    assert_int_equal(replica_round_awaited(&asker), 0);
    asker.awaited = 2;
    assert_int_equal(replica_round_awaited(&asker), 3);
    assert_int_equal(play(".mm..", "1v2v3v4v", ""), REPLICA_WAIT);
    assert_int_equal(replica_round_awaited(&asker), 5);
    asker.awaited = 7;
    assert_int_equal(replica_round_awaited(&asker), 7);
}

static void a_requester_ends_when_a_cluster_exists(void **)
{
    begin(3, 0, false);
    asker.is_requester = true;
    assert_int_equal(play("eee", "", ""), REPLICA_WAIT);
    assert_int_equal(play(".ee", "", ""), REPLICA_WAIT);
    assert_non_null(strstr(reason, "no answer from db-0 ("));
    assert_int_equal(play("e.m", "0v1v2v", ""), REPLICA_JOIN);
    (void)replica_round_begin(&asker);
    make_roster("0v", 0);
    roster.identity = 0;
    hear_roster(0);
    assert_int_equal(replica_round_decide(&asker, reason), REPLICA_WAIT);
}

static void a_requester_looks_before_it_requests(void **)
{
    begin(3, 0, false);
    asker.is_requester = asker.only_looks = true;
    assert_int_equal(play("eee", "", ""), REPLICA_ALL_EMPTY);
    assert_int_equal(play("ee.", "", ""), REPLICA_WAIT);
    assert_int_equal(play("eem", "0v1v2v", ""), REPLICA_JOIN);
}

/* The asker is replica 0. The others answer with the identity 7. */
static void a_replica_with_data_starts_beside_no_other_store(void **)
{
    static const struct {
        const char *own, *answers, *reason; /* without a reason, it starts */
        uint64_t identity, former, waited_ms;
        uint32_t count, awaited;
    } cases[] = {
        {"0v1v", "..m", NULL, 9, 0, 0, 3, 3},
        {"0v", ".mm", NULL, 0, 0, 0, 3, 3},
        {"0u", ".mm", "another store", 0, 0, 0, 3, 3},
        {"0v", ".ee", NULL, 9, 7, 0, 3, 3},
        {"0v", ".em", NULL, 7, 0, 0, 3, 0},
        {"0v", ".em", "another store than that of this replica is at db-2", 9, 0, 9000, 3, 0},
        {"0v1g2g", ".mm", "another store", 9, 7, 9000, 3, 0},
        {"0v", ".m", "another store", 9, 0, 0, 2, 0},
        {"0v", ".e.", "no answer from db-2", 9, 0, 4999, 3, 0},
        {"0v", ".e.", NULL, 9, 7, 5000, 3, 0},
        {"0v", ".e.", NULL, 9, 0, 5000, 3, 3},
        {"0v", ".e.", "no answer from db-2", 9, 7, 9000, 3, 3},
        {"0v", "...", "no answer from db-1, db-2", 9, 7, 9000, 1, 3},
        {"0v", "...", NULL, 9, 0, 0, 1, 3},
    };
    static struct roster own;

    for (size_t i = 0; i < COUNT(cases); i++) {
        bool starts;

        begin(cases[i].count, 0, false);
        own = *make_roster(cases[i].own, 9);
        own.identity = cases[i].identity;
        own.former = cases[i].former;
        asker.own = &own;
        asker.folder = cases[i].own[1] == 'v' ? FOLDER_OF_FIRST : FOLDER_OF_FIRST + 1;
        asker.awaited = cases[i].awaited;
        asker.waited_ms = cases[i].waited_ms;
        starts = !replica_round_is_due(&asker) ||
                 play(cases[i].answers, "0v1v2v", "") == REPLICA_JOIN;
        if (cases[i].reason == NULL ? !starts : starts || strstr(reason, cases[i].reason) == NULL)
            fail_msg("case %zu: %s", i, reason);
    }
}

/* The asker is replica 1 of the store 9. Replica 3 always has another store. */
static void a_majority_does_not_start_beside_another_store_of_the_first_replica(void **)
{
    static struct roster own;

    begin(4, 1, false);
    own = *make_roster("0v1v2v", 9);
    own.identity = 9;
    asker.own = &own;
    assert_false(replica_round_is_due(&asker));
    asker.needs_request = true;
    assert_true(replica_round_is_due(&asker));
    assert_int_equal(play("e..m", "3v", ""), REPLICA_JOIN);
    assert_int_equal(play("...m", "3v", ""), REPLICA_WAIT);
    asker.waited_ms = REPLICA_PATIENCE_MS;
    assert_int_equal(play("...m", "3v", ""), REPLICA_JOIN);
    assert_int_equal(play("m...", "0v", ""), REPLICA_WAIT);
    assert_non_null(strstr(reason, "another store than that of this replica is at db-0;"));

    /* Its own founder may have stopped before it has stored the identity. */
    (void)replica_round_begin(&asker);
    make_roster("0v", 0);
    roster.identity = 0;
    hear_roster(0);
    assert_int_equal(replica_round_decide(&asker, reason), REPLICA_JOIN);

    own.identity = 7;
    asker.waited_ms = 0;
    assert_int_equal(play("m...", "0v1v2v", ""), REPLICA_JOIN);
    asker.self = 0;
    assert_false(replica_round_is_due(&asker));
}

/* Five replicas were awaited, and only replica 0 is left. */
static bool starts_alone(const struct roster *own, uint64_t started_store)
{
    begin(1, 0, false);
    asker.own = own;
    asker.started_store = started_store;
    asker.awaited = 5;
    asker.waited_ms = REPLICA_PATIENCE_MS;
    return !replica_round_is_due(&asker) || play(".....", "", "") == REPLICA_JOIN;
}

static void a_recovered_store_waits_only_for_its_first_start(void **)
{
    static struct roster own;

    use_count(1);
    own = *make_roster("0v", 9);
    own.former = 5;
    assert_false(starts_alone(&own, 0));
    assert_true(replica_round_has_new_store(&asker));
    assert_false(starts_alone(&own, own.former));
    assert_true(starts_alone(&own, own.identity));
    assert_false(replica_round_has_new_store(&asker));
    own.members[0].flags |= ROSTER_PINNED; /* it has joined the recovered store */
    assert_true(starts_alone(&own, 0));

    own.members[0].flags = FLAGS['v'];
    begin(3, 0, false);
    asker.own = &own;
    asker.needs_request = true;
    asker.waited_ms = REPLICA_PATIENCE_MS;
    assert_int_equal(play(".e.", "", ""), REPLICA_WAIT);
    asker.started_store = own.identity;
    assert_int_equal(play(".e.", "", ""), REPLICA_JOIN);
    assert_int_equal(replica_round_begin(&asker), 0x6);
    make_roster("1v2v", 9);
    roster.identity = 11;
    hear_roster(1);
    assert_int_equal(replica_round_decide(&asker, reason), REPLICA_WAIT);
}

static void the_leader_plans(void **)
{
    static const struct {
        const char *members;
        uint32_t heard_seats;
        enum roster_change_kind kind; /* for replica 2; 0: none */
        decree_node_id target;
    } cases[] = {
        {"0v", 0x2, ROSTER_ADD, 0},
        {"0v1v2g", 0x6, ROSTER_ADD, 0},
        {"0v1v2v", 0x6, ROSTER_REPLACE, 3},
        {"0v1v2u", 0x6, ROSTER_REPLACE, 3},
        {"0v1v2r2s", 0x6, ROSTER_REPLACE, 4},
        {"0v1v2r", 0x6, ROSTER_REPLACE, 3},
        {"0v1v2v", 0xe, 0, 0},
        {"0v1v2r2j", 0x6, 0, 0},
        {"0v1v2r2s", 0x16, 0, 0},
    };

    use_count(1);
    for (size_t i = 0; i < COUNT(cases); i++) {
        change = (struct roster_change){.count = 0};
        assert_int_equal(replica_plan_change(&replicas, 2, make_roster(cases[i].members, 9),
                                             cases[i].heard_seats, &change),
                         cases[i].kind != 0);
        assert_int_equal(change.kind, cases[i].kind);
        assert_int_equal(change.target_id, cases[i].target);
    }
}

static bool apply(void)
{
    struct roster_outcome outcome;
    struct prng prng;

    prng_init(&prng, 1);
    roster.epoch++;
    return roster_change_apply(&roster, &change, (struct roster_health){0x6, 0x6}, &prng, &outcome);
}

/* The answer "no data" may arrive after another leader has admitted the replica. */
static void a_late_change_spares_the_successor(void **)
{
    static const char *const rosters[] = {"0v1v2v", "0v1v", "0v1v2r2s"};

    use_count(3);
    for (size_t i = 0; i < COUNT(rosters); i++) {
        assert_true(replica_plan_change(&replicas, 2, make_roster(rosters[i], 9), 0x6, &change));
        assert_true(apply());
        assert_int_equal(roster.members[roster.count - 1].flags, ROSTER_JOINING | ROSTER_PINNED);
        assert_false(apply());
    }
}

static void patterns_and_queries(void **)
{
    static const char *const wrong[] = {"",
                                        "db-{n}",
                                        "db=h{n}:1",
                                        "db-{n}=h:1",
                                        "db-{n}=h{n}",
                                        "d b{n}=h{n}:1",
                                        "a{n}=h{n}:1,b{n}=i{n}:1",
                                        "a{n}=h:{n}"};
    static const char *const queries[] = {"", "replica=", "replica=10", "replica=09", "replica=9&"};
    uint32_t number;

    for (size_t i = 0; i < COUNT(wrong); i++)
        assert_int_equal(replicas_parse(&replicas, wrong[i], 3, reason), DECREE_INVALID);
    assert_int_equal(replicas_parse(&replicas, "n{n}=[::1]:700{n}", 11, reason), DECREE_INVALID);
    assert_int_equal(replicas_parse(&replicas, "n{n}=https://[::1]:700{n}", 10, reason), 0);
    assert_true(replicas.all.members[9].is_https && replicas.all.members[9].port == 7009);
    for (size_t i = 0; i < COUNT(queries); i++)
        assert_false(replica_query_parse(&replicas, queries[i], strlen(queries[i]), &number));
    assert_true(replica_query_parse(&replicas, "replica=9", 9, &number) && number == 9);
    begin(DECREE_MEMBERS_MAX, 0, false);
    assert_int_equal(replica_round_begin(&asker), INT32_MAX - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_decides),
        cmocka_unit_test(only_unanimous_answers_found),
        cmocka_unit_test(members_of_an_earlier_round_must_answer_too),
        cmocka_unit_test(a_request_founds_only_while_it_lasts),
        cmocka_unit_test(a_waiting_store_remembers_how_far_another_has_grown),
        cmocka_unit_test(a_requester_ends_when_a_cluster_exists),
        cmocka_unit_test(a_replica_with_data_starts_beside_no_other_store),
        cmocka_unit_test(a_requester_looks_before_it_requests),
        cmocka_unit_test(a_majority_does_not_start_beside_another_store_of_the_first_replica),
        cmocka_unit_test(a_recovered_store_waits_only_for_its_first_start),
        cmocka_unit_test(the_leader_plans),
        cmocka_unit_test(a_late_change_spares_the_successor),
        cmocka_unit_test(patterns_and_queries),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
