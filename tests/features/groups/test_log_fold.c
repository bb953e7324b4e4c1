/* SPDX-License-Identifier: MIT */
/* test_log_fold.c -- a log line that summarises many groups counts and names each of them once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "log_fold.h"

static void a_group_that_repeats_its_line_is_counted_once(void **)
{
    static const char *const names[] = {"a", "b", "c", "b", "a", "c"};
    static struct log_fold log = {.election_ns = 1000};
    struct fold fold;

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct group_line line = {DECREE_LOG_WARN, "leader_lost", "node=n1", names[i], "/data"};

        assert_int_equal(log_fold_add(&log, &line, i), names[i][0] != 'a');
    }
    assert_true(log_fold_take(&log, UINT64_MAX, &fold));
    assert_int_equal(fold.count, 2);
    assert_string_equal(fold.names, "b,c");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_that_repeats_its_line_is_counted_once)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
