/* SPDX-License-Identifier: MIT */
/* test_range_sort.c -- tests the sort orders, bounds and limits of range requests, over a real
 * store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "index_leaf.h"
#include "prng.h"
#include "range_reader.h"

static struct kv *kv;
static char shown[64]; /* the keys that a range has returned, one letter each */

static struct kv_bytes bytes_of(const char *text)
{
    return (struct kv_bytes){(const uint8_t *)text, strlen(text)};
}

static void put(const char *key, const char *value)
{
    struct command command = {.op = COMMAND_PUT,
                              .u.put = {.key = bytes_of(key), .value = bytes_of(value)}};
    uint8_t data[4200];
    size_t size = command_size(&command);
    struct kv_result result;

    command_encode(&command, data, size);
    kv_apply(kv, data, size, &result);
    assert_int_equal(result.error, KV_OK);
}

/* Key a is created at revision 2 and modified at 5. b is created at 3. c is created at 4, and
 * modified at 6 and 7. d is created at 8. */
static int setup(void **)
{
    kv = kv_new(NULL);
    put("a", "3");
    put("b", "9");
    put("c", "5");
    put("a", "1");
    put("c", "5");
    put("c", "4");
    put("d", "1");
    return 0;
}

static int teardown(void **)
{
    kv_free(kv);
    return 0;
}

static void show(void *, const struct kv_pair *pair)
{
    assert_int_equal(pair->key.size, 1);
    shown[strlen(shown) + 1] = 0;
    shown[strlen(shown)] = (char)pair->key.data[0];
}

static struct kv_range_result run(struct range_request request, const char *keys)
{
    struct range_reader reader;
    struct kv_range_result result;

    request.key = bytes_of("a");
    request.range_end = bytes_of("z");
    shown[0] = '\0';
    assert_true(range_is_sorted(&request));
    assert_int_equal(range_reader_init(&reader, kv, &request, 0), KV_OK);
    while (range_reader_step(&reader, show, NULL)) {}
    assert_true(range_reader_result(&reader, &result));
    range_reader_release(&reader);
    assert_string_equal(shown, keys);
    assert_int_equal(result.count, 4);
    return result;
}

static void test_orders(void **)
{
    run((struct range_request){.sort_order = SORT_DESCEND}, "dcba");
    run((struct range_request){.sort_order = SORT_ASCEND, .sort_target = SORT_VERSION}, "bdac");
    run((struct range_request){.sort_order = SORT_DESCEND, .sort_target = SORT_CREATE}, "dcba");
    run((struct range_request){.sort_order = SORT_ASCEND, .sort_target = SORT_MOD}, "bacd");
    run((struct range_request){.sort_order = SORT_ASCEND, .sort_target = SORT_VALUE}, "adcb");
    run((struct range_request){.sort_order = SORT_DESCEND, .sort_target = SORT_VALUE}, "bcad");
    run((struct range_request){.sort_target = SORT_MOD},
        "bacd"); /* a sort target without an order sorts in ascending order */
}

static void test_bounds(void **)
{
    run((struct range_request){.min_mod_revision = 5}, "acd");
    run((struct range_request){.max_mod_revision = 5}, "ab");
    run((struct range_request){.min_create_revision = 3, .max_create_revision = 4}, "bc");
    run((struct range_request){.min_mod_revision = 99}, "");
}

static void test_limit_comes_last(void **)
{
    struct range_request two = {.sort_order = SORT_DESCEND, .limit = 2};
    struct range_request four = {.sort_order = SORT_DESCEND, .limit = 4};
    struct range_request no_order = {.sort_target = SORT_VALUE, .limit = 2};
    struct range_request bounded = {.min_mod_revision = 5, .limit = 3};

    assert_true(run(two, "dc").more);
    assert_true(run((struct range_request){.sort_order = SORT_DESCEND, .limit = 1}, "d").more);
    assert_true(run((struct range_request){.min_mod_revision = 1, .limit = 1}, "a").more);
    assert_false(run(four, "dcba").more);
    assert_false(run(bounded, "acd").more);
    /* As in etcd, only a, b and c are considered here, and d is not read. */
    assert_true(run(no_order, "ac").more);
}

static void test_plain_ranges_are_not_sorted(void **)
{
    struct range_request plain = {.limit = 3}, ascending = {.sort_order = SORT_ASCEND};

    assert_false(range_is_sorted(&plain));
    assert_false(range_is_sorted(&ascending));
}

static void test_future_revision(void **)
{
    struct range_request request = {
        .revision = 9, .sort_order = SORT_DESCEND, .key = bytes_of("a")};
    struct range_reader reader;

    assert_int_equal(range_reader_init(&reader, kv, &request, 0), KV_FUTURE_REVISION);
}

/* ---- many pairs ---- */

#define MANY 20000u
#define PAIRS_PER_STEP 1024u

struct seen {
    uint32_t visits, in_step;
    int64_t last_version, last_mod;
};

