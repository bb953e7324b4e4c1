/* SPDX-License-Identifier: MIT */
/* store_move.c -- moves slabs from memory to files, and rewrites sparse files; see store_files.h.
 * docs/internals/store.md derives the constants. */
#include <assert.h>
#include <stdlib.h>

#include "arithmetic.h"
#include "member_event.h"
#include "store_files.h"

/* A file is rewritten if at most 1 / SPARSE_PART of it is alive. Such a rewrite is cheap: it adds
 * only 0.2 written bytes for each byte that clients put. */
#define SPARSE_PART 6u
/* If all files take more than this many times their live bytes, the sparsest one is rewritten,
 * whatever that costs. */
#define SPACE_FACTOR 2u
/* A file counts as small if it has less than 1 / SMALL_PART of the usual size. */
#define SMALL_PART 8u
/* A file also counts as small if it has less than 1 / FILES_WANTED of the store's live bytes.
 * That limits the number of mapped files. */
#define FILES_WANTED 4096u
#define SMALL_FILES_MAX 32u /* Small files are merged when there are more than this. */
/* The files should take at most SPACE_FACTOR times their live bytes. If the excess is more than
 * this many files of the usual size, the rewrites count as lagging. */
#define BEHIND_FILES 4u
/* After a failed write, a checkpoint's slabs go into one file of up to this many times the usual
 * size; see store_begin_flush(). */
#define TIGHT_FILES 16u
/* A file's tables are read into the page cache in advance only if they take at most 1 / WARM_PART
 * of the file. */
#define WARM_PART 4u

/* On a disk that is short of space, a file is worth a rewrite if its dead bytes exceed
 * 1 / TIGHT_WASTE_PART of its live bytes. */
#define TIGHT_WASTE_PART 8u

/* ---- the end of a job that writes ---- */

static struct slab_job *store_new_write(struct store *store)
{
    slab_folder_sweep(store->folder);
    return slab_folder_new_job(store->folder, SLAB_JOB_WRITE);
}

/* Returns the store's slab that corresponds to this source of a job. Returns NULL if the slab
 * has left the source's file since the job began. */
static struct slab *source_slab(const struct store *store, const struct slab_source *source)
{
    struct slab *slab;

    if (source->number == STORE_NO_SLAB)
        return NULL;
    assert(store->slabs != NULL && source->number < store->slab_count);
    slab = &store->slabs[source->number];
    return source->file == NULL || (slab->filed != NULL && slab->filed->file == source->file)
               ? slab
               : NULL;
}

/* Returns an array of the slab's records that were discarded while the job ran. For a slab that
 * was in memory, each element is the record's offset. For a slab that was in a file, it is the
 * record's index in the new table. */
static uint32_t *source_late_waste(struct store *store, const struct slab_source *source,
                                   const struct slab *slab)
{
    size_t count = slab->wasted_count - source->dead_count, found = 0;
    uint32_t *names = count > 0 ? allocator_new(store->allocator, count * sizeof(*names)) : NULL;

    for (; slab->filed == NULL && found < count; found++)
        names[found] = slab->wasted[source->dead_count + found];
    for (uint32_t at = 0, kept = 0; found < count; at++) {
        if (slab_bit(source->dead, at))
            continue;
        if (slab_bit(slab->filed->dead, at))
            names[found++] = kept; /* its number in the new table */
        kept++;
    }
    return names;
}

static void store_install(struct store *store, const struct slab_source *source,
                          struct slab_file *file)
{
    struct slab *slab = &store->slabs[source->number];
    size_t late_count = slab->wasted_count - source->dead_count;
    uint32_t *late = source_late_waste(store, source, slab);
    struct slab_item item;

    assert(slab->wasted_count >= source->dead_count);
    store_free_slab(store, slab, true);
    *slab = (struct slab){.first_revision = slab->first_revision};
    (void)store_attach(store, source->number, file, &source->layout);
    slab->sum = source->live_sum;
    slab->waste = slab->used - source->live_bytes;
    for (size_t i = 0; i < late_count; i++) {
        uint32_t name = source->file == NULL ? late[i]
                                             : slab_table_name(&slab->filed->table, late[i]);

        store_kill(store, slab, store_filed_item(store, slab, name, &item), &item);
    }
    if (slab->wasted_count == slab->record_count)
        store_empty_slab(store, slab);
    allocator_free(store->allocator, late, late_count * sizeof(*late));
}

