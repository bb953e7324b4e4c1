/* SPDX-License-Identifier: MIT */
/* test_replays.c -- tests the check of replays (replay_check.h), and the remedies that it names. */
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "purse_bed.h"

#define CONTRADICTION "has another state than it had before"

/* Stops a node so that its next start replays the journal, even into a machine on disk. */
static void stop_for_replay(int at)
{
    char path[80];

    stop(at);
    (void)snprintf(path, sizeof(path), "%s/purse", places[at].folder);
    assert_true(!bed.kind.is_on_disk || remove(path) == 0);
}

static void expect_contradiction(int at)
{
    assert_int_equal(try_open(at, 1, 2), DECREE_VERSION);
    expect_words(bed.why, CONTRADICTION);
}

static void a_changed_apply_is_refused_at_all_members(void **)
{
    start_all(0, 0);
    pay(0);
    expect_all();
    for (int at = 0; at < 3; at++)
        stop_for_replay(at);
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    for (int at = 0; at < 3; at++) {
        expect_contradiction(at);
        expect_contradiction(at);
        stop_for_replay(at);
    }
    start_all(0, 0);
    expect_all();
}

static void a_changed_apply_is_accepted_with_another_version_of_the_digest(void **)
{
    bed.cluster = "n1";
    start(0, 0, 0);
    pay(0);
    stop_for_replay(0);
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    expect_contradiction(0);
    bed.digest_version = 1;
    start(0, 1, 2);
    bed.sum = purse_after_command(0, 2, 'x');
    expect_state(0);
}

static void a_changed_apply_ends_a_member_that_catches_up(void **)
{
    start_all(0, 0);
    expect_all();
    stop(2);
    pay(0);
    expect_all();
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    start(2, 1, 2);
    WAIT_UNTIL(decree_node_fate(places[2].node, NULL, NULL) == DECREE_FATE_DIVERGED);
    start(2, 0, 0);
    expect_all();
}

static void a_changed_apply_serves_nobody_beside_one_peer(void **)
{
    start_all(0, 0);
    expect_all();
    stop(2);
    pay(0);
    stop(1);
    start(0, 0, 0); /* Otherwise n1 may know the digest of n2, and so have a majority. */
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    for (int round = 0; round < 2; round++) {
        start(2, 1, 2);
        assert_int_equal(decree_node_read_wait(places[2].node, TIMEOUT_MS, NULL, NULL),
                         DECREE_LOST);
        assert_int_equal(decree_node_propose_wait(places[2].node, "x", 1, TIMEOUT_MS, NULL, NULL),
                         DECREE_LOST);
        bed.sum = purse_after_command(bed.sum, bed.version, 'x');
        expect_state(0);
    }
    start(0, 0, 0);
    pay(0);
    stop_for_replay(2);
    start(2, 0, 0);
    expect_all();
}

/* Takes 20 ms. With the flaw PURSE_CANNOT_CONVERT, it differs only for the last state. */
static uint64_t slow_digest(void *context)
{
    const struct purse *purse = context;

    (void)poll(NULL, 0, 20);
    return digest_with_version(context) +
           (purse->flaw == PURSE_CANNOT_CONVERT && purse->sum == bed.sum);
}

static void a_changed_last_state_is_refused_with_a_slow_digest(void **)
{
    uint64_t began_ns = uv_hrtime();

    bed.cluster = "n1";
    bed.digest = slow_digest;
    start(0, 0, 0);
    for (int i = 0; i < 41; i++)
        pay(0);
    stop_for_replay(0);
    /* On a loaded machine the commands may be so far apart that their digests are free. */
    assert_in_range(places[0].digests, 1, 6 + (uv_hrtime() - began_ns) / 100000000);
    bed.flaw = PURSE_CANNOT_CONVERT;
    expect_contradiction(0);
}

/* Keeps one command under way until the node closes. */
static void keep_paying(void *node, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    if (error == 0)
        (void)decree_node_propose(node, "x", 1, keep_paying, node);
}

/* The peers have used up their budget, so they have no digest of the missed slots at hand. */
static void a_member_that_has_lagged_waits_for_the_digests_of_busy_peers(void **)
{
    int error;

    bed.digest = slow_digest;
    start_all(0, 0);
    expect_all();
    stop(2);
    keep_paying(places[0].node, 0, 0, NULL);
    for (int i = 0; i < 20; i++)
        pay(1);
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    start(2, 1, 2);
    error = decree_node_propose_wait(places[2].node, "x", 1, TIMEOUT_MS, NULL, NULL);
    assert_true(error == DECREE_LOST || error == DECREE_CLOSED);
    stop_for_replay(2);
    start(2, 0, 0);
    assert_int_equal(decree_node_read_wait(places[2].node, TIMEOUT_MS, NULL, NULL), 0);
}

static uint64_t no_digest(void *)
{
    return 0;
}

