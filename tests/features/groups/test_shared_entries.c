/* SPDX-License-Identifier: MIT */
/* test_shared_entries.c -- a malformed entry of the shared journal is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared_log.h"

static bool is_accepted(const uint8_t *data, size_t size)
{
    struct shared_entry entry;
    struct reader batch;

    reader_init(&batch, data, size);
    return shared_entry_read(&batch, &entry);
}

/* Missing fields are read as 0, and an entry of zeros voids the records of all groups. */
static void test_a_cut_entry_voids_nothing(void **)
{
    uint8_t data[SHARED_VOID_BYTES];

    shared_entry_void_all(data);
    for (size_t size = 0; size <= sizeof(data); size++)
        assert_int_equal(is_accepted(data, size), size == sizeof(data));
}

static bool head_is_accepted(uint64_t first, uint64_t count, uint64_t size)
{
    uint8_t data[64] = {0};
    struct writer writer;

    writer_init(&writer, data, sizeof(data));
    write_u64(&writer, 7);
    write_varint(&writer, first);
    write_varint(&writer, 0);
    write_varint(&writer, count);
    write_varint(&writer, size);
    return is_accepted(data, sizeof(data));
}

static void test_the_numbers_of_a_head_must_fit(void **)
{
    assert_true(head_is_accepted(INT64_MAX, 0, 0));
    assert_false(head_is_accepted((uint64_t)INT64_MAX + 1, 0, 0));
    assert_false(head_is_accepted(1, 1, 0));
    assert_false(head_is_accepted(1, 0, 1));
    assert_false(head_is_accepted(1, 1, 1000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cut_entry_voids_nothing),
        cmocka_unit_test(test_the_numbers_of_a_head_must_fit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
