/* SPDX-License-Identifier: MIT */
/* test_backup_text.c -- tests the points in time of `decree backup`, in the forms in which
 * people and scripts write them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "backup_text.h"

#define HOUR_MS INT64_C(3600000)
#define MIDNIGHT_MS INT64_C(1798243200000) /* 2026-12-26T00:00:00Z */

static int64_t time_of(const char *text, int64_t now_ms)
{
    struct backup_wish wish;

    assert_null(backup_wish_parse(text, now_ms, &wish));
    assert_int_equal(wish.kind, WISH_TIME);
    return wish.time_ms;
}

static void set_zone(const char *zone)
{
    setenv("TZ", zone, 1);
    tzset();
}

/* A time of day without a date gets its date from the time zone that it names. So the present
 * time of day must parse as the present, at each hour and in each zone. */
static void a_time_of_day_has_the_date_of_its_zone(void **)
{
    static const char *const zones[] = {"UTC0", "EAST-13", "WEST+11"};
    char text[32];

    for (size_t i = 0; i < sizeof(zones) / sizeof(zones[0]); i++) {
        set_zone(zones[i]);
        for (int hour = 0; hour < 24; hour++) {
            int64_t meant_ms = MIDNIGHT_MS + hour * HOUR_MS;

            for (int offset = -12; offset <= 14; offset++) {
                (void)snprintf(text, sizeof(text), "%02d:00%+03d:00", (hour + offset + 24) % 24,
                               offset);
                assert_int_equal(time_of(text, meant_ms + 60000), meant_ms);
            }
        }
    }
    assert_int_equal(time_of("13:00", MIDNIGHT_MS + 60000), MIDNIGHT_MS);
}

static void white_space_does_not_count(void **)
{
    static const char *const times[] = {"14:00Z\r", " 14:00 UTC ", "2026-12-26T14:00:00Z\r\n",
                                        "2026-12-26  14:00\t", "-1h "};
    struct backup_wish wish;
    int64_t ms;

    set_zone("UTC0");
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++)
        assert_int_equal(time_of(times[i], MIDNIGHT_MS + 15 * HOUR_MS), MIDNIGHT_MS + 14 * HOUR_MS);
    assert_null(backup_wish_parse(" 1042\r", 0, &wish));
    assert_int_equal(wish.revision, 1042);
    assert_null(backup_wish_parse("latest\n", 0, &wish));
    assert_non_null(strstr(backup_wish_parse("\u20131h", 0, &wish), "typographic dash"));
    assert_non_null(backup_wish_parse("1 042", 0, &wish));
    assert_non_null(backup_wish_parse(" ", 0, &wish));
    assert_true(backup_duration_parse("1d\r", &ms));
    assert_int_equal(ms, 24 * HOUR_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_of_day_has_the_date_of_its_zone),
        cmocka_unit_test(white_space_does_not_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
