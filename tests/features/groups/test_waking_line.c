/* SPDX-License-Identifier: MIT */
/* test_waking_line.c -- groups without a leader need not wait for the others, and both kinds stay within their limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "waking_line.h"

static void urgent_groups_have_more_places(void **)
{
    struct waking_ticket tickets[WAKING_URGENT_FACTOR + 1], ordinary;
    struct waking_ticket *last = &tickets[WAKING_URGENT_FACTOR];
    struct waking_line line;

    waking_line_init(&line, 1);
    waking_ticket_init(&ordinary);
    for (unsigned i = 0; i <= WAKING_URGENT_FACTOR; i++) {
        waking_ticket_init(&tickets[i]);
        assert_int_equal(waking_line_ask(&line, &tickets[i], false), i == 0);
        assert_int_equal(waking_line_ask(&line, &tickets[i], true), i < WAKING_URGENT_FACTOR);
        assert_false(waking_line_ask(&line, &ordinary, false));
    }
    assert_ptr_equal(waking_line_leave(&line, &tickets[0]), last);
    for (unsigned i = 1; i < WAKING_URGENT_FACTOR; i++)
        assert_null(waking_line_leave(&line, &tickets[i]));
    assert_ptr_equal(waking_line_leave(&line, last), &ordinary);
    assert_null(waking_line_leave(&line, &ordinary));
    assert_true(waking_line_ask(&line, &ordinary, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(urgent_groups_have_more_places)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
