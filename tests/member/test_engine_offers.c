/* SPDX-License-Identifier: MIT */
/* test_engine_offers.c -- tests that a member whose state may be wrong gives its checkpoint to
 * no peer.
 *
 * Three engines run in memory. n1 and n2 have different states. n3 has no digest, like a member
 * that waits for a checkpoint, so it cannot settle which is right. If n3 got a copy of n1's
 * state, those two would outvote n2, even if n2 is right.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine_compare.h"
#include "engine_members.h"

#define NODES 3u
#define HEARTBEAT_NS UINT64_C(100000000)
#define ELECTION_NS (10 * HEARTBEAT_NS)
#define RECORDS_MAX 4096u
#define LETTERS_MAX 256u
#define PVALUES_MAX 16u

struct node {
    struct journal journal; /* must be first: its address is cast to the node */
    struct engine *engine;  /* NULL while the node is down */
    struct standing standing;
    uint64_t digest;
    unsigned starts, pieces_read, warnings;
    uint32_t record_count;
    struct decree_record records[RECORDS_MAX];
};

struct letter {
    struct decree_message message;
    struct decree_pvalue pvalues[PVALUES_MAX];
};

static struct node nodes[NODES];
static struct node *const n1 = &nodes[0], *const n2 = &nodes[1], *const n3 = &nodes[2];
static struct letter letters[LETTERS_MAX];
static uint32_t letters_sent, letters_delivered;
static uint64_t now_ns;

/* ---- ports ---- */

static void append(struct journal *journal, const struct decree_record *records, uint32_t count,
                   decree_lsn sync_lsn)
{
    struct node *node = (struct node *)journal;
    const struct journal_sink *sink = engine_journal_sink(node->engine);

    (void)sync_lsn;
    for (uint32_t i = 0; i < count; i++) {
        assert_true(node->record_count < RECORDS_MAX);
        node->records[node->record_count++] = records[i];
        decree_value_ref(records[i].pvalue.command.value);
    }
    sink->persisted(sink->context, node->record_count);
}

static void fetch(struct journal *journal, const struct decree_fetch *wanted)
{
    (void)journal;
    (void)wanted;
}

static void read_checkpoint(struct journal *journal, decree_node_id to, uint64_t digest,
                            uint64_t offset)
{
    (void)digest;
    (void)offset;
    assert_int_equal(to, 3);
    ((struct node *)journal)->pieces_read++;
}

static void keep_members(struct journal *journal, const struct journal_members *members)
{
    assert_int_equal(standing_decode(members->contents, &((struct node *)journal)->standing), 0);
}

static void send_message(struct transport *port, const struct peer_message *message)
{
    struct letter *letter = &letters[letters_sent++ % LETTERS_MAX];

    (void)port;
    assert_true(letters_sent - letters_delivered < LETTERS_MAX);
    letter->message = *message->u.paxos;
    assert_true(letter->message.pvalue_count <= PVALUES_MAX);
    for (uint32_t i = 0; i < letter->message.pvalue_count; i++) {
        letter->pvalues[i] = letter->message.pvalues[i];
        decree_value_ref(letter->pvalues[i].command.value);
    }
    letter->message.pvalues = letter->pvalues;
}

static void flush(struct transport *port)
{
    (void)port;
}

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot;
    (void)data;
    (void)size;
    return context;
}

static uint64_t digest_of(void *context)
{
    return ((struct node *)context)->digest;
}

static void on_difference(void *context, enum engine_difference difference, decree_node_id peer)
{
    assert_int_equal(difference, ENGINE_WITHHOLDS);
    assert_int_equal(peer, 3);
    ((struct node *)context)->warnings++;
}

static const struct journal_ops journal_ops = {.append = append,
                                               .fetch = fetch,
                                               .read_checkpoint = read_checkpoint,
                                               .keep_members = keep_members};
static const struct transport_ops transport_ops = {.send = send_message, .flush = flush};
static struct transport transport = {&transport_ops};

