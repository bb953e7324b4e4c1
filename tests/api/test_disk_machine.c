/* SPDX-License-Identifier: MIT */
/* test_disk_machine.c -- tests nodes whose state machine keeps its state on disk. The machine is
 * slow, fails, or has the wrong files. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/groups.h>
#include <decree/machine.h>
#include <decree/member.h>

#include "ledger.h"

#define PLACES 3
#define TIMEOUT_MS 40000
/* This many commands are more than the queue before the machine holds. */
#define FLOOD 40000u

#define WAIT_UNTIL(condition)                                                   \
    for (uint64_t began_ns = uv_hrtime(); !(condition); (void)poll(NULL, 0, 2)) \
    assert_true(uv_hrtime() - began_ns < TIMEOUT_MS * UINT64_C(1000000))

static struct place {
    struct ledger ledger; /* must be the first field */
    char name[4], folder[64], data_dir[80], file[80];
    struct decree_node *node;
    pthread_mutex_t gate; /* a test locks it to block apply */
    pthread_t thread;     /* the thread that has last called apply */
    atomic_uint applied, loads, waiting, syncs, failing_sync;
    atomic_bool fails, errs;
    uint64_t (*digest)(void *context);
} places[PLACES];

static char directory[32], *why;
static const char *cluster;
static struct decree_hub *hub;
static atomic_uint completed, save_warnings;
static atomic_bool a_save_fails;
static pthread_mutex_t *shut_gate;

/* ---- the machine ---- */

static int apply(void *context, struct decree_entry *entries, uint32_t count)
{
    struct place *place = context;

    place->waiting++;
    pthread_mutex_lock(&place->gate);
    pthread_mutex_unlock(&place->gate);
    place->waiting--;
    place->thread = pthread_self();
    place->applied += count;
    place->ledger.sum += atomic_exchange(&place->errs, false);
    return place->fails ? DECREE_IO : ledger_machine.apply(context, entries, count);
}

static int load_end(void *context, const struct decree_position *position)
{
    ((struct place *)context)->loads += position != NULL;
    return ledger_machine.load_end(context, position);
}

static int save_next(void *context, uint8_t *data, size_t size, size_t *ret_size)
{
    return atomic_exchange(&a_save_fails, false)
               ? DECREE_IO
               : ledger_machine.save_next(context, data, size, ret_size);
}

static int sync_files(void *context)
{
    struct place *place = context;
    int error = ledger_machine.sync(context);

    return ++place->syncs == place->failing_sync ? DECREE_IO : error;
}

static const char *explain(void *)
{
    return "the disk is\non fire";
}

/* ---- the fixture ---- */

/* Prints errors, and counts the warnings about a failed save. */
static void on_line(void *, enum decree_log_level level, const char *line)
{
    if (level == DECREE_LOG_ERROR)
        (void)fprintf(stderr, "%s\n", line);
    save_warnings += strstr(line, "machine_cannot_save") != NULL && strstr(line, "on fire") != NULL;
}

static int open_with(int at, bool has_loop_thread)
{
    struct place *place = &places[at];
    struct decree_disk_machine machine = ledger_machine;
    struct decree_node_options options = {.name = place->name,
                                          .cluster = cluster,
                                          .data_dir = place->data_dir,
                                          .hub = hub,
                                          .heartbeat_ms = 20,
                                          .election_ms = 200,
                                          .journal_bytes = 1u << 20,
                                          .log = on_line};

    machine.apply = apply;
    machine.load_end = load_end;
    machine.save_next = save_next;
    machine.sync = sync_files;
    machine.explain = explain;
    options.machine = (struct decree_machine){.context = place,
                                              .digest = place->digest,
                                              .without_digest = place->digest == NULL,
                                              .disk = &machine};
    place->applied = 0;
    free(why);
    why = NULL;
    return (has_loop_thread ? decree_node_open : decree_member_open)(&place->node, &options, &why);
}

static void open_node(int at)
{
    if (open_with(at, true) != 0)
        fail_msg("%s", why);
}

static void close_node(int at)
{
    decree_node_close(places[at].node);
    places[at].node = NULL;
}

static void expect_refusal(int at, int error, const char *words)
{
    assert_int_equal(open_with(at, true), error);
    if (strstr(why, words) == NULL)
        fail_msg("%s", why);
}

