/* SPDX-License-Identifier: MIT */
/* test_marks.c -- tests the kinds of votes in src/register/mark.h. It covers appends to a key
 * that also has explicitly named versions, absent keys, deletions, and lost votes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "floor.h"
#include "register_bed.h"
#include "registers_core.h"

static int open_bed(void **state)
{
    static const struct decree_registers_config config = {.seed = 1};
    struct bed *bed = malloc(sizeof(*bed));

    assert_non_null(bed);
    bed_init(bed, 3, &config);
    bed->runs = true;
    bed_start_all(bed);
    *state = bed;
    return 0;
}

static int close_bed(void **state)
{
    bed_release(*state);
    free(*state);
    return 0;
}

/* Waits for the answer, and lets its last messages arrive. */
static const struct bed_answer *expect(struct bed *bed, decree_node_id id, uint64_t name, int error)
{
    const struct bed_answer *answer = bed_await(bed, id, name);

    assert_non_null(answer);
    assert_int_equal(answer->error, error);
    bed_run(bed, 50 * BED_MS);
    return answer;
}

static void isolate(struct bed *bed, decree_node_id id)
{
    for (decree_node_id from = 1; from <= 3; from++)
        for (decree_node_id to = 1; to <= 3; to++)
            bed->links[from][to].cut = from == id || to == id;
}

static uint64_t delete_key(struct bed *bed, decree_node_id id)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_DELETE,
                                              .key = bed_key("k")};

    assert_int_equal(bed_request(bed, id, &request), 0);
    return request.name;
}

static unsigned count_in_history(struct bed *bed, decree_node_id id, const char *value)
{
    const struct bed_answer *answer = expect(bed, id, bed_history(bed, id, "k", 0, 0), 0);
    unsigned count = 0;

    for (uint32_t i = 0; i < answer->version_count; i++)
        count += strcmp(answer->values[i], value) == 0;
    return count;
}

/* A proposer from outside the cluster gets this value chosen by nodes 2 and 3. */
static void set_from_outside(struct bed *bed, uint64_t version, const char *text)
{
    struct decree_register_message message = {
        .type = DECREE_REGISTER_ACCEPT,
        .key = bed_key("k"),
        .version = version,
        .number = 1,
        .ballot = {UINT64_C(1) << 50, DECREE_REGISTER_OUTSIDER | 1},
        .value = decree_value_copy(text, (uint32_t)strlen(text))};

    for (message.to = 2; message.to <= 3; message.to++) {
        bed_send(bed, &message);
        bed_deliver(bed, 0, message.to, 0);
        bed_persist(bed, message.to, 0);
    }
    decree_value_unref(message.value);
}

/* Node 1 has a valid ballot for the key, but has missed that a client has set version 6 by name.
 * Its append must land at version 7, and only there: its first vote, at a lower version, must
 * never be chosen. */
static void test_an_append_lands_above_a_named_version_that_its_node_has_missed(void **state)
{
    struct bed *bed = *state;

    expect(bed, 1, bed_set(bed, 1, "k", "first", 0), 0);
    isolate(bed, 1);
    expect(bed, 2, bed_set(bed, 2, "k", "named", 6), 0);
    isolate(bed, 3);
    assert_int_equal(expect(bed, 1, bed_set(bed, 1, "k", "once", 0), 0)->versions[0], 7);
    isolate(bed, 2);
    assert_int_equal(count_in_history(bed, 3, "once"), 1);
    expect(bed, 3, bed_set(bed, 3, "k", "late", 2), 0); /* the versions below 6 can still be set */
}

static void test_a_node_that_has_seen_a_jump_gives_up_its_ballot(void **state)
{
    struct bed *bed = *state;
    uint64_t name;

    expect(bed, 1, bed_set(bed, 1, "k", "first", 0), 0);
    expect(bed, 2, bed_set(bed, 2, "k", "named", 6), 0);
    name = bed_set(bed, 1, "k", "once", 0);
    assert_int_equal(bed->links[1][3].messages[0].type, DECREE_REGISTER_PREPARE);
    assert_int_equal(expect(bed, 1, name, 0)->versions[0], 7);
}

/* An outside proposer sets version 6 at nodes 2 and 3. Node 1 then begins an append, which tries
 * version 2, and for which only node 1 has voted so far. Returns the name of that request. */
static uint64_t try_below_an_outsider(struct bed *bed)
{
    expect(bed, 1, bed_set(bed, 1, "k", "first", 0), 0);
    set_from_outside(bed, 6, "6");
    bed->nodes[1].hangs = true;
    return bed_set(bed, 1, "k", "once", 0);
}

