/* SPDX-License-Identifier: MIT */
/* test_migrate_print.c -- tests what `decree migrate` prints for a member's report. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>
#include <unistd.h>

#include "migrate_print.h"

#define WORDS(text) ((char[]){text})

static Decree__V1__MigrationReport report;
static Decree__V1__MigrationProgress progress;

static int set_up(void **)
{
    decree__v1__migration_report__init(&report);
    decree__v1__migration_progress__init(&progress);
    report.progress = &progress;
    report.revision = 100;
    report.keeps_history = true;
    return 0;
}

static void print_status(const Decree__V1__MigrationReport *given)
{
    migrate_print_status(given, false);
}

static const char *output_of(void (*print)(const Decree__V1__MigrationReport *))
{
    static char text[MIGRATE_LINE_BYTES];
    FILE *captured = tmpfile();
    int standard_output = dup(STDOUT_FILENO);

    assert_non_null(captured);
    fflush(stdout);
    assert_int_equal(dup2(fileno(captured), STDOUT_FILENO), STDOUT_FILENO);
    print(&report);
    fflush(stdout);
    assert_int_equal(dup2(standard_output, STDOUT_FILENO), STDOUT_FILENO);
    close(standard_output);
    (void)fseek(captured, 0, SEEK_SET);
    text[fread(text, 1, sizeof(text) - 1, captured)] = '\0';
    fclose(captured);
    return text;
}

static void the_status_has_a_line_only_for_what_has_happened(void **)
{
    report.phase = WORDS("serving");
    assert_string_equal(output_of(print_status), "decree serves.\n");
    progress.equal_revision = 90;
    progress.equal_hash = 1234;
    progress.paused_ms = 20;
    progress.slowed_ms = 300;
    progress.etcd_is_open = progress.etcd_is_replaced = true;
    report.failure = WORDS("etcd says \033[2J");
    report.keeps_history = false;
    assert_string_equal(
        output_of(print_status),
        "decree serves.\n"
        "equal:   both had the hash 1234 at revision 90\n"
        "pause:   20 ms\n"
        "slowed:  while etcd caught up, each write waited up to 300 ms\n"
        "ALARM:   etcd takes writes too, and decree cannot fence it; stop etcd now\n"
        "warning: a new etcd has these addresses, and decree does not fence it\n"
        "failure: etcd says ?[2J\n"
        "warning: decree has freed the history that etcd lacks, so the way back needs --to\n");
}

static void assert_progress(const char *wanted)
{
    char line[MIGRATE_LINE_BYTES];

    migrate_describe_progress(&report, line);
    assert_string_equal(line, wanted);
}

static void the_progress_says_how_far_the_other_side_is_behind(void **)
{
    report.phase = WORDS("returning");
    assert_progress("returning");
    progress.etcd_revision = 107;
    assert_progress("returning: revision 100, lag 0");
    report.phase = WORDS("following");
    assert_progress("following: revision 100, lag 7");
    progress.etcd_revision = 60;
    assert_progress("following: revision 100, lag 0");

    report.phase = WORDS("returning");
    progress.activity = WORDS("sending");
    progress.left_ms = 4500;
    assert_progress("sending: revision 100, lag 40, etcd catches up in about 5 s");
    progress.left_ms = 180000;
    assert_progress("sending: revision 100, lag 40, etcd catches up in about 3 min");
    progress.left_ms = 0;
    progress.limit_per_second = 500;
    assert_progress("sending: revision 100, lag 40, writers limited to 500 a second");
    progress.trouble = WORDS("no leader");
    assert_progress("sending; it tries again after: no leader");
    assert_non_null(strstr(output_of(print_status), "\nnow:     sending; it tries again"));
}

static void scripts_get_every_field_as_json(void **)
{
    report.attempt = 1;
    report.phase = WORDS("returning");
    report.serves = WORDS("decree");
    report.relay_trouble = WORDS("no connection");
    report.failure = WORDS("a \"word\"");
    progress.activity = WORDS("sending");
    progress.left_ms = 2;
    progress.slowed_ms = 3;
    progress.fence_lifts = 4;
    progress.stray_revisions = 5;
    progress.etcd_revision = 94;
    progress.equal_revision = 7;
    progress.equal_hash = 8;
    progress.paused_ms = 9;
    assert_string_equal(
        output_of(migrate_print_json),
        "{\"attempt\":1,\"phase\":\"returning\",\"serves\":\"decree\",\"activity\":\"sending\","
        "\"trouble\":\"no connection\",\"failure\":\"a \\\"word\\\"\",\"left_ms\":2,"
        "\"slowed_ms\":3,\"fence_lifts\":4,\"stray_revisions\":5,\"etcd_is_open\":false,"
        "\"revision\":100,\"lag\":6,\"equal_revision\":7,\"equal_hash\":8,\"paused_ms\":9,"
        "\"wants_cut_over\":false,\"keeps_history\":true}\n");
    progress.trouble = WORDS("no leader");
    assert_non_null(strstr(output_of(migrate_print_json), "\"trouble\":\"no leader\""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_status_has_a_line_only_for_what_has_happened, set_up),
        cmocka_unit_test_setup(the_progress_says_how_far_the_other_side_is_behind, set_up),
        cmocka_unit_test_setup(scripts_get_every_field_as_json, set_up)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
