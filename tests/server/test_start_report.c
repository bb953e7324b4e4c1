/* SPDX-License-Identifier: MIT */
/* test_start_report.c -- a start gets more time from systemd while it works, and only then. */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "notify.h"
#include "start_report.h"

#define REPORT "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=Reading the data"

static int open_manager(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    socklen_t size = sizeof(address);
    int manager = socket(AF_UNIX, SOCK_DGRAM, 0);

    assert_int_equal(bind(manager, (struct sockaddr *)&address, sizeof(sa_family_t)),
                     0); /* the kernel chooses a free name */
    assert_int_equal(getsockname(manager, (struct sockaddr *)&address, &size), 0);
    address.sun_path[0] = '@';
    assert_int_equal(setenv("NOTIFY_SOCKET", address.sun_path, 1), 0);
    return manager;
}

static void work_until_report(int manager, const char *expected)
{
    char text[200] = "";

    while (recv(manager, text, sizeof(text) - 1, MSG_DONTWAIT) < 0) {}
    assert_string_equal(text, expected);
}

static void any_work_extends_the_timeout_and_a_hang_does_not(void **)
{
    int manager = open_manager();
    struct start_report report;
    unsigned count;
    char byte;

    start_report_begin(&report, 5);
    for (int i = 0; i < 3; i++)
        work_until_report(manager, REPORT);
    /* Hang for ten intervals, which must cause no reports. The work before and after may cause
     * two. */
    do {
        (void)poll(NULL, 0, 50);
        for (count = 0; recv(manager, &byte, 1, MSG_DONTWAIT) > 0; count++) {}
    } while (count > 2);
    close(manager);
    start_report_end(&report);
}

static void a_short_start_reports_only_its_details(void **)
{
    int manager = open_manager();
    struct start_report report;

    start_report_begin(&report, 3600000);
    start_report_end(&report);
    assert_int_equal(recv(manager, &(char){0}, 1, MSG_DONTWAIT), -1);
    start_report_begin(&report, 3600000);
    start_report_detail(&report, "half");
    work_until_report(manager, REPORT ": half");
    start_report_end(&report);
    assert_int_equal(notify_ready(), 0);
    work_until_report(manager, "READY=1");
    work_until_report(manager, "STATUS=Ready");
    close(manager);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_work_extends_the_timeout_and_a_hang_does_not),
        cmocka_unit_test(a_short_start_reports_only_its_details),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
