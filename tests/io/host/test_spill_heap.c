/* SPDX-License-Identifier: MIT */
/* test_spill_heap.c -- the blocks of a spill heap keep their contents, in memory or in a file,
 * and the heap's memory stays within its bound. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "prng.h"
#include "spill_heap.h"

#define BLOCKS 400u
#define BOUND_BYTES (UINT64_C(256) << 10)
/* malloc() may round one block up by this much. */
#define ROUNDING_BYTES 4200u

static void assert_filled(const uint8_t *block, size_t size, unsigned number)
{
    for (size_t at = 0; at < size; at += at < 64 || size - at < 128 ? 1 : 61)
        assert_int_equal(block[at], (uint8_t)number);
}

static void blocks_keep_their_contents(void **)
{
    struct spill_heap *heap = spill_heap_new("/tmp", BOUND_BYTES, SPILL_FAILS);
    uint8_t *blocks[BLOCKS] = {0};
    size_t sizes[BLOCKS] = {0};
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned step = 0; step < 5000; step++) {
        unsigned i = (unsigned)prng_below(&prng, BLOCKS);
        size_t size = (size_t)prng_below(&prng, UINT64_C(1) << prng_below(&prng, 19));

        blocks[i] = spill_heap_resize(heap, blocks[i], size);
        assert_true((blocks[i] == NULL) == (size == 0));
        assert_int_equal((uintptr_t)blocks[i] % 8, 0);
        assert_filled(blocks[i], size < sizes[i] ? size : sizes[i], i);
        if (size > 0)
            memset(blocks[i], (int)i, size);
        sizes[i] = size;
        assert_true(spill_heap_memory_bytes(heap) <= BOUND_BYTES + ROUNDING_BYTES);
    }
    assert_true(spill_heap_file_bytes(heap) > BOUND_BYTES);
    for (unsigned i = 0; i < BLOCKS; i++) {
        assert_filled(blocks[i], sizes[i], i);
        (void)spill_heap_resize(heap, blocks[i], 0);
    }
    spill_heap_free(heap); /* asserts that nothing is left */
}

static void a_class_takes_several_files(void **)
{
    struct spill_heap *heap = spill_heap_new("/tmp", 0, SPILL_FAILS);
    uint8_t *blocks[BLOCKS];

    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < BLOCKS; i++)
            blocks[i] = memset(spill_heap_resize(heap, NULL, 10000), (int)i, 10000);
        for (unsigned i = 0; i < BLOCKS; i++) {
            assert_filled(blocks[i * 7 % BLOCKS], 10000, i * 7 % BLOCKS);
            (void)spill_heap_resize(heap, blocks[i * 7 % BLOCKS], 0);
        }
    }
    spill_heap_free(heap);
}

static void without_files_the_last_resort_counts(void **)
{
    struct spill_heap *strict = spill_heap_new("/nonexistent", 100, SPILL_FAILS);
    struct spill_heap *lenient = spill_heap_new("/nonexistent", 100, SPILL_TAKES_MEMORY);
    void *block = spill_heap_resize(lenient, NULL, 1000);

    assert_null(spill_heap_resize(strict, NULL, 1000));
    assert_true(spill_heap_memory_bytes(lenient) >= 1000);
    (void)spill_heap_resize(lenient, block, 0);
    spill_heap_free(strict);
    spill_heap_free(lenient);
}

static void a_value_moves_to_a_file(void **)
{
    struct spill_heap *heap = spill_heap_new("/tmp", BOUND_BYTES, SPILL_FAILS);
    struct decree_value *value = decree_value_copy("tea", 3), *copy = spilled_value(heap, value);

    decree_value_unref(value);
    assert_true(spill_heap_file_bytes(heap) > 0);
    assert_memory_equal(copy->data, "tea", copy->size);
    decree_value_unref(copy);
    spill_heap_free(heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocks_keep_their_contents),
        cmocka_unit_test(a_class_takes_several_files),
        cmocka_unit_test(without_files_the_last_resort_counts),
        cmocka_unit_test(a_value_moves_to_a_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
