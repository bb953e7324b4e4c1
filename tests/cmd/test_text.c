/* SPDX-License-Identifier: MIT */
/* test_text.c -- tests the parsing of variables, numbers and lines, in the forms in which people
 * write them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "environment.h"
#include "text_lines.h"
#include "text_number.h"

/* tests/e2e/test_files.py has those that are refused. */
static void innocent_variables_are_taken_as_they_are(void **)
{
    static const char *const values[] = {
        "a b", "disk #2", "it's", "\"", "à", "東京", "http://a:1, http://b:1\n"};

    setenv("#DECREE_SAMPLE", "a", 1);
    setenv("DECREE_SAMPLE_2", "a", 1);
    assert_null(environment_setting("DECREE_SAMPLE"));
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        setenv("DECREE_SAMPLE", values[i], 1);
        assert_string_equal(environment_setting("DECREE_SAMPLE"), values[i]);
    }
    setenv("DECREE_SAMPLE", "'a' # ", 1);
    assert_string_equal(environment_literal("DECREE_SAMPLE"), "'a' # ");
    setenv("DECREE_SAMPLE", "", 1);
    assert_null(environment_setting("DECREE_SAMPLE"));
}

static void numbers_are_exact_or_refused(void **)
{
    static const char *const good[] = {"1000", "01000", "+1_000", "1000.0", "1e+03", "1.000E3"};
    static const char *const bad[] = {"",   "-",      "1.000", "1,000", "1.5",
                                      "1e", "1e-999", "1e16",  "nan",   "9223372036854775808"};
    int64_t number = 0;

    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
        assert_true(text_number_parse(good[i], &number) && number == 1000);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        assert_false(text_number_parse(bad[i], &number));
}

static void lines_arrive_while_the_pipe_is_open(void **)
{
    struct text_lines lines = {.line_bytes_max = 2};
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    lines.descriptor = ends[0];
    assert_int_equal(write(ends[1], "ab\n", 3), 3);
    assert_string_equal(text_lines_next(&lines), "ab");
    assert_int_equal(write(ends[1], "c\r\ndef", 6), 6);
    assert_string_equal(text_lines_next(&lines), "c");
    assert_null(text_lines_next(&lines));
    assert_string_equal(lines.problem, "it is longer than 2 bytes");
    assert_int_equal(lines.number, 3);
    text_lines_release(&lines);
    close(ends[0]);
    close(ends[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(innocent_variables_are_taken_as_they_are),
        cmocka_unit_test(numbers_are_exact_or_refused),
        cmocka_unit_test(lines_arrive_while_the_pipe_is_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
