/* SPDX-License-Identifier: MIT */
/* test_fs_direct.c -- tests direct appends to a real file in the build folder, and compares it
 * with a copy in memory. */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "fs_direct.h"
#include "fs_util.h"
#include "prng.h"

#define FILE_BYTES ((size_t)16 << 20)
#define FIRST_OFFSET 1000u
#define EXIT_SKIPPED 77

static const struct fs_direct_ops *const direct = &fs_system_direct;
static char path[] = "fs-direct-XXXXXX";
static struct fs_appender *appender;
static uint8_t wanted[FILE_BYTES], found[FILE_BYTES];
static size_t end = FIRST_OFFSET;
static struct prng prng;
static int file;

static void make_pieces(size_t size, struct iovec ret_pieces[2])
{
    size_t first = (size_t)prng_below(&prng, size + 1);

    for (size_t i = 0; i < size; i++)
        wanted[end + i] = (uint8_t)(1 + (end + i) % 251);
    ret_pieces[0] = (struct iovec){wanted + end, first};
    ret_pieces[1] = (struct iovec){wanted + end + first, size - first};
}

static void advance(size_t size)
{
    end = (end + size + 7) / 8 * 8;
}

static void append_and_wait(size_t size)
{
    struct iovec pieces[2];

    make_pieces(size, pieces);
    assert_int_equal(direct->write(appender, pieces, 2, end), 0);
    advance(size);
}

/* Compares the file with its copy. The read goes through the page cache, as the journal's own
 * reads do. */
static void check_file(void)
{
    assert_int_equal(fs_read_all(fs_system(), file, found, FILE_BYTES, 0), FILE_BYTES);
    assert_int_equal(memcmp(found, wanted, FILE_BYTES), 0);
}

static void test_writes_of_any_size_change_only_their_own_bytes(void **)
{
    for (int i = 0; i < 40; i++)
        append_and_wait(1 + (size_t)prng_below(&prng, 6000));
    check_file();
    /* These writes end at the end of a block, and just before it. */
    for (size_t short_of = 0; short_of < 10; short_of++) {
        append_and_wait(2 * (size_t)FS_BLOCK_BYTES - end % FS_BLOCK_BYTES - short_of);
        append_and_wait(5);
    }
    append_and_wait(((size_t)9 << 20) + 3); /* more than twice the buffer */
    assert_int_equal(direct->attach(appender, path, end, FILE_BYTES), 0);
    append_and_wait(100);
    check_file();
}

/* The kernel may refuse any asynchronous write. It always does while the affected pages are in
 * the page cache. The test then repeats the write synchronously. */
static void test_a_write_that_was_begun_ends_with_an_event_or_can_be_repeated(void **)
{
    struct pollfd event = {.fd = eventfd(0, 0), .events = POLLIN};
    int written = 0;

    for (int i = 0; i < 60; i++) {
        size_t size = i == 50 ? FS_BEGIN_BYTES_MAX : 1 + (size_t)prng_below(&prng, 1500);
        struct iovec pieces[2];
        eventfd_t count;
        int result;

        if (i == 20)
            assert_int_equal(direct->attach(appender, path, end, FILE_BYTES), 0);
        make_pieces(size, pieces);
        result = direct->begin(appender, pieces, 2, end, event.fd);
        if (result == 0) {
            assert_int_equal(poll(&event, 1, -1), 1);
            assert_int_equal(eventfd_read(event.fd, &count), 0);
            result = direct->end(appender, false);
            assert_true(result == 0 || result == -EAGAIN || result == -EOPNOTSUPP);
        }
        if (result != 0)
            assert_int_equal(direct->write(appender, pieces, 2, end), 0);
        written += result == 0;
        advance(size);
    }
    print_message("the kernel took %d of 60 writes without waiting\n", written);
    check_file();
    close(event.fd);
}

/* The test makes the file sparse after its first block. For this purpose, a hole behaves like
 * reserved space. */
static void test_a_small_write_to_reserved_space_fills_the_blocks_ahead(void **)
{
    const size_t size = 3 * (size_t)FS_AHEAD_BYTES - FS_BLOCK_BYTES;
    bool stores_zeros = lseek(file, 0, SEEK_HOLE) == (off_t)FILE_BYTES;
    struct stat status;

    end = FIRST_OFFSET;
    memset(wanted + end, 0, FILE_BYTES - end);
    assert_int_equal(ftruncate(file, FIRST_OFFSET), 0);
    assert_int_equal(ftruncate(file, (off_t)size), 0);
    assert_int_equal(fsync(file), 0);
    assert_int_equal(direct->attach(appender, path, end, size), 0);
    append_and_wait(FS_BLOCK_BYTES);
    if (!stores_zeros || lseek(file, 0, SEEK_HOLE) == (off_t)size)
        print_message("the holes of this file system do not show what was written\n");
    else
        assert_true(lseek(file, 0, SEEK_HOLE) >= (off_t)FS_AHEAD_BYTES);
    while (end + 3000 <= size)
        append_and_wait(3000);
    assert_int_equal(fstat(file, &status), 0);
    assert_int_equal(status.st_size, size); /* no zeros were written beyond the file's end */
    assert_int_equal(ftruncate(file, FILE_BYTES), 0);
    check_file();
}

/* The next write repeats the block in which it begins, so the appender needs that block's bytes. */
static void test_a_file_that_has_lost_its_last_block_is_refused(void **)
{
    assert_int_equal(direct->attach(appender, path, FILE_BYTES + FIRST_OFFSET, 2 * FILE_BYTES),
                     -EIO);
    assert_int_equal(direct->attach(appender, path, end, FILE_BYTES), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_writes_of_any_size_change_only_their_own_bytes),
        cmocka_unit_test(test_a_write_that_was_begun_ends_with_an_event_or_can_be_repeated),
        cmocka_unit_test(test_a_small_write_to_reserved_space_fills_the_blocks_ahead),
        cmocka_unit_test(test_a_file_that_has_lost_its_last_block_is_refused),
    };
    int status = EXIT_SKIPPED;

    prng_init(&prng, 1);
    memset(wanted, 'a', FIRST_OFFSET);
    file = mkstemp(path);
    assert_int_equal(direct->fill(fs_system(), file, FILE_BYTES, 0), 0);
    assert_int_equal(fs_write_all(fs_system(), file, wanted, FIRST_OFFSET, 0), 0);
    appender = direct->create(fs_system());
    if (direct->attach(appender, path, end, FILE_BYTES) == -EINVAL)
        (void)puts("SKIPPED: the file system of the build has no direct writes");
    else
        status = cmocka_run_group_tests(tests, NULL, NULL);
    direct->destroy(appender);
    close(file);
    unlink(path);
    return status;
}
