/* SPDX-License-Identifier: MIT */
/* backup_retention.c -- see backup_retention.h. */
#include "backup_retention.h"

#include <errno.h>
#include <unistd.h>

#include <decree/error.h>
#include <uv.h>

#include "backup_store.h"
#include "backup_text.h"
#include "thread_util.h"

/* The thread waits at least this long between two scans of the folder. */
#define LOOK_MS_MIN 500
/* The thread scans the folder again after this time at the latest. */
#define LOOK_MS_MAX 10000
/* After an error that does not mean damage, such as a failed read, the thread retries this much
 * later. */
#define UNREAD_RETRY_MS 60000
/* A snapshot that has failed its test restore is tested again after this time. */
#define RETRY_MS 3600000

struct aged_snapshot {
    uint64_t file;
    struct backup_full full;
    /* From this time of the monotonic clock on, the files before the snapshot may be deleted. */
    int64_t due_ms;
};

struct retention {
    struct backup_folder folder;
    int64_t keep_ms;
    struct aged_snapshot *snapshots; /* sorted by file number */
    size_t count;
};

/* Returns the time from which the files before this snapshot may be deleted. A snapshot that the
 * thread already knows keeps its time. Snapshots that existed at the start get their age from
 * the first scan of the folder. One that appears later, or was taken again, starts with the age
 * 0. */
static int64_t retention_due_ms(const struct retention *retention, const struct aged_snapshot *seen)
{
    const struct backup_moments *moments = &retention->folder.moments;
    int64_t age_ms = 0;

    for (size_t i = 0; i < retention->count; i++)
        if (retention->snapshots[i].file == seen->file &&
            memcmp(retention->snapshots[i].full.sum, seen->full.sum, BACKUP_SUM_BYTES) == 0)
            return retention->snapshots[i].due_ms;
    for (size_t i = 0; i < moments->base_count; i++)
        if (moments->bases[i].file == seen->file)
            age_ms = moments->followed_ms - moments->bases[i].followed_ms;
    return backup_steady_ms() - age_ms + retention->keep_ms;
}

/* Updates the list of snapshots from the folder's listing. Returns false when out of memory. */
static bool retention_look(struct retention *retention)
{
    const struct backup_folder *folder = &retention->folder;
    struct aged_snapshot *found = calloc(folder->count + 1, sizeof(*found));
    size_t count = 0;

    if (found == NULL)
        return false;
    for (size_t i = 0; i < folder->count; i++) {
        struct aged_snapshot *seen = &found[count];
        int fault;

        seen->file = folder->numbers[i];
        fault = backup_snapshot_identify(
            backup_path(folder->path, seen->file, BACKUP_SNAPSHOT).text, &seen->full);
        if (fault == ENOENT || fault == BACKUP_WRONG)
            continue;
        for (size_t j = 0; fault != 0 && j < retention->count; j++)
            if (retention->snapshots[j].file == seen->file)
                seen->full = retention->snapshots[j]
                                 .full; /* A snapshot keeps its age while it cannot be read. */
        seen->due_ms = retention_due_ms(retention, seen);
        count++;
    }
    free(retention->snapshots);
    retention->snapshots = found;
    retention->count = count;
    return true;
}

/* Tests a snapshot by restoring it with the changes up to the next snapshot. Returns NOT_FOUND if
 * the follower has not confirmed the snapshot yet. */
static int retention_test(struct retention *retention, size_t index)
{
    struct backup_folder *folder = &retention->folder;
    const struct aged_snapshot *snapshot = &retention->snapshots[index];
    const struct backup_moments *moments = &folder->moments;
    struct backup_moment moment;
    int error = backup_folder_read_between(
        folder, snapshot->file, index + 1 < retention->count ? snapshot[1].file - 1 : UINT64_MAX);

    if (error != 0)
        return error;
    if (folder->damaged_file != 0 || folder->torn_file != 0 || moments->lost_base == snapshot->file)
        return sentence_fail(folder->sentence, DECREE_CORRUPT, "it or its changes are damaged");
    if (moments->span_count == 0 || moments->bases[0].file != snapshot->file)
        return DECREE_NOT_FOUND;
    moment = backup_moments_last_of(moments, 0);
    return backup_store_try(folder, &moment);
}

/* Deletes the files with numbers below first_kept. The oldest go first, so that the backup stays
 * usable if the process is killed. */
static void retention_delete_before(const struct backup_folder *folder, uint64_t first_kept)
{
    for (uint64_t number = folder->numbers[0]; number < first_kept; number++) {
        struct backup_path path = backup_path(folder->path, number, BACKUP_SNAPSHOT);

        if (unlink(path.text) == 0 || errno == ENOENT)
            path = backup_path(folder->path, number, BACKUP_CHANGES);
        if (unlink(path.text) == 0) {
            backup_say("deleted '%s' and its snapshot, which are older than --keep", path.text);
        } else if (errno != ENOENT) {
            backup_say("cannot delete '%s': %s", path.text, strerror(errno));
            return;
        }
    }
}

static int64_t retention_retry_ms(const struct retention *retention, int error)
{
    if (error == DECREE_IO || error == DECREE_NOMEM)
        return UNREAD_RETRY_MS;
    return error == DECREE_NOT_FOUND && retention->keep_ms < RETRY_MS ? retention->keep_ms
                                                                      : RETRY_MS;
}

static void retention_trim(struct retention *retention)
{
    struct backup_folder *folder = &retention->folder;

    for (size_t i = retention->count; i-- > 0;) {
        struct aged_snapshot *snapshot = &retention->snapshots[i];
        int error;

        if (snapshot->file == folder->numbers[0] || backup_steady_ms() < snapshot->due_ms)
            continue;
        error = retention_test(retention, i);
        snapshot->due_ms = backup_steady_ms() + retention_retry_ms(retention, error);
        if (error == 0) {
            retention_delete_before(folder, snapshot->file);
            return;
        }
        if (error != DECREE_NOT_FOUND)
            backup_say("the files before '%s' stay, because a restore from it fails: %s",
                       backup_path(folder->path, snapshot->file, BACKUP_SNAPSHOT).text,
                       folder->sentence);
    }
}

static void *retention_run(void *context)
{
    struct retention *retention = context;
    int64_t pause_ms = retention->keep_ms / 8;

    pause_ms = pause_ms < LOOK_MS_MIN ? LOOK_MS_MIN : pause_ms;
    pause_ms = pause_ms > LOOK_MS_MAX ? LOOK_MS_MAX : pause_ms;
    for (int error = backup_folder_read(&retention->folder);;
         error = backup_folder_list(&retention->folder)) {
        if (error == 0 && retention_look(retention))
            retention_trim(retention);
        uv_sleep((unsigned)pause_ms);
    }
    return NULL;
}

bool backup_retention_start(const char *path, int64_t keep_ms)
{
    static struct retention retention;
    pthread_t thread;

    retention = (struct retention){.folder.path = path, .keep_ms = keep_ms};
    return thread_start(&thread, "retention", retention_run, &retention) == 0;
}
