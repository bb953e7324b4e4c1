/* SPDX-License-Identifier: MIT */
/* late_syncs.c -- postpones the syncs of new files; see late_syncs.h. */
#include "late_syncs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "thread_util.h"

/* The files that wait for their sync may use at most 1/DESCRIPTOR_SHARE of the process's limit
 * on file descriptors. */
#define DESCRIPTOR_SHARE 4u

void late_syncs_init(struct late_syncs *late, struct fs *fs, const char *directory)
{
    struct rlimit limit;

    *late = (struct late_syncs){
        .fs = fs, .directory = directory, .capacity = LATE_SYNCS_MAX, .is_open = true};
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur / DESCRIPTOR_SHARE < LATE_SYNCS_MAX)
        late->capacity = (size_t)(limit.rlim_cur / DESCRIPTOR_SHARE);
    pthread_mutex_init(&late->mutex, NULL);
}

bool late_syncs_are_open(struct late_syncs *late)
{
    bool is_open;

    pthread_mutex_lock(&late->mutex);
    is_open = late->is_open;
    pthread_mutex_unlock(&late->mutex);
    return is_open;
}

/* Syncs and closes the oldest waiting file. Once any sync has failed, files are only closed,
 * because the command will fail anyway. */
static void sync_oldest(struct late_syncs *late)
{
    int file = late->files[late->synced++ % LATE_SYNCS_MAX];

    if (late->error == 0)
        late->error = -late->fs->ops->sync(late->fs, file);
    late->fs->ops->close(late->fs, file);
}

/* Returns a duplicate of the descriptor, or -1. Before that, it closes another duplicate and
 * records any error. A network file system may report a failed write only to the first close()
 * of a file, so that close() must happen here. */
static int keep_open(struct late_syncs *late, int file)
{
    int trial = fcntl(file, F_DUPFD_CLOEXEC, 0);

    if (trial < 0)
        return -1;
    if (close(trial) != 0 && late->error == 0)
        late->error = errno;
    return fcntl(file, F_DUPFD_CLOEXEC, 0);
}

bool late_syncs_add(struct late_syncs *late, int file)
{
    int copy = -1;

    pthread_mutex_lock(&late->mutex);
    if (late->is_open && late->capacity > 0) {
        if (late->added - late->synced == late->capacity)
            sync_oldest(late);
        copy = keep_open(late, file);
    }
    if (copy >= 0)
        late->files[late->added++ % LATE_SYNCS_MAX] = copy;
    pthread_mutex_unlock(&late->mutex);
    return copy >= 0;
}

static void *sync_all(void *argument)
{
    struct late_syncs *late = argument;

    /* Start the write-back of all files before the first sync, so that the disk never waits for
     * work. */
    for (size_t i = late->synced; i < late->added; i++)
        (void)sync_file_range(late->files[i % LATE_SYNCS_MAX], 0, 0, SYNC_FILE_RANGE_WRITE);
    while (late->synced < late->added)
        sync_oldest(late);
    if (late->error == 0)
        late->error = -late->fs->ops->sync_directory(late->fs, late->directory);
    return NULL;
}

void late_syncs_begin(struct late_syncs *late)
{
    bool was_open;

    pthread_mutex_lock(&late->mutex);
    was_open = late->is_open;
    late->is_open = false;
    pthread_mutex_unlock(&late->mutex);
    if (!was_open)
        return;
    late->has_thread = thread_start(&late->thread, "late_syncs", sync_all, late) == 0;
    if (!late->has_thread)
        (void)sync_all(late);
}

static void join_thread(struct late_syncs *late)
{
    if (late->has_thread)
        (void)pthread_join(late->thread, NULL);
    late->has_thread = false;
}

int late_syncs_finish(struct late_syncs *late)
{
    late_syncs_begin(late);
    join_thread(late);
    return late->error;
}

void late_syncs_release(struct late_syncs *late)
{
    join_thread(late);
    while (late->synced < late->added)
        late->fs->ops->close(late->fs, late->files[late->synced++ % LATE_SYNCS_MAX]);
    pthread_mutex_destroy(&late->mutex);
}
