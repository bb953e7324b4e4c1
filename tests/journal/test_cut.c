/* SPDX-License-Identifier: MIT */
/* test_cut.c -- tests the journal with checkpoints. A crash at any operation leaves the old
 * state or the new one, and the next open returns what was written. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "checkpoint.h"
#include "checkpoint_policy.h"
#include "fs_util.h"
#include "journal_fixture.h"
#include "segment.h"

#define VALUE_MAX 1200u
#define BATCHES 20u
#define SMALL_BYTES 300u
#define LARGE_BYTES (CHECKPOINT_PIECE_BYTES + 1000u)
#define DIRECTORY_LENGTH (sizeof(FIXTURE_DIRECTORY "/") - 1)

struct names { /* A summary of the files in the directory. */
    uint64_t checkpoints, segments, first_segment, last_segment;
    bool unfinished;
};

static struct names list_names(const struct fake_disk *disk)
{
    struct names names = {.first_segment = UINT64_MAX};

    for (int i = 0; i < FAKE_FILES_MAX; i++) {
        const char *name = disk->seen[i].name;
        uint64_t segment;

        if (strlen(name) <= DIRECTORY_LENGTH)
            continue;
        name += DIRECTORY_LENGTH;
        segment = segment_number(name);
        names.checkpoints += fs_name_number(name, CHECKPOINT_ENDING) != 0;
        names.unfinished |= strcmp(name, "checkpoint.new") == 0;
        if (segment == 0)
            continue;
        names.segments++;
        if (segment < names.first_segment)
            names.first_segment = segment;
        if (segment > names.last_segment)
            names.last_segment = segment;
    }
    return names;
}

/* Checks that an open has left no file that is not needed. */
static void check_clean(struct fixture *fixture)
{
    struct names names = list_names(fixture->disk);

    assert_int_equal(names.segments, names.last_segment - names.first_segment + 1);
    assert_int_equal(names.checkpoints, fixture->loaded == 0 ? 0 : 1);
    assert_false(names.unfinished);
    assert_int_equal(disk_journal_cut(fixture->journal, 0, 0), 0);
}

static void open_again(struct fixture *fixture, decree_lsn promised)
{
    if (fixture_open(fixture) != 0)
        fail_msg("%s", fixture->error.text);
    assert_true(fixture->restored >= promised);
    assert_true(fixture->loaded >= fixture->saved);
    assert_true(fixture->loaded <= fixture->saving);
    check_clean(fixture);
}

static void begin(struct fixture *fixture, uint64_t seed)
{
    fixture_init(fixture, seed, VALUE_MAX);
    fixture->loads = true;
}

/* Appends `count` batches of five records. About four batches fill a segment. */
static void append_batches(struct fixture *fixture, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(fixture_append(fixture, 5), 0);
}

static void test_the_records_after_a_cut_come_back(void **)
{
    struct fixture fixture;
    struct names names;

    begin(&fixture, 1);
    assert_int_equal(fixture_open(&fixture), 0);
    append_batches(&fixture, BATCHES);
    assert_int_equal(fixture_checkpoint(&fixture, LARGE_BYTES, 0), 0);
    names = list_names(fixture.disk);
    assert_true(names.first_segment > 1);
    assert_int_equal(names.first_segment, names.last_segment);
    append_batches(&fixture, BATCHES);
    fixture_close(&fixture);
    open_again(&fixture, 10 * BATCHES + 1);
    assert_int_equal(fixture.loaded, 5 * BATCHES);
    assert_int_equal(fixture.restored, 10 * BATCHES + 1);
    fixture_release(&fixture);
}

/* Opens the journal, appends records, and writes two checkpoints. It ignores errors that are not
 * fatal. Returns the last record that is durable. */
static decree_lsn live(struct fixture *fixture)
{
    bool dead = fixture_open(fixture) != 0;

    if (dead)
        return 0;
    for (uint32_t batch = 1; batch <= BATCHES && !dead; batch++) {
        int result = batch % 8 == 0
                         ? fixture_checkpoint(fixture, batch == 8 ? LARGE_BYTES : SMALL_BYTES, 0)
                         : fixture_append(fixture, 5);

        dead = result != 0 && fixture->error.fatal;
    }
    return disk_journal_synced_lsn(fixture->journal);
}

