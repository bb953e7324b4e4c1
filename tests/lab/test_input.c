/* SPDX-License-Identifier: MIT */
/* test_input.c -- malformed scripts, and the limits of a run. */
#include <jansson.h>
#include <stdio.h>

#include "prng.h"
#include "transcript.h"

static void assert_json(const struct byte_buffer *events)
{
    for (const char *line = transcript_text(events); *line != '\0';
         line += strcspn(line, "\n") + 1) {
        json_t *event = json_loadb(line, strcspn(line, "\n"), JSON_REJECT_DUPLICATES, NULL);

        assert_non_null(json_object_get(event, "event"));
        json_decref(event);
    }
}

/* Asserts that the lab rejects the script for this reason. The test asks only for events from
 * one second on, and a rejection must be reported even if it comes earlier. */
static void assert_rejected(const char *script, const char *reason)
{
    struct byte_buffer events = transcript_play(script, SIM_SECOND, 0);
    char expected[64];

    snprintf(expected, sizeof(expected), "\"reason\":\"%s\"", reason);
    if (strstr(transcript_text(&events), expected) == NULL)
        fail_msg("%sgives %s, expected %s", script, transcript_text(&events), reason);
    assert_json(&events);
    byte_buffer_release(&events);
}

static void test_each_mistake_has_its_reason(void **)
{
    static const char *const cases[][2] = {
        {"\n", "bad-setup"},
        {"raft\n", "bad-setup"},
        {"synod nodes\n", "bad-setup"},
        {"synod nodes=4294967299\n", "bad-setup"},
        {"synod seed=18446744073709551616\n", "bad-setup"},
        {"sim --seed %\n", "bad-setup"},
        {"log nodes=2\n", "node-count"},
        {"log nodes=8\n", "node-count"},
        {"log founders=4\n", "founder-count"},
        {"log founders=2 vote-quorum=3\n", "quorum-size"},
        {"synod founders=2\n", "synod-members"},
        {"synod vote-quorum=1\n", "quorums"},
        {"log vote-quorum=1\n", "quorums"},
        {"register vote-quorum=1\n", "quorums"},
        {"sim --seed\n", "sim-option"},
        {"sim --trace 1\n", "sim-option"},
        {"sim --delay 1e12\n", "sim-option"},
        {"sim --scenario all\n", "sim-impossible"},
        {"sim --proposals-max 16384\n", "sim-impossible"},
        {"sim --wire=2\n", "sim-wire"},
        {"sim --reads-max 1073741824\n", "sim-heavy"},
        {"synod\n-1 read 1\n", "bad-time"},
        {"synod\n3600001ms read 1\n", "bad-time"},
        {"synod\n0 delay 1 1e3\n", "bad-time"},
        {"synod\n2 read 1\n1 read 1\n", "time-passed"},
        {"synod\n0 dance 1\n", "bad-action"},
        {"synod\n0 read 1 2\n", "bad-action"},
        {"synod\n0 read 0\n", "no-such-node"},
        {"synod\n0 cut 1\n", "no-such-node"},
        {"synod\n0 propose 1\n", "bad-value"},
        {"synod\n0 propose 1 a%00\n", "bad-value"},
        {"synod\n0 propose 1 a%4\n", "bad-value"},
        {"synod\n0 propose 1 \xff\n", "bad-value"},
        {"synod\n0 propose 1 123456789012345678901234567890123\n", "bad-value"},
    };

    for (size_t i = 0; i < COUNT(cases); i++)
        assert_rejected(cases[i][0], cases[i][1]);
}

static void test_lines_have_a_limit(void **)
{
    char script[2 * LAB_LINE_BYTES_MAX];

    snprintf(script, sizeof(script), "synod\n%*s\n", (int)LAB_LINE_BYTES_MAX + 1, "0 read 1");
    assert_rejected(script, "bad-action");
    snprintf(script, sizeof(script), "%*s\n", (int)LAB_LINE_BYTES_MAX + 1, "synod");
    assert_rejected(script, "bad-setup");
    snprintf(script, sizeof(script), "%-*s\n", (int)LAB_LINE_BYTES_MAX, "sim");
    for (size_t at = 4; at < LAB_LINE_BYTES_MAX; at += 2)
        script[at] = '1';
    assert_rejected(script, "bad-setup");
}

static void test_actions_and_time_have_limits(void **)
{
    struct byte_buffer events = {0};
    struct lab *lab;

    assert_int_equal(lab_open(&lab, "synod", 0, transcript_append, &events), 0);
    assert_true(lab_run(lab, 5));
    assert_true(lab_run(lab, 3));
    assert_int_not_equal(lab_act(lab, "4 cut 1 2"), 0);
    for (unsigned i = 0; i < LAB_ACTIONS_MAX; i++)
        assert_int_equal(lab_act(lab, "5 cut 1 2"), 0);
    assert_int_not_equal(lab_act(lab, "5 cut 1 2"), 0);
    assert_false(lab_run(lab, UINT64_MAX));
    assert_int_equal(lab_now(lab), LAB_TIME_NS_MAX);
    lab_close(lab);
    byte_buffer_release(&events);
}

static void test_held_messages_have_a_limit(void **)
{
    struct byte_buffer events = {0};
    struct lab *lab;

    assert_int_equal(lab_open(&lab, "synod nodes=7 hold-messages", 0, transcript_append, &events),
                     0);
    assert_int_equal(lab_act(lab, "0 propose 1 red"), 0);
    assert_false(lab_run(lab, LAB_TIME_NS_MAX - 1));
    lab_close(lab);
    byte_buffer_release(&events);
}

static void test_work_has_a_limit(void **)
{
    struct byte_buffer events = {0};
    struct lab *lab;

    assert_int_equal(
        lab_open(&lab, "sim --calm --disk-full 1ns", SIM_SECOND, transcript_append, &events), 0);
    assert_false(lab_run(lab, SIM_MILLISECOND));
    lab_close(lab);
}

static void test_damaged_scripts_give_json(void **)
{
    static const char *const setups[] = {
        "synod nodes=4 vote-quorum=3 hold-messages", "register nodes=4 founders=3 hold-timers",
        "log seed=12 prepare-quorum=3", "sim --seed 12 --nodes 3 --clients 2"};
    static const char bytes[] = "00112233456789  \n%=-\"\\m\x01\xc3\xff";
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned i = 0; i < 600; i++) {
        char script[256];
        struct byte_buffer events;

        snprintf(
            script, sizeof(script),
            "%s\n0 propose 1 gr%%C3%%BCn\n4ms delay 1 9ms\n5ms cut 1 3\n6ms wipe 2\n7ms replace 2\n",
            setups[i % COUNT(setups)]);
        for (unsigned left = 1 + i % 3; left > 0; left--) {
            uint64_t at = prng_below(&prng, strlen(script));

            script[at] = bytes[prng_below(&prng, sizeof(bytes) - 1)];
        }
        events = transcript_play(script, 0, 20 * SIM_MILLISECOND);
        assert_true(events.size > 0);
        assert_json(&events);
        byte_buffer_release(&events);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_mistake_has_its_reason),
        cmocka_unit_test(test_lines_have_a_limit),
        cmocka_unit_test(test_actions_and_time_have_limits),
        cmocka_unit_test(test_held_messages_have_a_limit),
        cmocka_unit_test(test_work_has_a_limit),
        cmocka_unit_test(test_damaged_scripts_give_json),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
