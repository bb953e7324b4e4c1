/* SPDX-License-Identifier: MIT */
/* journal_jobs.c -- carries out the journal's jobs on its files; see journal_jobs.h. */
#include "journal_jobs.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "arithmetic.h"
#include "checksum.h"
#include "directory.h"
#include "disk_journal_inside.h"
#include "file_watch.h"
#include "fs_util.h"
#include "journal.h"
#include "member_event.h"
#include "members_file.h"

/* One check looks at no more files than this, so a process with many groups stays cheap. */
#define CHECKED_FILES_MAX 512u

static void log_store_error(const struct journal_jobs *jobs, enum decree_log_level level,
                            const char *event, const struct store_error *error)
{
    if (error->system_errno == JOURNAL_FILE_LOST) /* No system call has returned this number. */
        logger_write(jobs->options.logger, level, event, "reason=\"%s\"", error->text);
    else
        logger_write(jobs->options.logger, level, event, "errno=%d reason=\"%s\"",
                     error->system_errno, error->text);
}

static void log_failure(const struct journal_jobs *jobs, const char *event, const struct job *job)
{
    log_store_error(jobs, DECREE_LOG_WARN, event, &job->error);
}

static void log_way_of_writes(struct journal_jobs *jobs)
{
    const char *file_system = disk_journal_file_system(jobs->disk);
    const struct logger *logger = jobs->options.logger;

    jobs->is_direct = disk_journal_is_direct(jobs->disk);
    if (jobs->is_direct)
        log_info(logger, "journal_writes", "way=direct file_system=%s", file_system);
    else if (file_system[0] == '\0')
        log_info(logger, "journal_writes", "way=cached");
    else
        log_info(
            logger, "journal_writes",
            "way=cached file_system=%s reason=\"direct writes are not known to be durable here, "
            "so a sync follows each batch\"",
            file_system);
}

/* ---- the files that a restart needs ---- */

static void jobs_watch(const struct journal_jobs *jobs, const char *name, unsigned flags)
{
    file_watch_add(jobs->options.watch, jobs->place.directory, name, flags);
}

/* Only the journal that checks the files writes them again, because its writer has no rival. */
static void jobs_watch_small(const struct journal_jobs *jobs, const char *name, unsigned flags)
{
    jobs_watch(jobs, name, jobs->checks_files ? flags | FILE_KEPT : flags);
}

static void jobs_unwatch(const struct journal_jobs *jobs, const char *name)
{
    file_watch_drop(jobs->options.watch, jobs->place.directory, name);
}

/* All new frames may lie in the one block that each direct write repeats. So the last full block of
 * frames from before the start is a sample too. */
static void jobs_watch_current(const struct journal_jobs *jobs, const char *name, bool is_start)
{
    uint64_t end = jobs->disk->offset / FS_BLOCK_BYTES * FS_BLOCK_BYTES;

    jobs_watch(jobs, name, 0);
    file_watch_change(jobs->options.watch, jobs->place.directory, name,
                      jobs->checks_files ? FILE_OPEN : 0, jobs->disk->file_id);
    if (is_start && end > SEGMENT_FRAMES_AT)
        file_watch_sample(jobs->options.watch, jobs->place.directory, name, end - FS_BLOCK_BYTES);
}

/* Brings the watched segments up to date. Call it before a cut, with the cut's lsn, and after any
 * job that may begin a segment. It uses the disk only if the segments have changed. */
static void jobs_watch_segments(struct journal_jobs *jobs, decree_lsn needed_lsn)
{
    struct journal_files old = jobs->watched, now = disk_journal_files(jobs->disk, needed_lsn);
    char name[FS_NAME_MAX];

    jobs->watched = now;
    if (old.first == now.first && old.current == now.current && old.last == now.last)
        return;
    for (uint64_t number = old.first != 0 ? old.first : now.first; number <= now.last; number++) {
        segment_name(name, number);
        if (number >= old.current && number < now.current)
            file_watch_change(jobs->options.watch, jobs->place.directory, name, 0, 0);
        if (number < now.first)
            jobs_unwatch(jobs, name);
        if (number == now.current && number != old.current)
            jobs_watch_current(jobs, name, old.first == 0);
        else if (number >= now.first && number > old.last)
            jobs_watch(jobs, name, number < now.current ? FILE_SEALED : FILE_SPARE);
    }
}