static void a_member_that_has_lagged_serves_if_nothing_can_be_compared(void **)
{
    static const struct {
        uint64_t (*peers)(void *), (*own)(void *);
        uint32_t version;
    } cases[] = {{NULL, digest_with_version, 0},
                 {no_digest, digest_with_version, 0},
                 {digest_with_version, no_digest, 0},
                 {digest_with_version, digest_with_version, 1}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        bed.digest = cases[i].peers;
        start_all(0, 0);
        expect_all();
        stop(2);
        pay(0);
        stop(1);
        bed.digest = cases[i].own;
        bed.digest_version = cases[i].version;
        start(2, 0, 0);
        expect_all();
    }
}

static void a_changed_load_is_refused_or_named(void **)
{
    bed.cluster = "n1";
    start(0, 1, 2);
    pay(0);
    switch_to(0, 2);
    save(0);
    stop(0);
    bed.flaw = PURSE_LOADS_AS_PRESENT;
    expect_contradiction(0);
    bed.flaw = PURSE_CANNOT_LOAD;
    assert_int_equal(try_open(0, 1, 2), DECREE_CORRUPT);
    expect_words(bed.why, "function load or load_end has failed with");
    bed.flaw = PURSE_SOUND;
    start(0, 1, 2);
    expect_state(0);
}

static void expect_unchecked(int at, uint64_t count)
{
    stop_for_replay(at);
    start(at, 0, 0);
    expect_state(at);
    assert_int_equal(places[at].unchecked, count);
}

static void a_start_says_how_many_commands_it_could_not_check(void **)
{
    bed.cluster = "n1";
    start(0, 0, 0);
    pay(0);
    pay(0);
    bed.digest = NULL; /* The next commands get no note, like those just before a crash. */
    expect_unchecked(0, 0);
    for (int i = 0; i < 3; i++)
        pay(0);
    expect_unchecked(0, 0);
    bed.digest = digest_with_version;
    expect_unchecked(0, 3);
    expect_unchecked(0, 0);
    bed.digest_version = 1;
    expect_unchecked(0, 5);
}

static void crash(void *argument, void *result)
{
    (void)argument, (void)result;
    (void)kill(getpid(), SIGKILL);
}

