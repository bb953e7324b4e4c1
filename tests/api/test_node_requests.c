/* SPDX-License-Identifier: MIT */
/* test_node_requests.c -- sessions and repeated requests, for nodes and groups, in memory and on disk. */
#include <ftw.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/disk.h>
#include <decree/groups.h>
#include <decree/machine.h>

#define MEMBERS 3
#define TIMEOUT_MS 40000
#define KEPT_PLACES 64u
#define MANY_SESSIONS 8000 /* Their table fills more than the first piece of a saved state. */

#define WAIT_UNTIL(condition)                                                   \
    for (uint64_t began_ns = uv_hrtime(); !(condition); (void)poll(NULL, 0, 2)) \
    assert_true(uv_hrtime() - began_ns < TIMEOUT_MS * UINT64_C(1000000))

/* Each command counts one up, and its result is the new count. */
struct count_state {
    uint64_t count;
    uint64_t results[KEPT_PLACES]; /* only on disk */
};

/* A machine on disk has no real files: its state outlives the node instead. */
static struct member {
    struct count_state state, copy;
    struct decree_position position;
    size_t loaded;
    uint64_t results[1024];
    char name[4], data_dir[64];
    struct decree_groups *groups;
    struct decree_node *node;
} members[MEMBERS];

struct kind {
    bool is_on_disk, is_group, is_volatile;
};

static struct {
    struct kind kind;
    char directory[32];
    struct decree_hub *hub;
    uint32_t sessions_max;
    char found_from[64];
    bool keeps_no_results;
    atomic_int opened;
} bed;

/* ---- the machine ---- */

static void *count_apply(void *context, decree_slot, const uint8_t *, uint32_t size)
{
    struct member *member = context;

    member->results[0] = ++member->state.count;
    return size == 0 ? NULL : member->results;
}

static size_t count_result_size(void *, const void *)
{
    return sizeof(uint64_t);
}

static int count_save(void *context, void **ret_data, size_t *ret_size)
{
    *ret_size = sizeof(struct count_state);
    *ret_data = memcpy(malloc(*ret_size), context, *ret_size);
    return 0;
}

static int count_load(void *context, const void *data, size_t size)
{
    memcpy(context, data, size);
    return 0;
}

static uint64_t count_digest(void *context)
{
    return ((struct member *)context)->state.count + 1;
}

static int files_open(void *context, struct decree_position *ret_position)
{
    *ret_position = ((struct member *)context)->position;
    return 0;
}

static int files_apply(void *context, struct decree_entry *entries, uint32_t count)
{
    struct member *member = context;

    for (uint32_t i = 0; i < count; i++) {
        member->results[i] = ++member->state.count;
        entries[i].result = &member->results[i];
        if (entries[i].place != 0 && entries[i].place < KEPT_PLACES)
            member->state.results[entries[i].place] = member->results[i];
        member->position = entries[i].position;
    }
    return 0;
}

static int files_recall(void *context, uint32_t place, void **ret_result)
{
    if (place >= KEPT_PLACES)
        return DECREE_NOT_FOUND;
    *ret_result = &((struct member *)context)->state.results[place];
    return 0;
}

static int files_save_begin(void *context, uint64_t *ret_bytes)
{
    struct member *member = context;

    member->copy = member->state;
    *ret_bytes = sizeof(member->copy);
    return 0;
}

static int files_save_next(void *context, uint8_t *data, size_t, size_t *ret_size)
{
    *ret_size = sizeof(struct count_state);
    memcpy(data, &((struct member *)context)->copy, *ret_size);
    return 0;
}

static void files_save_end(void *) {}

static int files_load_begin(void *context)
{
    ((struct member *)context)->loaded = 0;
    return 0;
}

static int files_load_next(void *context, const uint8_t *data, size_t size)
{
    struct member *member = context;

    if (size > sizeof(member->copy) - member->loaded)
        return DECREE_CORRUPT;
    memcpy((uint8_t *)&member->copy + member->loaded, data, size);
    member->loaded += size;
    return 0;
}

static int files_load_end(void *context, const struct decree_position *position)
{
    struct member *member = context;

    if (position != NULL) {
        member->state = member->copy;
        member->position = *position;
    }
    return 0;
}

static struct decree_machine machine_of(struct member *member)
{
    static struct decree_disk_machine files = {.open = files_open,
                                               .apply = files_apply,
                                               .save_begin = files_save_begin,
                                               .save_next = files_save_next,
                                               .save_end = files_save_end,
                                               .load_begin = files_load_begin,
                                               .load_next = files_load_next,
                                               .load_end = files_load_end};

