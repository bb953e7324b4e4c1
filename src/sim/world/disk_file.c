/* SPDX-License-Identifier: MIT */
/* disk_file.c -- keeps a file's cached and durable bytes, and tracks in which sectors they
 * differ. */
#include "disk_file.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "fs.h"

struct disk_file *disk_file_new(bool is_directory)
{
    struct disk_file *file = calloc(1, sizeof(*file));

    assert(file != NULL);
    file->is_directory = is_directory;
    return file;
}

void disk_file_free(struct disk_file *file)
{
    free(file->cache);
    free(file->platter);
    free(file->dirty);
    free(file);
}

static uint64_t file_sectors(const struct disk_file *file)
{
    return file->capacity / FS_SECTOR_BYTES;
}

/* Makes room for `size` bytes. The new bytes are zero, both in the cache and on the platter. */
static void file_grow(struct disk_file *file, uint64_t size)
{
    uint64_t capacity = (size + FS_SECTOR_BYTES - 1) / FS_SECTOR_BYTES * FS_SECTOR_BYTES;
    uint64_t old = file->capacity;

    if (capacity <= old)
        return;
    if (capacity < 2 * old)
        capacity = 2 * old;
    file->cache = realloc(file->cache, (size_t)capacity);
    file->platter = realloc(file->platter, (size_t)capacity);
    file->dirty = realloc(file->dirty, (size_t)capacity / FS_SECTOR_BYTES * sizeof(*file->dirty));
    assert(file->cache != NULL && file->platter != NULL && file->dirty != NULL);
    memset(file->cache + old, 0, (size_t)(capacity - old));
    memset(file->platter + old, 0, (size_t)(capacity - old));
    memset(file->dirty + old / FS_SECTOR_BYTES, 0,
           (size_t)(capacity - old) / FS_SECTOR_BYTES * sizeof(*file->dirty));
    file->capacity = capacity;
}

void disk_file_reserve(struct disk_file *file, uint64_t size)
{
    file_grow(file, size);
    if (size > file->size)
        file->size = size;
}

void disk_file_put(struct disk_file *file, const void *data, size_t size, uint64_t offset)
{
    if (size == 0)
        return;
    disk_file_reserve(file, offset + size);
    memcpy(file->cache + offset, data, size);
    for (uint64_t sector = offset / FS_SECTOR_BYTES;
         sector <= (offset + size - 1) / FS_SECTOR_BYTES; sector++)
        file->dirty[sector] = true;
    if (offset + size > file->filled)
        file->filled = offset + size;
}

/* Returns the first dirty sector from this one on, or the number of sectors if there is none. */
static uint64_t file_next_dirty(const struct disk_file *file, uint64_t sector)
{
    uint64_t count = file_sectors(file);
    const bool *found = sector < count
                            ? memchr(file->dirty + sector, true, (size_t)(count - sector))
                            : NULL;

    return found == NULL ? count : (uint64_t)(found - file->dirty);
}

void disk_file_sync_part(struct disk_file *file, uint64_t size, uint64_t offset)
{
    assert(size % FS_SECTOR_BYTES == 0 && offset % FS_SECTOR_BYTES == 0);
    memset(file->dirty + offset / FS_SECTOR_BYTES, false, (size_t)size / FS_SECTOR_BYTES);
    memcpy(file->platter + offset, file->cache + offset, (size_t)size);
}

void disk_file_sync(struct disk_file *file)
{
    for (uint64_t sector = 0; (sector = file_next_dirty(file, sector)) < file_sectors(file);) {
        uint64_t offset = sector * FS_SECTOR_BYTES;

        while (sector < file_sectors(file) && file->dirty[sector])
            sector++;
        disk_file_sync_part(file, sector * FS_SECTOR_BYTES - offset, offset);
    }
    file->platter_size = file->size;
}

void disk_file_crash(struct disk_file *file, struct prng *prng)
{
    for (uint64_t sector = 0; sector < file_sectors(file); sector++) {
        uint8_t *kept = file->platter + sector * FS_SECTOR_BYTES;
        uint8_t *written = file->cache + sector * FS_SECTOR_BYTES;
        uint64_t fate;

        if (!file->dirty[sector])
            continue;
        fate = prng != NULL ? prng_below(prng, 5) : UINT64_MAX;
        if (fate < 2) /* the sector gets all its new bytes */
            memcpy(kept, written, FS_SECTOR_BYTES);
        else if (fate == 2) /* the sector is torn: only its beginning is new */
            memcpy(kept, written, (size_t)prng_below(prng, FS_SECTOR_BYTES));
        memcpy(written, kept, FS_SECTOR_BYTES);
        file->dirty[sector] = false;
    }
    if (prng != NULL && prng_below(prng, 2) == 0)
        file->platter_size = file->size;
    file->size = file->platter_size;
    /* Zero the bytes past the end, so that they read as zeros when the file grows again. */
    if (file->capacity > file->size)
        memset(file->cache + file->size, 0, (size_t)(file->capacity - file->size));
    if (file->capacity > file->size)
        memset(file->platter + file->size, 0, (size_t)(file->capacity - file->size));
}

uint64_t disk_file_unsynced_bytes(const struct disk_file *file)
{
    uint64_t bytes = 0;

    for (uint64_t sector = 0; sector < file_sectors(file); sector++)
        bytes += file->dirty[sector] ? FS_SECTOR_BYTES : 0;
    return bytes;
}
