/* SPDX-License-Identifier: MIT */
/* suite_main.c -- the main() of each suite's program. It runs one file of tests.
 *
 * Each file gets a process of its own, so the files share no state. */
#include "suite_file.h"

#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include <cmocka.h>

#undef main

static struct suite_file *files;
static const char *wanted_case;
static size_t cases_found;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker chooses these names */
int __real__cmocka_run_group_tests(const char *group, const struct CMUnitTest *tests, size_t count,
                                   CMFixtureFunction set_up, CMFixtureFunction tear_down);
int __wrap__cmocka_run_group_tests(const char *group, const struct CMUnitTest *tests, size_t count,
                                   CMFixtureFunction set_up, CMFixtureFunction tear_down);

/* cmocka reports success if no case has the wanted name, so this counts those that have it. */
int __wrap__cmocka_run_group_tests(const char *group, const struct CMUnitTest *tests, size_t count,
                                   CMFixtureFunction set_up, CMFixtureFunction tear_down)
{
    for (size_t i = 0; i < count && wanted_case != NULL; i++)
        cases_found += fnmatch(wanted_case, tests[i].name, 0) == 0;
    return __real__cmocka_run_group_tests(group, tests, count, set_up, tear_down);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

void suite_add(struct suite_file *file)
{
    file->next = files;
    files = file;
}

static const char *name_of(const struct suite_file *file)
{
    const char *slash = strrchr(file->path, '/');

    return slash != NULL ? slash + 1 : file->path;
}

static int usage(const char *program)
{
    (void)fprintf(stderr,
                  "Usage: %s FILE [--case NAME] [ARGUMENT...]\n"
                  "Runs the tests of one file, or only the cases with this name, in which * stands "
                  "for any text.\nThe files are:\n",
                  program);
    for (const struct suite_file *file = files; file != NULL; file = file->next)
        (void)fprintf(stderr, "  %s\n", name_of(file));
    return EX_USAGE;
}

int main(int argc, char **argv)
{
    const struct suite_file *chosen = NULL;
    int matches = 0, skipped = 1, status;

    for (const struct suite_file *file = files; file != NULL && argc > 1; file = file->next) {
        if (strcmp(name_of(file), argv[1]) == 0) {
            chosen = file;
            matches++;
        }
    }
    if (matches != 1) /* of two files with one name, one would never run */
        return usage(argv[0]);
    if (argc > 2 && strcmp(argv[2], "--case") == 0) {
        if (argc == 3)
            return usage(argv[0]);
        wanted_case = argv[3];
        cmocka_set_test_filter(wanted_case);
        skipped = 3;
    }
    argv[skipped] = argv[0];
    status = chosen->run != NULL ? chosen->run()
                                 : chosen->run_with_arguments(argc - skipped, argv + skipped);
    if (wanted_case != NULL && cases_found == 0) {
        (void)fprintf(stderr, "%s has no case with the name %s.\n", name_of(chosen), wanted_case);
        return EX_USAGE;
    }
    return status;
}
