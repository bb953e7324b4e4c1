/* SPDX-License-Identifier: MIT */
/* test_salvage.c -- damage is noticed, and costs only the records that it touches. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "disk_journal_inside.h"
#include "journal_fixture.h"
#include "record.h"
#include "salvage.h"

#define SEGMENT_1 FIXTURE_DIRECTORY "/0000000001.journal"
#define SEGMENT_2 FIXTURE_DIRECTORY "/0000000002.journal"
#define CHECKPOINT FIXTURE_DIRECTORY "/0000000001.checkpoint"
#define END_MARKER FIXTURE_DIRECTORY "/synced"
#define BATCH 6u
#define SLOTS_MAX 256u

/* A journal of votes for the slots 1, 2, 3 and so on. Their values are copies of the journal's
 * first bytes, and so look like records. */
struct bed {
    struct fixture fixture;
    decree_slot slots, last_found;
    uint64_t start[SLOTS_MAX], end[SLOTS_MAX]; /* where each slot's record lies in the journal */
    bool found[SLOTS_MAX];
};

static struct fake_file *bed_file(struct bed *bed, const char *name)
{
    struct fake_file *file = fake_disk_file(bed->fixture.disk, name);

    assert_non_null(file);
    return file;
}

static void bed_vote(struct bed *bed, const uint8_t *value)
{
    struct disk_journal *journal = bed->fixture.journal;
    struct decree_record records[BATCH];
    bool is_first = bed->slots == 0;

    for (uint32_t i = 0; i < BATCH; i++) {
        records[i] = (struct decree_record){.type = DECREE_RECORD_ACCEPT,
                                            .lsn = journal->written_lsn + 1 + i,
                                            .pvalue.slot = ++bed->slots};
        records[i].pvalue.command.value = decree_value_copy(value, is_first ? 4 : 80 + 8 * i);
    }
    assert_true(bed->slots < SLOTS_MAX);
    assert_int_equal(disk_journal_append(journal, records, BATCH, &bed->fixture.error), 0);
    for (uint32_t i = 0; i < BATCH; i++) {
        decree_slot slot = records[i].pvalue.slot;

        bed->start[slot] = slot_index_get(&journal->index, slot);
        bed->end[slot] = bed->start[slot] + record_size(&records[i]);
    }
    fixture_drop(records, BATCH);
}

/* Writes this many batches of votes, and leaves the journal open. */
static void bed_init(struct bed *bed, uint32_t batches)
{
    *bed = (struct bed){.slots = 0};
    fixture_init(&bed->fixture, batches, 0);
    assert_int_equal(fixture_open(&bed->fixture), 0);
    for (uint32_t i = 0; i < batches; i++)
        bed_vote(bed, bed_file(bed, SEGMENT_1)->seen + SEGMENT_FRAMES_AT);
}

static int ignore_record(void *, const struct decree_record *)
{
    return 0;
}

static int reopen(struct fixture *fixture)
{
    int result;

    fixture_close(fixture);
    assert_int_equal(fixture_lock(fixture), 0);
    result = fixture_load(fixture);
    return result != 0
               ? result
               : disk_journal_recover(fixture->journal, ignore_record, NULL, &fixture->error);
}

static void set_aside(struct fixture *fixture)
{
    assert_int_equal(reopen(fixture), DECREE_CORRUPT);
    assert_int_equal(salvage_set_aside(fixture->journal, &fixture->error), 0);
    assert_int_equal(reopen(fixture), 0);
}

static int note_found(void *context, const struct decree_record *record)
{
    struct bed *bed = context;

    /* A false record, taken from inside a value, would break the order of the slots. */
    assert_in_range(record->pvalue.slot, bed->last_found + 1, bed->slots);
    bed->last_found = record->pvalue.slot;
    bed->found[bed->last_found] = true;
    return 0;
}

