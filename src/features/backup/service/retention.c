/* SPDX-License-Identifier: MIT */
/* retention.c -- decides which old files of a backup are deleted; see retention.h. */
#include "retention.h"

#include <decree/error.h>

/* After an error that does not mean damage, such as a failed read, the test restore of a snapshot
 * is repeated this much later. */
#define UNREAD_RETRY_MS 60000
/* A snapshot that has failed its test restore is tested again after this time. */
#define RETRY_MS 3600000

struct aged_snapshot {
    uint64_t file;
    struct backup_full full;
    /* The files before this snapshot may be deleted once the monotonic clock has reached this
     * time. */
    int64_t due_ms;
};

/* Returns the time from which the files before this snapshot may be deleted. A snapshot that is
 * already known keeps its time. Snapshots that existed at the start get their age from
 * the first scan of the folder. One that appears later, or was taken again, starts with the age
 * 0. */
static int64_t retention_due_ms(const struct retention *retention, const struct aged_snapshot *seen)
{
    const struct backup_moments *moments = retention->moments;
    int64_t age_ms = 0;

    for (size_t i = 0; i < retention->count; i++)
        if (retention->snapshots[i].file == seen->file &&
            memcmp(retention->snapshots[i].full.sum, seen->full.sum, BACKUP_SUM_BYTES) == 0)
            return retention->snapshots[i].due_ms;
    for (size_t i = 0; i < moments->base_count; i++)
        if (moments->bases[i].file == seen->file)
            age_ms = moments->followed_ms - moments->bases[i].followed_ms;
    return retention->port->steady_ms(retention->context) - age_ms + retention->keep_ms;
}

/* Updates the list of snapshots. Returns false when out of memory. */
static bool retention_look(struct retention *retention, const uint64_t *files, size_t file_count)
{
    struct aged_snapshot *found = calloc(file_count + 1, sizeof(*found));
    size_t count = 0;

    if (found == NULL)
        return false;
    for (size_t i = 0; i < file_count; i++) {
        struct aged_snapshot seen = {.file = files[i]};
        int error = retention->port->identify(retention->context, seen.file, &seen.full);

        if (error == DECREE_NOT_FOUND)
            continue;
        /* If a snapshot cannot be read now, it keeps the age that an earlier scan has given it. */
        for (size_t j = 0; error != 0 && j < retention->count; j++)
            if (retention->snapshots[j].file == seen.file)
                seen.full = retention->snapshots[j].full;
        seen.due_ms = retention_due_ms(retention, &seen);
        found[count++] = seen;
    }
    free(retention->snapshots);
    retention->snapshots = found;
    retention->count = count;
    return true;
}

/* Tests a snapshot by restoring it with the changes up to the next snapshot. Returns NOT_FOUND if
 * the follower has not yet written the frame that makes the snapshot part of the backup
 * (BACKUP_FULL). */
static int retention_test(struct retention *retention, size_t index)
{
    const struct aged_snapshot *snapshot = &retention->snapshots[index];
    const struct backup_moments *moments = retention->moments;
    uint64_t last = index + 1 < retention->count ? snapshot[1].file - 1 : UINT64_MAX;
    int error = retention->port->read(retention->context, snapshot->file, last);
    struct backup_moment moment;

    if (error != 0)
        return error;
    if (moments->span_count == 0 || moments->bases[0].file != snapshot->file)
        return DECREE_NOT_FOUND;
    moment = backup_moments_last_of(moments, 0);
    return retention->port->restore(retention->context, &moment);
}

/* Returns the time until the next test restore of a snapshot, after one with the result `error`.
 * Each attempt to delete the files before a snapshot begins with such a test. So a snapshot that
 * has passed is tested again only if those files could not be deleted. */
static int64_t retention_retry_ms(const struct retention *retention, int error)
{
    if (error == DECREE_IO || error == DECREE_NOMEM)
        return UNREAD_RETRY_MS;
    return error == DECREE_NOT_FOUND && retention->keep_ms < RETRY_MS ? retention->keep_ms
                                                                      : RETRY_MS;
}

/* Deletes the files before first_kept. The oldest ones go first,
 * so that the backup stays usable if the process is killed. */
static void retention_delete(struct retention *retention, uint64_t oldest, uint64_t first_kept)
{
    for (uint64_t file = oldest; file < first_kept; file++)
        if (!retention->port->remove(retention->context, file))
            return;
}

/* A snapshot is due when it is older than keep_ms. If it then passes a test restore, the files
 * before it are deleted. The newest snapshot that is due is tested first, because it replaces the
 * most files. If it fails, an older one may still replace some. */
void retention_scan(struct retention *retention, const uint64_t *files, size_t file_count,
                    uint64_t oldest)
{
    const struct retention_port *port = retention->port;

    if (!retention_look(retention, files, file_count))
        return;
    for (size_t i = retention->count; i-- > 0;) {
        struct aged_snapshot *snapshot = &retention->snapshots[i];
        int error;

        if (snapshot->file == oldest || port->steady_ms(retention->context) < snapshot->due_ms)
            continue;
        error = retention_test(retention, i);
        snapshot->due_ms = port->steady_ms(retention->context) +
                           retention_retry_ms(retention, error);
        if (error == 0) {
            retention_delete(retention, oldest, snapshot->file);
            return;
        }
        if (error != DECREE_NOT_FOUND)
            port->on_failed_test(retention->context, snapshot->file);
    }
}

void retention_release(struct retention *retention)
{
    free(retention->snapshots);
    retention->snapshots = NULL;
    retention->count = 0;
}
