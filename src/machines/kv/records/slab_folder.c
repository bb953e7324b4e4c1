/* SPDX-License-Identifier: MIT */
/* slab_folder.c -- see slab_folder.h. */
#include "slab_folder.h"

#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "array.h"

/* A checkpoint, or punching holes in a file, is worth its cost if it frees more than
 * 1 / FREEABLE_PART of the live bytes. */
#define FREEABLE_PART 32u
/* Sets how quickly the jobs that free space speed up as their backlog grows. Each file's worth of
 * backlog adds this many steps. A step shortens the jobs' pauses or, once they no longer pause,
 * lets one more job run at a time. */
#define HASTE_PER_FILE 2u
/* Writers are throttled when the space that waits to be freed exceeds two limits:
 * OWED_SLACKS * limits.slack, and 1 / OWED_PART of the live bytes. */
#define OWED_SLACKS 10u
#define OWED_PART 16u
/* When throttling begins, writers may write SLACKS_PER_SECOND * limits.slack bytes a second. */
#define SLACKS_PER_SECOND 2u
/* On a disk that is short of space, a checkpoint is already worthwhile if it frees
 * limits.slack / TIGHT_SLACK_PART bytes. */
#define TIGHT_SLACK_PART 64u
/* The write rate halves at most this many times, as more space waits to be freed. */
#define HALVINGS_MAX 5u
#define PLANNED_SLABS 1024u /* One call plans the holes of at most this many slabs. */

void slab_folder_init(struct slab_folder *folder, const struct slab_disk *disk,
                      const struct slab_limits *limits, uint64_t seed)
{
    uint64_t first = (seed >> 1 & ~(SLAB_RUN_NUMBERS - 1)) + 1;

    *folder = (struct slab_folder){.disk = *disk,
                                   .limits = *limits,
                                   .first_number = first,
                                   .next_number = first,
                                   .lists = 1,
                                   .rewrite_bytes_max = UINT64_MAX,
                                   .durable = 1};
    list_init(&folder->files);
}

/* ---- jobs ---- */

struct slab_job *slab_folder_new_job(struct slab_folder *folder, enum slab_job_kind kind)
{
    struct slab_job *job = calloc(1, sizeof(*job));

    if (job == NULL)
        return NULL;
    job->kind = kind;
    job->block_bytes = folder->limits.block;
    if (kind == SLAB_JOB_WRITE)
        job->number = folder->next_number++;
    return job;
}

struct slab_source *slab_job_add(struct slab_job *job, struct slab_file *file)
{
    struct slab_source *source;

    if (!ARRAY_RESERVE(job->sources, job->source_capacity, job->source_count + 1, 16))
        return NULL;
    source = &job->sources[job->source_count++];
    *source = (struct slab_source){.file = file};
    if (file != NULL) {
        file->readers++;
        source->file_number = file->number;
        source->file_size = file->size;
    }
    return source;
}

struct slab_source *slab_job_add_filed(struct slab_job *job, const struct filed_slab *slab)
{
    size_t size = slab_bits_size(slab->table.count);
    uint64_t *dead = malloc(size);
    struct slab_source *source = dead != NULL ? slab_job_add(job, slab->file) : NULL;

    if (source == NULL) {
        free(dead);
        return NULL;
    }
    source->number = slab->number;
    source->table = slab->table;
    source->dead = memcpy(dead, slab->dead, size);
    return source;
}

void slab_folder_start_job(struct slab_folder *folder, struct slab_job *job)
{
    folder->jobs += job->kind != SLAB_JOB_CHECK;
    folder->disk.start(folder->disk.context, job);
}

bool slab_folder_end_job(struct slab_folder *folder, struct slab_job *job, bool wait)
{
    if (wait)
        job->rests = 0;
    if (!folder->disk.is_done(folder->disk.context, job, wait))
        return false;
    folder->jobs -= job->kind != SLAB_JOB_CHECK;
    return true;
}

