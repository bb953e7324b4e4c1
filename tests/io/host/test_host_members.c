/* SPDX-License-Identifier: MIT */
/* test_host_members.c -- hosts with real folders and sockets: they join, leave, lose data and recover.
 *
 * The test's thread runs the loops of all hosts. A host opens on another thread, because it asks the others.
 */
#include <ftw.h>
#include <glob.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "disk_journal.h"
#include "engine_inside.h"
#include "engine_registers.h"
#include "format.h"
#include "free_port.h"
#include "fs_util.h"
#include "host.h"
#include "host_metrics.h"
#include "segment.h"

#define NODES 3u
#define PATH_BYTES 256u
#define TIMEOUT_NS UINT64_C(60000000000)
#define UNTIL(condition)                                                        \
    for (uint64_t end_ns = uv_hrtime() + TIMEOUT_NS; !(condition); run_loops()) \
    assert_true(uv_hrtime() < end_ns)

struct node {
    uv_loop_t loop;
    struct host *host, *opened;
    struct host_options options;
    char folder[PATH_BYTES], text[SENTENCE_BYTES];
    atomic_int result; /* the result of host_open(), or 1 until it returns */
    enum engine_fate fate;
    uint32_t commands, rosters;
    uint8_t state; /* the number of commands, as the machine saves and loads it */
};

static struct node nodes[NODES];
static struct node *const n1 = &nodes[0], *const n2 = &nodes[1], *const n3 = &nodes[2];
static char root[64];

/* ---- hosts ---- */

static void run_loops(void)
{
    struct pollfd loops[NODES];
    nfds_t count = 0;

    for (struct node *node = nodes; node < nodes + NODES; node++) {
        if (node->host == NULL)
            continue;
        (void)uv_run(&node->loop, UV_RUN_NOWAIT);
        loops[count++] = (struct pollfd){.fd = uv_backend_fd(&node->loop), .events = POLLIN};
    }
    (void)poll(loops, count, 1);
}

static void *count_command(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)data, (void)size;
    ((struct node *)context)->commands++;
    return NULL;
}

static void *state_begin(void *context)
{
    struct node *node = context;

    node->state = (uint8_t)node->commands;
    return &node->state;
}

static int state_save(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)context, (void)size;
    data[0] = *(uint8_t *)save;
    *ret_size = 1;
    return 0;
}

static void state_save_end(void *context, void *save)
{
    (void)context, (void)save;
}

static int state_load(void *, void *load, const uint8_t *data, size_t size)
{
    *(uint8_t *)load = data[size - 1];
    return 0;
}

static int state_load_end(void *context, void *load, bool accept)
{
    if (accept)
        ((struct node *)context)->commands = *(uint8_t *)load;
    return 0;
}

static bool has_checkpoint(const struct node *node)
{
    uint64_t journal_bytes, checkpoint_bytes;

    host_disk_bytes(node->host, &journal_bytes, &checkpoint_bytes);
    return checkpoint_bytes != 0;
}

static void count_roster(void *context)
{
    ((struct node *)context)->rosters++;
}

static void keep_fate(void *context, enum engine_fate fate, const char *text)
{
    struct node *node = context;

    node->fate = fate;
    (void)snprintf(node->text, sizeof(node->text), "%s", text);
}

static void open_host(void *argument)
{
    struct node *node = argument;

    node->result = host_open(&node->opened, &node->loop, &node->options, node->text);
}

static int try_start(struct node *node)
{
    uv_thread_t thread;

    node->result = 1;
    node->commands = node->rosters = 0;
    node->fate = ENGINE_FATE_NONE;
    assert_int_equal(uv_thread_create(&thread, open_host, node), 0);
    UNTIL(node->result != 1);
    assert_int_equal(uv_thread_join(&thread), 0);
    assert_true(node->rosters == 0 && node->fate == ENGINE_FATE_NONE);
    node->host = node->result == 0 ? node->opened : NULL;
    return node->result;
}

static void start(struct node *node)
{
    if (try_start(node) != 0)
        fail_msg("%s", node->text);
}

static void forget_host(void *context)
{
    ((struct node *)context)->host = NULL;
}