static uint64_t count_operations(void)
{
    struct fixture fixture;
    uint64_t count;

    begin(&fixture, 1);
    live(&fixture);
    assert_true(fixture.saved > 0);
    assert_int_equal(fixture.saved, fixture.saving);
    count = fixture.disk->count;
    fixture_release(&fixture);
    return count;
}

enum ending { KILLED = 1, POWER_LOST, WENT_ON };

static void end_at_each_operation(enum ending ending, int fail_errno)
{
    uint64_t operations = count_operations(), old_states = 0, leftovers = 0;

    for (uint64_t n = 1; n <= operations; n++) {
        struct fixture fixture;
        struct names names;
        decree_lsn promised;

        begin(&fixture, n);
        fixture.disk->fail_at = n;
        fixture.disk->fail_errno = fail_errno;
        fixture.disk->fail_all_after = ending != WENT_ON;
        promised = live(&fixture);
        if (ending == KILLED)
            fixture_kill(&fixture);
        else
            fixture_crash(&fixture);
        names = list_names(fixture.disk);
        leftovers += names.unfinished || names.checkpoints > 1;
        open_again(&fixture, promised);
        old_states += fixture.loaded < fixture.saving;
        append_batches(&fixture, 2);
        assert_int_equal(fixture_checkpoint(&fixture, SMALL_BYTES, 0), 0);
        promised = disk_journal_synced_lsn(fixture.journal);
        fixture_kill(&fixture);
        open_again(&fixture, promised);
        fixture_release(&fixture);
    }
    assert_true(old_states > 0);
    assert_true(leftovers > 0);
}

static void test_a_kill_at_each_operation_leaves_one_state(void **)
{
    end_at_each_operation(KILLED, EIO);
}

static void test_a_power_failure_at_each_operation_leaves_one_state(void **)
{
    end_at_each_operation(POWER_LOST, EIO);
}

static void test_each_operation_may_fail_once(void **)
{
    end_at_each_operation(WENT_ON, EIO);
    end_at_each_operation(WENT_ON, ENOSPC);
}

/* The process ends after it has renamed a new checkpoint, but before it has synced the
 * directory. So the checkpoint's name is not durable. The next start must sync the directory
 * before it deletes the older files. Otherwise a power failure could keep the deletions and lose
 * the new checkpoint. */
static void test_a_start_deletes_nothing_for_a_name_that_is_not_durable(void **)
{
    struct fixture fixture;
    struct names before = {.segments = 0};

    begin(&fixture, 1);
    assert_int_equal(fixture_open(&fixture), 0);
    assert_int_equal(fixture_checkpoint(&fixture, SMALL_BYTES, 0), 0);
    append_batches(&fixture, BATCHES);
    for (int run = 0; run < 2; run++) {
        fake_disk_heal(fixture.disk);
        fixture.disk->fail_op = FAKE_SYNC_DIRECTORY;
        fixture.disk->fail_at = run == 0 ? 1 : 2; /* a start first syncs the parent directory */
        fixture.disk->fail_errno = EIO;
        assert_int_equal(run == 0 ? fixture_checkpoint(&fixture, SMALL_BYTES, 0)
                                  : fixture_open(&fixture),
                         DECREE_IO);
        if (run == 0) {
            fixture_kill(&fixture);
            before = list_names(fixture.disk);
        }
    }
    assert_int_equal(list_names(fixture.disk).checkpoints, 2);
    assert_int_equal(list_names(fixture.disk).segments, before.segments);
    fake_disk_heal(fixture.disk);
    open_again(&fixture, 5 * BATCHES + 2);
    fixture_release(&fixture);
}

/* A deleted segment comes back after a power failure if its deletion was not synced. */
static void test_segments_of_an_interrupted_cut_are_deleted(void **)
{
    uint64_t came_back = 0;

    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct fixture fixture;

        begin(&fixture, seed);
        assert_int_equal(fixture_open(&fixture), 0);
        append_batches(&fixture, BATCHES);
        assert_int_equal(fixture_checkpoint(&fixture, SMALL_BYTES, 0), 0);
        assert_int_equal(list_names(fixture.disk).segments, 1);
        fixture_crash(&fixture);
        came_back += list_names(fixture.disk).segments > 1;
        open_again(&fixture, 5 * BATCHES + 1);
        assert_int_equal(list_names(fixture.disk).segments, 1);
        fixture_release(&fixture);
    }
    assert_true(came_back > 0);
}

