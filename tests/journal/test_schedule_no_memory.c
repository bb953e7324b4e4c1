/* SPDX-License-Identifier: MIT */
/* test_schedule_no_memory.c -- fails the allocation of the schedule's queue. */
#include "schedule_bed.h"

static bool is_exhausted;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker demands these names */
void *__real_realloc(void *memory, size_t size);
void *__wrap_realloc(void *memory, size_t size);

void *__wrap_realloc(void *memory, size_t size)
{
    return is_exhausted ? NULL : __real_realloc(memory, size);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

static void test_a_record_without_memory_ends_the_journal(void **)
{
    const struct decree_record record = {.type = DECREE_RECORD_BOOT};

    append(true);
    is_exhausted = true;
    assert_false(schedule_append(&schedule, &record, 1, 0, now_ns));
    is_exhausted = false;
    assert_false(schedule_append(&schedule, &record, 1, 0, now_ns));
    succeed(JOB_FAIL);
    assert_int_equal(reported(), 1);
    assert_true(news.trouble.fatal && news.trouble.code == DECREE_NOMEM);
}

static void test_a_list_doubles_and_then_needs_no_memory_until_it_is_full(void **)
{
    for (int batch = 0; batch < 4; batch++) {
        is_exhausted = batch >= 2; /* The schedule has two lists, which take turns. */
        for (int i = 0; i < (batch < 2 ? 3 : 4); i++)
            append(true);
        succeed(JOB_WRITE);
        succeed(JOB_SYNC);
    }
    is_exhausted = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_record_without_memory_ends_the_journal),
        STORY(test_a_list_doubles_and_then_needs_no_memory_until_it_is_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
