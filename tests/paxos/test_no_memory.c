/* SPDX-License-Identifier: MIT */
/* test_no_memory.c -- fails the allocations that do not go through decree_config.alloc. */
#include "story.h"

#include <decree/synod.h>

static bool is_exhausted;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker demands these names */
void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);

void *__wrap_malloc(size_t size)
{
    return is_exhausted ? NULL : __real_malloc(size);
}

void *__wrap_calloc(size_t count, size_t size)
{
    return is_exhausted ? NULL : __real_calloc(count, size);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

static void test_a_load_without_memory_changes_nothing(void **)
{
    uint8_t bytes[256];
    size_t size;
    int error;

    learn(change_in(1, MEMBERS(.epoch = 1, .count = 2, .ids = {1, 2})));
    take();
    size = decree_paxos_save_size(core);
    assert_true(size <= sizeof(bytes));
    decree_paxos_save(core, bytes);
    reopen(NULL);
    boot();
    lead();
    is_exhausted = true;
    error = TRY(LOAD, .u.load = {bytes, size});
    is_exhausted = false;
    assert_int_equal(error, DECREE_NOMEM);
    assert_true(status().leading);
    assert_int_equal(members().epoch, 0);
    STEP(LOAD, .u.load = {bytes, size});
    assert_int_equal(members().epoch, 1);
}

static void test_a_synod_does_not_open_without_memory(void **)
{
    struct decree_synod_config options = {.self = 1, .members = config.members, .member_count = 3};
    struct decree_synod *synod = NULL;
    int error;

    is_exhausted = true;
    error = decree_synod_open(&synod, &options);
    is_exhausted = false;
    assert_int_equal(error, DECREE_NOMEM);
    assert_null(synod);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_load_without_memory_changes_nothing),
        STORY(test_a_synod_does_not_open_without_memory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
