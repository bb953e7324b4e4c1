/* SPDX-License-Identifier: MIT */
/* test_groups_process.c -- tests what a process does for all its groups together: it copes with
 * a lost or full disk, follows groups that move, spreads its leaders, and logs. */
#include <errno.h>
#include <ftw.h>
#include <setjmp.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/groups.h>

#include "free_port.h"

#define PROCESSES 4
#define GROUPS 64
#define FOUNDERS "n1,n2,n3"
#define QUICK_HEARTBEAT_MS 30u
#define PATIENCE_MS 150000u

#define WAIT_UNTIL(condition)                            \
    for (uint64_t began_ns = uv_hrtime(); !(condition);) \
    wait_a_little(began_ns)

struct shard {
    struct decree_node *node;
    _Atomic uint64_t count;
};

static struct process {
    struct decree_groups *groups;
    struct shard shards[GROUPS];
    char folder[64];
    char log[1 << 16]; /* protected by `lock` */
} processes[PROCESSES];

static char root[40], cluster[160];
static atomic_bool disks_are_full;
static uint32_t heartbeat_ms = QUICK_HEARTBEAT_MS;
static uv_mutex_t lock;
static uv_cond_t news;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker demands these names */
int __wrap_fdatasync(int file);
int __wrap_fsync(int file);
ssize_t __wrap_os_write_at(int file, const struct iovec *pieces, int count, uint64_t offset);
ssize_t __real_os_write_at(int file, const struct iovec *pieces, int count, uint64_t offset);
int __wrap_os_reserve(int file, uint64_t bytes);
int __real_os_reserve(int file, uint64_t bytes);

/* Syncs are skipped, because no test here loses power. */
int __wrap_fdatasync(int)
{
    return 0;
}

int __wrap_fsync(int file)
{
    return __wrap_fdatasync(file);
}

static bool lacks_room(int file, uint64_t bytes)
{
    struct stat status;

    return disks_are_full && fstat(file, &status) == 0 && bytes > (uint64_t)status.st_size;
}

ssize_t __wrap_os_write_at(int file, const struct iovec *pieces, int count, uint64_t offset)
{
    uint64_t end = offset;

    for (int i = 0; i < count; i++)
        end += pieces[i].iov_len;
    return lacks_room(file, end) ? -ENOSPC : __real_os_write_at(file, pieces, count, offset);
}

