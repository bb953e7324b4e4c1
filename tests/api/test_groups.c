/* SPDX-License-Identifier: MIT */
/* test_groups.c -- tests decree/groups.h with real threads, sockets and files. Crashes are
 * tested in tests/features/groups/. */
#include <errno.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/disk.h>
#include <decree/groups.h>
#include <decree/machine.h>

#include "free_port.h"
#include "group_folders.h"

#define PROCESSES 3
#define PATIENCE_MS 60000u
#define LARGE_STATE_BYTES ((size_t)3 << 20)

#define WAIT_UNTIL(condition)                            \
    for (uint64_t began_ns = uv_hrtime(); !(condition);) \
    wait_for_news(began_ns)

struct shard {
    struct decree_node *node;
    _Atomic uint64_t count;
    /* The position of a machine on disk. This struct plays the part of that machine's files. */
    struct decree_position position;
    uv_sem_t *gate; /* if it is set, apply waits for this semaphore */
    const char *token;
    bool is_copied; /* see copy_unfinished_group() */
    atomic_bool has_loaded;
};

static char root[40], cluster[128];
static unsigned ports[PROCESSES];
static struct decree_groups *processes[PROCESSES];
static struct shard as[PROCESSES], bs[PROCESSES];
static atomic_bool syncs_fail;
/* This runs when a node has accepted an order, and before the order is queued. */
static void (*before_order)(void);
static uv_mutex_t lock;
static uv_cond_t news;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker demands these names */
int __wrap_fdatasync(int file);
int __wrap_fsync(int file);
int __wrap_node_watch_order(void *watch, uint32_t version, uint64_t timeout_ms,
                            decree_machine_done *done, void *argument);
int __real_node_watch_order(void *watch, uint32_t version, uint64_t timeout_ms,
                            decree_machine_done *done, void *argument);

int __wrap_node_watch_order(void *watch, uint32_t version, uint64_t timeout_ms,
                            decree_machine_done *done, void *argument)
{
    if (before_order != NULL)
        before_order();
    return __real_node_watch_order(watch, version, timeout_ms, done, argument);
}

/* Syncs are skipped, because no test here loses power. They fail while syncs_fail is set. */
int __wrap_fdatasync(int)
{
    errno = EIO;
    return syncs_fail ? -1 : 0;
}

int __wrap_fsync(int file)
{
    return __wrap_fdatasync(file);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

/* Waits for a callback, but at most 20 ms, since no callback reports a group's sleep or
 * progress. */
static void wait_for_news(uint64_t began_ns)
{
    assert_true(uv_hrtime() - began_ns < PATIENCE_MS * UINT64_C(1000000));
    uv_mutex_lock(&lock);
    (void)uv_cond_timedwait(&news, &lock, 20000000);
    uv_mutex_unlock(&lock);
}

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct shard *shard = context;

    (void)slot, (void)data, (void)size;
    shard->count++;
    uv_cond_broadcast(&news);
    if (shard->gate != NULL)
        uv_sem_wait(shard->gate);
    return NULL;
}

static void open_process(int at)
{
    char name[16], folder[64];
    struct decree_groups_options options = {.name = name,
                                            .cluster = cluster,
                                            .data_dir = folder,
                                            .heartbeat_ms = 30,
                                            .election_ms = 300,
                                            .log_level = DECREE_LOG_ERROR};

    (void)snprintf(name, sizeof(name), "n%d", at + 1);
    (void)snprintf(folder, sizeof(folder), "%s/%s", root, name);
    assert_int_equal(decree_groups_open(&processes[at], &options, NULL), 0);
}

static void close_process(int at)
{
    decree_groups_close(processes[at]);
    processes[at] = NULL;
}

static int try_open(int at, struct shard *shard, const char *name, const char *members, bool join)
{
    struct decree_node_options options = {
        .cluster = members,
        .cluster_token = shard->token,
        .machine = {.context = shard, .apply = apply, .without_digest = true},
        .members.join = join};
    char *why = NULL;
    int error;

    shard->count = 0;
    error = decree_group_open(&shard->node, processes[at], name, &options, &why);
    if (error != 0)
        print_message("%s\n", why);
    free(why);
    return error;
}

