/* SPDX-License-Identifier: MIT */
/* test_slab_files.c -- slabs are written to files without names and can be read from there; a write
 * that fails is logged. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

#include "slab_files.h"

#define SLAB_BYTES (300u << 10)
#define SLABS 300u /* more than may be resident */

struct fixture {
    char directory[64];
    struct slab_files *files;
    struct logger logger;
    unsigned warnings;
};

/* These functions replace those of libc, and so the disk behaves as a test wants. */
static atomic_uint free_mib;
static sem_t shortage_seen;
static atomic_int sync_error;

int statvfs(const char *restrict path, struct statvfs *restrict status)
{
    unsigned mib = free_mib;

    (void)path;
    *status = (struct statvfs){
        .f_frsize = 1u << 20, .f_blocks = 1000, .f_bfree = mib, .f_bavail = mib};
    if (status->f_bavail < 64)
        sem_post(&shortage_seen);
    return 0;
}

int fdatasync(int file)
{
    (void)file;
    errno = sync_error;
    return errno == 0 ? 0 : -1;
}

int fallocate(int file, int mode, off_t offset, off_t size)
{
    (void)file, (void)mode, (void)offset, (void)size;
    errno = EOPNOTSUPP;
    return -1;
}

static void count_warning(void *context, enum decree_log_level level, const char *event,
                          const char *details)
{
    struct fixture *fixture = context;

    assert_int_equal(level, DECREE_LOG_WARN);
    assert_string_equal(event, "no_shelf");
    assert_non_null(strstr(details, "reason="));
    fixture->warnings++;
}

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));

    assert_non_null(fixture);
    free_mib = 1000;
    sync_error = 0;
    memcpy(fixture->directory, "/tmp/slabs-XXXXXX", sizeof("/tmp/slabs-XXXXXX"));
    assert_non_null(mkdtemp(fixture->directory));
    fixture->logger = (struct logger){fixture, DECREE_LOG_WARN, count_warning};
    assert_int_equal(slab_files_open(&fixture->files, fixture->directory,
                                     (struct slab_files_limits){64u << 20, 256u << 20},
                                     &fixture->logger),
                     0);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    slab_files_close(fixture->files);
    rmdir(fixture->directory); /* fails if anything was left in it, or it is gone */
    assert_int_not_equal(access(fixture->directory, F_OK), 0);
    free(fixture);
    return 0;
}

static const uint8_t *write_slab(struct fixture *fixture, unsigned number)
{
    static uint8_t bytes[SLAB_BYTES];
    const uint8_t *mapped = bytes;

    memset(bytes, (int)number, sizeof(bytes));
    memcpy(bytes + SLAB_BYTES / 2, &number, sizeof(number));
    slab_files_write(fixture->files, bytes, SLAB_BYTES - number);
    assert_true(slab_files_finish(fixture->files, true, &mapped));
    memset(bytes, 0xee, sizeof(bytes));
    return mapped;
}

static void assert_slab(const uint8_t *mapped, unsigned number)
{
    unsigned found;

    assert_int_equal(mapped[0], (uint8_t)number);
    memcpy(&found, mapped + SLAB_BYTES / 2, sizeof(found));
    assert_int_equal(found, number);
    assert_int_equal(mapped[SLAB_BYTES - number - 1], (uint8_t)number);
}

static void files_can_be_read_until_they_are_unmapped(void **state)
{
    struct fixture *fixture = *state;
    const uint8_t *mapped[SLABS];

    for (unsigned i = 0; i < SLABS; i++) {
        mapped[i] = write_slab(fixture, i);
        assert_non_null(mapped[i]);
    }
    for (unsigned i = 0; i < SLABS; i += 2)
        slab_files_unmap(fixture->files, mapped[i], SLAB_BYTES - i);
    for (unsigned i = 1; i < SLABS; i += 2)
        assert_slab(mapped[i], i);
    for (unsigned i = 1; i < SLABS; i += 2)
        slab_files_unmap(fixture->files, mapped[i], SLAB_BYTES - i);
    while (!slab_files_is_empty(fixture->files)) {}
    assert_int_equal(fixture->warnings, 0);
}

static unsigned entries(const char *path)
{
    DIR *directory = opendir(path);
    unsigned count = 0;

    assert_non_null(directory);
    while (readdir(directory) != NULL)
        count++;
    closedir(directory);
    return count - 2; /* . and .. */
}

static void the_files_have_no_names(void **state)
{
    struct fixture *fixture = *state;
    const uint8_t *mapped = write_slab(fixture, 7);

    assert_non_null(mapped);
    assert_int_equal(entries(fixture->directory), 0);
    assert_slab(mapped, 7);
    assert_false(slab_files_is_empty(fixture->files));
    slab_files_unmap(fixture->files, mapped, SLAB_BYTES - 7);
}

