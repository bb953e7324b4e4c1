/* SPDX-License-Identifier: MIT */
/* test_members_file.c -- tests the file "members", the directory's format version that this file
 * sets, and erasing a directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "journal_fixture.h"
#include "members_file.h"

#define MEMBERS FIXTURE_DIRECTORY "/members"
#define IDENTITY FIXTURE_DIRECTORY "/identity"

static int store_byte(struct fixture *fixture, uint8_t byte, bool binding)
{
    struct journal_members members = {.contents = decree_value_copy(&byte, 1), .binding = binding};
    int result = members_file_write(fixture->journal, &members, &fixture->error);

    decree_value_unref(members.contents);
    return result;
}

/* Returns the one byte in the file "members", 0 if that file does not exist, or an error. */
static int stored_byte(struct fixture *fixture)
{
    struct decree_value *contents;
    int result = members_file_read(&fixture->disk->fs, FIXTURE_DIRECTORY, &contents,
                                   &fixture->error);

    if (result != 0 || contents == NULL)
        return result;
    assert_int_equal(contents->size, 1);
    result = contents->data[0];
    decree_value_unref(contents);
    return result;
}

static void begin_with_members(struct fixture *fixture, uint64_t seed, bool binding)
{
    fixture_init(fixture, seed, 10);
    assert_int_equal(stored_byte(fixture), 0);
    assert_int_equal(fixture_open(fixture), 0);
    assert_int_equal(stored_byte(fixture), 0);
    assert_int_equal(store_byte(fixture, 7, binding), 0);
}

static void test_one_whole_copy_is_enough(void **)
{
    struct fixture fixture;
    struct fake_file *file;

    begin_with_members(&fixture, 1, false);
    file = fake_disk_file(fixture.disk, MEMBERS);
    for (size_t at = 0; at < 25; at++) {
        file->seen[at] ^= 0x80;
        assert_int_equal(stored_byte(&fixture), 7);
        file->seen[4096 + at] ^= 0x80;
        assert_int_equal(stored_byte(&fixture), DECREE_CORRUPT);
        file->seen[at] ^= 0x80;
        assert_int_equal(stored_byte(&fixture), 7);
        file->seen[4096 + at] ^= 0x80;
    }
    file->bad_at = 1;
    assert_int_equal(stored_byte(&fixture), 7);
    fixture_release(&fixture);
}

static void test_a_binding_file_raises_the_version_and_must_exist(void **)
{
    struct fixture fixture;

    begin_with_members(&fixture, 1, false);
    assert_memory_equal(fake_disk_file(fixture.disk, IDENTITY)->seen, "decree 1\n", 9);
    assert_int_equal(store_byte(&fixture, 8, true), 0);
    assert_memory_equal(fake_disk_file(fixture.disk, IDENTITY)->seen, "decree 3\n", 9);
    assert_false(disk_journal_permits_checkpoints(fixture.journal));
    assert_int_equal(disk_journal_permit_checkpoints(fixture.journal, &fixture.error), 0);
    assert_memory_equal(fake_disk_file(fixture.disk, IDENTITY)->seen, "decree 4\n", 9);
    assert_int_equal(fixture.disk->fs.ops->unlink(&fixture.disk->fs, MEMBERS), 0);
    assert_int_equal(stored_byte(&fixture), DECREE_CORRUPT);
    fixture_release(&fixture);
}

static void test_the_permission_of_checkpoints_binds_the_file_in_the_same_write(void **)
{
    struct fixture fixture;

    begin_with_members(&fixture, 1, false);
    assert_int_equal(disk_journal_permit_checkpoints(fixture.journal, &fixture.error), 0);
    assert_memory_equal(fake_disk_file(fixture.disk, IDENTITY)->seen, "decree 4\n", 9);
    fixture_release(&fixture);
}

static void test_a_crash_leaves_the_old_or_the_new_contents(void **)
{
    int result = DECREE_IO;

    for (uint64_t operation = 1; result != 0; operation++) {
        struct fixture fixture;

        begin_with_members(&fixture, operation, false);
        fixture_fail_from(&fixture, operation);
        result = store_byte(&fixture, 8, true);
        fixture_crash(&fixture);
        assert_in_range(stored_byte(&fixture), result == 0 ? 8 : 7, 8);
        fixture_release(&fixture);
    }
}

static void test_a_crash_leaves_a_directory_whole_or_erased(void **)
{
    int result = DECREE_IO;

    for (uint64_t operation = 1; result != 0; operation++) {
        struct fixture fixture;
        uint64_t folder_id;
        bool erased;

        begin_with_members(&fixture, operation, true);
        folder_id = disk_journal_folder_id(fixture.journal);
        assert_int_equal(fixture_append(&fixture, 1), 0);
        fixture_close(&fixture);
        fixture_fail_from(&fixture, operation);
        result = disk_journal_erase(&fixture.disk->fs, FIXTURE_DIRECTORY, &fixture.error);
        fixture_crash(&fixture);
        erased = stored_byte(&fixture) == 0;
        assert_true(erased || result != 0);
        assert_int_equal(fixture_open(&fixture), 0);
        assert_int_equal(disk_journal_is_new(fixture.journal), erased);
        assert_int_equal(disk_journal_folder_id(fixture.journal) != folder_id, erased);
        assert_int_equal(fixture.restored, erased ? 0 : 1);
        assert_int_equal(stored_byte(&fixture), erased ? 0 : 7);
        fixture_release(&fixture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_whole_copy_is_enough),
        cmocka_unit_test(test_a_binding_file_raises_the_version_and_must_exist),
        cmocka_unit_test(test_the_permission_of_checkpoints_binds_the_file_in_the_same_write),
        cmocka_unit_test(test_a_crash_leaves_the_old_or_the_new_contents),
        cmocka_unit_test(test_a_crash_leaves_a_directory_whole_or_erased),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
