/* SPDX-License-Identifier: MIT */
/* slab_job.c -- see slab_job.h. */
#include "slab_job.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "array.h"
#include "slab_read.h"
#include "slab_sums.h"

#define PREFETCHED_RECORDS 8u
#define OUT_BYTES ((size_t)512 << 10) /* the size of one write */
#define PAGE_BYTES 4096u
#define HOLE_BLOCKS_MIN 2u /* A smaller hole is not worth a request to the disk. */

/* ---- the live records of a source ---- */

struct source_walk {
    const struct slab_disk *disk;
    struct slab_source *source;
    /* If this is set, a walk over a slab in memory computes each record's checksum, and fails at
     * the end if their total differs from source->sum. */
    bool sums;
    uint32_t at; /* the next record: its offset in memory, or its index in a table */
    uint64_t sum;
    size_t next_lost;
};

static struct slab_origin walk_origin(const struct source_walk *walk)
{
    return (struct slab_origin){walk->disk, walk->source->file_number};
}

/* Records the result of a check (slab_read.h) in the source. Returns true if the bytes are
 * intact. */
static bool source_passes(struct slab_source *source, enum slab_damage damage, int result)
{
    if (result != 0 && damage > source->damage) {
        source->damage = damage;
        source->read_error = 0;
    }
    if (result > 0 && damage == source->damage)
        source->read_error = result;
    return result == 0;
}

static bool walk_fail(struct source_walk *walk)
{
    return source_passes(walk->source, SLAB_BAD_TABLE, SLAB_BAD_SOURCE);
}

static bool walk_memory(struct source_walk *walk, struct slab_item *ret_item)
{
    const struct slab_source *source = walk->source;
    const uint8_t *bytes = source->table.bytes;

    while (walk->at < source->table.end) {
        const uint8_t *at = bytes + walk->at;
        const uint8_t *next = kv_record_check(at, bytes + source->table.end, &ret_item->record);

        if (next == NULL)
            return walk_fail(walk);
        /* Prefetch a later record. Its address is a guess, which assumes that the records have
         * similar sizes. Without the prefetch, each record could be loaded only after the
         * previous one is parsed. */
        if ((size_t)(next - at) < (source->table.end - walk->at) / PREFETCHED_RECORDS)
            __builtin_prefetch(at + (size_t)(next - at) * PREFETCHED_RECORDS);
        ret_item->name = walk->at;
        ret_item->size = (uint32_t)(next - at);
        ret_item->head = (struct kv_bytes){at, ret_item->size};
        if (slab_item_is_apart(ret_item))
            ret_item->head.size -= ret_item->record.value.size;
        ret_item->sum = walk->sums ? slab_record_sum(at, ret_item->size, &ret_item->record) : 0;
        walk->sum += ret_item->sum;
        walk->at += ret_item->size;
        if (walk->next_lost < source->lost_count &&
            source->lost[walk->next_lost].name == ret_item->name)
            ret_item->sum = source->lost[walk->next_lost++].sum;
        if (!slab_bit(source->dead, ret_item->name / SLAB_UNIT_BYTES))
            return true;
    }
    return walk->sums && walk->sum != source->sum ? walk_fail(walk) : false;
}

/* Reads the next live record. Returns false at the end, or at damage. */
static bool walk_next(struct source_walk *walk, struct slab_item *ret_item)
{
    const struct slab_source *source = walk->source;

    if (source->file == NULL)
        return walk_memory(walk, ret_item);
    while (walk->at < source->table.count && slab_bit(source->dead, walk->at))
        walk->at++;
    if (walk->at == source->table.count)
        return false;
    return source_passes(walk->source, SLAB_BAD_TABLE,
                         slab_read_item(walk_origin(walk), &source->table, walk->at++, ret_item));
}

/* Checks a slab in a file. It stops at the first value that the disk cannot read, because each
 * attempt may take long. */
static void source_check(struct slab_source *source, const struct slab_disk *disk)
{
    struct source_walk walk = {.disk = disk, .source = source};
    struct slab_item item;

    while (source->read_error == 0 && walk_next(&walk, &item))
        (void)source_passes(source, SLAB_BAD_VALUE, slab_check_value(walk_origin(&walk), &item));
    (void)source_passes(source, SLAB_BAD_TABLE,
                        slab_check_order(walk_origin(&walk), &source->table));
}

/* ---- writing ---- */

struct file_out {
    const struct slab_disk *disk;
    struct slab_job *job;
    int file;
    uint8_t *buffer;
    uint8_t *copy; /* room for a copy of a table, or of a value from a file */
    size_t filled;
    uint64_t written;
};

static void job_rest(const struct slab_job *job, const struct slab_disk *disk)
{
    if (disk->rest != NULL)
        disk->rest(disk->context, job->rests);
}

