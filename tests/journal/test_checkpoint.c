/* SPDX-License-Identifier: MIT */
/* test_checkpoint.c -- checkpoint files: what was written comes back, and any damage is found. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "bytes.h"
#include "checkpoint.h"
#include "checksum.h"
#include "fake_disk.h"
#include "fs_util.h"

#define DIRECTORY "data"
#define FIRST DIRECTORY "/0000000001.checkpoint"
#define UNFINISHED DIRECTORY "/checkpoint.new"
#define PIECE CHECKPOINT_PIECE_BYTES
#define VERSION_AT 8u
#define FIRST_LSN_AT 32u
#define INCARNATION 99u

struct bed {
    struct fake_disk *disk;
    struct checkpoint_place place;
    struct checkpoint_writer writer;
    struct checkpoint_header header;
    struct store_error error;
};

static void bed_init(struct bed *bed)
{
    *bed = (struct bed){.disk = fake_disk_new(1)};
    bed->place = (struct checkpoint_place){
        .fs = &bed->disk->fs, .directory = DIRECTORY, .incarnation = INCARNATION};
}

static void bed_release(struct bed *bed)
{
    checkpoint_writer_abandon(&bed->writer);
    fake_disk_free(bed->disk);
}

static uint8_t *random_bytes(size_t size)
{
    uint8_t *data = malloc(size + 1);
    struct prng prng;

    assert_non_null(data);
    prng_init(&prng, size);
    for (size_t i = 0; i < size; i++)
        data[i] = (uint8_t)prng_next(&prng);
    return data;
}

/* Writes size bytes, in portions of up to portion_max. */
static int write_contents(struct bed *bed, size_t size, size_t portion_max)
{
    uint8_t *data = random_bytes(size);
    struct prng prng;
    size_t done = 0;
    int result = checkpoint_writer_open(&bed->writer, &bed->place, &bed->error);

    prng_init(&prng, portion_max);
    while (done < size && result == 0) {
        size_t part = 1 + (size_t)prng_below(&prng, portion_max);

        part = part < size - done ? part : size - done;
        result = checkpoint_writer_add(&bed->writer, data + done, part, &bed->error);
        done += part;
    }
    free(data);
    return result;
}

static int write_checkpoint(struct bed *bed, size_t size, size_t portion_max)
{
    int result = write_contents(bed, size, portion_max);

    return result != 0 ? result
                       : checkpoint_writer_finish(&bed->writer, 7, &bed->header, &bed->error);
}

/* Reads all pieces of a checkpoint, which must have these bytes. */
static int read_checkpoint(struct bed *bed, uint64_t number, size_t size)
{
    struct checkpoint_reader reader = {.is_open = false};
    int result = checkpoint_reader_open(&reader, &bed->place, number, &bed->error);
    uint8_t *wanted = random_bytes(size);
    const uint8_t *data;
    size_t done = 0, part = 1;

    for (uint64_t i = 0; result == 0 && part > 0; i++) {
        result = checkpoint_reader_piece(&reader, i, &data, &part, &bed->error);
        if (result != 0)
            break;
        assert_true(done + part <= size);
        assert_memory_equal(data, wanted + done, part);
        done += part;
    }
    if (result == 0)
        assert_int_equal(done, size);
    free(wanted);
    checkpoint_reader_close(&reader);
    return result;
}

static void test_contents_come_back_whatever_the_portions(void **)
{
    static const size_t sizes[] = {0, 1, PIECE - 1, PIECE, PIECE + 1, 3 * PIECE, 3 * PIECE + 77};

    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct checkpoint_header header;
        struct bed bed;

        bed_init(&bed);
        assert_int_equal(write_checkpoint(&bed, sizes[i], 50000), 0);
        header = bed.header;
        assert_int_equal(header.number, 1);
        assert_int_equal(header.first_lsn, 7);
        assert_int_equal(header.bytes, sizes[i]);
        assert_int_equal(read_checkpoint(&bed, 1, sizes[i]), 0);
        bed.place.incarnation = 5;
        assert_int_equal(write_checkpoint(&bed, sizes[i], 3 * PIECE), 0);
        assert_int_equal(bed.header.number, 2);
        /* equal contents have the same digest in any directory */
        assert_int_equal(bed.header.digest, header.digest);
        assert_int_equal(read_checkpoint(&bed, 2, sizes[i]), 0);
        bed_release(&bed);
    }
}

/* Expects that reading the checkpoint fails. The error must name the file, and a place at most
 * one piece before the damage. */
