/* SPDX-License-Identifier: MIT */
/* test_takeover_plan.c -- tests the plan by which the data directories of a stopped etcd cluster
 * become one cluster of decree. Some cases are chosen by hand. In others, etcd stops at random,
 * and the members start in a random order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "arithmetic.h"
#include "prng.h"
#include "takeover_plan.h"

#define VOTERS_MAX 5u
#define ENTRIES 12u

static struct takeover_claim claims[VOTERS_MAX];
static struct takeover_plan plan;
static uint32_t writes; /* bit i: entry i is a write */

/* Sets up the claim of an etcd member that has stopped. Its log has the entries up to `last`. It
 * knows that those up to `commit` are decided. Its database has those up to `applied`. */
static struct takeover_claim *stop(uint32_t place, uint32_t voters, uint64_t applied,
                                   uint64_t commit, uint64_t last)
{
    struct takeover_claim *claim = &claims[place];

    *claim = (struct takeover_claim){.member_id = place + 1,
                                     .revision = 1,
                                     .commit = commit,
                                     .applied = applied,
                                     .last_index = last,
                                     .base_bytes = 544,
                                     .view.count = voters};
    for (uint32_t i = 0; i < voters; i++)
        claim->view.members[i].id = i + 1;
    for (uint64_t index = 1; index <= last; index++) {
        if ((writes >> index & 1) == 0)
            continue;
        claim->revision += index <= applied;
        if (index <= applied)
            continue;
        claim->missing.first = claim->missing.count++ == 0 ? index : claim->missing.first;
        claim->missing.last = index;
        claim->missing.committed += index <= commit;
    }
    claim->covered = claim->missing.count == 0 ? commit : min_u64(commit, claim->missing.first - 1);
    claim->sum[0] = (uint8_t)claim->revision;
    return claim;
}

/* Makes the first member's decision, when it has the claims of the first `count` members,
 * including its own. */
static enum refusal_kind decide(uint32_t count, bool is_alone_for_long)
{
    const struct takeover_claim *heard[] = {&claims[0], &claims[1], &claims[2]};

    return takeover_decide(heard, count, is_alone_for_long, &plan) == 0 ? REFUSAL_NONE
                                                                        : plan.refusal.kind;
}

static int all_are_writes(void **)
{
    writes = UINT32_MAX;
    return 0;
}

static void a_majority_waits_for_the_last_voter_but_not_for_a_learner(void **)
{
    stop(0, 3, 4, 4, 4);
    stop(1, 3, 5, 5, 5);
    assert_int_equal(decide(2, true), REFUSAL_NONE);
    assert_true(plan.step == TAKEOVER_HEAR && plan.awaited == 4);
    claims[1].view.members[2].is_learner = true;
    assert_int_equal(decide(2, false), REFUSAL_NONE);
    assert_true(plan.step == TAKEOVER_PREPARE && plan.source == &claims[1]);
    claims[1].view.members[0].is_learner = true;
    assert_int_equal(decide(2, false), REFUSAL_NONE);
    assert_int_equal(plan.step, TAKEOVER_JOIN);
}

static void the_latest_folder_knows_the_members(void **)
{
    stop(0, 2, 4, 4, 4);
    stop(1, 3, 9, 9, 9);
    assert_int_equal(decide(2, false), REFUSAL_NONE);
    assert_true(plan.step == TAKEOVER_HEAR && plan.awaited == 4);
}

static void writes_of_a_crashed_member_count_only_if_no_database_has_them(void **)
{
    stop(0, 3, 2, 5, 6);
    assert_int_equal(decide(1, false), REFUSAL_NONE);
    assert_int_equal(decide(1, true), REFUSAL_ETCD_WRITES_MISSING);
    /* Before its restart, it has already stored an agreed store with these writes. */
    claims[0].ready = 1;
    assert_int_equal(decide(1, true), REFUSAL_NONE);
    stop(1, 3, 6, 6, 6);
    stop(2, 3, 6, 6, 9);
    assert_int_equal(decide(3, false), REFUSAL_NONE);
    stop(1, 3, 6, 6, 8);
    assert_int_equal(decide(3, false), REFUSAL_ETCD_WRITES_MISSING);
    assert_int_equal(plan.refusal.numbers[0], 2);
    claims[2].drops_writes = true;
    assert_int_equal(decide(3, false), REFUSAL_NONE);
    assert_int_equal(plan.dropped, 2);
}