/* Gives the watch the header of the frame that was just written, which no older copy has. */
static void jobs_watch_frame(const struct journal_jobs *jobs)
{
    const struct disk_journal *disk = jobs->disk;
    char name[FS_NAME_MAX];

    if (jobs->options.watch == NULL)
        return;
    segment_name(name, disk->segment);
    file_watch_expect(
        jobs->options.watch, jobs->place.directory, name,
        (struct file_sample){.offset = disk->offset - frame_align(disk->frame.bytes),
                             .sum = checksum(disk->frame.buffer, DISK_FRAME_HEADER_BYTES, 0),
                             .bytes = DISK_FRAME_HEADER_BYTES,
                             .is_direct = disk_journal_is_direct(disk)});
}

/* Writes the name of the latest checkpoint. Returns false if there is none. */
static bool jobs_name_checkpoint(struct journal_jobs *jobs, char name[static FS_NAME_MAX])
{
    uint64_t number = atomic_load(&jobs->checkpoint_number);

    if (number != 0)
        fs_numbered_name(name, number, CHECKPOINT_ENDING);
    return number != 0;
}

/* Watches this checkpoint in the place of the previous one. 0 stands for none. */
static void jobs_watch_checkpoint(struct journal_jobs *jobs, uint64_t number, unsigned flags)
{
    char name[FS_NAME_MAX];

    if (jobs_name_checkpoint(jobs, name))
        jobs_unwatch(jobs, name);
    atomic_store(&jobs->checkpoint_number, number);
    if (jobs_name_checkpoint(jobs, name))
        jobs_watch(jobs, name, jobs->checks_files ? flags | FILE_RENEWABLE : flags);
}

static void jobs_watch_all(struct journal_jobs *jobs)
{
    char path[FS_PATH_MAX];

    if (jobs->checks_files) {
        jobs->options.watch->logger = jobs->options.logger;
        disk_journal_path(jobs->disk, jobs->disk->segment, path);
        jobs->disk->file_id = max_u64(fs_file_id(jobs->place.fs, path), 1);
        jobs_watch(jobs, END_MARKER_NAME, FILE_SPARE | FILE_OPEN);
        jobs_watch(jobs, LOCK_NAME, FILE_LOCK);
    }
    jobs_watch_small(jobs, IDENTITY_NAME, 0);
    jobs_watch_small(jobs, MEMBERS_NAME, FILE_OPTIONAL);
    if (jobs->options.other_file != NULL)
        jobs_watch(jobs, jobs->options.other_file, FILE_OPTIONAL);
    jobs_watch_segments(jobs, 0);
    jobs_watch_checkpoint(jobs, jobs->watched.loaded_checkpoint, FILE_OPTIONAL);
}

static void jobs_unwatch_all(struct journal_jobs *jobs)
{
    const char *const names[] = {
        IDENTITY_NAME, MEMBERS_NAME, END_MARKER_NAME, LOCK_NAME, jobs->options.other_file, NULL};
    char name[FS_NAME_MAX];

    for (size_t i = 0; names[i] != NULL; i++)
        jobs_unwatch(jobs, names[i]);
    for (uint64_t number = jobs->watched.first; number <= jobs->watched.last; number++) {
        segment_name(name, number);
        jobs_unwatch(jobs, name);
    }
    jobs_watch_checkpoint(jobs, 0, 0);
}

static int run_check(struct journal_jobs *jobs, struct job *job)
{
    struct file_watch *watch = jobs->options.watch;
    char name[FS_NAME_MAX];
    bool has_checkpoint = jobs_name_checkpoint(jobs, name);
    bool was_missing = has_checkpoint && file_watch_misses(watch, jobs->place.directory, name);
    bool had_loss = file_watch_has_loss(watch);
    unsigned alarms = atomic_load(&watch->alarms);
    int result = file_watch_check(watch, CHECKED_FILES_MAX, &job->error);

    job->outcome.wants_renewal = atomic_load(&watch->alarms) != alarms;
    if (result == 0 && had_loss)
        log_info(jobs->options.logger, "files_back", "path=%s effect=\"the member votes again\"",
                 jobs->place.directory);
    if (result != 0 || !has_checkpoint)
        return result;
    job->outcome.is_damaged = file_watch_misses(watch, jobs->place.directory, name);
    if (job->outcome.is_damaged && !was_missing)
        log_warn(jobs->options.logger, "checkpoint_missing",
                 "path=%s/%s effect=\"the member writes a new one\" hint=\"find out what changes "
                 "files in this folder\"",
                 jobs->place.directory, name);
    return 0;
}

