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

static void test_a_record_without_memory_ends_the_journal(void **state)
{
    const struct decree_record record = {.type = DECREE_RECORD_BOOT};

    (void)state;
    append(true);
    is_exhausted = true;
    assert_false(schedule_append(&schedule, &record, 1, 0, now_ns));
    is_exhausted = false;
    assert_false(schedule_append(&schedule, &record, 1, 0, now_ns));
    succeed(JOB_FAIL);
    assert_int_equal(reported(), 1);
    assert_true(news.trouble.fatal && news.trouble.code == DECREE_NOMEM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_record_without_memory_ends_the_journal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
