/* SPDX-License-Identifier: MIT */
/* test_no_memory.c -- each allocation of the registers fails once: an error, or something that is
 * lost as on a wire, never more; and afterwards all goes on.
 *
 * The linker sends the allocations of src/register/ and of the bed through the functions below; only
 * those made inside decree_registers_step() can fail.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "register_bed.h"

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *memory, size_t size);
int __real_decree_registers_step(struct decree_registers *registers,
                                 const struct decree_register_event *event);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *memory, size_t size);
int __wrap_decree_registers_step(struct decree_registers *registers,
                                 const struct decree_register_event *event);

static uint64_t fail_at; /* the nth from now; 0: none */
static bool inside;
static bool hard; /* all from the nth on fail, for a while */

static bool fails(void)
{
    if (!inside || fail_at == 0)
        return false;
    if (hard && fail_at <= 20)
        return --fail_at > 0;
    return --fail_at == 0;
}

void *__wrap_malloc(size_t size)
{
    return fails() ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t count, size_t size)
{
    return fails() ? NULL : __real_calloc(count, size);
}

void *__wrap_realloc(void *memory, size_t size)
{
    return fails() ? NULL : __real_realloc(memory, size);
}

int __wrap_decree_registers_step(struct decree_registers *registers,
                                 const struct decree_register_event *event)
{
    int error;

    inside = true;
    error = __real_decree_registers_step(registers, event);
    inside = false;
    return error;
}

/* Sets, gets, a history and a forget at all nodes. What could not be asked for is asked again. */
static void live_a_little(struct bed *bed)
{
    for (uint64_t i = 1; i <= 4; i++) {
        uint64_t name = 0;

        for (int tries = 0; name == 0 && tries < 100; tries++)
            name = bed_set(bed, (decree_node_id)(i % 3 + 1), "k", "v", 0);
        assert_non_null(bed_await(bed, (decree_node_id)(i % 3 + 1), name));
        bed_get(bed, 1, "k", 0);
        bed_get(bed, 2, "other", i);
        bed_history(bed, 3, "k", 0, 0);
        if (i == 3)
            bed_forget(bed, 1, "k", 2);
        bed_run(bed, 300 * BED_MS);
    }
}

/* Returns whether the allocation that was to fail did. */
static bool play(uint64_t nth)
{
    struct decree_registers_config config = {.seed = 1, .keep_versions = 2};
    struct bed *bed = __real_malloc(sizeof(*bed));
    const struct bed_answer *answer;
    bool failed;

    bed_init(bed, 3, &config);
    bed_start_all(bed);
    fail_at = nth;
    live_a_little(bed);
    failed = fail_at == 0;
    fail_at = 0;
    bed_run(bed, 2000 * BED_MS);
    answer = bed_await(bed, 1, bed_get(bed, 1, "k", 0));
    assert_non_null(answer);
    assert_int_equal(answer->error, 0);
    assert_int_equal(answer->versions[0], 4); /* each set exactly once */
    bed_release(bed);
    free(bed);
    return failed;
}

static void test_each_allocation_may_fail(void **state)
{
    uint64_t nth = 1;

    (void)state;
    hard = false;
    while (play(nth))
        nth++;
    assert_true(nth > 50);
}

static void test_many_allocations_in_a_row_may_fail(void **state)
{
    (void)state;
    hard = true;
    for (uint64_t nth = 21; nth < 300; nth += 7)
        (void)play(nth);
}

/* Nodes 1 and 2 have a chosen value, which is undecided at node 1; node 3 takes over. */
static bool play_move(uint64_t nth)
{
    struct decree_registers_config config = {.seed = 1, .value_bytes_max = 16};
    struct bed *bed = __real_malloc(sizeof(*bed));
    bool failed;

    bed_init(bed, 3, &config);
    bed_first_voters(bed, 0x3, 0, 0);
    bed_inform_all(bed);
    bed_start_all(bed);
    bed_crash(bed, 3);
    assert_non_null(bed_await(bed, 1, bed_set(bed, 1, "k", "a", 0)));
    assert_non_null(bed_await(bed, 1, bed_set(bed, 1, "k", "b", 0)));
    bed_crash(bed, 1);
    assert_int_equal(bed_start(bed, 1), 0);
    assert_int_equal(bed_start(bed, 3), 0);
    bed_move(bed, 0x4, 0, 0);
    bed_inform_all(bed);
    bed_persist(bed, 1, 0);
    bed_persist(bed, 3, 0);
    fail_at = nth;
    bed_run(bed, 2000 * BED_MS);
    failed = fail_at == 0;
    fail_at = 0;
    assert_true(registers_have_moved(bed->nodes[3].registers));
    bed_settle(bed);
    bed_inform_all(bed);
    assert_string_equal(bed_await(bed, 3, bed_get(bed, 3, "k", 1))->values[0], "a");
    assert_string_equal(bed_await(bed, 3, bed_get(bed, 3, "k", 2))->values[0], "b");
    bed_release(bed);
    free(bed);
    return failed;
}

