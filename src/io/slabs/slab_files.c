/* SPDX-License-Identifier: MIT */
/* slab_files.c -- see slab_files.h. */
#include "slab_files.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "checksum.h"
#include "directory.h"
#include "file_watch.h"
#include "fs_owner.h"
#include "fs_util.h"
#include "safe_map.h"
#include "slab_file.h"
#include "slab_job.h"
#include "sudden_end.h"
#include "thread_util.h"
#include "unnamed_file.h"

#define WORKERS (2u + SLAB_CHORES_MAX)
#define TRIM_INTERVAL_NS UINT64_C(1000000000)
/* When too many pages of the files are resident, each check releases the pages of 1/TRIMS_PER_ROUND
 * of the mappings. */
#define TRIMS_PER_ROUND 8u
/* The limit for the bytes of an urgent write that are on their way to the disk at one time. */
#define HURRIED_BYTES (UINT64_C(4) << 20)
/* The process's count of disk reads is checked at most once in this time. */
#define LOOK_NS UINT64_C(1000000)
/* For this long after a disk read, the files are assumed not to be all in the page cache. */
#define COLD_NS UINT64_C(10000000000)
/* The background jobs on slab files pause to let clients' writes go first. They stop pausing when
 * no client has written for this long. */
#define QUIET_NS UINT64_C(100000000)
/* A job's short pauses are saved up until together they reach REST_NS_MIN. No pause exceeds
 * REST_NS_MAX. */
#define REST_NS_MIN UINT64_C(1000000)
#define REST_NS_MAX UINT64_C(50000000)
/* Prefetching is split into madvise() calls of this size, because Linux limits each call to the
 * size of its read-ahead. */
#define PREFETCH_BYTES ((size_t)128 << 10)
#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23
#endif

struct worker {
    struct slab_files *files;
    pthread_t thread;
    pthread_cond_t wake;
    bool is_running;
    bool has_job;                  /* the mutex protects this */
    struct slab_job *first, **end; /* the queue of jobs; the mutex protects it */
};

struct slab_files {
    struct slab_files_options options;
    struct slab_disk disk;
    struct late_syncs *late;  /* may be NULL */
    struct file_watch *watch; /* may be NULL */
    /* The first two workers take ordinary and urgent jobs. The others punch holes and remove files,
     * and start when they are needed. */
    struct worker workers[WORKERS];
    pthread_mutex_t mutex;
    pthread_cond_t done;
    bool is_closing; /* the mutex protects this */
    _Atomic bool is_cancelled;
    _Atomic size_t mapping_count;
    _Atomic uint64_t written_ns, loaded_ns;
    /* The workers never use the following fields, so no lock is needed. */
    bool is_calm;
    uint64_t read_blocks;
    uint64_t look_ns, cold_until_ns;
};

static _Thread_local uint64_t rested_ns; /* when this worker's last pause ended */

/* ---- files ---- */

void slab_files_path(const struct slab_files *files, uint64_t number, char *path)
{
    (void)snprintf(path, SLAB_FILES_PATH_BYTES, "%s/%016" PRIx64 FS_SLABS_ENDING,
                   files->options.directory, number);
}

static const char *name_in(const char *path)
{
    return strrchr(path, '/') + 1;
}

void slab_files_watch(struct slab_files *files, struct file_watch *watch)
{
    files->watch = watch;
}

bool slab_files_miss(const struct slab_files *files, uint64_t number)
{
    char path[SLAB_FILES_PATH_BYTES];

    slab_files_path(files, number, path);
    return file_watch_misses(files->watch, files->options.directory, name_in(path));
}

