/* SPDX-License-Identifier: MIT */
/* test_fs_trial.c -- a trial file system (fs_trial.h) shows what changes would do to the real
 * files, and changes none of them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "disk_journal.h"
#include "fake_disk.h"
#include "fs_trial.h"
#include "fs_util.h"

#define NAMES 4u
#define BYTES 64u

static const char *const PATHS[NAMES] = {"/d/0", "/d/1", "/d/2", "/d/3"};

static int write_some(struct fs *fs, const char *path, enum fs_open_mode mode, uint64_t number)
{
    uint8_t data[BYTES / 2];
    int file, result = fs->ops->open(fs, path, mode, &file);

    if (result != 0)
        return result;
    memset(data, (int)(number % 3), sizeof(data));
    result = fs_write_all(fs, file, data, 1 + number / 3 % sizeof(data),
                          number / 1000 % sizeof(data));
    fs->ops->close(fs, file);
    return result;
}

static int change(struct fs *fs, uint64_t number)
{
    const char *path = PATHS[number / 8 % NAMES], *other = PATHS[(number / 8 + 1) % NAMES];

    if (number % 8 == 0)
        return fs->ops->unlink(fs, path);
    if (number % 8 == 1)
        return fs->ops->rename(fs, path, other);
    return write_some(fs, path, number % 8 < 4 ? FS_OPEN_CREATE : FS_OPEN_WRITE, number / 32);
}

struct view {
    unsigned listed[NAMES];
    ssize_t sizes[NAMES];
    uint8_t data[NAMES][BYTES];
};

static int count_name(void *context, const char *name)
{
    assert_in_range(name[0], '0', '0' + NAMES - 1);
    ((struct view *)context)->listed[name[0] - '0']++;
    return 0;
}

static void assert_same(struct fs *one, struct fs *other)
{
    struct fs *const both[] = {one, other};
    struct view views[2];
    int file;

    memset(views, 0, sizeof(views));
    for (size_t i = 0; i < 2; i++) {
        memset(views[i].data, 0xee, sizeof(views[i].data)); /* A read must write a hole's zeros. */
        assert_int_equal(both[i]->ops->list(both[i], "/d", count_name, &views[i]), 0);
        for (size_t k = 0; k < NAMES; k++) {
            if ((views[i].sizes[k] = both[i]->ops->open(both[i], PATHS[k], FS_OPEN_READ, &file)) <
                0)
                continue;
            views[i].sizes[k] = fs_read_all(both[i], file, views[i].data[k], BYTES, 0);
            both[i]->ops->close(both[i], file);
        }
    }
    assert_memory_equal(&views[0], &views[1], sizeof(views[0]));
}

static void test_random_changes_show_only_in_the_trial(void **)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned run = 0; run < 100; run++) {
        struct fake_disk *real = fake_disk_new(run), *before, *model;
        struct fs *trial = fs_trial_new(&real->fs);

        for (unsigned i = 0; i < 10; i++)
            (void)change(&real->fs, prng_next(&prng));
        before = fake_disk_copy(real, run);
        model = fake_disk_copy(real, run);
        for (unsigned i = 0; i < 20; i++) {
            uint64_t number = prng_next(&prng);

            assert_int_equal(change(trial, number), change(&model->fs, number));
            assert_same(trial, &model->fs);
        }
        fs_trial_free(trial);
        assert_same(&real->fs, &before->fs);
        fake_disk_free(real);
        fake_disk_free(before);
        fake_disk_free(model);
    }
}

static void test_a_lock_is_real_but_makes_no_file(void **)
{
    struct fake_disk *real = fake_disk_new(1);
    struct fs *trial = fs_trial_new(&real->fs);
    int held, other;

    assert_int_equal(trial->ops->lock(trial, PATHS[0], &held), 0);
    trial->ops->close(trial, held);
    assert_null(fake_disk_file(real, PATHS[0]));
    assert_int_equal(write_some(&real->fs, PATHS[0], FS_OPEN_CREATE, 0), 0);
    assert_int_equal(trial->ops->lock(trial, PATHS[0], &held), 0);
    assert_int_equal(real->fs.ops->lock(&real->fs, PATHS[0], &other), -EWOULDBLOCK);
    trial->ops->close(trial, held);
    assert_int_equal(real->fs.ops->lock(&real->fs, PATHS[0], &other), 0);
    assert_int_equal(trial->ops->lock(trial, PATHS[0], &held), -EWOULDBLOCK);
    fs_trial_free(trial);
    fake_disk_free(real);
}

static void test_a_new_journal_gets_an_identity_only_in_the_trial(void **)
{
    struct fake_disk *real = fake_disk_new(1);
    struct disk_journal_options options = {.fs = fs_trial_new(&real->fs),
                                           .directory = "/d",
                                           .member_name = "n1",
                                           .member_id = 1,
                                           .segment_bytes = 20480,
                                           .value_bytes_max = BYTES};
    struct disk_journal *journal;
    struct store_error error;
    uint64_t ids[2];

    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(disk_journal_open(&journal, &options, &error), 0);
        ids[i] = disk_journal_folder_id(journal);
        disk_journal_close(journal);
    }
    assert_int_not_equal(ids[0], 0);
    assert_int_equal(ids[0], ids[1]);
    assert_int_equal(real->file_count, 0);
    fs_trial_free(options.fs);
    fake_disk_free(real);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_changes_show_only_in_the_trial),
        cmocka_unit_test(test_a_lock_is_real_but_makes_no_file),
        cmocka_unit_test(test_a_new_journal_gets_an_identity_only_in_the_trial),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
