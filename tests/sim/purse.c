/* SPDX-License-Identifier: MIT */
/* purse.c -- see purse.h. On disk, each step replaces one file by a rename. */
#include "purse.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "open_in.h"

struct purse_file {
    struct decree_position position;
    uint64_t sum;
};

uint64_t purse_after_command(uint64_t sum, uint32_t version, uint8_t first_byte)
{
    return sum * 31 + (first_byte + UINT64_C(1)) * version;
}

uint64_t purse_after_switch(uint64_t sum, uint32_t from, uint32_t to)
{
    for (; from < to; from++)
        sum *= 7;
    return sum;
}

/* ---- both kinds ---- */

/* Returns the version by whose rules the purse acts. That is normally its present version. If
 * the purse has this flaw, it wrongly uses its newest version instead. Asserts that the purse
 * was given a version that it supports. */
static uint32_t version_of(const struct purse *purse, enum purse_flaw flaw)
{
    if (purse->newest == 0)
        return 1;
    assert(purse->version >= 1 && purse->version <= purse->newest);
    return purse->flaw == flaw ? purse->newest : purse->version;
}

static void step(struct purse *purse, const uint8_t *data, uint32_t size)
{
    static _Atomic uint64_t ticks;

    if (purse->flaw == PURSE_READS_A_CLOCK)
        purse->sum += ++ticks;
    purse->sum = purse_after_command(purse->sum, version_of(purse, PURSE_APPLIES_AS_NEWEST),
                                     size > 0 ? data[0] : 0);
    purse->applies++;
}

static void encode(struct purse *purse)
{
    uint64_t number = purse->sum + version_of(purse, PURSE_SAVES_AS_NEWEST);

    memcpy(purse->saved, &number, sizeof(number));
}

static int decode(struct purse *purse, const void *data, size_t size)
{
    uint64_t number;

    if (size != sizeof(number) || purse->flaw == PURSE_CANNOT_LOAD)
        return DECREE_CORRUPT;
    memcpy(&number, data, size);
    purse->sum = number - (purse->newest == 0                      ? 1
                           : purse->flaw == PURSE_LOADS_AS_PRESENT ? purse->version
                                                                   : purse->loading);
    purse->loads++;
    return 0;
}

static int store(struct purse *purse, const struct decree_position *position)
{
    struct purse_file contents = {*position, purse->sum};
    int folder = open(purse->folder, O_RDONLY),
        file = open_in(purse->folder, "new", O_WRONLY | O_CREAT | O_TRUNC);
    bool is_stored = write(file, &contents, sizeof(contents)) == sizeof(contents) &&
                     fsync(file) == 0 && renameat(folder, "new", folder, "purse") == 0 &&
                     fsync(folder) == 0;

    close(file);
    close(folder);
    purse->position = *position;
    return is_stored ? 0 : DECREE_IO;
}

static void enter(void *context, uint32_t version)
{
    ((struct purse *)context)->version = version;
}

static void loading(void *context, uint32_t version)
{
    ((struct purse *)context)->loading = version;
}

static int convert(void *context, uint32_t from, uint32_t to,
                   const struct decree_position *position)
{
    struct purse *purse = context;

    assert(from == purse->version && from <= to && to <= purse->newest);
    if (purse->flaw == PURSE_CANNOT_CONVERT)
        return DECREE_NOMEM;
    purse->sum = purse_after_switch(purse->sum, from, to);
    if (purse->flaw == PURSE_CONVERTS_BY_ADDRESS)
        purse->sum += (uintptr_t)purse;
    if (purse->flaw == PURSE_CONVERTS_IN_TWO_STEPS && store(purse, &purse->position) != 0)
        return DECREE_IO;
    return position == NULL ? 0 : store(purse, position);
}

const struct decree_machine_versions purse_versions = {
    .enter = enter, .convert = convert, .loading = loading};

/* ---- in memory ---- */

static void *memory_apply(void *context, decree_slot, const uint8_t *data, uint32_t size)
{
    step(context, data, size);
    return NULL;
}

static int memory_save(void *context, void **ret_data, size_t *ret_size)
{
    struct purse *purse = context;

    if (purse->flaw == PURSE_CANNOT_SAVE)
        return DECREE_NOMEM;
    encode(purse);
    *ret_size = sizeof(purse->saved);
    *ret_data = malloc(*ret_size);
    assert(*ret_data != NULL);
    memcpy(*ret_data, purse->saved, *ret_size);
    return 0;
}

static int memory_load(void *context, const void *data, size_t size)
{
    return decode(context, data, size);
}

struct decree_machine purse_in_memory(struct purse *purse)
{
    return (struct decree_machine){
        .context = purse, .apply = memory_apply, .save = memory_save, .load = memory_load};
}

/* ---- on disk ---- */

static int disk_sync(void *context)
{
    int folder = open(((struct purse *)context)->folder, O_RDONLY), result = fsync(folder);

    close(folder);
    return result == 0 ? 0 : DECREE_IO;
}

static int disk_open(void *context, struct decree_position *ret_position)
{
    struct purse *purse = context;
    struct purse_file contents = {.sum = 0};
    int file = open_in(purse->folder, "purse", O_RDONLY);
    bool is_read = file < 0 ? errno == ENOENT
                            : read(file, &contents, sizeof(contents)) == sizeof(contents);

    if (file >= 0)
        close(file);
    purse->sum = contents.sum;
    *ret_position = purse->position = contents.position;
    return is_read ? 0 : DECREE_IO;
}

static int disk_apply(void *context, struct decree_entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        step(context, entries[i].data, entries[i].size);
    return store(context, &entries[count - 1].position);
}

static int disk_save_begin(void *context, uint64_t *ret_bytes)
{
    encode(context);
    *ret_bytes = sizeof(uint64_t);
    return 0;
}

static int disk_save_next(void *context, uint8_t *data, size_t, size_t *ret_size)
{
    struct purse *purse = context;

    *ret_size = sizeof(purse->saved);
    memcpy(data, purse->saved, *ret_size);
    return 0;
}

static void disk_save_end(void *) {}

static int disk_load_begin(void *context)
{
    ((struct purse *)context)->loaded_size = 0;
    return 0;
}

static int disk_load_next(void *context, const uint8_t *data, size_t size)
{
    struct purse *purse = context;

    if (size > sizeof(purse->loaded) - purse->loaded_size)
        return DECREE_CORRUPT;
    memcpy(purse->loaded + purse->loaded_size, data, size);
    purse->loaded_size += size;
    return 0;
}

static int disk_load_end(void *context, const struct decree_position *position)
{
    struct purse *purse = context;
    int error = position == NULL ? 0 : decode(purse, purse->loaded, purse->loaded_size);

    return position == NULL || error != 0 ? error : store(purse, position);
}

const struct decree_disk_machine purse_on_disk = {.open = disk_open,
                                                  .apply = disk_apply,
                                                  .sync = disk_sync,
                                                  .save_begin = disk_save_begin,
                                                  .save_next = disk_save_next,
                                                  .save_end = disk_save_end,
                                                  .load_begin = disk_load_begin,
                                                  .load_next = disk_load_next,
                                                  .load_end = disk_load_end};
