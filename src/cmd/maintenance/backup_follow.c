/* SPDX-License-Identifier: MIT */
/* backup_follow.c -- decree backup --follow: appends each message of decree.v1.Backup to the newest file as a frame.
 *
 * All decisions are made at a checked message, which comes once a second: the file is synced, a full snapshot is begun or named,
 * and the next file is begun. When a stream ends, the file is cut back to its last whole frame, or after an error of the disk to
 * its last synced one. The next stream continues from there.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>
#include <uv.h>

#include "backup_commands.h"
#include "backup_full.h"
#include "backup_text.h"
#include "client_backup.h"
#include "client_connection.h"
#include "exit_status.h"
#include "fs_util.h"

#define SILENCE_MS 10000u
#define RETRY_MS 500u
#define NEXT_SERVER_MS 20u
#define FULL_RETRY_MS_MIN 2000
#define FULL_RETRY_MS_MAX 300000
#define CHANGES_BYTES_MIN ((uint64_t)64 << 20) /* that make a new full snapshot worth its cost */
#define REPEAT_MS 60000                        /* of a complaint */
#define REPORT_MS 600000
#define TRIM_MS 60000
#define KEPT_BYTES ((size_t)1 << 20)

struct follower {
    const struct backup_arguments *arguments;
    struct backup_folder folder;
    struct client *client;
    struct byte_buffer out;

    uint64_t cluster_id; /* 0: the next stream begins a new chain */
    uint64_t number;     /* of the newest file */
    int file;            /* -1: the next message begins a new one */
    struct backup_place written, whole, synced;
    int disk_error; /* an errno */

    struct full_job job;
    struct backup_base base; /* the newest; of this file if it has its number */
    int64_t first_revision;  /* that the chain can restore; 0: none yet */
    int64_t copy_ms;         /* the time of the newest moment that can be restored; 0: none */
    int64_t clock_offset_ms; /* at most the member's clock plus this is the steady clock here */
    bool has_message, is_announced, has_ever_followed, has_told_refusal;
    int64_t full_at_ms, full_retry_ms, trim_at_ms, report_at_ms, complain_at_ms; /* steady */
};

static int64_t steady_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}

static struct backup_path follower_path(const struct follower *follower, const char *ending)
{
    return backup_path(follower->folder.path, follower->number, ending);
}