/* Gives up a prepared segment that is missing. It has no records, and the journal makes another. */
static int renew_next_segment(struct journal_jobs *jobs, struct store_error *error)
{
    struct disk_journal *disk = jobs->disk;
    const struct directory directory = disk_journal_directory(disk, error);
    char name[FS_NAME_MAX];
    int result;

    segment_name(name, disk->segment_last);
    if (disk->segment_last == disk->segment ||
        !file_watch_misses(jobs->options.watch, directory.path, name))
        return 0;
    if ((result = directory_remove(&directory, name)) != 0)
        return result;
    jobs_unwatch(jobs, name);
    jobs->watched.last = --disk->segment_last;
    log_info(jobs->options.logger, "file_renewed", "path=%s/%s", directory.path, name);
    return 0;
}

static int renew_current_segment(struct journal_jobs *jobs, struct store_error *error)
{
    char name[FS_NAME_MAX];
    int result;

    segment_name(name, jobs->disk->segment);
    if (!file_watch_misses(jobs->options.watch, jobs->place.directory, name))
        return 0;
    if ((result = disk_journal_follow(jobs->disk, error)) != 0)
        return result;
    jobs_watch_current(jobs, name, false);
    log_info(jobs->options.logger, "file_renewed", "path=%s/%s", jobs->place.directory, name);
    return 0;
}

static int renew_end_marker(struct journal_jobs *jobs, struct store_error *error)
{
    struct disk_journal *disk = jobs->disk;
    struct end_marker_file file = {.fs = NULL};
    int result;

    if (!file_watch_misses(jobs->options.watch, disk->directory, END_MARKER_NAME))
        return 0;
    if ((result = disk_journal_sync(disk, error)) != 0)
        return result;
    if ((result = end_marker_open(&file, disk->fs, disk->directory, jobs->place.incarnation)) != 0)
        return fs_fail(error, result, "make the file " END_MARKER_NAME " in", disk->directory);
    end_marker_close(&disk->end_marker);
    disk->end_marker = file;
    if ((result = end_marker_write_both(&disk->end_marker, disk_journal_end_mark(disk), true)) !=
            0 ||
        (result = disk->fs->ops->sync_directory(disk->fs, disk->directory)) != 0)
        return fs_fail(error, result, "write the file " END_MARKER_NAME " in", disk->directory);
    jobs_unwatch(jobs, END_MARKER_NAME);
    jobs_watch(jobs, END_MARKER_NAME, FILE_SPARE | FILE_OPEN);
    log_info(jobs->options.logger, "file_renewed", "path=%s/" END_MARKER_NAME, disk->directory);
    return 0;
}

/* Nothing is written into a folder that lacks the journal, or that another process has locked. */
static int run_renew(struct journal_jobs *jobs, struct job *job)
{
    char path[FS_PATH_MAX];
    int result;

    disk_journal_path(jobs->disk, jobs->disk->segment, path);
    if (fs_file_id(jobs->place.fs, path) == 0)
        return 0;
    if ((result = file_watch_renew(jobs->options.watch, FILE_LOCK, &job->error)) == 0 &&
        (result = renew_current_segment(jobs, &job->error)) == 0 &&
        (result = file_watch_renew(jobs->options.watch, FILE_KEPT, &job->error)) == 0 &&
        (result = renew_next_segment(jobs, &job->error)) == 0)
        result = renew_end_marker(jobs, &job->error);
    if (result != 0 && !jobs->renewal_fails && !job->error.fatal)
        log_failure(jobs, "file_not_renewed", job);
    jobs->renewal_fails = result != 0;
    return result;
}

/* ---- beginning and end ---- */

void jobs_init(struct journal_jobs *jobs, struct disk_journal *disk,
               const struct journal_thread_options *options, bool checks_files,
               struct schedule_start *ret_start)
{
    uint64_t dropped = disk_journal_dropped_bytes(disk);
    decree_lsn lsn = disk_journal_synced_lsn(disk);

