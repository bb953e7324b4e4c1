/* SPDX-License-Identifier: MIT */
/* suite_file.h -- makes a file of tests a part of its suite's program.
 *
 * Each file of tests has a main() of its own. The compiler reads this header before the file, so
 * that function becomes a static one, which is added to the list of suite_main.c. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#undef stop /* cmocka 2 has this macro, and many tests have a function of that name. */

struct suite_file {
    const char *path;
    int (*run)(void); /* one of these two is NULL */
    int (*run_with_arguments)(int argc, char **argv);
    struct suite_file *next;
};

void suite_add(struct suite_file *file);

/* The word `int` before main() ends up in the first declaration, which has no other use. */
#define main(...)                                                                          \
    suite_file_begins(void);                                                               \
    static int suite_file_main(__VA_ARGS__);                                               \
    __attribute__((constructor)) static void suite_file_add(void)                          \
    {                                                                                      \
        static struct suite_file suite_entry = {                                           \
            .path = __FILE__,                                                              \
            .run = _Generic(&suite_file_main, int (*)(void): suite_file_main, default: 0), \
            .run_with_arguments =                                                          \
                _Generic(&suite_file_main, int (*)(void): 0, default: suite_file_main)};   \
                                                                                           \
        suite_add(&suite_entry);                                                           \
    }                                                                                      \
    static int suite_file_main(__VA_ARGS__)
