/* SPDX-License-Identifier: MIT */
/* slab_bed.h -- a folder of slab files on a simulated disk. Jobs run when the store waits for them, or when the test says so. */
#ifndef DECREE_TESTS_SLAB_BED_H
#define DECREE_TESTS_SLAB_BED_H

#include "disk.h"
#include "sim_slabs.h"
#include "slab_folder.h"

struct slab_bed {
    struct disk *disk;
    struct sim_slabs slabs;
    struct slab_folder folder;
    uint64_t lives;
};

/* Opens the folder, as a process does at its start. Before the first call, the bed must be all
 * zero. */
static inline struct slab_folder *slab_bed_start(struct slab_bed *bed, struct slab_limits limits)
{
    if (bed->disk == NULL && disk_new(&bed->disk, bed->lives) == 0) {
        struct fs *fs = disk_fs(bed->disk);

        (void)fs->ops->make_directory(fs, "/d");
        (void)disk_flush(bed->disk);
    }
    sim_slabs_init(&bed->slabs, disk_fs(bed->disk), "/d");
    slab_folder_init(&bed->folder, &bed->slabs.disk, &limits, ++bed->lives << 40);
    bed->folder.must_sweep = true;
    return &bed->folder;
}

/* Frees the bed. Call it after all its stores are freed. */
static inline void slab_bed_release(struct slab_bed *bed)
{
    slab_folder_release(&bed->folder);
    disk_free(bed->disk);
}

#endif