int __wrap_os_reserve(int file, uint64_t bytes)
{
    return lacks_room(file, bytes) ? -ENOSPC : __real_os_reserve(file, bytes);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

/* ---- processes and groups ---- */

/* Waits for at most 20 ms. The tests poll, since no one callback reports both sleep and leaders. */
static void wait_a_little(uint64_t began_ns)
{
    assert_true(uv_hrtime() - began_ns < PATIENCE_MS * UINT64_C(1000000));
    uv_mutex_lock(&lock);
    (void)uv_cond_timedwait(&news, &lock, 20000000);
    uv_mutex_unlock(&lock);
}

static void keep_line(void *context, enum decree_log_level, const char *line)
{
    struct process *process = context;
    size_t used;

    uv_mutex_lock(&lock);
    used = strlen(process->log);
    (void)snprintf(process->log + used, sizeof(process->log) - used, "%s\n", line);
    uv_cond_broadcast(&news);
    uv_mutex_unlock(&lock);
}

static unsigned logged(int at, const char *text)
{
    unsigned count = 0;

    uv_mutex_lock(&lock);
    for (const char *rest = processes[at].log; (rest = strstr(rest, text)) != NULL; rest++)
        count++;
    uv_mutex_unlock(&lock);
    return count;
}

static void open_process(int at)
{
    struct process *process = &processes[at];
    char name[16];
    struct decree_groups_options options = {.name = name,
                                            .cluster = cluster,
                                            .data_dir = process->folder,
                                            .heartbeat_ms = heartbeat_ms,
                                            .election_ms = 10 * heartbeat_ms,
                                            .log = keep_line,
                                            .context = process};

    (void)snprintf(name, sizeof(name), "n%d", at + 1);
    (void)snprintf(process->folder, sizeof(process->folder), "%s/%s", root, name);
    process->log[0] = '\0';
    assert_int_equal(decree_groups_open(&process->groups, &options, NULL), 0);
}

static void close_process(int at)
{
    decree_groups_close(processes[at].groups);
    processes[at].groups = NULL;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static void wipe(int at)
{
    close_process(at);
    assert_int_equal(nftw(processes[at].folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)data, (void)size;
    ((struct shard *)context)->count++;
    return NULL;
}

static int try_open(int at, int group, const char *members, bool join)
{
    struct shard *shard = &processes[at].shards[group];
    struct decree_node_options options = {
        .cluster = members,
        .machine = {.context = shard, .apply = apply, .without_digest = true},
        .members.join = join};
    char name[16];

    (void)snprintf(name, sizeof(name), "g%d", group);
    shard->count = 0;
    return decree_group_open(&shard->node, processes[at].groups, name, &options, NULL);
}

static void open_group(int at, int group)
{
    assert_int_equal(try_open(at, group, FOUNDERS, false), 0);
}

static struct decree_node *node(int at, int group)
{
    return processes[at].shards[group].node;
}

static enum decree_fate fate(int at, int group)
{
    return decree_node_fate(node(at, group), NULL, NULL);
}

static void propose(int at, int group)
{
    static const char command[4000];

    assert_int_equal(decree_node_propose_wait(node(at, group), command, sizeof(command),
                                              PATIENCE_MS, NULL, NULL),
                     0);
}

static uint64_t read_count(int at, int group)
{
    assert_int_equal(decree_node_read_wait(node(at, group), PATIENCE_MS, NULL, NULL), 0);
    return processes[at].shards[group].count;
}

static bool sleeps(int at)
{
    struct decree_groups_metrics metrics = {0};

    decree_groups_measure(processes[at].groups, &metrics);
    return metrics.awake == 0;
}

static bool leads(int at, int group)
{
    struct decree_status status;

    decree_node_status(node(at, group), &status);
    return status.leading;
}

static int count_leads(int at, int groups)
{
    int count = 0;

    for (int group = 0; group < groups; group++)
        count += leads(at, group);
    return count;
}

/* Makes the groups in three processes, and waits until they sleep. That shows that the members
 * of each group know each other's data directories. */
static void make_groups(int groups)
{
    for (int group = 0; group < groups; group++)
        for (int at = 0; at < 3; at++)
            open_group(at, group);
    for (int group = 0; group < groups; group++)
        propose(0, group);
    WAIT_UNTIL(sleeps(0) && sleeps(1) && sleeps(2));
}

/* ---- a lost disk ---- */

static void lose_a_disk_that_has_one_of_two_copies(bool is_holder_running)
{
    make_groups(1);
    close_process(2);
    open_group(0, 1);
    open_group(1, 1);
    propose(0, 1);
    propose(0, 1);
    close_process(1);
    wipe(0);
    open_process(0);
    open_process(2);
    if (is_holder_running)
        open_process(1);
    open_group(0, 1);
    open_group(2, 1);
    assert_int_equal(decree_node_read_wait(node(2, 1), 1500, NULL, NULL), DECREE_LOST);
    WAIT_UNTIL(logged(0, "disk_is_new ") == 1);
    WAIT_UNTIL(fate(0, 1) != 0 || logged(0, "group_waits ") == 1);
    if (!is_holder_running)
        open_process(1);
    open_group(1, 1);
    assert_int_equal(read_count(2, 1), 2);
}

static void test_a_wiped_process_founds_no_group_that_a_peer_has_closed(void **)
{
    lose_a_disk_that_has_one_of_two_copies(true);
}

static void test_a_wiped_process_founds_no_group_that_a_silent_peer_may_have(void **)
{
    lose_a_disk_that_has_one_of_two_copies(false);
}

static void test_closed_groups_expose_a_wiped_process_and_new_groups_work(void **)
{
    /* Under a sanitizer, a busy machine cannot serve the quick timers of so many groups, and their elections never end. */
    heartbeat_ms = 100;
    for (int at = 0; at < 3; at++) {
        close_process(at);
        open_process(at);
    }
    make_groups(GROUPS - 1);
    close_process(1);
    close_process(2);
    wipe(0);
    for (int at = 0; at < 3; at++)
        open_process(at);
    for (int group = 0; group < GROUPS - 1; group++)
        open_group(0, group);
    for (int group = 0; group < GROUPS - 1; group++)
        WAIT_UNTIL(fate(0, group) == DECREE_FATE_EMPTIED);
    open_group(0, GROUPS - 1);
    open_group(1, GROUPS - 1);
    propose(0, GROUPS - 1);
    open_group(1, 7);
    open_group(2, 7);
    assert_int_equal(read_count(2, 7), 1);
}

static void copy_folder(const char *from, const char *to)
{
    char source[64], target[64];
    char *arguments[] = {"cp", "-a", source, target, nullptr};
    pid_t child;
    int status;

    (void)snprintf(source, sizeof(source), "%s/%s", root, from);
    (void)snprintf(target, sizeof(target), "%s/%s", root, to);
    assert_int_equal(posix_spawnp(&child, "cp", nullptr, nullptr, arguments, environ), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

/* Lets the first three processes meet, and copies the disk of n2. Then `absent` stops, and the other
 * two make the group g1. */
static void make_a_group_after_a_copy_of_n2(int absent)
{
    make_groups(1);
    close_process(1);
    copy_folder("n2", "copy");
    open_process(1);
    close_process(absent);
    open_group(1, 1);
    open_group(2 - absent, 1);
}

/* n2 returns to its copy, and makes the group again with the process that was absent. */
static void make_it_again_on_the_copy(int absent)
{
    close_process(2 - absent);
    wipe(1);
    copy_folder("copy", "n2");
    open_process(1);
    open_process(absent);
    open_group(1, 1);
    open_group(absent, 1);
}

static void test_a_group_that_is_founded_twice_keeps_both_histories(void **)
{
    make_a_group_after_a_copy_of_n2(2);
    propose(1, 1);
    make_it_again_on_the_copy(2);
    propose(2, 1);
    propose(2, 1);
    open_process(0);
    open_group(0, 1);
    WAIT_UNTIL(fate(0, 1) != 0 || fate(1, 1) != 0);
    assert_int_equal(fate(0, 1), DECREE_FATE_FOREIGN);
    for (int at = 0; at < 3; at++)
        WAIT_UNTIL(logged(at, "group_founded_twice group=g1 ") == 1);
    assert_int_equal(read_count(1, 1), 2);
    decree_node_close(node(0, 1));
    assert_int_equal(decree_group_recover(processes[0].groups, "g1", NULL, NULL), 0);
    assert_int_equal(try_open(0, 1, NULL, false), 0);
    assert_int_equal(read_count(0, 1), 1);
}

static void on_written(void *argument, const struct decree_register_answer *answer)
{
    uv_mutex_lock(&lock);
    *(atomic_int *)argument = answer->error == 0 ? 1 : -1;
    uv_cond_broadcast(&news);
    uv_mutex_unlock(&lock);
}

/* A group writes a register before it has decided any command. That is possible because a
 * register needs no leader, and without n1 the first election comes late. */
static void test_a_group_that_has_only_written_a_register_is_told_from_a_second_one(void **)
{
    static atomic_int outcome;
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = {(const uint8_t *)"k", 1},
                                              .value = decree_value_copy("v", 1)};

    make_a_group_after_a_copy_of_n2(0);
    assert_int_equal(decree_node_register(node(2, 1), &request, on_written, &outcome), 0);
    decree_value_unref(request.value);
    WAIT_UNTIL(outcome != 0);
    assert_int_equal(outcome, 1);
    make_it_again_on_the_copy(0);
    propose(0, 1);
    open_process(2);
    open_group(2, 1);
    WAIT_UNTIL(fate(2, 1) != 0 || fate(1, 1) != 0 || processes[2].shards[1].count > 0);
    assert_int_equal(fate(2, 1), DECREE_FATE_FOREIGN);
}

/* Afterwards no process runs, and none has met another. */
static void wipe_all(void)
{
    for (int at = 0; at < PROCESSES; at++)
        wipe(at);
}

static void expect_a_wait_for_n1(void)
{
    open_group(1, 0);
    open_group(2, 0);
    assert_int_equal(decree_node_read_wait(node(2, 0), 1500, NULL, NULL), DECREE_LOST);
    WAIT_UNTIL(logged(1, "group_waits group=g0 peer=n1 ") == 1);
    open_process(0);
    open_group(0, 0);
}

static void test_a_group_waits_for_a_founder_that_was_never_met(void **)
{
    wipe_all();
    open_process(1);
    open_process(2);
    expect_a_wait_for_n1();
    propose(2, 0);
}

static void test_two_wiped_processes_found_no_group_twice(void **)
{
    make_groups(1);
    close_process(0);
    wipe(1);
    wipe(2);
    open_process(1);
    open_process(2);
    expect_a_wait_for_n1();
    WAIT_UNTIL(fate(1, 0) == DECREE_FATE_EMPTIED && fate(2, 0) == DECREE_FATE_EMPTIED);
}

static void test_a_process_exposes_a_disk_that_it_knows_from_another(void **)
{
    wipe_all();
    open_process(0);
    for (int other = 1; other < 3; other++) {
        const char *members = other == 1 ? "n1,n2" : "n1,n3";

        open_process(other);
        assert_int_equal(try_open(0, other, members, false), 0);
        assert_int_equal(try_open(other, other, members, false), 0);
        propose(other, other);
        WAIT_UNTIL(sleeps(other));
        close_process(other);
    }
    close_process(0);
    wipe(1);
    for (int at = 1; at < 3; at++) {
        open_process(at);
        assert_int_equal(try_open(at, 0, "n2,n3", false), 0);
    }
    WAIT_UNTIL(logged(1, "disk_is_new ") == 1);
}

/* ---- a full disk ---- */

static void test_a_process_starts_on_a_full_disk_and_removes_a_group(void **)
{
    for (int group = 0; group < 2; group++)
        assert_int_equal(try_open(0, group, "n1", false), 0);
    /* Remove g1 and create it again, so that its later removal on the full disk is the second
     * one, and has to record a number. */
    decree_node_close(node(0, 1));
    assert_int_equal(decree_group_remove(processes[0].groups, "g1", NULL), 0);
    assert_int_equal(try_open(0, 1, "n1", false), 0);
    propose(0, 0);
    propose(0, 1);
    disks_are_full = true;
    for (int i = 0; i < 80; i++) /* only the shared journal has room for these */
        propose(0, i % 2);
    close_process(0);

    open_process(0);
    assert_int_equal(logged(0, "groups_wait_for_room "), 1);
    assert_int_equal(try_open(0, 0, NULL, false), DECREE_FULL);
    assert_int_equal(decree_group_remove(processes[0].groups, "g1", NULL), 0);
    disks_are_full = false;
    assert_int_equal(try_open(0, 0, NULL, false), 0);
    assert_int_equal(read_count(0, 0), 41);
    propose(0, 0);
    assert_int_equal(try_open(0, 1, "n1", false), 0);
    assert_int_equal(read_count(0, 1), 0);
}

/* The closed group's own journal has no room for its last records, so it cannot finish closing. */
static void test_a_group_that_waits_for_room_can_be_removed(void **)
{
    for (int group = 0; group < 2; group++) {
        assert_int_equal(try_open(0, group, "n1", false), 0);
        propose(0, group);
    }
    disks_are_full = true;
    for (int i = 0; i < 80; i++)
        propose(0, i % 2);
    decree_node_close(node(0, 1));
    assert_int_equal(try_open(0, 1, "n1", false), DECREE_FULL);
    assert_int_equal(decree_group_remove(processes[0].groups, "g1", NULL), 0);
    disks_are_full = false;
    assert_int_equal(try_open(0, 1, "n1", false), 0);
    propose(0, 1);
    close_process(0);

    open_process(0);
    for (int group = 0; group < 2; group++)
        assert_int_equal(try_open(0, group, NULL, false), 0);
    assert_int_equal(read_count(0, 0), 41);
    assert_int_equal(read_count(0, 1), 1);
}

/* The process must retry a failed first write of the file groups/process. No peer runs, so no
 * message prompts it. */
static void test_the_first_write_of_the_notes_is_repeated(void **)
{
    char path[96];

    for (int at = 0; at < PROCESSES; at++)
        close_process(at);
    (void)snprintf(path, sizeof(path), "%s/groups/process", processes[0].folder);
    assert_int_equal(unlink(path), 0);
    disks_are_full = true;
    open_process(0);
    assert_true(logged(0, "disks_not_noted ") > 0);
    assert_int_not_equal(access(path, F_OK), 0);
    disks_are_full = false;
    WAIT_UNTIL(access(path, F_OK) == 0);
}

/* ---- moves and waits ---- */

static void change(int at, struct decree_change wish)
{
    char *why = NULL;

    wish.force = true;
    if (decree_node_change_wait(node(at, 0), &wish, NULL, &why) != 0)
        fail_msg("%s", why);
}

/* While n1 is down, the group moves to n4 alone. n1 has never heard of n4, and must still learn
 * that it was removed. */
static void test_a_member_that_has_missed_all_moves_is_told(void **)
{
    make_groups(1);
    close_process(0);
    change(1, (struct decree_change){.kind = DECREE_CHANGE_ADD, .to = "n4"});
    assert_int_equal(decree_node_settle_wait(node(2, 0), 100), DECREE_LOST);
    assert_int_equal(try_open(3, 0, NULL, true), 0);
    assert_int_equal(decree_node_settle_wait(node(2, 0), PATIENCE_MS), 0);
    change(1, (struct decree_change){.kind = DECREE_CHANGE_SET, .to = "n4"});
    for (int at = 1; at < 3; at++) {
        assert_int_equal(decree_node_settle_wait(node(at, 0), PATIENCE_MS), 0);
        assert_int_equal(fate(at, 0), DECREE_FATE_REMOVED);
        decree_node_close(node(at, 0));
        assert_int_equal(decree_group_remove(processes[at].groups, "g0", NULL), 0);
    }
    assert_int_equal(read_count(3, 0), 1);
    open_process(0);
    assert_int_equal(try_open(0, 0, NULL, false), 0);
    WAIT_UNTIL(fate(0, 0) == DECREE_FATE_REMOVED);
}

static void test_a_member_hears_that_its_peers_have_removed_the_group(void **)
{
    make_groups(1);
    for (int at = 1; at < 3; at++) {
        decree_node_close(node(at, 0));
        assert_int_equal(decree_group_remove(processes[at].groups, "g0", NULL), 0);
    }
    WAIT_UNTIL(logged(0, "group_removed_at_peer group=g0 ") == 1);
}

static void propose_for_ever(void *argument)
{
    *(int *)argument = decree_node_propose_wait(node(0, 0), "+", 1, DECREE_FOREVER, NULL, NULL);
}

static uint64_t count_proposals(void)
{
    struct decree_metrics metrics = {0};

    decree_node_metrics(node(0, 0), &metrics);
    return metrics.proposals;
}

static void test_waits_can_be_ended_and_a_refused_change_says_why(void **)
{
    struct decree_change unknown = {.kind = DECREE_CHANGE_ADD, .to = "n9"};
    uv_thread_t thread;
    uint64_t before;
    int outcome = 0;
    char *why;

    make_groups(1);
    assert_int_equal(decree_node_change_wait(node(0, 0), &unknown, NULL, &why), DECREE_REFUSED);
    assert_non_null(strstr(why, "no member 'n9'"));
    free(why);
    close_process(1);
    close_process(2);
    before = count_proposals(); /* not 0, because a leader also proposes its list of members */
    assert_int_equal(uv_thread_create(&thread, propose_for_ever, &outcome), 0);
    WAIT_UNTIL(count_proposals() > before);
    decree_node_end_waits(node(0, 0));
    assert_int_equal(uv_thread_join(&thread), 0);
    assert_int_equal(outcome, DECREE_LOST);
    assert_int_equal(decree_node_read_wait(node(0, 0), DECREE_FOREVER, NULL, NULL), DECREE_CLOSED);
    assert_int_equal(decree_node_settle_wait(node(0, 0), DECREE_FOREVER), DECREE_CLOSED);
}

/* ---- leaders ---- */

static int setup(void **state);
static int teardown(void **state);

/* Chooses the first process as the leader of six groups out of twelve. Returns true if it still
 * leads them after the leaders have been spread over the processes. */
static bool chosen_leaders_stay(void)
{
    make_groups(12);
    close_process(1);
    close_process(2);
    open_process(1);
    for (int group = 0; group < 12; group++) {
        open_group(1, group);
        propose(1, group);
    }
    for (int group = 0; group < 6; group++)
        WAIT_UNTIL(decree_node_hand_over_wait(node(0, group), 1, PATIENCE_MS) == 0);
    open_process(2);
    for (int group = 0; group < 12; group++)
        open_group(2, group);
    WAIT_UNTIL(count_leads(1, 12) == 3 && count_leads(2, 12) == 3);
    return count_leads(0, 6) == 6;
}

/* If the computer stalls for an election timeout, even a chosen leader is deposed. The test then
 * starts again. */
static void test_leaders_spread_but_chosen_ones_stay(void **state)
{
    for (int tries = 1; !chosen_leaders_stay(); tries++) {
        assert_true(tries < 3);
        assert_int_equal(teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

/* Returns the number of lines in which the first process reports that twelve groups have lost their
 * leader. Earlier lines do not count, because a busy computer may have caused other elections. */
static unsigned lines_for_twelve_losses(void)
{
    unsigned lines, summaries;

    make_groups(12);
    for (int group = 0; group < 12; group++)
        WAIT_UNTIL(decree_node_hand_over_wait(node(1, group), 2, PATIENCE_MS) == 0);
    for (int group = 0; group < 12; group++)
        (void)read_count(0, group);
    lines = logged(0, "leader_lost ");
    summaries = logged(0, "leader_lost groups=");
    close_process(1);
    close_process(2);
    WAIT_UNTIL(logged(0, "leader_lost groups=") > summaries ||
               logged(0, "leader_lost ") >= lines + 12);
    close_process(0);
    return logged(0, "leader_lost ") - lines;
}

/* A stall can spread the losses over several summaries. The test then starts again. */
static void test_the_log_has_no_line_for_each_group(void **state)
{
    for (unsigned tries = 1, lines; (lines = lines_for_twelve_losses()) < 2 || lines > 6; tries++) {
        assert_true(tries < 3);
        assert_int_equal(teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

static int setup(void **)
{
    size_t used = 0;

    (void)snprintf(root, sizeof(root), "/tmp/decree-groups-XXXXXX");
    assert_non_null(mkdtemp(root));
    for (int at = 0; at < PROCESSES; at++)
        used += (size_t)snprintf(cluster + used, sizeof(cluster) - used, "%sn%d=127.0.0.1:%u",
                                 at == 0 ? "" : ",", at + 1, (unsigned)free_port());
    disks_are_full = false;
    heartbeat_ms = QUICK_HEARTBEAT_MS;
    for (int at = 0; at < PROCESSES; at++)
        open_process(at);
    return 0;
}

static int teardown(void **)
{
    for (int at = 0; at < PROCESSES; at++)
        close_process(at);
    return nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_wiped_process_founds_no_group_that_a_peer_has_closed),
        TEST(test_a_wiped_process_founds_no_group_that_a_silent_peer_may_have),
        TEST(test_closed_groups_expose_a_wiped_process_and_new_groups_work),
        TEST(test_a_group_that_is_founded_twice_keeps_both_histories),
        TEST(test_a_group_that_has_only_written_a_register_is_told_from_a_second_one),
        TEST(test_a_group_waits_for_a_founder_that_was_never_met),
        TEST(test_two_wiped_processes_found_no_group_twice),
        TEST(test_a_process_exposes_a_disk_that_it_knows_from_another),
        TEST(test_a_process_starts_on_a_full_disk_and_removes_a_group),
        TEST(test_a_group_that_waits_for_room_can_be_removed),
        TEST(test_the_first_write_of_the_notes_is_repeated),
        TEST(test_a_member_that_has_missed_all_moves_is_told),
        TEST(test_a_member_hears_that_its_peers_have_removed_the_group),
        TEST(test_waits_can_be_ended_and_a_refused_change_says_why),
        TEST(test_leaders_spread_but_chosen_ones_stay),
        TEST(test_the_log_has_no_line_for_each_group),
    };

    if (uv_mutex_init(&lock) != 0 || uv_cond_init(&news) != 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