void slab_folder_free_job(struct slab_folder *folder, struct slab_job *job)
{
    if (job == NULL)
        return;
    for (size_t i = 0; i < job->source_count; i++) {
        struct slab_file *file = job->sources[i].file;

        if (file != NULL) {
            file->readers--;
            folder->has_work |= file->store == NULL || file->is_plan_due;
        }
        free(job->sources[i].dead);
    }
    free(job->sources);
    free(job->kept);
    free(job);
}

/* ---- files ---- */

struct slab_file *slab_folder_next(const struct slab_folder *folder, const struct slab_file *file)
{
    struct list_link *link = file != NULL ? file->link.next : folder->files.next;

    return link == &folder->files ? NULL : list_owner(link, struct slab_file, link);
}

struct slab_file *slab_folder_add(struct slab_folder *folder, const struct slab_job *job)
{
    struct slab_file *file = malloc(sizeof(*file));

    if (file == NULL) {
        folder->disk.unmap(folder->disk.context, job->mapped, job->size);
        return NULL;
    }
    *file = (struct slab_file){.number = job->number,
                               .size = job->size,
                               .values_at = job->values_at,
                               .mapped = job->mapped,
                               .disk_bytes = job->disk_bytes};
    list_init(&file->link);
    list_init(&file->slabs);
    list_append(&folder->files, &file->link);
    folder->owed_bytes += folder->chore_count > 0 ? job->disk_bytes : 0;
    folder->has_work = true;
    return file;
}

void slab_folder_report(const struct slab_folder *folder, enum slab_event_kind kind,
                        const struct filed_slab *slab)
{
    const struct slab_event event = {.kind = kind,
                                     .file = slab->file->number,
                                     .error = slab->read_error,
                                     .first = slab->first.main,
                                     .last = slab->last.main,
                                     .file_bytes = slab->file->size};

    folder->disk.report(folder->disk.context, &event);
}

void slab_folder_note_flaw(struct slab_folder *folder, struct slab_file *file, int error)
{
    const struct slab_event event = {
        .kind = SLAB_FILE_FLAWED, .file = file->number, .error = error};

    if (!file->is_flawed)
        folder->disk.report(folder->disk.context, &event);
    file->is_flawed = true;
}

/* Maps a file that the checkpoint lists. A missing file is mapped as zeros. *ret_flaw is 0,
 * SLAB_MISSING or SLAB_SHORT. */
static int map_listed(const struct slab_disk *disk, struct slab_job *found, int *ret_flaw)
{
    int opened = -1, error = disk->open(disk->context, found->number, false, &opened);
    uint64_t size = 0;

    *ret_flaw = error;
    if (error == SLAB_MISSING)
        return disk->map(disk->context, -1, found->size, &found->mapped);
    if (error != 0)
        return error;
    error = disk->measure(disk->context, opened, &size, &found->disk_bytes);
    if (error == 0)
        error = disk->map(disk->context, opened, found->size, &found->mapped);
    disk->close(disk->context, opened);
    *ret_flaw = size < found->size ? SLAB_SHORT : 0;
    return error;
}

struct slab_file *slab_folder_claim(struct slab_folder *folder, uint64_t number, uint64_t size,
                                    uint64_t values_at)
{
    const struct slab_disk *disk = &folder->disk;
    struct slab_job found = {.number = number, .size = size, .values_at = values_at};
    int flaw, error = map_listed(disk, &found, &flaw);
    struct slab_file *file = error == 0 ? slab_folder_add(folder, &found) : NULL;

    folder->unclaimed = (struct unclaimed_file){number, error};
    if (file == NULL)
        return NULL;
    file->listed = folder->lists;
    if (flaw != 0)
        slab_folder_note_flaw(folder, file, flaw);
    else if (disk->prefetch != NULL)
        disk->prefetch(disk->context, file->mapped, (size_t)values_at);
    return file;
}

