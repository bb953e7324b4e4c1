/* SPDX-License-Identifier: MIT */
/* test_cut_tables.c -- tests the slot index and the table of segments while the journal is cut,
 * which discards its beginning. Both are compared with plain arrays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "prng.h"
#include "segment_table.h"
#include "slot_index.h"

#define SLOTS 100000u
#define SEGMENTS 400u

/* Checks that the index finds a slot, unless it is cut off or the index has no room for it. */
static void check_slot(const struct slot_index *index, const uint64_t *positions, uint64_t lowest,
                       decree_slot slot)
{
    uint64_t wanted = positions[slot] < lowest ? 0 : positions[slot];
    uint64_t found = slot_index_get(index, slot);

    if (slot / SLOT_INDEX_CHUNK_SLOTS < index->first_chunk)
        assert_int_equal(found, 0);
    else
        assert_int_equal(found, wanted);
}

static void test_slot_index(void **)
{
    uint64_t *positions = calloc(SLOTS, sizeof(*positions));

    assert_non_null(positions);
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct slot_index index = {.chunks = NULL};
        uint64_t position = 1, lowest = 0, next = seed % 2 == 0 ? 1 : 50000;
        struct prng prng;

        prng_init(&prng, seed);
        memset(positions, 0, SLOTS * sizeof(*positions));
        while (next < SLOTS) {
            decree_slot slot = next > 100 ? next - prng_below(&prng, 100) : next;

            next += prng_below(&prng, 5000) == 0 ? prng_below(&prng, 20000) : 1;
            position += 1 + prng_below(&prng, 50);
            if (slot / SLOT_INDEX_CHUNK_SLOTS >= index.first_chunk)
                positions[slot] = position;
            slot_index_set(&index, slot, position);
            if (prng_below(&prng, 3000) == 0) {
                lowest += prng_below(&prng, position - lowest + 1);
                slot_index_cut(&index, lowest);
            }
            check_slot(&index, positions, lowest, 1 + prng_below(&prng, SLOTS - 1));
            check_slot(&index, positions, lowest, slot);
        }
        for (decree_slot slot = 1; slot < SLOTS; slot++)
            check_slot(&index, positions, lowest, slot);
        slot_index_release(&index);
    }
    free(positions);
}

static void test_a_cut_gives_memory_back(void **)
{
    struct slot_index index = {.chunks = NULL};

    for (decree_slot slot = 1; slot < 100 * SLOT_INDEX_CHUNK_SLOTS; slot++)
        slot_index_set(&index, slot, slot);
    slot_index_cut(&index, 98 * SLOT_INDEX_CHUNK_SLOTS - 1);
    assert_int_equal(index.first_chunk, 97);
    slot_index_cut(&index, 98 * SLOT_INDEX_CHUNK_SLOTS);
    assert_int_equal(index.first_chunk, 98);
    assert_int_equal(slot_index_get(&index, 98 * SLOT_INDEX_CHUNK_SLOTS - 1), 0);
    assert_int_equal(slot_index_get(&index, 98 * SLOT_INDEX_CHUNK_SLOTS),
                     98 * SLOT_INDEX_CHUNK_SLOTS);
    slot_index_release(&index);
}

/* A node that was away for long loads a snapshot, and continues at a far higher slot. The next
 * cut makes room in the index. */
static void test_slots_after_a_long_gap_are_found_after_a_cut(void **)
{
    static const decree_slot far = UINT64_C(1) << 40;
    struct slot_index index = {.chunks = NULL};

    for (decree_slot slot = 1; slot < 10; slot++)
        slot_index_set(&index, slot, slot);
    slot_index_set(&index, far, 10);
    assert_int_equal(slot_index_get(&index, far), 0);
    assert_int_equal(slot_index_get(&index, 9), 9);
    slot_index_cut(&index, 10);
    for (decree_slot slot = 1; slot < 2 * SLOT_INDEX_CHUNK_SLOTS; slot++)
        slot_index_set(&index, far + slot, 10 + slot);
    for (decree_slot slot = 1; slot < 2 * SLOT_INDEX_CHUNK_SLOTS; slot++)
        assert_int_equal(slot_index_get(&index, far + slot), 10 + slot);
    assert_int_equal(slot_index_get(&index, 9), 0);
    slot_index_release(&index);
}

/* The model is an array of segments, indexed by their numbers. An entry whose first_lsn is 0 is
 * not in the real table. */
struct model {
    struct segment_entry segments[SEGMENTS];
    uint64_t first, last;
};

/* Returns how many segments come before the one with this record. The last segment never counts. */
static uint32_t model_before(const struct model *model, decree_lsn lsn)
{
    uint64_t number = model->first;

    while (number < model->last && model->segments[number + 1].first_lsn <= lsn)
        number++;
    return (uint32_t)(number - model->first);
}

static uint64_t model_bytes(const struct model *model, uint32_t count)
{
    uint64_t bytes = 0;

    for (uint64_t number = model->first; number < model->first + count; number++)
        bytes += model->segments[number].bytes;
    return bytes;
}

static void model_add(struct model *model, uint64_t number, decree_lsn first_lsn, uint64_t bytes)
{
    if (model->first == 0)
        model->first = number;
    else
        for (uint64_t skipped = model->last + 1; skipped < number; skipped++)
            model->segments[skipped] = (struct segment_entry){.first_lsn = first_lsn};
    model->segments[number] = (struct segment_entry){first_lsn, bytes, false};
    model->last = number;
}

static void test_segment_table(void **)
{
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct segment_table table = {.entries = NULL};
        struct model model = {.first = 0};
        uint64_t number = 1 + seed % 7;
        decree_lsn lsn = 1;
        struct prng prng;

        prng_init(&prng, seed);
        for (; number < SEGMENTS; number += prng_below(&prng, 10) == 0 ? 3 : 1) {
            uint64_t bytes = 4096 * (1 + prng_below(&prng, 1000));
            uint32_t count;

            assert_true(segment_table_reserve(&table, number));
            segment_table_add(&table, number, lsn, bytes);
            model_add(&model, number, lsn, bytes);
            lsn += 1 + prng_below(&prng, 100);
            while (table.count > 1 && prng_below(&prng, 3) == 0) {
                segment_table_drop_first(&table);
                model.first++;
            }
            count = segment_table_before(&table, prng_below(&prng, lsn));
            assert_int_equal(table.first, model.first);
            assert_int_equal(table.count, model.last - model.first + 1);
            assert_true(count < table.count);
            for (decree_lsn at = lsn > 300 ? lsn - 300 : 1; at < lsn; at++)
                assert_int_equal(segment_table_before(&table, at), model_before(&model, at));
            for (count = 0; count <= table.count; count += 1 + count / 2)
                assert_int_equal(segment_table_bytes(&table, count), model_bytes(&model, count));
        }
        segment_table_release(&table);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slot_index),
        cmocka_unit_test(test_a_cut_gives_memory_back),
        cmocka_unit_test(test_slots_after_a_long_gap_are_found_after_a_cut),
        cmocka_unit_test(test_segment_table),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