/* Asserts that all records outside of the positions [start, end) are found. */
static void expect_all_but(struct bed *bed, uint64_t start, uint64_t end)
{
    struct salvage_summary summary;

    bed->last_found = 0;
    memset(bed->found, 0, sizeof(bed->found));
    assert_int_equal(
        salvage_read(bed->fixture.journal, note_found, bed, &summary, &bed->fixture.error), 0);
    assert_int_equal(summary.last_slot, bed->slots);
    for (decree_slot slot = 1; slot <= bed->slots; slot++)
        assert_true(bed->found[slot] || (bed->start[slot] < end && bed->end[slot] > start));
}

/* Writes a journal, damages only the header of its first segment, and sets it aside. Returns
 * that segment. */
static struct fake_file *bed_init_aside(struct bed *bed, uint32_t batches)
{
    bed_init(bed, batches);
    fixture_kill(&bed->fixture);
    bed_file(bed, SEGMENT_1)->seen[0] ^= 1;
    set_aside(&bed->fixture);
    expect_all_but(bed, 0, 0);
    return bed_file(bed, SEGMENT_1 ".1.aside");
}

static void test_a_flipped_bit_costs_at_most_its_record(void **)
{
    struct bed bed;
    struct fake_file *file = bed_init_aside(&bed, 2);

    file->seen_size = position_offset(bed.end[bed.slots]) + 100;
    for (uint64_t at = SEGMENT_FRAMES_AT; at < file->seen_size; at++) {
        for (unsigned bit = 0; bit < 8; bit++) {
            file->seen[at] ^= (uint8_t)(1u << bit);
            expect_all_but(&bed, position_make(1, at), position_make(1, at + 1));
            file->seen[at] ^= (uint8_t)(1u << bit);
        }
    }
    fixture_release(&bed.fixture);
}

static void flip_values(struct bed *bed, struct fake_file *file, unsigned subset)
{
    for (unsigned i = 0; i < BATCH; i++)
        file->seen[position_offset(bed->end[BATCH + 1 + i]) - 9] ^= subset >> i & 1;
}

static void test_any_subset_of_a_frame_may_rot(void **)
{
    struct bed bed;
    struct fake_file *file = bed_init_aside(&bed, 2);

    for (unsigned subset = 0; subset < 1u << BATCH; subset++) {
        flip_values(&bed, file, subset);
        expect_all_but(&bed, bed.end[BATCH], UINT64_MAX);
        for (unsigned i = 0; i < BATCH; i++)
            assert_int_equal(bed.found[BATCH + 1 + i], !(subset >> i & 1));
        flip_values(&bed, file, subset);
    }
    fixture_release(&bed.fixture);
}

static void test_lost_frame_headers_cost_nothing(void **)
{
    struct bed bed;
    struct fake_file *file = bed_init_aside(&bed, 4);

    for (decree_slot slot = 1; slot < bed.slots; slot += BATCH) {
        memset(file->seen + position_offset(bed.start[slot]) - DISK_FRAME_HEADER_BYTES, 0,
               DISK_FRAME_HEADER_BYTES);
        expect_all_but(&bed, 0, 0);
    }
    fixture_release(&bed.fixture);
}

static void test_a_bad_sector_costs_its_records(void **)
{
    for (uint64_t at = FS_SECTOR_BYTES; at < FIXTURE_SEGMENT_BYTES; at += FS_SECTOR_BYTES) {
        struct bed bed;

        bed_init(&bed, 20);
        fixture_kill(&bed.fixture);
        bed_file(&bed, SEGMENT_1)->bad_at = at;
        set_aside(&bed.fixture);
        expect_all_but(&bed, position_make(1, at),
                       position_make(1, at + FS_SECTOR_BYTES + RECORD_CHECKSUM_BYTES));
        fixture_release(&bed.fixture);
    }
}

static void test_a_short_file_keeps_its_beginning(void **)
{
    struct bed bed;
    struct fake_file *file = bed_init_aside(&bed, 2);

    for (file->seen_size = position_offset(bed.end[bed.slots]); file->seen_size > 0;
         file->seen_size--)
        expect_all_but(&bed, position_make(1, file->seen_size), UINT64_MAX);
    fixture_release(&bed.fixture);
}

