/* SPDX-License-Identifier: MIT */
/* test_member.c -- tests members without threads, on storages whose power fails. It also covers
 * blocking calls, the hand-over of leadership, and metrics. */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/member.h>

#include "fake_resolver.h"
#include "free_port.h"
#include "node_inside.h"
#include "node_members.h"
#include "power_disk.h"

#define PLACES 4
#define STATE_BYTES 400000u /* so large that a state is sent in several pieces */
#define RUN_UNTIL(condition)                             \
    for (uint64_t began_ns = uv_hrtime(); !(condition);) \
    run_all(began_ns)

struct place {
    struct decree_node *node;
    struct power_disk disk;
    uint64_t count;
    unsigned loads;
    decree_node_id leader;
};

static struct place places[PLACES];
static struct decree_hub *hub;
static struct prng prng;
static unsigned open_requests, acknowledged;
static int outcome;
static decree_node_id outcome_id;
static char outcome_text[256];
static bool has_waited, has_warned;

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct place *place = context;

    (void)slot, (void)data, (void)size;
    place->count++;
    return place;
}

static int save(void *context, void **ret_data, size_t *ret_size)
{
    uint64_t *state = calloc(1, STATE_BYTES);

    state[STATE_BYTES / 8 - 1] = ((struct place *)context)->count;
    *ret_data = state;
    *ret_size = STATE_BYTES;
    return 0;
}

static int load(void *context, const void *data, size_t size)
{
    struct place *place = context;

    assert_int_equal(size, STATE_BYTES);
    memcpy(&place->count, (const uint8_t *)data + size - 8, 8);
    place->loads++;
    return 0;
}

static struct decree_machine counting(void *context)
{
    return (struct decree_machine){
        .context = context, .apply = apply, .save = save, .load = load, .without_digest = true};
}

static void on_leader(void *context, struct decree_node *node, decree_node_id leader)
{
    assert_int_equal(decree_member_run(node), DECREE_MISUSE);
    ((struct place *)context)->leader = leader;
}

static void on_line(void *context, enum decree_log_level level, const char *line)
{
    (void)context, (void)level;
    has_warned |= strstr(line, "listens_on_loopback node=a host=pod address=127.0.0.1") != NULL;
    has_waited |= strstr(line, "listen_waits") != NULL;
}

static void open_member(int at, const char *cluster, decree_node_id join_as)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    struct place *place = &places[at];
    struct decree_storage storage = power_disk_storage(&place->disk);
    struct decree_node_options options = {.name = names[at],
                                          .cluster = cluster,
                                          .hub = hub,
                                          .machine = counting(place),
                                          .network = hub == NULL ? "http" : NULL,
                                          .heartbeat_ms = 20,
                                          .election_ms = 1000,
                                          .journal_bytes = 1 << 20,
                                          .log = on_line,
                                          .members.join_as = join_as,
                                          .leader_changed = on_leader,
                                          .context = place,
                                          .storage = &storage};
    char *why = NULL;

    place->count = place->leader = 0;
    if (decree_member_open(&place->node, &options, &why) != 0)
        fail_msg("%s", why);
}

static void cut_power(int at)
{
    places[at].disk.is_off = true;
    decree_node_close(places[at].node);
    places[at].node = NULL;
    power_disk_cut(&places[at].disk, &prng);
}

static void run_all(uint64_t began_ns)
{
    static int timeout_ms;
    struct pollfd events[PLACES];

    assert_true(uv_hrtime() - began_ns < UINT64_C(60000000000));
    for (int i = 0; i < PLACES; i++)
        events[i] = (struct pollfd){
            .fd = places[i].node == NULL ? -1 : decree_member_fd(places[i].node), .events = POLLIN};
    (void)poll(events, PLACES, timeout_ms);
    timeout_ms = 1000;
    for (int i = 0; i < PLACES; i++) {
        int own_ms = places[i].node == NULL ? 1000 : decree_member_run(places[i].node);

        assert_in_range(own_ms, 0, 1000);
        timeout_ms = own_ms < timeout_ms ? own_ms : timeout_ms;
    }
}

static void on_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)argument, (void)slot;
    open_requests--;
    acknowledged += error == 0 && result != NULL;
}

static void on_outcome(void *, int error, decree_node_id id, const char *text)
{
    snprintf(outcome_text, sizeof(outcome_text), "%s", text);
    open_requests--;
    outcome = error;
    outcome_id = id;
}

static void await(int error)
{
    assert_int_equal(error, 0);
    open_requests++;
    RUN_UNTIL(open_requests == 0);
}