static void store_note_source(struct store *store, const struct slab_source *source)
{
    const struct slab *slab = source_slab(store, source);

    if (slab == NULL || source->damage == SLAB_UNDAMAGED)
        return;
    if (source->file != NULL)
        store_note_fault(store, slab, source->damage, source->read_error);
    if (source->damage == SLAB_BAD_TABLE)
        store->rot = source->file == NULL      ? STORE_ROT_IN_MEMORY
                     : source->read_error != 0 ? MEMBER_ROT_UNREAD
                                               : STORE_ROT_IN_FILE;
}

static void store_note_outcome(struct store *store, const struct slab_job *job, int error)
{
    struct slab_folder *folder = store->folder;
    const struct slab_event event = {.kind = error != 0 ? SLAB_WRITE_FAILED : SLAB_WRITES_AGAIN,
                                     .file = job->number,
                                     .error = error};

    folder->is_resting = error != 0;
    if (error == SLAB_BAD_SOURCE || error == SLAB_CANCELLED)
        return;
    if (folder->has_failed != (error != 0))
        folder->disk.report(folder->disk.context, &event);
    folder->has_failed = error != 0;
}

/* Handles the result of a job that has written a file. Returns true if the slabs have moved
 * there. */
static bool store_end_write(struct store *store, struct slab_job *job)
{
    struct slab_file *file = job->error == 0 ? slab_folder_add(store->folder, job) : NULL;

    for (size_t i = 0; i < job->source_count; i++) {
        const struct slab_source *source = &job->sources[i];

        assert(source->file != NULL || store->slabs[source->number].is_moving);
        if (source->file == NULL)
            store->slabs[source->number].is_moving = false;
        if (file == NULL)
            store_note_source(store, source);
        else if (source_slab(store, source) != NULL)
            store_install(store, source, file);
    }
    store_note_outcome(store, job, file == NULL && job->error == 0 ? SLAB_NO_MEMORY : job->error);
    slab_folder_free_job(store->folder, job);
    store->has_changed_files = true;
    return file != NULL;
}

/* ---- from memory to a file ---- */

static bool store_end_flush(struct store *store, bool wait)
{
    struct slab_job *job = store->flush;
    uint32_t first = job->sources[0].number;
    bool was_needed = job->frees_space;

    if (!slab_folder_end_job(store->folder, job, wait))
        return false;
    store->flush = NULL;
    if (store_end_write(store, job))
        return true;
    store->next_to_write = first < store->next_to_write ? first : store->next_to_write;
    if (was_needed)
        store->needed_end = 0;
    return true;
}

static bool flush_add(struct slab_job *job, struct slab *slab, uint32_t number)
{
    size_t size = slab_bits_size(slab->used / SLAB_UNIT_BYTES);
    uint64_t *dead = slab->wasted_count > 0 ? calloc(1, size) : NULL;
    struct slab_source *source = dead != NULL || slab->wasted_count == 0 ? slab_job_add(job, NULL)
                                                                         : NULL;

    assert(!slab->is_moving);
    if (source == NULL) {
        free(dead);
        return false;
    }
    for (size_t i = 0; dead != NULL && i < slab->wasted_count; i++)
        slab_set_bit(dead, slab->wasted[i] / SLAB_UNIT_BYTES);
    source->number = number;
    source->table = (struct slab_table){.bytes = slab->bytes, .end = slab->used};
    source->dead = dead;
    source->dead_count = slab->wasted_count;
    source->sum = slab->sum;
    slab->is_moving = true;
    return true;
}

/* Skips the slabs that need no file. Returns false if none before `end` is left. */
static bool store_find_unwritten(struct store *store, uint32_t end)
{
    for (; store->next_to_write < end; store->next_to_write++) {
        struct slab *slab = &store->slabs[store->next_to_write];

        if (slab->bytes != NULL && slab->waste == slab->used)
            store_empty_slab(store, slab);
        if (slab->bytes != NULL)
            return true;
    }
    return false;
}

/* Returns the pause factor (slab_job.rests) for the job that writes slabs from memory to a file.
 * The job should be as slow as possible, because its writes delay the journal's syncs. So it
 * speeds up only as slabs pile up in memory. When they reach 7/4 of limits.held, it no longer
 * pauses. */
static uint32_t flush_rests(const struct store *store)
{
    uint64_t held = store->folder->limits.held;
    uint64_t step = held * 3 / 4 / SLAB_RESTS_MAX + 1;
    uint64_t steps = (store->memory_bytes - min_u64(store->memory_bytes, held)) / step;

    return SLAB_RESTS_MAX - (uint32_t)min_u64(steps, SLAB_RESTS_MAX);
}