/* The record of the command's decision has not been written when the process ends. */
static void a_start_counts_a_command_that_was_answered_just_before_a_crash(void **)
{
    pid_t child;
    int status;

    bed.cluster = "n1";
    if ((child = fork()) == 0) {
        if (try_open(0, 0, 0) == 0)
            (void)decree_node_propose_wait(places[0].node, "x", 1, TIMEOUT_MS, crash, NULL);
        _exit(1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    bed.sum = purse_after_command(0, 1, 'x');
    expect_unchecked(0, 1);
}

/* ---- the remedies that a refusal names ---- */

/* Erases a member, and lets it join through the change that n1 makes. */
static void join_anew(int at, struct decree_change change)
{
    decree_node_id added;
    char *why;

    stop_for_replay(at);
    if (bed.kind.is_group)
        assert_int_equal(decree_group_remove(open_process(at), "bank", NULL), 0);
    else
        assert_int_equal(nftw(places[at].data_dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
    change.force = true; /* On a loaded machine, a running member may seem silent. */
    if (decree_node_change_wait(places[0].node, &change, &added, &why) != 0)
        fail_msg("%s", why);
    places[at].join_as = added;
    start(at, 0, 0);
    assert_int_equal(decree_node_settle_wait(places[0].node, TIMEOUT_MS), 0);
}

static void expect_lasting_health(void)
{
    pay(1);
    expect_all();
    for (int at = 0; at < 3; at++)
        save(at);
    start_all(0, 0);
    pay(2);
    expect_all();
}

/* Like a digest of a hash table's bytes, this differs for a state that was loaded. */
static uint64_t digest_with_order(void *context)
{
    return digest_with_version(context) + ((struct purse *)context)->loads;
}

static void the_remedy_for_one_refused_member_is_to_replace_it(void **)
{
    bed.digest = digest_with_order;
    start_all(0, 0);
    pay(0);
    save(2);
    stop(2);
    expect_contradiction(2);
    expect_words(bed.why, "replace the member");
    join_anew(2, (struct decree_change){.kind = DECREE_CHANGE_REPLACE, .member = 3});
    pay(2);
    expect_all();
}

static void the_remedy_for_a_digest_that_depends_on_order_is_a_new_digest(void **)
{
    bed.digest = digest_with_order;
    start_all(0, 0);
    pay(0);
    for (int at = 0; at < 3; at++)
        save(at);
    for (int at = 0; at < 3; at++) {
        stop(at);
        expect_contradiction(at);
        expect_words(bed.why, "the order of a hash table");
    }
    bed.digest = digest_with_version;
    bed.digest_version = 1;
    start_all(0, 0);
    expect_lasting_health();
}

/* A purse replaces its file at each write, so a second name for that file is a copy. */
static void copy_file(const char *from, const char *to)
{
    int folder = open(places[0].folder, O_RDONLY);

    (void)unlinkat(folder, to, 0);
    assert_int_equal(linkat(folder, from, folder, to, 0), 0);
    close(folder);
}

/* The journal has lost its beginning, and there is no peer. So nothing but a copy helps. */
static void the_remedy_for_wrong_files_is_a_copy(void **)
{
    bed.cluster = "n1";
    start(0, 0, 0);
    pay(0);
    save(0);
    copy_file("purse", "copy");
    pay(0);
    stop(0);
    copy_file("copy", "purse");
    bed.flaw = PURSE_APPLIES_AS_NEWEST;
    expect_contradiction(0);
    bed.flaw = PURSE_SOUND;
    expect_contradiction(0);
    expect_words(bed.why, "put back a copy");
    copy_file("copy", "purse");
    start(0, 0, 0);
    expect_state(0);

    copy_file("purse", "copy");
    stop_for_replay(0);
    assert_int_equal(try_open(0, 0, 0), DECREE_CORRUPT);
    expect_words(bed.why, "Put back the machine's latest files");
    copy_file("copy", "purse");
    start(0, 0, 0);
    pay(0);
    expect_state(0);
}

static void pay_while_all_differ(void)
{
    uint32_t applies = places[0].purse.applies + 1;

    (void)decree_node_propose_wait(places[0].node, "x", 1, TIMEOUT_MS, NULL, NULL);
    for (int at = 0; at < 3; at++)
        WAIT_UNTIL(places[at].purse.applies == applies);
}

/* The saved states or the files differ, so a fixed program does not suffice. */
static void the_remedy_for_a_command_that_has_read_a_clock_is_a_recovery(void **)
{
    bed.flaw = PURSE_READS_A_CLOCK;
    start_all(0, 0);
    expect_all();
    pay_while_all_differ();
    for (int at = 0; at < 3 && !bed.kind.is_on_disk; at++)
        assert_int_equal(decree_node_save_wait(places[at].node, TIMEOUT_MS, NULL), 0);
    pay_while_all_differ();
    WAIT_UNTIL(places[0].has_named_recovery);
    for (int at = 0; at < 3; at++)
        stop(at);
    if (!bed.kind.is_on_disk) { /* A machine on disk replays nothing. */
        expect_contradiction(0);
        expect_words(bed.why,
                     bed.kind.is_group ? "decree_group_recover()" : "decree_node_recover()");
    }
    bed.flaw = PURSE_SOUND;
    bed.digest_version = 1;
    if (bed.kind.is_group)
        assert_int_equal(decree_group_recover(open_process(0), "bank", NULL, NULL), 0);
    else
        assert_int_equal(decree_node_recover(places[0].data_dir, NULL, NULL), 0);
    start(0, 0, 0);
    assert_int_equal(decree_node_read_wait(places[0].node, TIMEOUT_MS, NULL, NULL), 0);
    bed.sum = places[0].purse.sum;
    /* Without these two steps, new members would get the commands, and reach another state. */
    save(0);
    start(0, 0, 0);
    for (int at = 1; at < 3; at++)
        join_anew(at, (struct decree_change){.kind = DECREE_CHANGE_ADD, .to = places[at].name});
    expect_lasting_health();
}

int main(void)
{
    static struct kind memory, disk = {.is_on_disk = true}, group = {.is_group = true},
                               disk_group = {.is_on_disk = true, .is_group = true};
    const struct CMUnitTest tests[] = {
        ALL(a_changed_apply_is_refused_at_all_members),
        ALL(a_changed_apply_is_accepted_with_another_version_of_the_digest),
        NODES(a_changed_apply_ends_a_member_that_catches_up),
        ALL(a_changed_apply_serves_nobody_beside_one_peer),
        ALL(a_changed_last_state_is_refused_with_a_slow_digest),
        ALL(a_member_that_has_lagged_waits_for_the_digests_of_busy_peers),
        WITH(a_member_that_has_lagged_serves_if_nothing_can_be_compared, memory),
        WITH(a_member_that_has_lagged_serves_if_nothing_can_be_compared, disk_group),
        WITH(a_changed_load_is_refused_or_named, memory),
        WITH(a_changed_load_is_refused_or_named, group),
        ALL(a_start_says_how_many_commands_it_could_not_check),
        WITH(a_start_counts_a_command_that_was_answered_just_before_a_crash, memory),
        WITH(the_remedy_for_one_refused_member_is_to_replace_it, memory),
        WITH(the_remedy_for_one_refused_member_is_to_replace_it, group),
        WITH(the_remedy_for_wrong_files_is_a_copy, disk),
        WITH(the_remedy_for_wrong_files_is_a_copy, disk_group),
        WITH(the_remedy_for_a_digest_that_depends_on_order_is_a_new_digest, memory),
        WITH(the_remedy_for_a_digest_that_depends_on_order_is_a_new_digest, group),
        ALL(the_remedy_for_a_command_that_has_read_a_clock_is_a_recovery),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