static void open_everywhere(struct shard *shards, const char *name)
{
    for (int i = 0; i < PROCESSES; i++)
        assert_int_equal(try_open(i, &shards[i], name, NULL, false), 0);
}

static void propose(struct shard *shard)
{
    assert_int_equal(decree_node_propose_wait(shard->node, "+", 1, PATIENCE_MS, NULL, NULL), 0);
}

static uint64_t read_count(struct shard *shard)
{
    assert_int_equal(decree_node_read_wait(shard->node, PATIENCE_MS, NULL, NULL), 0);
    return shard->count;
}

static uint64_t awake(int at)
{
    struct decree_groups_metrics metrics = {0};

    decree_groups_measure(processes[at], &metrics);
    return metrics.awake;
}

static bool leads(const struct shard *shard)
{
    struct decree_status status;

    decree_node_status(shard->node, &status);
    return status.leading;
}

static int add_name(void *context, const char *name)
{
    size_t used = strlen(context);

    (void)snprintf((char *)context + used, 64 - used, "%s ", name);
    return 0;
}

static void expect_names(int at, const char *expected)
{
    char names[64] = "";

    assert_int_equal(decree_groups_list(processes[at], add_name, names), 0);
    assert_string_equal(names, expected);
}

static void test_groups_are_apart_and_survive_a_restart(void **)
{
    struct shard again = {.node = NULL};

    open_everywhere(as, "a");
    open_everywhere(bs, "../B");
    assert_int_equal(try_open(0, &again, "a", NULL, false), DECREE_CONFLICT);
    assert_int_equal(try_open(0, &again, "a b", NULL, false), DECREE_INVALID);
    for (int i = 0; i < PROCESSES; i++)
        propose(&as[i]);
    propose(&bs[1]);
    for (int i = 0; i < PROCESSES; i++)
        close_process(i);
    for (int i = 0; i < PROCESSES; i++)
        open_process(i);
    expect_names(2, "../B a ");
    open_everywhere(as, "a");
    open_everywhere(bs, "../B");
    assert_int_equal(read_count(&as[2]), 3);
    assert_int_equal(read_count(&bs[0]), 1);
}

static void test_a_group_that_is_made_again_is_empty(void **)
{
    open_everywhere(as, "a");
    propose(&as[0]);
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), DECREE_CONFLICT);
    for (int i = 0; i < 2; i++) {
        decree_node_close(as[i].node);
        assert_int_equal(decree_group_remove(processes[i], "a", NULL), 0);
        expect_names(i, "");
        assert_int_equal(try_open(i, &as[i], "a", NULL, false), 0);
    }
    assert_int_equal(decree_group_remove(processes[0], "b", NULL), DECREE_NOT_FOUND);
    assert_int_equal(read_count(&as[0]), 0);
    propose(&as[1]);
    decree_node_close(as[2].node);
    assert_int_equal(decree_group_remove(processes[2], "a", NULL), 0);
    assert_int_equal(try_open(2, &as[2], "a", NULL, false), 0);
    assert_int_equal(read_count(&as[2]), 1);
}

/* Returns the path of a file in the first process's folder "groups", in a static buffer. */
static const char *path_of(const char *file)
{
    static char path[128];

    (void)snprintf(path, sizeof(path), "%s/n1/groups/%s", root, file);
    return path;
}

static void open_alone_and_close(void)
{
    assert_int_equal(try_open(0, &as[0], "a", "n1", false), 0);
    decree_node_close(as[0].node);
}

static void make_second_life(void)
{
    open_alone_and_close();
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), 0);
    open_alone_and_close();
}

