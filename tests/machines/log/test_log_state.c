/* SPDX-License-Identifier: MIT */
/* test_log_state.c -- limits, and states that are saved while the log goes on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "log_state.h"
#include "prng.h"

struct bytes {
    uint8_t *data;
    size_t size, capacity;
};

static void add(struct bytes *bytes, const uint8_t *data, size_t size)
{
    if (bytes->size + size > bytes->capacity) {
        bytes->capacity = 2 * (bytes->size + size);
        bytes->data = realloc(bytes->data, bytes->capacity);
        assert_non_null(bytes->data);
    }
    if (size > 0)
        memcpy(bytes->data + bytes->size, data, size);
    bytes->size += size;
}

/* Applies command number i of a run: an item, a repeated id, a limit, or no command of the log. */
static struct ordered_log_result apply(struct ordered_log *log, uint64_t run, uint64_t i)
{
    static uint8_t data[400000];
    struct prng prng;
    uint64_t kind;
    struct log_limits limits = {0};
    struct decree_log_value value = {data + 1000, 0};
    struct log_command command = {.value_count = 1};
    size_t size;

    prng_init(&prng, run * 1000003 + i);
    kind = prng_below(&prng, 200);
    if (kind == 0) {
        limits.items = prng_below(&prng, 3) == 0 ? UINT64_MAX : prng_below(&prng, 3000);
        limits.bytes = prng_below(&prng, 3) == 0 ? UINT64_MAX : prng_below(&prng, 300000);
        return ordered_log_apply(log, data, log_limits_encode(&limits, data));
    }
    if (kind == 1)
        return ordered_log_apply(log, (const uint8_t *)"other", 5);
    command.origin = (decree_node_id)(1 + (prng_below(&prng, 3)
                                           << 29)); /* three ids that have the same seat */
    command.request_id = prng_below(&prng, 4) == 0 ? 0 : 1 + prng_below(&prng, 5000);
    value.size = kind == 2 ? 300000 : prng_below(&prng, 100);
    memset(data + 1000, (int)(command.request_id % 100 + (kind == 3)), value.size);
    size = log_command_size(&command, &value);
    {
        uint8_t *encoded = malloc(size);
        struct ordered_log_result result;

        log_command_encode(&command, &value, encoded, size);
        result = ordered_log_apply(log, encoded, size);
        free(encoded);
        return result;
    }
}

static void assert_same_result(struct ordered_log_result a, struct ordered_log_result b)
{
    assert_int_equal(a.error, b.error);
    assert_int_equal(a.entered, b.entered);
    assert_int_equal(a.index, b.index);
}

static void assert_same_log(const struct ordered_log *a, const struct ordered_log *b)
{
    assert_int_equal(ordered_log_first(a), ordered_log_first(b));
    assert_int_equal(ordered_log_last(a), ordered_log_last(b));
    assert_int_equal(ordered_log_limits(a).items, ordered_log_limits(b).items);
    assert_int_equal(ordered_log_limits(a).bytes, ordered_log_limits(b).bytes);
    for (uint64_t index = ordered_log_first(a); index <= ordered_log_last(a); index++) {
        uint32_t size_a, size_b;
        const uint8_t *data_a = ordered_log_command(a, index, &size_a);
        const uint8_t *data_b = ordered_log_command(b, index, &size_b);

        assert_int_equal(size_a, size_b);
        assert_memory_equal(data_a, data_b, size_a);
    }
}

static struct ordered_log *load(const struct bytes *bytes, struct prng *prng, int *ret_error)
{
    struct log_load *loading = log_load_new();
    struct ordered_log *log;
    size_t at = 0;

    *ret_error = 0;
    while (at < bytes->size && *ret_error == 0) {
        size_t size = 1 + prng_below(prng, prng_below(prng, 4) == 0 ? 5 : 100000);

        if (size > bytes->size - at)
            size = bytes->size - at;
        *ret_error = log_load_next(loading, bytes->data + at, size);
        at += size;
    }
    log = log_load_take(loading);
    log_load_free(loading);
    return log;
}

