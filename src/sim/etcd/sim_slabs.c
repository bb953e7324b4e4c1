/* SPDX-License-Identifier: MIT */
/* sim_slabs.c -- keeps slab files on a simulated disk; see sim_slabs.h. */
#include "sim_slabs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "fs_util.h"

struct sim_mapping {
    struct sim_mapping *next;
    uint64_t number, size;
    uint8_t bytes[];
};

void sim_slabs_path(const struct sim_slabs *slabs, uint64_t number, char *path)
{
    (void)snprintf(path, FS_PATH_MAX, "%s/%016" PRIx64 FS_SLABS_ENDING, slabs->folder, number);
}

/* Counts a change of the disk. Returns false if the process has crashed, so that the change must
 * not happen. */
static bool slabs_change(struct sim_slabs *slabs)
{
    if (slabs->changes_left == 0)
        return false;
    slabs->changes_left--;
    return true;
}

static int slabs_open_as(struct sim_slabs *slabs, uint64_t number, enum fs_open_mode mode,
                         int *ret_file)
{
    char path[FS_PATH_MAX];
    int error;

    sim_slabs_path(slabs, number, path);
    error = -slabs->fs->ops->open(slabs->fs, path, mode, ret_file);
    if (error == 0) {
        slabs->opened = number;
        slabs->opened_file = *ret_file;
    }
    return error;
}

static int slabs_create(void *context, uint64_t number, uint64_t size, bool frees_space,
                        int *ret_file)
{
    (void)size, (void)frees_space;
    return slabs_change(context) ? slabs_open_as(context, number, FS_OPEN_CREATE, ret_file) : EIO;
}

static int slabs_open(void *context, uint64_t number, bool writes, int *ret_file)
{
    int error = slabs_open_as(context, number, writes ? FS_OPEN_WRITE : FS_OPEN_READ, ret_file);

    return error == ENOENT ? SLAB_MISSING : error;
}

static void slabs_close(void *context, int file)
{
    struct sim_slabs *slabs = context;

    slabs->fs->ops->close(slabs->fs, file);
}

static int slabs_write(void *context, int file, const uint8_t *data, size_t size, uint64_t offset,
                       uint64_t values_at, bool hurries)
{
    struct sim_slabs *slabs = context;

    (void)values_at, (void)hurries;
    slabs->written_bytes += size;
    return slabs_change(slabs) ? -fs_write_all(slabs->fs, file, data, size, offset) : EIO;
}

static int slabs_sync(void *context, int file)
{
    struct sim_slabs *slabs = context;

    return slabs_change(slabs) ? -slabs->fs->ops->sync(slabs->fs, file) : EIO;
}

static int slabs_sync_folder(void *context)
{
    struct sim_slabs *slabs = context;

    return slabs_change(slabs) ? -slabs->fs->ops->sync_directory(slabs->fs, slabs->folder) : EIO;
}

static int slabs_measure(void *context, int file, uint64_t *ret_size, uint64_t *ret_disk_bytes)
{
    struct sim_slabs *slabs = context;
    int error = -slabs->fs->ops->size(slabs->fs, file, ret_size);

    if (error == 0)
        *ret_disk_bytes = *ret_size;
    return error;
}

static int slabs_punch(void *context, int file, uint64_t offset, uint64_t size)
{
    struct sim_slabs *slabs = context;

    assert(file == slabs->opened_file);
    if (slabs->lacks_holes)
        return SLAB_NO_HOLES;
    slabs->punched_bytes += size;
    if (!slabs_change(slabs))
        return EIO;
    for (struct sim_mapping *mapping = slabs->mappings; mapping != NULL; mapping = mapping->next)
        if (mapping->number == slabs->opened && offset < mapping->size)
            memset(mapping->bytes + offset, 0, (size_t)min_u64(size, mapping->size - offset));
    return -fs_write_zeros(slabs->fs, file, size, offset);
}

static void slabs_remove(void *context, uint64_t number)
{
    struct sim_slabs *slabs = context;
    char path[FS_PATH_MAX];

    sim_slabs_path(slabs, number, path);
    if (slabs_change(slabs))
        (void)slabs->fs->ops->unlink(slabs->fs, path);
}