static void test_an_overwritten_end_is_damage(void **)
{
    for (int byte = 0; byte < 2; byte++) {
        struct bed bed;
        uint64_t at;

        bed_init(&bed, 4);
        fixture_kill(&bed.fixture);
        at = position_offset(bed.end[BATCH]);
        memset(bed_file(&bed, SEGMENT_1)->seen + at, byte, FIXTURE_SEGMENT_BYTES - at);
        set_aside(&bed.fixture);
        expect_all_but(&bed, bed.end[BATCH], UINT64_MAX);
        fixture_release(&bed.fixture);
    }
}

static void test_a_lost_segment_is_damage_even_after_a_power_failure(void **)
{
    struct bed bed;

    bed_init(&bed, 22);
    fixture_crash(&bed.fixture);
    bed_file(&bed, END_MARKER)->seen[9] ^= 1;
    assert_int_equal(bed.fixture.disk->fs.ops->unlink(&bed.fixture.disk->fs, SEGMENT_2), 0);
    assert_int_equal(reopen(&bed.fixture), DECREE_CORRUPT);
    assert_non_null(strstr(bed.fixture.error.text, SEGMENT_2));
    fixture_release(&bed.fixture);
}

static void test_a_damaged_or_missing_end_marker_is_harmless(void **)
{
    struct bed bed;

    bed_init(&bed, 2);
    for (size_t at = 0; at < 32; at++) {
        fixture_close(&bed.fixture);
        bed_file(&bed, END_MARKER)->seen[at] ^= 0x40;
        assert_int_equal(reopen(&bed.fixture), 0);
    }
    assert_int_equal(bed.fixture.disk->fs.ops->unlink(&bed.fixture.disk->fs, END_MARKER), 0);
    assert_int_equal(reopen(&bed.fixture), 0);
    fixture_release(&bed.fixture);
}

static void test_later_damage_adds_to_the_files_set_aside(void **)
{
    struct bed bed;
    struct fake_file *file = bed_init_aside(&bed, 20);

    bed_vote(&bed, file->seen + SEGMENT_FRAMES_AT);
    bed_file(&bed, SEGMENT_1)->seen[0] ^= 1;
    set_aside(&bed.fixture);
    expect_all_but(&bed, 0, 0);
    salvage_delete(bed.fixture.journal);
    bed.slots = 0;
    expect_all_but(&bed, 0, 0);
    fixture_release(&bed.fixture);
}

/* Crashes at this file operation while a damaged journal is set aside. Returns false if the work
 * was complete before that. */
static bool crash_while_setting_aside(const char *damaged, uint64_t operation)
{
    bool keeps_checkpoint = strcmp(damaged, CHECKPOINT) != 0;
    struct bed bed;
    struct fixture *fixture = &bed.fixture;
    struct salvage_summary summary;
    int result;

    bed_init(&bed, 20);
    assert_int_equal(fixture_checkpoint(fixture, 100, UINT64_MAX), 0);
    bed_file(&bed, damaged)->seen[8] ^= 2;
    bed_file(&bed, damaged)->kept[8] ^= 2;
    fixture_kill(fixture);
    assert_int_equal(reopen(fixture), DECREE_CORRUPT);
    fixture_fail_from(fixture, operation);
    result = salvage_set_aside(fixture->journal, &fixture->error);
    fixture_crash(fixture);
    if (reopen(fixture) != 0) {
        assert_int_equal(result, DECREE_IO);
        set_aside(fixture);
    }
    assert_int_equal(fixture->loaded, keeps_checkpoint ? bed.slots : 0);
    assert_int_equal(fixture->journal->written_lsn, keeps_checkpoint ? bed.slots + 1 : 0);
    assert_int_equal(salvage_read(fixture->journal, ignore_record, NULL, &summary, &fixture->error),
                     0);
    assert_int_equal(summary.records, bed.slots + 1);
    assert_int_equal(fixture_checkpoint(fixture, 100, 0), 0);
    assert_int_equal(reopen(fixture), 0);
    fixture_release(fixture);
    return result != 0;
}