static int open_numbered(const struct slab_files *files, uint64_t number, int flags)
{
    char path[SLAB_FILES_PATH_BYTES];
    int file;

    if (flags != O_RDONLY && file_watch_has_loss(files->watch))
        return -EROFS;
    slab_files_path(files, number, path);
    do
        file = open(path, flags | O_CLOEXEC, 0600);
    while (file < 0 && errno == EINTR);
    if (file < 0)
        return -errno;
    if ((flags & O_CREAT) != 0)
        fs_owner_inherit(path);
    file_watch_add(files->watch, files->options.directory, name_in(path),
                   FILE_RENEWABLE | FILE_MAPPED);
    file_watch_expect(
        files->watch, files->options.directory, name_in(path),
        (struct file_sample){.sum = checksum(SLAB_FILE_HEADER, SLAB_FILE_HEADER_BYTES, 0),
                             .bytes = SLAB_FILE_HEADER_BYTES});
    return file;
}

static void files_remove(void *context, uint64_t number)
{
    const struct slab_files *files = context;
    char path[SLAB_FILES_PATH_BYTES];

    slab_files_path(files, number, path);
    file_watch_drop(files->watch, files->options.directory, name_in(path));
    if (!files->options.are_unnamed && !file_watch_has_loss(files->watch))
        (void)unlink(path);
}

static int files_create(void *context, uint64_t number, uint64_t size, bool frees_space,
                        int *ret_file)
{
    const struct slab_files *files = context;
    const char *directory = files->options.directory;
    int file, error;

    /* Check the free space before reserving any. A reservation that is too large fills the disk
     * for a moment before it fails, and the journal might need space just then. */
    if (unnamed_file_room(directory) < size + (frees_space ? 0 : 2 * UNNAMED_FILE_JOURNAL_BYTES))
        return ENOSPC;
    file = files->options.are_unnamed ? unnamed_file_open(directory, (size_t)size)
                                      : open_numbered(files, number, O_RDWR | O_CREAT | O_EXCL);
    if (file < 0)
        return -file;
    error = -fs_system()->ops->reserve(fs_system(), file, size);
    if (error != 0 && error != EOPNOTSUPP) {
        close(file);
        files_remove(context, number);
        return error;
    }
    *ret_file = file;
    return 0;
}

/* Refuses to open a file for writing if it has a second hard link. Such a link belongs to
 * somebody's copy of the data directory, and that copy's checkpoint still needs the values in
 * the file. */
static int files_open(void *context, uint64_t number, bool writes, int *ret_file)
{
    int file = open_numbered(context, number, writes ? O_RDWR : O_RDONLY);
    struct stat status;

    if (writes && file >= 0 && fstat(file, &status) == 0 && status.st_nlink > 1) {
        close(file);
        return EMLINK;
    }
    if (file >= 0)
        *ret_file = file;
    return file == -ENOENT ? SLAB_MISSING : file < 0 ? -file : 0;
}

static void files_close(void *, int file)
{
    close(file);
}

static bool syncs_late(const struct slab_files *files)
{
    return files->late != NULL && late_syncs_are_open(files->late);
}

/* Writes the bytes, and starts their write-back at once, unless the syncs are postponed.
 * Otherwise all pages would go to the disk with the file's final sync, and delay the journal's
 * syncs.
 *
 * This function also waits for the write-back, and returns its error. Linux reports such an
 * error only once, so the final sync would miss it.
 *
 * While a whole store is being loaded, the written values are dropped from the page cache, so
 * that the next values reuse their pages. Allocating new pages instead may halve the speed.
 */
static int files_write(void *context, int file, const uint8_t *data, size_t size, uint64_t offset,
                       uint64_t values_at, bool hurries)
{
    const struct slab_files *files = context;
    uint64_t end = offset + size, behind = hurries ? HURRIED_BYTES : 0;
    int error = files->is_cancelled ? SLAB_CANCELLED
                                    : -fs_write_all(fs_system(), file, data, size, offset);

    if (error != 0 || syncs_late(files))
        return error;
    (void)sync_file_range(file, (off_t)offset, (off_t)size, SYNC_FILE_RANGE_WRITE);
    if (end > behind + size &&
        sync_file_range(file, (off_t)(offset - behind), (off_t)size, SYNC_FILE_RANGE_WAIT_AFTER) !=
            0 &&
        errno != ENOSYS && errno != EINVAL && errno != EPERM)
        return errno;
    if (offset >= values_at + behind && thread_now_ns() < files->loaded_ns + QUIET_NS)
        (void)posix_fadvise(file, (off_t)(offset - behind), (off_t)size, POSIX_FADV_DONTNEED);
    return 0;
}

