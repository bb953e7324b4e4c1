/* SPDX-License-Identifier: MIT */
/* test_members.c -- tests how registers move to other voters, and how a node is repaired: the
 * pages of a copy, the fence, and salvaged records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "register_bed.h"
#include "register_numbers.h"
#include "registers_core.h"

static void begin(struct bed *bed, uint32_t count, uint32_t voters, uint32_t value_bytes_max)
{
    struct decree_registers_config config = {.seed = 1, .value_bytes_max = value_bytes_max};

    bed_init(bed, count, &config);
    bed_first_voters(bed, voters, 0, 0);
    bed_inform_all(bed);
    bed_start_all(bed);
}

static const struct bed_answer *expect(struct bed *bed, decree_node_id id, uint64_t name, int error)
{
    const struct bed_answer *answer = bed_await(bed, id, name);

    assert_non_null(answer);
    assert_int_equal(answer->error, error);
    return answer;
}

static void restart(struct bed *bed, decree_node_id id)
{
    bed_crash(bed, id);
    assert_int_equal(bed_start(bed, id), 0);
    assert_int_equal(bed_persist(bed, id, 0), 0);
}

/* Node 1 sets versions of the keys "0", "1", ... on its own; then a move to node 2 begins. */
static void fill_and_move(struct bed *bed, uint32_t keys, uint32_t versions,
                          uint32_t value_bytes_max)
{
    begin(bed, 2, 0x1, value_bytes_max);
    bed->links[1][2].cut = true;
    for (uint32_t i = 0; i < keys * versions; i++) {
        char key[16];

        snprintf(key, sizeof(key), "%u", i % keys);
        expect(bed, 1, bed_set(bed, 1, key, "value", 0), 0);
    }
    bed_run(bed, 50 * BED_MS);
    bed->links[1][2].cut = false;
    bed_move(bed, 0x2, 0, 0);
    bed_inform(bed, 2, &bed->latest);
}

static void pull_pages(struct bed *bed, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        bed_persist(bed, 2, 0);
        bed_deliver(bed, 2, 1, 0);
        bed_persist(bed, 1, 0);
        bed_deliver(bed, 1, 2, 0);
    }
}

/* Completes the move, and crashes both nodes. Only node 2 restarts, so only its journal is left. */
static void end_move(struct bed *bed)
{
    bed_run(bed, 1000 * BED_MS);
    assert_true(registers_have_moved(bed->nodes[2].registers));
    bed_settle(bed);
    bed_inform_all(bed);
    bed_crash(bed, 1);
    restart(bed, 2);
}

static void assert_versions(const struct bed *bed, uint32_t keys, uint32_t versions)
{
    const struct decree_registers *registers = bed->nodes[2].registers;

    assert_int_equal(registers->cells.count, keys);
    for (const struct cell *cell = registers->newest_cell; cell != NULL; cell = cell->next) {
        assert_int_equal(cell->count, versions);
        for (uint64_t version = 1; version <= versions; version++)
            assert_true(cell_find(cell, version)->decided);
    }
}

static void assert_bounded(void *context, decree_node_id,
                           const struct decree_register_effects *effects)
{
    const struct bed *bed = context;
    uint32_t prepares = 0;

    assert_true(effects->record_count <= 2048);
    for (uint32_t i = 0; i < effects->message_count; i++)
        prepares += effects->messages[i].type == DECREE_REGISTER_PREPARE;
    assert_true(prepares <= COPY_RESOLUTIONS_MAX);
    for (uint32_t i = 0; i < effects->message_count; i++)
        if (effects->messages[i].value != NULL)
            assert_true(effects->messages[i].value->size <= bed->config.value_bytes_max);
}

/* After its restart, node 1 knows none of its own decisions. */
static void test_many_undecided_votes_move_in_bounded_turns(void **state)
{
    struct bed *bed = *state;

    fill_and_move(bed, 3000, 3, 1u << 20);
    restart(bed, 1);
    bed->context = bed;
    bed->on_effects = assert_bounded;
    end_move(bed);
    assert_versions(bed, 3000, 3);
}

