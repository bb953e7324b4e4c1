/* SPDX-License-Identifier: MIT */
/* test_reuse.c -- tests segments whose files are reused. Such a file need not be filled with
 * zeros first. A torn write at its end must still be told apart from damage, and its old records
 * must never come back. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "disk_journal_inside.h"
#include "journal_fixture.h"
#include "salvage.h"

#define VALUE_MAX 1200u
#define SPARE_BYTES (8 * FIXTURE_SEGMENT_BYTES)

/* Makes the next segment if the journal wants one, as the schedule does. After a failure, no
 * next segment exists. */
static void prepare(struct fixture *fixture, bool hurries)
{
    struct segment_maker maker = {.is_open = false};
    int result = 0;

    if (!disk_journal_order_segment(fixture->journal, &maker.order))
        return;
    disk_journal_reuse_segment(fixture->journal, 0, &maker.order);
    while (result == 0 && !maker.is_complete)
        result = segment_step(&maker, 3 * SEGMENT_UNIT, hurries && maker.filled > 0,
                              &fixture->error);
    disk_journal_order_done(fixture->journal, maker.is_complete);
    if (result != 0 && fixture->error.fatal)
        disk_journal_abandon(fixture->journal, &fixture->error);
}

/* Appends batches, with a checkpoint in place of every twelfth. Returns false after an error. */
static bool live(struct fixture *fixture, uint32_t batches, bool hurries)
{
    disk_journal_keep_spares(fixture->journal, SPARE_BYTES);
    for (uint32_t batch = 1; batch <= batches; batch++) {
        if ((batch % 12 == 0 ? fixture_checkpoint(fixture, 100, 0) : fixture_append(fixture, 5)) !=
            0)
            return false;
        prepare(fixture, hurries);
    }
    return true;
}

static void begin(struct fixture *fixture, uint64_t seed, bool hurries)
{
    fixture_init(fixture, seed, VALUE_MAX);
    fixture->loads = true;
    assert_int_equal(fixture_open(fixture), 0);
    assert_true(live(fixture, 36, hurries));
    assert_true(disk_journal_salt(fixture->journal, fixture->journal->segment) != 0);
}

static struct fake_file *segment_file(struct fixture *fixture, uint64_t number)
{
    char path[FS_PATH_MAX], name[FS_NAME_MAX];

    segment_name(name, number);
    fs_path(path, FIXTURE_DIRECTORY, name);
    return fake_disk_file(fixture->disk, path);
}

static void test_a_lasting_load_makes_no_new_segments_and_can_be_fetched(void **)
{
    struct decree_pvalue pvalue;
    struct fixture fixture;
    uint64_t reserves, segment;
    uint32_t count = 0;

    begin(&fixture, 1, false);
    assert_true(live(&fixture, 24, false));
    reserves = fixture.disk->counts[FAKE_RESERVE];
    segment = fixture.journal->segment;
    assert_true(live(&fixture, 120, false));
    assert_true(fixture.journal->segment > segment + 15);
    assert_true(fixture.disk->counts[FAKE_RESERVE] <= reserves + 1);
    for (decree_slot slot = fixture.journal->last_slot; count == 0; slot--)
        assert_int_equal(
            disk_journal_fetch(fixture.journal, slot, slot, &pvalue, 1, &count, &fixture.error), 0);
    decree_value_unref(pvalue.command.value);
    disk_journal_keep_spares(fixture.journal, 0);
    assert_true(disk_journal_cut(fixture.journal, 0, 0) > 0);
    fixture_close(&fixture);
    assert_int_equal(fixture_open(&fixture), 0);
    assert_int_equal(disk_journal_dropped_bytes(fixture.journal), 0);
    fixture_release(&fixture);
}

static void test_a_power_cut_at_any_operation_is_no_damage(void **)
{
    uint64_t dropped = 0;

    for (uint64_t run = 0; run < 400; run++) {
        struct fixture fixture;

        begin(&fixture, run, run % 2 == 0);
        for (int life = 0; life < 2; life++) {
            decree_lsn promised;

            fixture_fail_from(&fixture, life == 0 ? 1 + run / 2 : 1 + run % 23);
            fixture.disk->short_writes = true;
            assert_false(live(&fixture, 200, run % 2 == 0));
            promised = disk_journal_synced_lsn(fixture.journal);
            fixture_crash(&fixture);
            if (fixture_open(&fixture) != 0)
                fail_msg("run %d: %s", (int)run, fixture.error.text);
            assert_true(fixture.restored >= promised);
            dropped += disk_journal_dropped_bytes(fixture.journal) > 0;
        }
        fixture_release(&fixture);
    }
    assert_true(dropped > 20);
}