/* A removal must record which life has ended. Otherwise an empty member could vote in it again. */
static void test_a_group_of_unknown_life_is_not_removed(void **)
{
    static const char *const files[] = {"a.group/life", "a.removed"};

    make_second_life();
    for (size_t i = 0; i < 2; i++) {
        struct stat whole;
        char *why = NULL;

        assert_int_equal(stat(path_of(files[i]), &whole), 0);
        assert_int_equal(truncate(path_of(files[i]), whole.st_size + 1), 0);
        assert_int_equal(decree_group_remove(processes[0], "a", &why), DECREE_CORRUPT);
        assert_non_null(strstr(why, files[i]));
        free(why);
        close_process(0);
        open_process(0);
        expect_names(0, "a ");
        assert_int_equal(truncate(path_of(files[i]), whole.st_size), 0);
    }
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), 0);
}

/* Interrupts the removal of the second life, and damages a file. The process must start, and the
 * name must stay unusable until the file is whole. */
static void check_half_removed(const char *file)
{
    struct stat whole, removed;
    FILE *mark;

    make_second_life();
    close_process(0);
    mark = fopen(path_of("a.group/removing"), "w");
    assert_non_null(mark);
    assert_int_equal(fclose(mark), 0);
    assert_int_equal(stat(path_of(file), &whole), 0);
    assert_int_equal(truncate(path_of(file), whole.st_size + 1), 0);
    open_process(0);
    expect_names(0, "");
    assert_int_equal(try_open(0, &as[0], "a", "n1", false), DECREE_CORRUPT);
    assert_int_equal(try_open(0, &as[0], "a", "n1", false), DECREE_CORRUPT);
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), DECREE_CORRUPT);
    assert_int_equal(truncate(path_of(file), whole.st_size), 0);
    open_alone_and_close();
    assert_int_equal(stat(path_of("a.removed"), &removed), 0);
    assert_true(removed.st_size > 0); /* An empty file stands for the first life. */
}

static void test_a_half_removed_group_waits_for_its_life(void **)
{
    check_half_removed("a.group/life");
}

static void test_a_half_removed_group_waits_for_its_former_life(void **)
{
    check_half_removed("a.removed");
}

/* An open completes a removal that has failed. The new group takes nothing from the old one. */
static void test_a_half_removed_group_leaves_no_settings(void **)
{
    struct decree_member_list list;
    FILE *mark;

    as[0].token = "old";
    open_alone_and_close();
    mark = fopen(path_of("a.group/removing"), "w");
    assert_non_null(mark);
    assert_int_equal(fclose(mark), 0);
    expect_names(0, "");
    as[0].token = "new";
    assert_int_equal(try_open(0, &as[0], "a", NULL, false), 0);
    decree_node_members(as[0].node, &list);
    assert_int_equal(list.count, PROCESSES);
}

static void test_a_failed_removal_holds_up_no_other_group(void **)
{
    open_alone_and_close();
    assert_int_equal(mkdir(path_of("a.group/copy"), 0700), 0);
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), DECREE_IO);
    close_process(0);
    open_process(0);
    expect_names(0, "");
    assert_int_equal(try_open(0, &bs[0], "b", "n1", false), 0);
    propose(&bs[0]);
    assert_int_equal(try_open(0, &as[0], "a", "n1", false), DECREE_IO);
    assert_int_equal(rmdir(path_of("a.group/copy")), 0);
    open_alone_and_close();
}

static int fail_to_list(struct fs *fs, const char *path,
                        int (*entry)(void *context, const char *name), void *context)
{
    (void)fs, (void)path, (void)entry, (void)context;
    return -EIO;
}

static void test_an_unreadable_group_does_not_count_as_removed(void **)
{
    struct fs_ops ops = *fs_system()->ops;
    struct fs fs = {&ops};
    struct store_error error;

    open_alone_and_close();
    ops.list = fail_to_list;
    assert_int_equal(
        group_folder_remove(&(struct group_folders){&fs, path_of(".."), NULL, NULL}, "a", &error),
        DECREE_IO);
    expect_names(0, "a ");
}

/* The peers have never seen n3 run, so only n3 knows that it may have voted. */
static void test_a_founder_cannot_join_the_group_that_it_has_removed(void **)
{
    assert_int_equal(try_open(2, &as[2], "a", NULL, false), 0);
    decree_node_close(as[2].node);
    assert_int_equal(decree_group_remove(processes[2], "a", NULL), 0);
    /* The restart drops the messages that are still on their way. */
    for (int i = 0; i < PROCESSES; i++)
        close_process(i);
    for (int i = 0; i < PROCESSES; i++)
        open_process(i);
    for (int i = 0; i < 2; i++)
        assert_int_equal(try_open(i, &as[i], "a", NULL, false), 0);
    propose(&as[0]);
    assert_int_equal(try_open(2, &as[2], "a", NULL, true), DECREE_IDENTITY);
    expect_names(2, "");
}

