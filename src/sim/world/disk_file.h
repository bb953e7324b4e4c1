/* SPDX-License-Identifier: MIT */
/* disk_file.h -- a file on a simulated disk. It has a cache, which processes see, and a platter,
 * which holds the durable bytes. */
#ifndef DECREE_SIM_DISK_FILE_H
#define DECREE_SIM_DISK_FILE_H

#include <stddef.h>
#include <stdint.h>

#include "prng.h"

struct disk_file {
    uint64_t id; /* counts the files that its disk has made */
    uint8_t *cache, *platter;
    uint64_t size, platter_size, capacity;
    uint64_t filled; /* the end of the written bytes; the rest of the file is only reserved */
    bool *dirty;     /* for each sector: it was written since the last sync */
    bool is_directory, locked;
    bool ignores_syncs; /* see medium_fails in disk.h */
};

struct disk_file *disk_file_new(bool is_directory);
void disk_file_free(struct disk_file *file);

/* Writes to the file's cache. */
void disk_file_put(struct disk_file *file, const void *data, size_t size, uint64_t offset);

/* Extends the file with zeros, if it is shorter than `size`. */
void disk_file_reserve(struct disk_file *file, uint64_t size);

/* Both copy the cache to the platter: the first the whole file, the second only this range of whole
 * sectors. */
void disk_file_sync(struct disk_file *file);
void disk_file_sync_part(struct disk_file *file, uint64_t size, uint64_t offset);

/* Simulates a loss of power. Each unsynced sector becomes old, new or torn, and the size becomes
 * the old or the new one. If prng is NULL, all unsynced bytes are lost. */
void disk_file_crash(struct disk_file *file, struct prng *prng);

uint64_t disk_file_unsynced_bytes(const struct disk_file *file);

#endif