static int slabs_list(void *context, void (*visit)(void *argument, uint64_t number), void *argument)
{
    struct sim_slabs *slabs = context;

    return -fs_slabs_list(slabs->fs, slabs->folder, visit, argument);
}

static int slabs_map(void *context, int file, uint64_t size, const uint8_t **ret_mapped)
{
    struct sim_slabs *slabs = context;
    struct sim_mapping *mapping = calloc(1, sizeof(*mapping) + (size_t)size);
    ssize_t got;

    assert(file < 0 || file == slabs->opened_file);
    if (mapping == NULL)
        return SLAB_NO_MEMORY;
    got = file < 0 ? 0 : fs_read_all(slabs->fs, file, mapping->bytes, (size_t)size, 0);
    if (got < 0) {
        free(mapping);
        return (int)-got;
    }
    mapping->next = slabs->mappings;
    mapping->number = file < 0 ? 0 : slabs->opened;
    mapping->size = size;
    slabs->mappings = mapping;
    *ret_mapped = mapping->bytes;
    return 0;
}

static void slabs_unmap(void *context, const uint8_t *mapped, uint64_t size)
{
    struct sim_mapping **at = &((struct sim_slabs *)context)->mappings, *mapping;

    while (*at != NULL && (*at)->bytes != mapped)
        at = &(*at)->next;
    mapping = *at;
    assert(mapping != NULL && mapping->size == size);
    *at = mapping->next;
    free(mapping);
}

static bool slabs_is_cold(void *context)
{
    return ((struct sim_slabs *)context)->is_cold;
}

static void slabs_prefetch(void *context, const uint8_t *bytes, size_t size)
{
    const struct sim_mapping *mapping = ((struct sim_slabs *)context)->mappings;

    while (mapping != NULL && (uintptr_t)bytes - (uintptr_t)mapping->bytes > mapping->size)
        mapping = mapping->next;
    assert(mapping != NULL && size <= mapping->size - (size_t)(bytes - mapping->bytes));
}

static void slabs_report(void *context, const struct slab_event *event)
{
    ((struct sim_slabs *)context)->events[event->kind]++;
    assert(event->kind != SLAB_TABLE_NEEDED && event->kind != SLAB_VALUE_NEEDED);
}

/* ---- jobs ---- */

bool sim_slabs_run(struct sim_slabs *slabs, bool is_urgent)
{
    struct slab_job *job = slabs->queues[is_urgent];
    bool inherits;

    if (job == NULL)
        return false;
    slabs->queues[is_urgent] = job->next;
    inherits = job->source_count > 0 && job->sources[0].lost_count > 0;
    if (inherits && slabs->inherited_count < SIM_SLABS_INHERITED_MAX)
        slabs->inherited[slabs->inherited_count++] = job->number;
    slab_job_run(job, &slabs->disk);
    slabs->has_failed_to_inherit |= inherits && (job->error == EIO || job->error == ENOSPC);
    job->is_done = true;
    return true;
}

static void slabs_start(void *context, struct slab_job *job)
{
    struct slab_job **end = &((struct sim_slabs *)context)->queues[job->is_urgent];

    while (*end != NULL)
        end = &(*end)->next;
    *end = job;
}

static bool slabs_is_done(void *context, struct slab_job *job, bool wait)
{
    while (wait && !job->is_done)
        (void)sim_slabs_run(context, job->is_urgent);
    return job->is_done;
}

void sim_slabs_init(struct sim_slabs *slabs, struct fs *fs, const char *folder)
{
    *slabs = (struct sim_slabs){.disk = {.context = slabs,
                                         .start = slabs_start,
                                         .is_done = slabs_is_done,
                                         .report = slabs_report,
                                         .create = slabs_create,
                                         .open = slabs_open,
                                         .close = slabs_close,
                                         .write = slabs_write,
                                         .sync = slabs_sync,
                                         .sync_folder = slabs_sync_folder,
                                         .measure = slabs_measure,
                                         .punch = slabs_punch,
                                         .remove = slabs_remove,
                                         .list = slabs_list,
                                         .map = slabs_map,
                                         .unmap = slabs_unmap,
                                         .is_cold = slabs_is_cold,
                                         .prefetch = slabs_prefetch},
                                .fs = fs,
                                .folder = folder,
                                .changes_left = UINT64_MAX};
}