static void expect_damage(struct bed *bed, size_t size, uint64_t offset)
{
    const char *found;
    uint64_t reported;

    assert_int_equal(read_checkpoint(bed, 1, size), DECREE_CORRUPT);
    found = strstr(bed->error.text, FIRST " is damaged at byte ");
    assert_non_null(found);
    reported = strtoull(found + strlen(FIRST " is damaged at byte "), NULL, 10);
    assert_true(reported <= offset + CHECKPOINT_SUM_BYTES);
    assert_true(offset <= reported + PIECE + CHECKPOINT_SUM_BYTES);
}

static void test_each_damaged_byte_is_found(void **)
{
    static const size_t sizes[] = {300, 2 * PIECE + 100};

    for (int i = 0; i < 2; i++) {
        uint64_t step = i == 0 ? 1 : 4999;
        struct fake_file *file;
        struct bed bed;

        bed_init(&bed);
        assert_int_equal(write_checkpoint(&bed, sizes[i], 1000), 0);
        file = fake_disk_file(bed.disk, FIRST);
        for (uint64_t offset = 0; offset < file->seen_size; offset += step) {
            file->seen[offset] ^= 0x10;
            expect_damage(&bed, sizes[i], offset);
            file->seen[offset] ^= 0x10;
        }
        assert_int_equal(read_checkpoint(&bed, 1, sizes[i]), 0);
        bed_release(&bed);
    }
}

static void test_a_file_that_became_shorter_is_damage(void **)
{
    struct fake_file *file;
    struct bed bed;
    uint64_t whole;

    bed_init(&bed);
    assert_int_equal(write_checkpoint(&bed, 500, 1000), 0);
    file = fake_disk_file(bed.disk, FIRST);
    whole = file->seen_size;
    for (uint64_t size = 0; size < whole; size++) {
        file->seen_size = size;
        expect_damage(&bed, 500, size);
        assert_non_null(strstr(bed.error.text, "the file is too short"));
    }
    bed_release(&bed);
}

static void test_a_file_from_elsewhere_is_refused(void **)
{
    struct bed bed;

    bed_init(&bed);
    assert_int_equal(write_checkpoint(&bed, 300, 1000), 0);
    bed.place.incarnation++;
    assert_int_equal(read_checkpoint(&bed, 1, 300), DECREE_IDENTITY);
    assert_non_null(strstr(bed.error.text, FIRST " belongs to another data directory"));
    bed.place.incarnation--;
    assert_int_equal(
        bed.disk->fs.ops->rename(&bed.disk->fs, FIRST, DIRECTORY "/0000000002.checkpoint"), 0);
    assert_int_equal(read_checkpoint(&bed, 2, 300), DECREE_CORRUPT);
    assert_non_null(strstr(bed.error.text, "its header contradicts its name"));
    assert_int_equal(read_checkpoint(&bed, 1, 300), DECREE_IO);
    bed_release(&bed);
}

/* A journal begins again at this lsn after damage, so the records that follow need numbers. */
static void test_an_impossible_first_lsn_is_damage(void **)
{
    const decree_lsn impossible[] = {0, CHECKPOINT_LSN_MAX + 1, UINT64_MAX};
    const size_t summed = CHECKPOINT_HEADER_BYTES - CHECKPOINT_SUM_BYTES;
    struct writer writer;
    uint8_t *header;
    struct bed bed;

    bed_init(&bed);
    assert_int_equal(write_contents(&bed, 300, 1000), 0);
    assert_int_equal(
        checkpoint_writer_finish(&bed.writer, CHECKPOINT_LSN_MAX, &bed.header, &bed.error), 0);
    assert_int_equal(read_checkpoint(&bed, 1, 300), 0);
    header = fake_disk_file(bed.disk, FIRST)->seen;
    for (size_t i = 0; i < sizeof(impossible) / sizeof(*impossible); i++) {
        writer_init(&writer, header + FIRST_LSN_AT, sizeof(decree_lsn));
        write_u64(&writer, impossible[i]);
        writer_init(&writer, header + summed, CHECKPOINT_SUM_BYTES);
        write_u64(&writer, checksum(header, summed, 0));
        expect_damage(&bed, 300, FIRST_LSN_AT);
    }
    bed_release(&bed);
}

static void test_another_version_is_reported_as_one(void **)
{
    const size_t summed = CHECKPOINT_HEADER_BYTES - CHECKPOINT_SUM_BYTES;
    struct writer sum;
    uint8_t *header;
    struct bed bed;

    bed_init(&bed);
    assert_int_equal(write_checkpoint(&bed, 300, 1000), 0);
    header = fake_disk_file(bed.disk, FIRST)->seen;
    header[VERSION_AT] = 3;
    header[summed] ^= 1;
    assert_int_equal(read_checkpoint(&bed, 1, 300), DECREE_CORRUPT); /* rot in two places */
    writer_init(&sum, header + summed, CHECKPOINT_SUM_BYTES);
    write_u64(&sum, checksum(header, summed, 0));
    assert_int_equal(read_checkpoint(&bed, 1, 300), DECREE_VERSION);
    assert_non_null(
        strstr(bed.error.text, "has version 3; this program supports versions up to 2"));
    bed_release(&bed);
}

