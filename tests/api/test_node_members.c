/* SPDX-License-Identifier: MIT */
/* test_node_members.c -- tests changes of members, and lost or damaged data directories, through
 * the public headers. */
#include <glob.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "member_bed.h"

#define CHANGE(at, what, ...) \
    bed_change(at, (struct decree_change){.kind = DECREE_CHANGE_##what, __VA_ARGS__})

static void on_appended(void *argument, const struct decree_register_answer *answer)
{
    *(_Atomic int64_t *)argument = answer->error != 0 ? answer->error
                                                      : (int64_t)answer->versions[0].version;
    bed_notify();
}

/* Sets a register, and returns its new version. */
static int64_t append_version(int at)
{
    static _Atomic int64_t version;
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = {.data = (const uint8_t *)"k", .size = 1},
                                              .value = decree_value_copy("v", 1)};

    version = 0;
    assert_int_equal(
        decree_node_register(bed.places[at].node, &request, on_appended, (void *)&version), 0);
    decree_value_unref(request.value);
    WAIT_UNTIL(version != 0);
    return version;
}

/* Proposes commands and sets a register. Returns true when the founders have left the cluster. */
static bool work_at(int at, int64_t *versions)
{
    bed_propose(at, 20, 8);
    assert_int_equal(append_version(at), ++*versions);
    return bed.places[at].listed == 3;
}

static void replaces_all_members(void **)
{
    decree_node_id ids[PLACES];
    int64_t versions = 0;
    char to[128];

    for (int at = 0; at < FOUNDERS && bed.kind.program == BED_SAVING; at++)
        WAIT_UNTIL((bed_propose(at, 4, 65536), bed.places[at].saves > 0));
    (void)snprintf(to, sizeof(to), "%s,%s,%s", bed.places[3].entry, bed.places[4].entry,
                   bed.places[5].entry);
    assert_int_equal(CHANGE(0, SET, .to = to), 0);
    assert_int_equal(bed_member(0, "n1").role, DECREE_ROLE_LEAVING);
    assert_int_equal(bed_member(0, "n4").role, DECREE_ROLE_JOINING);
    for (int at = FOUNDERS; at < PLACES; at++) {
        (void)work_at(at - 1, &versions);
        ids[at] = bed_member(0, bed.places[at].name).id;
        bed_join(at, ids[at]);
    }
    WAIT_UNTIL(work_at(3, &versions));
    for (int at = 0; at < FOUNDERS; at++) {
        WAIT_UNTIL(bed.places[at].fate == DECREE_FATE_REMOVED);
        bed_erase(at);
    }
    bed_close(5);
    bed_join(5, ids[5]); /* a restart needs no founder */
    for (int at = FOUNDERS; at < PLACES; at++) {
        (void)work_at(at, &versions);
        bed_expect_all(at);
    }
}

/* Replaces n3 by n4, whose id has the same seat (id % 32). Returns that id. */
static decree_node_id reuse_seat(void)
{
    int id;

    assert_int_equal(CHANGE(0, REMOVE, .member = 3), 0);
    id = CHANGE(0, ADD, .to = bed.places[3].entry);
    assert_int_equal(id % 32, 3);
    bed_join(3, (decree_node_id)id);
    return (decree_node_id)id;
}

static void a_reused_seat_loses_no_command(void **)
{
    decree_node_id id;

    bed_close(2);
    /* The restart gives n3 a higher incarnation than the member that will replace it. */
    bed_open(2);
    bed_propose(2, 1000, 8);
    id = reuse_seat();
    bed_propose(3, 1000, 8);
    bed_expect_all(0);
    bed_expect_all(3);
    if (bed.kind.program == BED_BROADCAST)
        assert_int_equal(bed.places[0].origin, id);
}

static void a_reused_seat_has_its_own_request_ids(void **)
{
    struct decree_log_batch *batch;
    decree_node_id id;

    assert_int_equal(decree_log_propose(bed.places[2].log, 7, "a", 1, NULL, NULL), 0);
    assert_int_equal(decree_log_wait(bed.places[0].log, 1, 40000), 0);
    id = reuse_seat();
    assert_int_equal(decree_log_propose(bed.places[3].log, 7, "a", 1, NULL, NULL), 0);
    WAIT_UNTIL(decree_log_find(bed.places[3].log, 7) == 2);
    assert_int_equal(decree_log_get(bed.places[3].log, 1, 2, &batch), 0);
    assert_int_equal(batch->items[0].origin, 3);
    assert_int_equal(batch->items[1].origin, id);
    assert_int_equal(batch->local_count, 1);
    decree_log_batch_free(batch);
}

static void never_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument, (void)error, (void)slot, (void)result;
    abort();
}

