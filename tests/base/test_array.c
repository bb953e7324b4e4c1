/* SPDX-License-Identifier: MIT */
/* test_array.c -- growing arrays, and the other small helpers of base/. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "arithmetic.h"
#include "array.h"
#include "value.h"

static void test_room_doubles_and_items_stay(void **)
{
    uint64_t *items = NULL;
    uint32_t capacity = 0;

    for (uint32_t count = 0; count < 100; count++) {
        assert_true(ARRAY_RESERVE(items, capacity, count + 1, 25));
        assert_int_equal(capacity, count < 25 ? 25 : count < 50 ? 50 : 100);
        items[count] =
            count; /* NOLINT(clang-analyzer-core.NullDereference): a failed assertion ends the test */
    }
    assert_true(ARRAY_RESERVE(items, capacity, 1000, 25));
    assert_int_equal(capacity, 1000);
    for (uint32_t i = 0; i < 100; i++)
        assert_int_equal(items[i], i);
    free(items);
}

static void test_overflow_changes_nothing(void **)
{
    uint64_t *items = NULL, *before;
    uint8_t *bytes = NULL;
    size_t capacity = 0, half = SIZE_MAX / 2 + 1;
    uint32_t narrow_half = UINT32_MAX / 2 + 1;

    assert_true(ARRAY_RESERVE(items, capacity, 1, 4));
    before = items;
    assert_false(ARRAY_RESERVE(items, capacity, SIZE_MAX / 8 + 2,
                               4)); /* the size in bytes would overflow to 8 */
    assert_ptr_equal(items, before);
    assert_int_equal(capacity, 4);
    assert_false(ARRAY_RESERVE(bytes, half, half + 1, 4));
    assert_false(ARRAY_RESERVE(bytes, narrow_half, narrow_half + 1, 4));
    assert_int_equal(narrow_half, UINT32_MAX / 2 + 1);
    assert_null(bytes);
    free(items);
}

static void test_extension_is_zero(void **)
{
    uint64_t *items = malloc(1000 * sizeof(*items));
    size_t capacity = 3; /* the block is larger, so realloc() finds bytes that are not zero */

    memset(items, 0xff, 1000 * sizeof(*items));
    ARRAY_EXTEND(items, capacity, 1000);
    assert_int_equal(capacity, 1000);
    for (size_t i = 0; i < capacity; i++)
        assert_int_equal(items[i], i < 3 ? UINT64_MAX : 0);
    free(items);
}

static void test_arithmetic(void **)
{
    static const uint64_t waits_ns[] = {5, 10, 20, 20, 20};
    uint32_t doublings = 0;

    for (size_t i = 0; i < sizeof(waits_ns) / sizeof(waits_ns[0]); i++)
        assert_int_equal(backoff_next_ns(5, &doublings, 2), waits_ns[i]);
    assert_int_equal(min_u64(UINT64_MAX, 1), 1);
    assert_int_equal(min_u64(1, UINT64_MAX), 1);
    assert_int_equal(max_u64(UINT64_MAX, 1), UINT64_MAX);
    assert_int_equal(max_u64(1, UINT64_MAX), UINT64_MAX);
}

static void test_new_value(void **)
{
    struct decree_value *value = value_new(3);

    memcpy(value_buffer(value), "abc", 3);
    assert_int_equal(value->refs,
                     1); /* NOLINT(clang-analyzer-core.NullDereference): the test has memory */
    assert_int_equal(value->size, 3);
    assert_memory_equal(value->data, "abc", 3);
    decree_value_unref(value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_room_doubles_and_items_stay),
        cmocka_unit_test(test_overflow_changes_nothing),
        cmocka_unit_test(test_extension_is_zero),
        cmocka_unit_test(test_arithmetic),
        cmocka_unit_test(test_new_value),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