static void the_overruled_entries_of_a_former_leader_do_not_count(void **)
{
    stop(0, 3, 3, 3, 12)->last_term = 1;
    stop(1, 3, 6, 6, 6)->last_term = 2;
    stop(2, 3, 6, 6, 8)->last_term = 2;
    claims[1].covered_term = claims[2].covered_term = 2;
    assert_int_equal(decide(3, false), REFUSAL_NONE);
}

static void a_name_that_decree_cannot_use_becomes_the_id(void **)
{
    static const char *const names[][2] = {
        {"twin", "1"}, {"twin", "2"}, {"", "3"}, {"with blank", "4"}, {"fine", "fine"}};
    struct takeover_view *view = &stop(0, 5, 0, 0, 0)->view;
    uint64_t ids[DECREE_MEMBERS_MAX];
    struct cluster_spec cluster;

    for (size_t i = 0; i < 5; i++)
        (void)snprintf(view->members[i].contact.name, ROSTER_NAME_BYTES, "%s", names[i][0]);
    takeover_founders(view, &cluster, ids);
    for (size_t i = 0; i < 5; i++)
        assert_string_equal(cluster.members[i].name, names[i][1]);
}

static void fewer_revisions_from_the_same_entries_are_a_difference(void **)
{
    stop(0, 3, 5, 5, 5);
    stop(1, 3, 5, 5, 5);
    stop(2, 3, 6, 6, 6)->compares = true;
    claims[2].applied = 6;
    assert_int_equal(decide(3, false), REFUSAL_NONE);
    assert_string_equal(plan.uncompared, "1,2");
    claims[2].applied = 5;
    assert_int_equal(decide(3, false), REFUSAL_ETCD_DIFFERS);
    assert_string_equal(plan.refusal.other, "3");
    assert_string_equal(plan.refusal.detail, "1,2");
}

/* ---- random runs ---- */

static struct world {
    struct prng prng;
    uint32_t voters, present; /* Only the first `present` voters still have their folders. */
    bool is_quiet;            /* etcd has stopped cleanly, with no write under way */
    uint64_t acknowledged;    /* the highest revision that etcd has acknowledged to a client */
    uint64_t parted;          /* The second voter has other keys from this revision on. */
    struct process {
        bool has_heard[VOTERS_MAX], is_refused;
        uint64_t heard_ready[VOTERS_MAX];
        uint64_t founded; /* the digest of the plan by which it has founded the cluster; 0: none */
    } processes[VOTERS_MAX];
} world;

static uint64_t draw(uint64_t least, uint64_t most)
{
    return least + prng_below(&world.prng, most - least + 1);
}

/* Draws the state in which each member of etcd stops. A member acknowledges a write when it has
 * applied it. But after a crash, its database and its commit index on disk may be older than
 * that. */
static void stop_etcd(void)
{
    uint64_t decided = draw(0, ENTRIES);
    uint32_t first_holder = (uint32_t)draw(0, world.voters - 1);

    writes = (uint32_t)prng_next(&world.prng);
    for (uint32_t i = 0; i < world.voters; i++) {
        bool holds = (i + first_holder) % world.voters <= world.voters / 2;
        bool is_closed = world.is_quiet || draw(0, 1) == 0;
        uint64_t last = draw(holds ? decided : 0,
                             world.is_quiet ? decided : draw(decided, ENTRIES));
        uint64_t applied = (world.is_quiet && i == (world.voters - first_holder) % world.voters) ||
                                   draw(0, 1) == 0
                               ? min_u64(last, decided)
                               : draw(0, min_u64(last, decided));
        uint64_t commit = is_closed ? applied : draw(0, applied);

        world.acknowledged = max_u64(world.acknowledged,
                                     stop(i, world.voters, applied, applied, last)->revision);
        stop(i, world.voters, is_closed ? applied : draw(0, commit), commit, last)->compares = true;
    }
    for (uint32_t i = world.present; i < world.voters; i++)
        claims[0].lost[claims[0].lost_count++] = i + 1;
}

