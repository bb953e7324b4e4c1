/* SPDX-License-Identifier: MIT */
/* test_id_table.c -- the table finds its entries at every size, and an addition changes only two of
 * its buckets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "allocator.h"
#include "id_table.h"

#define COUNT 1100u

static struct id_link links[COUNT];

static void *resize(void *, void *memory, size_t size)
{
    if (size > 0)
        return realloc(memory, size);
    free(memory);
    return NULL;
}

/* Checks that only entries of the bucket `split` have moved, and only to the last bucket. */
static void check_moves(const struct id_table *table, size_t split, size_t buckets[COUNT])
{
    size_t found = 0;

    for (size_t bucket = 0; bucket < table->bucket_count; bucket++)
        for (struct id_link *link = id_table_chain(table, bucket); link != NULL;
             link = link->next, found++) {
            size_t i = (size_t)(link - links);

            if (i + 1 < table->count && buckets[i] != bucket) {
                assert_int_equal(buckets[i], split);
                assert_int_equal(bucket, table->bucket_count - 1);
            }
            buckets[i] = bucket;
            assert_ptr_equal(id_table_find(table, link->id), link);
        }
    assert_int_equal(found, table->count);
}

static void test_an_addition_splits_one_bucket(void **)
{
    static size_t buckets[COUNT];
    struct allocator allocator = {.resize = resize};
    struct id_table table = {.seed = 5};

    for (size_t i = 0; i < COUNT; i++) {
        size_t split = i > 0 ? id_table_next_split(&table) : 0;

        links[i].id = (int64_t)i - 500;
        assert_null(id_table_find(&table, links[i].id));
        assert_true(id_table_add(&table, &links[i], &allocator));
        assert_int_equal(table.bucket_count, i < 8 ? 8 : i + 1);
        check_moves(&table, split, buckets);
    }
    for (size_t i = 0; i < COUNT; i++) {
        id_table_remove(&table, &links[i]);
        assert_null(id_table_find(&table, links[i].id));
    }
    id_table_release(&table, &allocator);
    assert_int_equal(allocator.bytes, 0);
    assert_int_equal(table.seed, 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_an_addition_splits_one_bucket)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
