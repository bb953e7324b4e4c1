/* SPDX-License-Identifier: MIT */
/* test_upkeep.c -- tests the journal's care of its files: which troubles it notices and reports,
 * and how much it uses the disk for that. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "checksum.h"
#include "directory.h"
#include "file_watch.h"
#include "format.h"
#include "fs_direct.h"
#include "fs_util.h"
#include "journal_fixture.h"
#include "journal_jobs.h"

#define SEGMENT "0000000001.journal"

static struct fixture fixture;
static struct journal_jobs jobs;
static struct file_watch watch;
static uint64_t warnings, stamps, file_id;
static int stamp_result;
static void (*during_look)(void);

static void count_warning(void *context, enum decree_log_level level, const char *event,
                          const char *details)
{
    (void)context, (void)level, (void)event, (void)details;
    warnings++;
}

/* Every file exists, and has the id file_id. But a look that is interrupted finds none. */
static int stamp(struct fs *fs, const char *path, struct fs_stamp *ret_stamp)
{
    void (*interrupt)(void) = during_look;

    (void)fs, (void)path;
    if (interrupt != NULL) {
        during_look = NULL;
        interrupt();
        return -ENOENT;
    }
    *ret_stamp = (struct fs_stamp){.id = file_id};
    stamps++;
    return stamp_result;
}

static int begin(void **)
{
    static const struct logger logger = {.level = DECREE_LOG_WARN, .write = count_warning};
    static const struct fs_ops ops = {.stamp = stamp};
    static struct fs stamper = {&ops};
    struct schedule_start start;

    fixture_init(&fixture, 1, FIXTURE_VALUE_MAX);
    assert_int_equal(fixture_open(&fixture), 0);
    assert_int_equal(fixture_append(&fixture, 8), 0);
    jobs_init(&jobs, fixture.journal, &(struct journal_thread_options){.logger = &logger}, false,
              &start);
    file_id = 1;
    stamp_result = 0;
    file_watch_init(&watch, &stamper);
    watch.sample_fs = &fixture.disk->fs;
    return 0;
}

static int end(void **)
{
    file_watch_release(&watch);
    jobs_release(&jobs);
    fixture_release(&fixture);
    return 0;
}

/* All operations of this kind fail with system_errno, unless that is 0. The operator must get one
 * warning for a failed job, and none otherwise. */
static struct job_outcome run(struct job job, enum fake_op op, int system_errno)
{
    fixture_fail_from(&fixture, system_errno != 0);
    fixture.disk->fail_op = op;
    fixture.disk->fail_errno = system_errno;
    warnings = 0;
    jobs_run(&jobs, &job);
    assert_int_equal(job.outcome.result != 0, system_errno != 0);
    assert_int_equal(warnings, system_errno != 0);
    return job.outcome;
}

/* A damaged checkpoint is written again. Otherwise a peer would wait for it for ever. */
static void test_an_unreadable_checkpoint_is_damaged_unless_resources_are_lacking(void **)
{
    const struct job send = {.type = JOB_SEND, .u.send = {.to = 2, .reopens = true}};

    assert_int_equal(fixture_checkpoint(&fixture, 100, 0), 0);
    assert_true(run(send, FAKE_OPEN, EIO).is_damaged);
    assert_true(run(send, FAKE_READ, EIO).is_damaged);
    assert_false(run(send, FAKE_OPEN, EMFILE).is_damaged);
    assert_false(run(send, FAKE_READ, ENOMEM).is_damaged);
}

static void test_a_checkpoint_with_a_wrong_header_is_damaged(void **)
{
    struct job send = {.type = JOB_SEND, .u.send = {.to = 2, .reopens = true}};

    assert_int_equal(fixture_checkpoint(&fixture, 100, 0), 0);
    fake_disk_file(fixture.disk, FIXTURE_DIRECTORY "/0000000001.checkpoint")->seen[20] ^= 1;
    jobs_run(&jobs, &send);
    assert_int_equal(send.outcome.result, DECREE_CORRUPT);
    assert_true(send.outcome.is_damaged);
}