static int propose(int at, size_t size)
{
    static const uint8_t command[100000];

    return decree_node_propose(places[at].node, command, size, on_done, NULL);
}

static uint64_t count_at(int at)
{
    await(decree_node_read(places[at].node, on_done, NULL));
    return places[at].count;
}

static struct decree_metrics metrics_of(int at)
{
    struct decree_metrics metrics = {0};

    decree_node_metrics(places[at].node, &metrics);
    return metrics;
}

static int clean_up(void **)
{
    for (int i = 0; i < PLACES; i++) {
        decree_node_close(places[i].node);
        power_disk_release(&places[i].disk);
    }
    memset(places, 0, sizeof(places));
    if (hub != NULL)
        decree_hub_free(hub);
    hub = NULL;
    acknowledged = 0;
    return 0;
}

static void hand_over_twice(void)
{
    decree_node_id first;

    RUN_UNTIL(places[0].leader != 0 && places[1].leader == places[0].leader &&
              places[2].leader == places[0].leader);
    first = places[0].leader;
    RUN_UNTIL(metrics_of((int)first - 1).members_heard == 3 &&
              metrics_of((int)first % 3).members_heard == 3);
    await(decree_node_hand_over(places[first % 3].node, (first + 1) % 3 + 1, 30000, on_outcome,
                                NULL));
    assert_int_equal(outcome, DECREE_REFUSED);
    await(decree_node_hand_over(places[first - 1].node, 0, 30000, on_outcome, NULL));
    assert_true(outcome == 0 && outcome_id != first && outcome_id == places[first - 1].leader);
    await(decree_node_hand_over(places[first - 1].node, first, DECREE_FOREVER, on_outcome, NULL));
    assert_true(outcome == 0 && places[first - 1].leader == first);
}

/* Of two followers that have come equally far, the leader prefers the later one in the list. */
static void a_hand_over_passes_a_member_that_declines(void **)
{
    struct host *host;
    decree_node_id first, full;

    assert_int_equal(decree_hub_new(&hub), 0);
    for (int i = 0; i < 3; i++)
        open_member(i, "a,b,c", 0);
    await(propose(0, 1));
    RUN_UNTIL(places[0].leader != 0 && places[1].leader == places[0].leader &&
              places[2].leader == places[0].leader);
    first = places[0].leader;
    full = first == 3 ? 2 : 3;
    host = node_members_of(places[first - 1].node)->host;
    RUN_UNTIL(host_roster(host)->identity != 0 && roster_is_at_rest(host_roster(host)) &&
              host_progress(host, full).applied == host_progress(host, first).applied);
    host_note_room(node_members_of(places[full - 1].node)->host,
                   &(struct disk_room){.is_stuck = true}, 0);
    await(decree_node_hand_over(places[first - 1].node, 0, 30000, on_outcome, NULL));
    assert_int_equal(outcome, 0);
    assert_int_equal(outcome_id, 6 - first - full);
    RUN_UNTIL(
        (await(decree_node_hand_over(places[5 - first - full].node, full, 50, on_outcome, NULL)),
         strstr(outcome_text, "declines the lead") != NULL));
    assert_int_equal(outcome, DECREE_LOST);
}

static enum decree_progress progress_of_first(void)
{
    struct decree_member_list list;

    decree_node_members(places[0].node, &list);
    return list.members[0].progress;
}

static void a_member_without_a_leader_is_not_current(void **)
{
    assert_int_equal(decree_hub_new(&hub), 0);
    for (int i = 0; i < 2; i++)
        open_member(i, "a,b", 0);
    await(propose(0, 1));
    RUN_UNTIL(progress_of_first() == DECREE_PROGRESS_CURRENT);
    cut_power(1);
    RUN_UNTIL(progress_of_first() == DECREE_PROGRESS_BEHIND);
    assert_int_equal(places[0].leader, 0);
}

static void a_cluster_lives_on_one_thread(void **)
{
    struct decree_change add = {.kind = DECREE_CHANGE_ADD, .to = "d"};
    struct decree_metrics metrics;

    assert_int_equal(decree_hub_new(&hub), 0);
    for (int i = 0; i < 3; i++)
        open_member(i, "a,b,c", 0);
    assert_int_equal(decree_node_read_wait(places[0].node, 1, NULL, NULL), DECREE_MISUSE);
    await(propose(0, 1));
    hand_over_twice();
    while (metrics_of(0).checkpoints == 0)
        await(propose(0, 100000));
    metrics = metrics_of(0);
    assert_true(metrics.proposals >= acknowledged && metrics.syncs > 0 &&
                metrics.leader_changes >= 3);
    for (int i = 0; i < 3; i++)
        cut_power(i);
    for (int i = 0; i < 3; i++)
        open_member(i, "a,b,c", 0);
    assert_true(count_at(0) == acknowledged && places[0].loads > 0);

    /* Damage the journal of the third member, so that it has to be repaired. */
    cut_power(2);
    assert_int_equal(power_disk_storage(&places[2].disk)
                         .write(&places[2].disk, "0000000001.journal", 0, "rot", 3),
                     0);
    open_member(2, "a,b,c", 0);
    assert_int_equal(count_at(2), acknowledged);

    await(decree_node_change(places[1].node, &add, on_outcome, NULL));
    assert_int_equal(outcome, 0);
    open_member(3, "a,b,c", outcome_id);
    assert_int_equal(count_at(3), acknowledged);
}

