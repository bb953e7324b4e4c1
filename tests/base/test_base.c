/* SPDX-License-Identifier: MIT */
/* test_base.c -- random numbers, checksums, the table of errors, log lines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include <decree/error.h>

#include "checksum.h"
#include "logger.h"
#include "prng.h"
#include "quick_checksum.h"
#include "sentence.h"

static void test_prng_is_splitmix64(void **state)
{
    /* The first numbers of the published algorithm for seed 1234567. */
    static const uint64_t expected[] = {UINT64_C(6457827717110365317),
                                        UINT64_C(3203168211198807973),
                                        UINT64_C(9817491932198370423)};
    struct prng prng;

    (void)state;
    prng_init(&prng, 1234567);
    for (size_t i = 0; i < sizeof(expected) / sizeof(expected[0]); i++)
        assert_true(prng_next(&prng) == expected[i]);
}

static void test_prng_stays_in_its_bounds(void **state)
{
    struct prng prng;
    unsigned hits = 0;

    (void)state;
    prng_init(&prng, 0);
    for (unsigned i = 0; i < 100000; i++) {
        assert_true(prng_below(&prng, 7) < 7);
        assert_false(prng_chance(&prng, 0));
        assert_true(prng_chance(&prng, 1000000));
        hits += prng_chance(&prng, 250000) ? 1 : 0;
    }
    assert_in_range(hits, 24000, 26000);
}