static void test_each_allocation_of_a_move_may_fail(void **state)
{
    uint64_t nth = 1;

    (void)state;
    hard = false;
    while (play_move(nth))
        nth++;
    assert_true(nth > 50);
}

/* Node 2 competes while node 1 proposes a run. */
static bool play_run(uint64_t nth)
{
    struct decree_registers_config config = {.seed = 1};
    struct bed *bed = __real_malloc(sizeof(*bed));
    uint64_t sets = 1;
    bool failed;

    bed_init(bed, 3, &config);
    bed->runs = true;
    bed_start_all(bed);
    assert_non_null(bed_await(bed, 1, bed_set(bed, 1, "k", "v", 0)));
    bed->links[1][3].cut = bed->links[3][2].cut = true;
    fail_at = nth;
    for (int i = 0; i < 40; i++)
        sets += bed_set(bed, 1, "k", "v", 0) != 0;
    bed_persist(bed, 1, 0);
    if (bed->links[1][2].count > 0)
        bed_deliver(bed, 1, 2, 0);
    bed_persist(bed, 2, 0);
    if (bed->links[2][1].count > 0)
        bed_deliver(bed, 2, 1, 0);
    sets += bed_set(bed, 2, "k", "v", 0) != 0;
    bed_run(bed, 3000 * BED_MS);
    failed = fail_at == 0;
    fail_at = 0;
    assert_int_equal(bed_await(bed, 1, bed_get(bed, 1, "k", 0))->versions[0], sets);
    bed_release(bed);
    free(bed);
    return failed;
}

static void test_each_allocation_of_a_run_may_fail(void **state)
{
    uint64_t nth = 1;

    (void)state;
    hard = false;
    while (play_run(nth))
        nth++;
    assert_true(nth > 200);
}

/* An empty history would tell the client that there is no further version. */
static void test_a_history_is_not_empty_for_lack_of_memory(void **state)
{
    static struct bed bed;

    (void)state;
    hard = false;
    bed_init(&bed, 1, &(struct decree_registers_config){.seed = 1});
    bed_start_all(&bed);
    assert_non_null(bed_await(&bed, 1, bed_set(&bed, 1, "k", "v", 0)));
    for (uint64_t nth = 1; nth < 10; nth++) {
        uint64_t name;

        fail_at = nth;
        name = bed_history(&bed, 1, "k", 0, 0);
        fail_at = 0;
        if (name != 0)
            assert_int_equal(bed_await(&bed, 1, name)->version_count, 1);
    }
    bed_release(&bed);
}

/* The engine asserts that these events succeed. The requests fill the outbox, which then cannot grow. */
static void test_a_wake_and_a_sync_need_no_memory(void **state)
{
    static struct bed bed;
    struct decree_register_event get = {
        .type = DECREE_REGISTER_EVENT_REQUEST,
        .u.request = {.operation = DECREE_REGISTER_GET, .key = bed_key("k"), .version = 1}};
    struct decree_register_event wake = {.type = DECREE_REGISTER_EVENT_WAKE};
    struct decree_register_event synced = {.type = DECREE_REGISTER_EVENT_PERSISTED,
                                           .u.persisted = 1};

    (void)state;
    hard = true;
    for (uint64_t nth = 21; nth < 40; nth++) {
        bed_init(&bed, 3, &(struct decree_registers_config){.seed = 1});
        bed_start_all(&bed);
        fail_at = nth;
        while (decree_registers_step(bed.nodes[1].registers, &get) == 0)
            continue;
        assert_int_equal(decree_registers_step(bed.nodes[1].registers, &wake), 0);
        assert_int_equal(decree_registers_step(bed.nodes[1].registers, &synced), 0);
        fail_at = 0;
        assert_non_null(bed_await(&bed, 1, bed_set(&bed, 1, "k", "v", 0)));
        bed_release(&bed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_allocation_may_fail),
        cmocka_unit_test(test_each_allocation_of_a_move_may_fail),
        cmocka_unit_test(test_each_allocation_of_a_run_may_fail),
        cmocka_unit_test(test_many_allocations_in_a_row_may_fail),
        cmocka_unit_test(test_a_history_is_not_empty_for_lack_of_memory),
        cmocka_unit_test(test_a_wake_and_a_sync_need_no_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
