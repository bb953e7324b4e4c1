/* SPDX-License-Identifier: MIT */
/* test_start_history.c -- tests which positions a data directory recognises as its own (start_history.h),
 * which is how an old copy of it is noticed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "start_history.h"

#define POSITION(run, incarnation, lsn) ((struct journal_position){run, incarnation, lsn})

static void live(struct start_history *history, struct journal_position start)
{
    start_history_add(history, POSITION(start.run, start.incarnation, START_HISTORY_OPEN));
    start_history_close(history, start.lsn);
}

static void a_copy_lacks_later_records_and_starts_however_far_it_comes(void **)
{
    struct start_history copy = {.count = 0};

    live(&copy, POSITION(71, 1, 100));
    start_history_close(&copy, 105); /* a start without a peer */
    live(&copy, POSITION(73, 3, 9000));
    assert_true(start_history_has(&copy, POSITION(71, 1, 100)));
    assert_false(start_history_has(&copy, POSITION(71, 1, 101)));
    assert_false(start_history_has(&copy, POSITION(82, 2, 101)));
    assert_false(start_history_has(&copy, POSITION(83, 3, 101)));
    assert_false(start_history_has(&copy, POSITION(84, 4, 101)));
    assert_true(start_history_has(&copy, POSITION(0, 0, 0)));
}

static void positions_from_before_a_repair_or_the_oldest_listed_start_count_as_past(void **)
{
    struct start_history history = {.count = 0};

    for (uint64_t start = 1; start <= START_HISTORY_MAX + 1; start++)
        live(&history, POSITION(start, start, 10 * start));
    assert_true(start_history_has(&history, POSITION(99, 1, 999)));
    assert_false(start_history_has(&history, POSITION(99, 2, 1)));
    start_history_forget(&history, 1024);
    assert_true(start_history_has(&history, POSITION(99, 2, 1)));
    assert_false(start_history_has(&history, POSITION(99, 1025, 1)));
}

static void a_start_of_an_earlier_release_has_any_name(void **)
{
    struct start_history history = {.floor = 4};

    live(&history, POSITION(0, 5, 100));
    assert_true(start_history_has(&history, POSITION(99, 5, 100)));
    assert_false(start_history_has(&history, POSITION(99, 5, 101)));
}

static void only_whole_bytes_are_read(void **)
{
    struct start_history history = {.count = 0}, read;
    uint8_t bytes[START_HISTORY_BYTES_MAX];
    struct writer writer;
    struct reader reader;

    for (uint64_t start = 1; start <= START_HISTORY_MAX; start++)
        live(&history, POSITION(UINT64_MAX, start, START_HISTORY_OPEN));
    writer_init(&writer, bytes, sizeof(bytes));
    start_history_write(&history, &writer);
    assert_false(writer.failed);
    for (const uint8_t *end = bytes; end <= writer.at; end++) {
        reader_init(&reader, bytes, (size_t)(end - bytes));
        assert_int_equal(start_history_read(&reader, &read), end == writer.at);
    }
    assert_memory_equal(read.starts, history.starts, sizeof(read.starts));
    bytes[1]++;
    reader_init(&reader, bytes, sizeof(bytes));
    assert_false(start_history_read(&reader, &read));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_lacks_later_records_and_starts_however_far_it_comes),
        cmocka_unit_test(positions_from_before_a_repair_or_the_oldest_listed_start_count_as_past),
        cmocka_unit_test(a_start_of_an_earlier_release_has_any_name),
        cmocka_unit_test(only_whole_bytes_are_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
