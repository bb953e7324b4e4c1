/* SPDX-License-Identifier: MIT */
/* test_segment_maker.c -- how many zeros the maker writes beside a calm and a busy journal. The segments are
 * real files in the build folder; the file system's reservation is imitated, because some have none. */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "format.h"
#include "fs_util.h"
#include "segment_maker.h"

#define MIB (UINT64_C(1) << 20)
#define SEGMENT_BYTES (6 * MIB)

static struct {
    struct segment_maker maker;
    uint64_t journal_share; /* percent of the maker's bytes that the journal writes meanwhile */
    uint64_t written;
    bool can_reserve;
} bed;

static int bed_reserve(struct fs *fs, int file, uint64_t bytes)
{
    (void)fs;
    return bed.can_reserve && ftruncate(file, (off_t)bytes) == 0 ? 0 : -EOPNOTSUPP;
}

static ssize_t bed_write(struct fs *fs, int file, const struct iovec *pieces, int count,
                         uint64_t offset)
{
    ssize_t size = fs_system()->ops->write(fs, file, pieces, count, offset);

    if (size > 0) {
        bed.written += (uint64_t)size;
        segment_maker_count(&bed.maker, (uint64_t)size * bed.journal_share / 100);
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

/* Makes a segment, and returns the MiB of zeros that were written. */
static uint64_t make(uint64_t journal_share, bool can_reserve)
{
    char directory[] = "segment-maker-XXXXXX", path[FS_PATH_MAX];
    struct fs_ops ops = *fs_system()->ops;
    struct fs fs = {.ops = &ops};
    struct segment_order order = {
        .fs = &fs, .directory = directory, .incarnation = 1, .number = 1, .bytes = SEGMENT_BYTES};
    struct store_error error;
    int result;

    ops.reserve = bed_reserve;
    ops.write = bed_write;
    bed.journal_share = journal_share;
    bed.can_reserve = can_reserve;
    bed.written = 0;
    assert_non_null(mkdtemp(directory));
    assert_int_equal(segment_maker_start(&bed.maker), 0);
    segment_maker_give(&bed.maker, &order);
    while (!segment_maker_collect(&bed.maker, false, &result, &error)) /* to wait would hurry it */
        sched_yield();
    segment_maker_stop(&bed.maker);
    assert_int_equal(result, 0);
    fs_path(path, directory, "0000000001.journal");
    check_segment(path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(directory), 0);
    return bed.written / MIB;
}

static void test_beside_a_calm_journal_all_zeros_are_written(void **state)
{
    (void)state;
    assert_int_equal(make(20, true), SEGMENT_BYTES / MIB);
}

static void test_beside_a_busy_journal_the_rest_is_only_reserved(void **state)
{
    (void)state;
    assert_int_equal(make(30, true), 2);
}

static void test_without_a_reservation_only_the_zeros_give_the_file_its_length(void **state)
{
    (void)state;
    assert_int_equal(make(100, false), SEGMENT_BYTES / MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_beside_a_calm_journal_all_zeros_are_written),
        cmocka_unit_test(test_beside_a_busy_journal_the_rest_is_only_reserved),
        cmocka_unit_test(test_without_a_reservation_only_the_zeros_give_the_file_its_length),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