static void make_again(int at, const char *token)
{
    decree_node_close(as[at].node);
    assert_int_equal(decree_group_remove(processes[at], "a", NULL), 0);
    as[at].token = token;
    assert_int_equal(try_open(at, &as[at], "a", NULL, false), 0);
}

/* Three groups get the name "a", one after the other. n2 ends up in the second, and n3 in the
 * third. Both processes have removed exactly one group of that name, so only the token shows
 * that their groups differ. */
static void test_a_token_tells_groups_of_one_name_apart(void **)
{
    open_everywhere(as, "a");
    propose(&as[2]);
    make_again(0, "second");
    make_again(1, "second");
    propose(&as[1]);
    make_again(2, "third");
    assert_int_equal(decree_node_read_wait(as[2].node, 1000, NULL, NULL), DECREE_LOST);
    make_again(0, "third");
    assert_int_equal(read_count(&as[2]), 0);

    decree_node_close(as[1].node);
    as[1].token = "third";
    assert_int_equal(try_open(1, &as[1], "a", NULL, false), DECREE_IDENTITY);
    as[1].token = NULL;
    assert_int_equal(try_open(1, &as[1], "a", NULL, false), 0);
    make_again(1, "third");
    assert_int_equal(read_count(&as[1]), 0);
}

/* Copies the files of the group "a" to a group "half". This is called when the machine opens in
 * the middle of a's first start, so the copy looks as after a crash at that time. */
static void copy_unfinished_group(void)
{
    char from[96], to[96];

    (void)snprintf(to, sizeof(to), "%s/n1/groups/half.group", root);
    assert_int_equal(mkdir(to, 0700), 0);
    for (int i = 0; i < 2; i++) {
        const char *name = i == 0 ? "identity" : "0000000001.journal";
        static char bytes[1 << 20];
        size_t size;
        FILE *file;

        (void)snprintf(from, sizeof(from), "%s/n1/groups/a.group/%s", root, name);
        (void)snprintf(to, sizeof(to), "%s/n1/groups/half.group/%s", root, name);
        assert_non_null(file = fopen(from, "rb"));
        size = fread(bytes, 1, sizeof(bytes), file);
        assert_int_equal(fclose(file), 0);
        assert_non_null(file = fopen(to, "wb"));
        assert_int_equal(fwrite(bytes, 1, size, file), size);
        assert_int_equal(fclose(file), 0);
    }
}

static int stored_open(void *context, struct decree_position *ret_position)
{
    if (((struct shard *)context)->is_copied)
        copy_unfinished_group();
    *ret_position = ((struct shard *)context)->position;
    return 0;
}

static int stored_apply(void *context, struct decree_entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        (void)apply(context, 0, NULL, 0);
    ((struct shard *)context)->position = entries[count - 1].position;
    return 0;
}

/* NOLINTBEGIN(readability-non-const-parameter): no journal is cut here, so nobody needs a state */
static int stored_save_begin(void *context, uint64_t *ret_bytes)
{
    (void)context, (void)ret_bytes;
    return DECREE_IO;
}

static int stored_save_next(void *context, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)context, (void)data, (void)size, (void)ret_size;
    return DECREE_IO;
}
/* NOLINTEND(readability-non-const-parameter) */

static void stored_save_end(void *) {}

static int stored_load_begin(void *)
{
    return DECREE_IO;
}

static int stored_load_next(void *context, const uint8_t *data, size_t size)
{
    (void)context, (void)data, (void)size;
    return DECREE_IO;
}

static int stored_load_end(void *context, const struct decree_position *position)
{
    (void)context, (void)position;
    return DECREE_IO;
}

