/* SPDX-License-Identifier: MIT */
/* test_safe_map.c -- tests the mapped files that extend the heap, on a disk that cannot write or
 * read their pages. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <cmocka.h>

#include "safe_map.h"

#define FILE_BYTES 300000u

/* the handler of safe_map.c; saved, because cmocka installs its own for each test */
static struct sigaction own_action;

static uint8_t *map_new_file(FILE **ret_file)
{
    uint8_t *bytes;

    *ret_file = tmpfile();
    assert_non_null(*ret_file);
    assert_int_equal(ftruncate(fileno(*ret_file), FILE_BYTES), 0);
    bytes = safe_map_writable(fileno(*ret_file), FILE_BYTES);
    assert_non_null(bytes);
    memset(bytes, 7, FILE_BYTES);
    return bytes;
}

/* The test calls the signal handler itself, because the real case is hard to cause. Only a
 * copy-on-write file system raises SIGBUS for lack of space in a page that it can still read. */
static void a_page_without_space_continues_in_memory(void **)
{
    for (size_t at = 0; at < FILE_BYTES; at += FILE_BYTES / 3 - 1) {
        FILE *file;
        uint8_t *bytes = map_new_file(&file), filed;
        siginfo_t info = {.si_code = BUS_ADRERR};

        info.si_addr = bytes + at;
        own_action.sa_sigaction(SIGBUS, &info, NULL);
        bytes[at] = 8;
        safe_map_trim(1);
        for (size_t i = 0; i < FILE_BYTES; i++)
            if (bytes[i] != (i == at ? 8 : 7))
                fail_msg("byte %zu is %u", i, bytes[i]);
        assert_int_equal(pread(fileno(file), &filed, 1, (off_t)at), 1);
        assert_int_equal(filed, 7);
        safe_unmap(bytes, FILE_BYTES);
        assert_int_equal(fclose(file), 0);
    }
}

static void a_page_that_cannot_be_read_ends_the_process_as_a_failed_disk(void **)
{
    FILE *file;
    uint8_t *bytes = map_new_file(&file);
    pid_t child;
    int status;

    assert_int_equal(ftruncate(fileno(file), 0), 0);
    child = fork();
    if (child == 0) {
        siginfo_t info = {.si_code = BUS_ADRERR};

        info.si_addr = bytes;
        (void)sigaction(SIGBUS, &own_action, NULL);
        own_action.sa_sigaction(SIGBUS, &info, NULL);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == EX_IOERR);
    safe_unmap(bytes, FILE_BYTES);
    assert_int_equal(fclose(file), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_without_space_continues_in_memory),
        cmocka_unit_test(a_page_that_cannot_be_read_ends_the_process_as_a_failed_disk),
    };
    const uint8_t *zeros;

    if (safe_map(-1, 1, NULL, &zeros) != 0 || sigaction(SIGBUS, NULL, &own_action) != 0)
        return 1;
    safe_unmap(zeros, 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