static struct bytes save(struct ordered_log *log, struct prng *prng, uint64_t run, uint64_t *next)
{
    static uint8_t slice[100000];
    struct log_save *saving = log_save_new(log);
    struct bytes bytes = {0};
    int more = 1;

    while (more == 1) {
        size_t size = prng_below(prng, prng_below(prng, 4) == 0 ? 5 : sizeof(slice)), count;

        more = log_save_next(saving, slice, size, &count);
        assert_true(count <= size);
        add(&bytes, slice, count);
        for (uint64_t i = prng_below(prng, 50); i > 0; i--) {
            apply(log, run, (*next)++);
            ordered_log_sweep(log, log_save_lowest(saving));
        }
    }
    assert_int_equal(more, 0);
    log_save_free(saving);
    return bytes;
}

static void test_a_loaded_log_goes_on_as_the_saved_one(void **)
{
    for (uint64_t run = 1; run <= 40; run++) {
        struct ordered_log *log = ordered_log_new(), *loaded, *reference = ordered_log_new();
        struct prng prng;
        struct bytes bytes;
        uint64_t count, next = 0;
        int error;

        prng_init(&prng, run);
        count = prng_below(&prng, run % 4 == 0 ? 20 : 12000);
        for (; next < count; next++) {
            assert_same_result(apply(log, run, next), apply(reference, run, next));
            if (next % 3 == 0)
                ordered_log_sweep(log, UINT64_MAX);
        }
        bytes = save(log, &prng, run, &next);
        loaded = load(&bytes, &prng, &error);
        assert_int_equal(error, 0);
        assert_non_null(loaded);
        assert_same_log(loaded, reference);
        for (uint64_t i = count; i < count + 5000; i++) {
            assert_same_result(apply(loaded, run, i), apply(reference, run, i));
            ordered_log_sweep(loaded, UINT64_MAX);
        }
        assert_same_log(loaded, reference);
        ordered_log_free(log);
        ordered_log_free(loaded);
        ordered_log_free(reference);
        free(bytes.data);
    }
}

static void test_damaged_bytes_are_refused(void **)
{
    struct ordered_log *log = ordered_log_new();
    struct prng prng;
    struct bytes bytes;
    uint64_t next = 0;
    int error;

    prng_init(&prng, 1);
    for (; next < 3000; next++) {
        apply(log, 5, next);
        ordered_log_sweep(log, UINT64_MAX);
    }
    bytes = save(log, &prng, 5, &next);
    for (int i = 0; i < 300; i++) {
        struct bytes damaged = bytes;
        size_t at = prng_below(&prng, i % 2 == 0 ? 200 : bytes.size);
        uint8_t bit = (uint8_t)(1 << prng_below(&prng, 8));

        if (i % 3 == 0)
            damaged.size = at; /* cut short */
        else
            damaged.data[at] ^= bit;
        assert_null(load(&damaged, &prng, &error));
        if (i % 3 != 0)
            damaged.data[at] ^= bit;
    }
    add(&bytes, (const uint8_t *)"x", 1);
    assert_null(load(&bytes, &prng, &error));
    assert_int_equal(error, DECREE_CORRUPT);
    ordered_log_free(log);
    free(bytes.data);
}

static uint64_t enter(struct ordered_log *log, uint64_t request_id, const char *text)
{
    struct decree_log_value value = {(const uint8_t *)text, strlen(text)};
    struct log_command command = {.origin = 1, .request_id = request_id, .value_count = 1};
    uint8_t data[100];
    size_t size = log_command_size(&command, &value);
    struct ordered_log_result result;

    log_command_encode(&command, &value, data, size);
    result = ordered_log_apply(log, data, size);
    ordered_log_sweep(log, UINT64_MAX);
    return result.error != 0 ? (uint64_t)result.error : result.index;
}

static void limit(struct ordered_log *log, uint64_t items, uint64_t bytes)
{
    uint8_t data[LOG_LIMITS_BYTES_MAX];
    struct log_limits limits = {items, bytes};

    assert_int_equal(ordered_log_apply(log, data, log_limits_encode(&limits, data)).error, 0);
}