static void follower_trim(struct follower *follower)
{
    if (steady_ms() < follower->trim_at_ms)
        return;
    follower->trim_at_ms = steady_ms() + TRIM_MS;
    backup_folder_trim(&follower->folder, backup_now_ms() - follower->arguments->keep_ms);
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
    struct backup_header header = {follower->number + 1, cluster_id, follower->whole.sum};
    struct backup_path path = backup_path(follower->folder.path, header.number, BACKUP_CHANGES);
    struct fs *fs = fs_system();

    follower->file = open(path.text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (follower->file < 0)
        return follower_check_disk(follower, -errno);
    follower->written.end = 0;
    if (!follower_flush(follower, backup_header_write(&follower->out, &header)) ||
        !follower_sync(follower) ||
        !follower_check_disk(follower, fs->ops->sync_directory(fs, follower->folder.path))) {
        follower_close_file(follower);
        (void)unlink(path.text);
        return false;
    }
    follower->number = header.number;
    follower->cluster_id = cluster_id;
    follower->synced = follower->whole = follower->written;
    return true;
}

static bool follower_append(struct follower *follower, const struct backup_frame *frame)
{
    if (!follower_flush(follower, backup_frame_write(&follower->out, frame, follower->written.sum)))
        return false;
    if ((frame->flags & BACKUP_WHOLE) != 0) {
        follower->written.revision = frame->revision;
        follower->written.proof = frame->proof;
        follower->written.time_ms = frame->time_ms;
        follower->whole = follower->written;
    }
    return true;
}

/* After a failed sync nobody knows what the disk has, so all that is not synced is written again. */
static bool follower_cut_back(struct follower *follower)
{
    if (follower->disk_error != 0)
        follower->whole = follower->synced;
    follower->written = follower->whole;
    if (follower->file < 0)
        return true;
    if (ftruncate(follower->file, (off_t)follower->whole.end) != 0)
        return follower_check_disk(follower, -errno);
    return follower_sync(follower);
}

static void follower_end_chain(struct follower *follower)
{
    full_job_cancel(&follower->job);
    follower_close_file(follower);
    if (follower->whole.end == BACKUP_HEADER_BYTES &&
        unlink(follower_path(follower, BACKUP_CHANGES).text) == 0)
        follower->number--;
    follower->written = follower->whole = follower->synced = (struct backup_place){0};
    follower->cluster_id = 0;
    follower->first_revision = follower->full_at_ms = 0;
}

/* ---- full snapshots ---- */

static void follower_postpone_full(struct follower *follower)
{
    int64_t wait_ms = follower->full_retry_ms > 0 ? 2 * follower->full_retry_ms : FULL_RETRY_MS_MIN;

    follower->full_retry_ms = wait_ms < FULL_RETRY_MS_MAX ? wait_ms : FULL_RETRY_MS_MAX;
    follower->full_at_ms = steady_ms() + follower->full_retry_ms;
}

static void follower_begin_full(struct follower *follower)
{
    struct full_job *job = &follower->job;

    if (job->is_running || steady_ms() < follower->full_at_ms)
        return;
    job->path = follower_path(follower, BACKUP_SNAPSHOT);
    job->cluster_id = follower->cluster_id;
    job->revision_min = follower->whole.revision;
    if (!full_job_start(job, &follower->arguments->settings, client_endpoint(follower->client)))
        follower_postpone_full(follower);
}

/* Comes after a whole frame, and repeats its position. */
static bool follower_name_full(struct follower *follower, struct backup_frame frame)
{
    const struct backup_full *full = &follower->job.full;
    uint8_t body[BACKUP_FULL_BYTES];

    if (!full_job_end(&follower->job)) {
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
    follower->full_retry_ms = follower->trim_at_ms = 0;
    if (follower->first_revision == 0)
        follower->first_revision = full->revision;
    backup_say("saved a full snapshot of revision %" PRId64 " with %" PRIu64 " bytes as '%s'",
               full->revision, full->bytes, follower->job.path.text);
    return true;
}

static bool follower_is_full_due(const struct follower *follower)
{
    uint64_t bytes = follower->whole.end;

    return follower->whole.revision >= follower->base.full.revision &&
           ((bytes > follower->base.full.bytes && bytes > CHANGES_BYTES_MIN) ||
            follower->whole.time_ms - follower->base.time_ms >= follower->arguments->full_every_ms);
}

/* ---- messages ---- */

/* The time at which the member has made the message, by the clock here. The quickest message so far gives the offset, so a pause
 * of this process shifts no change to a later time. The offset may grow by 1 ms a second, for clocks of different speeds. */
static int64_t follower_time_of(struct follower *follower, const Decree__V1__BackupChanges *changes)
{
    int64_t offset_ms = steady_ms() - (int64_t)(changes->clock_ms & (UINT64_MAX >> 2)), time_ms;

    follower->clock_offset_ms += changes->is_checked != 0;
    if (!follower->has_message || offset_ms < follower->clock_offset_ms)
        follower->clock_offset_ms = offset_ms;
    time_ms = backup_now_ms() - (offset_ms - follower->clock_offset_ms);
    return time_ms > 0 ? time_ms : 0;
}

static void follower_report(struct follower *follower)
{
    if (follower->first_revision == 0 || follower->whole.revision < follower->first_revision)
        return;
    follower->copy_ms = follower->whole.time_ms;
    follower->complain_at_ms = 0;
    follower->has_told_refusal = false;
    if (follower->is_announced && steady_ms() < follower->report_at_ms)
        return;
    follower->is_announced = true;
    follower->report_at_ms = steady_ms() + REPORT_MS;
    backup_say("following %s; the newest copy is %s old, at revision %" PRId64,
               client_endpoint(follower->client),
               backup_age_text(backup_now_ms() - follower->copy_ms).text, follower->whole.revision);
}

/* Returns false to end the stream. */
static bool follower_on_check(struct follower *follower, const struct backup_frame *frame)
{
    if (!follower_sync(follower) ||
        (follower->job.is_running && atomic_load(&follower->job.is_done) &&
         !follower_name_full(follower, *frame)))
        return false;
    follower_report(follower);
    if (follower->base.file != follower->number) {
        follower_begin_full(follower);
    } else if (follower_is_full_due(follower)) {
        follower_close_file(follower);
        return false;
    }
    follower_trim(follower);
    return true;
}

static bool follower_take(void *context, const Decree__V1__BackupChanges *changes)
{
    struct follower *follower = context;
    bool is_checked = changes->is_checked && changes->is_whole;
    struct backup_frame frame = {
        .flags = (changes->is_whole ? BACKUP_WHOLE : 0u) | (changes->is_late ? BACKUP_LATE : 0u) |
                 (is_checked ? BACKUP_CHECKED : 0u) | (follower->has_message ? 0u : BACKUP_FIRST),
        .time_ms = follower_time_of(follower, changes),
        .revision = changes->revision,
        .compacted = changes->compacted,
        .proof = changes->proof,
        .body = {changes->entries.data, changes->entries.len}};

    follower->has_message = follower->has_ever_followed = true;
    if (follower->file < 0 && !follower_begin_file(follower, changes->cluster_id))
        return false;
    return follower_append(follower, &frame) &&
           (!is_checked || follower_on_check(follower, &frame));
}

/* ---- streams ---- */

static void follower_complain(struct follower *follower, const char *where, const char *reason)
{
    follower->is_announced = false;
    if (steady_ms() < follower->complain_at_ms)
        return;
    follower->complain_at_ms = steady_ms() + REPEAT_MS;
    if (follower->copy_ms == 0)
        backup_say("%s: %s. There is no copy yet; trying again", where, reason);
    else
        backup_say("%s: %s. The newest copy is %s old; trying again", where, reason,
                   backup_age_text(backup_now_ms() - follower->copy_ms).text);
}

static bool is_refusal(enum grpc_status code)
{
    return code == GRPC_PERMISSION_DENIED || code == GRPC_UNAUTHENTICATED ||
           code == GRPC_INVALID_ARGUMENT || code == GRPC_UNIMPLEMENTED;
}

/* A refusal needs the operator, so an earlier complaint must not hide it. */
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
    follower->disk_error = 0;
    if (follower_cut_back(follower)) {
        request.cluster_id = follower->cluster_id;
        request.revision = follower->whole.revision;
        request.proof = follower->whole.proof;
        code = client_backup_follow(follower->client, &request,
                                    silence_ms > SILENCE_MS ? silence_ms : SILENCE_MS,
                                    follower_take, follower);
    }
    (void)follower_cut_back(follower);
    return code;
}

/* Once it has followed, it outlasts every error. Before, it ends if all servers refuse it. */
static int follower_run(struct follower *follower)
{
    size_t servers = client_endpoint_count(follower->client), failures = 0, refusals = 0;

    assert(servers > 0);
    for (;;) {
        enum grpc_status code = follower_stream(follower);

        failures = follower->has_message ? 0 : failures + 1;
        refusals = is_refusal(code) ? refusals + 1 : 0;
        if (code == GRPC_UNIMPLEMENTED && refusals == servers && !follower->has_ever_followed)
            return command_fail(EXIT_FAILED,
                                "decree backup: %s is etcd, or a release before 0.3.0; use `decree "
                                "snapshot save`\n",
                                client_endpoint(follower->client));
        if (refusals == servers && !follower->has_ever_followed)
            return client_failure(follower->client, code);
        if (follower->disk_error != 0) {
            follower_complain(follower, follower->folder.path, strerror(follower->disk_error));
            uv_sleep(RETRY_MS);
        } else if ((code == GRPC_OUT_OF_RANGE || code == GRPC_ABORTED) &&
                   follower->cluster_id != 0) {
            backup_say("%s: %s. A new full snapshot follows, and the old files stay",
                       client_endpoint(follower->client), client_error_text(follower->client));
            follower->is_announced = false;
            follower_end_chain(follower);
            continue;
        } else if (code == GRPC_CANCELLED && follower->file < 0 && follower->has_message) {
            continue; /* the next file begins */
        } else {
            follower_complain_of_server(follower, code);
        }
        follower_trim(follower);
        uv_sleep(failures > 0 && failures % servers == 0 ? RETRY_MS : NEXT_SERVER_MS);
    }
}

/* ---- the start ---- */

/* A newest file without a whole frame is deleted. A damaged one stays as it is, and a new chain begins after it. */
static int follower_read_folder(struct follower *follower)
{
    struct backup_folder *folder = &follower->folder;
    const struct backup_moments *moments = &folder->moments;

    for (;;) {
        int error = backup_folder_read_newest(folder);

        follower->number = folder->count > 0 ? folder->numbers[folder->count - 1] : 0;
        if (error != 0 || folder->count == 0)
            return error;
        (void)unlink(follower_path(follower, BACKUP_SNAPSHOT ".part").text);
        if (folder->damaged_file == follower->number ||
            (moments->chain_count > 0 &&
             moments->chains[moments->chain_count - 1].last.file == follower->number))
            return 0;
        (void)unlink(follower_path(follower, BACKUP_SNAPSHOT).text);
        if (unlink(follower_path(follower, BACKUP_CHANGES).text) != 0)
            return sentence_fail(folder->sentence, DECREE_IO, "cannot delete '%.500s': %s",
                                 follower_path(follower, BACKUP_CHANGES).text, strerror(errno));
    }
}

static int follower_resume(struct follower *follower)
{
    const struct backup_moments *moments = &follower->folder.moments;
    const struct backup_chain *chain;

    if (moments->span_count > 0)
        follower->copy_ms = moments->spans[moments->span_count - 1].last.time_ms;
    if (follower->number == 0 || follower->folder.damaged_file == follower->number)
        return 0;
    chain = &moments->chains[moments->chain_count - 1];
    follower->cluster_id = chain->cluster_id;
    follower->first_revision = chain->first_revision;
    follower->written = follower->whole = follower->synced = chain->last;
    if (moments->base_count > 0)
        follower->base = moments->bases[moments->base_count - 1];
    follower->file = open(follower_path(follower, BACKUP_CHANGES).text, O_WRONLY | O_CLOEXEC);
    if (follower->file >= 0)
        return 0;
    return sentence_fail(follower->folder.sentence, DECREE_IO, "cannot write '%.500s': %s",
                         follower_path(follower, BACKUP_CHANGES).text, strerror(errno));
}

int backup_follow(const struct backup_arguments *arguments)
{
    static struct follower follower;
    int error, status;

    follower = (struct follower){
        .arguments = arguments, .folder.path = arguments->folder, .file = -1};
    status = client_connect(&arguments->settings, &follower.client);
    if (status != EXIT_OK)
        return status;
    (void)umask(077);
    (void)signal(SIGXFSZ, SIG_IGN);
    command_end_on_signal();
    error = backup_folder_lock(&follower.folder);
    if (error == 0)
        error = follower_read_folder(&follower);
    if (error == 0)
        error = follower_resume(&follower);
    status = error == 0 ? follower_run(&follower)
                        : command_fail(exit_status(error), "decree backup: %s\n",
                                       follower.folder.sentence);
    client_free(follower.client);
    return status;
}
