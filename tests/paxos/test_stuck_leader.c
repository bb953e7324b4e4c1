/* SPDX-License-Identifier: MIT */
/* test_stuck_leader.c -- tests five cores whose leader gets its heartbeats through, but not its
 * commands. See give_way.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cores.h"
#include "give_way.h"

#define NODES 5u
#define LOG_SLOTS 16u
#define SECOND (1000 * CORES_MS)

static struct cores cores;
static decree_node_id leader;
static bool is_deaf[NODES + 1]; /* The node gets no commands from `leader`. */

static decree_node_id follower(uint32_t number)
{
    return (leader - 1 + number) % NODES + 1;
}

static void lose_commands(void *, decree_node_id from, const struct decree_effects *)
{
    for (decree_node_id to = 1; from == leader && to <= NODES; to++) {
        const struct cores_link *link = &cores.links[from - 1][to - 1];

        for (uint32_t place = link->count; is_deaf[to] && place-- > 0;)
            if (link->messages[place].pvalue_count > 0)
                cores_drop(&cores, from, to, place);
    }
}

/* The cluster first decides more slots than a log holds, as any cluster in use has done. */
static int begin(void **)
{
    cores_init(&cores, NODES,
               &(struct decree_config){
                   .log_slots_max = LOG_SLOTS, .proposals_max = 64, .reads_max = 64, .seed = 1});
    for (decree_node_id id = 1; id <= NODES; id++) {
        assert_int_equal(cores_start(&cores, id), 0);
        is_deaf[id] = true;
    }
    leader = cores_elect(&cores, 10 * SECOND);
    for (uint32_t i = 0; i < 2 * LOG_SLOTS; i++) {
        assert_int_equal(cores_propose(&cores, leader, "early"), 0);
        cores_run(&cores, 10 * CORES_MS);
    }
    cores_run(&cores, SECOND);
    cores.on_effects = lose_commands;
    return 0;
}

static int end(void **)
{
    assert_string_equal(cores.failure, "");
    cores_release(&cores);
    return 0;
}

static bool leads_after(uint64_t duration_ns)
{
    cores_run(&cores, duration_ns);
    assert_int_not_equal(cores_leader(&cores), 0);
    return cores_leader(&cores) == leader;
}

static void test_it_gives_way_after_five_seconds_and_rests_for_a_minute(void **)
{
    const struct decree_paxos *peer = cores_node(&cores, follower(1))->core;

    assert_int_equal(cores_propose(&cores, leader, "stuck"), 0);
    assert_true(leads_after(9 * SECOND / 2));
    assert_false(paxos_has_given_way(peer, leader));
    assert_false(leads_after(3 * SECOND / 2));
    cores.on_effects = NULL;
    assert_false(leads_after(55 * SECOND));
    assert_int_equal(cores_status(&cores, leader).proposals, 0);
    assert_true(paxos_has_given_way(peer, leader));
    assert_false(leads_after(10 * SECOND));
    assert_false(paxos_has_given_way(peer, leader));
}

static void test_its_wait_counts_only_while_the_others_could_decide(void **)
{
    cores_crash(&cores, follower(1), 0);
    cores_crash(&cores, follower(2), 0);
    assert_true(leads_after(2 * SECOND));
    assert_int_equal(cores_propose(&cores, leader, "stuck"), 0);
    assert_true(leads_after(10 * SECOND));
    assert_int_equal(cores_start(&cores, follower(1)), 0);
    assert_true(leads_after(4 * SECOND));
    assert_false(leads_after(3 * SECOND));
}

/* A follower's heartbeat names its leader's ballot and its own last decided slot. But the follower
 * may have learned that slot from a peer, with the command of a higher ballot. */
static void test_the_heartbeat_of_a_follower_decides_no_vote(void **)
{
    const struct decree_status before = cores_status(&cores, follower(1));

    is_deaf[follower(1)] = false;
    assert_int_equal(cores_propose(&cores, leader, "never chosen"), 0);
    cores_drain(&cores);
    assert_int_equal(cores_status(&cores, follower(1)).accepted, before.decided + 1);
    cores_send(&cores, &(struct decree_message){.type = DECREE_HEARTBEAT,
                                                .from = follower(2),
                                                .to = follower(1),
                                                .round = UINT64_C(1) << 40,
                                                .ballot = before.leader_ballot,
                                                .decided = before.decided + 1});
    assert_int_equal(cores_deliver(&cores, follower(2), follower(1), 0), 0);
    assert_int_equal(cores_status(&cores, follower(1)).dropped_messages, before.dropped_messages);
    assert_int_equal(cores_status(&cores, follower(1)).decided, before.decided);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_it_gives_way_after_five_seconds_and_rests_for_a_minute),
        STORY(test_its_wait_counts_only_while_the_others_could_decide),
        STORY(test_the_heartbeat_of_a_follower_decides_no_vote),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
