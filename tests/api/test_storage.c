/* SPDX-License-Identifier: MIT */
/* test_storage.c -- decree_storage_check() accepts correct storages and catches faulty ones. It
 * also tests how the journal uses a storage. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "power_disk.h"
#include "storage_fs.h"

enum flaw {
    NO_FLAW,
    SKIPS_SYNC,
    SKIPS_SYNC_OF_NAMES,
    SYNCS_ONLY_OWN_WRITES,
    REMOVES_BEFORE_RENAME,
    COPIES_FOR_RENAME,
    CLEARS_BEFORE_WRITE,
    HIDES_FAILED_SYNC,
    CUTS_LARGE_WRITES,
    CUTS_LONG_NAMES,
    WRONG_ERRNO,
    MISSES_THE_NEXT_BLOCK,
    HAS_SHORT_OFFSETS,
    FLAWS
};

static enum flaw flaw;
static struct decree_storage below;
static struct power_disk medium; /* of a storage that does not use the test's disk */
static bool uses_medium, has_written;

static int flawed_size(void *context, const char *name, uint64_t *ret_bytes)
{
    int result = below.size(context, name, ret_bytes);

    return flaw == WRONG_ERRNO && result != 0 ? -1 : result;
}

static int flawed_create(void *context, const char *name)
{
    char cut[64];

    (void)snprintf(cut, flaw == CUTS_LONG_NAMES ? 32 : sizeof(cut), "%s", name);
    return below.create(context, cut);
}

static int flawed_write(void *context, const char *name, uint64_t offset, const void *data,
                        size_t size)
{
    static const uint8_t zeros[4096];

    has_written = true;
    if (flaw == MISSES_THE_NEXT_BLOCK && offset % 65536 != 0 && size > 65536 - offset % 65536)
        size = (size_t)(65536 - offset % 65536);
    if (flaw == HAS_SHORT_OFFSETS)
        offset &= 0xffffff;
    if (flaw == CLEARS_BEFORE_WRITE && size <= sizeof(zeros))
        (void)below.write(context, name, offset, zeros, size);
    return below.write(context, name, offset, data,
                       flaw == CUTS_LARGE_WRITES && size > 65536 ? 65536 : size);
}

static int flawed_sync(void *context, const char *name)
{
    int result;

    if (name == NULL ? flaw == SKIPS_SYNC_OF_NAMES
                     : flaw == SKIPS_SYNC || (flaw == SYNCS_ONLY_OWN_WRITES && !has_written))
        return 0;
    result = below.sync(context, name);
    return flaw == HIDES_FAILED_SYNC ? 0 : result;
}

static int flawed_rename(void *context, const char *from, const char *to)
{
    static uint8_t bytes[65536];
    uint64_t size = 0;

    if (flaw == REMOVES_BEFORE_RENAME)
        (void)below.remove(context, to);
    if (flaw != COPIES_FOR_RENAME)
        return below.rename(context, from, to);
    (void)below.size(context, from, &size);
    (void)below.read(context, from, 0, bytes, (size_t)size);
    (void)below.remove(context, to);
    (void)below.create(context, to);
    (void)below.write(context, to, 0, bytes, (size_t)size);
    (void)below.sync(context, to);
    return below.remove(context, from);
}

static int open_flawed(void *, const struct decree_storage *disk,
                       struct decree_storage *ret_storage)
{
    *ret_storage = below = uses_medium ? power_disk_storage(&medium) : *disk;
    ret_storage->create = flawed_create;
    ret_storage->size = flawed_size;
    ret_storage->write = flawed_write;
    ret_storage->sync = flawed_sync;
    ret_storage->rename = flawed_rename;
    has_written = false;
    return 0;
}

static void close_flawed(void *context, struct decree_storage *storage)
{
    (void)context, (void)storage;
}

static void cut_medium(void *, uint64_t random)
{
    power_disk_cut(&medium, &(struct prng){random});
}

static void expect(struct decree_storage_trial trial, int error, const char *words)
{
    char *why = NULL;
    int result;

    trial.open = open_flawed;
    trial.close = close_flawed;
    result = decree_storage_check(&trial, &why);
    if (result != error || (why != NULL && strstr(why, words) == NULL))
        fail_msg("flaw %d: %d, %s", (int)flaw, result, why != NULL ? why : "passed");
    free(why);
    power_disk_release(&medium);
}

