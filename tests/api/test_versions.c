/* SPDX-License-Identifier: MIT */
/* test_versions.c -- tests the versions of state machines (decree/machine.h): in memory and on
 * disk, in nodes and in groups. */
#include "purse_bed.h"

static void a_cluster_is_upgraded_rolled_back_and_switched(void **)
{
    start_all(0, 0);
    pay(0);
    start(0, 1, 3);
    start(1, 1, 2);
    pay(0);
    WAIT_UNTIL(ask_switch(0, 2, 50) == DECREE_REFUSED &&
               strstr(bed.why, "n3 cannot run version 2") != NULL);
    WAIT_UNTIL(decree_node_member_version(places[0].node, 1) == 3 &&
               decree_node_member_version(places[0].node, 2) == 2 &&
               decree_node_member_version(places[0].node, 3) == 1);
    stop(2);
    WAIT_UNTIL(decree_node_member_version(places[0].node, 3) == 0);
    WAIT_UNTIL(ask_switch(0, 2, 50) == DECREE_REFUSED &&
               strstr(bed.why, "n3 does not answer") != NULL);
    start(2, 1, 3);
    pay(2);
    save(2);
    start(2, 0, 0);
    pay(2);
    expect_all();
    start(2, 1, 3);
    assert_int_equal(ask_switch(1, 3, TIMEOUT_MS), DECREE_INVALID);
    switch_to(1, 2);
    pay(1);
    expect_all();
    expect_refusal(2, 0, 0, "has switched to version 2");
    pay(0);
    start_all(1, 3);
    expect_all();
    switch_to(2, 3);
    pay(0);
    expect_all();
}

static void a_cluster_switches_by_itself_when_the_last_member_can(void **)
{
    bed.switches_by_itself = true;
    start_all(1, 1);
    pay(0);
    start(0, 1, 3);
    start(1, 1, 4);
    pay(1);
    expect_all();
    start(2, 1, 3);
    WAIT_UNTIL(decree_node_machine_version(places[2].node) == 3);
    note_switch(3);
    pay(2);
    expect_all();
}

/* Proposes again, until the machine has switched. Then it notes the version that the node reports. */
static void propose_until_switched(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    if (error == 0 && places[0].purse.version == 2)
        *(_Atomic uint32_t *)argument = decree_node_machine_version(places[0].node);
    else if (error == 0)
        (void)decree_node_propose(places[0].node, "x", 1, propose_until_switched, argument);
}

static void a_completion_sees_the_version_of_its_command(void **)
{
    static _Atomic uint32_t reported;

    bed.cluster = "n1";
    start(0, 1, 2);
    assert_int_equal(decree_node_propose(places[0].node, "x", 1, propose_until_switched, &reported),
                     0);
    switch_to(0, 2);
    WAIT_UNTIL(reported != 0);
    assert_int_equal(reported, 2);
}

static void a_version_is_dropped_after_a_switch_and_a_save(void **)
{
    start_all(1, 2);
    pay(0);
    save(0);
    expect_refusal(0, 2, 2, "needs version 1");
    start(0, 1, 2);
    switch_to(0, 2);
    pay(0);
    for (int at = 0; at < 3; at++)
        save(at);
    start_all(2, 2);
    pay(1);
    expect_all();
}

static void a_member_that_joins_needs_only_the_version_in_force(void **)
{
    const char *text;

    start_all(1, 2);
    pay(0);
    switch_to(0, 2);
    pay(0);
    add_fourth();
    start(3, 0, 0);
    WAIT_UNTIL(decree_node_fate(places[3].node, NULL, &text) == DECREE_FATE_UNFIT);
    expect_words(text, "has switched to version 2");
    assert_int_equal(places[3].purse.applies + places[3].purse.loads, 0);
    expect_refusal(3, 0, 0, "has switched to version 2");
    start(3, 2, 2);
    pay(3);
    expect_all();
}

