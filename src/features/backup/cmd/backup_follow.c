/* SPDX-License-Identifier: MIT */
/* backup_follow.c -- decree backup --follow: appends each message of decree.v1.Backup to the newest
 * file as a frame (backup_file.h).
 *
 * Once a second, the member marks a message as "checked". A quorum has then confirmed that this
 * message brings the backup up to date. At each such message the follower syncs the file. If it is
 * due, the follower then also begins a full snapshot, adds a finished snapshot to the backup, or
 * begins the next file.
 *
 * A frame is "whole" if a stream can continue after it (BACKUP_WHOLE). When a stream ends, the file
 * is truncated to its last whole frame. After a disk error, it is truncated to its last synced
 * frame. The next stream continues from there.
 *
 * That stream may reach a member whose history differs from the backup's. So the follower sends the
 * digest (history_digest.h) of its last whole frame, and accepts the stream only if the member
 * confirms the digest. If the member cannot check it, the follower ends the stream at the first
 * message, and proves the history as backup_proof.h describes. If no endpoint can continue the
 * backup, backup_heir.h decides whether a new chain of files begins.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include <decree/error.h>

#include "backup_commands.h"
#include "backup_folder.h"
#include "backup_heir.h"
#include "backup_retention.h"
#include "backup_scrub.h"
#include "backup_text.h"
#include "client_backup.h"
#include "client_connection.h"
#include "client_options.h"
#include "etcd_snapshot.h"
#include "exit_status.h"
#include "fs_util.h"
#include "os.h"
#include "snapshot_extras.h"
#include "snapshot_target.h"

/* The follower ends a stream that has been silent for too long. This is the lower bound of that
 * timeout. */
#define SILENCE_MS 10000u
/* The follower pauses this long after an error, or when all servers have failed. */
#define RETRY_MS 500u
/* The follower pauses this long before it tries the next server. */
#define NEXT_SERVER_MS 20u
/* After a failed full snapshot, the follower waits FULL_RETRY_MS_MIN. The wait doubles with each
 * failure, up to FULL_RETRY_MS_MAX. */
#define FULL_RETRY_MS_MIN 2000
#define FULL_RETRY_MS_MAX 300000
/* A new full snapshot is due when the changes have grown larger than the last snapshot, but only
 * if they also exceed this size. */
#define CHANGES_BYTES_MIN ((uint64_t)64 << 20)
/* A repeated error is logged at most once in this time. */
#define REPEAT_MS 60000
/* The follower prints its state at this interval. */
#define REPORT_MS 600000
/* One check makes the backup at most this much older. */
#define CHECK_GAP_MS_MAX 2000
#define KEPT_BYTES ((size_t)1 << 20)

/* ---- the thread for snapshots ---- */

/* This section takes a full snapshot on a separate thread, so that `decree backup --follow`
 * keeps receiving changes meanwhile. */

struct full_job {
    /* Set `path`, cluster_id and revision_min before full_job_start(). The snapshot must come from
     * that cluster, and have revision_min or a later revision. */
    struct backup_path path;
    uint64_t cluster_id;
    int64_t revision_min;

    bool is_running; /* It stays true until full_job_end(). */
    pthread_t thread;
    struct client *client;
    uint64_t run; /* of the member that has sent the snapshot */
    atomic_bool is_cancelled, is_done;
    bool is_saved;
    struct backup_full full;
};

/* A snapshot fails if its server is silent for this long. */
#define SNAPSHOT_SILENCE_MS 60000u

struct full_saving {
    struct full_job *job;
    struct snapshot_target target;
    char error_text[SENTENCE_BYTES];
};

static bool full_take_blob(void *context, const Etcdserverpb__SnapshotResponse *response)
{
    struct full_saving *saving = context;

    saving->job->run = response->run;
    return !atomic_load(&saving->job->is_cancelled) &&
           snapshot_target_write(&saving->target, response->blob.data, response->blob.len) ==
               EXIT_OK;
}

/* Checks that the server belongs to the expected cluster. Like the functions below, it returns NULL
 * or an error text. */
static const char *full_check_cluster(struct full_job *job)
{
    Etcdserverpb__StatusResponse *status;
    bool is_same;

    if (client_status(job->client, &status) != GRPC_OK)
        return client_error_text(job->client);
    is_same = status->header != NULL && status->header->cluster_id == job->cluster_id;
    etcdserverpb__status_response__free_unpacked(status, NULL);
    return is_same ? NULL : "the server belongs to another cluster";
}

static const char *full_check_file(struct full_saving *saving)
{
    struct etcd_snapshot snapshot = {.path = saving->target.part};
    struct full_job *job = saving->job;
    struct snapshot_extras extras;

    if (etcd_snapshot_read(&snapshot, NULL, saving->error_text) != 0 ||
        snapshot_extras_read(snapshot.path, NULL, &extras, saving->error_text) != 0)
        return saving->error_text;
    if (!snapshot.has_sum || backup_snapshot_identify(snapshot.path, &job->full) != 0)
        return "its end is missing";
    job->full.revision = snapshot.database.revision;
    return job->full.revision >= job->revision_min ? NULL : "the server lags behind the backup";
}