static void open_stored(int at, struct shard *shard, const char *name)
{
    struct decree_disk_machine machine = {.open = stored_open,
                                          .apply = stored_apply,
                                          .save_begin = stored_save_begin,
                                          .save_next = stored_save_next,
                                          .save_end = stored_save_end,
                                          .load_begin = stored_load_begin,
                                          .load_next = stored_load_next,
                                          .load_end = stored_load_end};
    struct decree_node_options options = {
        .machine = {.context = shard, .without_digest = true, .disk = &machine}};

    assert_int_equal(decree_group_open(&shard->node, processes[at], name, &options, NULL), 0);
}

/* A half-created group does not know its members yet. If it were listed, a program that opens
 * all listed groups would fail. */
static void test_a_crash_in_the_first_open_leaves_no_group(void **)
{
    struct shard first = {.is_copied = true};
    char path[96];

    open_stored(0, &first, "a");
    decree_node_close(first.node);
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), 0);
    assert_int_equal(try_open(0, &bs[0], "used", "n1", false), 0);
    propose(&bs[0]);
    close_process(0);
    (void)snprintf(path, sizeof(path), "%s/n1/groups/used.group/members", root);
    assert_int_equal(unlink(path), 0);
    open_process(0);
    expect_names(0, "used ");
    assert_int_equal(try_open(0, &bs[0], "half", "n1", false), 0);
    propose(&bs[0]);
}

static void test_machines_on_disk_share_threads_and_sleep(void **)
{
    uv_sem_t gate;

    assert_int_equal(uv_sem_init(&gate, 0), 0);
    bs[0].gate = &gate;
    for (int i = 0; i < PROCESSES; i++) {
        as[i].count = bs[i].count = 0;
        open_stored(i, &as[i], "a");
        open_stored(i, &bs[i], "b");
    }
    propose(&bs[1]);
    WAIT_UNTIL(bs[0].count == 1);
    propose(&as[0]);
    uv_sem_post(&gate);
    WAIT_UNTIL(awake(0) + awake(1) + awake(2) == 0);
    close_process(0);
    bs[0].gate = NULL;
    uv_sem_destroy(&gate);
    propose(&as[1]);
    open_process(0);
    open_stored(0, &as[0], "a");
    assert_int_equal(read_count(&as[0]), 2);
}

static void test_a_sleeping_group_replaces_its_leader(void **)
{
    int leader = 0;

    open_everywhere(as, "a");
    propose(&as[0]);
    WAIT_UNTIL(awake(0) + awake(1) + awake(2) == 0);
    assert_int_equal(decree_node_hand_over_wait(as[1].node, 2, PATIENCE_MS), 0);
    WAIT_UNTIL(awake(0) + awake(1) + awake(2) == 0);
    while (!leads(&as[leader]))
        assert_true(++leader < PROCESSES);
    close_process(leader);
    WAIT_UNTIL(leads(&as[(leader + 1) % PROCESSES]) || leads(&as[(leader + 2) % PROCESSES]));
}

/* The member reaches nobody, so it cannot lead. The first timeout is long enough for an idle group
 * to fall asleep. */
static void test_a_hand_over_can_be_repeated_after_its_timeout(void **)
{
    assert_int_equal(try_open(0, &as[0], "a", NULL, false), 0);
    for (int i = 0; i < 5; i++)
        assert_int_equal(decree_node_hand_over_wait(as[0].node, 1, i == 0 ? 1000 : 5), DECREE_LOST);
}

static void ignore_outcome(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument, (void)error, (void)slot, (void)result;
}

static void test_a_blocked_machine_holds_up_no_other_group(void **)
{
    uv_sem_t gate;

    assert_int_equal(uv_sem_init(&gate, 0), 0);
    as[0].gate = &gate;
    open_everywhere(as, "a");
    open_everywhere(bs, "b");
    assert_int_equal(decree_node_propose(as[1].node, "+", 1, ignore_outcome, NULL), 0);
    WAIT_UNTIL(as[0].count == 1);
    propose(&bs[0]);
    uv_sem_post(&gate);
    close_process(0);
    as[0].gate = NULL;
    uv_sem_destroy(&gate);
}