    assert(lsn == disk_journal_written_lsn(disk));
    *jobs = (struct journal_jobs){.options = *options, .disk = disk, .checks_files = checks_files};
    disk_journal_checkpoint_place(disk, &jobs->place);
    jobs_watch_all(jobs);
    if (dropped > 0)
        log_warn(options->logger, "journal_tail_dropped",
                 "lsn=%" PRIu64 " bytes=%" PRIu64 " reason=\"the last write was cut off\"", lsn,
                 dropped);
    log_info(options->logger, "journal_open", "lsn=%" PRIu64, lsn);
    log_way_of_writes(jobs);
    *ret_start = (struct schedule_start){
        .lsn = lsn,
        .needed_lsn = disk_journal_needed_lsn(disk),
        .checkpoint_bytes = disk_journal_checkpoint_bytes(disk),
        .state.is_permitted = disk_journal_permits_checkpoints(disk),
        .is_direct = jobs->is_direct,
        .is_flushed = options->is_flushed};
    disk_journal_measure(disk, &ret_start->state.sizes);
}

void jobs_release(struct journal_jobs *jobs)
{
    struct store_error ignored;

    if (jobs->checks_files && !file_watch_has_loss(jobs->options.watch))
        (void)disk_journal_follow(jobs->disk, &ignored);
    jobs_unwatch_all(jobs);
    segment_abandon(&jobs->segment);
    checkpoint_writer_abandon(&jobs->checkpoint);
    checkpoint_reader_close(&jobs->sending);
}

/* ---- records ---- */

static int run_write(struct journal_jobs *jobs, struct job *job)
{
    const struct decree_record *records = job->u.write.records;
    struct job_outcome *outcome = &job->outcome;
    int result;

    outcome->lacks_segment = job->u.write.has_order &&
                             disk_journal_needs_segment(jobs->disk, records, job->u.write.count);
    if (outcome->lacks_segment)
        return 0;
    result = disk_journal_write(jobs->disk, records, job->u.write.count, &outcome->count,
                                &job->error);
    assert(result != 0 || outcome->count <= job->u.write.count);
    jobs_watch_segments(jobs, 0);
    if (result == 0)
        jobs_watch_frame(jobs);
    else if (!jobs->checks_files && !job->error.fatal) /* This journal gets no JOB_RENEW. */
        (void)renew_next_segment(jobs, &job->error);
    outcome->bytes = disk_journal_frame_bytes(jobs->disk);
    outcome->wants_segment = disk_journal_wants_segment(jobs->disk);
    outcome->is_direct = disk_journal_is_direct(jobs->disk);
    if (outcome->is_direct != jobs->is_direct)
        log_way_of_writes(jobs);
    return result;
}

static int run_sync(struct journal_jobs *jobs, struct job *job)
{
    int result = disk_journal_sync(jobs->disk, &job->error);

    disk_journal_measure(jobs->disk, &job->outcome.sizes);
    return result;
}

bool jobs_begin_direct(struct journal_jobs *jobs, struct job *job)
{
    assert(job->type == JOB_DIRECT);
    job->outcome.result = disk_journal_begin(jobs->disk, job->u.write.records, job->u.write.count,
                                             jobs->options.wake_descriptor);
    return job->outcome.result != 0;
}

bool jobs_end_direct(struct journal_jobs *jobs, struct job *job, bool wait)
{
    struct job_outcome *outcome = &job->outcome;

    assert(job->type == JOB_DIRECT);
    outcome->result = disk_journal_end(jobs->disk, job->u.write.records, wait, &outcome->count);
    if (outcome->count == 0)
        return outcome->result != 0;
    jobs_watch_frame(jobs);
    outcome->bytes = disk_journal_frame_bytes(jobs->disk);
    outcome->wants_segment = disk_journal_wants_segment(jobs->disk);
    disk_journal_measure(jobs->disk, &outcome->sizes);
    return true;
}

/* A sync may have failed because its file is gone, so this first looks for lost files. */
static int run_fail(struct journal_jobs *jobs, struct job *job)
{
    int result = file_watch_check(jobs->options.watch, CHECKED_FILES_MAX, &job->error);
    const struct store_error *error = result != 0 ? &job->error : job->u.failure;

    job->error.fatal = true;
    disk_journal_abandon(jobs->disk, error);
    log_store_error(jobs, DECREE_LOG_ERROR,
                    error->code == DECREE_NOMEM || result != 0 ? "journal_failed"
                                                               : "journal_sync_failed",
                    error);
    if (jobs->options.fatal != NULL)
        jobs->options.fatal(jobs->options.fatal_context, error->text);
    return result;
}

