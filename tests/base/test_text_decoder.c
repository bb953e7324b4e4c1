/* SPDX-License-Identifier: MIT */
/* test_text_decoder.c -- a text file gives the same text in each encoding that it may be saved
 * in, or an error. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <iconv.h>
#include <string.h>

#include "text_decoder.h"

#define COUNT(list) (sizeof(list) / sizeof((list)[0]))
#define BYTES(literal) literal, sizeof(literal) - 1

static void expect_text(const char *bytes, size_t size, const char *expected)
{
    char text[512];

    assert_null(text_decode(bytes, size, text));
    assert_string_equal(text, expected);
}

static void expect_problem(const char *bytes, size_t size, const char *words)
{
    char text[512];
    const char *problem = text_decode(bytes, size, text);

    assert_true(problem != NULL && strstr(problem, words) != NULL);
}

static void expect_in_all_encodings(const char *text, const char *expected)
{
    static const char *const names[] = {"UTF-8", "UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"};

    for (size_t i = 0; i < COUNT(names); i++) {
        iconv_t converter = iconv_open(names[i], "UTF-8");
        char copy[64], saved[256], *from = copy, *to = saved;
        size_t left = strlen(text), room = sizeof(saved);

        memcpy(copy, text, left + 1);
        assert_int_equal(iconv(converter, &from, &left, &to, &room), 0);
        iconv_close(converter);
        expect_text(saved, sizeof(saved) - room, expected);
    }
}

static void test_encodings_and_marks(void **)
{
    expect_in_all_encodings("", "");
    expect_in_all_encodings("a", "a");
    expect_in_all_encodings("\uFEFF", "");
    expect_in_all_encodings("é 東 \U0001F600\n", "é 東 \U0001F600\n");
    expect_in_all_encodings("\uFEFF一東京", "一東京");
    expect_in_all_encodings("\uFEFF\uFEFFx\n\uFEFFy\uFEFF\n\uFEFC", "x\ny\uFEFF\n\uFEFC");
    expect_in_all_encodings("x\032y\032\n\032z\032", "x\032y\nz");
    expect_text(BYTES("x\0\032"), "x");
    expect_text(BYTES("\xef\xbb caf\xe9\n\xef"), "\xef\xbb caf\xe9\n\xef");
}

static void test_line_ends(void **)
{
    expect_in_all_encodings("\n\na\n\nb\n\n", "\n\na\n\nb\n\n");
    expect_in_all_encodings("\r\ra\r\r\rb\r\r", "\n\na\n\n\nb\n\n");
    expect_in_all_encodings("\r\n\r\na\r\n\r\nb", "\n\na\n\nb");
    expect_in_all_encodings("\r\r\na\r\r\n\r\r\nb", "\na\n\nb");
}

static void test_damage_is_named(void **)
{
    expect_problem(BYTES("abc\nd\0e\0"), "zero byte");
    expect_problem(BYTES("a\0b"), "as UTF-16");
    expect_problem(BYTES("a\0\n\0b: 12\n"), "as UTF-16");
    expect_problem(BYTES("a\0\0\xd8"), "as UTF-16");
    expect_problem(BYTES("a\0\0\xdcx\0"), "as UTF-16");
    expect_problem(BYTES("a\0\0\0\0\0\x11\0"), "as UTF-32");
}

static void test_an_empty_first_line_does_not_wait_for_the_second(void **)
{
    struct text_decoder decoder = {0};

    text_decoder_push(&decoder, '\n');
    assert_int_equal(decoder.output_size, 1);
}

static void test_all_short_inputs_stay_in_bounds(void **)
{
    static const uint8_t special[] = {0, '\r', '\n', 0x1a, 0xef, 0xbb, 0xfe, 0xff};
    uint8_t bytes[5];
    char text[TEXT_DECODED_BYTES(sizeof(bytes))];

    for (size_t size = 0; size <= sizeof(bytes); size++)
        for (size_t choice = 0; choice < (size_t)1 << (3 * size); choice++) {
            for (size_t i = 0; i < sizeof(bytes); i++)
                bytes[i] = special[choice >> (3 * i) & 7];
            (void)text_decode(bytes, size, text);
            assert_null(strchr(text, '\r'));
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_encodings_and_marks),
        cmocka_unit_test(test_line_ends),
        cmocka_unit_test(test_damage_is_named),
        cmocka_unit_test(test_an_empty_first_line_does_not_wait_for_the_second),
        cmocka_unit_test(test_all_short_inputs_stay_in_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
