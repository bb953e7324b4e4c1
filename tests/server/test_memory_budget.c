/* SPDX-License-Identifier: MIT */
/* test_memory_budget.c -- the shares of the memory budget fit into every limit, and a member
 * whose memory is full says so. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "member_memory.h"

#define MIB (UINT64_C(1) << 20)

static void the_parts_fit_and_grow_with_the_limit(void **)
{
    struct memory_budget before = {0};

    for (uint64_t limit = MEMORY_LIMIT_BYTES_MIN; limit < UINT64_C(1) << 44; limit += limit / 7) {
        const struct memory_supply supply = {limit, UINT64_MAX, 13 * MIB, 2 * MIB};
        struct memory_budget budget = memory_budget_divide(supply);

        assert_true(memory_budget_sum(&budget, supply) < limit);
        assert_true(budget.state > before.state && budget.state > limit / 8);
        assert_true(budget.requests >= 2 * supply.message_bytes);
        before = budget;
    }
}

static void a_large_machine_has_the_largest_buffers(void **)
{
    struct memory_budget budget = memory_budget_divide(
        (struct memory_supply){8192 * MIB, UINT64_MAX, 0, 2 * MIB});

    assert_int_equal(budget.proposals, 64 * MIB);
    assert_int_equal(budget.requests, 512 * MIB);
    assert_int_equal(budget.mapped, UINT64_MAX);
}

static void mapped_files_share_a_limit_of_addresses(void **)
{
    const struct memory_supply supply = {1024 * MIB, 1024 * MIB, 0, 2 * MIB};
    struct memory_budget budget = memory_budget_divide(supply);

    assert_in_range(budget.mapped, 256 * MIB, 1024 * MIB - memory_budget_sum(&budget, supply));
}

static void a_changed_budget_fits_its_new_limit(void **)
{
    for (uint64_t from = MEMORY_LIMIT_BYTES_MIN; from < UINT64_C(1) << 40; from += from / 7)
        for (uint64_t to = MEMORY_LIMIT_BYTES_MIN; to < UINT64_C(1) << 40; to += to / 7) {
            const struct memory_supply supply = {to, UINT64_MAX, 0, 2 * MIB};
            struct memory_budget budget = memory_budget_divide(
                (struct memory_supply){from, UINT64_MAX, 0, 2 * MIB});

            if (memory_budget_change(&budget, supply))
                assert_true(memory_budget_sum(&budget, supply) < to);
            else
                assert_true(to < from - from / 16);
            if (to >= from)
                assert_int_equal(budget.state, memory_budget_divide(supply).state);
        }
}

static struct memory_limit limit_of(uint64_t bytes)
{
    return (struct memory_limit){.bytes = bytes,
                                 .source = MEMORY_OPTION,
                                 .data_bytes = UINT64_MAX,
                                 .address_bytes = UINT64_MAX};
}

static void a_limit_is_not_lowered_below_what_the_stores_hold(void **)
{
    const struct memory_limit low = limit_of(64 * MIB), high = limit_of(256 * MIB);
    struct member_memory memory;
    void *block;

    assert_int_equal(member_memory_init(&memory, &low, 0, "/tmp", NULL), 0);
    assert_true(member_memory_change_limit(&memory, &high, 0));
    block = spill_heap_resize(memory.stores, NULL, 60 * MIB);
    assert_int_equal(spill_heap_file_bytes(memory.stores), 0);
    assert_false(member_memory_change_limit(&memory, &low, 0));
    assert_int_equal(memory.limit.bytes, high.bytes);
    spill_heap_resize(memory.stores, block, 0);
    assert_true(member_memory_change_limit(&memory, &low, 0));
    member_memory_release(&memory);
}

static bool is_full_with(struct member_memory *memory, uint64_t index_bytes, uint64_t slab_bytes)
{
    const struct kv_stats stats = {.memory_bytes = index_bytes + slab_bytes,
                                   .slab_bytes = slab_bytes};

    member_memory_follow(memory, &stats);
    return memory->is_full;
}

static void the_state_is_what_cannot_move_to_slab_files(void **)
{
    const struct memory_limit limit = limit_of(200 * MIB);
    struct member_memory memory;

    assert_int_equal(member_memory_init(&memory, &limit, 0, "/tmp", NULL), 0);
    assert_false(is_full_with(&memory, memory.budget.state, memory.budget.slabs));
    assert_true(is_full_with(&memory, memory.budget.state + 1, 0));
    assert_true(is_full_with(&memory, memory.budget.state - 1, 0));
    assert_false(is_full_with(&memory, memory.budget.state / 2, 0));
    assert_true(is_full_with(&memory, 0, 150 * MIB)); /* the disk is full */
    assert_false(memory.is_in_danger);
    memory.other_bytes = 150 * MIB;
    assert_true(is_full_with(&memory, 0, 0));
    assert_true(memory.is_in_danger);
    member_memory_release(&memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_parts_fit_and_grow_with_the_limit),
        cmocka_unit_test(a_large_machine_has_the_largest_buffers),
        cmocka_unit_test(mapped_files_share_a_limit_of_addresses),
        cmocka_unit_test(a_changed_budget_fits_its_new_limit),
        cmocka_unit_test(a_limit_is_not_lowered_below_what_the_stores_hold),
        cmocka_unit_test(the_state_is_what_cannot_move_to_slab_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
