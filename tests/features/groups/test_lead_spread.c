/* SPDX-License-Identifier: MIT */
/* test_lead_spread.c -- tests how leaders are spread (lead_spread.h) over five processes, whose groups obey at once.
 *
 * All processes decide at the same moments, with the reports of the last heartbeat. That is the worst case for flapping.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lead_spread.h"

#define PROCESSES 5u
#define GROUPS 64u
#define ELECTION_NS 10u /* a heartbeat takes 1 ns */

static const char *const names[PROCESSES] = {"n1", "n2", "n3", "n4", "n5"};

static struct process {
    struct shared_links links;
    struct lead_spread spread;
    struct local_group local_groups[GROUPS];
    bool is_down;
} processes[PROCESSES];

static bool is_pinned[GROUPS];
static unsigned moves;
static uint64_t now_ns;

static void ignore_mail(struct local_group *) {}

static void set_leader(unsigned group, unsigned leader)
{
    for (unsigned at = 0; at < PROCESSES; at++) {
        struct local_group *local = &processes[at].local_groups[group];

        lead_spread_count(&processes[at].links, local, at == leader);
        for (struct route *route = local->routes; route != NULL; route = route->next)
            route->may_lead = at == leader && !is_pinned[group];
    }
}

static void send_bundles(struct process *sender)
{
    for (uint32_t i = 0; i < sender->links.neighbour_count; i++) {
        struct neighbour *neighbour = sender->links.neighbours[i];
        struct bundle *bundle;

        while ((bundle = neighbour_next(&sender->links, neighbour)) != NULL) {
            struct member_message message = bundle_seal(bundle, sender->links.self, neighbour->id);

            for (unsigned at = 0; at < PROCESSES && !sender->is_down; at++)
                if (processes[at].links.self == neighbour->id)
                    shared_links_receive(
                        &processes[at].links,
                        &(struct peer_message){.protocol = PEER_MEMBER, .u.member = &message},
                        now_ns);
            free(bundle);
        }
    }
}

static void obey(struct local_group *local, unsigned group)
{
    if (local->successor != 0) {
        set_leader(group, local->successor - 1);
        moves++;
    }
    local->successor = 0;
}

static void run_for(unsigned elections)
{
    for (uint64_t end_ns = now_ns + (uint64_t)elections * ELECTION_NS; now_ns < end_ns; now_ns++) {
        for (unsigned at = 0; at < PROCESSES; at++) {
            lead_spread_tick(&processes[at].spread, &processes[at].links, true, now_ns);
            shared_links_tick(&processes[at].links, now_ns);
        }
        for (unsigned at = 0; at < PROCESSES; at++)
            send_bundles(&processes[at]);
        for (unsigned i = 0; i < PROCESSES * GROUPS; i++)
            obey(&processes[i / GROUPS].local_groups[i % GROUPS], i % GROUPS);
    }
}

static void expect_leads(unsigned first, unsigned least)
{
    for (unsigned at = first; at < PROCESSES; at++)
        assert_in_range(processes[at].links.leads, least, least + 1);
}

static void test_a_pile_spreads_with_few_moves_and_then_rests(void **)
{
    unsigned before;

    run_for(12);
    expect_leads(0, GROUPS / PROCESSES);
    assert_int_equal(moves, GROUPS - 13);
    before = moves;
    run_for(200);
    assert_int_equal(moves, before);
}

static void test_several_givers_do_not_flood_a_new_process(void **)
{
    for (unsigned group = 0; group < GROUPS; group++)
        set_leader(group, group % (PROCESSES - 1));
    run_for(200);
    expect_leads(0, GROUPS / PROCESSES);
    assert_int_equal(moves, GROUPS / PROCESSES);
}

static void test_chosen_leaders_stay_and_count(void **)
{
    for (unsigned group = 0; group < 40; group++) {
        is_pinned[group] = true;
        set_leader(group, 0);
    }
    run_for(200);
    assert_int_equal(processes[0].links.leads, 40);
    for (unsigned at = 1; at < PROCESSES; at++)
        assert_int_equal(processes[at].links.leads, 6);
}

static void test_a_process_that_resigns_gets_no_leads_for_a_while(void **)
{
    lead_spread_decline(&processes[4].spread, &processes[4].links, now_ns);
    run_for(59);
    assert_int_equal(processes[4].links.leads, 0);
    run_for(20);
    expect_leads(0, GROUPS / PROCESSES);
}

static void test_a_process_that_keeps_failing_waits_longer(void **)
{
    for (unsigned i = 0; i < 8; i++) {
        processes[4].is_down = false;
        run_for(i < 3 ? 2 : 10);
        processes[4].is_down = true;
        run_for(1);
    }
    assert_int_equal(processes[4].links.leads, 0);
    processes[4].is_down = false;
    run_for(120);
    expect_leads(0, GROUPS / PROCESSES);
}

/* The first process leads all groups. */
static int setup(void **)
{
    static const struct shared_links_limits limits = {1, ELECTION_NS, 1000, 1000, 1000, 1000};
    struct route_wish wishes[PROCESSES];

    memset(processes, 0, sizeof(processes));
    memset(is_pinned, 0, sizeof(is_pinned));
    moves = 0;
    now_ns = 1;
    for (unsigned at = 0; at < PROCESSES; at++) {
        wishes[at] = (struct route_wish){at + 1, names[at], "", 0, false};
        shared_links_init(&processes[at].links, &limits, ignore_mail, names[at], 1);
    }
    for (unsigned i = 0; i < PROCESSES * GROUPS; i++) {
        struct process *process = &processes[i / GROUPS];
        struct local_group *local = &process->local_groups[i % GROUPS];

        *local = (struct local_group){.key.hash = 1 + i % GROUPS, .self = 1 + i / GROUPS};
        assert_int_equal(shared_links_enter(&process->links, local), 0);
        assert_int_equal(shared_links_route(&process->links, local, wishes, PROCESSES), 0);
    }
    for (unsigned group = 0; group < GROUPS; group++)
        set_leader(group, 0);
    return 0;
}

static int teardown(void **)
{
    for (unsigned i = 0; i < PROCESSES * GROUPS; i++)
        shared_links_leave(&processes[i / GROUPS].links,
                           &processes[i / GROUPS].local_groups[i % GROUPS]);
    for (unsigned at = 0; at < PROCESSES; at++)
        shared_links_release(&processes[at].links);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_pile_spreads_with_few_moves_and_then_rests),
        TEST(test_several_givers_do_not_flood_a_new_process),
        TEST(test_chosen_leaders_stay_and_count),
        TEST(test_a_process_that_resigns_gets_no_leads_for_a_while),
        TEST(test_a_process_that_keeps_failing_waits_longer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