static void a_member_that_has_dropped_the_version_in_force_cannot_join(void **)
{
    const char *text;

    start_all(1, 2);
    pay(0);
    add_fourth();
    start(3, 2, 2);
    WAIT_UNTIL(decree_node_fate(places[3].node, NULL, &text) == DECREE_FATE_UNFIT);
    expect_words(text, "needs version 1");
    assert_int_equal(places[3].purse.applies + places[3].purse.loads, 0);
    start(3, 1, 2);
    expect_all();
}

static void a_new_cluster_begins_with_the_oldest_version_of_its_founders(void **)
{
    bed.version = 3;
    start(0, 3, 4);
    start(1, 3, 4);
    start(2, 3, 3);
    pay(0);
    pay(2);
    expect_all();
    start_all(3, 4);
    expect_all();
}

static void a_new_cluster_begins_with_a_version_that_a_quorum_can_run(void **)
{
    bed.version = 2;
    start(0, 1, 2);
    start(1, 2, 2);
    start(2, 2, 2);
    pay(0);
    pay(2);
    expect_all();
}

static bool has_decided(int at)
{
    struct decree_status status;

    decree_node_status(places[at].node, &status);
    return status.decided > 0;
}

/* At first n3 runs a program that lacks version 2, so the switch to that version cannot happen
 * yet. Meanwhile the members compare their states for several rounds, and the two that await
 * version 2 must not make n3 end. */
static void founders_that_await_their_version_outvote_nobody(void **)
{
    uint32_t enough;

    start_comparing(2, 1, 1);
    start_comparing(0, 2, 2);
    start_comparing(1, 2, 2);
    WAIT_UNTIL(has_decided(1) && has_decided(2));
    enough = places[2].digests + 12;
    WAIT_UNTIL(places[2].digests >= enough || decree_node_fate(places[2].node, NULL, NULL) != 0);
    assert_int_equal(decree_node_fate(places[2].node, NULL, NULL), 0);
    start_comparing(2, 1, 2);
    WAIT_UNTIL(decree_node_machine_version(places[2].node) == 2);
    bed.version = 2;
    pay(2);
    expect_all();
}

static void note_outcome(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    *(atomic_int *)argument = error;
}

/* At first n1 runs a program that lacks version 2, so the switch to that version cannot happen
 * yet. The members are then restarted, at a point where the cluster has decided a roster but is
 * still at version 1. */
static void a_founder_that_restarts_before_the_first_switch_waits_for_it(void **)
{
    static atomic_int outcome;

    outcome = 1;
    start(0, 1, 1);
    start(1, 2, 2);
    start(2, 2, 2);
    WAIT_UNTIL(has_decided(0) && has_decided(1) && has_decided(2));
    stop(1);
    stop(2);
    start(0, 1, 2);
    assert_int_equal(decree_node_propose(places[0].node, "x", 1, note_outcome, &outcome), 0);
    start(1, 2, 2);
    start(2, 2, 2);
    WAIT_UNTIL(outcome != 1);
    assert_int_equal(outcome, 0);
    bed.version = 2;
    bed.sum = purse_after_command(bed.sum, bed.version, 'x');
    expect_all();
}

static void founders_without_a_common_version_say_so(void **)
{
    start(0, 1, 1);
    start(1, 2, 3);
    start(2, 2, 3);
    WAIT_UNTIL(places[0].has_named_stranger && places[1].has_named_stranger);
}

static void founders_without_folders_begin_with_their_oldest_version(void **)
{
    bed.version = 2;
    start_all(2, 2);
    pay(0);
    expect_all();
}

static void a_start_after_a_save_applies_nothing(void **)
{
    bed.cluster = "n1";
    start(0, 0, 0);
    save(0);
    for (int round = 0; round < 2; round++) {
        pay(0);
        save(0);
        save(0);
        start(0, 0, 0);
        expect_state(0);
        assert_int_equal(places[0].purse.applies, 0);
    }
}

