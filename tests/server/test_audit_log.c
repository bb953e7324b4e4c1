/* SPDX-License-Identifier: MIT */
/* test_audit_log.c -- the audit log under a flood, and on a full disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <unistd.h>

#include "audit_log.h"
#include "sentence.h"

/* Adds refusals and then one change, faster than they are written. Returns the number of dropped lines. */
static uint64_t flood(const char *path, unsigned refusals)
{
    char error_text[SENTENCE_BYTES];
    struct audit_log log;
    uv_loop_t loop;

    uv_loop_init(&loop);
    assert_int_equal(audit_log_init(&log, &loop, path, NULL, error_text), 0);
    for (unsigned i = 0; i < refusals; i++)
        audit_log_add(&log, &(struct audit_entry){.event = "login", .outcome = AUDIT_REFUSED});
    audit_log_reopen(&log);
    audit_log_add(&log, &(struct audit_entry){.event = "user_add", .outcome = AUDIT_DONE});
    uv_run(&loop, UV_RUN_DEFAULT);
    audit_log_release(&log);
    assert_int_equal(uv_loop_close(&loop), 0);
    return log.dropped;
}

static void test_a_flood_is_counted_and_hides_no_change(void **)
{
    char path[] = "/tmp/decree-audit-XXXXXX", line[256] = "", count[64];
    FILE *file = fdopen(mkstemp(path), "r");
    unsigned dropped = (unsigned)flood(path, 20000), lines = 0;

    unlink(path);
    while (fgets(line, sizeof(line), file) != NULL)
        lines++;
    (void)fclose(file);
    assert_int_equal(lines + dropped, 20001);
    (void)snprintf(count, sizeof(count), "\"outcome\":\"done\",\"dropped\":%u}", dropped);
    assert_non_null(strstr(line, count));
}

static void test_lines_for_a_full_disk_are_counted(void **)
{
    assert_int_equal(flood("/dev/full", 5), 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_flood_is_counted_and_hides_no_change),
        cmocka_unit_test(test_lines_for_a_full_disk_are_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