static void stop(struct node *node)
{
    if (node->host != NULL)
        host_close(node->host, forget_host, node);
    UNTIL(node->host == NULL);
}

static bool is_settled(const struct node *node, uint32_t count)
{
    const struct roster *roster = host_roster(node->host);

    return roster->count == count && roster_is_at_rest(roster) &&
           roster_set(roster, ROSTER_STARTED) == (1u << count) - 1;
}

static void keep_error(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    *(int *)argument = error;
}

static void propose(struct node *node)
{
    struct decree_value *value = decree_value_copy("marker", 6);
    static int error;

    error = 1;
    UNTIL(engine_propose(host_engine(node->host), value, keep_error, &error) == 0);
    decree_value_unref(value);
    UNTIL(error != 1);
    assert_int_equal(error, 0);
}

static void keep_refusal(void *argument, int error, const struct roster_outcome *outcome)
{
    *(int *)argument = error != 0 ? error : (int)outcome->refusal;
}

static void change(const struct roster_change *request)
{
    static int refusal;

    do {
        refusal = INT32_MAX;
        assert_int_equal(
            engine_change(host_engine(n1->host), request, TIMEOUT_NS, keep_refusal, &refusal), 0);
        UNTIL(refusal != INT32_MAX);
    } while (refusal ==
             ROSTER_REFUSED_UNHEALTHY); /* on a busy machine, a member may seem unhealthy */
    assert_int_equal(refusal, ROSTER_ACCEPTED);
}

/* Starts a cluster whose members all have one command. */
static void found(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        nodes[i].options.cluster.count = count;
        start(&nodes[i]);
    }
    propose(n1);
    for (uint32_t i = 0; i < count; i++)
        UNTIL(nodes[i].commands == 1 &&
              (!n1->options.members.can_change || is_settled(&nodes[i], count)));
}

/* ---- folders ---- */

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static void remove_tree(const char *path)
{
    assert_int_equal(nftw(path, remove_entry, 4, FTW_DEPTH | FTW_PHYS), 0);
}

static const char *path_of(const struct node *node, const char *name)
{
    static char path[PATH_BYTES + FS_NAME_MAX];

    (void)snprintf(path, sizeof(path), "%s/%s", node->folder, name);
    return path;
}

static void write_file(const struct node *node, const char *name, int size)
{
    FILE *file = fopen(path_of(node, name), "w");

    assert_non_null(file);
    assert_int_equal(fprintf(file, "%*s", size, ""), size);
    assert_int_equal(fclose(file), 0);
}

static size_t count_files(const struct node *node, const char *pattern)
{
    glob_t found;
    size_t count = glob(path_of(node, pattern), 0, NULL, &found) == 0 ? found.gl_pathc : 0;

    globfree(&found);
    return count;
}

/* Damages the first or the last record of the journal that contains the text. */
static void damage_text(const struct node *node, const char *text, bool first)
{
    static char data[1u << 20];
    char name[FS_NAME_MAX];
    size_t at = 0, size;
    FILE *file;

    segment_name(name, 1);
    file = fopen(path_of(node, name), "r+");
    assert_non_null(file);
    size = fread(data, 1, sizeof(data) - strlen(text), file);
    for (size_t i = 0; i < size && !(first && at != 0); i++)
        if (memcmp(data + i, text, strlen(text)) == 0)
            at = i;
    assert_true(at > SEGMENT_FRAMES_AT);
    assert_int_equal(fseek(file, (long)at, SEEK_SET), 0);
    assert_int_equal(fputc('p', file), 'p');
    assert_int_equal(fclose(file), 0);
}

/* Damages the journal's last vote for a command. */
static void damage(const struct node *node)
{
    damage_text(node, "marker", false);
}

