/* SPDX-License-Identifier: MIT */
/* test_text_decoder.c -- UTF-8 passes as editors save it, and other encodings are named. */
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

static void expect_text(const char *saved, const char *expected)
{
    char text[64];
    size_t size = strlen(saved);

    memcpy(text, saved, size);
    assert_null(text_decode(text, &size));
    text[size] = '\0';
    assert_string_equal(text, expected);
}

static void expect_problem(const char *bytes, size_t size, const char *words, size_t good_bytes)
{
    char text[64];
    const char *problem = text_decode(memcpy(text, bytes, size), &size);

    assert_true(problem != NULL && strstr(problem, words) != NULL);
    assert_int_equal(size, good_bytes);
}

static void test_marks_and_line_ends(void **)
{
    expect_text("", "");
    expect_text("\uFEFF", "");
    expect_text("\uFEFF\r\n\r\né 東\r\n\nb", "\n\né 東\n\nb");
    expect_text("\uFEFFx\n\uFEFFy\uFEFF\n", "x\ny\uFEFF\n");
    expect_text("\xef\xbb caf\xe9\n\xef", "\xef\xbb caf\xe9\n\xef");
}

static void test_other_encodings_are_named(void **)
{
    static const char *const names[] = {"UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"};
    static const char *const texts[] = {"a", "\r\na", "\uFEFF東京"};

    for (size_t i = 0; i < COUNT(names) * COUNT(texts); i++) {
        iconv_t converter = iconv_open(names[i % COUNT(names)], "UTF-8");
        char copy[16], saved[64], *from = copy, *to = saved;
        size_t left = strlen(texts[i / COUNT(names)]), room = sizeof(saved);

        memcpy(copy, texts[i / COUNT(names)], left);
        assert_int_equal(iconv(converter, &from, &left, &to, &room), 0);
        iconv_close(converter);
        expect_problem(saved, sizeof(saved) - room, "UTF-16", 0);
    }
}

static void test_damage_is_named(void **)
{
    expect_problem(BYTES("abc\r\nd\0e\0"), "zero byte", 4);
    expect_problem(BYTES("a\rb\r"), "carriage return", 0);
    expect_problem(BYTES("a\n\r\r\n"), "carriage return", 2);
    expect_problem(BYTES("a\n\x1a"), "Ctrl-Z", 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_marks_and_line_ends),
        cmocka_unit_test(test_other_encodings_are_named),
        cmocka_unit_test(test_damage_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