static void run(const char *program, const char *option, const char *first, const char *second)
{
    char *arguments[] = {(char *)program, (char *)option, (char *)first, (char *)second, NULL};
    int status;
    pid_t child;

    assert_int_equal(posix_spawnp(&child, program, NULL, NULL, arguments, environ), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static int set_up(void **)
{
    snprintf(directory, sizeof(directory), "/tmp/decree-disk-XXXXXX");
    assert_non_null(mkdtemp(directory));
    assert_int_equal(decree_hub_new(&hub), 0);
    memset(places, 0, sizeof(places));
    for (int at = 0; at < PLACES; at++) {
        struct place *place = &places[at];

        snprintf(place->name, sizeof(place->name), "n%d", at + 1);
        snprintf(place->folder, sizeof(place->folder), "%s/n%d", directory, at + 1);
        snprintf(place->data_dir, sizeof(place->data_dir), "%s/n%d/data", directory, at + 1);
        snprintf(place->file, sizeof(place->file), "%s/n%d/ledger", directory, at + 1);
        assert_int_equal(mkdir(place->folder, 0700), 0);
        place->ledger.path = place->folder;
        pthread_mutex_init(&place->gate, NULL);
    }
    cluster = "n1";
    completed = save_warnings = 0;
    return 0;
}

static void open_gate(void)
{
    if (shut_gate != NULL)
        pthread_mutex_unlock(shut_gate);
    shut_gate = NULL;
}

static int tear_down(void **)
{
    open_gate(); /* a failed test may have left apply blocked */
    for (int at = 0; at < PLACES; at++)
        close_node(at);
    decree_hub_free(hub);
    run("rm", "-r", directory, NULL);
    return 0;
}

static void open_three(void)
{
    cluster = "n1,n2,n3";
    for (int at = 0; at < PLACES; at++)
        open_node(at);
}

static void take_count(void *argument, void *result)
{
    *(uint64_t *)argument = *(uint64_t *)result;
}

static void take_ledger(void *argument, void *result)
{
    *(struct ledger *)argument = *(struct ledger *)result;
}

static void count_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument, (void)slot, (void)result;
    completed += error == 0;
}

/* Proposes a command of this size, and returns how many commands the machine has applied. */
static uint64_t propose(int at, size_t size)
{
    static const uint8_t zeros[300000];
    uint64_t count = 0;

    assert_int_equal(
        decree_node_propose_wait(places[at].node, zeros, size, TIMEOUT_MS, take_count, &count), 0);
    return count;
}

static struct ledger read_ledger(int at)
{
    struct ledger ledger;

    assert_int_equal(decree_node_read_wait(places[at].node, TIMEOUT_MS, take_ledger, &ledger), 0);
    return ledger;
}

static struct decree_metrics metrics(int at)
{
    struct decree_metrics now = {0};

    decree_node_metrics(places[at].node, &now);
    return now;
}

static void cut_journal(int at)
{
    for (int i = 0; i < 5; i++) /* enough for one checkpoint, and not for two */
        (void)propose(at, 300000);
    WAIT_UNTIL(metrics(at).checkpoints > 0);
}

static const char *await_fate(int at, enum decree_fate fate)
{
    const char *text;

    WAIT_UNTIL(decree_node_fate(places[at].node, NULL, &text) != 0);
    assert_int_equal(decree_node_fate(places[at].node, NULL, &text), fate);
    return text;
}

/* ---- one member ---- */

static void a_restart_brings_only_later_commands(void **)
{
    uint64_t count;
    unsigned syncs;

    open_node(0);
    cut_journal(0);
    count = propose(0, 1);
    syncs = places[0].syncs;
    close_node(0);
    assert_true(places[0].syncs > syncs);
    assert_int_equal(truncate(places[0].file, places[0].ledger.end - 1), 0);
    open_node(0);
    assert_int_equal(read_ledger(0).count, count);
    assert_int_equal(places[0].applied, 1);
    close_node(0);
    assert_int_equal(decree_node_recover(places[0].data_dir, NULL, NULL), 0);
    open_node(0);
    assert_int_equal(propose(0, 1), count + 1);
    close_node(0);
    assert_int_equal(rename(places[0].file, places[1].file), 0);
    expect_refusal(0, DECREE_CORRUPT, "Put back the machine's latest files");
    assert_int_equal(rename(places[1].file, places[0].file), 0);
    open_node(0);
    assert_int_equal(read_ledger(0).count, count + 1);
}

static void a_failure_ends_the_node_with_its_reason(void **)
{
    int system_errno;

    open_node(0);
    assert_int_equal(propose(0, 1), 1);
    places[0].fails = true;
    assert_int_equal(decree_node_propose_wait(places[0].node, "x", 1, TIMEOUT_MS, NULL, NULL),
                     DECREE_LOST);
    assert_non_null(
        strstr(await_fate(0, DECREE_FATE_FAILED),
               "after slot 1, the state machine of n1 has failed in apply: the disk is on fire."));
    (void)decree_node_fate(places[0].node, &system_errno, NULL);
    assert_int_equal(system_errno, EIO);
    close_node(0);
    expect_refusal(0, DECREE_IO, "has failed in apply: the disk is on fire");
    places[0].fails = false;
    open_node(0);
    assert_int_equal(read_ledger(0).count, 2);
}

static void files_of_another_history_are_refused(void **)
{
    open_node(0);
    assert_int_equal(propose(0, 1), 1);
    close_node(0);
    run("cp", "-r", places[0].data_dir, places[1].data_dir);
    run("cp", places[0].file, places[1].file, NULL);
    open_node(0);
    assert_int_equal(propose(0, 2), 2);
    close_node(0);
    run("rm", "-r", places[0].data_dir, NULL);
    expect_refusal(0, DECREE_IDENTITY, "of another member or cluster");
    run("rm", "-rf", places[0].data_dir, NULL);
    run("cp", "-r", places[1].data_dir, places[0].data_dir);
    open_node(0);
    assert_int_equal(decree_node_read_wait(places[0].node, TIMEOUT_MS, NULL, NULL), DECREE_LOST);
    assert_non_null(strstr(await_fate(0, DECREE_FATE_FOREIGN),
                           "is at slot 2, with commands that its cluster does not have"));
    close_node(0);
    open_node(0);
    assert_int_equal(decree_node_propose_wait(places[0].node, "other", 5, TIMEOUT_MS, NULL, NULL),
                     DECREE_LOST);
    close_node(0);
    expect_refusal(0, DECREE_IDENTITY, "with commands that its cluster does not have");
    assert_int_equal(places[0].applied, 0);

    run("cp", places[1].file, places[0].file, NULL); /* a copy that is as old as the directory */
    open_node(0);
    assert_int_equal(propose(0, 3), 3);
}

/* This machine ignores its commands, and accepts any bytes as a saved state. */
static void *apply_nothing(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)data, (void)size;
    return context;
}