/* The process is killed and the end marker is lost, so nothing proves that the last frame was
 * written completely. A flipped bit in that frame must still be reported as damage in most
 * cases.
 *
 * In a few cases it passes for a torn write, because a sector of the frame looks unwritten by
 * chance. That happens if the sector begins with a zero, or if its last byte is the same as
 * before the file was reused (its "edge"; see format.h).
 */
static void test_rot_in_the_last_frame_is_found_without_a_marker(void **)
{
    unsigned found = 0;

    for (uint32_t batches = 1; batches <= 10; batches++) {
        struct fixture fixture;
        uint64_t segment, offset;

        begin(&fixture, batches, false);
        assert_true(live(&fixture, batches, false));
        segment = fixture.journal->segment;
        offset = fixture.journal->offset - 12;
        assert_true(disk_journal_salt(fixture.journal, segment) != 0);
        fixture_kill(&fixture);
        fixture.disk->fs.ops->unlink(&fixture.disk->fs, FIXTURE_DIRECTORY "/" END_MARKER_NAME);
        segment_file(&fixture, segment)->seen[offset] ^= 0x10;
        found += fixture_open(&fixture) == DECREE_CORRUPT;
        fixture_release(&fixture);
    }
    assert_true(found >= 8);
}

static int count_record(void *context, const struct decree_record *)
{
    ++*(uint64_t *)context;
    return 0;
}

/* The last segment is a reused file without new records, so its old frames lie where new ones
 * would. */
static void test_salvage_finds_the_new_records_and_no_old_one(void **)
{
    for (int damage = 0; damage < 3; damage++) {
        struct salvage_summary summary;
        struct fixture fixture;
        uint64_t count = 0, wanted, segment;

        begin(&fixture, 1, false);
        while (fixture.journal->segment_last == fixture.journal->segment)
            assert_true(live(&fixture, 1, false));
        segment = fixture.journal->segment;
        wanted = fixture.journal->written_lsn + 1 - fixture.journal->segments.entries[0].first_lsn;
        assert_true(segment_is_reused(segment_file(&fixture, segment + 1)->seen_size));
        fixture_close(&fixture);
        for (uint64_t i = 0; damage > 0 && i < 2; i++)
            memset(segment_file(&fixture, segment + i)->seen, 0, SEGMENT_HEADER_BYTES);
        if (damage > 1)
            segment_file(&fixture, segment)->seen_size = FIXTURE_SEGMENT_BYTES;
        assert_int_equal(fixture_lock(&fixture), 0);
        assert_int_equal(salvage_set_aside(fixture.journal, &fixture.error), 0);
        assert_int_equal(
            salvage_read(fixture.journal, count_record, &count, &summary, &fixture.error), 0);
        assert_int_equal(count, wanted);
        fixture_release(&fixture);
    }
}

static int refuse_unlink(struct fs *, const char *)
{
    return -EIO;
}

static void test_a_file_that_cannot_be_renamed_is_deleted_or_stays_in_the_journal(void **)
{
    for (unsigned deletes = 0; deletes < 2; deletes++) {
        struct segment_order order;
        struct fixture fixture;
        const struct fs_ops *sound;
        struct fs_ops failing;
        uint64_t first;

        begin(&fixture, 1, false);
        while (!disk_journal_order_segment(fixture.journal, &order))
            assert_int_equal(fixture_append(&fixture, 5), 0);
        assert_int_equal(fixture_checkpoint(&fixture, 100, 0), 0);
        first = fixture.journal->segments.first;
        sound = fixture.disk->fs.ops;
        failing = *sound;
        failing.unlink = deletes ? sound->unlink : refuse_unlink;
        fixture.disk->fs.ops = &failing;
        fixture_fail_from(&fixture, 1);
        fixture.disk->fail_op = FAKE_RENAME;
        disk_journal_reuse_segment(fixture.journal, 0, &order);
        assert_false(order.reuses);
        assert_int_equal(segment_file(&fixture, first) == NULL, deletes);
        assert_int_equal(fixture.journal->segments.first, first + deletes);

        fixture.disk->fs.ops = sound;
        fake_disk_heal(fixture.disk);
        disk_journal_order_done(fixture.journal, false);
        assert_true(live(&fixture, 36, false));
        assert_null(segment_file(&fixture, first));
        assert_null(segment_file(&fixture, first + 1));
        fixture_close(&fixture);
        assert_int_equal(fixture_open(&fixture), 0);
        fixture_release(&fixture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lasting_load_makes_no_new_segments_and_can_be_fetched),
        cmocka_unit_test(test_a_power_cut_at_any_operation_is_no_damage),
        cmocka_unit_test(test_rot_in_the_last_frame_is_found_without_a_marker),
        cmocka_unit_test(test_salvage_finds_the_new_records_and_no_old_one),
        cmocka_unit_test(test_a_file_that_cannot_be_renamed_is_deleted_or_stays_in_the_journal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