static void no_acknowledged_command_is_lost_to_a_power_cut(void **)
{
    struct decree_storage storage = power_disk_storage(&places[0].disk);

    for (uint32_t fuse = 1; fuse < 12; fuse++) {
        open_member(0, "a", 0);
        assert_in_range(count_at(0), acknowledged, acknowledged + 1);
        acknowledged = (unsigned)places[0].count;
        places[0].disk.fuse = 2 * fuse;
        while (!places[0].disk.is_off && propose(0, 700) == 0) {
            open_requests++;
            RUN_UNTIL(open_requests == 0 || places[0].disk.is_off);
        }
        cut_power(0);
    }
    assert_true(acknowledged > 10);
    assert_int_equal(decree_storage_recover(&storage, NULL, NULL), 0);
    open_member(0, "a", 0);
    assert_in_range(count_at(0), acknowledged, acknowledged + 1);
}

static void members_wait_for_their_names(void **)
{
    struct address_list addresses = {0};
    unsigned first = free_port(), second = free_port();
    char cluster[80];

    fake_resolver_set(&addresses);
    (void)snprintf(cluster, sizeof(cluster), "a=pod:%u,b=127.0.0.1:%u", first, second);
    open_member(0, cluster, 0);
    assert_true(has_waited && address_list_parse(&addresses, "127.0.0.1", (uint16_t)first));
    fake_resolver_set(&addresses);
    open_member(1, cluster, 0);
    await(propose(0, 1));
    assert_true(count_at(1) == 1 && metrics_of(0).bytes_sent > 0);

    assert_false(has_warned); /* the warning comes only if a peer may be on another machine */
    cut_power(0);
    (void)snprintf(cluster, sizeof(cluster), "a=pod:%u,b=elsewhere:%u", first, second);
    open_member(0, cluster, 0);
    assert_true(has_warned);
}

static void take_count(void *count, void *place)
{
    *(uint64_t *)count = ((struct place *)place)->count;
}

static void a_blocking_call_leaves_nothing_behind(void **)
{
    struct decree_node_options options = {.cluster = "a,b",
                                          .machine = counting(&places[0]),
                                          .heartbeat_ms = 20,
                                          .election_ms = 200,
                                          .log = on_line};
    uint64_t late = 0, count = 0;

    assert_int_equal(decree_hub_new(&hub), 0);
    options.hub = hub;
    assert_int_equal(decree_node_open(&places[0].node, &options, NULL), 0);
    assert_int_equal(decree_member_fd(places[0].node), DECREE_MISUSE);
    assert_int_equal(decree_node_propose_wait(places[0].node, "x", 1, 20, take_count, &late),
                     DECREE_LOST);
    options.name = "b";
    options.machine = counting(&places[1]);
    assert_int_equal(decree_node_open(&places[1].node, &options, NULL), 0);
    assert_int_equal(
        decree_node_propose_wait(places[0].node, "x", 1, DECREE_FOREVER, take_count, &count), 0);
    assert_true(count == 2 && late == 0);
    assert_int_equal(decree_node_read_wait(places[1].node, DECREE_FOREVER, take_count, &late), 0);
    assert_int_equal(late, 2);
    assert_int_equal(decree_node_hand_over_wait(places[0].node, 7, 30000), DECREE_REFUSED);
    assert_int_equal(decree_node_hand_over_wait(places[1].node, 2, 30000), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_cluster_lives_on_one_thread, clean_up),
        cmocka_unit_test_teardown(a_hand_over_passes_a_member_that_declines, clean_up),
        cmocka_unit_test_teardown(a_member_without_a_leader_is_not_current, clean_up),
        cmocka_unit_test_teardown(no_acknowledged_command_is_lost_to_a_power_cut, clean_up),
        cmocka_unit_test_teardown(members_wait_for_their_names, clean_up),
        cmocka_unit_test_teardown(a_blocking_call_leaves_nothing_behind, clean_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