static void each_flaw_is_found(void **)
{
    uses_medium = false;
    for (flaw = NO_FLAW; flaw < FLAWS; flaw++)
        expect((struct decree_storage_trial){0}, flaw == NO_FLAW ? 0 : DECREE_CONFLICT,
               "the last calls");
}

static void a_storage_may_cut_its_own_power(void **)
{
    uses_medium = true;
    for (flaw = NO_FLAW; flaw <= REMOVES_BEFORE_RENAME; flaw++)
        expect((struct decree_storage_trial){.seed = 1, .cut_power = cut_medium},
               flaw == NO_FLAW ? 0 : DECREE_CONFLICT, "rule");
}

static void a_test_without_cuts_or_on_data_is_refused(void **)
{
    uses_medium = true;
    flaw = NO_FLAW;
    expect((struct decree_storage_trial){.rounds = 1}, DECREE_INVALID, "cannot cut its power");
    assert_int_equal(power_disk_storage(&medium).create(&medium, "identity"), 0);
    expect((struct decree_storage_trial){.cut_power = cut_medium}, DECREE_INVALID,
           "has the file identity");
}

static int count_name(void *count, const char *)
{
    ++*(int *)count;
    return 0;
}

static void count_stored(void *count, const char *name)
{
    (void)count_name(count, name);
}

static void an_open_file_survives_its_name(void **)
{
    struct decree_storage storage = power_disk_storage(&medium);
    char why[2000], text[] = "ab", bytes[8];
    int file, listed = 0, stored = 0;
    struct fs *fs;

    assert_int_equal(storage_fs_new(&fs, &storage, why), 0);
    assert_int_equal(fs->ops->open(fs, "x/a", FS_OPEN_CREATE, &file), 0);
    assert_int_equal(fs->ops->write(fs, file, &(struct iovec){text, 2}, 1, 3), 2);
    assert_int_equal(fs->ops->unlink(fs, "x/a"), 0);
    assert_int_equal(fs->ops->unlink(fs, "x/a"), -ENOENT);
    assert_int_equal(fs->ops->list(fs, "x", count_name, &listed), 0);
    assert_int_equal(fs->ops->read(fs, file, bytes, sizeof(bytes), 0), 5);
    assert_memory_equal(bytes, "\0\0\0ab", 5);
    fs->ops->close(fs, file);
    assert_int_equal(storage.list(&medium, count_stored, &stored), 0);
    assert_int_equal(listed + stored, 0);
    storage_fs_free(fs);
    power_disk_release(&medium);
}

/* The process ends while a deleted file is still open. */
static void the_next_start_removes_a_file_without_a_name(void **)
{
    struct decree_storage storage = power_disk_storage(&medium);
    int file, before = 0, after = 0;
    char why[2000];
    uint64_t bytes;
    struct fs *fs;

    assert_int_equal(storage.create(&medium, "kept"), 0);
    assert_int_equal(storage_fs_new(&fs, &storage, why), 0);
    assert_int_equal(fs->ops->open(fs, "x/a", FS_OPEN_CREATE, &file), 0);
    assert_int_equal(fs->ops->unlink(fs, "x/a"), 0);
    storage_fs_free(fs);
    assert_int_equal(storage.list(&medium, count_stored, &before), 0);
    assert_int_equal(before, 2);

    assert_int_equal(storage_fs_new(&fs, &storage, why), 0);
    assert_int_equal(fs->ops->lock(fs, "x/lock", &file), 0);
    assert_int_equal(storage.list(&medium, count_stored, &after), 0);
    assert_int_equal(after, 1);
    assert_int_equal(storage.size(&medium, "kept", &bytes), 0);
    storage_fs_free(fs);
    power_disk_release(&medium);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_flaw_is_found),
        cmocka_unit_test(a_storage_may_cut_its_own_power),
        cmocka_unit_test(a_test_without_cuts_or_on_data_is_refused),
        cmocka_unit_test(an_open_file_survives_its_name),
        cmocka_unit_test(the_next_start_removes_a_file_without_a_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