static void test_limits_drop_the_oldest_and_ids_stay(void **)
{
    struct ordered_log *log = ordered_log_new();

    limit(log, 3, 0);
    for (uint64_t i = 1; i <= 10; i++)
        assert_int_equal(enter(log, i, "text"), i);
    assert_int_equal(ordered_log_first(log), 8);
    assert_int_equal(enter(log, 2, "text"), 2);
    assert_int_equal(enter(log, 2, "other"), (uint64_t)DECREE_CONFLICT);
    limit(log, 0, 1);
    assert_int_equal(ordered_log_first(log), 10); /* the last item always stays */
    limit(log, UINT64_MAX, UINT64_MAX);
    enter(log, 11, "text");
    assert_int_equal(ordered_log_first(log), 10);
    ordered_log_free(log);
}

/* The log gets more items than it remembers request ids. Its memory stays bounded, and so does
 * its state. */
static void test_memory_is_freed(void **)
{
    struct ordered_log *log = ordered_log_new(), *loaded;
    struct ordered_log_stats early, late;
    struct prng prng;
    struct bytes bytes;
    uint64_t next = 1;
    int error;

    limit(log, 1000, 0);
    for (; next <= DECREE_LOG_WINDOW + 100000; next++)
        enter(log, next, "text");
    ordered_log_stats(log, &early);
    for (; next <= 2 * DECREE_LOG_WINDOW; next++)
        enter(log, next, "text");
    ordered_log_stats(log, &late);
    assert_true(late.memory_bytes <= early.memory_bytes + (2u << 20));
    assert_int_equal(ordered_log_find(log, 1, next - DECREE_LOG_WINDOW), next - DECREE_LOG_WINDOW);
    assert_int_equal(ordered_log_find(log, 1, next - DECREE_LOG_WINDOW - 1), 0);
    prng_init(&prng, 1);
    bytes = save(log, &prng, 7, &(uint64_t){0});
    loaded = load(&bytes, &prng, &error);
    assert_non_null(loaded);
    assert_int_equal(ordered_log_last(loaded), next - 1);
    assert_int_equal(ordered_log_find(loaded, 1, next - DECREE_LOG_WINDOW),
                     next - DECREE_LOG_WINDOW);
    ordered_log_free(log);
    ordered_log_free(loaded);
    free(bytes.data);
}

static const char *scrub_all(struct ordered_log *log)
{
    struct scrub_slice slice;

    do
        slice = ordered_log_scrub(log, 5000);
    while (slice.rot == NULL && slice.left != 0);
    return slice.rot;
}

static void test_a_scrub_finds_rot_and_nothing_else(void **)
{
    static uint8_t data[1 << 20];
    struct ordered_log *log = ordered_log_new();
    struct log_save *saving;
    uint8_t *item;
    uint32_t size;
    int result;

    for (uint64_t i = 0; i < 5000; i++) {
        (void)apply(log, 3, i);
        ordered_log_sweep(log, UINT64_MAX);
        assert_null(ordered_log_scrub(log, i % 3 * SCRUB_RECORD_WORK).rot);
    }
    assert_true(ordered_log_first(log) > 1);
    assert_null(scrub_all(log));
    item = (uint8_t *)(uintptr_t)ordered_log_command(log, ordered_log_first(log), &size);
    item[size - 1] ^= 1;
    assert_non_null(scrub_all(log));
    saving = log_save_new(log);
    do
        result = log_save_next(saving, data, sizeof(data), &(size_t){0});
    while (result == 1);
    assert_int_equal(result, DECREE_CORRUPT);
    log_save_free(saving);
    ordered_log_free(log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_limits_drop_the_oldest_and_ids_stay),
        cmocka_unit_test(test_a_loaded_log_goes_on_as_the_saved_one),
        cmocka_unit_test(test_damaged_bytes_are_refused),
        cmocka_unit_test(test_memory_is_freed),
        cmocka_unit_test(test_a_scrub_finds_rot_and_nothing_else),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
