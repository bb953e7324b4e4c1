/* SPDX-License-Identifier: MIT */
/* test_directories.c -- tests the directories of a journal. Their names are durable, and the
 * segments may lie in a second one (fs_split.h). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "fake_direct.h"
#include "fs_split.h"
#include "fs_util.h"

static void test_a_segment_in_a_second_directory_is_deleted_without_descriptors(void **)
{
    struct fake_disk *disk = fake_disk_new(1);
    struct fs_split split;
    struct fs *fs = fs_split_init(&split, &disk->fs, "data", "fast");
    int file;

    assert_int_equal(fs->ops->open(fs, "data/0000000001.journal", FS_OPEN_CREATE, &file), 0);
    disk->fs.ops->close(&disk->fs, file);
    assert_non_null(fake_disk_file(disk, "fast/0000000001.journal"));
    fake_disk_heal(disk);
    disk->fail_op = FAKE_OPEN;
    disk->fail_at = 1;
    disk->fail_errno = EMFILE;
    assert_int_equal(fs->ops->unlink(fs, "data/0000000001.journal"), 0);
    assert_null(fake_disk_file(disk, "fast/0000000001.journal"));
    fake_disk_free(disk);
}

static const char *failing_directory;

static int sync_unless_failing(struct fs *, const char *path)
{
    return strcmp(path, failing_directory) == 0 ? -EIO : 0;
}

/* Otherwise a power failure could take the name of a segment, and its votes with it. */
static void test_names_are_durable_only_if_both_directories_are_synced(void **)
{
    static const char *const directories[] = {"data", "fast", "other"};
    struct fs inner = {&(struct fs_ops){.sync_directory = sync_unless_failing}};
    struct fs_split split;
    struct fs *fs = fs_split_init(&split, &inner, "data", "fast");

    for (size_t i = 0; i < 3; i++) {
        failing_directory = directories[i];
        assert_int_equal(fs->ops->sync_directory(fs, "data"), i < 2 ? -EIO : 0);
        assert_int_equal(fs->ops->sync_directory(fs, "other"), i < 2 ? 0 : -EIO);
    }
}

static int make_any_directory(struct fs *fs, const char *path)
{
    (void)fs, (void)path;
    return 0;
}

static int sync_expected_directory(struct fs *, const char *path)
{
    check_expected(path);
    return 0;
}

/* A shell's completion ends the name of a directory with a slash. */
static void test_the_parent_of_a_new_directory_is_synced(void **)
{
    static const struct {
        const char *path, *parent;
    } cases[] = {{"data", "."},   {"data/", "."},       {"/data", "/"},
                 {"/data/", "/"}, {"var/data", "var/"}, {"/var/data//", "/var/"}};
    struct fs fs = {&(struct fs_ops){.make_directory = make_any_directory,
                                     .sync_directory = sync_expected_directory}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect_string(sync_expected_directory, path, cases[i].parent);
        assert_int_equal(fs_make_directories(&fs, cases[i].path), 0);
    }
}

static void test_direct_writes_reach_a_segment_in_a_second_directory(void **)
{
    static struct fake_direct fake;
    struct fake_disk *disk = fake_disk_new(1);
    struct iovec piece = {.iov_base = "vote", .iov_len = 4};
    struct fs_appender *appender;
    struct fs_split split;
    struct fs *fs;
    char found[4];
    int file;

    fake_direct_init(&fake, disk);
    fs = fs_split_init(&split, &fake.gated.fs, "data", "fast");
    assert_int_equal(fs->ops->open(fs, "data/0000000001.journal", FS_OPEN_CREATE, &file), 0);
    disk->fs.ops->close(&disk->fs, file);
    assert_non_null(appender = fs->ops->direct->create(fs));
    assert_int_equal(fs->ops->direct->attach(appender, "data/0000000001.journal", 0, 4096), 0);
    assert_int_equal(fs->ops->direct->write(appender, &piece, 1, 0), 0);
    fs->ops->direct->destroy(appender);
    assert_int_equal(disk->fs.ops->open(&disk->fs, "fast/0000000001.journal", FS_OPEN_READ, &file),
                     0);
    assert_int_equal(fs_read_all(&disk->fs, file, found, sizeof(found), 0), sizeof(found));
    assert_memory_equal(found, "vote", sizeof(found));
    gated_fs_release(&fake.gated);
    fake_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_segment_in_a_second_directory_is_deleted_without_descriptors),
        cmocka_unit_test(test_names_are_durable_only_if_both_directories_are_synced),
        cmocka_unit_test(test_the_parent_of_a_new_directory_is_synced),
        cmocka_unit_test(test_direct_writes_reach_a_segment_in_a_second_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
