/* SPDX-License-Identifier: MIT */
/* test_start_plan.c -- tests which member a node without data becomes, and what a start makes of
 * the stored list of members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "start_plan.h"

#define FOUNDERS "n1=a:1,n2=a:2,n3=a:3"
#define ADDED 68u

static struct roster roster;
static struct cluster_spec cluster;
static struct start_facts facts;
static struct start_plan plan;
static char error_text[SENTENCE_BYTES];

static int three_founders(void **)
{
    roster_init(&roster, 3, (struct roster_quorums){0, 0});
    assert_int_equal(cluster_spec_parse(&cluster, FOUNDERS, false, error_text), 0);
    roster.wire_id = cluster_spec_id(&cluster, "decree", 2, 2);
    for (uint16_t id = 1; id <= 3; id++) {
        struct roster_member *member = &roster.members[id - 1];

        member->flags |= ROSTER_STARTED;
        member->folder = id;
        member->contact = (struct roster_contact){{'n', (char)('0' + id)}, "a", id, ""};
    }
    return 0;
}

static void add(struct roster_contact contact, uint32_t flags)
{
    roster.flags |= ROSTER_CHANGED;
    roster.members[roster.count++] = (struct roster_member){
        .id = ADDED, .flags = flags | ROSTER_PINNED, .contact = contact};
}

static struct start_settings settings_of(const char *list, decree_node_id self)
{
    assert_int_equal(cluster_spec_parse(&cluster, list, false, error_text), 0);
    return (struct start_settings){
        .cluster = &cluster,
        .self = self,
        .name = cluster_spec_name(&cluster, self),
        .token = "decree",
        .folder = "/data",
        .quorums = roster_quorum_sizes((struct roster_quorums){0, 0}, cluster.count),
        .can_ask = true,
        .can_change = true};
}

/* Returns the node's id in the running cluster, or 0 if it becomes a founder as its settings
 * describe, or an error. */
static int decide(const char *list, decree_node_id self, bool join)
{
    struct start_settings settings = settings_of(list, self);

    settings.join = settings.join_exactly = join;
    facts = (struct start_facts){.identity_error.code = DECREE_NOT_FOUND,
                                 .metadata_error.code = DECREE_NOT_FOUND};
    assert_int_equal(start_decide(&settings, &facts, &plan), 0);
    assert_int_equal(plan.step, START_ASK);
    facts.peers.are_asked = true;
    start_hear(&settings, &roster, &facts.peers);
    if (start_decide(&settings, &facts, &plan) != 0)
        return start_refusal_write(&plan.refusal, REFUSAL_IN_SERVER, error_text);
    assert_int_equal(plan.step, START_LOCK);
    return plan.joins ? (int)plan.id : 0;
}

static void expect_refusal(int error, int expected, const char *words)
{
    assert_int_equal(error, expected);
    assert_non_null(strstr(error_text, words));
}

static void a_founder_starts_once(void **)
{
    expect_refusal(decide(FOUNDERS, 3, false), DECREE_IDENTITY, "has already been bootstrapped");
    expect_refusal(decide(FOUNDERS, 3, true), DECREE_IDENTITY, "decree member replace n3");
    assert_int_equal(decide("n1=a:1,n3=a:3", 2, false),
                     0); /* these founders form another cluster */
    roster.members[2].flags = ROSTER_VOTER;
    assert_int_equal(decide(FOUNDERS, 3, false), 0);
    assert_int_equal(decide(FOUNDERS, 3, true), 3);
    roster.flags = ROSTER_HAS_BASE;
    expect_refusal(decide("n3=a:3,n2=a:2,n1=a:1", 1, true), DECREE_IDENTITY, "snapshot");
    roster.count = 2;
    expect_refusal(decide(FOUNDERS, 3, false), DECREE_IDENTITY, "permanently removed");
}