static void on_changed(void *argument, int error, decree_node_id, const char *text)
{
    if (error != 0)
        print_message("%s\n", text);
    *(atomic_int *)argument = error == 0 ? 1 : strstr(text, "no member 'n9'") != NULL ? 2 : 3;
}

static bool is_changing(const struct shard *shard)
{
    struct decree_member_list list;

    decree_node_members(shard->node, &list);
    return list.changing;
}

static void test_a_group_has_its_own_members(void **)
{
    struct decree_change add = {.kind = DECREE_CHANGE_ADD, .to = "n3"};
    struct decree_change unknown = {.kind = DECREE_CHANGE_ADD, .to = "n9"};
    struct decree_change removal = {.kind = DECREE_CHANGE_REMOVE, .member = 2, .force = true};
    atomic_int outcome = 0;
    const char *text;

    for (int i = 0; i < 2; i++)
        assert_int_equal(try_open(i, &as[i], "a", "n1,n2", false), 0);
    propose(&as[0]);
    assert_int_equal(decree_node_change(as[0].node, &unknown, on_changed, &outcome), 0);
    WAIT_UNTIL(atomic_load(&outcome) != 0);
    assert_int_equal(atomic_exchange(&outcome, 0), 2);
    assert_int_equal(decree_node_change(as[0].node, &add, on_changed, &outcome), 0);
    WAIT_UNTIL(atomic_load(&outcome) != 0);
    assert_int_equal(outcome, 1);
    assert_int_equal(try_open(2, &as[2], "a", "n1,n2,n3", true), 0);
    WAIT_UNTIL(as[2].count == 1);
    WAIT_UNTIL(!is_changing(&as[0]));
    outcome = 0;
    assert_int_equal(decree_node_change(as[0].node, &removal, on_changed, &outcome), 0);
    WAIT_UNTIL(atomic_load(&outcome) != 0);
    assert_int_equal(outcome, 1);
    WAIT_UNTIL(decree_node_fate(as[1].node, NULL, &text) == DECREE_FATE_REMOVED);
    /* The text must not advise deleting the data directory, which has the other groups too. */
    assert_null(strstr(text, "data directory"));
    assert_non_null(strstr(text, "decree_group_remove()"));
    decree_node_close(as[0].node);
    as[0].token = "of a later group";
    assert_int_equal(try_open(0, &as[0], "a", NULL, false), DECREE_IDENTITY);
    /* The changed members are kept for peers that ask late, until the name's next removal. */
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), 0);
    assert_int_equal(access(path_of("a.members-0"), F_OK), 0);
    open_alone_and_close();
    assert_int_equal(decree_group_remove(processes[0], "a", NULL), 0);
    assert_int_equal(access(path_of("a.members-0"), F_OK), -1);
    assert_int_equal(access(path_of("a.members-1"), F_OK), -1);
}

/* The test closes a group to cause a sync, because ordinary writes may be direct ones, which
 * need none. */
static void test_a_failed_sync_ends_all_groups(void **)
{
    open_everywhere(as, "a");
    assert_int_equal(try_open(0, &bs[0], "b", "n1", false), 0);
    propose(&as[0]);
    propose(&bs[0]);
    close_process(1);
    close_process(2);
    syncs_fail = true;
    decree_node_close(bs[0].node);
    WAIT_UNTIL(decree_node_fate(as[0].node, NULL, NULL) == DECREE_FATE_FAILED);
    close_process(0);
    syncs_fail = false;
    open_process(0);
    assert_int_equal(try_open(0, &bs[0], "b", NULL, false), 0);
    assert_int_equal(read_count(&bs[0]), 1);
}

static void test_only_an_open_group_needs_its_folder(void **)
{
    char away[512];
    const char *text;

    assert_int_equal(try_open(0, &bs[0], "b", "n1", false), 0);
    assert_int_equal(try_open(0, &as[0], "a", "n1", false), 0);
    propose(&as[0]);
    decree_node_close(bs[0].node);
    assert_int_equal(decree_group_remove(processes[0], "b", NULL), 0);
    (void)snprintf(away, sizeof(away), "%s", path_of("away"));
    assert_int_equal(rename(path_of("a.group"), away), 0);
    WAIT_UNTIL(decree_node_fate(as[0].node, NULL, &text) == DECREE_FATE_FAILED);
    assert_non_null(strstr(text, "/a.group"));
}

