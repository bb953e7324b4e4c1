/* SPDX-License-Identifier: MIT */
/* test_user.c -- decree/sim.h: right machines pass, and each wrong one gets the right report. */
#include <inttypes.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "flawed_machine.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

struct attempt {
    struct flawed_test test;
    struct decree_sim_options options;
    struct decree_sim_result result;
};

static void attempt_init(struct attempt *attempt, enum flaw flaw, bool with_digest, uint64_t seeds)
{
    attempt->test = (struct flawed_test){.flaw = flaw};
    attempt->options = flawed_options(&attempt->test, with_digest);
    attempt->options.seeds = seeds;
}

static void attempt_expect(struct attempt *attempt, int error, const char *text)
{
    if (decree_sim_run(&attempt->options, &attempt->result) != error ||
        strstr(attempt->result.text, text) == NULL)
        fail_msg("flaw %d: expected \"%s\", got: %s", attempt->test.flaw, text,
                 attempt->result.text);
    assert_int_equal(attempt->test.objects, 0);
    assert_int_equal(attempt->test.begun, attempt->test.ended);
}

static void a_right_machine_passes_under_all_faults(void **)
{
    struct attempt attempt;
    const struct decree_sim_result *result = &attempt.result;

    attempt_init(&attempt, FLAW_NONE, false, 8);
    attempt_expect(&attempt, 0, "8 seeds passed");
    assert_true(result->commands > 0 && result->queries > 0 && result->unknown > 0);
    assert_true(result->saves > 0 && result->applies_during_saves > 0 && result->transfers > 0);
    assert_true(result->crashes > 0 && result->partitions > 0 && result->disk_faults > 0);
    assert_true(result->member_changes > 0 && result->leaders > 0 && result->comparisons > 0);
    assert_int_equal(attempt.test.checks, result->applies + result->loads);
    assert_int_equal(attempt.test.lines, 0);
}

static void unusual_machines_pass(void **)
{
    struct attempt attempt;

    for (enum flaw quirk = QUIRK_NO_SAVES; quirk <= QUIRK_LARGE_COMMANDS; quirk++) {
        attempt_init(&attempt, quirk, true, 2);
        attempt.options.nodes = 3;
        attempt_expect(&attempt, 0, "2 seeds passed");
        assert_int_equal(attempt.result.loads == 0, quirk == QUIRK_NO_SAVES);
    }
    attempt_init(&attempt, QUIRK_NO_SAVES, false, 1);
    attempt_expect(&attempt, 0, "No states were compared");
    attempt_init(&attempt, QUIRK_ANY_ORDER, false, 1);
    attempt_expect(&attempt, DECREE_CONFLICT, "as in a hash table, set the machine's digest");
}

static const struct {
    enum flaw flaw;
    const char *text;
} reports[] = {
    {FLAW_GLOBAL, "apply is not deterministic"},
    {FLAW_ADDRESS, "apply is not deterministic"},
    {FLAW_NODE_NUMBER, "the node's number"},
    {FLAW_FIRST_STATE, "open makes different first states"},
    {FLAW_READ_CHANGES, "reading the state changes it"},
    {FLAW_SAVE_LEAKS, "later applies leak into the save"},
    {FLAW_SAVE_LEAKS_LATER, "later applies leak into the save"},
    {FLAW_SAVE_CHANGES, "saving changes the state"},
    {FLAW_SAVE_LOSES_APPLIES, "applies during a save are lost"},
    {FLAW_LOAD_FORGETS, "forgets a field"},
    {FLAW_LOAD_FORGETS_CACHE, "not rebuilt by the load"},
    {FLAW_LOAD_WHOLE_RECORDS, "cannot take portions of any size"},
    {FLAW_LOAD_MERGES, "keeps a part of the present state"},
    {FLAW_LOAD_IGNORES_ACCEPT, "ignores that accept is false"},
    {FLAW_LOAD_REFUSES_LATE, "although it returns an error"},
    {FLAW_OPEN_FAILS, "open returns -11 (IO)"},
    {FLAW_REOPEN_FAILS, "open returns -11 (IO)"},
    {FLAW_SHARED_STATE, "two machines the same context"},
    {FLAW_NO_APPLY, "needs the function apply"},
    {FLAW_SOME_FUNCTIONS, "and load_end, or none"},
    {FLAW_UNLIKE_MACHINES, "with and without save functions"},
    {FLAW_COMMAND_SIZE, "returns 4097 bytes, but has room for 4096"},
    {FLAW_NEVER_SAVES, "refuses to save"},
    {FLAW_SAVE_FAILS, "refuses to save"},
    {FLAW_SAVE_SIZE, "but has room for 131072"},
    {FLAW_SAVE_RESULT, "save_next returns 16"},
    {FLAW_SAVE_ENDLESS, "a save does not end"},
    {FLAW_LOAD_NULL, "load_begin returns NULL"},
    {FLAW_LOAD_RESULT, "load_next returns 64"},
    {FLAW_LOAD_FAILS_AT_NODES, "load_next returns -4 (CORRUPT)"},
};