static void test_a_missing_segment_is_damage(void **)
{
    struct fixture fixture;
    struct names names;

    begin(&fixture, 2);
    assert_int_equal(fixture_open(&fixture), 0);
    append_batches(&fixture, BATCHES);
    assert_int_equal(fixture_checkpoint(&fixture, SMALL_BYTES, 0), 0);
    append_batches(&fixture, BATCHES);
    fixture_close(&fixture);
    names = list_names(fixture.disk);
    assert_true(names.segments > 3);
    for (uint64_t number = names.first_segment; number < names.last_segment; number++) {
        struct fixture copy = {
            .disk = fake_disk_copy(fixture.disk, 1), .value_max = VALUE_MAX, .loads = true};
        char name[FAKE_NAME_MAX] = FIXTURE_DIRECTORY "/";

        segment_name(name + DIRECTORY_LENGTH, number);
        assert_int_equal(copy.disk->fs.ops->unlink(&copy.disk->fs, name), 0);
        assert_int_equal(fixture_open(&copy), DECREE_CORRUPT);
        assert_non_null(strstr(copy.error.text, number == names.first_segment
                                                    ? "data lacks a part of the journal: no segment"
                                                    : ".journal is missing, but later ones exist"));
        assert_int_equal(list_names(copy.disk).segments, names.segments - 1);
        fixture_release(&copy);
    }
    fixture_release(&fixture);
}

static void test_a_program_without_checkpoints_refuses_the_directory(void **)
{
    struct fixture fixture;
    const struct fake_file *identity;

    begin(&fixture, 3);
    fixture.loads = false;
    assert_int_equal(fixture_open(&fixture), 0);
    identity = fake_disk_file(fixture.disk, FIXTURE_DIRECTORY "/identity");
    assert_memory_equal(identity->seen, "decree 1\n", 9);
    assert_int_equal(disk_journal_permit_checkpoints(fixture.journal, &fixture.error), 0);
    identity = fake_disk_file(fixture.disk, FIXTURE_DIRECTORY "/identity");
    assert_memory_equal(identity->seen, "decree 2\n", 9);
    fixture_crash(&fixture);
    assert_int_equal(fixture_open(&fixture), DECREE_VERSION);
    assert_non_null(strstr(fixture.error.text, "data may hold a checkpoint"));
    fixture.loads = true;
    assert_int_equal(fixture_open(&fixture), 0);
    assert_true(disk_journal_permits_checkpoints(fixture.journal));
    fixture_release(&fixture);
}

/* Returns the number of the last record with a vote for this slot, or 0. */
static decree_lsn last_accept(const struct fixture *fixture, decree_slot slot)
{
    decree_lsn lsn = disk_journal_written_lsn(fixture->journal);

    for (; lsn > 0; lsn--) {
        struct decree_record record = fixture_record(lsn, VALUE_MAX);
        bool found = record.type == DECREE_RECORD_ACCEPT && record.pvalue.slot == slot;

        fixture_drop(&record, 1);
        if (found)
            break;
    }
    return lsn;
}

/* Reads each slot back, and returns how many were found. */
static uint32_t fetch_slots(struct fixture *fixture, decree_lsn needed)
{
    uint32_t found = 0;

    for (decree_slot slot = 1; slot <= 120; slot++) {
        decree_lsn lsn = last_accept(fixture, slot);
        struct decree_record wanted = fixture_record(lsn != 0 ? lsn : 1, VALUE_MAX);
        struct decree_pvalue pvalue;
        uint32_t count;

        assert_int_equal(
            disk_journal_fetch(fixture->journal, slot, slot, &pvalue, 1, &count, &fixture->error),
            0);
        if (lsn >= needed && lsn != 0)
            assert_int_equal(count, 1);
        if (count == 1) {
            assert_int_equal(pvalue.ballot.round, wanted.pvalue.ballot.round);
            assert_int_equal(pvalue.command.sequence, wanted.pvalue.command.sequence);
            decree_value_unref(pvalue.command.value);
        }
        found += count;
        fixture_drop(&wanted, 1);
    }
    return found;
}