/* ---- the writer's other files ---- */

static int write_members(struct journal_jobs *jobs, struct job *job)
{
    int result;

    if (job->u.members.members.binding && !identity_has(&jobs->disk->identity, IDENTITY_MEMBERS))
        jobs_unwatch(jobs, IDENTITY_NAME);
    jobs_unwatch(jobs, MEMBERS_NAME);
    result = members_file_write(jobs->disk, &job->u.members.members, &job->error);
    jobs_watch_small(jobs, IDENTITY_NAME, 0);
    jobs_watch_small(jobs, MEMBERS_NAME, result == 0 ? 0 : FILE_OPTIONAL);
    return result;
}

static int run_members(struct journal_jobs *jobs, struct job *job)
{
    int result;

    assert(job->u.members.after <= disk_journal_synced_lsn(jobs->disk));
    result = write_members(jobs, job);
    /* The watch cannot renew a file that was deleted before it could read it. */
    if (result == 0 && file_watch_misses(jobs->options.watch, jobs->place.directory, MEMBERS_NAME))
        result = write_members(jobs, job);
    if (result != 0 && !jobs->members_fail && !job->error.fatal)
        log_failure(jobs, "members_not_stored", job);
    jobs->members_fail = result != 0;
    return result;
}

static int run_permit(struct journal_jobs *jobs, struct job *job)
{
    int result;

    if (!disk_journal_permits_checkpoints(jobs->disk))
        jobs_unwatch(jobs, IDENTITY_NAME);
    result = disk_journal_permit_checkpoints(jobs->disk, &job->error);
    jobs_watch_small(jobs, IDENTITY_NAME, 0);
    if (result != 0 && !job->error.fatal)
        log_warn(jobs->options.logger, "checkpoints_not_permitted", "reason=\"%s\"",
                 job->error.text);
    return result;
}

static void run_cut(struct journal_jobs *jobs, struct job *job)
{
    const struct cut_order *order = &job->u.cut;
    struct job_outcome *outcome = &job->outcome;
    uint64_t bytes;

    if (order->first_lsn != 0)
        disk_journal_appended_again(jobs->disk, order->again_bytes);
    jobs_watch_segments(jobs, order->first_lsn);
    disk_journal_keep_spares(jobs->disk, order->spare_bytes);
    outcome->bytes = bytes = disk_journal_cut(jobs->disk, order->first_lsn, order->tail_bytes);
    while (job->type == JOB_MAKE_ROOM && bytes > 0)
        outcome->bytes += bytes = disk_journal_cut(jobs->disk, 0, order->tail_bytes);
    disk_journal_measure(jobs->disk, &outcome->sizes);
    if (job->type == JOB_CUT && outcome->bytes > 0) {
        jobs->cut_bytes += outcome->bytes;
    } else if (outcome->bytes > 0) {
        log_warn(jobs->options.logger, "journal_tail_deleted",
                 "bytes=%" PRIu64 " reason=\"the disk is full, or nearly\"", outcome->bytes);
    } else if (jobs->cut_bytes > 0) {
        log_info(jobs->options.logger, "journal_cut",
                 "lsn=%" PRIu64 " deleted_bytes=%" PRIu64 " left_bytes=%" PRIu64,
                 disk_journal_needed_lsn(jobs->disk), jobs->cut_bytes, outcome->sizes.bytes);
        jobs->cut_bytes = 0;
    }
}

/* ---- reading for peers; a peer without an answer asks again ---- */

void journal_answer_free(struct journal_answer *answer)
{
    for (uint32_t i = 0; i < answer->count; i++)
        decree_value_unref(answer->pvalues[i].command.value);
    decree_value_unref(answer->piece.value);
    free(answer);
}

static struct journal_answer *answer_new(decree_node_id to, uint32_t slots)
{
    struct journal_answer *answer = malloc(sizeof(*answer) + slots * sizeof(*answer->pvalues));

    if (answer != NULL)
        *answer = (struct journal_answer){.to = to};
    return answer;
}

/* Reads the slots that a peer has asked for. Damaged slots are reported as deleted, so the peer
 * gets them from another member or with a checkpoint. Returns false if the peer gets no answer. */