static void each_flaw_is_named_with_and_without_a_digest(void **)
{
    struct attempt attempt;

    for (size_t i = 0; i < 2 * COUNT(reports); i++) {
        attempt_init(&attempt, reports[i / 2].flaw, i % 2 == 0, 5);
        attempt_expect(&attempt, DECREE_CONFLICT, reports[i / 2].text);
    }
}

static void any_callback_may_fail_the_run(void **)
{
    struct attempt attempt;
    uint64_t calls;

    attempt_init(&attempt, FLAW_NONE, true, 1);
    attempt_expect(&attempt, 0, "1 seed passed");
    calls = attempt.test.calls;
    for (uint64_t i = 0, at = 1; at <= calls; i++, at += i % 2 * (1 + at / 2)) {
        attempt_init(&attempt, FLAW_NONE, true, 1);
        attempt.test.fail_at = i % 2 == 0 ? at : calls + 2 - at;
        attempt_expect(&attempt, DECREE_CONFLICT, ": on purpose ?[2J\n");
    }
}

static void a_failure_is_repeated_as_its_text_says(void **)
{
    struct attempt first, second;
    char text[100];

    attempt_init(&first, FLAW_SAVE_LEAKS, true, 5);
    first.options.seed = 2;
    attempt_expect(&first, DECREE_CONFLICT, "DECREE_SIM_TRACE=machine");
    snprintf(text, sizeof(text), "seed %" PRIu64 ", node %" PRIu32 ", slot %" PRIu64 ": ",
             first.result.seed, first.result.node, first.result.slot);
    assert_memory_equal(first.result.text, text, strlen(text));
    snprintf(text, sizeof(text), "%" PRIu64, first.result.seed);
    setenv("DECREE_SIM_SEED", text, 1);
    setenv("DECREE_SIM_TRACE", "machine", 1);
    attempt_init(&second, FLAW_SAVE_LEAKS, true, 5);
    second.test.wanted = "proposes \"mix ";
    attempt_expect(&second, DECREE_CONFLICT, first.result.text);
    assert_int_equal(second.test.begun, 1);
    assert_true(second.test.found);
}

static void *attempt_run(void *argument)
{
    struct attempt *attempt = argument;

    (void)decree_sim_run(&attempt->options, &attempt->result);
    return NULL;
}

static void a_seed_has_one_trace_on_any_thread(void **)
{
    struct attempt attempts[4];
    pthread_t threads[COUNT(attempts)];

    for (uint32_t i = 0; i < COUNT(attempts); i++) {
        attempt_init(&attempts[i], FLAW_NONE, true, 0);
        attempts[i].options.seed = 3;
        attempts[i].options.trace = i == 0 ? DECREE_SIM_TRACE_PROTOCOL : i;
        attempts[i].test.wanted = i == DECREE_SIM_TRACE_SEEDS ? "seed 3:" : "the count is";
        assert_int_equal(pthread_create(&threads[i], NULL, attempt_run, &attempts[i]), 0);
    }
    for (size_t i = 0; i < COUNT(attempts); i++)
        pthread_join(threads[i], NULL);
    for (size_t i = 0; i < COUNT(attempts); i++) {
        assert_int_equal(attempts[i].result.seeds, 1);
        assert_string_equal(attempts[i].result.text, attempts[0].result.text);
        assert_true(attempts[i].test.found);
    }
    assert_int_equal(attempts[0].test.lines_checksum, attempts[3].test.lines_checksum);
    assert_int_equal(attempts[1].test.lines, 1);
    assert_true(attempts[2].test.lines < attempts[3].test.lines);
}