static void test_the_tail_is_there_for_members_that_are_behind(void **)
{
    struct fixture fixture;
    uint32_t all, with_tail, without;

    begin(&fixture, 4);
    assert_int_equal(fixture_open(&fixture), 0);
    append_batches(&fixture, BATCHES);
    all = fetch_slots(&fixture, 1);
    assert_int_equal(fixture_checkpoint(&fixture, SMALL_BYTES, 2 * FIXTURE_SEGMENT_BYTES), 0);
    assert_int_equal(list_names(fixture.disk).segments, 3);
    with_tail = fetch_slots(&fixture, fixture.saved + 1);
    assert_true(with_tail < all);
    assert_int_equal(disk_journal_cut(fixture.journal, 0, 0), 2 * FIXTURE_SEGMENT_BYTES);
    without = fetch_slots(&fixture, fixture.saved + 1);
    assert_true(without < with_tail);
    fixture_kill(&fixture);
    open_again(&fixture, 5 * BATCHES + 1);
    assert_int_equal(fetch_slots(&fixture, fixture.saved + 1), without);
    fixture_release(&fixture);
}

/* Runs the journal from one open to its end. The disk may die at a random operation. */
static void random_life(struct fixture *fixture, struct prng *prng, decree_lsn *promised)
{
    fake_disk_heal(fixture->disk);
    open_again(fixture, *promised);
    if (prng_below(prng, 2) == 0) {
        fake_disk_heal(fixture->disk);
        fixture->disk->fail_at = 1 + prng_below(prng, 150);
        fixture->disk->fail_all_after = prng_below(prng, 4) != 0;
        fixture->disk->short_writes = prng_below(prng, 2) == 0;
    }
    for (uint64_t turns = prng_below(prng, 12); turns > 0; turns--) {
        int result = prng_below(prng, 4) == 0 && disk_journal_written_lsn(fixture->journal) > 0
                         ? fixture_checkpoint(fixture, 16 + (uint32_t)prng_below(prng, 2000),
                                              prng_below(prng, 4) * FIXTURE_SEGMENT_BYTES)
                         : fixture_append(fixture, 1 + (uint32_t)prng_below(prng, 20));

        if (result != 0 && fixture->error.fatal)
            break;
    }
    *promised = disk_journal_synced_lsn(fixture->journal);
}

static void test_random_lives(void **)
{
    for (uint64_t seed = 1; seed <= 150; seed++) {
        struct fixture fixture;
        decree_lsn promised = 0;
        struct prng prng;

        prng_init(&prng, seed);
        begin(&fixture, seed);
        for (int life = 0; life < 8; life++) {
            random_life(&fixture, &prng, &promised);
            if (prng_below(&prng, 3) == 0)
                fixture_kill(&fixture);
            else
                fixture_crash(&fixture);
        }
        fixture_release(&fixture);
    }
}

/* No checkpoint can free a part of a segment. If that part counted as growth, an idle member would
 * write one checkpoint after the other. */
static void test_a_larger_segment_of_an_earlier_start_is_no_growth(void **)
{
    struct journal_sizes sizes = {0};
    struct fixture fixture;

    fixture_init(&fixture, 1, FIXTURE_VALUE_MAX);
    fixture.extra_bytes = UINT64_C(7) * FIXTURE_SEGMENT_BYTES;
    assert_int_equal(fixture_open(&fixture), 0);
    while (sizes.replay_bytes < UINT64_C(4) * FIXTURE_SEGMENT_BYTES) {
        assert_int_equal(fixture_append(&fixture, 5), 0);
        disk_journal_measure(fixture.journal, &sizes);
    }
    fixture_close(&fixture);
    fixture.extra_bytes = 0;
    assert_int_equal(fixture_open(&fixture), 0);
    assert_int_equal(fixture_checkpoint(&fixture, 100, 0), 0);
    disk_journal_measure(fixture.journal, &sizes);
    assert_true(sizes.replay_bytes > FIXTURE_SEGMENT_BYTES);
    assert_int_equal(sizes.grown_bytes, 0);
    fixture_release(&fixture);
}