static bool read_slots(struct journal_jobs *jobs, struct job *job, struct journal_answer *answer,
                       uint32_t slots)
{
    const struct decree_fetch *fetch = &job->u.fetch.fetch;
    uint64_t known_damage = disk_journal_damaged_segment(jobs->disk);
    int result = disk_journal_fetch(jobs->disk, fetch->first, fetch->last, answer->pvalues, slots,
                                    &answer->count, &job->error);

    if (result == 0)
        return answer->count > 0 || disk_journal_has_checkpoint(jobs->disk);
    if (result != DECREE_CORRUPT || disk_journal_damaged_segment(jobs->disk) != known_damage)
        log_error(jobs->options.logger, "journal_fetch_failed", "slot=%" PRIu64 " reason=\"%s%s\"",
                  fetch->first, job->error.text,
                  result == DECREE_CORRUPT ? "; a checkpoint replaces the file" : "");
    return result == DECREE_CORRUPT;
}

static void run_fetch(struct journal_jobs *jobs, struct job *job)
{
    const struct decree_fetch *fetch = &job->u.fetch.fetch;
    uint32_t slots = fetch->last > fetch->first ? (uint32_t)(fetch->last - fetch->first) + 1 : 1;
    struct journal_answer *answer = answer_new(fetch->to, slots);

    assert(job->u.fetch.after <= disk_journal_written_lsn(jobs->disk));
    assert(jobs->answer == NULL);
    if (answer != NULL && read_slots(jobs, job, answer, slots)) {
        job->outcome.count = answer->count;
        jobs->answer = answer;
    } else {
        free(answer);
    }
    disk_journal_measure(jobs->disk, &job->outcome.sizes);
}

static int open_latest(struct journal_jobs *jobs, struct store_error *error)
{
    uint64_t number;
    int result;

    checkpoint_reader_close(&jobs->sending);
    if ((result = checkpoint_find(jobs->place.fs, jobs->place.directory, &number, error)) != 0)
        return result;
    if (number == 0)
        return store_error_set(error, DECREE_NOT_FOUND, 0, "there is no checkpoint");
    return checkpoint_reader_open(&jobs->sending, &jobs->place, number, error);
}

static int run_send(struct journal_jobs *jobs, struct job *job)
{
    const struct checkpoint_header *header = &jobs->sending.header;
    const struct send_order *order = &job->u.send;
    int result = order->reopens ? open_latest(jobs, &job->error) : 0;
    uint64_t index = order->digest == header->digest ? order->offset / CHECKPOINT_PIECE_BYTES : 0;
    bool is_open = result == 0;
    struct decree_value *value;
    const uint8_t *data;
    size_t size;

    assert(jobs->answer == NULL);
    if (!is_open ||
        (result = checkpoint_reader_piece(&jobs->sending, index, &data, &size, &job->error)) != 0) {
        logger_write(jobs->options.logger, is_open ? DECREE_LOG_ERROR : DECREE_LOG_WARN,
                     "checkpoint_not_sent", "peer=%" PRIu32 " reason=\"%s\"", order->to,
                     job->error.text);
        checkpoint_reader_close(&jobs->sending);
        job->outcome.is_damaged = is_open || result == DECREE_CORRUPT ||
                                  job->error.system_errno == EIO ||
                                  (result == DECREE_NOT_FOUND &&
                                   disk_journal_has_checkpoint(jobs->disk));
        return result;
    }
    job->outcome = (struct job_outcome){
        .number = header->number, .digest = header->digest, .bytes = header->bytes};
    value = size > 0 ? decree_value_copy(data, (uint32_t)size) : NULL;
    if (value != NULL && (jobs->answer = answer_new(order->to, 0)) != NULL)
        jobs->answer->piece = (struct journal_piece){header->digest, header->bytes,
                                                     index * CHECKPOINT_PIECE_BYTES, value};
    else
        decree_value_unref(value);
    return 0;
}

/* ---- the workers that make segments and checkpoints ---- */

static int run_fill(struct journal_jobs *jobs, struct job *job)
{
    int result = segment_step(&jobs->segment, job->u.fill.bytes, job->u.fill.hurries, &job->error);

    if (result != 0 && !job->error.fatal)
        log_failure(jobs, "segment_not_made", job);
    job->outcome.bytes = jobs->segment.filled;
    job->outcome.is_complete = jobs->segment.is_complete;
    return result;
}