static void faults_can_be_left_out(void **)
{
    struct attempt attempt;

    attempt_init(&attempt, FLAW_NONE, true, 4);
    attempt.options.nodes = 2;
    attempt.options.without = DECREE_SIM_CRASHES | DECREE_SIM_NETWORK | DECREE_SIM_DISKS |
                              DECREE_SIM_MEMBERS;
    /* The end of each run still restarts all nodes, which counts as crashes. */
    attempt_expect(&attempt, 0, " 8 crashes, 0 partitions, 0 disk faults");
    assert_int_equal(attempt.result.member_changes, 0);
}

static void wrong_options_are_named(void **)
{
    static const char *const seeds[] = {
        "0", "-1", "x", "5..4", "1..", "1 ", "99999999999999999999"};
    static const char *const names[] = {"nodes",   "clients", "requests", "command_bytes_max",
                                        "without", "trace"};
    struct attempt attempt;
    struct decree_sim_options *options = &attempt.options;
    uint32_t *fields[] = {&options->nodes,    &options->clients,
                          &options->requests, &options->command_bytes_max,
                          &options->without,  &options->trace};

    attempt_init(&attempt, FLAW_NONE, true, 2);
    assert_int_equal(decree_sim_run(NULL, &attempt.result), DECREE_INVALID);
    for (size_t i = 0; i < COUNT(fields); i++) {
        *fields[i] = UINT32_MAX;
        attempt_expect(&attempt, DECREE_INVALID, names[i]);
        *fields[i] = 0;
    }
    options->seed = UINT64_MAX;
    attempt_expect(&attempt, DECREE_INVALID, "seed + seeds");
    options->command = NULL;
    attempt.test.wanted = "open and command are required";
    assert_int_equal(decree_sim_run(options, NULL), DECREE_INVALID);
    assert_true(attempt.test.found);
    setenv("DECREE_SIM_TRACE", "1", 1);
    attempt_expect(&attempt, DECREE_INVALID, "seeds, machine or protocol");
    for (size_t i = 0; i < COUNT(seeds); i++) {
        setenv("DECREE_SIM_SEED", seeds[i], 1);
        attempt_expect(&attempt, DECREE_INVALID, "DECREE_SIM_SEED must be");
    }
}

static void log_expects_seed(void *context, const char *line)
{
    struct attempt *attempt = context;

    assert_int_equal(strtoull(line + strlen("seed "), NULL, 10), attempt->result.seed);
    assert_int_equal(attempt->test.begun, attempt->test.lines++);
}

static void the_seed_is_known_before_its_run(void **)
{
    struct attempt attempt;

    attempt_init(&attempt, FLAW_NONE, true, 0);
    attempt.options.nodes = 1;
    attempt.options.log = log_expects_seed;
    setenv("DECREE_SIM_SEED", "7..8", 1);
    setenv("DECREE_SIM_TRACE", "seeds", 1);
    attempt_expect(&attempt, 0, "2 seeds passed");
    assert_true(attempt.test.lines == 2 && attempt.result.seed == 8);
}

static int clear_variables(void **)
{
    return unsetenv("DECREE_SIM_SEED") | unsetenv("DECREE_SIM_TRACE");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_right_machine_passes_under_all_faults, clear_variables),
        cmocka_unit_test_setup(unusual_machines_pass, clear_variables),
        cmocka_unit_test_setup(each_flaw_is_named_with_and_without_a_digest, clear_variables),
        cmocka_unit_test_setup(any_callback_may_fail_the_run, clear_variables),
        cmocka_unit_test_setup(a_failure_is_repeated_as_its_text_says, clear_variables),
        cmocka_unit_test_setup(a_seed_has_one_trace_on_any_thread, clear_variables),
        cmocka_unit_test_setup(faults_can_be_left_out, clear_variables),
        cmocka_unit_test_setup(wrong_options_are_named, clear_variables),
        cmocka_unit_test_setup(the_seed_is_known_before_its_run, clear_variables),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