static void test_names(void **)
{
    static const char *const others[] = {"",
                                         "1.checkpoint",
                                         "000000000x.checkpoint",
                                         "0000000001.journal",
                                         "0000000001.checkpoint2",
                                         "9999999999.checkpoint",
                                         "checkpoint.new"};
    char name[64];

    checkpoint_name(name, 4000000000);
    assert_string_equal(name, "4000000000.checkpoint");
    assert_int_equal(fs_name_number(name, CHECKPOINT_ENDING), 4000000000);
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        assert_int_equal(fs_name_number(others[i], CHECKPOINT_ENDING), 0);
}

static void test_the_latest_counts_and_older_ones_are_deleted(void **)
{
    uint64_t number = 9;
    struct bed bed;

    bed_init(&bed);
    assert_int_equal(checkpoint_find(bed.place.fs, DIRECTORY, &number, &bed.error), 0);
    assert_int_equal(number, 0);
    for (uint64_t i = 1; i <= 4; i++)
        assert_int_equal(write_checkpoint(&bed, 20 * i, 1000), 0);
    assert_int_equal(checkpoint_find(bed.place.fs, DIRECTORY, &number, &bed.error), 0);
    assert_int_equal(number, 4);
    for (uint64_t i = 1; i <= 3; i++)
        assert_int_equal(read_checkpoint(&bed, i, 20 * i), DECREE_IO);
    assert_int_equal(read_checkpoint(&bed, 4, 80), 0);
    bed_release(&bed);
}

static void test_no_checkpoint_follows_the_highest_number(void **)
{
    struct bed bed;

    bed_init(&bed);
    assert_int_equal(write_contents(&bed, 20, 1000), 0);
    bed.writer.previous = UINT32_MAX - 1;
    assert_int_equal(checkpoint_writer_finish(&bed.writer, 7, &bed.header, &bed.error), 0);
    assert_int_equal(write_checkpoint(&bed, 40, 1000), DECREE_IO);
    assert_non_null(strstr(bed.error.text, "cannot find a number for " UNFINISHED));
    assert_int_equal(read_checkpoint(&bed, UINT32_MAX, 20), 0);
    bed_release(&bed);
}

static void test_a_cancelled_checkpoint_leaves_nothing_or_a_whole_file(void **)
{
    enum checkpoint_stage stage;
    int steps = 0;

    do {
        struct bed bed;

        bed_init(&bed);
        assert_int_equal(write_contents(&bed, 20 * PIECE, 2 * PIECE), 0);
        for (int i = 0; i < steps; i++)
            assert_int_equal(checkpoint_writer_step(&bed.writer, 7, 0, &bed.error), 0);
        stage = bed.writer.stage;
        checkpoint_writer_abandon(&bed.writer);
        assert_null(fake_disk_file(bed.disk, UNFINISHED));
        if (stage == CHECKPOINT_NONE || stage >= CHECKPOINT_REMOVE)
            assert_int_equal(read_checkpoint(&bed, 1, 20 * PIECE), 0);
        else
            assert_null(fake_disk_file(bed.disk, FIRST));
        bed_release(&bed);
        steps++;
    } while (stage != CHECKPOINT_NONE);
    assert_true(steps > 5);
}

/* The disk changes a byte after the whole file was written. */
static void test_a_file_that_cannot_be_read_back_gets_no_name(void **)
{
    struct bed bed;

    bed_init(&bed);
    assert_int_equal(write_contents(&bed, 3 * PIECE, PIECE), 0);
    assert_int_equal(checkpoint_writer_step(&bed.writer, 7, 0, &bed.error), 0);
    fake_disk_file(bed.disk, UNFINISHED)->seen[PIECE + 1000] ^= 1;
    assert_int_equal(checkpoint_writer_finish(&bed.writer, 7, &bed.header, &bed.error),
                     DECREE_CORRUPT);
    assert_non_null(strstr(bed.error.text, UNFINISHED " is damaged at byte "));
    assert_null(fake_disk_file(bed.disk, FIRST));
    bed_release(&bed);
}

static unsigned shrinks;

static int count_shrink(struct fs *fs, int file, uint64_t bytes)
{
    (void)fs, (void)file, (void)bytes;
    return ++shrinks < 2 ? 0 : -EIO;
}

static int claim_large_size(struct fs *fs, int file, uint64_t *ret_bytes)
{
    (void)fs, (void)file;
    *ret_bytes = UINT64_C(1) << 30;
    return 0;
}

