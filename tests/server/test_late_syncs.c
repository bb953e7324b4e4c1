/* SPDX-License-Identifier: MIT */
/* test_late_syncs.c -- tests that each postponed sync happens, and that no error of one is lost. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "late_syncs.h"

#define DESCRIPTORS_MAX 40u
#define FILES 100u

/* The fake disk tells files apart by their sizes: file number n has n bytes. */
static struct {
    unsigned syncs[FILES], directory_syncs, closes;
    off_t failing_file;
    int directory_error;
} disk;

static int note_sync(struct fs *, int file)
{
    struct stat status;

    if (fstat(file, &status) != 0)
        return -errno;
    disk.syncs[status.st_size]++;
    return status.st_size == disk.failing_file ? -EIO : 0;
}

static int note_directory_sync(struct fs *, const char *)
{
    disk.directory_syncs++;
    return -disk.directory_error;
}

static void note_close(struct fs *, int file)
{
    disk.closes++;
    close(file);
}

static const struct fs_ops ops = {
    .sync = note_sync, .sync_directory = note_directory_sync, .close = note_close};
static struct fs fs = {.ops = &ops};

static bool add_file(struct late_syncs *late, unsigned number)
{
    FILE *file = tmpfile();
    bool is_taken;

    assert_non_null(file);
    assert_int_equal(ftruncate(fileno(file), number), 0);
    is_taken = late_syncs_add(late, fileno(file));
    assert_int_equal(fclose(file), 0);
    return is_taken;
}

static void begin_with_files(struct late_syncs *late, unsigned count, off_t failing_file)
{
    memset(&disk, 0, sizeof(disk));
    disk.failing_file = failing_file;
    late_syncs_init(late, &fs, "folder");
    for (unsigned i = 0; i < count; i++)
        assert_true(add_file(late, i));
}

static void each_file_is_synced_once_with_few_descriptors(void **)
{
    struct late_syncs late;

    begin_with_files(&late, FILES, -1);
    assert_int_equal(disk.syncs[FILES - 1] + disk.directory_syncs, 0);
    assert_int_equal(late_syncs_finish(&late), 0);
    assert_int_equal(late_syncs_finish(&late), 0);
    for (unsigned i = 0; i < FILES; i++)
        assert_int_equal(disk.syncs[i], 1);
    assert_int_equal(disk.directory_syncs, 1);
    late_syncs_release(&late);
    assert_int_equal(disk.closes, FILES);
}

static void the_error_of_any_sync_comes_at_the_end(void **)
{
    struct late_syncs late;

    for (off_t failing = 0; failing < (off_t)FILES; failing += FILES / 3) {
        begin_with_files(&late, FILES, failing);
        assert_int_equal(late_syncs_finish(&late), EIO);
        late_syncs_release(&late);
        assert_int_equal(disk.closes, FILES);
    }
    begin_with_files(&late, 1, -1);
    disk.directory_error = ENOSPC;
    assert_int_equal(late_syncs_finish(&late), ENOSPC);
    late_syncs_release(&late);
}

static void a_file_that_comes_too_late_is_left_to_the_caller(void **)
{
    struct late_syncs late;

    begin_with_files(&late, 1, -1);
    assert_true(late_syncs_are_open(&late));
    late_syncs_begin(&late);
    assert_false(late_syncs_are_open(&late));
    assert_false(add_file(&late, 1));
    assert_int_equal(late_syncs_finish(&late), 0);
    late_syncs_release(&late);
}

static void a_command_that_gives_up_waits_for_no_sync(void **)
{
    struct late_syncs late;

    begin_with_files(&late, 2, -1);
    late_syncs_release(&late);
    assert_int_equal(disk.syncs[0] + disk.syncs[1] + disk.directory_syncs, 0);
    assert_int_equal(disk.closes, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_file_is_synced_once_with_few_descriptors),
        cmocka_unit_test(the_error_of_any_sync_comes_at_the_end),
        cmocka_unit_test(a_file_that_comes_too_late_is_left_to_the_caller),
        cmocka_unit_test(a_command_that_gives_up_waits_for_no_sync),
    };
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return 1;
    limit.rlim_cur = DESCRIPTORS_MAX;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
