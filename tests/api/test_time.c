/* SPDX-License-Identifier: MIT */
/* test_time.c -- tests tick and wake_at with real nodes and groups, of which one has a wrong clock.
 *
 * The members run on this thread, so each can get a wall clock of its own. A test may demand that something does not happen
 * before its time, but never that it happens quickly.
 */
#include <ftw.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/groups.h>
#include <decree/member.h>

#include "lender.h"

#define PLACES 3
#define HOUR_S 3600
#define ELECTION_MS 200u
#define PATIENCE_MS 60000u
#define LONG_MS 1800000u /* No test lasts so long, but a wrong clock would end such a loan. */
#define SHORT_MS 500u

#define RUN_UNTIL(condition)                             \
    for (uint64_t began_ns = uv_hrtime(); !(condition);) \
    run_all(began_ns)

struct place {
    struct decree_node *node;
    struct decree_groups *groups;
    struct lender lender;
    char files[64];
    int error_s; /* of its wall clock */
    bool has_warned;
};

static struct place places[PLACES];
static struct decree_hub *hub;
static char root[40];
static bool is_on_disk;
static unsigned open_requests;
static _Thread_local int clock_error_s;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker demands these names */
int __wrap_clock_gettime(clockid_t clock, struct timespec *ret_time);
int __real_clock_gettime(clockid_t clock, struct timespec *ret_time);

int __wrap_clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    int result = __real_clock_gettime(clock, ret_time);

    if (clock == CLOCK_REALTIME)
        ret_time->tv_sec += clock_error_s;
    return result;
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

static uint64_t true_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void run_all(uint64_t began_ns)
{
    struct pollfd events[PLACES];

    assert_true(uv_hrtime() - began_ns < PATIENCE_MS * UINT64_C(1000000));
    for (int i = 0; i < PLACES; i++) {
        bool is_member = places[i].node != NULL && places[i].groups == NULL;

        events[i] = (struct pollfd){is_member ? decree_member_fd(places[i].node) : -1, POLLIN, 0};
        clock_error_s = places[i].error_s;
        if (is_member)
            assert_true(decree_member_run(places[i].node) >= 0);
        clock_error_s = 0;
    }
    (void)poll(events, PLACES, 10);
}

static void on_line(void *context, enum decree_log_level, const char *line)
{
    ((struct place *)context)->has_warned |= strstr(line, "clock_differs") != NULL;
}

static struct decree_machine new_machine(int at)
{
    struct place *place = &places[at];

    (void)snprintf(place->files, sizeof(place->files), "%s/files%d", root, at);
    (void)mkdir(place->files, 0700);
    place->lender = (struct lender){.folder = is_on_disk ? place->files : NULL};
    return lender_machine(&place->lender);
}

static void open_member(int at)
{
    char name[] = {(char)('a' + at), '\0'}, folder[64], *why = NULL;
    struct decree_node_options options = {.name = name,
                                          .cluster = "a,b,c",
                                          .hub = hub,
                                          .data_dir = folder,
                                          .machine = new_machine(at),
                                          .heartbeat_ms = 20,
                                          .election_ms = ELECTION_MS,
                                          .lead = at == 0 ? "first" : NULL,
                                          .context = &places[at],
                                          .log = on_line};

    (void)snprintf(folder, sizeof(folder), "%s/%s", root, name);
    clock_error_s = places[at].error_s;
    if (decree_member_open(&places[at].node, &options, &why) != 0)
        fail_msg("%s", why);
    clock_error_s = 0;
}

static void close_member(int at)
{
    decree_node_close(places[at].node);
    places[at].node = NULL;
}

static void on_done(void *, int error, decree_slot, void *)
{
    assert_int_equal(error, 0);
    open_requests--;
}

static void lend(int at, uint32_t thing, uint32_t duration_ms)
{
    struct loan_request request = {thing, duration_ms};

    open_requests++;
    assert_int_equal(decree_node_propose(places[at].node, &request, sizeof(request), on_done, NULL),
                     0);
    RUN_UNTIL(open_requests == 0);
}

/* The long loan of thing 0 goes on, and a short one ends without a further command, but not early. */
static void expect_right_time(int at)
{
    const struct lender *lender = &places[at].lender;
    uint64_t returns, asked_ms;

    lend(at, 0, LONG_MS);
    returns = lender->returns;
    asked_ms = true_ms();
    lend(at, 1, SHORT_MS);
    RUN_UNTIL(lender->returns > returns);
    assert_in_range(lender->now_ms, asked_ms + SHORT_MS - ELECTION_MS, true_ms() + 10);
    assert_int_equal(lender->loans.due_ms[1], 0);
    assert_true(lender->loans.due_ms[0] > true_ms() + LONG_MS / 2);
}