static void file_drop_plan(struct slab_folder *folder, struct slab_file *file)
{
    slab_folder_free_job(folder, file->plan);
    file->plan = NULL;
    file->is_plan_due = false;
}

/* Returns true if the folder has a second slab_file with this file's number. That happens if a
 * start loads its checkpoint twice. */
static bool file_has_twin(const struct slab_folder *folder, const struct slab_file *file)
{
    for (const struct slab_file *at = NULL; (at = slab_folder_next(folder, at)) != NULL;)
        if (at != file && at->number == file->number)
            return true;
    return false;
}

/* ---- chores ----
 *
 * Chores are the jobs that punch holes and remove files. A file system may wait for the disk at
 * each hole, and at each piece of a deleted file. One chore at a time then hardly delays the
 * journal if it rests, but falls behind writers that keep the disk busy. So while the folder grows
 * in spite of the chores, their haste rises: first the rests end, then more of them run, and at
 * last the writers slow down.
 */

static uint64_t folder_haste(const struct slab_folder *folder)
{
    return folder->owed_bytes * HASTE_PER_FILE / (folder->limits.file + 1);
}

static uint32_t folder_rests(const struct slab_folder *folder)
{
    return SLAB_RESTS_MAX - (uint32_t)min_u64(folder_haste(folder), SLAB_RESTS_MAX);
}

static uint32_t folder_chores_max(const struct slab_folder *folder)
{
    uint64_t haste = max_u64(folder_haste(folder), SLAB_RESTS_MAX);

    return (uint32_t)min_u64(1 + haste - SLAB_RESTS_MAX, SLAB_CHORES_MAX - 1);
}

/* Throttling begins when more than `allowed` bytes wait to be freed. The rate halves for each
 * further quarter of `allowed`. So writers settle at the rate at which the disk frees space. */
uint64_t slab_folder_write_rate(const struct slab_folder *folder, uint64_t memory_bytes)
{
    uint64_t allowed = max_u64(OWED_SLACKS * folder->limits.slack, folder->live_bytes / OWED_PART);
    uint64_t owed = folder->owed_bytes + memory_bytes;

    if (folder->chore_count == 0 || folder_rests(folder) > 0 || owed <= allowed)
        return UINT64_MAX;
    return SLACKS_PER_SECOND * folder->limits.slack >>
           min_u64((owed - allowed) / (allowed / 4 + 1), HALVINGS_MAX);
}

static void folder_begin_chore(struct slab_folder *folder, struct slab_job *job)
{
    size_t at = 0;

    assert(folder->chore_count < SLAB_CHORES_MAX);
    while (folder->chores[at] != NULL)
        at++;
    job->rests = folder_rests(folder);
    folder->chores[at] = job;
    folder->chore_count++;
    slab_folder_start_job(folder, job);
}

/* Starts the removal of a file, unless too many jobs that free space are running. Removals may
 * exceed the limit on those jobs by one, because they free the most space. */
static void folder_try_removal(struct slab_folder *folder, struct slab_file *file)
{
    struct slab_job *job = folder->chore_count <= folder_chores_max(folder)
                               ? slab_folder_new_job(folder, SLAB_JOB_REMOVE)
                               : NULL;

    if (job == NULL)
        return;
    job->number = file_has_twin(folder, file) ? 0 : file->number;
    job->mapped = file->mapped;
    job->size = file->size;
    job->disk_bytes = file->disk_bytes;
    list_remove(&file->link);
    free(file);
    folder_begin_chore(folder, job);
}

/* Starts punching the file's planned holes, unless other jobs read the file. A job that began
 * earlier may still need the records that are dead now. */
static void folder_try_holes(struct slab_folder *folder, struct slab_file *file)
{
    struct slab_job *job = file->plan;

    if (folder->chore_count >= folder_chores_max(folder) || file->readers > job->source_count)
        return;
    job->disk_bytes = file->disk_bytes;
    file->plan = NULL;
    file->is_plan_due = false;
    folder_begin_chore(folder, job);
}

