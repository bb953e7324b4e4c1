/* SPDX-License-Identifier: MIT */
/* backup_retention.c -- see backup_retention.h. */
#include "backup_retention.h"

#include <errno.h>
#include <unistd.h>

#include <decree/error.h>
#include <uv.h>

#include "backup_store.h"
#include "backup_text.h"
#include "retention.h"
#include "thread_util.h"

/* The thread waits at least this long between two scans of the folder. */
#define LOOK_MS_MIN 500
/* The thread scans the folder again after this time at the latest. */
#define LOOK_MS_MAX 10000

/* The retention's clock runs only while the follower is up to date. */
static _Atomic int64_t followed_ms;

void backup_retention_add_time(int64_t ms)
{
    followed_ms += ms;
}

static int64_t port_steady_ms(void *)
{
    return followed_ms;
}

static int port_identify(void *context, uint64_t file, struct backup_full *ret_full)
{
    const struct backup_folder *folder = context;
    int fault = backup_snapshot_identify(backup_path(folder->path, file, BACKUP_SNAPSHOT).text,
                                         ret_full);

    if (fault == ENOENT || fault == BACKUP_WRONG)
        return DECREE_NOT_FOUND;
    return fault == 0 ? 0 : DECREE_IO;
}

static int port_read(void *context, uint64_t first, uint64_t last)
{
    struct backup_folder *folder = context;
    int error = backup_folder_read_between(folder, first, last);

    if (error == 0 &&
        (folder->damaged_file != 0 || folder->torn_file != 0 || folder->moments.lost_base == first))
        return sentence_fail(folder->error_text, DECREE_CORRUPT, "it or its changes are damaged");
    return error;
}

static int port_restore(void *context, const struct backup_moment *moment)
{
    return backup_store_try(context, moment, NULL);
}

static bool port_remove(void *context, uint64_t file)
{
    const struct backup_folder *folder = context;
    struct backup_path path = backup_path(folder->path, file, BACKUP_SNAPSHOT);

    if (unlink(path.text) == 0 || errno == ENOENT)
        path = backup_path(folder->path, file, BACKUP_CHANGES);
    if (unlink(path.text) == 0) {
        backup_say("deleted '%s' and its snapshot, which are older than --keep", path.text);
    } else if (errno != ENOENT) {
        backup_say("cannot delete '%s': %s", path.text, strerror(errno));
        return false;
    }
    return true;
}

static void port_on_failed_test(void *context, uint64_t file)
{
    const struct backup_folder *folder = context;

    backup_say("the files before '%s' stay, because a restore from it fails: %s",
               backup_path(folder->path, file, BACKUP_SNAPSHOT).text, folder->error_text);
}

static const struct retention_port port = {.steady_ms = port_steady_ms,
                                           .identify = port_identify,
                                           .read = port_read,
                                           .restore = port_restore,
                                           .remove = port_remove,
                                           .on_failed_test = port_on_failed_test};

static uint64_t retention_oldest(const struct backup_folder *folder)
{
    uint64_t oldest = folder->count > 0 ? folder->numbers[0] : 0;

    for (size_t i = 0; i < folder->snapshot_count; i++)
        oldest = folder->snapshots[i] < oldest ? folder->snapshots[i] : oldest;
    return oldest;
}

static void *retention_run(void *context)
{
    struct retention *retention = context;
    struct backup_folder *folder = retention->context;
    int64_t pause_ms = retention->keep_ms / 8;

    pause_ms = pause_ms < LOOK_MS_MIN ? LOOK_MS_MIN : pause_ms;
    pause_ms = pause_ms > LOOK_MS_MAX ? LOOK_MS_MAX : pause_ms;
    for (int error = backup_folder_read(folder);; error = backup_folder_list(folder)) {
        if (error == 0)
            retention_scan(retention, folder->numbers, folder->count, retention_oldest(folder));
        uv_sleep((unsigned)pause_ms);
    }
    return NULL;
}

bool backup_retention_start(const char *path, int64_t keep_ms)
{
    static struct backup_folder folder;
    static struct retention retention;
    pthread_t thread;

    folder = (struct backup_folder){.path = path};
    retention = (struct retention){
        .port = &port, .context = &folder, .moments = &folder.moments, .keep_ms = keep_ms};
    return thread_start(&thread, "retention", retention_run, &retention) == 0;
}