static void out_flush(struct file_out *out)
{
    if (out->job->error == 0 && out->filled > 0) {
        out->job->error = out->disk->write(out->disk->context, out->file, out->buffer, out->filled,
                                           out->written, out->job->values_at, out->job->rests == 0);
        job_rest(out->job, out->disk);
    }
    out->written += out->filled;
    out->filled = 0;
}

/* Appends bytes to the file, or zeros if data is NULL. */
static void out_add(struct file_out *out, const uint8_t *data, size_t size)
{
    for (size_t at = 0, part; at < size && out->job->error == 0; at += part) {
        part = (size_t)min_u64(size - at, OUT_BYTES - out->filled);
        if (data != NULL)
            memcpy(out->buffer + out->filled, data + at, part);
        else
            memset(out->buffer + out->filled, 0, part);
        out->filled += part;
        if (out->filled == OUT_BYTES)
            out_flush(out);
    }
}

static void source_measure(struct slab_source *source, const struct slab_disk *disk)
{
    struct slab_layout *layout = &source->layout;
    struct source_walk walk = {.disk = disk, .source = source};
    struct slab_item item;

    while (walk_next(&walk, &item)) {
        if (layout->count++ == 0)
            layout->first = item.record.revision;
        layout->last = item.record.revision;
        layout->table_bytes += slab_item_table_bytes(&item);
        layout->value_bytes += item.size - (uint32_t)item.head.size;
        source->live_bytes += item.size;
    }
    layout->end = source->table.end;
}

/* Assigns each slab of the job its place in the new file. Returns the size that file_out.copy
 * needs. */
static size_t plan_file(struct slab_job *job, const struct slab_disk *disk)
{
    uint64_t at = SLAB_FILE_HEADER_BYTES;
    size_t largest = 1;

    for (size_t i = 0; i < job->source_count; i++) {
        struct slab_source *source = &job->sources[i];

        if (source->file != NULL)
            source_check(source, disk);
        source_measure(source, disk);
        if (source->damage != SLAB_UNDAMAGED)
            job->error = SLAB_BAD_SOURCE;
        source->layout.table_at = at;
        at += source->layout.table_bytes;
        largest = (size_t)max_u64(largest, source->layout.table_bytes);
        if (source->file != NULL)
            largest = (size_t)max_u64(largest, source->layout.value_bytes);
    }
    at = job->values_at = (at + job->block_bytes - 1) / job->block_bytes * job->block_bytes;
    for (size_t i = 0; i < job->source_count; i++) {
        job->sources[i].layout.values_at = at;
        at += job->sources[i].layout.value_bytes;
    }
    job->size = at;
    return largest;
}

/* Returns true if the copy of a table is intact and equal to its source. It is not enough that
 * the source was checked before the copying. The kernel may have dropped a page of the source
 * since then, and may have read it again wrongly or not at all. */
static bool table_copy_is_right(const struct file_out *out, struct slab_source *source)
{
    const struct slab_layout *layout = &source->layout;
    const struct slab_table copy = {out->copy,           source->table.values, layout->table_bytes,
                                    layout->value_bytes, layout->count,        layout->end};
    struct source_walk walk = {.disk = out->disk, .source = source};
    struct slab_item item, copied;

    for (uint32_t at = 0; at < copy.count; at++)
        if (!walk_next(&walk, &item) || !slab_table_read(&copy, at, &copied) ||
            copied.name != item.name || copied.sum != item.sum ||
            copied.head.size != item.head.size ||
            memcmp(copied.head.data, item.head.data, item.head.size) != 0)
            return false;
    return true;
}

/* Writes a slab's table. It checks the planned sizes again, because the source may have been
 * corrupted since they were measured. */
static void write_table(struct file_out *out, struct slab_source *source)
{
    struct slab_table_writer writer = {.bytes = out->copy, .count = source->layout.count};
    struct source_walk walk = {.disk = out->disk, .source = source, .sums = true};
    uint64_t item_bytes = source->layout.table_bytes - writer.count * SLAB_ENTRY_BYTES;
    struct slab_item item;

    while (walk_next(&walk, &item) && writer.written < writer.count &&
           writer.item_bytes + slab_item_table_bytes(&item) - SLAB_ENTRY_BYTES <= item_bytes) {
        slab_table_add(&writer, &item);
        source->live_sum += item.sum;
    }
    if (writer.written < writer.count)
        (void)walk_fail(&walk);
    if (source->damage != SLAB_UNDAMAGED ||
        (source->file != NULL && !table_copy_is_right(out, source)))
        out->job->error = SLAB_BAD_SOURCE;
    out_add(out, out->copy, source->layout.table_bytes);
}