/* Writes a piece of a checkpoint, or does a step of finishing it. After an error or a
 * JOB_DROP_CHECKPOINT, this fails until the first piece of another checkpoint comes. */
static int run_checkpoint(struct journal_jobs *jobs, struct job *job)
{
    const struct checkpoint_order *order = &job->u.checkpoint;
    struct checkpoint_writer *writer = &jobs->checkpoint;
    int result = 0;

    assert((job->type == JOB_PIECE) == (order->piece != NULL));
    if (order->first) {
        checkpoint_writer_abandon(writer);
        result = checkpoint_writer_open(writer, &jobs->place, &job->error);
        writer->previous = atomic_load(&jobs->checkpoint_number);
    } else if (writer->stage == CHECKPOINT_NONE) {
        result = store_error_set(&job->error, DECREE_CLOSED, 0, "the checkpoint was given up");
    }
    if (result == 0 && job->type == JOB_PIECE)
        result = checkpoint_writer_add(writer, order->piece->data, order->piece->size, &job->error);
    else if (result == 0)
        result = checkpoint_writer_step(writer, order->cut.first_lsn, order->read_number,
                                        &job->error);
    if (result != 0) {
        checkpoint_writer_abandon(writer);
        log_failure(jobs, "checkpoint_failed", job);
        member_event_tell(jobs->options.logger, &(struct member_event){MEMBER_CHECKPOINT_FAILED,
                                                                       .text = job->error.text});
        return result;
    }
    if (writer->stage == CHECKPOINT_REMOVE)
        jobs_watch_checkpoint(jobs, writer->header.number, 0);
    job->outcome = (struct job_outcome){.bytes = writer->header.bytes,
                                        .is_complete = writer->stage == CHECKPOINT_NONE,
                                        .is_named = writer->stage >= CHECKPOINT_REMOVE,
                                        .has_flushed = writer->cached == 0};
    return 0;
}

static int job_run(struct journal_jobs *jobs, struct job *job)
{
    switch (job->type) {
    case JOB_FAIL:
        return run_fail(jobs, job);
    case JOB_CHECK:
        return run_check(jobs, job);
    case JOB_RENEW:
        return run_renew(jobs, job);
    case JOB_MAKE_ROOM:
    case JOB_CUT:
        run_cut(jobs, job);
        break;
    case JOB_TAKE_SEGMENT:
        disk_journal_order_done(jobs->disk, job->u.is_made);
        jobs_watch_segments(jobs, 0);
        break;
    case JOB_WRITE:
        return run_write(jobs, job);
    case JOB_SYNC:
        return run_sync(jobs, job);
    case JOB_MEMBERS:
        return run_members(jobs, job);
    case JOB_FETCH:
        run_fetch(jobs, job);
        break;
    case JOB_SEND:
        return run_send(jobs, job);
    case JOB_END_SENDING:
        checkpoint_reader_close(&jobs->sending);
        break;
    case JOB_PERMIT:
        return run_permit(jobs, job);
    case JOB_SEAL:
        disk_journal_seal(jobs->disk);
        break;
    case JOB_ORDER_SEGMENT:
        jobs_watch_segments(jobs, 0);
        assert(!jobs->segment.is_open);
        jobs->segment = (struct segment_maker){.is_open = false};
        job->outcome.is_complete = disk_journal_order_segment(jobs->disk, &jobs->segment.order);
        if (job->outcome.is_complete && job->u.cut.spare_bytes > 0)
            disk_journal_reuse_segment(jobs->disk, job->u.cut.tail_bytes, &jobs->segment.order);
        break;
    case JOB_DROP_SEGMENT:
        segment_abandon(&jobs->segment);
        break;
    case JOB_FILL:
        return run_fill(jobs, job);
    case JOB_DROP_CHECKPOINT:
        checkpoint_writer_abandon(&jobs->checkpoint);
        break;
    case JOB_PIECE:
    case JOB_FINISH:
        return run_checkpoint(jobs, job);
    case JOB_DIRECT:
    case JOB_NONE:
        break;
    }
    return 0;
}

void jobs_run(struct journal_jobs *jobs, struct job *job)
{
    int result;

    assert(job->type > JOB_DIRECT);
    job->outcome = (struct job_outcome){.result = 0};
    result = job_run(jobs, job);
    job->outcome.result = result;
}