static void test_a_vote_in_a_hole_is_sealed_before_the_append_goes_on(void **state)
{
    struct bed *bed = *state;

    assert_int_equal(expect(bed, 1, try_below_an_outsider(bed), 0)->versions[0], 7);
    bed->nodes[1].hangs = false;
    isolate(bed, 2);
    assert_int_equal(count_in_history(bed, 3, "once"), 1);
}

static void test_an_append_that_is_completed_below_an_outsider_is_not_acknowledged(void **state)
{
    struct bed *bed = *state;
    uint64_t name = try_below_an_outsider(bed);

    bed->nodes[1].hangs = false;
    isolate(bed, 3);
    expect(bed, 1, name, DECREE_LOST);
    assert_int_equal(count_in_history(bed, 2, "once"), 1);
}

static void test_an_outsider_may_have_completed_the_append(void **state)
{
    struct bed *bed = *state;
    uint64_t name;

    expect(bed, 1, bed_set(bed, 1, "k", "first", 0), 0);
    name = bed_set(bed, 1, "k", "7", 0);
    set_from_outside(bed, 2, "7");
    expect(bed, 1, name, DECREE_LOST);
    assert_int_equal(count_in_history(bed, 2, "7"), 1);
}

static void test_absent_keys_leave_nothing(void **state)
{
    struct bed *bed = *state;
    uint64_t records = bed->nodes[1].journal_count;

    expect(bed, 1, bed_get(bed, 1, "k", 0), DECREE_NOT_FOUND);
    expect(bed, 1, bed_get(bed, 1, "k", 3), DECREE_NOT_FOUND);
    expect(bed, 1, bed_history(bed, 1, "k", 0, 0), DECREE_NOT_FOUND);
    expect(bed, 1, bed_forget(bed, 1, "k", 3), DECREE_NOT_FOUND);
    expect(bed, 1, bed_cas(bed, 1, "k", 3, "v"), DECREE_CONFLICT);
    expect(bed, 1, delete_key(bed, 1), DECREE_NOT_FOUND);
    for (decree_node_id id = 1; id <= 3; id++) {
        assert_int_equal(registers_kept_bytes(bed->nodes[id].registers), 0);
        assert_int_equal(bed->nodes[id].journal_count, records);
    }
}

/* Sends node 1 a prepare from a proposer outside the cluster, and returns the type of its
 * answer. */
static enum decree_register_message_type prepare_from_outside(struct bed *bed, unsigned number,
                                                              uint64_t round)
{
    struct decree_register_message message = {.type = DECREE_REGISTER_PREPARE,
                                              .to = 1,
                                              .version = 1,
                                              .number = 1,
                                              .ballot = {round, DECREE_REGISTER_OUTSIDER | 1}};
    char key[16];

    snprintf(key, sizeof(key), "k%u", number);
    message.key = bed_key(key);
    bed_send(bed, &message);
    bed_deliver(bed, 0, 1, 0);
    bed_persist(bed, 1, 0);
    assert_int_equal(bed->links[1][0].count, 1);
    message.type = bed->links[1][0].messages[0].type;
    bed_drop(bed, 1, 0, 0);
    return message.type;
}

static void test_promises_for_absent_keys_are_freed_and_kept(void **state)
{
    struct decree_register_event rewrite = {.type = DECREE_REGISTER_EVENT_REWRITE};
    struct bed *bed = *state;
    const struct bed_node *node = &bed->nodes[1];
    uint64_t first;

    for (unsigned number = 0; number < 5 * FLOOR_CELLS_MIN; number++)
        assert_int_equal(prepare_from_outside(bed, number, 5), DECREE_REGISTER_PROMISE);
    assert_true(node->registers->cells.count < 2 * FLOOR_CELLS_MIN);
    assert_int_equal(prepare_from_outside(bed, 0, 4), DECREE_REGISTER_REFUSED);
    first = node->journal_count + 1;
    assert_int_equal(bed_step(bed, 1, &rewrite), 0);
    do
        bed_persist(bed, 1, 0);
    while (decree_registers_is_rewriting(node->registers));
    bed_persist(bed, 1, 0);
    bed_crash(bed, 1);
    bed_cut(bed, 1, first);
    assert_int_equal(bed_start(bed, 1), 0);
    assert_true(node->journal_count < 2 * FLOOR_CELLS_MIN);
    assert_int_equal(prepare_from_outside(bed, 1, 4), DECREE_REGISTER_REFUSED);
    assert_int_equal(prepare_from_outside(bed, 1, 6), DECREE_REGISTER_PROMISE);
    assert_int_equal(expect(bed, 1, bed_set(bed, 1, "k2", "v", 0), 0)->rounds, 2);
}