static void test_source_restarts_between_small_pages(void **state)
{
    struct bed *bed = *state;

    fill_and_move(bed, 4, 3, 5);
    bed->context = bed;
    bed->on_effects = assert_bounded;
    pull_pages(bed, 12);
    restart(bed, 1);
    end_move(bed);
    assert_versions(bed, 4, 3);
}

static void test_source_compacts_between_pages(void **state)
{
    struct bed *bed = *state;
    struct decree_register_event compact = {.type = DECREE_REGISTER_EVENT_MESSAGE,
                                            .u.message = {.type = DECREE_REGISTER_COMPACT,
                                                          .from = 2,
                                                          .to = 1,
                                                          .key = bed_key("0"),
                                                          .version = 9,
                                                          .first = 1}};

    fill_and_move(bed, 1, 10, 20);
    pull_pages(bed, 3);
    bed_step(bed, 1, &compact);
    end_move(bed);
    expect(bed, 2, bed_set(bed, 2, "0", "other", 8), DECREE_COMPACTED);
    expect(bed, 2, bed_get(bed, 2, "0", 9), 0);
}

static void test_pages_and_reports_wait_for_the_disk(void **state)
{
    struct bed *bed = *state;

    fill_and_move(bed, 1, 1, 0);
    bed_persist(bed, 2, 0);
    bed_deliver(bed, 2, 1, 0);
    assert_int_equal(bed->links[1][2].count, 0);
    bed_persist(bed, 1, 0);
    bed_deliver(bed, 1, 2, 0);
    pull_pages(bed, 1);
    assert_false(registers_have_moved(bed->nodes[2].registers));
    assert_int_equal(bed->nodes[2].sync_number, bed->nodes[2].journal_count);
    bed_persist(bed, 2, 0);
    assert_true(registers_have_moved(bed->nodes[2].registers));
}

static void test_a_second_copy_appends_nothing(void **state)
{
    struct bed *bed = *state;
    uint64_t records;

    fill_and_move(bed, 5, 3, 0);
    bed_run(bed, 100 * BED_MS);
    records = bed->nodes[2].journal_count;
    restart(bed, 2);
    assert_false(registers_have_moved(bed->nodes[2].registers));
    bed_run(bed, 100 * BED_MS);
    assert_true(registers_have_moved(bed->nodes[2].registers));
    assert_int_equal(bed->nodes[2].journal_count, records + 1); /* the boot record */
}

static void test_an_invalid_page_is_pulled_again(void **state)
{
    struct bed *bed = *state;
    struct decree_register_message *page;

    fill_and_move(bed, 2, 2, 0);
    pull_pages(bed, 1);
    bed_deliver(bed, 2, 1, 0);
    page = &bed->links[1][2].messages[0];
    decree_value_unref(page->value);
    page->value = decree_value_copy("\2\0\0\0\1\7", 6); /* a boot record */
    end_move(bed);
    assert_versions(bed, 2, 2);
}

static void test_the_fence_survives_a_cut(void **state)
{
    struct bed *bed = *state;
    struct decree_register_event rewrite = {.type = DECREE_REGISTER_EVENT_REWRITE};
    uint64_t first;

    fill_and_move(bed, 1, 1, 0);
    bed_drain(bed);
    first = bed->nodes[1].journal_count + 1;
    bed_step(bed, 1, &rewrite);
    bed_drain(bed);
    bed_crash(bed, 1);
    bed_cut(bed, 1, first);
    restart(bed, 1);
    assert_null(bed_await(bed, 1, bed_get(bed, 1, "0", 0)));
}

static void test_requests_wait_until_the_node_is_a_member(void **state)
{
    static const decree_node_id others[] = {INT32_MAX, 1};
    struct bed *bed = *state;
    struct register_members without = {.era = 0};
    uint64_t name;

    begin(bed, 2, 0x3, 0);
    assert_true(membership_init(&without.now, others, 2, 1));
    assert_true(membership_set_quorums(&without.now, 0, 0));
    bed_inform(bed, 2, &without);
    name = bed_set(bed, 2, "k", "a", 0);
    assert_null(bed_await(bed, 1, bed_get(bed, 1, "k", 0)));
    assert_null(bed_answer(bed, 2, name));
    bed_inform_all(bed);
    expect(bed, 2, name, 0);
}