static int remove_one(const char *path, const struct stat *, int, struct FTW *)
{
    return remove(path);
}

static int set_up(void **state)
{
    is_on_disk = *state != NULL;
    memset(places, 0, sizeof(places));
    (void)snprintf(root, sizeof(root), "/tmp/decree-time-XXXXXX");
    return mkdtemp(root) == NULL ? -1 : decree_hub_new(&hub);
}

static int tear_down(void **)
{
    for (int i = 0; i < PLACES; i++) {
        close_member(i);
        decree_groups_close(places[i].groups);
    }
    decree_hub_free(hub);
    return nftw(root, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static decree_node_id leader_of(int at)
{
    struct decree_status status;

    decree_node_status(places[at].node, &status);
    return status.leader;
}

static void expect_metric_of_clock(int at)
{
    static const char REQUEST[] = "GET /metrics HTTP/1.1\r\n\r\n",
                      NAME[] = "\ndecree_clock_error_seconds ";
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int connection = socket(AF_UNIX, SOCK_STREAM, 0);
    char page[4096] = "";
    const char *line;

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/%c/admin.sock", root, 'a' + at);
    assert_int_equal(connect(connection, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(send(connection, REQUEST, strlen(REQUEST), 0), strlen(REQUEST));
    RUN_UNTIL(recv(connection, page, sizeof(page) - 1, MSG_PEEK | MSG_DONTWAIT) ==
              sizeof(page) - 1);
    (void)close(connection);
    line = strstr(page, NAME);
    assert_non_null(line);
    assert_in_range(strtol(line + strlen(NAME), NULL, 10) - places[at].error_s + 2, 0, 4);
}

static void the_clock_of_the_leader_and_proposer_may_be_wrong(void **)
{
    places[0].error_s = HOUR_S;
    for (int i = 0; i < PLACES; i++)
        open_member(i);
    RUN_UNTIL(leader_of(0) == 1);
    expect_right_time(0);
    assert_true(places[0].has_warned);
    assert_false(places[1].has_warned || places[2].has_warned);
    expect_metric_of_clock(0);
    expect_metric_of_clock(1);

    close_member(2);
    places[0].error_s = -HOUR_S;
    expect_right_time(0);
    places[0].error_s = HOUR_S;
    expect_right_time(1);

    close_member(0);
    close_member(1);
    open_member(0);
    open_member(1);
    expect_right_time(0);

    open_member(2);
    RUN_UNTIL(memcmp(&places[2].lender.loans, &places[0].lender.loans, sizeof(struct loans)) == 0);
}

static void a_wake_up_outlives_a_restart_of_all_members(void **)
{
    for (int i = 0; i < PLACES; i++)
        open_member(i);
    lend(1, 1, 2 * SHORT_MS);
    for (int i = 0; i < PLACES; i++)
        close_member(i);
    for (int i = 0; i < PLACES; i++)
        open_member(i);
    RUN_UNTIL(places[1].lender.loans.sum != 0 && places[1].lender.loans.due_ms[1] == 0);
}

static void a_first_state_may_ask_for_a_wake_up(void **)
{
    struct decree_node_options options = {.machine = new_machine(0)};

    places[0].lender.loans.due_ms[0] = places[0].lender.next_ms = 1;
    assert_int_equal(decree_member_open(&places[0].node, &options, NULL), 0);
    RUN_UNTIL(places[0].lender.returns == 1);
}

/* The new cluster's clocks are an hour behind the time in the file. */
static void the_time_and_the_wake_ups_travel_in_an_export(void **)
{
    char folder[64], file[64];
    struct decree_node_options options = {.data_dir = folder, .machine = new_machine(0)};
    struct loan_request request = {0, 4 * SHORT_MS};
    const struct lender *lender = &places[1].lender;

    (void)snprintf(folder, sizeof(folder), "%s/old", root);
    (void)snprintf(file, sizeof(file), "%s/export", root);
    assert_int_equal(decree_node_open(&places[0].node, &options, NULL), 0);
    assert_int_equal(decree_node_propose_wait(places[0].node, &request, sizeof(request),
                                              PATIENCE_MS, NULL, NULL),
                     0);
    assert_int_equal(decree_node_export_wait(places[0].node, file, PATIENCE_MS, NULL), 0);
    close_member(0);

    (void)snprintf(folder, sizeof(folder), "%s/new", root);
    options = (struct decree_node_options){.data_dir = folder,
                                           .machine = new_machine(1),
                                           .found_from = file,
                                           .context = &places[1],
                                           .log = on_line};
    clock_error_s = places[1].error_s = -HOUR_S;
    assert_int_equal(decree_member_open(&places[1].node, &options, NULL), 0);
    clock_error_s = 0;
    lend(1, 1, LONG_MS);
    RUN_UNTIL(lender->loans.due_ms[0] == 0);
    assert_true(lender->loans.due_ms[1] > true_ms());
}

static struct decree_metrics metrics_of(int at)
{
    struct decree_metrics metrics;

    decree_node_metrics(places[at].node, &metrics);
    return metrics;
}

static void an_idle_cluster_writes_nothing(void **)
{
    struct decree_metrics before;

    for (int i = 0; i < PLACES; i++)
        open_member(i);
    RUN_UNTIL(leader_of(0) == 1);
    lend(0, 0, LONG_MS);
    before = metrics_of(0);
    RUN_UNTIL(metrics_of(0).messages_sent > before.messages_sent + 200);
    assert_int_equal(places[0].lender.ticks, 1);
}

static bool all_sleep(void)
{
    struct decree_groups_metrics metrics = {};

    for (int i = 0; i < PLACES && metrics.awake == 0; i++)
        decree_groups_measure(places[i].groups, &metrics);
    return metrics.awake == 0;
}

/* On a slow machine a loan may end before the group has fallen asleep. The next one is then twice as long. */
static void a_sleeping_group_wakes_for_its_machine(void **)
{
    const struct lender *lender = &places[0].lender;
    bool has_slept = false;

    for (int i = 0; i < PLACES; i++) {
        char name[] = {(char)('a' + i), '\0'}, folder[64];
        struct decree_groups_options process = {.name = name,
                                                .cluster = "a,b,c",
                                                .data_dir = folder,
                                                .hub = hub,
                                                .heartbeat_ms = 20,
                                                .election_ms = ELECTION_MS};
        struct decree_node_options options = {.machine = new_machine(i)};

        (void)snprintf(folder, sizeof(folder), "%s/%s", root, name);
        assert_int_equal(decree_groups_open(&places[i].groups, &process, NULL), 0);
        assert_int_equal(decree_group_open(&places[i].node, places[i].groups, "g", &options, NULL),
                         0);
    }
    for (struct loan_request request = {1, 4 * SHORT_MS}; !has_slept; request.duration_ms *= 2) {
        uint64_t returns = lender->returns, asked_ms = true_ms();

        assert_int_equal(decree_node_propose_wait(places[0].node, &request, sizeof(request),
                                                  PATIENCE_MS, NULL, NULL),
                         0);
        RUN_UNTIL(all_sleep());
        has_slept = lender->returns == returns;
        RUN_UNTIL(lender->returns > returns);
        assert_in_range(lender->now_ms, asked_ms + request.duration_ms - ELECTION_MS,
                        true_ms() + 10);
    }
    RUN_UNTIL(all_sleep());
}

static void a_command_without_room_for_its_time_is_refused_at_once(void **)
{
    static const uint8_t command[1024];
    struct decree_node_options options = {.machine = new_machine(0),
                                          .value_bytes_max = sizeof(command)};

    assert_int_equal(decree_node_open(&places[0].node, &options, NULL), 0);
    assert_int_equal(decree_node_propose(places[0].node, command, sizeof(command), on_done, NULL),
                     DECREE_TOO_LARGE);
    assert_int_equal(decree_node_propose_wait(places[0].node, command, sizeof(struct loan_request),
                                              PATIENCE_MS, NULL, NULL),
                     0);
}

static void a_machine_with_half_of_the_time_is_refused(void **)
{
    struct decree_node_options options = {.machine = new_machine(0)};
    char *why = NULL;

    options.machine.tick = NULL;
    assert_int_equal(decree_node_open(&places[0].node, &options, &why), DECREE_INVALID);
    assert_non_null(strstr(why, "needs the function tick"));
    free(why);
}

int main(void)
{
#define IN_MEMORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
#define ON_DISK(test)                                   \
    {                                                   \
        #test "_on_disk", test, set_up, tear_down, root \
    }
    const struct CMUnitTest tests[] = {
        IN_MEMORY(the_clock_of_the_leader_and_proposer_may_be_wrong),
        ON_DISK(the_clock_of_the_leader_and_proposer_may_be_wrong),
        IN_MEMORY(a_wake_up_outlives_a_restart_of_all_members),
        ON_DISK(a_wake_up_outlives_a_restart_of_all_members),
        IN_MEMORY(a_first_state_may_ask_for_a_wake_up),
        IN_MEMORY(the_time_and_the_wake_ups_travel_in_an_export),
        ON_DISK(the_time_and_the_wake_ups_travel_in_an_export),
        IN_MEMORY(an_idle_cluster_writes_nothing),
        IN_MEMORY(a_sleeping_group_wakes_for_its_machine),
        ON_DISK(a_sleeping_group_wakes_for_its_machine),
        IN_MEMORY(a_command_without_room_for_its_time_is_refused_at_once),
        IN_MEMORY(a_machine_with_half_of_the_time_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