static void damage_checkpoints(const struct node *node)
{
    glob_t found;

    assert_int_equal(glob(path_of(node, "*.checkpoint"), 0, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++)
        assert_int_equal(truncate(found.gl_pathv[i], 1), 0);
    globfree(&found);
}

static int set_up(void **state)
{
    char list[PATH_BYTES];

    (void)snprintf(root, sizeof(root), "/tmp/decree-host-XXXXXX");
    assert_non_null(mkdtemp(root));
    (void)snprintf(list, sizeof(list), "n1=127.0.0.1:%u,n2=127.0.0.1:%u,n3=127.0.0.1:%u",
                   free_port(), free_port(), free_port());
    for (uint32_t i = 0; i < NODES; i++) {
        struct node *node = &nodes[i];

        (void)snprintf(node->folder, sizeof(node->folder), "%s/n%u", root, i + 1);
        node->options = (struct host_options){
            .self = i + 1,
            .members = {.can_change = true,
                        .on_roster = count_roster,
                        .on_fate = keep_fate,
                        .context = node},
            .data_dir = node->folder,
            .network = peer_network_find(*state),
            .machine = {.context = node,
                        .apply = count_command,
                        .save_begin = state_begin,
                        .save_next = state_save,
                        .save_end = state_save_end,
                        .load_begin = state_begin,
                        .load_next = state_load,
                        .load_end = state_load_end},
            .heartbeat_ms = 100, /* One thread runs all hosts, also under a sanitizer. */
            .election_ms = 500,
        };
        assert_int_equal(cluster_spec_parse(&node->options.cluster, list, false, node->text), 0);
        assert_int_equal(uv_loop_init(&node->loop), 0);
    }
    return 0;
}

static int tear_down(void **)
{
    for (struct node *node = nodes; node < nodes + NODES; node++) {
        stop(node);
        (void)uv_run(&node->loop, UV_RUN_DEFAULT);
        assert_int_equal(uv_loop_close(&node->loop), 0);
    }
    remove_tree(root);
    return 0;
}

/* ---- tests ---- */

static void a_change_behind_a_stuck_one_is_refused(void **)
{
    struct roster_change add = {.kind = ROSTER_ADD,
                                .learner = true,
                                .count = 1,
                                .contacts = {{.name = "late", .host = "127.0.0.1", .port = 1}}};
    static int ends[2];

    found(2);
    stop(n2);
    for (size_t i = 0; i < 2; i++) {
        ends[i] = INT32_MAX;
        assert_int_equal(
            engine_change(host_engine(n1->host), &add, TIMEOUT_NS, keep_refusal, &ends[i]), 0);
    }
    UNTIL(ends[1] != INT32_MAX);
    assert_int_equal(ends[1], ROSTER_REFUSED_BUSY);
    assert_int_equal(ends[0], INT32_MAX);
}

static void a_sole_member_gets_an_address_and_grows(void **)
{
    struct roster_change add = {
        .kind = ROSTER_ADD, .auto_promote = true, .count = 1, .contacts = {{.host = "127.0.0.1"}}};

    n1->options.cluster.members[0].port = 0;
    found(1);
    stop(n1);
    n1->options.cluster.members[0] = n2->options.cluster.members[0];
    n1->options.cluster_token = "other";
    assert_int_equal(try_start(n1), DECREE_IDENTITY);
    n1->options.cluster_token = NULL;
    start(n1);
    add.contacts[0].port = n2->options.cluster.members[1].port;
    change(&add);
    n2->options.members.join = true;
    start(n2);
    UNTIL(is_settled(n1, 2) && is_settled(n2, 2) && n2->commands == 1 && n2->rosters > 0);
    assert_string_equal(roster_find(host_roster(n1->host), host_self(n2->host))->contact.name,
                        "n2");

    stop(n1);
    n1->options.cluster_token = "outdated";
    n1->options.cluster.count = n1->options.self = 3;
    assert_int_equal(try_start(n1), DECREE_IDENTITY);
    n1->options.self = 1;
    start(n1);
    propose(n2);
}

static void a_member_that_was_removed_in_its_absence_ends(void **)
{
    static int error;

    found(3);
    stop(n3);
    change(&(struct roster_change){.kind = ROSTER_REMOVE, .target = 3});
    UNTIL(is_settled(n1, 2) && is_settled(n2, 2));
    start(n3);
    error = 1;
    assert_int_equal(engine_read(host_engine(n3->host), keep_error, &error), 0);
    UNTIL(n3->fate == ENGINE_FATE_REMOVED);
    assert_int_equal(error, DECREE_LOST);
    assert_null(host_engine(n3->host));
    for (uint32_t i = 0; i < NODES; i++)
        stop(&nodes[i]);
    start(n3);
    UNTIL(n3->fate == ENGINE_FATE_REMOVED);
    assert_non_null(strstr(n3->text, "the member has been permanently removed from the cluster"));
}

static void a_removed_member_can_be_switched_off_at_once(void **)
{
    uint64_t asked_ns;

    found(2);
    asked_ns = uv_hrtime();
    change(&(struct roster_change){.kind = ROSTER_REMOVE, .target = 2});
    assert_true(is_settled(n1, 1) || uv_hrtime() - asked_ns > 1000000000); /* the wait is bounded */
    stop(n2);
    propose(n1);
}

static void an_emptied_member_is_refused_and_replaced(void **)
{
    found(3);
    for (uint32_t i = 0; i < NODES; i++)
        stop(&nodes[i]);
    remove_tree(n2->folder);
    start(n2); /* no peer can be asked */
    start(n1);
    start(n3);
    UNTIL(n2->fate == ENGINE_FATE_EMPTIED);
    stop(n2);
    assert_non_null(strstr(n2->text, "decree member replace n2"));
    assert_int_equal(access(path_of(n2, "identity"), F_OK), -1);

    change(&(struct roster_change){.kind = ROSTER_REPLACE, .target = 2});
    n2->options.members.join = true;
    start(n2);
    UNTIL(is_settled(n2, 3) && n2->commands == 1);
    assert_true(host_self(n2->host) > ROSTER_SEATS);
}

static void a_damaged_member_repairs_itself(void **)
{
    found(3);
    for (int i = 0; i < 4; i++)
        propose(n2);
    stop(n2);
    damage(n2);
    start(n2);
    assert_non_null(host_trouble(n2->host));
    UNTIL(host_trouble(n2->host) == NULL);
    stop(n3);
    propose(n2);
    assert_int_equal(n2->commands, 6);
}

static bool is_troubled_by(const struct node *node, const char *words)
{
    return host_trouble(node->host) != NULL && strstr(host_trouble(node->host), words) != NULL;
}

static void a_repair_names_the_member_that_it_waits_for(void **)
{
    found(3);
    for (int i = 0; i < 4; i++)
        propose(n2);
    stop(n3);
    stop(n2);
    damage(n2);
    start(n2);
    UNTIL(is_troubled_by(n2, "its repair waits for n3"));
    start(n3);
    UNTIL(host_trouble(n2->host) == NULL);
}

/* Only n1 and n2 have voted for the last commands, and both lose the same vote. */
static void a_repair_fails_if_no_member_has_a_command(void **)
{
    found(3);
    stop(n3);
    for (int i = 0; i < 4; i++)
        propose(n2);
    stop(n1);
    stop(n2);
    damage(n1);
    damage(n2);
    for (uint32_t i = 0; i < NODES; i++)
        start(&nodes[i]);
    UNTIL(is_troubled_by(n2, "the repair fails, because no member has a copy of slot"));
    assert_true(n2->commands < 5);
}

static bool refuses_to_save;
static atomic_uint checkpoint_warnings;

static void *state_begin_or_refuse(void *context)
{
    return refuses_to_save ? NULL : state_begin(context);
}

static void count_checkpoint_warning(void *context, enum decree_log_level level, const char *event,
                                     const char *details)
{
    (void)context, (void)level;
    checkpoint_warnings += strcmp(event, "checkpoint_waits") == 0 &&
                           strstr(details, "cannot save its state") != NULL;
}

static void a_machine_that_cannot_save_for_a_minute_is_reported(void **)
{
    static const struct logger logger = {NULL, DECREE_LOG_WARN, count_checkpoint_warning};
    struct saver *saver;

    refuses_to_save = true;
    n1->options.machine.save_begin = state_begin_or_refuse;
    n1->options.journal_bytes = 1;
    n1->options.logger = &logger;
    found(1);
    saver = &host_engine(n1->host)->saver;
    UNTIL(saver->refusals > 0);
    assert_int_equal(checkpoint_warnings, 0);
    saver->refusals = 59; /* The host tries once a second, and the test skips that minute. */
    UNTIL(checkpoint_warnings == 1);
    refuses_to_save = false;
    UNTIL(has_checkpoint(n1));
}

static void a_damaged_sole_member_needs_a_recovery(void **)
{
    found(1);
    propose(n1);
    stop(n1);
    damage(n1);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(try_start(n1), DECREE_CORRUPT);
        assert_non_null(strstr(n1->text, "cannot repair itself"));
    }
    n1->options.members.force_new_cluster = true;
    start(n1);
    assert_null(host_trouble(n1->host));
    assert_int_equal(n1->commands, 1);
    propose(n1);
}