/* Pauses the worker for `factor` times as long as it has worked, if clients are writing. Short
 * pauses are saved up and taken together, because even the shortest sleep takes longer than a small
 * step of work, such as checking for a hole in a file. */
static void files_rest(void *context, uint32_t factor)
{
    const struct slab_files *files = context;
    uint64_t now_ns = thread_now_ns(),
             rest_ns = min_u64((now_ns - rested_ns) * factor, REST_NS_MAX);
    bool is_needed = factor > 0 && now_ns < files->written_ns + QUIET_NS && !files->is_cancelled;

    if (is_needed && rest_ns < REST_NS_MIN)
        return;
    if (is_needed)
        (void)nanosleep(&(struct timespec){.tv_nsec = (long)rest_ns}, NULL);
    rested_ns = thread_now_ns();
}

static int files_sync(void *context, int file)
{
    const struct slab_files *files = context;

    if (files->late != NULL && late_syncs_add(files->late, file))
        return 0;
    return -fs_system()->ops->sync(fs_system(), file);
}

static int files_sync_folder(void *context)
{
    const struct slab_files *files = context;

    return files->options.are_unnamed || syncs_late(files)
               ? 0
               : -fs_system()->ops->sync_directory(fs_system(), files->options.directory);
}

static int files_measure(void *context, int file, uint64_t *ret_size, uint64_t *ret_disk_bytes)
{
    const struct slab_files *files = context;
    struct stat status;

    if (fstat(file, &status) != 0)
        return errno;
    *ret_size = (uint64_t)status.st_size;
    *ret_disk_bytes = files->options.holes_free_nothing ? *ret_size
                                                        : (uint64_t)status.st_blocks * 512;
    return 0;
}

/* Frees the disk space of a range of a file by punching a hole. Most ranges that it gets are holes
 * already, so it checks that first, which costs less than punching. */
static int files_punch(void *context, int file, uint64_t offset, uint64_t size)
{
    const struct slab_files *files = context;
    off_t data = lseek(file, (off_t)offset, SEEK_DATA);

    if (files->is_cancelled)
        return SLAB_CANCELLED;
    if (data < 0 ? errno == ENXIO : (uint64_t)data >= offset + size)
        return 0;
    if (fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)size) ==
        0)
        return 0;
    return errno == EOPNOTSUPP || errno == ENOSYS || errno == EINVAL ? SLAB_NO_HOLES : errno;
}

static int files_list(void *context, void (*visit)(void *argument, uint64_t number), void *argument)
{
    const struct slab_files *files = context;

    return -fs_slabs_list(fs_system(), files->options.directory, visit, argument);
}

/* ---- memory ---- */

static int files_map(void *context, int file, uint64_t size, const uint8_t **ret_mapped)
{
    struct slab_files *files = context;
    int error = size == (size_t)size
                    ? safe_map(file, (size_t)size, files->options.damaged_reads, ret_mapped)
                    : ENOMEM;

    if (error == 0 && files->mapping_count++ == 0) {
        pthread_mutex_lock(&files->mutex);
        pthread_cond_signal(&files->workers[0].wake);
        pthread_mutex_unlock(&files->mutex);
    }
    return error;
}

static void files_unmap(void *context, const uint8_t *mapped, uint64_t size)
{
    struct slab_files *files = context;

    files->mapping_count--;
    safe_unmap(mapped, (size_t)size);
}

/* If mapped bytes have turned into zeros, this tries to read them from the file again. An unnamed
 * file cannot be read again. If the file is too short, this returns 0 and the zeros stay, so that
 * the missing bytes count as damage. */
