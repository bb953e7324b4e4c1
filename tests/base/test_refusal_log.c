/* SPDX-License-Identifier: MIT */
/* test_refusal_log.c -- tests which refusals are logged when very many come. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "refusal_log.h"

static void count_line(void *context, enum decree_log_level, const char *, const char *)
{
    (*(unsigned *)context)++;
}

/* Reports 1,000 refusals, and returns how many lines were logged. Their hosts and reasons are
 * numbered from `first` on. */
static unsigned flood(struct refusal_log *log, uint64_t now_ms, unsigned first, unsigned hosts,
                      unsigned reasons)
{
    unsigned lines = 0;
    struct logger logger = {&lines, DECREE_LOG_WARN, count_line};
    char address[32], reason[32];

    for (unsigned i = 0; i < 1000; i++) {
        (void)snprintf(address, sizeof(address), "[::%u]:%u", first + i % hosts, i);
        (void)snprintf(reason, sizeof(reason), "%u", first + i % reasons);
        refusal_log_write(log, &logger, now_ms,
                          &(struct refusal){"refused", NULL, address, reason});
    }
    return lines;
}

static void floods_leave_room_for_new_hosts_and_reasons(void **)
{
    struct refusal_log log = {0};

    assert_int_equal(flood(&log, 0, 1000, 1000, 1), REFUSAL_LOG_SIMILAR_LINES_MAX);
    assert_int_equal(flood(&log, 0, 2000, 1, 1000), REFUSAL_LOG_SIMILAR_LINES_MAX);
    assert_int_equal(flood(&log, 0, 0, 1, 1), 1);
    assert_int_equal(flood(&log, REFUSAL_LOG_INTERVAL_MS - 1, 0, 1, 1), 0);
    assert_int_equal(flood(&log, REFUSAL_LOG_INTERVAL_MS, 0, 1000, 1000), REFUSAL_LOG_LINES_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(floods_leave_room_for_new_hosts_and_reasons)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
