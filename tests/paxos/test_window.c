/* SPDX-License-Identifier: MIT */
/* test_window.c -- tests three cores that have more commands than their window has slots. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cores.h"

#define NODES 3u
#define WINDOW 8u
#define SECOND (1000 * CORES_MS)

static struct cores cores;
static decree_node_id leader;

static int begin(void **)
{
    cores_init(&cores, NODES,
               &(struct decree_config){
                   .log_slots_max = 2 * WINDOW, .proposals_max = 64, .reads_max = 64, .seed = 1});
    for (decree_node_id id = 1; id <= NODES; id++)
        assert_int_equal(cores_start(&cores, id), 0);
    leader = cores_elect(&cores, 10 * SECOND);
    cores_run(&cores, SECOND);
    return 0;
}

static int end(void **)
{
    assert_string_equal(cores.failure, "");
    cores_release(&cores);
    return 0;
}

static void propose(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(cores_propose(&cores, leader, "command"), 0);
}

static void test_a_full_window_moves_without_a_timeout(void **)
{
    propose(5 * WINDOW);
    cores_drain(&cores);
    assert_int_equal(cores_status(&cores, leader).decided, 5 * WINDOW);
}

static void deliver_all(decree_node_id from, decree_node_id to)
{
    while (cores.links[from - 1][to - 1].count > 0)
        assert_int_equal(cores_deliver(&cores, from, to, 0), 0);
}

/* Offers a queued message of the leader, without a take afterwards. */
static int offer(decree_node_id to, uint32_t place)
{
    const struct cores_link *link = &cores.links[leader - 1][to - 1];
    struct decree_event event = {.type = DECREE_EVENT_MESSAGE};

    assert_true(place < link->count);
    event.u.message = link->messages[place];
    return cores_offer(&cores, to, &event);
}

static void test_a_follower_asks_for_a_take_if_that_makes_room_for_a_vote(void **)
{
    decree_node_id follower = leader % NODES + 1;

    propose(2 * WINDOW);
    deliver_all(leader, follower);
    assert_int_equal(cores_persist(&cores, follower, 0), 0);
    deliver_all(follower, leader);
    assert_int_equal(cores_persist(&cores, leader, 0), 0);

    assert_int_equal(offer(follower, 0), 0); /* the decisions */
    assert_int_equal(offer(follower, 1), DECREE_FULL);
    assert_int_equal(cores_status(&cores, follower).accepted, WINDOW);
    cores_take(&cores, follower);
    deliver_all(leader, follower);
    assert_int_equal(cores_status(&cores, follower).accepted, 2 * WINDOW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_full_window_moves_without_a_timeout, begin, end),
        cmocka_unit_test_setup_teardown(
            test_a_follower_asks_for_a_take_if_that_makes_room_for_a_vote, begin, end),
    };

    return cmocka_run_group_tests_name("window", tests, NULL, NULL);
}