    files.recall = bed.keeps_no_results ? NULL : files_recall;
    if (bed.kind.is_on_disk)
        return (struct decree_machine){.context = member, .digest = count_digest, .disk = &files};
    member->state.count = 0;
    return (struct decree_machine){.context = member,
                                   .apply = count_apply,
                                   .result_size = bed.keeps_no_results ? NULL : count_result_size,
                                   .save = count_save,
                                   .load = count_load,
                                   .digest = count_digest};
}

/* ---- the cluster ---- */

static void stop(int at)
{
    decree_node_close(members[at].node);
    decree_groups_close(members[at].groups);
    members[at].node = NULL;
    members[at].groups = NULL;
}

static void start(int at)
{
    struct member *member = &members[at];
    struct decree_groups_options process = {.name = member->name,
                                            .cluster = "n1,n2,n3",
                                            .data_dir = member->data_dir,
                                            .hub = bed.hub,
                                            .heartbeat_ms = 20,
                                            .election_ms = 200,
                                            .log_level = DECREE_LOG_ERROR};
    struct decree_node_options options = {.without_save_at_close = true,
                                          .sessions_max = bed.sessions_max};

    stop(at);
    options.machine = machine_of(member);
    if (bed.kind.is_group) {
        assert_int_equal(decree_groups_open(&member->groups, &process, NULL), 0);
        assert_int_equal(decree_group_open(&member->node, member->groups, "g", &options, NULL), 0);
        return;
    }
    options.name = process.name;
    options.cluster = process.cluster;
    options.data_dir = bed.kind.is_volatile ? NULL : process.data_dir;
    options.hub = process.hub;
    options.heartbeat_ms = process.heartbeat_ms;
    options.election_ms = process.election_ms;
    options.log_level = process.log_level;
    options.journal_bytes = 1u << 20;
    options.found_from = bed.found_from[0] != '\0' ? bed.found_from : NULL;
    assert_int_equal(decree_node_open(&member->node, &options, NULL), 0);
}

static void start_all(void)
{
    for (int at = 0; at < MEMBERS; at++)
        start(at);
}

static void stop_all(void)
{
    for (int at = 0; at < MEMBERS; at++)
        stop(at);
}

static uint64_t open_session(int at)
{
    uint64_t session = 0;
    char *why = NULL;

    if (decree_node_open_session_wait(members[at].node, TIMEOUT_MS, &session, &why) != 0)
        fail_msg("%s", why);
    return session;
}

static void take_count(void *argument, void *result)
{
    *(int64_t *)argument = result == NULL ? 0 : (int64_t)*(const uint64_t *)result;
}

/* Returns the result, or an error. */
static int64_t ask_for(int at, uint64_t session, uint64_t number, const char *command)
{
    int64_t count = INT64_MAX;
    int error = DECREE_LOST;

    for (int attempt = 0; attempt < 3 && error == DECREE_LOST; attempt++)
        error = decree_node_propose_once_wait(members[at].node,
                                              (struct decree_request_id){session, number}, command,
                                              strlen(command), TIMEOUT_MS, take_count, &count);
    return error != 0 ? error : count;
}

static int64_t ask(int at, uint64_t session, uint64_t number)
{
    return ask_for(at, session, number, "+");
}

static void expect_count(uint64_t count)
{
    for (int at = 0; at < MEMBERS; at++) {
        int64_t found = 0;

        assert_int_equal(decree_node_read_wait(members[at].node, TIMEOUT_MS, take_count, &found),
                         0);
        assert_int_equal(found, count);
    }
}

/* ---- tests ---- */

static void a_repetition_at_any_member_gets_the_first_result(void **)
{
    uint64_t one, other;

    start_all();
    one = open_session(0);
    other = open_session(1);
    assert_int_equal(ask(1, one, 2), 1);
    assert_int_equal(ask(2, one, 1), 2);
    assert_int_equal(decree_node_propose_wait(members[0].node, "+", 1, TIMEOUT_MS, NULL, NULL), 0);
    assert_int_equal(ask(0, other, 1), 4);
    for (int at = 0; at < MEMBERS; at++) {
        assert_int_equal(ask(at, one, 1), 2);
        assert_int_equal(ask(at, one, 2), 1);
        assert_int_equal(ask(at, other, 1), 4);
        assert_int_equal(ask_for(at, other, 1, "-"), DECREE_CONFLICT);
    }
    assert_int_equal(ask(0, one, 1 + DECREE_SESSION_WINDOW), 5);
    assert_int_equal(ask(1, one, 1), DECREE_EXPIRED);
    assert_int_equal(ask(1, one, 2), 1);
    expect_count(5);
}