static int files_reread(void *context, uint64_t number, const uint8_t *bytes, size_t size)
{
    const struct slab_files *files = context;
    char path[SLAB_FILES_PATH_BYTES];
    int file, error;

    if (!safe_map_has_faults(bytes))
        return 0;
    file = open_numbered(files, number, O_RDONLY);
    if (file < 0)
        return file == -ENOENT ? EIO : -file;
    error = safe_map_reread(file, bytes, size);
    close(file);
    if (error != 0)
        return error == SAFE_MAP_SHORT ? 0 : error;
    slab_files_path(files, number, path);
    log_warn(
        files->options.logger, "slab_read_again",
        "path=%s reason=\"a read of this file has failed, and succeeds now\" hint=\"check the disk\"",
        path);
    return 0;
}

static void files_prefetch(void *, const uint8_t *bytes, size_t size)
{
    size_t before = (uintptr_t)bytes % (size_t)sysconf(_SC_PAGESIZE);

    for (size_t at = 0; at < size + before; at += PREFETCH_BYTES)
        (void)madvise((void *)((uintptr_t)bytes - before + at),
                      (size_t)min_u64(size + before - at, PREFETCH_BYTES), MADV_WILLNEED);
}

static uint64_t files_count_reads(void *)
{
    struct rusage usage;

    return getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_inblock : 0;
}

/* Returns true if the process has read from the disk recently, which suggests that the files are
 * not all in the page cache. Values are prefetched only then. While everything is cached,
 * prefetching would only cost time. */
static bool files_is_cold(void *context)
{
    struct slab_files *files = context;
    uint64_t now_ns = thread_now_ns();

    if (now_ns >= files->look_ns) {
        uint64_t read_blocks = files_count_reads(files);

        if (read_blocks != files->read_blocks)
            files->cold_until_ns = now_ns + COLD_NS;
        files->read_blocks = read_blocks;
        files->look_ns = now_ns + LOOK_NS;
    }
    return now_ns < files->cold_until_ns;
}

/* Calls madvise() for the pages that lie wholly within the bytes. A page that is only partly
 * covered may also hold other data. */
static void advise_inner_pages(uint8_t *bytes, size_t size, int advice)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE), before = -(uintptr_t)bytes % page;

    if (size >= before + page)
        (void)madvise(bytes + before, (size - before) / page * page, advice);
}

/* Faults in all pages of a new slab in advance, but only during a burst of commands. At other
 * times that would waste memory, because the slab may stay partly empty for long. Linux before
 * 5.14 refuses this madvise(). */
static void files_prepare(void *context, uint8_t *bytes, size_t size)
{
    const struct slab_files *files = context;

    if (!files->is_calm)
        advise_inner_pages(bytes, size, MADV_POPULATE_WRITE);
}

static void files_discard(void *context, uint8_t *bytes, size_t size, bool has_file)
{
    const struct slab_files *files = context;

    if (files->is_calm || !has_file)
        advise_inner_pages(bytes, size, MADV_DONTNEED);
}