static void hear(uint32_t to, uint32_t from)
{
    world.processes[to].has_heard[from] = true;
    world.processes[to].heard_ready[from] = claims[from].ready;
}

/* Lets one member decide its next step from the claims that it has heard, which may be out of
 * date. */
static void step(uint32_t place)
{
    struct process *process = &world.processes[place];
    const struct takeover_claim *heard[VOTERS_MAX] = {&claims[place]};
    uint64_t ready[VOTERS_MAX];
    uint32_t count = 1;

    for (uint32_t i = 0; i < world.present; i++) {
        ready[i] = claims[i].ready;
        if (i == place || !process->has_heard[i])
            continue;
        claims[i].ready = process->heard_ready[i];
        heard[count++] = &claims[i];
    }
    process->is_refused = takeover_decide(heard, count, false, &plan) != 0;
    for (uint32_t i = 0; i < world.present; i++)
        claims[i].ready = ready[i];
    if (!process->is_refused && plan.step == TAKEOVER_COMPARE) {
        for (struct takeover_key_sum *at = plan.wanted.all;
             at < plan.wanted.all + plan.wanted.count; at++)
            at->sum = 2 * at->revision + (place == 1 && at->revision >= world.parted);
        claims[place].key_sums = plan.wanted;
    }
    if (!process->is_refused && plan.step == TAKEOVER_PREPARE)
        claims[place].ready = plan.digest;
    if (process->is_refused || plan.step != TAKEOVER_FOUND)
        return;
    process->founded = plan.digest;
    assert_true(plan.source->revision >= world.acknowledged);
    assert_string_equal(plan.uncompared, "");
    for (uint32_t i = 0; i < world.present; i++)
        assert_true(i == 1 || min_u64(claims[i].revision, claims[1].revision) < world.parted);
    for (uint32_t i = 0; i < world.present; i++)
        assert_int_equal(claims[i].ready, plan.digest);
}

/* Returns true if the members have founded a cluster. */
static bool run_seed(uint64_t seed)
{
    world = (struct world){.voters = seed % 2 == 0 ? 3 : 5, .is_quiet = seed % 3 == 0};
    prng_init(&world.prng, seed);
    world.present = world.voters - (uint32_t)(draw(0, 2) == 0 ? draw(1, world.voters / 2) : 0);
    stop_etcd();
    world.parted = seed % 15 == 1 ? draw(1, 4) : UINT64_MAX;
    claims[1].sum[1] = claims[1].revision >= world.parted;
    for (unsigned i = 0; i < 60; i++) {
        uint32_t place = (uint32_t)draw(0, world.present - 1);

        if (draw(0, 15) == 0) /* a crash */
            world.processes[place] = (struct process){.founded = world.processes[place].founded};
        hear(place, (uint32_t)draw(0, world.present - 1));
        step(place);
    }
    for (uint32_t i = 0; i < 3 * world.present; i++) {
        for (uint32_t from = 0; from < world.present; from++)
            hear(i % world.present, from);
        step(i % world.present);
    }
    for (uint32_t i = 0; i < world.present; i++) {
        assert_true(world.processes[i].is_refused == (world.processes[i].founded == 0));
        assert_int_equal(world.processes[i].founded, world.processes[0].founded);
    }
    assert_false(world.processes[0].is_refused && world.is_quiet && world.present == world.voters);
    return !world.processes[0].is_refused;
}

static void no_order_of_starts_loses_an_acknowledged_write(void **)
{
    unsigned founded = 0;

    for (uint64_t seed = 0; seed < 3000; seed++)
        founded += run_seed(seed);
    assert_in_range(founded, 1000, 2900);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_majority_waits_for_the_last_voter_but_not_for_a_learner),
        cmocka_unit_test(the_latest_folder_knows_the_members),
        cmocka_unit_test(writes_of_a_crashed_member_count_only_if_no_database_has_them),
        cmocka_unit_test(the_overruled_entries_of_a_former_leader_do_not_count),
        cmocka_unit_test(a_name_that_decree_cannot_use_becomes_the_id),
        cmocka_unit_test(fewer_revisions_from_the_same_entries_are_a_difference),
        cmocka_unit_test(no_order_of_starts_loses_an_acknowledged_write),
    };

    return cmocka_run_group_tests(tests, all_are_writes, NULL);
}