static void folder_note_chore(struct slab_folder *folder, const struct slab_job *job)
{
    uint64_t freed = job->disk_bytes;

    if (job->kind == SLAB_JOB_PUNCH) {
        struct slab_file *file = job->sources[0].file;

        freed = file->disk_bytes - min_u64(job->disk_bytes, file->disk_bytes);
        file->disk_bytes = job->disk_bytes;
        folder->lacks_holes |= job->error == SLAB_NO_HOLES;
    }
    folder->owed_bytes -= min_u64(freed, folder->owed_bytes);
    folder->chore_count--;
}

static void folder_end_own_job(struct slab_folder *folder, struct slab_job **job, bool wait)
{
    if (*job == NULL || !slab_folder_end_job(folder, *job, wait))
        return;
    if (job != &folder->sweep)
        folder_note_chore(folder, *job);
    slab_folder_free_job(folder, *job);
    *job = NULL;
    folder->has_work = true;
}

static void folder_end_chores(struct slab_folder *folder, bool wait)
{
    folder_end_own_job(folder, &folder->sweep, wait);
    for (size_t i = 0; i < SLAB_CHORES_MAX && folder->chore_count > 0; i++)
        folder_end_own_job(folder, &folder->chores[i], wait);
}

bool slab_file_wants_holes(const struct slab_folder *folder, const struct slab_file *file)
{
    return !folder->lacks_holes && file->plan == NULL && !file->is_flawed &&
           file->unpunched_bytes > file->live_bytes / FREEABLE_PART;
}

static void folder_look_at_files(struct slab_folder *folder)
{
    folder->freeable_bytes = folder->live_bytes = folder->largest_bytes = 0;
    folder->disk_bytes = folder->missing_bytes = 0;
    for (struct slab_file *file = slab_folder_next(folder, NULL), *next; file != NULL;
         file = next) {
        next = slab_folder_next(folder, file);
        folder->live_bytes += file->live_bytes;
        folder->disk_bytes += file->disk_bytes;
        if (file->store != NULL && file->is_flawed && file->disk_bytes == 0)
            folder->missing_bytes += file->size;
        folder->largest_bytes = max_u64(folder->largest_bytes, file->live_bytes);
        if (file->store == NULL)
            file_drop_plan(folder, file);
        if (file->store == NULL && file->listed >= folder->durable)
            folder->freeable_bytes += file->disk_bytes;
        else if (file->store == NULL && file->readers == 0)
            folder_try_removal(folder, file);
        else if (file->store != NULL && slab_file_wants_holes(folder, file))
            folder->freeable_bytes += file->unpunched_bytes;
    }
    for (struct slab_file *file = NULL; (file = slab_folder_next(folder, file)) != NULL;)
        if (file->is_plan_due)
            folder_try_holes(folder, file);
    if (folder->chore_count == 0)
        folder->owed_bytes = 0;
    for (size_t i = 0; i < SLAB_CHORES_MAX; i++)
        if (folder->chores[i] != NULL)
            folder->chores[i]->rests = folder_rests(folder);
    folder->has_work = false;
}

void slab_folder_turn(struct slab_folder *folder)
{
    if (folder->jobs > 0)
        folder_end_chores(folder, false);
    if (folder->has_work)
        folder_look_at_files(folder);
}

/* The job is marked as urgent, so that the old files are gone before the next file is written. */
void slab_folder_sweep(struct slab_folder *folder)
{
    struct slab_job *job = folder->must_sweep ? slab_folder_new_job(folder, SLAB_JOB_SWEEP) : NULL;
    const struct slab_file *file = NULL;
    size_t count = 1;

    if (job == NULL)
        return;
    while ((file = slab_folder_next(folder, file)) != NULL)
        count++;
    job->kept = malloc(count * sizeof(job->kept[0]));
    if (job->kept == NULL) {
        slab_folder_free_job(folder, job);
        return;
    }
    while ((file = slab_folder_next(folder, file)) != NULL)
        job->kept[job->kept_count++] = file->number;
    job->number = folder->first_number;
    job->is_urgent = true;
    folder->must_sweep = false;
    folder->sweep = job;
    slab_folder_start_job(folder, job);
}