/* Returns how many bytes of mapped files are resident in this process, or 0 if that is unknown. */
static uint64_t resident_file_bytes(void)
{
    FILE *file = fopen("/proc/self/statm", "re");
    char line[128] = "", *next = line;
    uint64_t pages = 0;

    if (file == NULL)
        return 0;
    if (fgets(line, sizeof(line), file) == NULL)
        line[0] = '\0';
    fclose(file);
    for (int field = 0; field < 3; field++) /* the third field counts the resident pages of files */
        pages = strtoull(next, &next, 10);
    return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* ---- events ---- */

static bool is_missing(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* Returns the cause of damage, for the log, by looking at the file. The store cannot tell the
 * cause. It only sees a wrong checksum, because missing bytes read as zeros. */
static const char *cause_of_damage(const struct slab_event *event, const char *path)
{
    struct stat status;

    if (is_missing(path))
        return "are lost, because the file is missing";
    if (stat(path, &status) == 0 && (uint64_t)status.st_size < event->file_bytes)
        return "are lost, because the file is too short";
    return "have a wrong checksum";
}

static void report_damage(const struct slab_files *files, const struct slab_event *event,
                          const char *path, const char *effect)
{
    char key[SLAB_FILES_KEY_BYTES] = "";

    if (files->options.show_key != NULL)
        files->options.show_key(event->key, key);
    if (event->error != 0) {
        log_error(files->options.logger, "slab_unreadable",
                  "path=%s first_revision=%" PRId64 " last_revision=%" PRId64
                  "%s%s%s errno=%d reason=\"%s\" effect=\"%s\""
                  " hint=\"check the disk; the member tries again, and asks its peers\"",
                  path, event->first, event->last, key[0] != '\0' ? " key=\"" : "", key,
                  key[0] != '\0' ? "\"" : "", event->error, strerror(event->error), effect);
        return;
    }
    log_error(
        files->options.logger, "slab_damaged",
        "path=%s first_revision=%" PRId64 " last_revision=%" PRId64
        "%s%s%s reason=\"%s %s\" effect=\"%s\""
        " hint=\"peers repair it; without one, %sput back a copy of this file, or restore a snapshot\"",
        path, event->first, event->last, key[0] != '\0' ? " key=\"" : "", key,
        key[0] != '\0' ? "\"" : "",
        event->kind == SLAB_VALUE_DAMAGED   ? "values"
        : event->kind == SLAB_TABLE_DAMAGED ? "keys"
                                            : "records",
        cause_of_damage(event, path), effect,
        key[0] != '\0' ? "put or delete the key and compact, or " : "");
}

static void end_if_unreadable(const struct slab_event *event, const char *path)
{
    if (event->error == 0)
        return;
    sudden_end(EX_IOERR,
               "the disk cannot read the slab file %s: %s; check the disk, and start again", path,
               strerror(event->error));
}

int slab_files_errno(int error)
{
    return error == SLAB_NO_MEMORY ? ENOMEM : error == SLAB_MISSING ? ENOENT : error;
}

static void files_report(void *context, const struct slab_event *event)
{
    const struct slab_files *files = context;
    const struct logger *logger = files->options.logger;
    char path[SLAB_FILES_PATH_BYTES], key[SLAB_FILES_KEY_BYTES];

    slab_files_path(files, event->file, path);
    switch (event->kind) {
    case SLAB_WRITE_FAILED:
        log_warn(
            logger, "no_shelf",
            "path=%s errno=%d reason=\"%s\" effect=\"values stay in memory, and in the journal\"",
            files->options.directory, slab_files_errno(event->error),
            strerror(slab_files_errno(event->error)));
        break;
    case SLAB_WRITES_AGAIN:
        log_info(logger, "slabs_written", "path=%s", files->options.directory);
        break;
    case SLAB_FILE_FLAWED:
        log_warn(logger, "slab_file_flawed", "path=%s reason=\"%s\"", path,
                 event->error == 0                     ? "its header is wrong"
                 : event->error == SLAB_SHORT          ? "it is too short"
                 : slab_files_miss(files, event->file) ? "it is missing, replaced or too short"
                                                       : strerror(slab_files_errno(event->error)));
        break;
    case SLAB_VALUE_DAMAGED:
        report_damage(files, event, path, "calls that need these values fail");
        break;
    case SLAB_TABLE_DAMAGED:
        /* A missing file reads as zeros, and so looks damaged. That it is missing has been logged
         * already, so it is not reported again. */
        if (event->error != 0 || !is_missing(path))
            report_damage(files, event, path, "the member cannot serve");
        break;
    case SLAB_TABLE_NEEDED:
        report_damage(files, event, path, "the process ends");
        end_if_unreadable(event, path);
        sudden_end(
            EX_IOERR,
            "%s is damaged or missing; start the member again, so that other members repair it. "
            "If there are none, put back a copy of this file, or restore a snapshot. To give up the "
            "damaged records, and get a list of them, start once with --accept-damaged-values",
            path);
    case SLAB_VALUE_NEEDED:
        end_if_unreadable(event, path);
        files->options.show_key(event->key, key);
        sudden_end(
            EX_IOERR,
            "%s has a damaged value of the key \"%s\", which a write in the journal needs, and "
            "there is no other member; put back a copy of this file, or start once with "
            "--accept-damaged-values, so that this write uses the damaged bytes",
            path, key);
    case SLAB_REPAIRED:
        log_info(logger, "slab_mended", "path=%s first_revision=%" PRId64 " last_revision=%" PRId64,
                 path, event->first, event->last);
        break;
    }
}

/* ---- the workers ---- */

/* Runs the worker's oldest job. The caller holds the mutex, which is released meanwhile. */
static void worker_run_job(struct worker *worker)
{
    struct slab_files *files = worker->files;
    struct slab_job *job = worker->first;

    worker->first = job->next;
    if (worker->first == NULL)
        worker->end = &worker->first;
    pthread_mutex_unlock(&files->mutex);
    rested_ns = thread_now_ns();
    slab_job_run(job, &files->disk);
    pthread_mutex_lock(&files->mutex);
    worker->has_job = false;
    job->is_done = true;
    pthread_cond_broadcast(&files->done);
}

static void *worker_run(void *argument)
{
    struct worker *worker = argument;
    struct slab_files *files = worker->files;
    uint64_t trim_ns = 0;

    safe_map_admit_thread();
    pthread_mutex_lock(&files->mutex);
    while (!files->is_closing) {
        bool trims = worker == &files->workers[0] && files->mapping_count > 0;

        if (trims && thread_now_ns() >= trim_ns) {
            pthread_mutex_unlock(&files->mutex);
            if (resident_file_bytes() > files->options.resident_bytes)
                safe_map_trim(TRIMS_PER_ROUND);
            trim_ns = thread_now_ns() + TRIM_INTERVAL_NS;
            pthread_mutex_lock(&files->mutex);
        } else if (worker->first != NULL) {
            worker_run_job(worker);
        } else {
            (void)thread_wait(&worker->wake, &files->mutex, trims ? trim_ns : UINT64_MAX);
        }
    }
    pthread_mutex_unlock(&files->mutex);
    return NULL;
}

/* Chooses the worker for a job. A job that punches holes or removes a file goes to one of the
 * extra threads, if one is idle. Otherwise it waits behind the other jobs. The caller holds the
 * mutex. */
static struct worker *choose_worker(struct slab_files *files, const struct slab_job *job)
{
    bool is_chore = job->kind == SLAB_JOB_PUNCH || job->kind == SLAB_JOB_REMOVE;

    for (size_t i = 2; is_chore && i < WORKERS; i++) {
        struct worker *worker = &files->workers[i];

        if (!worker->is_running)
            worker->is_running = thread_start(&worker->thread, "slab_chores", worker_run, worker) ==
                                 0;
        if (worker->is_running && !worker->has_job)
            return worker;
    }
    return &files->workers[job->is_urgent];
}

static void files_start(void *context, struct slab_job *job)
{
    struct slab_files *files = context;
    struct worker *worker;

    pthread_mutex_lock(&files->mutex);
    worker = choose_worker(files, job);
    worker->has_job = true;
    *worker->end = job;
    worker->end = &job->next;
    pthread_mutex_unlock(&files->mutex);
    pthread_cond_signal(&worker->wake);
}

static bool files_is_done(void *context, struct slab_job *job, bool wait)
{
    struct slab_files *files = context;

    if (!wait)
        return job->is_done;
    pthread_mutex_lock(&files->mutex);
    while (!job->is_done)
        pthread_cond_wait(&files->done, &files->mutex);
    pthread_mutex_unlock(&files->mutex);
    return true;
}

/* ---- the owner ---- */

void slab_files_set_calm(struct slab_files *files, bool is_calm)
{
    files->is_calm = is_calm;
}

void slab_files_note_write(struct slab_files *files)
{
    files->written_ns = thread_now_ns();
}

void slab_files_note_load(struct slab_files *files)
{
    files->loaded_ns = thread_now_ns();
}

void slab_files_sync_late(struct slab_files *files, struct late_syncs *late)
{
    files->late = late;
}

int slab_files_lock(const struct slab_files *files, int *ret_file)
{
    char path[SLAB_FILES_PATH_BYTES];

    (void)snprintf(path, sizeof(path), "%s/" LOCK_NAME, files->options.directory);
    return -fs_system()->ops->lock(fs_system(), path, ret_file);
}

/* Tests mmap() on a temporary file in the directory. If that file cannot be created, this returns
 * 0, and leaves it to the journal to report the problem. */
int slab_files_try_mapping(const char *directory)
{
    int file = unnamed_file_open_empty(directory), error;
    const uint8_t *mapped = NULL;

    if (file < 0)
        return 0;
    error = safe_map(file, 1, NULL, &mapped);
    if (error == 0)
        safe_unmap(mapped, 1);
    close(file);
    return error;
}

/* The test is to set FS_NOCOW_FL on a file. Only a copy-on-write file system accepts that flag,
 * and overlayfs passes it on to the file system below.
 *
 * Punching a test hole and watching the free space would not work. Other programs change the
 * free space too, and btrfs reports freed space only after its next commit.
 */
bool slab_files_are_copied_on_write(const char *directory)
{
    int file = unnamed_file_open_empty(directory), flags = 0;
    bool has_flag;

    if (file < 0)
        return false;
    (void)ioctl(file, FS_IOC_GETFLAGS, &flags);
    flags |= FS_NOCOW_FL;
    has_flag = ioctl(file, FS_IOC_SETFLAGS, &flags) == 0 &&
               ioctl(file, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_NOCOW_FL) != 0;
    close(file);
    return has_flag;
}

void slab_files_cancel(struct slab_files *files)
{
    files->is_cancelled = true;
}

int slab_files_open(struct slab_files **ret_files, const struct slab_files_options *options,
                    struct slab_disk *ret_disk)
{
    struct slab_files *files = calloc(1, sizeof(*files));

    if (files == NULL)
        return DECREE_NOMEM;
    files->options = *options;
    files->disk = (struct slab_disk){.context = files,
                                     .start = files_start,
                                     .is_done = files_is_done,
                                     .report = files_report,
                                     .prepare = files_prepare,
                                     .discard = files_discard,
                                     .is_cold = files_is_cold,
                                     .count_reads = files_count_reads,
                                     .create = files_create,
                                     .open = files_open,
                                     .close = files_close,
                                     .write = files_write,
                                     .rest = files_rest,
                                     .sync = files_sync,
                                     .sync_folder = files_sync_folder,
                                     .measure = files_measure,
                                     .punch = files_punch,
                                     .remove = files_remove,
                                     .list = files_list,
                                     .map = files_map,
                                     .unmap = files_unmap,
                                     .reread = files_reread,
                                     .prefetch = files_prefetch};
    pthread_mutex_init(&files->mutex, NULL);
    thread_condition_init(&files->done);
    for (size_t i = 0; i < WORKERS; i++) {
        struct worker *worker = &files->workers[i];

        worker->files = files;
        worker->end = &worker->first;
        thread_condition_init(&worker->wake);
        worker->is_running = i < 2 &&
                             thread_start(&worker->thread, i == 0 ? "slab_upkeep" : "slab_files",
                                          worker_run, worker) == 0;
    }
    if (!files->workers[0].is_running || !files->workers[1].is_running) {
        slab_files_close(files);
        return DECREE_NOMEM;
    }
    *ret_files = files;
    *ret_disk = files->disk;
    return 0;
}

void slab_files_close(struct slab_files *files)
{
    if (files == NULL)
        return;
    assert(files->mapping_count == 0);
    pthread_mutex_lock(&files->mutex);
    files->is_closing = true;
    pthread_mutex_unlock(&files->mutex);
    for (size_t i = 0; i < WORKERS; i++) {
        pthread_cond_signal(&files->workers[i].wake);
        if (files->workers[i].is_running)
            pthread_join(files->workers[i].thread, NULL);
        pthread_cond_destroy(&files->workers[i].wake);
    }
    pthread_cond_destroy(&files->done);
    pthread_mutex_destroy(&files->mutex);
    free(files);
}