/* ---- the cluster ---- */

static void deliver(const struct decree_message *message)
{
    struct engine *engine = nodes[message->to - 1].engine;
    struct peer_message wrapped = {PEER_PAXOS, {.paxos = message}};

    if (engine != NULL)
        engine_transport_sink(engine)->message(engine_transport_sink(engine)->context, &wrapped);
}

static void deliver_all(void)
{
    while (letters_delivered < letters_sent) {
        const struct letter *letter = &letters[letters_delivered++ % LETTERS_MAX];

        deliver(&letter->message);
        for (uint32_t i = 0; i < letter->message.pvalue_count; i++)
            decree_value_unref(letter->pvalues[i].command.value);
    }
}

static void run(uint64_t duration_ns)
{
    for (uint64_t end_ns = now_ns + duration_ns; now_ns < end_ns; deliver_all()) {
        now_ns += HEARTBEAT_NS / 10;
        for (struct node *node = nodes; node < nodes + NODES; node++) {
            if (node->engine == NULL)
                continue;
            engine_set_now(node->engine, now_ns);
            engine_turn(node->engine);
        }
    }
}

static void forget_records(struct node *node)
{
    while (node->record_count > 0)
        decree_value_unref(node->records[--node->record_count].pvalue.command.value);
}

static void start(struct node *node)
{
    decree_node_id id = node->standing.self;
    struct engine_members_config members = {
        .standing = &node->standing,
        .contact = &node->standing.roster.members[id - 1].contact,
        .folder = 100 + id,
        .compares = true};
    struct engine_config config = {.core = {.heartbeat_every_ns = HEARTBEAT_NS,
                                            .suspect_after_ns = ELECTION_NS,
                                            .seed = 1000 * ++node->starts + id},
                                   .members = &members,
                                   .machine = {.apply = apply},
                                   .hooks = {.context = node, .on_difference = on_difference}};
    struct journal_members kept;

    assert_int_equal(engine_open(&node->engine, &config), 0);
    engine_set_checks(node->engine, &(struct engine_checks){.context = node, .digest = digest_of});
    engine_set_now(node->engine, now_ns);
    if (node->standing.doubt != 0) {
        forget_records(node);
        engine_salvage_end(node->engine, 0);
    }
    for (uint32_t i = 0; i < node->record_count; i++)
        assert_int_equal(engine_restore(node->engine, &node->records[i]), 0);
    assert_int_equal(engine_prepare(node->engine, &kept), 0);
    if (kept.contents != NULL)
        keep_members(&node->journal, &kept);
    decree_value_unref(kept.contents);
    engine_start(node->engine, &node->journal, &transport);
}

static void stop(struct node *node)
{
    engine_close(node->engine);
    node->engine = NULL;
}

/* n3 asks n1 again for slots that n1's journal no longer has. Returns true if n1 reads its checkpoint. */
static bool n1_offers(void)
{
    const struct journal_sink *sink = engine_journal_sink(n1->engine);
    unsigned before = n1->pieces_read;

    deliver(&(struct decree_message){
        .type = DECREE_CATCH_UP, .from = 3, .to = 1, .slot = 1, .last = 1, .count = 1});
    sink->fetched(sink->context, 3, NULL, 0);
    return n1->pieces_read > before;
}

static int begin_dispute(void **state)
{
    (void)state;
    memset(nodes, 0, sizeof(nodes));
    now_ns = ELECTION_NS;
    n1->digest = 11;
    n2->digest = 22;
    for (uint32_t i = 0; i < NODES; i++) {
        struct roster *roster = &nodes[i].standing.roster;

        nodes[i].journal.ops = &journal_ops;
        nodes[i].standing.self = i + 1;
        nodes[i].standing.fresh = true;
        roster_init(roster, NODES, (struct roster_quorums){0, 0});
        for (uint32_t k = 0; k < NODES; k++)
            (void)snprintf(roster->members[k].contact.name, ROSTER_NAME_BYTES, "n%u", k + 1);
        start(&nodes[i]);
    }
    run(25 * ELECTION_NS);
    assert_true(engine_comparison(n1->engine).is_disputed);
    return 0;
}