static void test_the_file_before_shrinks_in_steps_unless_it_is_read(void **)
{
    static const uint64_t read_numbers[] = {0, 1, UINT64_MAX};

    for (size_t i = 0; i < sizeof(read_numbers) / sizeof(read_numbers[0]); i++) {
        struct fs_ops ops;
        struct bed bed;

        bed_init(&bed);
        assert_int_equal(write_checkpoint(&bed, 300, 1000), 0);
        assert_int_equal(write_contents(&bed, 400, 1000), 0);
        while (bed.writer.stage != CHECKPOINT_REMOVE)
            assert_int_equal(checkpoint_writer_step(&bed.writer, 7, 0, &bed.error), 0);
        ops = *bed.disk->fs.ops;
        ops.shrink = count_shrink;
        ops.size = claim_large_size;
        bed.disk->fs.ops = &ops;
        for (shrinks = 0; bed.writer.stage != CHECKPOINT_NONE;)
            assert_int_equal(checkpoint_writer_step(&bed.writer, 7, read_numbers[i], &bed.error),
                             0);
        assert_int_equal(shrinks, i == 0 ? 2 : 0);
        assert_null(fake_disk_file(bed.disk, FIRST));
        bed_release(&bed);
    }
}

/* Replaces a checkpoint of this size on the real disk. Returns the size that its file has then. */
static off_t size_after_replacement(off_t bytes, bool has_link)
{
    char directory[] = "/tmp/decree-checkpoint-XXXXXX", first[FS_PATH_MAX], copy[FS_PATH_MAX];
    struct fs *fs = fs_system();
    struct bed bed = {.place = {.fs = fs, .directory = directory, .incarnation = INCARNATION}};
    struct stat status;
    int file;

    assert_non_null(mkdtemp(directory));
    fs_path(first, directory, "0000000001.checkpoint");
    fs_path(copy, directory, "copy");
    assert_int_equal(fs->ops->open(fs, first, FS_OPEN_CREATE, &file), 0);
    assert_int_equal(ftruncate(file, bytes), 0);
    assert_true(!has_link || link(first, copy) == 0);
    assert_int_equal(write_contents(&bed, 400, 1000), 0);
    while (bed.writer.stage != CHECKPOINT_NONE)
        assert_int_equal(checkpoint_writer_step(&bed.writer, 7, 0, &bed.error), 0);
    assert_int_equal(fstat(file, &status), 0);
    fs->ops->close(fs, file);
    fs->ops->unlink(fs, copy);
    fs_remove_numbered(fs, directory, CHECKPOINT_ENDING, 3);
    assert_int_equal(rmdir(directory), 0);
    return status.st_size;
}

static void test_a_hard_link_to_the_file_before_stays_whole(void **)
{
    const off_t bytes = 20 << 20;

    assert_true(size_after_replacement(bytes, false) < bytes);
    assert_int_equal(size_after_replacement(bytes, true), bytes);
}

/* Returns true if a checkpoint of the first `size` bytes is written as a local one. */
static bool is_local(const char *contents, size_t size)
{
    struct bed bed;

    bed_init(&bed);
    assert_int_equal(checkpoint_writer_open(&bed.writer, &bed.place, &bed.error), 0);
    assert_int_equal(
        checkpoint_writer_add(&bed.writer, (const uint8_t *)contents, size, &bed.error), 0);
    assert_int_equal(checkpoint_writer_finish(&bed.writer, 7, &bed.header, &bed.error), 0);
    bed_release(&bed);
    return bed.header.is_local;
}

static void test_the_local_marker_counts_at_the_start_or_after_the_sum(void **)
{
    assert_true(is_local("DLOC", 4));
    assert_false(is_local("DLOC", 3));
    assert_true(is_local("DSUM....................DLOC", 28));
    assert_false(is_local("DSUM....................DLOC", 27));
    assert_false(is_local("DSUM....................DVER", 28));
    assert_false(is_local("........................DLOC", 28));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_contents_come_back_whatever_the_portions),
        cmocka_unit_test(test_each_damaged_byte_is_found),
        cmocka_unit_test(test_a_file_that_became_shorter_is_damage),
        cmocka_unit_test(test_a_file_from_elsewhere_is_refused),
        cmocka_unit_test(test_an_impossible_first_lsn_is_damage),
        cmocka_unit_test(test_another_version_is_reported_as_one),
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_the_latest_counts_and_older_ones_are_deleted),
        cmocka_unit_test(test_no_checkpoint_follows_the_highest_number),
        cmocka_unit_test(test_a_cancelled_checkpoint_leaves_nothing_or_a_whole_file),
        cmocka_unit_test(test_the_file_before_shrinks_in_steps_unless_it_is_read),
        cmocka_unit_test(test_a_hard_link_to_the_file_before_stays_whole),
        cmocka_unit_test(test_a_file_that_cannot_be_read_back_gets_no_name),
        cmocka_unit_test(test_the_local_marker_counts_at_the_start_or_after_the_sum),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