/* Starts a flush, which writes slabs from memory to a file, if they take too much memory or a
 * checkpoint needs them.
 *
 * A flush for a checkpoint may use the room on the disk that is reserved for the journal,
 * because the checkpoint frees the journal's space. But it should take that room only if all its
 * slabs fit. Otherwise the room is better left for deletions and a compaction. So after a failed
 * write, the slabs go into one large file.
 */
static void store_begin_flush(struct store *store, uint32_t end)
{
    struct slab_folder *folder = store->folder;
    bool is_full = store->memory_bytes > folder->limits.held && !folder->is_resting;
    bool is_needed = store->next_to_write < store->needed_end;
    uint32_t closed = store->slab_count - (store->slab_count > store->gap_end);
    bool is_tight = is_needed && folder->has_failed;
    uint64_t bytes_max = folder->limits.file * (is_tight ? TIGHT_FILES : 1);
    struct slab_job *job;

    assert(store->flush == NULL);
    if (!is_full && !is_needed)
        return;
    end = (uint32_t)min_u64(end, is_full && !is_tight ? closed : store->needed_end);
    if (!store_find_unwritten(store, end) || (job = store_new_write(store)) == NULL)
        return;
    for (uint64_t bytes = 0; bytes < bytes_max && store_find_unwritten(store, end);) {
        struct slab *slab = &store->slabs[store->next_to_write];

        if (!flush_add(job, slab, store->next_to_write))
            break;
        bytes += slab->used - slab->waste;
        store->next_to_write++;
    }
    if (job->source_count == 0) {
        slab_folder_free_job(folder, job);
        return;
    }
    job->is_urgent = true;
    job->rests = flush_rests(store);
    job->frees_space = is_needed;
    store->flush = job;
    slab_folder_start_job(folder, job);
}

static bool store_is_over_bound(const struct store *store)
{
    return store->folder->limits.most != 0 && store->memory_bytes > store->folder->limits.most;
}

void store_move_slabs(struct store *store, uint32_t end)
{
    if (store->folder == NULL)
        return;
    if (store->flush != NULL)
        store->flush->rests = flush_rests(store);
    do {
        if (store->flush != NULL && !store_end_flush(store, store_is_over_bound(store)))
            return;
        store_begin_flush(store, end);
    } while (store->flush != NULL && store_is_over_bound(store));
}

bool store_file_lost_values(struct store *store, const struct lost_value *lost, size_t count)
{
    uint32_t number = store->slab_count - 1;
    struct slab_job *job;

    if (store->folder == NULL)
        return false;
    store_seal(store);
    if (store->flush != NULL)
        (void)store_end_flush(store, true);
    job = store_new_write(store);
    if (job == NULL || !flush_add(job, &store->slabs[number], number)) {
        slab_folder_free_job(store->folder, job);
        return false;
    }
    job->sources[0].lost = lost;
    job->sources[0].lost_count = count;
    job->is_urgent = true;
    store->flush = job;
    slab_folder_start_job(store->folder, job);
    (void)store_end_flush(store, true);
    if (store->slabs[number].filed == NULL)
        return false;
    store_note_damage(store, &store->slabs[number], SLAB_BAD_VALUE);
    return true;
}

/* ---- from files to a new one ---- */

struct files_summary {
    uint64_t small_bytes; /* A file with fewer live bytes counts as small. */
    /* The space that the files take on the disk now. Holes that are only planned are not
     * subtracted, because punching them may take a while. */
    uint64_t used_bytes;
    uint32_t small_count;
    const struct slab_file *sparsest;
    bool is_behind; /* rewrites at their usual pace free too little space */
};

static struct slab_file *store_next_file(const struct store *store, const struct slab_file *after)
{
    struct slab_file *file = slab_folder_next(store->folder, after);

    while (file != NULL && file->store != store)
        file = slab_folder_next(store->folder, file);
    return file;
}

/* Returns how many of the file's `bytes` a rewrite could free. The header and the padding after the
 * tables do not count. */
static uint64_t file_waste(const struct slab_folder *folder, const struct slab_file *file,
                           uint64_t bytes)
{
    uint64_t needed = file->live_bytes + SLAB_FILE_HEADER_BYTES + 2 * folder->limits.block;

    return bytes > needed ? bytes - needed : 0;
}

/* Returns true if the disk is short of space, and rewriting this file would help. A file that
 * will get holes is not rewritten, because punching holes is cheaper. Nor is a file that a job
 * reads, because that job may be punching holes now. */