static void requests_outlive_restarts_and_saves(void **)
{
    uint64_t session;

    start_all();
    session = open_session(0);
    for (uint64_t number = 1; number <= 2; number++) {
        assert_int_equal(ask(0, session, number), number);
        expect_count(number);
        if (number == 1)
            assert_int_equal(decree_node_save_wait(members[1].node, TIMEOUT_MS, NULL), 0);
    }
    stop_all();
    start_all();
    for (int at = 0; at < MEMBERS; at++) {
        assert_int_equal(ask(at, session, 1), 1);
        assert_int_equal(ask(at, session, 2), 2);
    }
    expect_count(2);
}

static void even_the_first_request_of_an_expired_session_is_refused(void **)
{
    uint64_t idle, busy, unused;

    bed.sessions_max = 2;
    start_all();
    busy = open_session(0);
    idle = open_session(1);
    assert_int_equal(ask(0, idle, 1), 1);
    assert_int_equal(ask(0, busy, 1), 2);
    unused = open_session(2);
    for (int at = 0; at < MEMBERS; at++) {
        assert_int_equal(ask(at, idle, 1), DECREE_EXPIRED);
        assert_int_equal(ask(at, idle, 2), DECREE_EXPIRED);
        assert_int_equal(ask(at, busy, 1), 2);
    }
    assert_int_equal(ask(0, unused, 1), 3);
    expect_count(3);
}

static void on_opened(void *, int error, decree_slot, void *)
{
    bed.opened += error == 0;
}

static uint64_t transfers_of(int at)
{
    struct decree_metrics metrics;

    decree_node_metrics(members[at].node, &metrics);
    return metrics.transfers;
}

static void a_peers_state_brings_a_large_table(void **)
{
    static const char filler[1u << 20];
    uint64_t session, count = 1;

    start_all();
    expect_count(0);
    stop(2);
    session = open_session(0);
    assert_int_equal(ask(0, session, 1), 1);
    for (int i = 0; i < MANY_SESSIONS; i++)
        WAIT_UNTIL(decree_node_open_session(members[0].node, on_opened, NULL) == 0);
    WAIT_UNTIL(bed.opened == MANY_SESSIONS);
    for (; count <= 24; count++)
        assert_int_equal(decree_node_propose_wait(members[0].node, filler, sizeof(filler),
                                                  TIMEOUT_MS, NULL, NULL),
                         0);
    for (int at = 0; at < 2; at++) {
        assert_int_equal(decree_node_save_wait(members[at].node, TIMEOUT_MS, NULL), 0);
        start(at);
    }
    start(2);
    assert_int_equal(ask(2, session, 1), 1);
    WAIT_UNTIL(transfers_of(2) > 0);
    start(2);
    assert_int_equal(ask(2, session, 1), 1);
    assert_int_equal(ask(2, session, 2), count + 1);
    expect_count(count + 1);
}

static void an_export_has_the_sessions(void **)
{
    uint64_t session;

    start_all();
    session = open_session(0);
    assert_int_equal(ask(0, session, 1), 1);
    for (int i = 0; i < MANY_SESSIONS; i++)
        WAIT_UNTIL(decree_node_open_session(members[0].node, on_opened, NULL) == 0);
    WAIT_UNTIL(bed.opened == MANY_SESSIONS);
    (void)snprintf(bed.found_from, sizeof(bed.found_from), "%s/export", bed.directory);
    assert_int_equal(decree_node_export_wait(members[1].node, bed.found_from, TIMEOUT_MS, NULL), 0);
    stop_all();
    for (int at = 0; at < MEMBERS; at++) {
        members[at].state = (struct count_state){};
        members[at].position = (struct decree_position){};
        (void)snprintf(members[at].data_dir, sizeof(members[at].data_dir), "%s/new%d",
                       bed.directory, at + 1);
    }
    start_all();
    for (int at = 0; at < MEMBERS; at++) {
        assert_int_equal(ask(at, session, 1), 1);
        assert_int_equal(ask(at, session, 2), 2);
    }
}

/* Ensures that the list of members knows that n3 has run. */
static void note_n3(void)
{
    struct decree_change same = {.kind = DECREE_CHANGE_SET, .to = "n1,n2,n3", .force = true};

    assert_int_equal(decree_node_change_wait(members[2].node, &same, NULL, NULL), 0);
    for (int at = 0; at < MEMBERS; at++)
        assert_int_equal(decree_node_settle_wait(members[at].node, TIMEOUT_MS), 0);
}