static void test_a_new_segment_brings_a_warning_only_if_it_fails(void **)
{
    const struct job fill = {.type = JOB_FILL, .u.fill.bytes = FS_BLOCK_BYTES};

    assert_true(run((struct job){.type = JOB_ORDER_SEGMENT}, FAKE_WRITE, 0).is_complete);
    (void)run(fill, FAKE_WRITE, 0);
    (void)run(fill, FAKE_WRITE, ENOSPC);
}

/* Somebody copies an old segment over the current one. The next direct write then puts the last
 * block back, with both of its frames, so only the block before it shows the loss. */
static void test_an_old_copy_is_noticed_although_its_last_block_is_right(void **)
{
    uint8_t *data = fake_disk_file(fixture.disk, FIXTURE_DIRECTORY "/" SEGMENT)->seen;

    file_watch_add(&watch, FIXTURE_DIRECTORY, SEGMENT, FILE_OPEN);
    for (size_t i = 0; i < 4; i++) {
        size_t at = SEGMENT_FRAMES_AT + i * FS_BLOCK_BYTES / 2;

        memset(data + at, 'x', 8);
        file_watch_expect(&watch, FIXTURE_DIRECTORY, SEGMENT,
                          (struct file_sample){at, checksum(data + at, 8, 0), 8, true});
        assert_int_equal(file_watch_check(&watch, 1, &fixture.error), 0);
    }
    memset(data + SEGMENT_FRAMES_AT, 0, FS_BLOCK_BYTES);
    assert_int_equal(file_watch_check(&watch, 1, &fixture.error), DECREE_IO);
    assert_non_null(strstr(fixture.error.text, "was overwritten"));
}

/* A group reopens its segment by name, so it may write to the original first, and then to a copy. */
static void test_a_copy_counts_unless_it_has_a_gap(void **)
{
    uint8_t *data = fake_disk_file(fixture.disk, FIXTURE_DIRECTORY "/" SEGMENT)->seen;
    const size_t size = DISK_FRAME_HEADER_BYTES;

    file_watch_add(&watch, FIXTURE_DIRECTORY, SEGMENT, 0);
    for (size_t at = SEGMENT_FRAMES_AT; at < SEGMENT_FRAMES_AT + 3 * size; at += size) {
        (void)frame_header_encode(&(struct disk_frame_header){.record_count = 1, .first_lsn = at},
                                  1, at, data + at);
        file_watch_expect(
            &watch, FIXTURE_DIRECTORY, SEGMENT,
            (struct file_sample){at, checksum(data + at, size, 0), DISK_FRAME_HEADER_BYTES, false});
    }
    file_id++;
    data[SEGMENT_FRAMES_AT + size] ^= 1;
    assert_int_equal(file_watch_check(&watch, 1, &fixture.error), DECREE_IO);
    data[SEGMENT_FRAMES_AT + size] ^= 1;
    assert_int_equal(file_watch_check(&watch, 1, &fixture.error), 0);
}

static void test_only_a_lasting_proof_is_fatal(void **)
{
    file_watch_add(&watch, FIXTURE_DIRECTORY, SEGMENT, 0);
    for (unsigned i = 0; i < 3 * FILE_WATCH_LONG_PATIENCE; i++) {
        stamp_result = i % 2 == 0 ? -EACCES : -EIO;
        assert_int_equal(file_watch_check(&watch, 1, &fixture.error), 0);
    }
    stamp_result = -ENOENT;
    for (unsigned i = 1; i <= FILE_WATCH_PATIENCE; i++) {
        assert_int_equal(file_watch_check(&watch, 1, &fixture.error), DECREE_IO);
        assert_int_equal(fixture.error.fatal, i == FILE_WATCH_PATIENCE);
    }
}