/* Stops all members, and then recovers a cluster from this node's folder. */
static int recover(struct node *node)
{
    static struct host_recovery report;

    for (uint32_t i = 0; i < NODES; i++)
        stop(&nodes[i]);
    return host_recover(node->folder, NULL, 0, NULL, &report, node->text);
}

static void expect_recovery(struct node *node, uint32_t commands)
{
    if (recover(node) != 0)
        fail_msg("%s", node->text);
    start(node);
    propose(node);
    assert_int_equal(node->commands, commands + 1);
}

static void recoveries_keep_the_damaged_files(void **)
{
    found(1);
    propose(n1);
    for (size_t round = 1; round <= 2; round++) {
        stop(n1);
        damage(n1);
        expect_recovery(n1, 1);
        assert_int_equal(count_files(n1, "*01.journal.*.kept"), round);
        assert_int_equal(count_files(n1, "*.aside"), 0);
    }
}

static void refuse_n2_and_repair_it(void)
{
    for (uint32_t i = 0; i < NODES; i++) {
        nodes[i].options.members.has_base = true;
        nodes[i].options.journal_bytes = 1;
    }
    found(3);
    UNTIL(has_checkpoint(n2));
    stop(n2);
    write_file(n2, "base.snapshot", 32);
    damage_checkpoints(n2);
    assert_int_equal(recover(n2), DECREE_CORRUPT);
    assert_non_null(strstr(n2->text, "too little"));
    n2->options.members.lacks_base = true;
    for (uint32_t i = 0; i < NODES; i++) {
        nodes[i].options.members.can_change = true;
        start(&nodes[i]);
    }
    UNTIL(host_trouble(n2->host) == NULL && is_settled(n2, 3) && n2->commands == 1);
}

