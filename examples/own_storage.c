/* SPDX-License-Identifier: MIT */
/* own_storage.c -- implements decree/storage.h, and tests the result. This storage scrambles the bytes
 * and passes them to an underlying storage, as an encrypting layer would. The test supplies the
 * underlying storage, and cuts its power.
 *
 *     ./own_storage           passes
 *     ./own_storage lazy      does not sync the names of files, and the test says what is lost
 *
 * The scrambling maps zeros to zeros. That is needed because a torn write may leave zeros at the end
 * of a file, and storage.h demands that they are read as zeros.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include <decree/storage.h>

static struct decree_storage below;
static bool is_lazy;

static void swap_halves(uint8_t *to, const uint8_t *from, size_t size)
{
    for (size_t i = 0; i < size; i++)
        to[i] = (uint8_t)(from[i] << 4 | from[i] >> 4);
}

static int scrambled_read(void *context, const char *name, uint64_t offset, void *data, size_t size)
{
    int result = below.read(context, name, offset, data, size);

    if (result == 0)
        swap_halves(data, data, size);
    return result;
}

static int scrambled_write(void *context, const char *name, uint64_t offset, const void *data,
                           size_t size)
{
    uint8_t *scrambled = malloc(size);
    int result;

    if (scrambled == NULL)
        return -ENOMEM;
    swap_halves(scrambled, data, size);
    result = below.write(context, name, offset, scrambled, size);
    free(scrambled);
    return result;
}

static int scrambled_sync(void *context, const char *name)
{
    return name == NULL && is_lazy ? 0 : below.sync(context, name);
}

static int open_storage(void *context, const struct decree_storage *disk,
                        struct decree_storage *ret_storage)
{
    (void)context;
    *ret_storage = below = *disk;
    ret_storage->read = scrambled_read;
    ret_storage->write = scrambled_write;
    ret_storage->sync = scrambled_sync;
    return 0;
}

static void close_storage(void *context, struct decree_storage *storage)
{
    (void)context, (void)storage;
}

int main(int argc, char **argv)
{
    struct decree_storage_trial trial = {.open = open_storage, .close = close_storage};
    char *why = NULL;
    int error;

    (void)argv;
    is_lazy = argc > 1;
    error = decree_storage_check(&trial, &why);
    puts(why != NULL ? why : error == 0 ? "the storage keeps all rules" : decree_error_text(error));
    free(why);
    return error != 0;
}
