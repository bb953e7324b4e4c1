/* SPDX-License-Identifier: MIT */
/* test_segment_maker.c -- tests how many zeros are written into a new segment, beside a calm and
 * a busy journal. The segments are real files in the build folder. The reservation of space is
 * imitated, because some file systems lack it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "format.h"
#include "fs_util.h"
#include "journal_schedule.h"
#include "segment.h"

#define MIB (UINT64_C(1) << 20)
#define SEGMENT_BYTES (6 * MIB)

static struct {
    struct journal_schedule schedule;
    /* Meanwhile the journal writes this percentage of the bytes that go into the new segment. */
    uint64_t journal_share;
    uint64_t written;
    bool can_reserve;
} bed;

static int bed_reserve(struct fs *, int file, uint64_t bytes)
{
    return bed.can_reserve && ftruncate(file, (off_t)bytes) == 0 ? 0 : -EOPNOTSUPP;
}

static ssize_t bed_write(struct fs *fs, int file, const struct iovec *pieces, int count,
                         uint64_t offset)
{
    ssize_t size = fs_system()->ops->write(fs, file, pieces, count, offset);

    if (size > 0) {
        bed.written += (uint64_t)size;
        bed.schedule.segment.journal_bytes += (uint64_t)size * bed.journal_share / 100;
    }
    return size;
}

static void check_segment(const char *path)
{
    static const uint8_t zeros[SEGMENT_BYTES - SEGMENT_HEADER_BYTES];
    static uint8_t found[SEGMENT_BYTES + 1];
    struct fs *fs = fs_system();
    int file;

    assert_int_equal(fs->ops->open(fs, path, FS_OPEN_READ, &file), 0);
    assert_int_equal(fs_read_all(fs, file, found, sizeof(found), 0), SEGMENT_BYTES);
    assert_memory_equal(found, "decreeJ\n", 8);
    assert_memory_equal(found + SEGMENT_HEADER_BYTES, zeros, sizeof(zeros));
    fs->ops->close(fs, file);
}

/* Fills the segment by the real schedule. Each step takes 5 ms, and a pause of the same length
 * follows. */
static void run_maker(struct segment_maker *maker)
{
    const struct schedule_limits limits = {.weight = 1, .fill_bytes = SEGMENT_STEP_BYTES};
    const uint64_t step_ns = 5000000;
    struct job *job;

    schedule_init(&bed.schedule, &limits, &(struct schedule_start){.needed_lsn = 1});
    bed.schedule.segment.is_missed = false; /* as for all segments after the first */
    job = schedule_next(&bed.schedule, WORKER_WRITER, 0);
    assert_int_equal(job->type, JOB_ORDER_SEGMENT);
    job->outcome.is_complete = true;
    schedule_done(&bed.schedule, WORKER_WRITER, 0);
    for (uint64_t now_ns = 0; !maker->is_complete; now_ns += 2 * step_ns) {
        job = schedule_next(&bed.schedule, WORKER_SEGMENTS, now_ns);
        assert_non_null(job);
        assert_int_equal(segment_step(maker, job->u.fill.bytes, job->u.fill.hurries, &job->error),
                         0);
        job->outcome = (struct job_outcome){.bytes = maker->filled,
                                            .is_complete = maker->is_complete};
        schedule_done(&bed.schedule, WORKER_SEGMENTS, now_ns + step_ns);
        assert_null(schedule_next(&bed.schedule, WORKER_SEGMENTS, now_ns + 2 * step_ns - 1));
    }
    schedule_release(&bed.schedule);
}

/* Makes a segment, and returns the MiB of zeros that were written. */
static uint64_t make(uint64_t journal_share, bool can_reserve)
{
    char directory[] = "segment-maker-XXXXXX", path[FS_PATH_MAX];
    struct fs_ops ops = *fs_system()->ops;
    struct fs fs = {.ops = &ops};
    struct segment_maker maker = {.order = {.fs = &fs,
                                            .directory = directory,
                                            .incarnation = 1,
                                            .number = 1,
                                            .bytes = SEGMENT_BYTES}};

    ops.reserve = bed_reserve;
    ops.write = bed_write;
    bed.journal_share = journal_share;
    bed.can_reserve = can_reserve;
    bed.written = 0;
    assert_non_null(mkdtemp(directory));
    run_maker(&maker);
    fs_path(path, directory, "0000000001.journal");
    check_segment(path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(directory), 0);
    return bed.written / MIB;
}

static void test_beside_a_calm_journal_all_zeros_are_written(void **)
{
    assert_int_equal(make(20, true), SEGMENT_BYTES / MIB);
}

static void test_beside_a_busy_journal_the_rest_is_only_reserved(void **)
{
    assert_int_equal(make(30, true), 2);
}

static void test_without_a_reservation_only_the_zeros_give_the_file_its_length(void **)
{
    assert_int_equal(make(100, false), SEGMENT_BYTES / MIB);
}

/* Like ext4, this leaves all the space that it has found in the file, even if that is too little. */
static int reserve_what_is_left(struct fs *fs, int file, uint64_t bytes)
{
    const uint64_t left = SEGMENT_BYTES + MIB;
    uint64_t size;

    assert_int_equal(fs->ops->size(fs, file, &size), 0);
    if (bytes > size)
        assert_int_equal(ftruncate(file, (off_t)(bytes < left ? bytes : left)), 0);
    return bytes <= left ? 0 : -ENOSPC;
}

/* A start takes a file that is longer than its header says for damaged. */
static void test_a_halved_segment_keeps_nothing_of_a_failed_reservation(void **)
{
    char directory[] = "segment-maker-XXXXXX", path[FS_PATH_MAX];
    struct fs_ops ops = *fs_system()->ops;
    struct fs fs = {.ops = &ops};
    const struct segment_order order = {.fs = &fs,
                                        .directory = directory,
                                        .incarnation = 1,
                                        .number = 1,
                                        .bytes = 4 * SEGMENT_BYTES,
                                        .bytes_min = MIB};
    struct store_error error;

    ops.reserve = reserve_what_is_left;
    assert_non_null(mkdtemp(directory));
    assert_int_equal(segment_prepare(&order, &error), 0);
    fs_path(path, directory, "0000000001.journal");
    check_segment(path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(directory), 0);
}

static void test_no_segment_follows_the_highest_number(void **)
{
    char directory[] = "segment-maker-XXXXXX";
    const struct segment_order order = {.fs = fs_system(),
                                        .directory = directory,
                                        .incarnation = 1,
                                        .number = (uint64_t)SEGMENT_NUMBER_MAX + 1,
                                        .bytes = MIB};
    struct store_error error;

    assert_non_null(mkdtemp(directory));
    assert_int_equal(segment_prepare(&order, &error), DECREE_IO);
    assert_non_null(strstr(error.text, "cannot find a number for"));
    assert_int_equal(rmdir(directory), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_beside_a_calm_journal_all_zeros_are_written),
        cmocka_unit_test(test_beside_a_busy_journal_the_rest_is_only_reserved),
        cmocka_unit_test(test_without_a_reservation_only_the_zeros_give_the_file_its_length),
        cmocka_unit_test(test_a_halved_segment_keeps_nothing_of_a_failed_reservation),
        cmocka_unit_test(test_no_segment_follows_the_highest_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