static void expect_emptied(int at)
{
    struct decree_node_options options = bed_options(at);
    struct place *place = &bed.places[at];
    char *text = NULL;

    /* Over sockets, peers that answer in time refuse the node before it opens. */
    if (decree_node_open(&place->node, &options, &text) != DECREE_IDENTITY) {
        WAIT_UNTIL(place->fate == DECREE_FATE_EMPTIED);
        assert_int_equal(decree_node_read(place->node, never_done, NULL), DECREE_CLOSED);
    }
    assert_non_null(strstr(text != NULL ? text : place->fate_text,
                           options.data_dir != NULL ? "decree member replace --data DIR"
                                                    : "DECREE_CHANGE_REPLACE"));
    assert_non_null(strstr(text != NULL ? text : place->fate_text, "members.join"));
    free(text);
    bed_close(at);
}

static void note_error(void *argument, int error)
{
    *(_Atomic int *)argument = error;
}

static void a_removed_member_completes_its_messages(void **)
{
    static _Atomic int error;

    bed_close(2);
    assert_int_equal(CHANGE(0, REMOVE, .member = 3), 0);
    bed_wait_stable(0, 2);
    bed_close(0);
    bed_close(1);
    bed_open(2);
    assert_int_equal(
        decree_broadcast_send(bed.places[2].broadcast, "too late", 8, note_error, (void *)&error),
        0);
    bed_open(0);
    WAIT_UNTIL(bed.places[2].fate == DECREE_FATE_REMOVED);
    assert_int_equal(error, DECREE_LOST);
}

static void an_emptied_member_is_replaced(void **)
{
    bed_propose(2, 10, 8);
    bed_erase(2);
    expect_emptied(2);
    bed_join(2, (decree_node_id)CHANGE(0, REPLACE, .member = 3));
    bed_wait_stable(2, 3);
    bed_close(1);
    bed_propose(2, 10, 8);
    bed_expect_all(2);
}

static void begin_without_directories(void)
{
    for (int at = 0; at < FOUNDERS; at++)
        bed_erase(at);
    bed.is_volatile = true;
    for (int at = 0; at < FOUNDERS; at++)
        bed_open(at);
}

static void a_member_without_a_directory_cannot_return(void **)
{
    begin_without_directories();
    bed_propose(2, 10, 8);
    for (int at = 0; at < FOUNDERS; at++)
        bed_wait_stable(at, FOUNDERS);
    bed_close(2);
    expect_emptied(2);
    assert_non_null(strstr(bed.places[2].fate_text, "data_dir"));
    bed_join(2, (decree_node_id)CHANGE(0, REPLACE, .member = 3));
    bed_wait_stable(2, 3);
    bed_close(1);
    bed_propose(2, 10, 8);
    bed_expect_all(2);
}

/* A member returns without its data. Each founder has met it, so a single one exposes the loss. Its
 * new message has the same id as an old one in the log, and must not count as delivered. */
static void any_founder_exposes_a_returned_member(void **)
{
    static _Atomic int error;
    uint64_t number = 2;
    int refusal;

    begin_without_directories();
    bed_propose(0, 1, 64);
    bed_close(0);
    bed_expect_all(2);
    bed_close(1);
    bed_open(0);
    refusal = decree_broadcast_send(bed.places[0].broadcast, &number, sizeof(number), note_error,
                                    (void *)&error);
    WAIT_UNTIL(bed.places[0].fate == DECREE_FATE_EMPTIED);
    assert_true(refusal == DECREE_CLOSED || error == DECREE_LOST);
    assert_int_equal(bed.places[0].count, 0);
}

/* Changes the command with this number in the member's journal. */
static void damage_command(int at, uint64_t number)
{
    static uint8_t bytes[4u << 20];
    uint64_t command[8] = {number};
    char pattern[128];
    int damaged = 0;
    glob_t files;

    (void)snprintf(pattern, sizeof(pattern), "%s/*", bed.places[at].data_dir);
    assert_int_equal(glob(pattern, 0, NULL, &files), 0);
    (void)snprintf(pattern, sizeof(pattern), "%s/*/*", bed.places[at].data_dir);
    (void)glob(pattern, GLOB_APPEND, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        FILE *file = fopen(files.gl_pathv[i], "r+b");
        const uint8_t *found;

        if (file == NULL)
            continue;
        found = memmem(bytes, fread(bytes, 1, sizeof(bytes), file), command, sizeof(command));
        if (found != NULL && fseek(file, found - bytes, SEEK_SET) == 0 && fputs("rot", file) >= 0)
            damaged++;
        assert_int_equal(fclose(file), 0);
    }
    globfree(&files);
    assert_int_equal(damaged, 1);
}