static void see_in_order(void *context, const struct kv_pair *pair)
{
    struct seen *seen = context;

    if (seen->visits > 0)
        assert_true(pair->version < seen->last_version ||
                    (pair->version == seen->last_version && pair->mod_revision > seen->last_mod));
    seen->last_version = pair->version;
    seen->last_mod = pair->mod_revision;
    seen->visits++;
    seen->in_step++;
}

/* Puts MANY keys, each one to four times. Keys with the same version tie in a sort, so they come
 * in the order of their names, in which they were also put. */
static void put_many(void)
{
    char key[16];

    for (uint32_t version = 1; version <= 4; version++)
        for (uint32_t i = 0; i < MANY; i++) {
            snprintf(key, sizeof(key), "many%06u", i);
            if (i * 7919 % 4 + 1 >= version)
                put(key, "x");
        }
}

static void check_many(int64_t limit, uint32_t steps_min, uint32_t visits)
{
    struct range_request request = {.key = bytes_of("many"),
                                    .range_end = bytes_of("n"),
                                    .sort_order = SORT_DESCEND,
                                    .sort_target = SORT_VERSION,
                                    .limit = limit};
    struct range_reader reader;
    struct kv_range_result result;
    struct seen seen = {0};
    uint32_t steps = 1;

    assert_int_equal(range_reader_init(&reader, kv, &request, 0), KV_OK);
    for (; range_reader_step(&reader, see_in_order, &seen); steps++) {
        assert_in_range(seen.in_step, 0, PAIRS_PER_STEP);
        seen.in_step = 0;
    }
    assert_in_range(steps, steps_min, 500);
    assert_int_equal(seen.visits, visits);
    assert_true(range_reader_result(&reader, &result));
    assert_int_equal(result.count, MANY);
    assert_int_equal(result.more, visits < MANY);
    range_reader_release(&reader);
}

static void test_many_pairs_are_sorted_a_bit_at_a_time(void **)
{
    put_many();
    check_many(0, 60, MANY);
    check_many(5000, 60, 5000);
    check_many(10, MANY / PAIRS_PER_STEP, 10);
}

/* ---- values that begin alike ---- */

constexpr size_t VALUES = 3000;
static struct kv_pair valued[VALUES];
static size_t lookups;

static struct kv_pair look_up(const void *, uint64_t place)
{
    lookups++;
    return valued[place];
}

static int by_value(const void *left, const void *right, void *is_descending)
{
    size_t a = *(const size_t *)left, b = *(const size_t *)right;
    int order = key_compare(valued[a].value, valued[b].value);

    return order == 0 ? (a > b) - (a < b) : *(bool *)is_descending ? -order : order;
}

static void check_values(bool is_descending, int64_t limit)
{
    const struct range_request request = {.sort_order = is_descending ? SORT_DESCEND : SORT_ASCEND,
                                          .sort_target = SORT_VALUE,
                                          .limit = limit};
    static size_t order[VALUES];
    struct range_sort sort;

    lookups = 0;
    range_sort_begin(&sort, &request, (struct range_source){.pair_at = look_up});
    for (size_t i = 0; i < VALUES; i++)
        range_sort_add(&sort, &valued[i], order[i] = i);
    while (range_sort_step(&sort)) {}
    qsort_r(order, VALUES, sizeof(order[0]), by_value, &is_descending);
    assert_int_equal(sort.count, limit > 0 ? (size_t)limit : VALUES);
    for (size_t i = 0; i < sort.count; i++)
        assert_int_equal(range_sort_place(&sort, i), order[i]);
    range_sort_release(&sort);
}

static void test_values_that_begin_alike_are_not_looked_up_for_each_comparison(void **)
{
    static char values[VALUES][64];

    for (size_t i = 0; i < VALUES; i++) {
        (void)snprintf(values[i], sizeof(values[i]), "{\"kind\":\"Pod\",\"name\":\"%zu\"}",
                       i % 3 == 0 ? 0 : i * 7919 % VALUES);
        valued[i].value = bytes_of(values[i]);
    }
    check_values(false, 0);
    assert_in_range(lookups, 0, VALUES);
}

/* The values have few kinds of bytes, and some begin alike for longer than a rank can tell. */
static void test_any_values_come_in_the_order_of_their_bytes(void **)
{
    static uint8_t bytes[33000];
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned round = 0; round < 12; round++) {
        size_t alike = round % 4 == 3 ? 32760 : 0;

        for (size_t i = 0; i < sizeof(bytes); i++)
            bytes[i] = i < alike + 30 && alike > 0 ? 1 : (uint8_t)(prng_below(&prng, 3) - 1);
        for (size_t i = 0; i < VALUES; i++)
            valued[i].value = (struct kv_bytes){bytes + prng_below(&prng, 40),
                                                alike + prng_below(&prng, 40)};
        check_values(round % 2 == 0, round % 3 == 0 && alike == 0 ? 0 : 1 + round % 5);
    }
}