/* Copies a value from the old file, and checks the copy. If the copy is wrong but the old file's
 * value is intact, the old slab is not marked as damaged, so a later job can succeed. */
static void write_filed_value(struct file_out *out, struct source_walk *walk,
                              const struct slab_item *item)
{
    struct slab_item copied = *item;

    if (item->record.value.size <= walk->source->layout.value_bytes) {
        copied.record.value.data = memcpy(out->copy, item->record.value.data,
                                          item->record.value.size);
        if (slab_item_is_whole(&copied)) {
            out_add(out, out->copy, item->record.value.size);
            return;
        }
    }
    (void)source_passes(walk->source, SLAB_BAD_VALUE, slab_check_value(walk_origin(walk), item));
    out->job->error = SLAB_BAD_SOURCE;
}

static void write_values(struct file_out *out, struct slab_source *source)
{
    struct source_walk walk = {.disk = out->disk, .source = source};
    struct slab_item item;

    while (source->layout.value_bytes > 0 && out->job->error == 0 && walk_next(&walk, &item)) {
        if (slab_item_is_apart(&item) && source->file != NULL)
            write_filed_value(out, &walk, &item);
        else if (slab_item_is_apart(&item))
            out_add(out, item.record.value.data, item.record.value.size);
    }
}

static void write_each(struct file_out *out,
                       void (*write)(struct file_out *out, struct slab_source *source))
{
    struct slab_job *job = out->job;

    for (size_t i = 0; i < job->source_count && job->error == 0; i++) {
        write(out, &job->sources[i]);
        if (job->sources[i].damage != SLAB_UNDAMAGED)
            job->error = SLAB_BAD_SOURCE;
    }
}

/* Writes, syncs and maps the file. The store may read the file only after the sync, because the
 * kernel drops pages that it has failed to write. During a restore, the slab_disk postpones the
 * sync; if that fails later, the whole restore fails. */
static void fill_file(struct file_out *out)
{
    const struct slab_disk *disk = out->disk;
    struct slab_job *job = out->job;
    uint64_t size;

    out_add(out, (const uint8_t *)SLAB_FILE_HEADER, SLAB_FILE_HEADER_BYTES);
    write_each(out, write_table);
    out_add(out, NULL, (size_t)(job->values_at - out->written - out->filled));
    write_each(out, write_values);
    out_flush(out);
    if (job->error == 0)
        job->error = disk->sync(disk->context, out->file);
    if (job->error == 0)
        job->error = disk->sync_folder(disk->context);
    if (job->error == 0)
        job->error = disk->measure(disk->context, out->file, &size, &job->disk_bytes);
    if (job->error == 0)
        job->error = disk->map(disk->context, out->file, job->size, &job->mapped);
}

static void run_write(struct slab_job *job, const struct slab_disk *disk)
{
    struct file_out out = {.disk = disk, .job = job};
    size_t copy_bytes = plan_file(job, disk);

    if (job->error != 0)
        return;
    out.buffer = malloc((size_t)min_u64(job->size, OUT_BYTES));
    out.copy = malloc(copy_bytes);
    job->error = out.buffer == NULL || out.copy == NULL
                     ? SLAB_NO_MEMORY
                     : disk->create(disk->context, job->number, job->size, job->frees_space,
                                    &out.file);
    if (job->error == 0) {
        fill_file(&out);
        disk->close(disk->context, out.file);
        if (job->error != 0)
            disk->remove(disk->context, job->number);
    }
    free(out.buffer);
    free(out.copy);
}

/* ---- reading ---- */

static void prefetch(const struct slab_disk *disk, const uint8_t *bytes, size_t size)
{
    if (disk->prefetch != NULL && size > 0)
        disk->prefetch(disk->context, bytes, size);
}

/* Checks that the source's file still exists and is not too short. The mapping cannot show that,
 * because it outlives a deletion. */
static int look_for_file(const struct slab_source *source, const struct slab_disk *disk)
{
    uint64_t size = 0, disk_bytes;
    int file, error = disk->open(disk->context, source->file_number, false, &file);

    if (error != 0)
        return error == SLAB_MISSING ? error : 0;
    error = disk->measure(disk->context, file, &size, &disk_bytes);
    disk->close(disk->context, file);
    return error == 0 && size < source->file_size ? SLAB_SHORT : 0;
}

static void run_check(struct slab_job *job, const struct slab_disk *disk)
{
    for (size_t i = 0; i < job->source_count; i++) {
        struct slab_source *source = &job->sources[i];

        if (i == 0 || source->file != source[-1].file)
            source->file_error = look_for_file(source, disk);
        source_check(source, disk);
    }
}