void slab_folder_start(struct slab_folder *folder)
{
    folder->is_started = true;
    slab_folder_sweep(folder);
}

void slab_folder_release(struct slab_folder *folder)
{
    const struct slab_disk *disk = &folder->disk;
    struct slab_file *file;

    folder_end_chores(folder, true);
    while ((file = slab_folder_next(folder, NULL)) != NULL) {
        file_drop_plan(folder, file);
        assert(file->store == NULL && file->readers == 0);
        disk->unmap(disk->context, file->mapped, file->size);
        if (file->listed == 0 || folder->is_given_up)
            disk->remove(disk->context, file->number);
        list_remove(&file->link);
        free(file);
    }
    assert(folder->jobs == 0);
}

/* ---- lists ---- */

void slab_folder_begin_checkpoint(struct slab_folder *folder)
{
    folder->has_own_checkpoint = true;
    folder->wanted_in_list |= folder->wants_list;
    folder->wants_list = false;
}

/* If the previous checkpoint has failed, the holes that were planned for it stay planned. The
 * records in those holes are discarded in the new checkpoint too. */
uint64_t slab_folder_begin_list(struct slab_folder *folder)
{
    folder->has_whole_list = false;
    slab_folder_begin_checkpoint(folder);
    return ++folder->lists;
}

/* Prepares the job that punches holes where a file has dead values. Returns the work done: the
 * number of the file's slabs, or 1 if memory ran out. In that case the dead values keep their
 * space, until more records of the file are discarded and it is planned again. */
static size_t folder_plan_holes(struct slab_folder *folder, struct slab_file *file)
{
    struct slab_job *job = slab_folder_new_job(folder, SLAB_JOB_PUNCH);

    file->unpunched_bytes = 0;
    if (job == NULL)
        return 1;
    job->number = file->number;
    job->mapped = file->mapped;
    job->size = file->size;
    job->values_at = file->values_at;
    for (struct list_link *link = file->slabs.next; link != &file->slabs; link = link->next) {
        if (slab_job_add_filed(job, list_owner(link, struct filed_slab, link)) == NULL) {
            slab_folder_free_job(folder, job);
            return 1;
        }
    }
    file->plan = job;
    return job->source_count;
}

bool slab_folder_plan_some(struct slab_folder *folder, const struct store *store)
{
    size_t slabs = 0;

    for (struct slab_file *file = NULL; (file = slab_folder_next(folder, file)) != NULL;) {
        if (slabs >= PLANNED_SLABS)
            return true;
        if (file->store == store && slab_file_wants_holes(folder, file))
            slabs += folder_plan_holes(folder, file);
    }
    return false;
}

/* The durable checkpoint may be a full image instead of a list. A full image contains all
 * records and needs no slab file, so it is treated as a new list without files. */
void slab_folder_on_durable(struct slab_folder *folder)
{
    folder->durable = folder->has_whole_list ? folder->lists : ++folder->lists;
    folder->wants_list &= folder->has_own_checkpoint;
    folder->has_whole_list = folder->has_own_checkpoint = folder->wanted_in_list = false;
    folder->freeable_bytes = 0;
    folder->has_work = true;
    for (struct slab_file *file = NULL; (file = slab_folder_next(folder, file)) != NULL;)
        file->is_plan_due = file->plan != NULL;
}

bool slab_folder_wants_list(const struct slab_folder *folder)
{
    uint64_t worthwhile = folder->is_tight
                              ? folder->limits.slack / TIGHT_SLACK_PART
                              : max_u64(folder->limits.slack, folder->live_bytes / FREEABLE_PART);

    return folder->wants_list || folder->wanted_in_list || folder->freeable_bytes > worthwhile;
}