static void a_founder_without_its_base_is_not_recovered(void **)
{
    refuse_n2_and_repair_it();
}

static void a_refused_folder_without_metadata_is_repaired(void **)
{
    for (uint32_t i = 0; i < NODES; i++)
        nodes[i].options.members.can_change = false;
    refuse_n2_and_repair_it();
}

/* n1 adds n2, whose name is "latecomer". Each proposes one command. */
static void found_and_add(void)
{
    struct roster_change add = {.kind = ROSTER_ADD,
                                .learner = true,
                                .count = 1,
                                .contacts = {{.name = "latecomer", .host = "127.0.0.1"}}};
    struct cluster_member *entry = &n2->options.cluster.members[1];

    found(1);
    memcpy(entry->name, add.contacts[0].name, sizeof(entry->name));
    add.contacts[0].port = entry->port;
    change(&add);
    n2->options.members.join = true;
    start(n2);
    UNTIL(is_settled(n1, 2) && is_settled(n2, 2));
    propose(n2);
    stop(n2);
    stop(n1);
}

static void survivors_need_no_file_of_members(void **)
{
    found_and_add();
    assert_int_equal(unlink(path_of(n2, "members")), 0);
    assert_int_equal(try_start(n2), DECREE_CORRUPT);
    expect_recovery(n2, 2);
    stop(n2);
    write_file(n2, "members", 100);
    damage(n2);
    expect_recovery(n2, 2);
}

static void a_repair_that_has_lost_its_metadata_is_recovered(void **)
{
    found(2);
    propose(n2);
    stop(n1);
    stop(n2);
    damage(n2);
    start(n2);
    stop(n2);
    assert_int_equal(unlink(path_of(n2, "members")), 0);
    expect_recovery(n2, 1);
}

static void commands_outlive_the_roster_that_added_their_member(void **)
{
    found_and_add();
    damage_text(n1, "latecomer", true);
    expect_recovery(n1, 2);
}

static void commands_outlive_all_rosters_with_their_member(void **)
{
    found_and_add();
    damage_text(n1, "latecomer", true);
    damage_text(n1, "latecomer", false);
    expect_recovery(n1, 2);
}

