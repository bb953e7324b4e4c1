/* SPDX-License-Identifier: MIT */
/* metrics_space.c -- see metrics_space.h. */
#include "metrics_space.h"

#include <stdlib.h>
#include <sys/statvfs.h>

#include <uv.h>

#include "metrics_text.h"

#define SPACE_INTERVAL_NS UINT64_C(2000000000)
#define SPACE_RETRY_NS UINT64_C(200000000) /* a first start makes the directory later */

struct metrics_space {
    const char *directory;
    uv_thread_t thread;
    uv_cond_t stop;
    uv_mutex_t mutex; /* guards the rest */
    bool is_stopping;
    struct statvfs disk; /* without blocks: unknown */
};

static void space_measure(void *argument)
{
    struct metrics_space *space = argument;
    bool is_stopping = false;

    while (!is_stopping) {
        struct statvfs disk;
        bool is_known = statvfs(space->directory, &disk) == 0;
        uint64_t pause_ns = is_known ? SPACE_INTERVAL_NS : SPACE_RETRY_NS;

        uv_mutex_lock(&space->mutex);
        space->disk = is_known ? disk : (struct statvfs){0};
        if (!space->is_stopping)
            (void)uv_cond_timedwait(&space->stop, &space->mutex, pause_ns);
        is_stopping = space->is_stopping;
        uv_mutex_unlock(&space->mutex);
    }
}

static void space_destroy(struct metrics_space *space)
{
    uv_cond_destroy(&space->stop);
    uv_mutex_destroy(&space->mutex);
    free(space);
}

struct metrics_space *metrics_space_start(const char *directory)
{
    struct metrics_space *space = directory != NULL ? calloc(1, sizeof(*space)) : NULL;

    if (space == NULL)
        return NULL;
    space->directory = directory;
    (void)uv_mutex_init(&space->mutex);
    (void)uv_cond_init(&space->stop);
    if (uv_thread_create(&space->thread, space_measure, space) == 0)
        return space;
    space_destroy(space);
    return NULL;
}

bool metrics_space_read(struct metrics_space *space, uint64_t *ret_bytes, uint64_t *ret_free_bytes)
{
    struct statvfs disk;

    if (space == NULL)
        return false;
    uv_mutex_lock(&space->mutex);
    disk = space->disk;
    uv_mutex_unlock(&space->mutex);
    if (disk.f_blocks == 0)
        return false;
    *ret_bytes = (uint64_t)disk.f_blocks * disk.f_frsize;
    *ret_free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    return true;
}

void metrics_space_put(struct metrics_space *space, struct byte_buffer *out)
{
    uint64_t bytes, free_bytes;

    if (!metrics_space_read(space, &bytes, &free_bytes))
        return;
    metrics_single(out, "decree_disk_size_bytes", "gauge",
                   "Size of the file system that holds the data directory.", bytes);
    metrics_single(out, "decree_disk_available_bytes", "gauge",
                   "Free space on that file system, without the part reserved for root.",
                   free_bytes);
}

void metrics_space_free(struct metrics_space *space)
{
    if (space == NULL)
        return;
    uv_mutex_lock(&space->mutex);
    space->is_stopping = true;
    uv_cond_signal(&space->stop);
    uv_mutex_unlock(&space->mutex);
    (void)uv_thread_join(&space->thread);
    space_destroy(space);
}