static void a_missing_directory_is_logged_once(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(rmdir(fixture->directory), 0);
    assert_null(write_slab(fixture, 1));
    assert_null(write_slab(fixture, 2));
    assert_int_equal(fixture->warnings, 1);
}

/* A limit on the size of files acts as a full disk. */
static void a_full_disk_is_logged_and_writes_go_on_when_it_has_room(void **state)
{
    struct fixture *fixture = *state;
    struct rlimit before, low;
    const uint8_t *mapped;

    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    low = before;
    low.rlim_cur = 4096;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &low), 0);
    assert_null(write_slab(fixture, 1));
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(fixture->warnings, 1);
    mapped = write_slab(fixture, 2);
    assert_non_null(mapped);
    assert_slab(mapped, 2);
    slab_files_unmap(fixture->files, mapped, SLAB_BYTES - 2);
}

static void a_file_counts_only_after_its_sync(void **state)
{
    sync_error = EIO;
    assert_null(write_slab(*state, 1));
}

/* Returned pages read as zeros. */
static size_t count_returned_bytes(struct fixture *fixture, bool has_file)
{
    uint8_t *block = malloc(SLAB_BYTES + 2);
    size_t count = 0;

    assert_non_null(block);
    slab_files_prepare(fixture->files, block + 1, SLAB_BYTES);
    memset(block, 1, SLAB_BYTES + 2);
    slab_files_discard(fixture->files, block + 1, SLAB_BYTES, has_file);
    assert_true(block[0] == 1 && block[SLAB_BYTES + 1] == 1);
    for (size_t i = 1; i <= SLAB_BYTES; i++)
        count += block[i] == 0;
    free(block);
    return count;
}

static void memory_returns_to_the_kernel_unless_a_new_slab_takes_it(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(count_returned_bytes(fixture, true), 0); /* a store is being loaded */
    slab_files_hold(fixture->files, 100);
    assert_int_equal(count_returned_bytes(fixture, true), 0);
    assert_in_range(count_returned_bytes(fixture, false), SLAB_BYTES / 2, SLAB_BYTES);
    slab_files_hold(fixture->files, 0);
    assert_in_range(count_returned_bytes(fixture, true), SLAB_BYTES / 2, SLAB_BYTES);
}

static unsigned count_mapped_files(const struct fixture *fixture)
{
    FILE *maps = fopen("/proc/self/maps", "r");
    unsigned count = 0;
    char line[512];

    assert_non_null(maps);
    while (fgets(line, sizeof(line), maps) != NULL)
        count += strstr(line, fixture->directory) != NULL;
    fclose(maps);
    return count;
}

static void files_give_way_to_the_journal(void **state)
{
    struct fixture *fixture = *state;
    const uint8_t *mapped[SLABS];

    for (unsigned i = 0; i < SLABS; i++)
        mapped[i] = write_slab(fixture, i);
    assert_int_equal(count_mapped_files(fixture), SLABS);
    free_mib = 100;
    assert_null(write_slab(fixture, 0));
    for (unsigned i = 0; i < SLABS; i++) /* so much is resident that the thread releases pages */
        for (size_t at = 1024; at < SLAB_BYTES - i; at += 4096)
            assert_int_equal(mapped[i][at], (uint8_t)i);
    assert_int_equal(sem_init(&shortage_seen, 0, 0), 0);
    free_mib = 63;
    assert_int_equal(sem_wait(&shortage_seen), 0);
    free_mib = 100;
    assert_null(write_slab(fixture, 0)); /* returns after the thread's check */
    assert_in_range(count_mapped_files(fixture), SLABS / 2, SLABS - 4);
    for (unsigned i = 0; i < SLABS; i++) {
        assert_slab(mapped[i], i);
        slab_files_unmap(fixture->files, mapped[i], SLAB_BYTES - i);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_file_counts_only_after_its_sync, setup, teardown),
        cmocka_unit_test_setup_teardown(memory_returns_to_the_kernel_unless_a_new_slab_takes_it,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(files_give_way_to_the_journal, setup, teardown),
        cmocka_unit_test_setup_teardown(files_can_be_read_until_they_are_unmapped, setup, teardown),
        cmocka_unit_test_setup_teardown(the_files_have_no_names, setup, teardown),
        cmocka_unit_test_setup_teardown(a_missing_directory_is_logged_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_full_disk_is_logged_and_writes_go_on_when_it_has_room,
                                        setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
