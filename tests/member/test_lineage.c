/* SPDX-License-Identifier: MIT */
/* test_lineage.c -- tests which marks a data directory recognises as its own (lineage.h), which
 * is how an old copy of it is noticed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lineage.h"

#define MARK(run, incarnation, lsn) ((struct greeting_mark){run, incarnation, lsn})

static void live(struct lineage *lineage, struct greeting_mark start)
{
    lineage_add(lineage, MARK(start.run, start.incarnation, LINEAGE_OPEN));
    lineage_close(lineage, start.lsn);
}

static void a_copy_lacks_later_records_and_starts_however_far_it_comes(void **state)
{
    struct lineage copy = {.count = 0};

    (void)state;
    live(&copy, MARK(71, 1, 100));
    lineage_close(&copy, 105); /* a start without a peer */
    live(&copy, MARK(73, 3, 9000));
    assert_true(lineage_has(&copy, MARK(71, 1, 100)));
    assert_false(lineage_has(&copy, MARK(71, 1, 101)));
    assert_false(lineage_has(&copy, MARK(82, 2, 101)));
    assert_false(lineage_has(&copy, MARK(83, 3, 101)));
    assert_false(lineage_has(&copy, MARK(84, 4, 101)));
    assert_true(lineage_has(&copy, MARK(0, 0, 0)));
}

static void marks_from_before_a_repair_or_the_oldest_listed_start_count_as_past(void **state)
{
    struct lineage lineage = {.count = 0};

    (void)state;
    for (uint64_t start = 1; start <= LINEAGE_STARTS_MAX + 1; start++)
        live(&lineage, MARK(start, start, 10 * start));
    assert_true(lineage_has(&lineage, MARK(99, 1, 999)));
    assert_false(lineage_has(&lineage, MARK(99, 2, 1)));
    lineage_forget(&lineage, 1024);
    assert_true(lineage_has(&lineage, MARK(99, 2, 1)));
    assert_false(lineage_has(&lineage, MARK(99, 1025, 1)));
}

static void a_start_of_an_earlier_release_has_any_name(void **state)
{
    struct lineage lineage = {.floor = 4};

    (void)state;
    live(&lineage, MARK(0, 5, 100));
    assert_true(lineage_has(&lineage, MARK(99, 5, 100)));
    assert_false(lineage_has(&lineage, MARK(99, 5, 101)));
}

static void only_whole_bytes_are_read(void **state)
{
    struct lineage lineage = {.count = 0}, read;
    uint8_t bytes[LINEAGE_BYTES_MAX];
    struct writer writer;
    struct reader reader;

    (void)state;
    for (uint64_t start = 1; start <= LINEAGE_STARTS_MAX; start++)
        live(&lineage, MARK(UINT64_MAX, start, LINEAGE_OPEN));
    writer_init(&writer, bytes, sizeof(bytes));
    lineage_write(&lineage, &writer);
    assert_false(writer.failed);
    for (const uint8_t *end = bytes; end <= writer.at; end++) {
        reader_init(&reader, bytes, (size_t)(end - bytes));
        assert_int_equal(lineage_read(&reader, &read), end == writer.at);
    }
    assert_memory_equal(read.starts, lineage.starts, sizeof(read.starts));
    bytes[1]++;
    reader_init(&reader, bytes, sizeof(bytes));
    assert_false(lineage_read(&reader, &read));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_lacks_later_records_and_starts_however_far_it_comes),
        cmocka_unit_test(marks_from_before_a_repair_or_the_oldest_listed_start_count_as_past),
        cmocka_unit_test(a_start_of_an_earlier_release_has_any_name),
        cmocka_unit_test(only_whole_bytes_are_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