static void test_a_segment_that_was_deleted_by_hand_stops_no_cut(void **)
{
    struct fixture fixture;
    struct fs *fs;

    begin(&fixture, 4);
    fs = &fixture.disk->fs;
    assert_int_equal(fixture_open(&fixture), 0);
    append_batches(&fixture, BATCHES);
    assert_int_equal(fs->ops->unlink(fs, FIXTURE_DIRECTORY "/0000000001.journal"), 0);
    assert_int_equal(fixture_checkpoint(&fixture, SMALL_BYTES, 0), 0);
    assert_int_equal(list_names(fixture.disk).segments, 1);
    fixture_release(&fixture);
}

/* Lets each operation of this kind fail once for lack of descriptors, in appends and a checkpoint. */
static void lack_descriptors(enum fake_op op)
{
    bool has_failed = true;

    for (uint64_t at = 1; has_failed; at++) {
        struct fixture fixture;
        decree_lsn promised;

        begin(&fixture, at);
        assert_int_equal(fixture_open(&fixture), 0);
        fake_disk_heal(fixture.disk);
        fixture.disk->fail_op = op;
        fixture.disk->fail_at = at;
        fixture.disk->fail_errno = at % 2 == 0 ? EMFILE : ENFILE;
        for (unsigned i = 0; i < BATCHES; i++)
            assert_true(fixture_append(&fixture, 5) == 0 || !fixture.error.fatal);
        if (fixture_checkpoint(&fixture, SMALL_BYTES, 0) == 0)
            assert_true(disk_journal_has_checkpoint(fixture.journal));
        else
            assert_false(fixture.error.fatal);
        has_failed = fixture.disk->counts[op] >= at;
        fake_disk_heal(fixture.disk);
        promised = disk_journal_synced_lsn(fixture.journal);
        fixture_crash(&fixture);
        open_again(&fixture, promised);
        fixture_release(&fixture);
    }
}

static void test_a_directory_that_cannot_be_opened_is_no_failed_sync(void **)
{
    lack_descriptors(FAKE_SYNC_DIRECTORY);
}

static void test_a_cut_without_descriptors_knows_of_its_checkpoint(void **)
{
    lack_descriptors(FAKE_LIST);
}

/* A process with many journals would otherwise sync their parent once for each at every start. */
static void test_a_journal_that_spares_syncs_makes_its_directory_once(void **)
{
    struct fixture fixture;

    fixture_init(&fixture, 1, VALUE_MAX);
    fixture.spares_syncs = true;
    for (int start = 0; start < 2; start++) {
        assert_int_equal(fixture_open(&fixture), 0);
        assert_int_equal(fixture.disk->counts[FAKE_MAKE_DIRECTORY], 1);
        fixture_close(&fixture);
    }
    fixture_release(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_records_after_a_cut_come_back),
        cmocka_unit_test(test_a_kill_at_each_operation_leaves_one_state),
        cmocka_unit_test(test_a_power_failure_at_each_operation_leaves_one_state),
        cmocka_unit_test(test_each_operation_may_fail_once),
        cmocka_unit_test(test_a_start_deletes_nothing_for_a_name_that_is_not_durable),
        cmocka_unit_test(test_segments_of_an_interrupted_cut_are_deleted),
        cmocka_unit_test(test_a_missing_segment_is_damage),
        cmocka_unit_test(test_a_program_without_checkpoints_refuses_the_directory),
        cmocka_unit_test(test_the_tail_is_there_for_members_that_are_behind),
        cmocka_unit_test(test_random_lives),
        cmocka_unit_test(test_a_larger_segment_of_an_earlier_start_is_no_growth),
        cmocka_unit_test(test_a_segment_that_was_deleted_by_hand_stops_no_cut),
        cmocka_unit_test(test_a_directory_that_cannot_be_opened_is_no_failed_sync),
        cmocka_unit_test(test_a_cut_without_descriptors_knows_of_its_checkpoint),
        cmocka_unit_test(test_a_journal_that_spares_syncs_makes_its_directory_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