static void test_a_compare_finds_a_key_that_its_node_has_missed(void **state)
{
    struct bed *bed = *state;

    isolate(bed, 1);
    expect(bed, 2, bed_set(bed, 2, "k", "a", 0), 0);
    isolate(bed, 3);
    assert_int_equal(expect(bed, 1, bed_cas(bed, 1, "k", 1, "b"), 0)->versions[0], 2);
}

static void test_an_absent_node_does_not_bring_a_deleted_key_back(void **state)
{
    struct bed *bed = *state;

    expect(bed, 3, bed_set(bed, 3, "k", "a", 0), 0);
    expect(bed, 3, bed_set(bed, 3, "k", "b", 0), 0);
    isolate(bed, 3);
    assert_int_equal(expect(bed, 1, delete_key(bed, 1), 0)->versions[0], 3);
    bed_crash(bed, 2);
    assert_int_equal(bed_start(bed, 2), 0);
    isolate(bed, 1);
    expect(bed, 3, bed_get(bed, 3, "k", 1), DECREE_COMPACTED);
    assert_int_equal(expect(bed, 3, bed_cas(bed, 3, "k", 2, "c"), DECREE_CONFLICT)->version_count,
                     0);
    expect(bed, 3, bed_get(bed, 3, "k", 0), DECREE_NOT_FOUND);
    expect(bed, 3, bed_history(bed, 3, "k", 0, 0), DECREE_NOT_FOUND);
    expect(bed, 3, delete_key(bed, 3), DECREE_NOT_FOUND);
    assert_int_equal(expect(bed, 3, bed_cas(bed, 3, "k", 0, "d"), 0)->versions[0], 4);
    assert_int_equal(expect(bed, 2, bed_history(bed, 2, "k", 0, 0), 0)->version_count, 1);
}

static void split_off_4_and_5(struct bed *bed, bool is_split)
{
    for (decree_node_id from = 1; from <= 5; from++)
        for (decree_node_id to = 1; to <= 5; to++)
            bed->links[from][to].cut = is_split && (from > 3) != (to > 3);
}

static void test_a_refusal_alone_does_not_show_a_deleted_version(void **state)
{
    struct bed *bed = *state;
    struct decree_register_message rival = {.type = DECREE_REGISTER_PREPARE,
                                            .from = 2,
                                            .to = 5,
                                            .number = 1,
                                            .key = bed_key("k"),
                                            .ballot = {.round = UINT64_C(1) << 40, .node = 2}};
    uint64_t name;

    bed_release(bed);
    bed_init(bed, 5, &(struct decree_registers_config){.seed = 1});
    bed->runs = true;
    bed_start_all(bed);
    expect(bed, 5, bed_set(bed, 5, "k", "a", 0), 0);
    bed_send(bed, &rival);
    bed_drain(bed);
    split_off_4_and_5(bed, true);
    expect(bed, 1, delete_key(bed, 1), 0);
    name = bed_set(bed, 4, "k", "b", 1);
    bed_drain(bed);
    assert_null(bed_answer(bed, 4, name));
    split_off_4_and_5(bed, false);
    expect(bed, 4, name, DECREE_COMPACTED);
}

static void lose_everywhere(struct bed *bed, uint64_t version)
{
    for (decree_node_id id = 1; id <= 3; id++) {
        const struct bed_node *node = &bed->nodes[id];
        struct register_record record;

        bed_persist(bed, id, 0);
        bed_crash(bed, id);
        bed_doubt(bed, id);
        for (uint64_t i = 0; i < node->damaged_count; i++)
            if (register_record_decode(node->damaged[i].value, &record) && record.value_size > 0 &&
                record.version == version)
                bed_lose(bed, id, i + 1);
        assert_int_equal(bed_start(bed, id), 0);
    }
}

/* All nodes lose their votes for version 2. Node 1 has no record that it was decided either. The
 * nodes are repaired one after the other, so node 1 votes again before the others have begun
 * their repairs. */
