/* SPDX-License-Identifier: MIT */
/* test_defaults.c -- a close saves the state, and an open refuses options that could lose it without notice. */
#include "purse_bed.h"

static void a_changed_apply_rewrites_nothing_after_a_close(void **)
{
    bed.saves_at_close = true;
    bed.digest = nullptr;
    start_all(0, 0);
    pay(0);
    expect_all();
    for (int at = 0; at < 3; at++)
        stop(at);
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    start_all(1, 2);
    expect_all();
    for (int at = 0; at < 3; at++)
        assert_true(places[at].purse.applies == 0 && !places[at].has_not_saved);
}

static void a_member_that_took_no_request_saves_too(void **)
{
    bed.saves_at_close = true;
    start_all(0, 0);
    pay(0);
    WAIT_UNTIL(places[1].purse.sum == bed.sum);
    start(1, 0, 0);
    expect_state(1);
    assert_int_equal(places[1].purse.applies, 0);
}

static void a_replay_that_has_served_nobody_is_not_saved(void **)
{
    bed.cluster = "n1";
    bed.digest = nullptr;
    start(0, 0, 0);
    pay(0);
    stop(0);
    bed.saves_at_close = true;
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    start(0, 1, 2);
    assert_int_not_equal(places[0].purse.sum, bed.sum);
    stop(0);
    bed.flaw = PURSE_SOUND;
    start(0, 0, 0);
    expect_state(0);
    assert_int_equal(places[0].purse.applies, 1);
    start(0, 0, 0);
    assert_int_equal(places[0].purse.applies, 0);
}

static void a_failed_save_is_logged_and_loses_nothing(void **)
{
    bed.saves_at_close = true;
    bed.cluster = "n1";
    bed.flaw = PURSE_CANNOT_SAVE;
    start(0, 0, 0);
    pay(0);
    stop(0);
    assert_true(places[0].has_not_saved);
    start(0, 0, 0);
    expect_state(0);
    assert_int_equal(places[0].purse.applies, 1);
}

#define MANY 40

static void sleeping_groups_are_saved_when_their_process_closes(void **)
{
    static struct purse purses[MANY];

    bed.cluster = "n1";
    for (int life = 0; life < 2; life++) {
        struct decree_groups_metrics metrics;

        memset(purses, 0, sizeof(purses));
        for (int i = 0; i < MANY; i++) {
            struct decree_node_options options = {.machine = purse_in_memory(&purses[i])};
            struct decree_node *node;
            char name[16];

            options.machine.digest_saved_bytes = true;
            (void)snprintf(name, sizeof(name), "g%d", i);
            assert_int_equal(decree_group_open(&node, open_process(0), name, &options, nullptr), 0);
            if (life == 0)
                assert_int_equal(
                    decree_node_propose_wait(node, "x", 1, TIMEOUT_MS, nullptr, nullptr), 0);
            assert_int_equal(purses[i].sum, purse_after_command(0, 1, 'x'));
            assert_int_equal(purses[i].applies, life == 0);
        }
        WAIT_UNTIL((decree_groups_measure(places[0].groups, &metrics), metrics.awake == 0));
        decree_groups_close(places[0].groups);
        places[0].groups = nullptr;
    }
}

static void expect_invalid(struct decree_node_options options, const char *words)
{
    struct decree_node *node;
    char *why = nullptr;

    assert_int_equal(decree_node_open(&node, &options, &why), DECREE_INVALID);
    expect_words(why, words);
    free(why);
}

static void a_folder_needs_a_digest_and_an_address_needs_a_folder(void **)
{
    struct decree_node_options options = {.data_dir = places[0].data_dir,
                                          .machine = purse_in_memory(&places[0].purse)};
    struct decree_node_options group = {.machine = options.machine};
    struct stat status;

    expect_invalid(options, "set machine.digest_saved_bytes = true");
    options.machine.digest_saved_bytes = options.machine.without_digest = true;
    expect_invalid(options, "only one of");
    options.machine.load = nullptr;
    options.machine.without_digest = false;
    expect_invalid(options, "both save and load");
    options.machine.save = nullptr;
    expect_invalid(options, "digest_saved_bytes needs");
    options.machine.digest_saved_bytes = false;
    expect_invalid(options,
                   "set the function machine.digest, or else machine.without_digest = true");
    assert_int_not_equal(stat(options.data_dir, &status), 0);
    options.data_dir = nullptr;
    options.cluster = "n1=127.0.0.1:1";
    expect_invalid(options, "set without_data_dir");
    assert_int_equal(decree_group_open(&places[0].node, open_process(0), "g", &group, &bed.why),
                     DECREE_INVALID);
    expect_words(bed.why, "needs a digest");
}

static void the_texts_of_errors_are_true_for_reads_and_switches(void **)
{
    int error;

    start(0, 1, 2);
    error = decree_node_read_wait(places[0].node, 1, nullptr, nullptr);
    expect_words(decree_error_text(error), "the time is up");
    assert_null(strstr(decree_error_text(error), "command"));
    error = ask_switch(0, 2, 1);
    assert_int_equal(error, DECREE_REFUSED);
    assert_null(strstr(decree_error_text(error), "members"));
}

int main(void)
{
    static struct kind memory, disk = {.is_on_disk = true}, group = {.is_group = true},
                               disk_group = {.is_on_disk = true, .is_group = true};
    const struct CMUnitTest tests[] = {
        ALL(a_changed_apply_rewrites_nothing_after_a_close),
        WITH(a_member_that_took_no_request_saves_too, memory),
        WITH(a_replay_that_has_served_nobody_is_not_saved, memory),
        WITH(a_failed_save_is_logged_and_loses_nothing, memory),
        WITH(a_failed_save_is_logged_and_loses_nothing, group),
        WITH(sleeping_groups_are_saved_when_their_process_closes, group),
        WITH(a_folder_needs_a_digest_and_an_address_needs_a_folder, memory),
        WITH(the_texts_of_errors_are_true_for_reads_and_switches, memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