static void test_setting_aside_survives_a_crash_anywhere(void **)
{
    for (uint64_t operation = 1; crash_while_setting_aside(SEGMENT_2, operation);)
        operation++;
    for (uint64_t operation = 1; crash_while_setting_aside(CHECKPOINT, operation);)
        operation++;
}

/* The header of a frame with a damaged record cannot be rebuilt, so its stored checksum must
 * serve. That also works if the header of the frame before is damaged too. */
static void test_damaged_headers_and_a_damaged_record_cost_only_that_record(void **)
{
    const decree_slot last = UINT64_C(3) * BATCH;
    struct bed bed;
    struct fake_file *file = bed_init_aside(&bed, 4);

    file->seen[position_offset(bed.end[last]) - 9] ^= 1;
    for (unsigned frame = 3; frame-- > 0;) {
        file->seen[position_offset(bed.start[frame * BATCH + 1]) - DISK_FRAME_HEADER_BYTES] ^= 1;
        expect_all_but(&bed, bed.start[last], bed.end[last]);
        assert_false(bed.found[last]);
    }
    fixture_release(&bed.fixture);
}

static void test_without_the_end_marker_only_a_seal_reveals_a_lost_frame(void **)
{
    for (int seals = 0; seals < 2; seals++) {
        struct bed bed;
        uint64_t at;

        bed_init(&bed, 2);
        if (seals)
            disk_journal_seal(bed.fixture.journal);
        fixture_kill(&bed.fixture);
        assert_int_equal(bed.fixture.disk->fs.ops->unlink(&bed.fixture.disk->fs, END_MARKER), 0);
        at = position_offset(bed.end[BATCH]);
        memset(bed_file(&bed, SEGMENT_1)->seen + at, 0, FIXTURE_SEGMENT_BYTES - at);
        assert_int_equal(reopen(&bed.fixture), seals ? DECREE_CORRUPT : 0);
        fixture_release(&bed.fixture);
    }
}

/* The old copy has an old seal too, so only the end marker shows the loss. Its first copy is
 * torn. */
static void test_an_old_copy_of_a_segment_is_damage_after_a_close_and_a_power_failure(void **)
{
    static uint8_t old[FIXTURE_SEGMENT_BYTES];
    struct bed bed;

    bed_init(&bed, 2);
    memcpy(old, bed_file(&bed, SEGMENT_1)->seen, sizeof(old));
    bed_vote(&bed, old);
    fixture_close(&bed.fixture);
    fake_disk_crash(bed.fixture.disk);
    bed_file(&bed, END_MARKER)->seen[9] ^= 1;
    memcpy(bed_file(&bed, SEGMENT_1)->seen, old, sizeof(old));
    assert_int_equal(reopen(&bed.fixture), DECREE_CORRUPT);
    fixture_release(&bed.fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_flipped_bit_costs_at_most_its_record),
        cmocka_unit_test(test_any_subset_of_a_frame_may_rot),
        cmocka_unit_test(test_lost_frame_headers_cost_nothing),
        cmocka_unit_test(test_a_bad_sector_costs_its_records),
        cmocka_unit_test(test_a_short_file_keeps_its_beginning),
        cmocka_unit_test(test_an_overwritten_end_is_damage),
        cmocka_unit_test(test_a_lost_segment_is_damage_even_after_a_power_failure),
        cmocka_unit_test(test_a_damaged_or_missing_end_marker_is_harmless),
        cmocka_unit_test(test_later_damage_adds_to_the_files_set_aside),
        cmocka_unit_test(test_setting_aside_survives_a_crash_anywhere),
        cmocka_unit_test(test_damaged_headers_and_a_damaged_record_cost_only_that_record),
        cmocka_unit_test(test_without_the_end_marker_only_a_seal_reveals_a_lost_frame),
        cmocka_unit_test(test_an_old_copy_of_a_segment_is_damage_after_a_close_and_a_power_failure),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