static void test_a_version_that_is_damaged_everywhere_gets_no_second_value(void **state)
{
    struct bed *bed = *state;

    expect(bed, 1, bed_set(bed, 1, "k", "a", 0), 0);
    expect(bed, 1, bed_set(bed, 1, "k", "b", 0), 0);
    lose_everywhere(bed, 2);
    for (decree_node_id id = 1; id <= 3; id++) {
        bed_begin_repair(bed, id);
        bed_run(bed, 2000 * BED_MS);
        assert_true(registers_are_repaired(bed->nodes[id].registers));
        assert_int_equal(bed->nodes[id].registers->losses, 1);
        bed_end_doubt(bed, id);
    }
    expect(bed, 1, bed_get(bed, 1, "k", 0), DECREE_CORRUPT);
    expect(bed, 2, bed_set(bed, 2, "k", "second", 2), DECREE_CORRUPT);
    expect(bed, 2, bed_cas(bed, 2, "k", 1, "second"), DECREE_CORRUPT);
    assert_int_equal(expect(bed, 3, bed_set(bed, 3, "k", "c", 0), 0)->versions[0], 3);
    assert_int_equal(expect(bed, 3, bed_history(bed, 3, "k", 0, 0), 0)->version_count, 1);
    expect(bed, 3, bed_history(bed, 3, "k", 2, 0), DECREE_CORRUPT);
    assert_string_equal(expect(bed, 3, bed_history(bed, 3, "k", 3, 0), 0)->values[0], "c");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_bed, close_bed)

/* Each of these sets leaves a blank behind the version before it. */
static void test_a_blank_is_no_kept_version(void **)
{
    static struct bed bed;

    bed_init(&bed, 3, &(struct decree_registers_config){.seed = 1, .keep_versions = 4});
    bed_start_all(&bed);
    for (uint64_t version = 10; version <= 60; version += 10)
        assert_int_equal(bed_await(&bed, 1, bed_set(&bed, 1, "k", "v", version))->error, 0);
    bed_run(&bed, 100 * BED_MS);
    assert_int_equal(bed_await(&bed, 2, bed_history(&bed, 2, "k", 0, 0))->version_count, 4);
    assert_int_equal(bed_await(&bed, 2, bed_get(&bed, 2, "k", 30))->error, 0);
    assert_int_equal(bed_await(&bed, 2, bed_get(&bed, 2, "k", 20))->error, DECREE_COMPACTED);
    bed_release(&bed);
}

/* After a compaction the journal lacks the vote for that version. A restart must remember the version anyway. */
static void test_a_compacted_version_counts_as_named_after_a_restart(void **state)
{
    struct bed *bed = *state;
    const struct bed_link *answers = &bed->links[2][1];
    struct decree_register_message question = {.type = DECREE_REGISTER_PREPARE,
                                               .from = 1,
                                               .to = 2,
                                               .key = bed_key("k"),
                                               .number = 1,
                                               .ballot = {UINT64_C(1) << 50, 1}};
    uint64_t compaction;

    expect(bed, 1, bed_set(bed, 1, "k", "named", 6), 0);
    compaction = bed->nodes[2].journal_count + 1;
    expect(bed, 1, bed_set(bed, 1, "k", "next", 0), 0);
    expect(bed, 1, bed_forget(bed, 1, "k", 7), 0);
    bed_crash(bed, 2);
    bed_cut(bed, 2, compaction);
    assert_int_equal(bed_start(bed, 2), 0);
    bed_drain(bed);
    bed_send(bed, &question);
    assert_int_equal(bed_deliver(bed, 1, 2, 0), 0);
    assert_int_equal(bed_persist(bed, 2, 0), 0);
    assert_int_equal(answers->count, 1);
    assert_int_equal(answers->messages[0].next, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_append_lands_above_a_named_version_that_its_node_has_missed),
        TEST(test_a_node_that_has_seen_a_jump_gives_up_its_ballot),
        TEST(test_a_vote_in_a_hole_is_sealed_before_the_append_goes_on),
        TEST(test_an_append_that_is_completed_below_an_outsider_is_not_acknowledged),
        TEST(test_an_outsider_may_have_completed_the_append),
        TEST(test_absent_keys_leave_nothing),
        TEST(test_promises_for_absent_keys_are_freed_and_kept),
        TEST(test_a_compare_finds_a_key_that_its_node_has_missed),
        TEST(test_an_absent_node_does_not_bring_a_deleted_key_back),
        TEST(test_a_refusal_alone_does_not_show_a_deleted_version),
        TEST(test_a_version_that_is_damaged_everywhere_gets_no_second_value),
        cmocka_unit_test(test_a_blank_is_no_kept_version),
        TEST(test_a_compacted_version_counts_as_named_after_a_restart),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