static void lose_all_of_kind(struct bed *bed, decree_node_id id, enum register_record_kind kind)
{
    bed_crash(bed, id);
    bed_doubt(bed, id);
    for (uint64_t i = 0; i < bed->nodes[id].damaged_count; i++)
        if (bed->nodes[id].damaged[i].value->data[0] == kind)
            bed_lose(bed, id, i + 1);
    restart(bed, id);
    bed_begin_repair(bed, id);
}

static void test_the_fence_outlasts_a_damaged_journal(void **state)
{
    struct bed *bed = *state;

    fill_and_move(bed, 1, 1, 0);
    bed_drain(bed);
    lose_all_of_kind(bed, 1, REGISTER_BOOT);
    bed_run(bed, 1000 * BED_MS);
    assert_true(registers_are_salvaged(bed->nodes[1].registers));
    bed_end_doubt(bed, 1);
    restart(bed, 1);
    assert_null(bed_await(bed, 1, bed_get(bed, 1, "0", 0)));
}

static void test_a_compaction_and_its_decision_are_whole_at_different_nodes(void **state)
{
    struct bed *bed = *state;

    begin(bed, 2, 0x3, 0);
    expect(bed, 1, bed_set(bed, 1, "k", "a", 0), 0);
    expect(bed, 1, bed_set(bed, 1, "k", "b", 0), 0);
    expect(bed, 1, bed_forget(bed, 1, "k", 2), 0);
    lose_all_of_kind(bed, 1, REGISTER_DECIDED);
    lose_all_of_kind(bed, 2, REGISTER_COMPACT);
    bed_run(bed, 1000 * BED_MS);
    for (decree_node_id id = 1; id <= 2; id++) {
        assert_true(registers_are_repaired(bed->nodes[id].registers));
        bed_end_doubt(bed, id);
        restart(bed, id);
        assert_int_equal(bed->nodes[id].registers->newest_cell->first, 2);
    }
    assert_string_equal(expect(bed, 2, bed_get(bed, 2, "k", 0), 0)->values[0], "b");
}

static void test_salvaged_records_are_appended_in_slices(void **state)
{
    struct bed *bed = *state;
    struct decree_register_event rewrite = {.type = DECREE_REGISTER_EVENT_REWRITE};

    fill_and_move(bed, 600, 2, 0);
    end_move(bed);
    lose_all_of_kind(bed, 2, REGISTER_BOOT);
    assert_int_equal(registers_incarnation(bed->nodes[2].registers), 3);
    bed_step(bed, 2, &rewrite);
    while (!registers_are_salvaged(bed->nodes[2].registers)) {
        assert_int_not_equal(bed->nodes[2].sync_number, 0);
        bed_persist(bed, 2, bed->nodes[2].sync_number);
    }
    assert_false(registers_are_repaired(bed->nodes[2].registers)); /* node 1 is down */
    bed_end_doubt(bed, 2);
    restart(bed, 2);
    assert_versions(bed, 600, 2);
}

static int set_up(void **state)
{
    *state = calloc(1, sizeof(struct bed));
    return *state == NULL;
}

static int tear_down(void **state)
{
    bed_release(*state);
    free(*state);
    return 0;
}

#define BED_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BED_TEST(test_many_undecided_votes_move_in_bounded_turns),
        BED_TEST(test_source_restarts_between_small_pages),
        BED_TEST(test_source_compacts_between_pages),
        BED_TEST(test_pages_and_reports_wait_for_the_disk),
        BED_TEST(test_a_second_copy_appends_nothing),
        BED_TEST(test_an_invalid_page_is_pulled_again),
        BED_TEST(test_the_fence_survives_a_cut),
        BED_TEST(test_requests_wait_until_the_node_is_a_member),
        BED_TEST(test_the_fence_outlasts_a_damaged_journal),
        BED_TEST(test_a_compaction_and_its_decision_are_whole_at_different_nodes),
        BED_TEST(test_salvaged_records_are_appended_in_slices),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