static void test_a_process_needs_its_notes(void **)
{
    const char *text = "";

    assert_int_equal(try_open(0, &as[0], "a", "n1", false), 0);
    propose(&as[0]);
    /* The process may be writing a new file just now, so each one is deleted. */
    WAIT_UNTIL(unlink(path_of("process")) != 0 &&
               decree_node_fate(as[0].node, NULL, &text) == DECREE_FATE_FAILED);
    assert_non_null(strstr(text, "/process"));
}

/* Makes group "a" fail through a failed sync, and waits until its thread has finished that turn.
 * To wait, it asks for the metrics, which the thread collects only in a later turn. */
static void fail_group_a(void)
{
    struct decree_metrics metrics = {0};

    syncs_fail = true;
    decree_node_close(bs[0].node);
    WAIT_UNTIL(decree_node_fate(as[0].node, NULL, NULL) == DECREE_FATE_FAILED);
    decree_node_metrics(as[0].node, &metrics);
}

static void note_outcome(void *argument, int error, const char *)
{
    *(atomic_int *)argument = error;
}

static void test_an_order_that_meets_a_failed_sync_is_answered(void **)
{
    static atomic_int outcome;

    assert_int_equal(try_open(0, &as[0], "a", "n1", false), 0);
    assert_int_equal(try_open(0, &bs[0], "b", "n1", false), 0);
    propose(&as[0]);
    propose(&bs[0]);
    close_process(1);
    close_process(2);
    before_order = fail_group_a;
    assert_int_equal(decree_node_save(as[0].node, UINT32_MAX, note_outcome, &outcome), 0);
    before_order = NULL;
    WAIT_UNTIL(outcome != 0);
    assert_int_equal(outcome, DECREE_LOST);
    close_process(0);
    syncs_fail = false;
}