static bool file_relieves_tight_disk(const struct slab_folder *folder, const struct slab_file *file)
{
    return folder->is_tight && file->readers == 0 && !slab_file_wants_holes(folder, file) &&
           file_waste(folder, file, min_u64(file->disk_bytes, file->size)) >
               file->live_bytes / TIGHT_WASTE_PART;
}

static struct files_summary store_summarize_files(const struct store *store)
{
    const struct slab_folder *folder = store->folder;
    struct files_summary summary = {
        .small_bytes = max_u64(folder->limits.file / SMALL_PART, store->file_bytes / FILES_WANTED)};
    uint64_t best = 0;

    for (const struct slab_file *file = NULL; (file = store_next_file(store, file)) != NULL;) {
        uint64_t used = min_u64(file->disk_bytes, file->size);
        uint64_t gain = file_waste(folder, file, used) * 256 / max_u64(file->live_bytes, 1);

        summary.used_bytes += used;
        if (file->damaged_slabs > 0)
            continue;
        summary.small_count += file->live_bytes < summary.small_bytes;
        if (gain > best && file->live_bytes <= folder->rewrite_bytes_max) {
            best = gain;
            summary.sparsest = file;
        }
    }
    if (summary.used_bytes <= SPACE_FACTOR * store->file_bytes + folder->limits.slack)
        summary.sparsest = NULL;
    summary.is_behind = summary.used_bytes >
                        SPACE_FACTOR * store->file_bytes + BEHIND_FILES * folder->limits.file;
    return summary;
}

static bool file_is_due(const struct slab_folder *folder, const struct slab_file *file,
                        const struct files_summary *summary)
{
    return file->damaged_slabs == 0 &&
           (file->is_flawed || file == summary->sparsest ||
            file_relieves_tight_disk(folder, file) ||
            file_waste(folder, file, file->size) >= (SPARSE_PART - 1) * file->live_bytes ||
            (summary->small_count > SMALL_FILES_MAX && file->live_bytes < summary->small_bytes));
}

static bool rewrite_add(const struct store *store, struct slab_job *job,
                        const struct slab_file *file)
{
    for (struct list_link *link = file->slabs.next; link != &file->slabs; link = link->next) {
        const struct filed_slab *filed = list_owner(link, struct filed_slab, link);
        struct slab_source *source = slab_job_add_filed(job, filed);

        if (source == NULL)
            return false;
        source->dead_count = store->slabs[filed->number].wasted_count;
    }
    return true;
}

static void store_begin_rewrite(struct store *store)
{
    struct slab_folder *folder = store->folder;
    struct files_summary summary = store_summarize_files(store);
    uint64_t bytes = 0, bytes_max = max_u64(folder->limits.file / 2, 4 * summary.small_bytes);
    const struct slab_file *file = NULL;
    struct slab_job *job = NULL;

    assert(store->rewrite == NULL);
    while (bytes < bytes_max && (file = store_next_file(store, file)) != NULL) {
        if (!file_is_due(folder, file, &summary) ||
            bytes + file->live_bytes > folder->rewrite_bytes_max)
            continue;
        job = job != NULL ? job : store_new_write(store);
        if (job == NULL || !rewrite_add(store, job, file)) {
            slab_folder_free_job(folder, job);
            return;
        }
        bytes += file->live_bytes;
    }
    if (job == NULL)
        return;
    job->frees_space = true;
    job->rests = summary.is_behind || folder->is_tight ? 1 : SLAB_RESTS_MAX;
    store->rewrite = job;
    slab_folder_start_job(folder, job);
}

static bool store_end_rewrite(struct store *store, bool wait)
{
    if (store->rewrite == NULL)
        return true;
    if (!slab_folder_end_job(store->folder, store->rewrite, wait))
        return false;
    (void)store_end_write(store, store->rewrite);
    store->rewrite = NULL;
    return true;
}

void store_tend_files(struct store *store, bool may_begin)
{
    if (store->folder->unread_slabs > 0)
        (void)store_end_check(store);
    if (!store_end_rewrite(store, false) || !store->has_changed_files || !may_begin)
        return;
    store->has_changed_files = false;
    store->folder->has_work = true;
    if (!store->folder->is_resting)
        store_begin_rewrite(store);
}

/* ---- jobs that only read ---- */

bool store_end_warming(struct store *store, bool wait)
{
    if (store->warming == NULL)
        return true;
    if (!slab_folder_end_job(store->folder, store->warming, wait))
        return false;
    slab_folder_free_job(store->folder, store->warming);
    store->warming = NULL;
    return true;
}