static const char *full_receive(struct full_saving *saving)
{
    struct full_job *job = saving->job;
    const char *fault = full_check_cluster(job);
    enum grpc_status code;

    if (fault != NULL)
        return fault;
    code = client_snapshot(job->client, true, SNAPSHOT_SILENCE_MS, full_take_blob, saving);
    if (code != GRPC_OK)
        return code == GRPC_CANCELLED ? "it cannot be written" : client_error_text(job->client);
    if (job->run == 0)
        return "the server runs a release before 0.6.0; upgrade it";
    fault = full_check_cluster(job);
    return fault != NULL ? fault : full_check_file(saving);
}

static void *full_run(void *context)
{
    struct full_job *job = context;
    struct full_saving saving = {.job = job};

    if (snapshot_target_open(&saving.target, job->path.text) == EXIT_OK) {
        const char *fault = full_receive(&saving);

        if (fault != NULL && !atomic_load(&job->is_cancelled))
            backup_say("the full snapshot from %s has failed: %s", client_endpoint(job->client),
                       fault);
        saving.target.objection = nullptr; /* The follower owns the names in its folder. */
        job->is_saved = snapshot_target_close(&saving.target,
                                              fault == NULL ? EXIT_OK : EXIT_FAILED) == EXIT_OK;
    }
    atomic_store(&job->is_done, true);
    return NULL;
}

/* Starts a thread that saves a snapshot from the server `endpoint` as job->path. Any failure, now
 * or later, is explained on standard error. */
static bool full_job_start(struct full_job *job, const struct client_settings *settings,
                           const char *endpoint)
{
    struct client_settings one = *settings;
    int error;

    one.chosen = endpoint;
    if (client_connect(&one, &job->client) != EXIT_OK)
        return false;
    atomic_store(&job->is_cancelled, false);
    atomic_store(&job->is_done, false);
    job->is_saved = false;
    error = pthread_create(&job->thread, NULL, full_run, job);
    job->is_running = error == 0;
    if (error != 0) {
        backup_say("cannot start a thread for the full snapshot: %s", strerror(error));
        client_free(job->client);
    }
    return job->is_running;
}

/* Checks that the snapshot belongs to the backup's history. The cluster id is not enough,
 * because one address may lead to two clusters with the same id. So the server that has sent the
 * snapshot is asked whether it has the backup's history up to `end`. */
static const char *full_check_history(struct full_job *job, const struct backup_place *end)
{
    struct history_answer answer;

    if (!history_is_digest(end->proof))
        return NULL;
    answer = backup_ask_history(job->client, job->cluster_id, job->run, end);
    if (answer.code != GRPC_OK)
        return client_error_text(job->client);
    return answer.is_proven ? NULL : "the server cannot prove its history";
}

/*
 * Waits for the thread. Returns true if the snapshot is saved, and its server has the same history
 * as the backup up to `end`, which is a frame at or after the snapshot's revision. Otherwise, or if
 * `end` is NULL, the file is deleted.
 */
static bool full_job_end(struct full_job *job, const struct backup_place *end)
{
    const char *fault = NULL;
    bool is_kept;

    (void)pthread_join(job->thread, NULL);
    if (job->is_saved && end != NULL)
        fault = full_check_history(job, end);
    if (fault != NULL)
        backup_say("the full snapshot from %s has failed: %s", client_endpoint(job->client), fault);
    is_kept = job->is_saved && end != NULL && fault == NULL;
    if (job->is_saved && !is_kept)
        (void)unlink(job->path.text);
    client_free(job->client);
    job->is_running = false;
    return is_kept;
}

/* Stops the job if it runs, and deletes its file. */
static void full_job_cancel(struct full_job *job)
{
    atomic_store(&job->is_cancelled, true);
    if (job->is_running)
        (void)full_job_end(job, NULL);
}

/* ---- the follower ---- */

struct follower {
    const struct backup_arguments *arguments;
    struct backup_folder folder;
    struct client *client;
    struct byte_buffer out;

    uint64_t cluster_id; /* 0 if the next stream must begin a new chain of files */
    uint64_t number;     /* the number of the newest file */
    int file;            /* the open file of changes; -1 if the next message begins a new one */
    struct backup_place written, whole, synced;
    int disk_error; /* the errno of a failed disk operation, or 0 */
    /* This process has created the next file, but could neither begin nor delete it. */
    bool has_leftover;
    int lock;
    struct backup_marker marker; /* what the end marker (backup_file.h) should say */
    bool is_marked;              /* The end marker on disk is up to date. */
    bool has_entries;            /* Changes were written since `marker` was last set. */
    /* This process has begun a new chain of files (backup_moments.h), and the chain has no full
     * snapshot yet. */
    bool is_tentative;
    bool has_lost_files; /* Files are lost or damaged; folder.error_text says how. */

    /* The member cannot check the backup's digest, which is missing or was computed for an earlier
     * compaction. It needs one that is computed for member_compacted. */
    bool needs_digest;
    int64_t member_compacted;

    struct heir_search search;
    bool is_stranger; /* The member of the last stream cannot continue the backup. */
    int64_t checked_at_ms;

