/* SPDX-License-Identifier: MIT */
/* test_engine_offers.c -- tests that a member whose state may be wrong gives its checkpoint to
 * no peer.
 *
 * Three engines run in memory. n1 and n2 have different states. n3 has no digest, like a member
 * that waits for a checkpoint, so it cannot settle which is right. If n3 got a copy of n1's
 * state, those two would outvote n2, even if n2 is right.
 */
#include "stream_bed.h"

#define ELECTION_NS SECOND_NS

static struct node *const n1 = &nodes[0], *const n2 = &nodes[1], *const n3 = &nodes[2];
static uint64_t digests[4]; /* by the node's id */
static unsigned warnings_of_n1;

static uint64_t digest_of(void *context)
{
    return *(const uint64_t *)context;
}

static void on_difference(void *context, enum engine_difference difference, decree_node_id peer)
{
    assert_int_equal(difference, ENGINE_WITHHOLDS);
    assert_int_equal(peer, 3);
    warnings_of_n1 += context == n1;
}

static void compare_without_streams(struct engine_config *config,
                                    struct engine_members_config *members)
{
    members->compares = true;
    config->exchange = (struct machine_exchange){.local_begin = NULL};
    config->hooks.on_difference = on_difference;
}

/* n3 asks n1 again for slots that n1's journal no longer has. Returns true if n1 reads its checkpoint. */
static bool n1_offers(void)
{
    const struct journal_sink *sink = engine_journal_sink(n1->engine);
    unsigned before = n1->pieces_read;

    deliver(&(struct decree_message){
        .type = DECREE_CATCH_UP, .from = 3, .to = 1, .slot = 1, .last = 1, .count = 1});
    sink->fetched(sink->context, 3, NULL, 0);
    assert_true(n1->pieces_read == 0 || n1->piece_reader == 3);
    return n1->pieces_read > before;
}

static int begin_dispute(void **)
{
    found_cluster(3);
    on_open = compare_without_streams;
    warnings_of_n1 = 0;
    digests[1] = 11;
    digests[2] = 22;
    digests[3] = 0;
    for (unsigned i = 0; i < 3; i++) {
        nodes[i].checks = (struct engine_checks){.context = &digests[i + 1], .digest = digest_of};
        start_node(&nodes[i]);
    }
    run(25 * ELECTION_NS);
    assert_true(engine_comparison(n1->engine).is_disputed);
    return 0;
}

/* ---- tests ---- */

static void a_silent_opponent_still_counts_until_a_majority_agrees(void **)
{
    assert_false(n1_offers());
    crash_node(n2);
    run(10 * ELECTION_NS);
    assert_false(n1_offers());
    assert_int_equal(warnings_of_n1, 2);
    digests[3] = digests[1];
    run(2 * ELECTION_NS);
    assert_true(n1_offers());
}

static void a_restarted_opponent_still_counts_until_it_agrees(void **)
{
    crash_node(n2);
    digests[2] = 0;
    start_node(n2);
    run(10 * ELECTION_NS);
    assert_false(n1_offers());
    digests[2] = digests[1];
    run(2 * ELECTION_NS);
    assert_true(n1_offers());
}

static void an_opponent_that_concedes_counts_no_more(void **)
{
    engine_concede(n2->engine);
    crash_node(n2);
    digests[2] = 0;
    start_node(n2);
    run(2 * ELECTION_NS);
    assert_true(n1_offers());
}

static void on_changed(void *, int error, const struct roster_outcome *outcome)
{
    assert_int_equal(error, 0);
    assert_int_equal(outcome->refusal, ROSTER_ACCEPTED);
}

static void a_removed_opponent_counts_no_more(void **)
{
    static const struct roster_change removal = {.kind = ROSTER_REMOVE, .target_id = 2};

    crash_node(n2);
    assert_int_equal(engine_change(n1->engine, &removal, 10 * ELECTION_NS, on_changed, NULL), 0);
    run(10 * ELECTION_NS);
    assert_true(n1_offers());
}

static void on_lost(void *, int error, const struct roster_outcome *)
{
    assert_int_equal(error, DECREE_LOST);
}

static void an_undecided_change_ends_only_the_objection_of_the_voter_that_leaves(void **)
{
    crash_node(n2);
    crash_node(n3);
    run(5 * ELECTION_NS);
    for (decree_node_id id = 3; id >= 2; id--) {
        struct roster_change removal = {.kind = ROSTER_REMOVE, .target_id = id};

        assert_int_equal(engine_change(n1->engine, &removal, ELECTION_NS, on_lost, NULL), 0);
        run(2 * ELECTION_NS);
        assert_int_equal(engine_progress(n1->engine, 2).differs, id != 2);
    }
}

static void a_start_offers_nothing_before_its_first_comparison(void **)
{
    crash_node(n1);
    start_node(n1);
    for (unsigned i = 0; i < 100; i++) {
        run(STEP_NS);
        assert_false(n1_offers());
    }
}

static void a_transfer_that_has_begun_gets_no_further_piece(void **)
{
    deliver_of_member(&(struct member_message){.type = MEMBER_CHECKPOINT_ASK,
                                               .from = 3,
                                               .to = 1,
                                               .u.piece_ask = {.digest = 77, .count = 1}});
    assert_int_equal(n1->pieces_read, 0);
}

static void a_digest_that_is_unknown_at_times_does_not_delay_the_dispute(void **)
{
    crash_node(n1);
    start_node(n1);
    for (unsigned i = 0; i < 8; i++) {
        digests[2] = 22;
        run(2 * ELECTION_NS);
        digests[2] = 0;
        run(ELECTION_NS);
    }
    assert_true(engine_comparison(n1->engine).is_disputed);
    crash_node(n2);
    run(5 * ELECTION_NS);
    assert_false(engine_comparison(n1->engine).is_disputed);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin_dispute, stop_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_silent_opponent_still_counts_until_a_majority_agrees),
        TEST(a_restarted_opponent_still_counts_until_it_agrees),
        TEST(an_opponent_that_concedes_counts_no_more),
        TEST(a_removed_opponent_counts_no_more),
        TEST(an_undecided_change_ends_only_the_objection_of_the_voter_that_leaves),
        TEST(a_start_offers_nothing_before_its_first_comparison),
        TEST(a_transfer_that_has_begun_gets_no_further_piece),
        TEST(a_digest_that_is_unknown_at_times_does_not_delay_the_dispute),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