static void a_new_member_lists_all_members(void **)
{
    expect_refusal(decide(FOUNDERS ",n4=a:4", 4, true), DECREE_INVALID, "member count is unequal");
    add((struct roster_contact){"", "a", 4, "http://a:4,http://[::1]:5/"}, ROSTER_VOTER);
    assert_int_equal(decide(FOUNDERS ",n4=a:4", 4, true), ADDED);
    assert_int_equal(decide("n4=[::1]:5," FOUNDERS, 1, true), ADDED);
    expect_refusal(decide(FOUNDERS ",n4=a:5", 4, true), DECREE_INVALID, "no match found");
    expect_refusal(decide("n1=a:1,n2=a:2,n4=a:4", 3, true), DECREE_INVALID, "count is unequal");
    expect_refusal(decide("n1=a:1,n2=a:4", 2, false), DECREE_INVALID, "another name");
    roster.members[2].flags |= ROSTER_LEAVING;
    assert_int_equal(decide("n1=a:1,n2=a:2,n4=a:4", 3, true), ADDED);
    roster.members[2].flags = ROSTER_REMOVED;
    assert_int_equal(decide(FOUNDERS ",n4=a:4", 4, true), ADDED);
}

static void a_replacement_starts_with_the_old_settings(void **)
{
    roster.members[1].flags |= ROSTER_LEAVING | ROSTER_REPLACED;
    add(roster.members[1].contact, ROSTER_JOINING);
    assert_int_equal(decide(FOUNDERS, 2, false), ADDED);
    assert_int_equal(decide(FOUNDERS, 2, true), ADDED);
    roster.members[3].flags |= ROSTER_STARTED;
    expect_refusal(decide(FOUNDERS, 2, false), DECREE_IDENTITY, "has already been bootstrapped");
}

static void settings_give_the_addresses_of_unchanged_founders(void **)
{
    assert_int_equal(cluster_spec_parse(&cluster, "n3=b:3,n2=b:2,n1=b:1", false, error_text), 0);
    roster.members[1].flags |= ROSTER_PINNED;
    add((struct roster_contact){"n3", "b", 3, ""}, ROSTER_JOINING);
    assert_ptr_equal(start_override(&cluster, &roster, &roster.members[0]), &cluster.members[2]);
    for (uint32_t i = 1; i < roster.count; i++)
        assert_null(start_override(&cluster, &roster, &roster.members[i]));
}

static void stored_metadata_is_read_only_under_the_lock(void **)
{
    struct start_settings settings = settings_of(FOUNDERS, 2);

    facts = (struct start_facts){.identity = {.member_name = "n2", .member_id = 2},
                                 .metadata = {.self = 2,
                                              .repair_incarnation = 5,
                                              .diverged = METADATA_FILES_WRONG,
                                              .roster = roster}};
    assert_int_equal(start_decide(&settings, &facts, &plan), 0);
    assert_int_equal(plan.step, START_LOCK);
    facts.is_locked = true;
    assert_int_equal(start_decide(&settings, &facts, &plan), 0);
    assert_true(plan.step == START_READ && plan.sets_aside &&
                plan.metadata.repair_incarnation == 5);
    settings.force_new_cluster = true;
    assert_int_equal(start_decide(&settings, &facts, &plan), 0);
    assert_true(plan.metadata.recovering && !plan.was_recovering && !plan.sets_aside);
}

/* A member of the old cluster may still run, and have a higher epoch than the recovered cluster. */
static void a_recovered_cluster_counts_whichever_peer_answers_first(void **)
{
    static struct roster recovered;
    struct start_settings settings = settings_of(FOUNDERS, 2);

    roster.identity = 11;
    roster.epoch = 9;
    roster_copy(&recovered, &roster);
    recovered.former = roster.identity;
    recovered.identity = 22;
    recovered.epoch = 4;
    for (int is_first = 0; is_first < 2; is_first++) {
        facts = (struct start_facts){.peers.are_asked = true};
        start_hear(&settings, is_first ? &recovered : &roster, &facts.peers);
        start_hear(&settings, is_first ? &roster : &recovered, &facts.peers);
        assert_int_equal(facts.peers.latest.identity, recovered.identity);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_founder_starts_once, three_founders),
        cmocka_unit_test_setup(a_new_member_lists_all_members, three_founders),
        cmocka_unit_test_setup(a_replacement_starts_with_the_old_settings, three_founders),
        cmocka_unit_test_setup(settings_give_the_addresses_of_unchanged_founders, three_founders),
        cmocka_unit_test_setup(stored_metadata_is_read_only_under_the_lock, three_founders),
        cmocka_unit_test_setup(a_recovered_cluster_counts_whichever_peer_answers_first,
                               three_founders),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