static void run_warm(struct slab_job *job, const struct slab_disk *disk)
{
    for (size_t i = 0; i < job->source_count; i++) {
        const struct slab_table *table = &job->sources[i].table;

        prefetch(disk, table->bytes, table->size);
        for (size_t at = 0; at < table->size; at += PAGE_BYTES)
            (void)((const volatile uint8_t *)table->bytes)[at];
    }
}

/* ---- freeing space ---- */

static int compare_places(const void *a, const void *b)
{
    const struct slab_table *one = &((const struct slab_source *)a)->table;
    const struct slab_table *other = &((const struct slab_source *)b)->table;

    return (one->bytes > other->bytes) - (one->bytes < other->bytes);
}

static void punch_between(struct slab_job *job, const struct slab_disk *disk, int file,
                          uint64_t begin, uint64_t end)
{
    begin = (begin + job->block_bytes - 1) / job->block_bytes * job->block_bytes;
    end = end / job->block_bytes * job->block_bytes;
    if (begin + HOLE_BLOCKS_MIN * job->block_bytes > end || job->error != 0)
        return;
    job->error = disk->punch(disk->context, file, begin, end - begin);
    job_rest(job, disk);
}

/* Punches holes between the file's live values. The bounds of each hole come from table items
 * that have passed their check. So a damaged table cannot make a hole cover live bytes. */
static void punch_file(struct slab_job *job, const struct slab_disk *disk, int file)
{
    uint64_t begin = job->values_at;
    struct slab_item item;

    for (size_t i = 0; i < job->source_count && job->error == 0; i++) {
        struct source_walk walk = {.disk = disk, .source = &job->sources[i]};

        while (walk_next(&walk, &item)) {
            if (!slab_item_is_apart(&item))
                continue;
            punch_between(job, disk, file, begin, (uint64_t)(item.record.value.data - job->mapped));
            begin = (uint64_t)(item.record.value.data - job->mapped) + item.record.value.size;
        }
        if (job->sources[i].damage != SLAB_UNDAMAGED)
            job->error = SLAB_BAD_SOURCE;
    }
    punch_between(job, disk, file, begin, job->size);
}

static void run_punch(struct slab_job *job, const struct slab_disk *disk)
{
    uint64_t size;
    int file;

    if (job->source_count > 1)
        qsort(job->sources, job->source_count, sizeof(job->sources[0]), compare_places);
    job->error = disk->open(disk->context, job->number, true, &file);
    if (job->error != 0)
        return;
    punch_file(job, disk, file);
    (void)disk->measure(disk->context, file, &size, &job->disk_bytes);
    disk->close(disk->context, file);
}

struct sweep {
    const struct slab_job *job;
    uint64_t *numbers;
    size_t count, capacity;
};

static int compare_numbers(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) -
           (*(const uint64_t *)a < *(const uint64_t *)b);
}

static void sweep_visit(void *argument, uint64_t number)
{
    struct sweep *sweep = argument;
    const struct slab_job *job = sweep->job;

    if (number - job->number >= SLAB_RUN_NUMBERS &&
        bsearch(&number, job->kept, job->kept_count, sizeof(number), compare_numbers) == NULL &&
        ARRAY_RESERVE(sweep->numbers, sweep->capacity, sweep->count + 1, 64))
        sweep->numbers[sweep->count++] = number;
}

/* Deletes the files that earlier processes have left.
 *
 * It syncs the folder first, because the previous process may have renamed its checkpoint into
 * place without syncing the folder. A power cut could then bring back the older checkpoint,
 * which needs the deleted files.
 */
static void run_sweep(struct slab_job *job, const struct slab_disk *disk)
{
    struct sweep sweep = {.job = job};

    qsort(job->kept, job->kept_count, sizeof(job->kept[0]), compare_numbers);
    job->error = disk->list(disk->context, sweep_visit, &sweep);
    if (job->error == 0 && sweep.count > 0)
        job->error = disk->sync_folder(disk->context);
    for (size_t i = 0; i < sweep.count && job->error == 0; i++)
        disk->remove(disk->context, sweep.numbers[i]);
    free(sweep.numbers);
}

void slab_job_run(struct slab_job *job, const struct slab_disk *disk)
{
    assert(job->block_bytes > 0);
    switch (job->kind) {
    case SLAB_JOB_WRITE:
        run_write(job, disk);
        break;
    case SLAB_JOB_CHECK:
        run_check(job, disk);
        break;
    case SLAB_JOB_WARM:
        run_warm(job, disk);
        break;
    case SLAB_JOB_PUNCH:
        run_punch(job, disk);
        break;
    case SLAB_JOB_REMOVE:
        disk->unmap(disk->context, job->mapped, job->size);
        if (job->number != 0)
            disk->remove(disk->context, job->number);
        break;
    case SLAB_JOB_SWEEP:
        run_sweep(job, disk);
        break;
    }
}
