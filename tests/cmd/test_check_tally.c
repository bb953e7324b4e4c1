/* SPDX-License-Identifier: MIT */
/* test_check_tally.c -- the verdicts of decree check perf. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "check_tally.h"

static void test_each_limit_fails_the_check(void **)
{
    static const struct {
        double first_s, second_s, elapsed_s;
        unsigned errors;
        const char *words;
    } rows[] = {
        {0.1, 0.2, 1, 0,
         "PASS: Throughput is 2 writes/s\nPASS: Slowest request took 0.200000s\nPASS: Stddev is 0.050000s\nPASS\n"},
        {0.1, 0.2, 1.2, 0, "FAIL: Throughput too low: 2 writes/s\n"},
        {0.6, 0.5, 1, 0, "\nSlowest request took too long: 0.600000s\n"},
        {0.1, 0.4, 1, 0, "\nStddev too high: 0.150000s\nFAIL\n"},
        {0.1, 0.2, 1, 2, "FAIL: too many errors\nFAIL: ERROR(a) -> 2\n"},
        {0.1, 0.2, 1, 40, "FAIL: ERROR(o) -> 2\nFAIL: ERROR(other errors) -> 10\n"},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct check_tally tally = {.elapsed_s = rows[i].elapsed_s};
        char text[1024] = "";
        FILE *stream = fmemopen(text, sizeof(text), "w");

        check_tally_add_write(&tally, rows[i].first_s);
        check_tally_add_write(&tally, rows[i].second_s);
        for (unsigned k = 0; k < rows[i].errors; k++)
            check_tally_add_error(&tally, (char[]){(char)('a' + k / 2), '\0'});
        assert_int_equal(check_tally_judge_speed(&tally, 2, stream), i == 0);
        fclose(stream);
        assert_non_null(strstr(text, rows[i].words));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_limit_fails_the_check)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