static void a_failed_conversion_ends_the_node_and_is_repeated(void **)
{
    const char *text;

    bed.cluster = "n1";
    bed.flaw = PURSE_CANNOT_CONVERT;
    start(0, 1, 2);
    pay(0);
    (void)ask_switch(0, 0, TIMEOUT_MS);
    WAIT_UNTIL(decree_node_fate(places[0].node, NULL, &text) == DECREE_FATE_FAILED);
    expect_words(text, "has failed in convert: out of memory");
    bed.flaw = PURSE_SOUND;
    start(0, 1, 2);
    note_switch(2);
    pay(0);
    expect_state(0);
}

static void a_recovered_cluster_keeps_its_version(void **)
{
    start_all(1, 2);
    pay(0);
    switch_to(0, 2);
    pay(0);
    for (int at = 0; at < 3; at++)
        stop(at);
    assert_int_equal(decree_node_recover(places[0].data_dir, NULL, NULL), 0);
    expect_refusal(0, 0, 0, "has switched to version 2");
    start(0, 1, 2);
    pay(0);
    expect_state(0);
}

static void the_highest_version_outlasts_a_restart(void **)
{
    bed.cluster = "n1";
    start(0, 1, DECREE_MACHINE_VERSION_MAX);
    switch_to(0, DECREE_MACHINE_VERSION_MAX);
    pay(0);
    save(0);
    start(0, DECREE_MACHINE_VERSION_MAX, DECREE_MACHINE_VERSION_MAX);
    expect_state(0);
}

static void wrong_options_and_impossible_saves_are_refused(void **)
{
    struct decree_node_options options = {.machine = purse_in_memory(&places[0].purse)};

    assert_int_equal(try_open(0, 3, 2), DECREE_INVALID);
    assert_int_equal(try_open(0, 1, DECREE_MACHINE_VERSION_MAX + 1), DECREE_INVALID);
    expect_words(bed.why, "invalid versions 1 to 65536");
    options.machine.versions.newest = 2;
    assert_int_equal(decree_node_open(&places[0].node, &options, NULL), DECREE_INVALID);
    options.machine.versions = purse_versions;
    options.machine.versions.newest = places[0].purse.newest = DECREE_MACHINE_VERSION_MAX;
    assert_int_equal(decree_node_open(&places[0].node, &options, NULL), 0);
    assert_int_equal(decree_node_save_wait(places[0].node, TIMEOUT_MS, NULL), DECREE_REFUSED);
    switch_to(0, DECREE_MACHINE_VERSION_MAX);
    pay(0);
    expect_state(0);
}

int main(void)
{
    static struct kind memory, disk = {.is_on_disk = true}, group = {.is_group = true},
                               disk_group = {.is_on_disk = true, .is_group = true},
                               no_folder = {.is_volatile = true};
    const struct CMUnitTest tests[] = {
        ALL(a_cluster_is_upgraded_rolled_back_and_switched),
        ALL(a_cluster_switches_by_itself_when_the_last_member_can),
        WITH(a_completion_sees_the_version_of_its_command, no_folder),
        ALL(a_version_is_dropped_after_a_switch_and_a_save),
        NODES(a_member_that_joins_needs_only_the_version_in_force),
        NODES(a_member_that_has_dropped_the_version_in_force_cannot_join),
        ALL(a_new_cluster_begins_with_the_oldest_version_of_its_founders),
        ALL(a_new_cluster_begins_with_a_version_that_a_quorum_can_run),
        WITH(founders_that_await_their_version_outvote_nobody, memory),
        ALL(a_founder_that_restarts_before_the_first_switch_waits_for_it),
        WITH(founders_without_a_common_version_say_so, memory),
        WITH(founders_without_folders_begin_with_their_oldest_version, no_folder),
        ALL(a_start_after_a_save_applies_nothing),
        ALL(a_failed_conversion_ends_the_node_and_is_repeated),
        NODES(a_recovered_cluster_keeps_its_version),
        ALL(the_highest_version_outlasts_a_restart),
        WITH(wrong_options_and_impossible_saves_are_refused, memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