static void note_last(void *context, const struct kv_pair *pair)
{
    (void)snprintf(context, 16, "%.*s", (int)pair->key.size, (const char *)pair->key.data);
}

/* Reads a page of 100 keys from `key` on, and sets `key` to the start of the next page. Returns
 * the number of steps. */
static unsigned read_page(struct page_counts *counts, uint64_t store, char *key, int64_t revision,
                          uint64_t wanted_count)
{
    struct range_request request = {
        .key = bytes_of(key), .range_end = bytes_of("l"), .limit = 100, .revision = revision};
    struct kv_range_result result;
    struct range_reader reader;
    unsigned steps = 1;
    char last[16];

    assert_int_equal(range_reader_init(&reader, kv, &request, 0), KV_OK);
    range_reader_count_in(&reader, counts, store);
    while (range_reader_step(&reader, note_last, last))
        steps++;
    assert_true(range_reader_result(&reader, &result));
    assert_int_equal(result.count, wanted_count);
    range_reader_rewind(&reader);
    for (unsigned again = 1; range_reader_step(&reader, note_last, last); again++)
        assert_true(again < steps);
    assert_true(range_reader_result(&reader, &result));
    assert_int_equal(result.count, wanted_count);
    assert_int_equal(result.more, wanted_count > 100);
    range_reader_release(&reader);
    (void)snprintf(key, 32, "%s!", last);
    return steps;
}

/* Two members get the pages in turn, while other clients add keys. */
static void test_a_page_takes_its_count_from_an_earlier_one(void **state)
{
    static struct page_counts members[2];
    char key[32] = "k", name[16];
    int64_t revision;

    (void)teardown(state);
    (void)setup(state);
    for (int i = 0; i < 5000; i++) {
        (void)snprintf(name, sizeof(name), "k%05d", 2 * i);
        put(name, "");
    }
    revision = kv_revision(kv);
    for (unsigned page = 0; page < 50; page++) {
        unsigned steps = read_page(&members[page % 2], 0, key, revision, 5000 - 100 * page);

        assert_true(page == 1 ? steps > 1 : steps == 1);
        (void)snprintf(name, sizeof(name), "k%05u", 9999 - 194 * page);
        put(name, "");
    }
    assert_true(read_page(&members[0], 0, (char[32]){"k"}, revision + 1, 5001) > 1);
    assert_true(read_page(&members[0], 0, (char[32]){"k"}, revision + 1, 5001) == 1);
    assert_true(read_page(&members[0], 1, (char[32]){"k"}, revision + 1, 5001) > 1);
}

static void add_bytes(void *context, const struct kv_pair *pair)
{
    *(size_t *)context += pair->key.size + pair->value.size;
}

/* Returns how many KiB of a range are read without a pause. It checks that each step reads
 * little. */
static size_t read_at_once(const struct range_request *request, bool is_whole)
{
    struct range_reader reader;
    size_t bytes = 0, before;
    bool more;

    assert_int_equal(range_reader_init(&reader, kv, request, 0), KV_OK);
    do {
        before = bytes;
        more = range_reader_step(&reader, add_bytes, &bytes);
        assert_in_range(bytes - before, 1, 132 << 10);
    } while (more && range_reader_may_be_short(&reader, bytes - before, bytes));
    assert_int_equal(!more, is_whole);
    range_reader_release(&reader);
    return bytes >> 10;
}

static void test_only_a_short_range_is_read_at_once(void **)
{
    struct range_request request = {.key = bytes_of("p"), .range_end = bytes_of("q")};
    static char value[4096 - 4 + 1];

    memset(value, 'v', sizeof(value) - 1);
    for (int i = 0; i < 600; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "p%03d", i);
        put(key, value);
    }
    assert_int_equal(read_at_once(&request, false), 128);
    request.limit = 500;
    assert_int_equal(read_at_once(&request, false), 128);
    request.limit = 200;
    assert_int_equal(read_at_once(&request, true), 800);
    request.limit = 0;
    /* at an earlier revision, the count is not known in advance */
    request.revision = kv_revision(kv) - 1;
    assert_int_equal(read_at_once(&request, false), 1024);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_orders),
        cmocka_unit_test(test_bounds),
        cmocka_unit_test(test_limit_comes_last),
        cmocka_unit_test(test_plain_ranges_are_not_sorted),
        cmocka_unit_test(test_future_revision),
        cmocka_unit_test(test_many_pairs_are_sorted_a_bit_at_a_time),
        cmocka_unit_test(test_values_that_begin_alike_are_not_looked_up_for_each_comparison),
        cmocka_unit_test(test_any_values_come_in_the_order_of_their_bytes),
        cmocka_unit_test(test_a_page_takes_its_count_from_an_earlier_one),
        cmocka_unit_test(test_only_a_short_range_is_read_at_once),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