static void copy_folder(const char *from, const char *to)
{
    char *arguments[] = {"cp", "-a", (char *)from, (char *)to, NULL};
    pid_t child;
    int status;

    assert_int_equal(posix_spawnp(&child, "cp", NULL, NULL, arguments, environ), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void note_outcome(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    note_error(argument, error);
}

static void an_old_copy_is_exposed_after_all_have_restarted(void **)
{
    static _Atomic int error;
    struct place *place = &bed.places[2];
    uint64_t nothing = 0;
    char copy[80];

    (void)snprintf(copy, sizeof(copy), "%s.copy", place->data_dir);
    bed_close(2);
    copy_folder(place->data_dir, copy);
    bed_open(2);
    bed_propose(2, 20, 8);
    bed_close(0);
    bed_close(1);
    bed_erase(2);
    assert_int_equal(rename(copy, place->data_dir), 0);
    bed_open(2);
    error = 1;
    assert_int_equal(
        place->broadcast != NULL
            ? decree_broadcast_send(place->broadcast, &nothing, 8, note_error, (void *)&error)
            : decree_node_propose(place->node, &nothing, 8, note_outcome, (void *)&error),
        0);
    bed_open(0);
    bed_open(1);
    WAIT_UNTIL(place->fate != 0 && error != 1);
    assert_int_equal(place->fate, DECREE_FATE_OUTDATED);
    assert_int_equal(error, DECREE_LOST);
    bed_close(2);
    bed_open(2);
    bed_propose(2, 5, 8);
    bed_expect_all(2);
}

/* The damage is late in the journal, so the machine has already applied the earlier commands
 * when the start finds it. */
static void a_damaged_member_applies_each_command_once(void **)
{
    for (int i = 0; i < 20; i++)
        bed_propose(2, 300, 64);
    bed_close(2);
    damage_command(2, 5001);
    bed_open(2);
    assert_true(bed.places[2].count > 0);
    bed_propose(2, 10, 8);
    bed_wait_stable(2, 3);
    bed_close(1);
    bed_propose(2, 10, 8);
    bed_expect_all(2);
    bed_expect_all(0);
}

static void recovers_from_a_lost_majority(void **)
{
    struct decree_recovery recovery;
    char *text;

    bed_propose(1, 10, 8);
    assert_int_equal(decree_node_recover(bed.places[1].data_dir, NULL, &text), DECREE_LOCKED);
    free(text);
    for (int at = 0; at < FOUNDERS; at++)
        bed_close(at);
    assert_int_equal(decree_node_recover(bed.places[1].data_dir, &recovery, NULL), 0);
    assert_true(recovery.decided + recovery.kept >= 10);
    bed_open(1);
    bed_propose(1, 10, 8);
    bed_join(3, (decree_node_id)CHANGE(1, ADD_VOTER, .to = "n4"));
    bed_propose(3, 10, 8);
    bed_expect_all(3);
    bed_open(0);
    WAIT_UNTIL(bed.places[0].fate == DECREE_FATE_SUPERSEDED);
}

static void changes_roles_addresses_and_quorums(void **)
{
    const char *address = strchr(bed.places[3].entry, '=') + 1;
    struct decree_member_list list;
    decree_node_id id;
    char elsewhere[64];

    (void)snprintf(elsewhere, sizeof(elsewhere), "n4%.32s", bed.places[4].entry + 2);
    id = (decree_node_id)CHANGE(1, ADD_LEARNER, .to = elsewhere);
    assert_int_equal(CHANGE(0, UPDATE, .member = id, .to = address), 0);
    assert_string_equal(bed_member(0, "n4").address, address);
    assert_int_equal(bed_member(0, "n4").progress, DECREE_PROGRESS_SILENT);
    assert_int_equal(CHANGE(0, PROMOTE, .member = id), DECREE_REFUSED);
    assert_string_equal(bed.text, "the learner has not caught up yet");
    bed_join(3, id);
    bed_wait_stable(0, 4);
    assert_int_equal(bed_member(0, "n4").role, DECREE_ROLE_LEARNER);
    WAIT_UNTIL(CHANGE(0, PROMOTE, .member = id) == 0);
    assert_int_equal(bed_member(0, "n4").role, DECREE_ROLE_VOTER);
    assert_int_equal(CHANGE(0, SET, .to = "n1,n2,n3,n4", .vote_quorum = 1), DECREE_REFUSED);
    assert_int_equal(CHANGE(0, SET, .to = "n1,n2,n3,n4", .vote_quorum = 2), 0);
    bed_wait_stable(0, 4);
    decree_node_members(bed.places[0].node, &list);
    assert_int_equal(list.prepare_quorum, 3);
    assert_int_equal(list.vote_quorum, 2);
}

static void count_lost(void *argument, int error, decree_node_id added, const char *text)
{
    *(int *)argument += error == DECREE_LOST && added == 0 && text[0] != '\0';
}

static void explains_failed_changes(void **)
{
    struct decree_change change = {.kind = DECREE_CHANGE_ADD, .to = "n4", .force = true};
    struct decree_node_options options = bed_options(3);
    int asked = 0, lost = 0;

    options.members.join_as = 64;
    assert_int_equal(decree_node_open(&bed.places[3].node, &options, NULL), DECREE_INVALID);
    assert_int_equal(bed_change(0, (struct decree_change){0}), DECREE_INVALID);
    assert_int_equal(CHANGE(0, ADD, .to = NULL), DECREE_INVALID);
    assert_int_equal(CHANGE(0, ADD, .to = "a,b"), DECREE_INVALID);
    assert_int_equal(CHANGE(0, ADD, .to = "n2"), DECREE_REFUSED);
    assert_int_equal(CHANGE(0, REMOVE, .member = 0), DECREE_REFUSED);
    assert_int_equal(CHANGE(0, REMOVE, .member = 35), DECREE_REFUSED);
    assert_string_equal(bed.text, "there is no such member");
    bed_close(1);
    bed_close(2);
    assert_int_equal(CHANGE(0, ADD, .to = "n4", .force = true, .timeout_ms = 1), DECREE_LOST);
    while (decree_node_change(bed.places[0].node, &change, count_lost, &lost) == 0)
        asked++;
    bed_close(0);
    assert_int_equal(lost, asked);
}

#define ON(test, network, program)                                                         \
    {                                                                                      \
        #test " " #network " " #program, test, bed_setup, bed_teardown, &(struct bed_kind) \
        {                                                                                  \
            BED_##network, BED_##program                                                   \
        }                                                                                  \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON(replaces_all_members, HUB, PLAIN),
        ON(replaces_all_members, HUB, SAVING),
        ON(replaces_all_members, OWN, PLAIN),
        ON(replaces_all_members, OWN, SAVING),
        ON(replaces_all_members, TCP, PLAIN),
        ON(replaces_all_members, TCP, SAVING),
        ON(a_reused_seat_loses_no_command, HUB, PLAIN),
        ON(a_reused_seat_loses_no_command, TCP, PLAIN),
        ON(a_reused_seat_loses_no_command, OWN, BROADCAST),
        ON(a_reused_seat_has_its_own_request_ids, HUB, LOG),
        ON(an_emptied_member_is_replaced, HUB, PLAIN),
        ON(an_emptied_member_is_replaced, OWN, BROADCAST),
        ON(an_emptied_member_is_replaced, TCP, PLAIN),
        ON(a_member_without_a_directory_cannot_return, HUB, PLAIN),
        ON(a_member_without_a_directory_cannot_return, TCP, BROADCAST),
        ON(any_founder_exposes_a_returned_member, HUB, BROADCAST),
        ON(an_old_copy_is_exposed_after_all_have_restarted, OWN, PLAIN),
        ON(an_old_copy_is_exposed_after_all_have_restarted, HUB, BROADCAST),
        ON(a_damaged_member_applies_each_command_once, TCP, PLAIN),
        ON(a_damaged_member_applies_each_command_once, HUB, BROADCAST),
        ON(a_removed_member_completes_its_messages, OWN, BROADCAST),
        ON(recovers_from_a_lost_majority, HUB, BROADCAST),
        ON(changes_roles_addresses_and_quorums, TCP, PLAIN),
        ON(explains_failed_changes, HUB, PLAIN),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