    struct full_job job;
    /* The snapshot that `job` is taking is discarded if its revision is higher than this. At first
     * there is no limit. When a stream ends, the limit drops to the last revision received, because
     * later ones may belong to another history. */
    int64_t job_revision_max;
    struct backup_base base; /* the newest full snapshot */
    /* This process has begun the newest file, and has not yet confirmed the snapshot with the same
     * number. Any other snapshot gets a new file of changes, and so a new name. A copy of the folder
     * may still have a lost snapshot under the old name, and must keep it. */
    bool owes_snapshot;
    /* the oldest revision that the current chain of files can restore; 0: none yet */
    int64_t first_revision;
    int64_t copy_ms; /* the time of the newest moment that can be restored; 0: none */
    /* The local monotonic clock minus the member's clock, as measured by the message with the
     * shortest delay; see follower_time_of(). */
    int64_t clock_offset_ms;
    bool has_message, is_announced, has_ever_followed, has_told_refusal, has_retention, has_scrub;
    /* These fields schedule the follower's periodic work, by the monotonic clock. The last full
     * snapshot was taken at base_at_ms. After a failed snapshot, the follower waits for
     * full_retry_ms, until full_at_ms. It next prints its state at report_at_ms, and logs no
     * repeated error before complain_at_ms. */
    int64_t base_at_ms, full_at_ms, full_retry_ms, report_at_ms, complain_at_ms;
};

static struct backup_path follower_path(const struct follower *follower, const char *ending)
{
    return backup_path(follower->folder.path, follower->number, ending);
}

/* ---- the file; each function returns false after an error of the disk ---- */

static bool follower_check_disk(struct follower *follower, int error)
{
    if (error != 0)
        follower->disk_error = -error;
    return error == 0;
}

static bool follower_flush(struct follower *follower, uint64_t sum)
{
    struct byte_buffer *out = &follower->out;
    int error = out->failed ? -ENOMEM
                            : fs_write_all(fs_system(), follower->file, out->data, out->size,
                                           follower->written.end);

    follower->written.end += out->size;
    follower->written.sum = sum;
    byte_buffer_reset(out, KEPT_BYTES);
    return follower_check_disk(follower, error);
}

static bool follower_sync(struct follower *follower)
{
    if (!follower_check_disk(follower, fdatasync(follower->file) == 0 ? 0 : -errno))
        return false;
    follower->synced = follower->whole;
    return true;
}

static void follower_close_file(struct follower *follower)
{
    if (follower->file >= 0)
        close(follower->file);
    follower->file = -1;
}

static bool follower_begin_file(struct follower *follower, uint64_t cluster_id)
{
    struct backup_header header = {
        .number = follower->number + 1, .cluster_id = cluster_id, .previous = follower->whole.sum};
    struct backup_path path = backup_path(follower->folder.path, header.number, BACKUP_CHANGES);
    struct fs *fs = fs_system();

    /* Before a new chain of files begins, write an empty end marker (backup_file.h). Readers demand
     * an end marker as soon as the chain has a snapshot. */
    if (follower->cluster_id == 0 && !backup_folder_has_marker(&follower->folder))
        (void)backup_folder_write_marker(&follower->folder, &(struct backup_marker){0});
    follower->file = open(
        path.text, O_WRONLY | O_CREAT | O_CLOEXEC | (follower->has_leftover ? O_TRUNC : O_EXCL),
        0600);
    if (follower->file < 0)
        return follower_check_disk(follower, -errno);
    follower->written.end = 0;
    if (!follower_flush(follower, backup_header_write(&follower->out, &header)) ||
        !follower_sync(follower) ||
        !follower_check_disk(follower, fs->ops->sync_directory(fs, follower->folder.path))) {
        follower_close_file(follower);
        follower->has_leftover = unlink(path.text) != 0 && errno != ENOENT;
        return false;
    }
    follower->has_leftover = false;
    follower->number = header.number;
    follower->owes_snapshot = true;
    follower->is_tentative = follower->cluster_id == 0;
    follower->cluster_id = cluster_id;
    follower->synced = follower->whole = follower->written;
    return true;
}

static bool follower_append(struct follower *follower, const struct backup_frame *frame)
{
    if (!follower_flush(follower, backup_frame_write(&follower->out, frame, follower->written.sum)))
        return false;
    if (frame->flags == BACKUP_EXTRAS)
        follower->has_entries |= extras_have_news(frame->body);
    else if ((frame->flags & BACKUP_STORE) == 0)
        follower->has_entries |= frame->body.size > 0;
    if ((frame->flags & BACKUP_WHOLE) != 0) {
        follower->written.file = follower->number;
        follower->written.revision = frame->revision;
        follower->written.compacted = frame->compacted;
        follower->written.proof = frame->proof;
        follower->written.time_ms = frame->time_ms;
        follower->whole = follower->written;
    }
    return true;
}

/* Updates the end marker (backup_file.h) after a sync. A failed write is no error, because the
 * marker may lag behind. */
static void follower_marker(struct follower *follower)
{
    const struct backup_place *synced = &follower->synced;

    if (follower->has_entries) {
        follower->marker = (struct backup_marker){synced->file, synced->end, synced->revision};
        follower->has_entries = follower->is_marked = false;
    }
    if (!follower->is_tentative &&
        (!follower->is_marked || !backup_folder_has_marker(&follower->folder)))
        follower->is_marked = backup_folder_write_marker(&follower->folder, &follower->marker);
}