static void recover_n2(uint32_t known_members)
{
    static struct host_recovery report;

    assert_int_equal(host_recover(n2->folder, NULL, 0, NULL, &report, n2->text), DECREE_NOT_FOUND);
    n2->options.journal_bytes = 1;
    found(3);
    UNTIL(has_checkpoint(n2));
    assert_int_equal(host_recover(n2->folder, NULL, 0, NULL, &report, n2->text), DECREE_LOCKED);
    for (uint32_t i = 0; i < NODES; i++)
        stop(&nodes[i]);
    assert_int_equal(host_recover(n2->folder, NULL, 0, NULL, &report, n2->text), 0);
    assert_int_equal(report.before.count, known_members);
    assert_int_equal(report.now.count, 1);
    n2->options.members.can_change = true;
    start(n2);
    assert_int_equal(host_roster(n2->host)->identity, report.now.identity);
    propose(n2);
    assert_int_equal(n2->commands, 2);
}

static void a_recovered_cluster_supersedes_the_old_one(void **)
{
    recover_n2(3);
    start(n1);
    UNTIL(n1->fate == ENGINE_FATE_SUPERSEDED);
}

static void a_folder_without_metadata_is_recovered(void **)
{
    for (uint32_t i = 0; i < NODES; i++)
        nodes[i].options.members.can_change = false;
    recover_n2(0);
    n1->options.members.can_change = true;
    start(n1);
    UNTIL(n1->fate == ENGINE_FATE_SUPERSEDED);
}

static void folders_without_metadata_get_it(void **)
{
    for (uint32_t i = 0; i < NODES; i++)
        nodes[i].options.members.can_change = false;
    found(3);
    for (uint32_t i = 0; i < NODES; i++) {
        stop(&nodes[i]);
        nodes[i].options.members.can_change = true;
        start(&nodes[i]);
        if (i == 0) { /* Its peers send no greetings, like release 0.1.0. */
            UNTIL(engine_progress(host_engine(n1->host), 2).is_old_release);
            continue;
        }
        propose(&nodes[i]);
        assert_int_equal(nodes[i].commands, i + 1);
    }
    UNTIL(is_settled(n1, 3));
    assert_int_equal(host_roster(n1->host)->flags & ROSTER_FRESH, 0);
}

static void a_folder_without_metadata_joins_no_new_cluster(void **)
{
    for (uint32_t i = 0; i < NODES; i++)
        nodes[i].options.members.can_change = false;
    found(3);
    for (uint32_t i = 0; i < NODES; i++) {
        stop(&nodes[i]);
        nodes[i].options.members.can_change = true;
    }
    remove_tree(n1->folder);
    remove_tree(n2->folder);
    start(n3);
    start(n1);
    start(n2);
    UNTIL(n3->fate == ENGINE_FATE_FOREIGN);
    assert_true(host_progress(n1->host, 1).is_founding && host_progress(n2->host, 2).is_founding);
    assert_int_equal(n1->commands, 0);
}

static void a_founder_starts_for_the_first_time_after_an_upgrade(void **)
{
    n1->options.members.can_change = n2->options.members.can_change = false;
    start(n1);
    start(n2);
    propose(n1);
    stop(n1);
    stop(n2);
    n1->options.members.can_change = n2->options.members.can_change = true;
    for (uint32_t i = 0; i < NODES; i++)
        start(&nodes[i]);
    UNTIL(n3->commands == 1 && is_settled(n3, 3));
}

static struct engine_progress n2_at_n1(void)
{
    return engine_progress(host_engine(n1->host), 2);
}

static void too_old_a_peer_counts_as_down_until_it_is_upgraded(void **)
{
    struct greeting greeting;
    struct member_message note = {.type = MEMBER_GREETING, .from = 2, .to = 1};

    found(2);
    UNTIL(n2_at_n1().heard);
    greeting = host_engine(n1->host)->peers.all[0].greeting;
    note.u.greeting.protocol = PROTOCOL_OLDEST - 1;
    note.value = greeting_encode(&greeting, NULL);
    members_on_note(host_engine(n1->host), &note);
    member_message_drop(&note);
    assert_true(n2_at_n1().is_old_release && !n2_at_n1().heard);
    stop(n2);
    start(n2);
    propose(n1);
    assert_false(n2_at_n1().is_old_release);
}