static int save_a_word(void *, void **ret_data, size_t *ret_size)
{
    *ret_data = strdup("word");
    *ret_size = 4;
    return 0;
}

static int load_anything(void *context, const void *data, size_t size)
{
    (void)context, (void)data, (void)size;
    return 0;
}

static struct decree_machine trusting_machine(void *context)
{
    return (struct decree_machine){.context = context,
                                   .apply = apply_nothing,
                                   .save = save_a_word,
                                   .load = load_anything,
                                   .without_digest = true};
}

static int open_in_memory(int at)
{
    struct decree_node_options options = {.data_dir = places[at].data_dir,
                                          .machine = trusting_machine(&places[at].ledger.count),
                                          .journal_bytes = 1u << 20};

    return decree_node_open(&places[at].node, &options, &why);
}

static void the_checkpoint_of_another_kind_of_machine_is_refused(void **)
{
    open_node(0);
    cut_journal(0);
    close_node(0);
    assert_int_equal(open_in_memory(0), DECREE_IDENTITY);
    assert_non_null(strstr(why, "it belongs to a state machine on disk"));
    open_node(0);
    assert_int_equal(read_ledger(0).count, 5);
    close_node(0);

    run("rm", "-r", places[0].data_dir, places[0].file);
    assert_int_equal(open_in_memory(0), 0);
    cut_journal(0);
    close_node(0);
    expect_refusal(0, DECREE_IDENTITY, "it belongs to a state machine in memory");
    assert_int_equal(open_in_memory(0), 0);
}

/* In a forked child, the library closes the descriptor of its lock file. After the node is
 * closed, the program may open the same file and get the same descriptor. The library must leave
 * that one open. */