/* A process has no list of members, because each of its groups has its own. */
static void test_a_process_gives_out_no_roster(void **)
{
    static const char question[] = "GET /roster HTTP/1.1\r\nHost: n1\r\n\r\n";
    struct sockaddr_in address;
    char answer[sizeof("HTTP/1.1 503")] = "";
    int client = socket(AF_INET, SOCK_STREAM, 0);

    open_everywhere(as, "a");
    assert_int_equal(uv_ip4_addr("127.0.0.1", (int)ports[0], &address), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(write(client, question, strlen(question)), strlen(question));
    assert_int_equal(recv(client, answer, sizeof(answer) - 1, MSG_WAITALL), sizeof(answer) - 1);
    assert_string_equal(answer, "HTTP/1.1 503");
    assert_int_equal(close(client), 0);
    propose(&as[0]);
}

/* The messages for the new member are dropped, so it never becomes a voter. */
static void test_a_process_without_a_network_goes_on_alone(void **)
{
    struct decree_change change = {.kind = DECREE_CHANGE_ADD, .to = "n2"};
    struct decree_member_list list;

    close_process(0);
    (void)snprintf(cluster, sizeof(cluster), "n1");
    open_process(0);
    assert_int_equal(try_open(0, &as[0], "a", "n1,n2", false), DECREE_INVALID);
    assert_int_equal(try_open(0, &as[0], "a", NULL, false), 0);
    assert_int_equal(decree_node_change_wait(as[0].node, &change, NULL, NULL), 0);
    propose(&as[0]);
    assert_int_equal(read_count(&as[0]), 1);
    decree_node_members(as[0].node, &list);
    assert_int_equal(list.count, 2);
    assert_int_equal(list.members[1].role, DECREE_ROLE_JOINING);
}

/* The saved state is the count, followed by zeros. */
static int save_large(void *context, void **ret_data, size_t *ret_size)
{
    uint64_t *data = calloc(1, LARGE_STATE_BYTES);

    if (data == NULL)
        return DECREE_NOMEM;
    data[0] = ((struct shard *)context)->count;
    *ret_data = data;
    *ret_size = LARGE_STATE_BYTES;
    return 0;
}

static int load_large(void *context, const void *data, size_t size)
{
    struct shard *shard = context;
    uint64_t count;

    if (size != LARGE_STATE_BYTES)
        return DECREE_CORRUPT;
    memcpy(&count, data, sizeof(count));
    shard->count = count;
    shard->has_loaded = true;
    return 0;
}

static struct decree_machine large_machine(void *context)
{
    return (struct decree_machine){.context = context,
                                   .apply = apply,
                                   .save = save_large,
                                   .load = load_large,
                                   .without_digest = true};
}

static void open_large(int at)
{
    struct decree_node_options options = {.machine = large_machine(&as[at])};

    as[at].count = 0;
    as[at].has_loaded = false;
    assert_int_equal(decree_group_open(&as[at].node, processes[at], "a", &options, NULL), 0);
}

/* The commands fill the window of a link several times, and the state is more than a checkpoint
 * leaves in the system's cache. */
static void test_commands_and_states_may_be_large(void **)
{
    static const char command[600000];

    for (int i = 0; i < PROCESSES; i++)
        open_large(i);
    for (int i = 0; i < 6; i++)
        assert_int_equal(
            decree_node_propose_wait(as[0].node, command, sizeof(command), PATIENCE_MS, NULL, NULL),
            0);
    for (int i = 0; i < PROCESSES; i++)
        assert_int_equal(read_count(&as[i]), 6);
    assert_int_equal(decree_node_save_wait(as[0].node, PATIENCE_MS, NULL), 0);
    close_process(0);
    open_process(0);
    open_large(0);
    assert_int_equal(read_count(&as[0]), 6);
    assert_true(as[0].has_loaded);
}

static int setup(void **)
{
    for (int i = 0; i < PROCESSES; i++)
        ports[i] = free_port();
    (void)snprintf(root, sizeof(root), "/tmp/decree-groups-XXXXXX");
    assert_non_null(mkdtemp(root));
    (void)snprintf(cluster, sizeof(cluster), "n1=127.0.0.1:%u,n2=127.0.0.1:%u,n3=127.0.0.1:%u",
                   ports[0], ports[1], ports[2]);
    for (int i = 0; i < PROCESSES; i++) {
        as[i].token = NULL;
        open_process(i);
    }
    return 0;
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static int teardown(void **)
{
    for (int i = 0; i < PROCESSES; i++)
        close_process(i);
    return nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_groups_are_apart_and_survive_a_restart),
        TEST(test_a_group_that_is_made_again_is_empty),
        TEST(test_a_group_of_unknown_life_is_not_removed),
        TEST(test_a_half_removed_group_waits_for_its_life),
        TEST(test_a_half_removed_group_waits_for_its_former_life),
        TEST(test_a_half_removed_group_leaves_no_settings),
        TEST(test_a_failed_removal_holds_up_no_other_group),
        TEST(test_an_unreadable_group_does_not_count_as_removed),
        TEST(test_a_founder_cannot_join_the_group_that_it_has_removed),
        TEST(test_a_token_tells_groups_of_one_name_apart),
        TEST(test_a_crash_in_the_first_open_leaves_no_group),
        TEST(test_machines_on_disk_share_threads_and_sleep),
        TEST(test_a_sleeping_group_replaces_its_leader),
        TEST(test_a_hand_over_can_be_repeated_after_its_timeout),
        TEST(test_a_blocked_machine_holds_up_no_other_group),
        TEST(test_a_group_has_its_own_members),
        TEST(test_a_failed_sync_ends_all_groups),
        TEST(test_only_an_open_group_needs_its_folder),
        TEST(test_a_process_needs_its_notes),
        TEST(test_an_order_that_meets_a_failed_sync_is_answered),
        TEST(test_a_process_gives_out_no_roster),
        TEST(test_a_process_without_a_network_goes_on_alone),
        TEST(test_commands_and_states_may_be_large),
    };

    if (uv_mutex_init(&lock) != 0 || uv_cond_init(&news) != 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