static void note_reply(void *argument, int error, const struct decree_register_message *)
{
    *(int *)argument = error;
}

/* A member that has just started must not answer a proposer from outside the cluster at once.
 * Its data directory might be an old copy, which only a peer can reveal. */
static void an_outside_proposer_waits_for_the_peers_after_a_start(void **)
{
    struct decree_register_message prepare = {.type = DECREE_REGISTER_PREPARE,
                                              .key = {.data = (const uint8_t *)"k", .size = 1},
                                              .version = 1,
                                              .ballot = {1, UINT32_C(1) << 31}};
    int error = 1;
    const int *outcome = &error; /* a turn of the loops changes `error` */

    found(2);
    stop(n2);
    stop(n1);
    start(n1);
    assert_int_equal(engine_register_call(host_engine(n1->host), &prepare, note_reply, &error),
                     DECREE_FULL);
    UNTIL(host_engine(n1->host)->rollback_check.answers);
    assert_int_equal(engine_register_call(host_engine(n1->host), &prepare, note_reply, &error), 0);
    UNTIL(*outcome == 0);
}

static void an_incomplete_first_start_is_harmless(void **)
{
    struct disk_journal_options options = {
        .directory = n1->folder, .member_name = "n1", .member_id = 68};
    struct store_error error;
    struct disk_journal *disk;

    assert_int_equal(disk_journal_open(&disk, &options, &error), 0);
    disk_journal_close(disk);
    found(1);
    assert_int_equal(host_roster(n1->host)->flags & ROSTER_FRESH, ROSTER_FRESH);

    n2->options.listen_host = "127.0.0.1";
    n2->options.listen_port = n1->options.cluster.members[0].port;
    assert_int_equal(try_start(n2), DECREE_IO);
    assert_int_equal(access(path_of(n2, "identity"), F_OK), -1);
}

#define OVER(network, test) \
    {network ": " #test, test, set_up, tear_down, (void *)(uintptr_t)(network)}

int main(void)
{
    const struct CMUnitTest tests[] = {
        OVER("tcp", a_sole_member_gets_an_address_and_grows),
        OVER("http", a_sole_member_gets_an_address_and_grows),
        OVER("tcp", a_member_that_was_removed_in_its_absence_ends),
        OVER("http", a_member_that_was_removed_in_its_absence_ends),
        OVER("tcp", a_change_behind_a_stuck_one_is_refused),
        OVER("tcp", a_removed_member_can_be_switched_off_at_once),
        OVER("grpc", an_emptied_member_is_refused_and_replaced),
        OVER("tcp", a_damaged_member_repairs_itself),
        OVER("tcp", a_repair_names_the_member_that_it_waits_for),
        OVER("tcp", a_repair_fails_if_no_member_has_a_command),
        OVER("tcp", a_machine_that_cannot_save_for_a_minute_is_reported),
        OVER("tcp", a_damaged_sole_member_needs_a_recovery),
        OVER("tcp", recoveries_keep_the_damaged_files),
        OVER("tcp", a_founder_without_its_base_is_not_recovered),
        OVER("tcp", a_refused_folder_without_metadata_is_repaired),
        OVER("tcp", survivors_need_no_file_of_members),
        OVER("tcp", a_repair_that_has_lost_its_metadata_is_recovered),
        OVER("tcp", commands_outlive_the_roster_that_added_their_member),
        OVER("tcp", commands_outlive_all_rosters_with_their_member),
        OVER("grpc", a_recovered_cluster_supersedes_the_old_one),
        OVER("tcp", a_folder_without_metadata_is_recovered),
        OVER("tcp", folders_without_metadata_get_it),
        OVER("tcp", a_folder_without_metadata_joins_no_new_cluster),
        OVER("tcp", a_founder_starts_for_the_first_time_after_an_upgrade),
        OVER("tcp", too_old_a_peer_counts_as_down_until_it_is_upgraded),
        OVER("tcp", an_outside_proposer_waits_for_the_peers_after_a_start),
        OVER("tcp", an_incomplete_first_start_is_harmless),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
