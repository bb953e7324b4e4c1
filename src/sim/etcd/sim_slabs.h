/* SPDX-License-Identifier: MIT */
/* sim_slabs.h -- implements slab_disk.h on a simulated disk, for one run of a simulated process.
 * The owner decides when each job runs.
 *
 * A memory mapping is simulated by a copy of the file. A hole that is punched in the file
 * appears in the copy at once, as in a shared mapping. Unmapping frees the copy, so a sanitizer
 * finds any reader that still uses the bytes.
 */
#ifndef DECREE_SIM_SLABS_H
#define DECREE_SIM_SLABS_H

#include "fs.h"
#include "slab_job.h"

#define SIM_SLABS_INHERITED_MAX 16u

struct sim_mapping;

struct sim_slabs {
    struct slab_disk disk;
    struct fs *fs;
    const char *folder;
    struct slab_job *queues[2]; /* indexed by is_urgent */
    /* This many more changes of the disk succeed. Then the process counts as crashed in the
     * midst of a job, and all later changes fail. */
    uint64_t changes_left;
    bool lacks_holes, is_cold;
    struct sim_mapping *mappings;
    /* These are the number and the descriptor of the file that was opened last. Only that file is
     * ever mapped, or gets holes punched. */
    uint64_t opened;
    int opened_file;
    uint64_t written_bytes, punched_bytes;
    /* These files have received damaged values from a peer's saved state. The owner resets
     * inherited_count. */
    uint64_t inherited[SIM_SLABS_INHERITED_MAX];
    unsigned inherited_count;
    /* The disk has failed to write a file with damaged values from a peer's saved state, so the
     * store must refuse that state. The code that uses this struct resets the flag. */
    bool has_failed_to_inherit;
    unsigned events[SLAB_REPAIRED + 1]; /* counts the events so far, by kind */
};

/* fs and folder are borrowed. slabs must not move. */
void sim_slabs_init(struct sim_slabs *slabs, struct fs *fs, const char *folder);

/* Runs the first job in the queue of urgent jobs, or in that of the others, as is_urgent says.
 * Returns false if that queue is empty. */
bool sim_slabs_run(struct sim_slabs *slabs, bool is_urgent);

/* Writes the path of a file into path[FS_PATH_MAX]. */
void sim_slabs_path(const struct sim_slabs *slabs, uint64_t number, char *path);

#endif