static void test_the_copy_of_an_unfinished_file_gets_no_name(void **)
{
    const struct fs_ops *plain = fixture.disk->fs.ops;
    struct job fill = {.type = JOB_FILL, .u.fill.bytes = FS_BLOCK_BYTES};
    struct fs_ops ops = *plain;

    ops.stamp = stamp;
    fixture.disk->fs.ops = &ops;
    assert_true(run((struct job){.type = JOB_ORDER_SEGMENT}, FAKE_WRITE, 0).is_complete);
    for (; fill.outcome.result == 0 && !fill.outcome.is_complete; file_id++)
        jobs_run(&jobs, &fill);
    fixture.disk->fs.ops = plain;
    assert_int_equal(fill.error.system_errno, ESTALE);
    assert_false(fill.error.fatal);
}

static void test_a_check_looks_at_few_files_and_at_none_twice(void **)
{
    for (unsigned count = 0; count < 6; count++) {
        stamps = 0;
        assert_int_equal(file_watch_check(&watch, 3, &fixture.error), 0);
        assert_int_equal(stamps, count < 3 ? count : 3);
        file_watch_add(&watch, FIXTURE_DIRECTORY, &"abcdef"[count], FILE_OPEN);
    }
}

static void drop_segment(void)
{
    file_watch_drop(&watch, FIXTURE_DIRECTORY, SEGMENT);
}

static void replace_segment(void)
{
    drop_segment();
    file_watch_add(&watch, FIXTURE_DIRECTORY, SEGMENT, FILE_OPEN);
}

static void test_a_file_that_its_owner_deletes_during_a_check_is_not_lost(void **)
{
    file_watch_add(&watch, FIXTURE_DIRECTORY, SEGMENT, FILE_OPEN);
    for (unsigned i = 0; i < 2; i++) {
        during_look = i == 0 ? replace_segment : drop_segment;
        assert_int_equal(file_watch_check(&watch, 1, &fixture.error), 0);
        assert_true(during_look == NULL);
    }
}

/* The data directory itself may be gone because its disk is not mounted, so it is not made again. */
static void test_a_kept_file_comes_back_with_its_subfolder_but_not_with_its_directory(void **)
{
    char top[] = "upkeep-XXXXXX", folder[FS_PATH_MAX], path[FS_PATH_MAX];
    struct store_error error;
    struct directory directory = {fs_system(), folder, &error};

    assert_non_null(mkdtemp(top));
    fs_path(folder, top, "sub");
    fs_path(path, folder, "file");
    for (int is_subfolder = 0; is_subfolder < 2; is_subfolder++) {
        assert_int_equal(fs_system()->ops->make_directory(fs_system(), folder), 0);
        assert_int_equal(directory_replace(&directory, "file", (const uint8_t *)"text", 4), 0);
        file_watch_init(&watch, fs_system());
        file_watch_add(&watch, is_subfolder ? top : folder, is_subfolder ? "sub/file" : "file",
                       FILE_KEPT);
        assert_int_equal(unlink(path), 0);
        assert_int_equal(rmdir(folder), 0);
        assert_int_equal(file_watch_check(&watch, 1, &error), 0);
        assert_int_equal(file_watch_renew(&watch, FILE_KEPT, &error), is_subfolder ? 0 : DECREE_IO);
        file_watch_release(&watch);
    }
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(folder), 0);
    assert_int_equal(rmdir(top), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_copy_counts_unless_it_has_a_gap, begin, end),
        cmocka_unit_test_setup_teardown(test_only_a_lasting_proof_is_fatal, begin, end),
        cmocka_unit_test_setup_teardown(test_the_copy_of_an_unfinished_file_gets_no_name, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            test_an_unreadable_checkpoint_is_damaged_unless_resources_are_lacking, begin, end),
        cmocka_unit_test_setup_teardown(test_a_new_segment_brings_a_warning_only_if_it_fails, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            test_an_old_copy_is_noticed_although_its_last_block_is_right, begin, end),
        cmocka_unit_test_setup_teardown(test_a_check_looks_at_few_files_and_at_none_twice, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            test_a_file_that_its_owner_deletes_during_a_check_is_not_lost, begin, end),
        cmocka_unit_test_setup_teardown(test_a_checkpoint_with_a_wrong_header_is_damaged, begin,
                                        end),
        cmocka_unit_test(test_a_kept_file_comes_back_with_its_subfolder_but_not_with_its_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