/* ---- files that rot, or that somebody else deletes, cuts or replaces ---- */

/* Looks for a file of changes that a restore needs, and that somebody has deleted, replaced or
 * truncated. Returns its number, or 0 if there is none. A file that cannot be examined for
 * another reason does not count as lost. */
static uint64_t follower_find_loss(const struct follower *follower)
{
    struct stat named, opened;

    if (stat(follower_path(follower, BACKUP_CHANGES).text, &named) != 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ESTALE ? follower->number : 0;
    if (fstat(follower->file, &opened) == 0 &&
        (named.st_dev != opened.st_dev || named.st_ino != opened.st_ino ||
         (uint64_t)opened.st_size != follower->written.end))
        return follower->number;
    for (uint64_t number = follower->base.file; number != 0 && number < follower->number; number++)
        if (access(backup_path(follower->folder.path, number, BACKUP_CHANGES).text, F_OK) != 0 &&
            errno == ENOENT)
            return number;
    return 0;
}

/* Checks that nobody has deleted, replaced or truncated the files of changes. Call it before
 * each write, because a write would restore the size of a truncated file and so hide the loss.
 * Returns false if a new chain of files must begin. */
static bool follower_has_its_changes(struct follower *follower)
{
    struct backup_folder *folder = &follower->folder;
    uint64_t lost = follower->file >= 0 ? follower_find_loss(follower) : 0;

    if (lost == 0)
        return true;
    (void)sentence_fail(folder->error_text, 0, "'%.500s' was deleted or changed by somebody else",
                        backup_path(folder->path, lost, BACKUP_CHANGES).text);
    follower->has_lost_files = true;
    return false;
}

/* Returns false if the background check (backup_scrub.h) has found damage in a file that a restore
 * of the latest moment needs. A new chain of files must then begin. */
static bool follower_is_sound(struct follower *follower)
{
    uint64_t faulty = backup_scrub_take_fault();

    if (faulty < (follower->base.file != 0 ? follower->base.file : follower->number))
        return true;
    (void)sentence_fail(follower->folder.error_text, 0, "the latest moment cannot be restored");
    follower->has_lost_files = true;
    return false;
}

static void follower_check_snapshot(struct follower *follower)
{
    struct backup_base *base = &follower->base;

    if (base->file == 0 ||
        !backup_folder_has_lost_snapshot(&follower->folder, base->file, &base->full))
        return;
    backup_say("'%s' was deleted or changed by somebody else. A new full snapshot follows",
               backup_path(follower->folder.path, base->file, BACKUP_SNAPSHOT).text);
    *base = (struct backup_base){0};
    follower->first_revision = 0;
    follower->is_announced = false;
}

/* ---- the end of a stream, and of a chain ---- */

/* Truncates the file to its last whole frame. After a disk error it truncates to the last synced
 * frame instead, because it is unknown what has reached the disk since. */
static bool follower_cut_back(struct follower *follower)
{
    struct stat found;

    if (follower->disk_error != 0)
        follower->whole = follower->synced;
    follower->written = follower->whole;
    if (follower->file < 0 || follower->has_lost_files)
        return !follower->has_lost_files;
    if (fstat(follower->file, &found) == 0 && (uint64_t)found.st_size < follower->whole.end)
        return follower_has_its_changes(follower);
    if (ftruncate(follower->file, (off_t)follower->whole.end) != 0)
        return follower_check_disk(follower, -errno);
    return follower_sync(follower);
}

static void follower_end_chain(struct follower *follower)
{
    full_job_cancel(&follower->job);
    if (follower->file >= 0 &&
        (follower->is_tentative || follower->whole.end == BACKUP_HEADER_BYTES)) {
        struct backup_path path = follower_path(follower, BACKUP_CHANGES);

        /* Delete the file, because nothing can be restored from it. */
        if (backup_path_names(path.text, follower->file) && unlink(path.text) == 0)
            follower->number--;
    }
    follower_close_file(follower);
    follower->written = follower->whole = follower->synced = (struct backup_place){0};
    follower->cluster_id = 0;
    follower->first_revision = follower->full_at_ms = 0;
    follower->base = (struct backup_base){0};
    follower->is_announced = follower->has_lost_files = false;
}

/* ---- full snapshots ---- */

static void follower_postpone_full(struct follower *follower)
{
    int64_t wait_ms = follower->full_retry_ms > 0 ? 2 * follower->full_retry_ms : FULL_RETRY_MS_MIN;

    follower->full_retry_ms = wait_ms < FULL_RETRY_MS_MAX ? wait_ms : FULL_RETRY_MS_MAX;
    follower->full_at_ms = backup_steady_ms() + follower->full_retry_ms;
}

static void follower_begin_full(struct follower *follower)
{
    struct full_job *job = &follower->job;

    if (job->is_running || backup_steady_ms() < follower->full_at_ms)
        return;
    job->path = follower_path(follower, BACKUP_SNAPSHOT);
    job->cluster_id = follower->cluster_id;
    job->revision_min = follower->whole.revision;
    follower->job_revision_max = INT64_MAX;
    if (!full_job_start(job, &follower->arguments->settings, client_endpoint(follower->client)))
        follower_postpone_full(follower);
}

/* Confirms a finished snapshot: writes the frame that makes it part of the backup. The new frame
 * repeats the revision, compacted revision and digest of `frame`, which must have BACKUP_WHOLE.
 *
 * The snapshot's server must confirm that digest (history_digest.h), but the digest covers the
 * history only up to frame.revision. So the confirmation waits until the changes have reached the
 * snapshot's revision. If a stream has ended before they did, the snapshot is discarded. */
static bool follower_name_full(struct follower *follower, struct backup_frame frame)
{
    const struct backup_full *full = &follower->job.full;
    uint8_t body[BACKUP_FULL_BYTES];

    if (follower->job.is_saved && full->revision > follower->job_revision_max) {
        full_job_cancel(&follower->job);
        return true;
    }
    if (follower->job.is_saved && full->revision > frame.revision)
        return true;
    if (!full_job_end(&follower->job, &follower->whole)) {
        follower_postpone_full(follower);
        return true;
    }
    backup_full_write(body, full);
    frame.flags = BACKUP_WHOLE | BACKUP_CHECKED | BACKUP_FULL;
    frame.body = (struct kv_bytes){body, sizeof(body)};
    if (!follower_append(follower, &frame) || !follower_sync(follower)) {
        (void)unlink(follower->job.path.text);
        follower_postpone_full(follower);
        return false;
    }
    follower->base = (struct backup_base){
        .full = *full, .file = follower->number, .time_ms = frame.time_ms};
    follower->base_at_ms = backup_steady_ms();
    follower->full_retry_ms = 0;
    follower->is_tentative = follower->owes_snapshot = false;
    if (follower->first_revision == 0)
        follower->first_revision = full->revision;
    backup_say("saved a full snapshot of revision %" PRId64 " with %" PRIu64 " bytes as '%s'",
               full->revision, full->bytes, follower->job.path.text);
    return true;
}

/* Returns true if a new full snapshot is due, because the changes are large or the interval has
 * passed. The interval may have passed by the wall clock or by the monotonic clock, and a jump
 * of the wall clock backwards counts too. That may cause an extra snapshot, which does no harm. */
static bool follower_is_full_due(const struct follower *follower)
{
    int64_t every_ms = follower->arguments->full_every_ms;
    uint64_t bytes = follower->whole.end;

    return follower->whole.revision >= follower->base.full.revision &&
           ((bytes > follower->base.full.bytes && bytes > CHANGES_BYTES_MIN) ||
            llabs(follower->whole.time_ms - follower->base.time_ms) >= every_ms ||
            backup_steady_ms() - follower->base_at_ms >= every_ms);
}

/* ---- messages ---- */

/* Returns the time at which the member made the message, by the local wall clock. The time of
 * arrival would be too late if this process was paused. So the message's own timestamp is
 * converted, with the offset between the two clocks. That offset is taken from the message that has
 * had the shortest delay so far. It may grow by 1 ms a second, because clocks drift. */
static int64_t follower_time_of(struct follower *follower, const Decree__V1__BackupChanges *changes)
{
    int64_t offset_ms = backup_steady_ms() - (int64_t)(changes->clock_ms & (UINT64_MAX >> 2)),
            time_ms;

    follower->clock_offset_ms += changes->is_checked != 0;
    if (!follower->has_message || offset_ms < follower->clock_offset_ms)
        follower->clock_offset_ms = offset_ms;
    time_ms = os_wall_ms() - (offset_ms - follower->clock_offset_ms);
    return time_ms > 0 ? time_ms : 0;
}

static void follower_report(struct follower *follower)
{
    if (follower->first_revision == 0 || follower->whole.revision < follower->first_revision)
        return;
    follower->copy_ms = follower->whole.time_ms;
    follower->complain_at_ms = 0;
    follower->has_told_refusal = false;
    if (follower->is_announced && backup_steady_ms() < follower->report_at_ms)
        return;
    follower->is_announced = true;
    follower->report_at_ms = backup_steady_ms() + REPORT_MS;
    backup_say("following %s; the newest copy is %s old, at revision %" PRId64,
               client_endpoint(follower->client),
               backup_age_text(os_wall_ms() - follower->copy_ms).text, follower->whole.revision);
}

/* Nothing grows old or is deleted unless the folder's own store is followed. */
static void follower_age_files(struct follower *follower)
{
    int64_t passed_ms = backup_steady_ms() - follower->checked_at_ms;

    follower->checked_at_ms += passed_ms;
    backup_end_refusal(&follower->search, follower->folder.path);
    if (follower->has_retention)
        backup_retention_add_time(passed_ms < CHECK_GAP_MS_MAX ? passed_ms : CHECK_GAP_MS_MAX);
    else
        follower->has_retention = backup_retention_start(follower->folder.path,
                                                         follower->arguments->keep_ms);
}

/* Does the follower's periodic work. It is called for each frame that a quorum has confirmed as up
 * to date (BACKUP_CHECKED), which comes about once a second. Returns false to end the stream. */
static bool follower_on_check(struct follower *follower, const struct backup_frame *frame)
{
    follower_age_files(follower);
    if (!follower_sync(follower) || !follower_is_sound(follower) ||
        (follower->job.is_running && atomic_load(&follower->job.is_done) &&
         !follower_name_full(follower, *frame)))
        return false;
    follower_marker(follower);
    backup_folder_end_denial(&follower->folder);
    follower_check_snapshot(follower);
    follower_report(follower);
    if (follower->owes_snapshot) {
        follower_begin_full(follower);
    } else if (follower->base.file != follower->number || follower_is_full_due(follower)) {
        follower_close_file(follower);
        return false;
    }
    return backup_folder_lock(&follower->folder, &follower->lock) == 0;
}

/* Returns true if the stream's first message is from the folder's owner, and proves that the member
 * has the backup's history. A stream that begins a new chain of files (backup_moments.h) needs no such
 * proof, because it continues no earlier changes. */
static bool follower_trusts_stream(struct follower *follower,
                                   const Decree__V1__BackupChanges *changes)
{
    struct backup_owner *owner = &follower->search.owner,
                        store = {changes->cluster_id, changes->identity};
    bool has_owner = owner->cluster_id != 0 || owner->identity != 0;

    if ((has_owner && !backup_owner_is(*owner, store)) ||
        (follower->cluster_id == 0 && follower->search.has_forked)) {
        follower->is_stranger = true;
        return false;
    }
    follower->member_compacted = changes->compacted;
    follower->needs_digest = follower->cluster_id != 0 && !changes->is_proven;
    if (!follower->needs_digest && (!has_owner || store.identity != 0))
        *owner = store;
    return !follower->needs_digest;
}

/* Appends the frames that go before `frame`, which has the message's changes. */
static bool follower_append_extras(struct follower *follower,
                                   const Decree__V1__BackupChanges *changes,
                                   struct backup_frame *frame)
{
    struct backup_frame before = *frame;
    int64_t age_ms = (int64_t)((changes->clock_ms - changes->extras_clock_ms) & (UINT64_MAX >> 2));
    uint8_t identity[BACKUP_STORE_BYTES];
    struct writer writer;

    if ((frame->flags & BACKUP_FIRST) != 0 && changes->identity != 0) {
        writer_init(&writer, identity, sizeof(identity));
        write_u64(&writer, changes->identity);
        write_u64(&writer, (uint64_t)changes->leapt_from);
        before.flags = BACKUP_STORE | BACKUP_FIRST;
        before.body = (struct kv_bytes){identity, sizeof(identity)};
        frame->flags &= ~(uint32_t)BACKUP_FIRST;
        if (!follower_append(follower, &before))
            return false;
    }
    before.flags = BACKUP_EXTRAS;
    before.time_ms = frame->time_ms > age_ms ? frame->time_ms - age_ms : 0;
    before.body = (struct kv_bytes){changes->extras.data, changes->extras.len};
    return changes->extras.len == 0 || follower_append(follower, &before);
}

static bool follower_take(void *context, const Decree__V1__BackupChanges *changes)
{
    struct follower *follower = context;
    bool is_checked = changes->is_checked && changes->is_whole, is_first = !follower->has_message;
    struct backup_frame frame = {
        .flags = (changes->is_whole ? BACKUP_WHOLE : 0u) | (changes->is_late ? BACKUP_LATE : 0u) |
                 (is_checked ? BACKUP_CHECKED : 0u) | (is_first ? BACKUP_FIRST : 0u),
        .time_ms = follower_time_of(follower, changes),
        .revision = changes->revision,
        .compacted = changes->compacted,
        .proof = changes->digest,
        .body = {changes->entries.data, changes->entries.len}};

    follower->has_message = follower->has_ever_followed = true;
    if (!follower->has_scrub)
        follower->has_scrub = backup_scrub_start(follower->folder.path);
    if ((is_first && !follower_trusts_stream(follower, changes)) ||
        !follower_has_its_changes(follower))
        return false;
    if (follower->file < 0 && !follower_begin_file(follower, changes->cluster_id))
        return false;
    return follower_append_extras(follower, changes, &frame) && follower_append(follower, &frame) &&
           (!is_checked || follower_on_check(follower, &frame));
}

/* ---- streams ---- */

static void follower_complain(struct follower *follower, const char *where, const char *reason)
{
    follower->is_announced = false;
    if (backup_steady_ms() < follower->complain_at_ms)
        return;
    follower->complain_at_ms = backup_steady_ms() + REPEAT_MS;
    if (follower->copy_ms == 0)
        backup_say("%s: %s. There is no copy yet; trying again", where, reason);
    else
        backup_say("%s: %s. The newest copy is %s old; trying again", where, reason,
                   backup_age_text(os_wall_ms() - follower->copy_ms).text);
}

static bool is_refusal(enum grpc_status code)
{
    return code == GRPC_PERMISSION_DENIED || code == GRPC_UNAUTHENTICATED ||
           code == GRPC_INVALID_ARGUMENT || code == GRPC_UNIMPLEMENTED;
}

/* Notes in the folder that the server demands a login which the follower lacks. */
static void follower_note_denial(const struct follower *follower, enum grpc_status code)
{
    const char *text = client_error_text(follower->client);
    char reason[SENTENCE_BYTES];

    if (follower->number == 0 || !is_refusal(code) ||
        (code != GRPC_PERMISSION_DENIED && strstr(text, "user name is empty") == nullptr &&
         strstr(text, "authentication failed") == nullptr))
        return;
    (void)sentence_fail(reason, 0,
                        "%.200s refuses the follower (%.200s), so new writes have no backup. Start "
                        "the follower as root, with --user or --certs",
                        client_endpoint(follower->client), text);
    backup_folder_note_denial(&follower->folder, reason);
}

/* Logs the server's error. Repeated errors are normally suppressed for a while. But the first
 * refusal, such as "permission denied", is logged at once, because the operator must act. */
static void follower_complain_of_server(struct follower *follower, enum grpc_status code)
{
    if (is_refusal(code) && !follower->has_told_refusal) {
        follower->has_told_refusal = true;
        follower->complain_at_ms = 0;
    }
    follower_complain(follower, client_endpoint(follower->client),
                      client_error_text(follower->client));
}

static enum grpc_status follower_stream(struct follower *follower)
{
    Decree__V1__BackupRequest request = DECREE__V1__BACKUP_REQUEST__INIT;
    uint64_t silence_ms = follower->arguments->settings.timeout_ms;
    enum grpc_status code = GRPC_CANCELLED;

    follower->has_message = false;
    follower->needs_digest = follower->is_stranger = false;
    follower->disk_error = 0;
    if (follower_cut_back(follower)) {
        request.wants_extras = true;
        request.cluster_id = follower->cluster_id;
        request.revision = follower->whole.revision;
        request.compacted = follower->whole.compacted;
        if (history_is_digest(follower->whole.proof))
            request.digest = follower->whole.proof;
        code = client_backup_follow(follower->client, &request,
                                    silence_ms > SILENCE_MS ? silence_ms : SILENCE_MS,
                                    follower_take, follower);
    }
    follower->is_stranger |= code == GRPC_OUT_OF_RANGE || code == GRPC_ABORTED;
    (void)follower_cut_back(follower);
    if (follower->whole.revision < follower->job_revision_max)
        follower->job_revision_max = follower->whole.revision;
    return code;
}

static void follower_begin_anew(struct follower *follower, const char *reason)
{
    backup_say("%.*s. A new full snapshot follows, and the old files stay",
               (int)strcspn(reason, ";\n"), reason);
    follower_end_chain(follower);
}

/* Computes the digest that the member can compare, by a test restore. */
static void follower_renew_digest(struct follower *follower)
{
    struct backup_folder *folder = &follower->folder;

    backup_say("%s cannot compare the backup's digest, so a test restore proves the history",
               client_endpoint(follower->client));
    if (backup_renew_digest(folder, &follower->whole, follower->member_compacted) != 0)
        follower_begin_anew(follower, folder->error_text);
}

/* Handles the end of a stream. Returns how long to wait before the next one, in milliseconds. */
static unsigned follower_recover(struct follower *follower, enum grpc_status code,
                                 unsigned pause_ms)
{
    if (follower->has_lost_files) {
        follower_begin_anew(follower, follower->folder.error_text);
        return pause_ms;
    }
    if (follower->disk_error != 0) {
        follower_complain(follower, follower->folder.path, strerror(follower->disk_error));
        return RETRY_MS;
    }
    if (follower->needs_digest) {
        follower_renew_digest(follower);
        return pause_ms;
    }
    if (follower->is_stranger) {
        if (code == GRPC_CANCELLED)
            client_next(follower->client);
        return pause_ms;
    }
    /* The follower has ended the stream itself, to begin the next file or because it has lost
     * the lock. */
    if (code == GRPC_CANCELLED && follower->has_message)
        return follower->file < 0 ? 0 : pause_ms;
    follower_complain_of_server(follower, code);
    return pause_ms;
}

/* Call this when no endpoint has continued the backup, although some have answered. */
static void follower_seek_heir(struct follower *follower)
{
    struct backup_folder *folder = &follower->folder;
    bool had_refused = follower->search.refusal[0] != '\0';
    enum heir_result result = backup_find_heir(&follower->search, folder, follower->client,
                                               &follower->whole);

    if (result == HEIR_FOUND)
        follower_begin_anew(follower, folder->error_text);
    if (result == HEIR_REFUSED && (!had_refused || !follower->has_told_refusal))
        follower->complain_at_ms = 0;
    if (result == HEIR_REFUSED) {
        follower->has_told_refusal = true;
        follower_complain(follower, folder->path, folder->error_text);
    }
}

/* Locks the folder. If another follower holds the lock, this process exits at once. All other
 * failures are retried. Another follower can get the lock at any time, if the folder is deleted and
 * that follower creates it again. */
static void follower_await_lock(struct follower *follower)
{
    int error;

    while ((error = backup_folder_lock(&follower->folder, &follower->lock)) != 0) {
        if (error == DECREE_LOCKED)
            _Exit(command_fail(exit_status(error), "decree backup: %s\n",
                               follower->folder.error_text));
        follower_complain(follower, follower->folder.path, follower->folder.error_text);
        uv_sleep(RETRY_MS);
    }
}

/* Follows the cluster, one stream after another. It gives up only if all servers refuse it
 * before it has ever received a message. Every other error is retried. */
static int follower_run(struct follower *follower)
{
    size_t servers = client_endpoint_count(follower->client), failures = 0, refusals = 0;
    bool has_met_stranger = false;

    assert(servers > 0);
    for (;;) {
        enum grpc_status code = follower_stream(follower);

        /* A member that has too many followers may send one message before it refuses. */
        failures = follower->has_message && !follower->is_stranger &&
                           code != GRPC_RESOURCE_EXHAUSTED
                       ? 0
                       : failures + 1;
        has_met_stranger = failures > 0 && (has_met_stranger || follower->is_stranger);
        follower_note_denial(follower, code);
        refusals = is_refusal(code) ? refusals + 1 : 0;
        if (code == GRPC_UNIMPLEMENTED && refusals == servers && !follower->has_ever_followed)
            return command_fail(
                EXIT_FAILED,
                "decree backup: %s is etcd, or lacks the part 'backup'; use `decree snapshot save`\n",
                client_endpoint(follower->client));
        if (refusals == servers && !follower->has_ever_followed)
            return client_failure(follower->client, code);
        uv_sleep(follower_recover(
            follower, code, failures > 0 && failures % servers == 0 ? RETRY_MS : NEXT_SERVER_MS));
        follower_await_lock(follower);
        if (has_met_stranger && failures % servers == 0)
            follower_seek_heir(follower);
    }
}

/* ---- the start ---- */

/* Reads the newest files of the folder. A newest file that has never had a whole frame is deleted. */
static int follower_read_folder(struct follower *follower)
{
    struct backup_folder *folder = &follower->folder;

    for (;;) {
        int error = backup_folder_read_newest(folder);
        uint64_t number = backup_folder_last_number(folder);

        follower->number = number;
        if (error != 0 || number == 0)
            return error;
        (void)unlink(follower_path(follower, BACKUP_SNAPSHOT ".part").text);
        if (number == backup_moments_end(&folder->moments).file || number == folder->damaged_file ||
            number == folder->last_snapshot || number == folder->marker.file)
            return 0;
        if (unlink(follower_path(follower, BACKUP_CHANGES).text) != 0)
            return sentence_fail(folder->error_text, DECREE_IO, "cannot delete '%.500s': %s",
                                 follower_path(follower, BACKUP_CHANGES).text, strerror(errno));
    }
}

/* Prepares to continue the backup that the folder already has. If the newest file is damaged or
 * missing, a new chain of files begins. If that file is only truncated, the follower fetches the
 * lost changes again. */
static int follower_resume(struct follower *follower)
{
    const struct backup_moments *moments = &follower->folder.moments;
    const struct backup_chain *chain;

    if (moments->span_count > 0)
        follower->copy_ms = moments->spans[moments->span_count - 1].last.time_ms;
    backup_begin_search(&follower->search, &follower->folder);
    if (follower->number == 0)
        return 0;
    if (follower->folder.damaged_file == follower->number ||
        backup_moments_end(moments).file != follower->number) {
        backup_say(
            "'%s' is damaged or missing. A new full snapshot follows, and the old files stay",
            follower_path(follower, BACKUP_CHANGES).text);
        return 0;
    }
    chain = &moments->chains[moments->chain_count - 1];
    follower->cluster_id = chain->owner.cluster_id;
    follower->first_revision = chain->first_revision;
    follower->written = follower->whole = follower->synced = chain->last;
    if (chain->first_revision != 0)
        follower->base = moments->bases[moments->base_count - 1];
    follower->base_at_ms = backup_steady_ms() - (moments->followed_ms - follower->base.followed_ms);
    follower->file = open(follower_path(follower, BACKUP_CHANGES).text, O_WRONLY | O_CLOEXEC);
    if (follower->file >= 0) {
        /* The next message begins a file of the present format. */
        if (moments->version < BACKUP_FORMAT && follower_cut_back(follower))
            follower_close_file(follower);
        return 0;
    }
    return sentence_fail(follower->folder.error_text, DECREE_IO, "cannot write '%.500s': %s",
                         follower_path(follower, BACKUP_CHANGES).text, strerror(errno));
}

int backup_follow(const struct backup_arguments *arguments)
{
    static struct follower follower;
    int error, status;

    follower = (struct follower){
        .arguments = arguments, .folder.path = arguments->folder, .file = -1, .lock = -1};
    status = client_connect(&arguments->settings, &follower.client);
    if (status != EXIT_OK)
        return status;
    (void)umask(077);
    (void)signal(SIGXFSZ, SIG_IGN);
    command_end_on_signal();
    error = backup_folder_lock(&follower.folder, &follower.lock);
    if (error == 0)
        error = follower_read_folder(&follower);
    if (error == 0)
        error = follower_resume(&follower);
    status = error == 0 ? follower_run(&follower)
                        : command_fail(exit_status(error), "decree backup: %s\n",
                                       follower.folder.error_text);
    client_free(follower.client);
    return status;
}