static void test_checksum_sees_each_bit_and_the_seed(void **state)
{
    uint8_t data[64];
    uint64_t before;

    (void)state;
    memset(data, 0x5a, sizeof(data));
    before = checksum(data, sizeof(data), 1);
    assert_true(before == checksum(data, sizeof(data), 1));
    assert_true(before != checksum(data, sizeof(data), 2));
    for (unsigned bit = 0; bit < 8 * sizeof(data); bit++) {
        data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_true(before != checksum(data, sizeof(data), 1));
        data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

static void test_checksum_is_xxh3(void **state)
{
    (void)state;
    assert_true(checksum("", 0, 0) == UINT64_C(0x2d06800538d394c2)); /* XXH3's value for no bytes */
}

/* The size chooses among several forms of the code. The last sum is that of the xxHash library. */
static void test_checksums_of_all_sizes_are_xxh3_whole_and_in_parts(void **state)
{
    uint8_t data[5000];
    uint64_t sum = 0;

    (void)state;
    for (size_t i = 0; i < sizeof(data); i++)
        data[i] = (uint8_t)(i * i % 251);
    for (size_t size = 0; size < sizeof(data); size++) {
        size_t first = size % 300, second = (size - first) / 2;
        struct checksum_stream stream;

        checksum_begin(&stream, sum);
        checksum_add(&stream, data + 1, first);
        checksum_add(&stream, data + 1 + first, second);
        checksum_add(&stream, data + 1 + first + second, size - first - second);
        sum = checksum(data + 1, size, sum);
        assert_true(checksum_end(&stream) == sum);
    }
    assert_true(sum == UINT64_C(0x2ea3040567b64810));
}

/* Short pieces take the plain loop, and long ones that of checksum_avx2.h if the processor has it. */
static void test_checksums_do_not_depend_on_the_sizes_of_pieces(void **state)
{
    static uint8_t data[70000];

    (void)state;
    for (size_t i = 0; i < sizeof(data); i++)
        data[i] = (uint8_t)(i * i % 251);
    for (size_t seed = 0; seed < 64; seed++) {
        const size_t pieces[] = {100 + seed, 1 + 131 * seed};
        struct checksum_stream stream;
        size_t at = seed;

        checksum_begin(&stream, seed);
        for (size_t i = 0; at + pieces[i] <= sizeof(data); i = 1 - i) {
            checksum_add(&stream, data + at, pieces[i]);
            at += pieces[i];
        }
        assert_true(checksum_end(&stream) == checksum(data + seed, at - seed, seed));
    }
}

static void test_every_error_has_a_name_and_a_sentence(void **state)
{
    (void)state;
    assert_string_equal(decree_error_name(DECREE_OK), "OK");
    assert_string_equal(decree_error_name(DECREE_FULL), "FULL");
    assert_string_equal(decree_error_name(-12345), "UNKNOWN");
    assert_non_null(decree_error_text(12345));
#define CHECK_ERROR(name, code, text)                    \
    assert_string_equal(decree_error_name(code), #name); \
    assert_string_equal(decree_error_text(code), text);
    DECREE_ERROR_TABLE(CHECK_ERROR)
#undef CHECK_ERROR
}

static void test_error_texts_are_formatted_and_cut(void **state)
{
    char text[SENTENCE_BYTES] = "untouched";

    (void)state;
    assert_int_equal(sentence_explain(text, 0), 0);
    assert_string_equal(text, "untouched");
    assert_int_equal(sentence_explain(text, DECREE_FULL), DECREE_FULL);
    assert_string_equal(text, decree_error_text(DECREE_FULL));
    assert_int_equal(sentence_fail(text, DECREE_IO, "port %d%5000s", 7, ""), DECREE_IO);
    assert_memory_equal(text, "port 7 ", 7);
    assert_int_equal(strlen(text), SENTENCE_BYTES - 1);
}

struct last_line {
    unsigned count;
    enum decree_log_level level;
    char event[32], details[2048];
};

static void keep_line(void *context, enum decree_log_level level, const char *event,
                      const char *details)
{
    struct last_line *line = context;

    line->count++;
    line->level = level;
    snprintf(line->event, sizeof(line->event), "%s", event);
    snprintf(line->details, sizeof(line->details), "%s", details);
}

static void test_a_logger_writes_from_its_level_up_and_cuts_details(void **state)
{
    struct last_line line = {0};
    struct logger logger = {&line, DECREE_LOG_WARN, keep_line};

    (void)state;
    log_error(NULL, "event", "a NULL logger is silent");
    log_info(&logger, "event", "below the level");
    assert_int_equal(line.count, 0);
    log_warn(&logger, "event", "key=%d", 7);
    assert_int_equal(line.level, DECREE_LOG_WARN);
    assert_string_equal(line.event, "event");
    assert_string_equal(line.details, "key=7");
    log_error(&logger, "event", "%5000s", "");
    assert_int_equal(line.count, 2);
    assert_int_equal(strlen(line.details), 1023);
}

static void test_quick_checksum_of_long_inputs_never_changes(void **)
{
    static uint8_t data[5000];
    uint64_t all = 0;

    for (size_t i = 0; i < sizeof(data); i++)
        data[i] = (uint8_t)(i * 37 + i / 251);
    for (size_t size = 2000; size <= sizeof(data); size++)
        all += quick_checksum(data, size);
    assert_int_equal(all, UINT64_C(0x2383f73edf78da29));
}

/* The number is a part of a format, and equal on all machines. */
static void test_quick_checksum_sees_each_bit_and_the_size(void **state)
{
    uint8_t data[130] = {0};
    uint64_t all = 0;

    (void)state;
    for (size_t size = 1; size <= sizeof(data); size++) {
        uint64_t sum = quick_checksum(data, size);

        assert_true(sum != quick_checksum(data, size - 1));
        for (size_t bit = 0; bit < 8 * size; bit++) {
            data[bit / 8] ^= (uint8_t)(1u << bit % 8);
            assert_true(quick_checksum(data, size) != sum);
            data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
        data[size - 1] = (uint8_t)(size * 37);
        all += sum;
    }
    assert_int_equal(all, UINT64_C(0xed51fb19bfab2d7c));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_quick_checksum_sees_each_bit_and_the_size),
        cmocka_unit_test(test_quick_checksum_of_long_inputs_never_changes),
        cmocka_unit_test(test_prng_is_splitmix64),
        cmocka_unit_test(test_prng_stays_in_its_bounds),
        cmocka_unit_test(test_checksum_sees_each_bit_and_the_seed),
        cmocka_unit_test(test_checksum_is_xxh3),
        cmocka_unit_test(test_checksums_of_all_sizes_are_xxh3_whole_and_in_parts),
        cmocka_unit_test(test_checksums_do_not_depend_on_the_sizes_of_pieces),
        cmocka_unit_test(test_every_error_has_a_name_and_a_sentence),
        cmocka_unit_test(test_error_texts_are_formatted_and_cut),
        cmocka_unit_test(test_a_logger_writes_from_its_level_up_and_cuts_details),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
