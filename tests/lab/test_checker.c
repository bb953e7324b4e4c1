/* SPDX-License-Identifier: MIT */
/* test_checker.c -- the checker of chosen values, with votes that no correct cluster would give. */
#include "lab_events.h"
#include "transcript.h"

static struct lab *lab;
static struct byte_buffer events;

static int open_lab(void **)
{
    return lab_open(&lab, "synod", 0, transcript_append, &events);
}

static int close_lab(void **)
{
    lab_close(lab);
    byte_buffer_release(&events);
    return 0;
}

/* Nodes 1 to 3 are the voters. Returns true if the vote makes a value chosen. */
static bool chooses(unsigned node, uint64_t round, struct lab_vote vote)
{
    const struct lab_members members = {.voters = 0xe, .prepare_quorum = 2, .vote_quorum = 2};

    vote.ballot.exact = (struct decree_ballot){.round = round, .node = 1};
    events.size = 0;
    lab_check_vote(lab, node, &vote, &members);
    return strstr(transcript_text(&events), "\"event\":\"chosen\"") != NULL;
}

static bool quorum_chooses(uint64_t round, struct lab_vote vote)
{
    assert_false(chooses(1, round, vote));
    return chooses(2, round, vote);
}

static const struct lab_vote red = {.slot = 1, .value = "red"}, blue = {.slot = 1, .value = "blue"};

static void test_a_quorum_has_one_ballot_one_value_and_only_voters(void **)
{
    assert_false(chooses(1, 1, red));
    assert_false(chooses(1, 1, red));
    assert_false(chooses(4, 1, red));
    assert_false(chooses(2, 2, red));
    assert_false(chooses(2, 1, blue));
    assert_true(chooses(3, 1, red));
    assert_non_null(strstr(transcript_text(&events), "\"voters\":[1,3]"));
    assert_false(quorum_chooses(3, red));
    assert_true(lab_run(lab, 0));
}

static void test_instances_are_independent(void **)
{
    for (uint64_t slot = 1; slot <= 3000; slot++) {
        assert_true(quorum_chooses(1, (struct lab_vote){.slot = slot, .identity = slot}));
        assert_true(quorum_chooses(1, (struct lab_vote){.slot = slot, .key = "k"}));
    }
    assert_true(lab_run(lab, 0));
}

static void test_two_values_may_have_one_text(void **)
{
    assert_true(quorum_chooses(1, red));
    assert_true(quorum_chooses(2, (struct lab_vote){.slot = 1, .value = "red", .identity = 1}));
    assert_false(lab_run(lab, 0));
}

static void test_a_decision_must_be_the_chosen_value(void **)
{
    lab_check_decision(lab, &red);
    assert_true(quorum_chooses(1, red));
    assert_true(lab_run(lab, 0));
    lab_check_decision(lab, &blue);
    assert_false(lab_run(lab, 0));
}

static void test_an_early_decision_binds(void **)
{
    lab_check_decision(lab, &red);
    assert_true(quorum_chooses(1, blue));
    assert_false(lab_run(lab, 0));
}

static void test_a_late_verdict_names_the_time_of_the_fault(void **)
{
    assert_true(lab_run(lab, 9));
    lab_report_violation(lab, "linearizability", "a stale read", 4);
    assert_int_equal(transcript_number(transcript_text(&events), "\"occurred\":"), 4);
}

#define WITH_LAB(test) cmocka_unit_test_setup_teardown(test, open_lab, close_lab)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_LAB(test_a_quorum_has_one_ballot_one_value_and_only_voters),
        WITH_LAB(test_instances_are_independent),
        WITH_LAB(test_two_values_may_have_one_text),
        WITH_LAB(test_a_decision_must_be_the_chosen_value),
        WITH_LAB(test_an_early_decision_binds),
        WITH_LAB(test_a_late_verdict_names_the_time_of_the_fault),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