static void a_member_that_is_down_does_not_prevent_the_first_session(void **)
{
    start_all();
    note_n3();
    stop_all();
    start(0);
    start(1);
    assert_int_equal(ask(1, open_session(0), 1), 1);
}

/* The first program had no use for sessions, so its cluster has not noted the members' releases. */
static void a_member_of_an_unknown_release_is_named(void **)
{
    uint64_t session;
    char *why = NULL;

    bed.keeps_no_results = true;
    start_all();
    note_n3();
    assert_int_equal(decree_node_open_session_wait(members[0].node, 1, &session, &why),
                     DECREE_MISUSE);
    assert_non_null(strstr(why, "result_size"));
    assert_int_equal(ask(0, 1, 1), DECREE_MISUSE);
    stop_all();
    bed.keeps_no_results = false;
    start(0);
    start(1);
    assert_int_equal(ask(0, 1, 1), DECREE_REFUSED);
    free(why);
    WAIT_UNTIL(decree_node_open_session_wait(members[0].node, 100, &session, NULL) ==
               DECREE_REFUSED);
    assert_int_equal(decree_node_open_session_wait(members[0].node, 1000, &session, &why),
                     DECREE_REFUSED);
    assert_non_null(strstr(why, "n3 is not known to have it"));
    free(why);
    assert_int_equal(decree_node_propose_wait(members[0].node, "+", 1, TIMEOUT_MS, NULL, NULL), 0);
    start(2);
    assert_int_equal(ask(2, open_session(0), 1), 2);
}

static void odd_requests_have_plain_outcomes(void **)
{
    static const char large[2u << 20];
    uint64_t session;

    start_all();
    session = open_session(0);
    assert_int_equal(ask(0, session, 0), DECREE_INVALID);
    assert_int_equal(ask(0, 0, 1), DECREE_INVALID);
    assert_int_equal(ask(0, session ^ 1, 1), DECREE_EXPIRED);
    assert_int_equal(decree_node_propose_once_wait(members[0].node,
                                                   (struct decree_request_id){session, 1}, large,
                                                   sizeof(large), TIMEOUT_MS, NULL, NULL),
                     DECREE_TOO_LARGE);
    for (int at = 0; at < MEMBERS; at++) /* An empty command has the result NULL. */
        assert_int_equal(ask_for(at, session, UINT64_MAX, ""), 0);
    expect_count(1);
}

static int set_up(void **state)
{
    memset(&bed, 0, sizeof(bed));
    memset(members, 0, sizeof(members));
    bed.kind = *(struct kind *)*state;
    (void)snprintf(bed.directory, sizeof(bed.directory), "/tmp/decree-requests-XXXXXX");
    assert_non_null(mkdtemp(bed.directory));
    for (int at = 0; at < MEMBERS; at++) {
        (void)snprintf(members[at].name, sizeof(members[at].name), "n%d", at + 1);
        (void)snprintf(members[at].data_dir, sizeof(members[at].data_dir), "%s/n%d", bed.directory,
                       at + 1);
    }
    return decree_hub_new(&bed.hub);
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *)
{
    return remove(path);
}

static int tear_down(void **)
{
    stop_all();
    decree_hub_free(bed.hub);
    return nftw(bed.directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

#define WITH(test, kind) {#test ": " #kind, test, set_up, tear_down, &(kind)}
#define NODES(test) WITH(test, memory), WITH(test, disk)
#define ALL(test) NODES(test), WITH(test, group), WITH(test, disk_group)

int main(void)
{
    static struct kind memory, disk = {.is_on_disk = true}, group = {.is_group = true},
                               disk_group = {.is_on_disk = true, .is_group = true},
                               no_folder = {.is_volatile = true};
    const struct CMUnitTest tests[] = {
        ALL(a_repetition_at_any_member_gets_the_first_result),
        WITH(a_repetition_at_any_member_gets_the_first_result, no_folder),
        ALL(requests_outlive_restarts_and_saves),
        NODES(even_the_first_request_of_an_expired_session_is_refused),
        NODES(a_peers_state_brings_a_large_table),
        NODES(an_export_has_the_sessions),
        WITH(a_member_that_is_down_does_not_prevent_the_first_session, memory),
        WITH(a_member_of_an_unknown_release_is_named, memory),
        WITH(odd_requests_have_plain_outcomes, memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