static int stop_all(void **state)
{
    (void)state;
    for (struct node *node = nodes; node < nodes + NODES; node++) {
        stop(node);
        forget_records(node);
    }
    deliver_all();
    return 0;
}

/* ---- tests ---- */

static void a_silent_opponent_still_counts_until_a_majority_agrees(void **state)
{
    (void)state;
    assert_false(n1_offers());
    stop(n2);
    run(10 * ELECTION_NS);
    assert_false(n1_offers());
    assert_int_equal(n1->warnings, 2);
    n3->digest = n1->digest;
    run(2 * ELECTION_NS);
    assert_true(n1_offers());
}

static void a_restarted_opponent_still_counts_until_it_agrees(void **state)
{
    (void)state;
    stop(n2);
    n2->digest = 0;
    start(n2);
    run(10 * ELECTION_NS);
    assert_false(n1_offers());
    n2->digest = n1->digest;
    run(2 * ELECTION_NS);
    assert_true(n1_offers());
}

static void an_opponent_that_concedes_counts_no_more(void **state)
{
    (void)state;
    engine_concede(n2->engine);
    stop(n2);
    n2->digest = 0;
    start(n2);
    run(2 * ELECTION_NS);
    assert_true(n1_offers());
}

static void on_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    (void)argument;
    assert_int_equal(error, 0);
    assert_int_equal(outcome->refusal, ROSTER_ACCEPTED);
}

static void a_removed_opponent_counts_no_more(void **state)
{
    static const struct roster_change removal = {.kind = ROSTER_REMOVE, .target_id = 2};

    (void)state;
    stop(n2);
    assert_int_equal(engine_change(n1->engine, &removal, 10 * ELECTION_NS, on_changed, NULL), 0);
    run(10 * ELECTION_NS);
    assert_true(n1_offers());
}

static void on_lost(void *argument, int error, const struct roster_outcome *outcome)
{
    (void)argument;
    (void)outcome;
    assert_int_equal(error, DECREE_LOST);
}

static void an_undecided_change_ends_only_the_objection_of_the_voter_that_leaves(void **state)
{
    (void)state;
    stop(n2);
    stop(n3);
    run(5 * ELECTION_NS);
    for (decree_node_id id = 3; id >= 2; id--) {
        struct roster_change removal = {.kind = ROSTER_REMOVE, .target_id = id};

        assert_int_equal(engine_change(n1->engine, &removal, ELECTION_NS, on_lost, NULL), 0);
        run(2 * ELECTION_NS);
        assert_int_equal(engine_progress(n1->engine, 2).differs, id != 2);
    }
}

static void a_start_offers_nothing_before_its_first_comparison(void **state)
{
    (void)state;
    stop(n1);
    start(n1);
    for (unsigned i = 0; i < 100; i++) {
        run(HEARTBEAT_NS / 10);
        assert_false(n1_offers());
    }
}

static void a_transfer_that_has_begun_gets_no_further_piece(void **state)
{
    (void)state;
    deliver(&(struct decree_message){
        .type = DECREE_CHECKPOINT_ASK, .from = 3, .to = 1, .round = 77, .count = 1});
    assert_int_equal(n1->pieces_read, 0);
}

static void a_digest_that_is_unknown_at_times_does_not_delay_the_dispute(void **state)
{
    (void)state;
    stop(n1);
    start(n1);
    for (unsigned i = 0; i < 8; i++) {
        n2->digest = 22;
        run(2 * ELECTION_NS);
        n2->digest = 0;
        run(ELECTION_NS);
    }
    assert_true(engine_comparison(n1->engine).is_disputed);
    stop(n2);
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