static void a_child_keeps_the_programs_own_files(void **)
{
    int files[32], status;
    struct stat found;
    char path[96];
    pid_t child;

    open_node(0);
    close_node(0);
    snprintf(path, sizeof(path), "%s/lock", places[0].data_dir);
    for (int i = 0; i < 32; i++)
        assert_true((files[i] = open(path, O_RDONLY)) >= 0);
    if ((child = fork()) == 0) {
        for (int i = 0; i < 32; i++)
            if (fstat(files[i], &found) != 0 || !S_ISREG(found.st_mode))
                _exit(1);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    for (int i = 0; i < 32; i++)
        close(files[i]);
}

static void a_member_without_threads_applies_on_its_loop(void **)
{
    assert_int_equal(open_with(0, false), 0);
    assert_int_equal(decree_node_propose(places[0].node, "x", 1, count_done, NULL), 0);
    WAIT_UNTIL(decree_member_run(places[0].node) >= 0 && completed == 1);
    assert_true(pthread_equal(places[0].thread, pthread_self()));
}

static void a_group_may_have_a_machine_on_disk(void **)
{
    struct decree_node_options options = {
        .machine = {.context = &places[0], .without_digest = true, .disk = &ledger_machine},
        .journal_bytes = 1u << 20};
    struct decree_groups_options process = {
        .name = "n1", .cluster = cluster, .data_dir = places[0].data_dir, .hub = hub};
    struct decree_groups *groups;

    for (uint64_t start = 0; start < 2; start++) {
        assert_int_equal(decree_groups_open(&groups, &process, NULL), 0);
        if (decree_group_open(&places[0].node, groups, "g", &options, &why) != 0)
            fail_msg("%s", why);
        for (int i = 0; i < 3; i++) /* a group writes its own journal when 2 MiB wait */
            (void)propose(0, 300000);
        cut_journal(0);
        assert_int_equal(read_ledger(0).count, 8 * (start + 1));
        close_node(0);
        decree_groups_close(groups);
    }
}

/* ---- three members ---- */

static void a_stuck_machine_holds_up_only_its_own_requests(void **)
{
    uint64_t messages;
    int stuck, other;

    open_three();
    assert_int_equal(propose(0, 1), 1);
    WAIT_UNTIL((stuck = (int)metrics(0).leader - 1) >= 0);
    other = (stuck + 1) % PLACES;
    assert_int_equal(read_ledger(stuck).count, 1);
    pthread_mutex_lock(shut_gate = &places[stuck].gate);
    assert_int_equal(propose(other, 1), 2);
    WAIT_UNTIL(places[stuck].waiting == 1);
    assert_int_equal(decree_node_read_wait(places[stuck].node, 100, NULL, NULL), DECREE_LOST);
    messages = metrics(stuck).messages_sent;
    WAIT_UNTIL(metrics(stuck).messages_sent > messages + 10);
    for (unsigned sent = 0;
         /* Send in waves. The votes of a single turn may overfill the queue before the machine. */
         sent < FLOOD;) {
        uint64_t turns;

        for (unsigned end = sent + FLOOD / 20; sent < end; sent++)
            WAIT_UNTIL(decree_node_propose(places[other].node, "x", 1, count_done, NULL) == 0);
        WAIT_UNTIL(completed == sent);
        turns = metrics(stuck).turns;
        WAIT_UNTIL(metrics(stuck).turns > turns);
    }
    assert_true(metrics(stuck).applied < FLOOD * 3 / 4);
    open_gate();
    assert_int_equal(read_ledger(stuck).count, FLOOD + 2);
}

static void lost_and_wrong_states_are_replaced(void **)
{
    struct ledger right;

    for (int at = 0; at < PLACES; at++)
        places[at].digest = ledger_digest;
    open_three();
    cut_journal(2);
    close_node(2);
    assert_int_equal(unlink(places[2].file), 0);
    open_node(2);
    assert_int_equal(read_ledger(2).sum, read_ledger(0).sum);
    assert_int_equal(places[2].loads, 1);

    places[2].errs = true;
    (void)propose(0, 1);
    (void)await_fate(2, DECREE_FATE_DIVERGED);
    close_node(2);
    open_node(2);
    right = read_ledger(0);
    assert_int_equal(read_ledger(2).sum, right.sum);
    assert_int_equal(propose(2, 1), right.count + 1);
}

static void foreign_files_are_exchanged_or_moved_away(void **)
{
    open_three();
    cut_journal(2);
    (void)read_ledger(1);
    close_node(1);
    close_node(2);
    run("mv", places[1].file, places[2].file, NULL);
    expect_refusal(2, DECREE_IDENTITY, "of another member or cluster");
    run("mv", places[2].file, places[1].file, NULL);
    for (int at = 1; at < PLACES; at++) {
        open_node(at);
        assert_int_equal(read_ledger(at).sum, read_ledger(0).sum);
    }
}

/* Ends n3 between the load of a peer's state and its checkpoint, and closes all. Returns that state. */
static struct ledger leave_files_ahead_of_log(void)
{
    struct ledger right;

    open_three();
    assert_int_equal(propose(2, 1), 1);
    close_node(2);
    cut_journal(0);
    cut_journal(0);
    assert_int_equal(decree_node_save_wait(places[0].node, TIMEOUT_MS, NULL), 0);
    close_node(0); /* which forgets the slots that it has in memory */
    open_node(0);
    right = read_ledger(0);
    close_node(1);
    places[2].failing_sync = places[2].syncs + 2; /* the first is a part of the load */
    open_node(2);
    (void)await_fate(2, DECREE_FATE_FAILED);
    close_node(2);
    close_node(0);
    assert_int_equal(places[2].loads, 1);
    return right;
}

/* Only n3 has the state, and only n1 has the log. */
static void files_ahead_of_their_log_replace_lost_ones(void **)
{
    struct ledger right = leave_files_ahead_of_log();

    assert_int_equal(unlink(places[0].file), 0);
    open_node(0);
    open_node(2);
    assert_int_equal(read_ledger(0).sum, right.sum);
    close_node(2);
    open_node(2);
    assert_int_equal(propose(2, 1), right.count + 1);
    assert_int_equal(places[2].loads, 1);
}

/* A recovered cluster decides other commands in the slots that the log has lacked. */
static void files_ahead_of_their_log_leave_no_note(void **)
{
    struct ledger lost;

    places[2].digest = ledger_digest;
    lost = leave_files_ahead_of_log();
    assert_int_equal(unlink(places[2].file), 0);
    assert_int_equal(decree_node_recover(places[2].data_dir, NULL, NULL), 0);
    open_node(2);
    while (propose(2, 1) < lost.count + 3)
        continue;
}

/* The machine's thread hands over at most 1 MiB at a time. */
static void a_state_of_several_pieces_arrives_whole(void **)
{
    struct ledger right, copied;

    open_three();
    for (unsigned sent = 0; sent < 2 * FLOOD; sent++) {
        WAIT_UNTIL(sent - completed < 1000);
        assert_int_equal(decree_node_propose(places[0].node, &sent, sizeof(sent), count_done, NULL),
                         0);
    }
    WAIT_UNTIL(completed == 2 * FLOOD);
    right = read_ledger(0);
    assert_true(right.end > 2 << 20);
    WAIT_UNTIL(metrics(2).checkpoints > 0);
    close_node(2);
    assert_int_equal(unlink(places[2].file), 0);
    places[2].loads = 0;
    open_node(2);
    copied = read_ledger(2);
    assert_int_equal(places[2].loads, 1);
    assert_int_equal(copied.count, right.count);
    assert_int_equal(copied.sum, right.sum);
}

static void a_save_that_fails_is_not_taken_for_a_whole_state(void **)
{
    open_three();
    cut_journal(2);
    close_node(2);
    assert_int_equal(unlink(places[2].file), 0);
    a_save_fails = true;
    open_node(2);
    assert_int_equal(read_ledger(2).sum, read_ledger(0).sum);
    assert_false(a_save_fails);
    assert_int_equal(save_warnings, 1);
    assert_int_equal(places[2].loads, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_restart_brings_only_later_commands, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_failure_ends_the_node_with_its_reason, set_up, tear_down),
        cmocka_unit_test_setup_teardown(files_of_another_history_are_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(foreign_files_are_exchanged_or_moved_away, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_checkpoint_of_another_kind_of_machine_is_refused,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_child_keeps_the_programs_own_files, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_without_threads_applies_on_its_loop, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_group_may_have_a_machine_on_disk, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stuck_machine_holds_up_only_its_own_requests, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(lost_and_wrong_states_are_replaced, set_up, tear_down),
        cmocka_unit_test_setup_teardown(files_ahead_of_their_log_leave_no_note, set_up, tear_down),
        cmocka_unit_test_setup_teardown(files_ahead_of_their_log_replace_lost_ones, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_state_of_several_pieces_arrives_whole, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_save_that_fails_is_not_taken_for_a_whole_state, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