bool store_warm(struct store *store)
{
    struct slab_job *job;

    if (store->is_warm || store->mapped_bytes == 0)
        return store_end_warming(store, false);
    store->is_warm = true;
    job = slab_folder_new_job(store->folder, SLAB_JOB_WARM);
    for (struct slab_file *file = NULL; job != NULL && (file = store_next_file(store, file));) {
        bool is_small = file->values_at <= min_u64(file->size / WARM_PART, UINT32_MAX);
        struct slab_source *source = is_small ? slab_job_add(job, file) : NULL;

        if (source != NULL)
            source->table = (struct slab_table){.bytes = file->mapped,
                                                .size = (uint32_t)file->values_at};
    }
    if (job == NULL || job->source_count == 0) {
        slab_folder_free_job(store->folder, job);
        return true;
    }
    store->warming = job;
    slab_folder_start_job(store->folder, job);
    return false;
}

uint32_t store_begin_check(struct store *store, uint32_t first, uint64_t bytes)
{
    struct slab_job *job = slab_folder_new_job(store->folder, SLAB_JOB_CHECK);
    uint32_t end = first;

    assert(store->check == NULL);
    if (job == NULL)
        return first;
    for (uint64_t added = 0; end < store->slab_count && added < bytes; end++) {
        const struct filed_slab *filed = store->slabs[end].filed;

        if (store->slabs[end].bytes != NULL ||
            (filed != NULL && slab_job_add_filed(job, filed) == NULL))
            break;
        added += filed != NULL ? filed->live_bytes : 0;
    }
    store->check = job;
    slab_folder_start_job(store->folder, job);
    return end;
}

void store_check_unread(struct store *store)
{
    struct slab_job *job = store->folder->unread_slabs > 0 && store->check == NULL
                               ? slab_folder_new_job(store->folder, SLAB_JOB_CHECK)
                               : NULL;

    if (job == NULL)
        return;
    for (uint32_t i = 0; i < store->slab_count; i++) {
        const struct filed_slab *filed = store->slabs[i].filed;

        if (filed != NULL && filed->read_error != 0 && slab_job_add_filed(job, filed) == NULL)
            break;
    }
    store->check = job;
    slab_folder_start_job(store->folder, job);
}

/* Updates a slab's damage from the result of a check. The slab is no longer damaged if its
 * damaged value was discarded, or if the disk can read that value again. A damaged table is
 * never cleared here, because only a start of the member puts its keys into the index. */
static void store_note_check(struct store *store, const struct slab *slab,
                             const struct slab_source *source)
{
    bool is_read_again = slab->filed->read_error != 0 && source->read_error == 0;

    if (slab->filed->damage == SLAB_BAD_TABLE) {
        if (is_read_again)
            store->rot = MEMBER_ROT_UNREAD;
        return;
    }
    if (source->damage == SLAB_UNDAMAGED || is_read_again)
        store_note_damage(store, slab, SLAB_UNDAMAGED);
    store_note_source(store, source);
}

static bool store_take_check(struct store *store, bool wait)
{
    struct slab_job *job = store->check;

    if (job == NULL)
        return true;
    if (!slab_folder_end_job(store->folder, job, wait))
        return false;
    for (size_t i = 0; i < job->source_count; i++) {
        const struct slab_source *source = &job->sources[i];
        const struct slab *slab = source_slab(store, source);

        if (slab != NULL && source->file_error != 0) {
            slab_folder_note_flaw(store->folder, source->file, source->file_error);
            store->has_changed_files = true;
        }
        if (slab != NULL)
            store_note_check(store, slab, source);
    }
    slab_folder_free_job(store->folder, job);
    store->check = NULL;
    return true;
}

bool store_end_check(struct store *store)
{
    return store_take_check(store, false);
}

/* ---- the end ---- */

bool store_end_jobs(struct store *store, bool wait)
{
    return (store->flush == NULL || store_end_flush(store, wait)) &&
           store_end_rewrite(store, wait) && store_end_warming(store, wait) &&
           store_take_check(store, wait);
}

void store_truncate(struct store *store, uint32_t first)
{
    assert(first <= store->slab_count);
    (void)store_end_jobs(store, true);
    while (store->slab_count > first) {
        struct slab *slab = &store->slabs[--store->slab_count];

        store->record_count -= slab->record_count - slab->wasted_count;
        store->record_bytes -= slab->used - slab->waste;
        store->total -= slab->sum;
        store_free_slab(store, slab, false);
    }
    store->next_to_write = first < store->next_to_write ? first : store->next_to_write;
    store->mark_count = 0;
    store_seal(store);
}
