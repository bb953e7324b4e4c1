/* SPDX-License-Identifier: MIT */
/* slab_job.h -- the jobs that do all work on slab files that may wait for the disk.
 *
 * A job has copies of everything that may change, and borrows only full slabs and mapped files,
 * which never change. So a worker thread runs it beside the store, without a lock.
 */
#ifndef DECREE_KV_SLAB_JOB_H
#define DECREE_KV_SLAB_JOB_H

#include "slab_disk.h"
#include "slab_file.h"

struct slab_file;

enum slab_job_kind {
    SLAB_JOB_WRITE = 1, /* makes a durable file of the sources' live records, and maps it */
    SLAB_JOB_CHECK,     /* checks the sources' live records, and that their files exist */
    SLAB_JOB_WARM,      /* reads the sources' tables into the page cache */
    /* Frees the space between live values. The sources must be all slabs of the file. */
    SLAB_JOB_PUNCH,
    SLAB_JOB_REMOVE, /* unmaps a file, and deletes it unless slab_job.number is 0 */
    SLAB_JOB_SWEEP   /* deletes the files of earlier processes, except `kept` */
};

enum slab_damage { SLAB_UNDAMAGED = 0, SLAB_BAD_VALUE, SLAB_BAD_TABLE };

/* The place of a slab in a file. */
struct slab_layout {
    uint64_t table_at, values_at;
    uint32_t table_bytes, value_bytes, count, end;
    struct revision first, last;
};

/* Describes a record in memory whose value was already damaged when it came from a peer. When
 * the record moves to a file, it gets the checksum of its true value there. So each read notices
 * the damage. */
struct lost_value {
    uint32_t name;
    uint64_t sum;
};

struct slab_source {
    uint32_t number; /* the slab's number in its store, which may change while the job runs */
    /* The slab's file, or NULL if the slab is in memory. For a slab in memory, `table` has only
     * its fields `bytes` and `end`. */
    struct slab_file *file;
    uint64_t file_number, file_size;
    struct slab_table table;
    /* The dead records. There is a bit for each record, or for each SLAB_UNIT_BYTES of a slab in
     * memory. It is NULL if none is dead. */
    uint64_t *dead;
    size_t dead_count;
    uint64_t sum; /* for a slab in memory: the sum of the checksums of all its records */
    /* The damaged values of a slab in memory. The array is borrowed, and sorted by the records'
     * offsets (lost_value.name). */
    const struct lost_value *lost;
    size_t lost_count;
    /* The job sets the following fields, as its results. */
    enum slab_damage damage;
    int read_error; /* the errno, if the damage is a read error of the disk */
    int file_error;
    struct slab_layout layout;
    uint64_t live_sum;
    uint32_t live_bytes; /* the size that the live records have in memory */
};

#define SLAB_UNIT_BYTES 4u /* No record is shorter than this. */

#define SLAB_RESTS_MAX 7u

struct slab_job {
    enum slab_job_kind kind;
    bool is_urgent; /* A checkpoint waits for the job, or memory is short. */
    /* After each piece of work, the job pauses for `rests` times as long as that work took. The
     * store may change this while the job runs. */
    _Atomic uint32_t rests;
    /* The new file frees other space, so it may use the room that is left for the journal; see
     * slab_disk.create. */
    bool frees_space;
    uint32_t block_bytes;
    struct slab_source *sources;
    size_t source_count, source_capacity;
    /* The numbers of the files that a SLAB_JOB_SWEEP must keep. It also keeps the files of this
     * process, whose range begins at `number` and has the length SLAB_RUN_NUMBERS. */
    uint64_t *kept;
    size_t kept_count;
    /* These describe the slab file. A job that writes the file sets all of them except `number`. */
    uint64_t number, size, disk_bytes, values_at;
    const uint8_t *mapped;
    int error;
    /* These fields are for the implementation of struct slab_disk. */
    struct slab_job *next;
    _Atomic bool is_done;
};

#define SLAB_RUN_NUMBERS (UINT64_C(1) << 32)

static inline bool slab_bit(const uint64_t *bits, size_t at)
{
    return bits != NULL && (bits[at / 64] >> at % 64 & 1) != 0;
}

static inline void slab_set_bit(uint64_t *bits, size_t at)
{
    bits[at / 64] |= UINT64_C(1) << at % 64;
}

static inline size_t slab_bits_size(size_t count)
{
    return (count / 64 + 1) * sizeof(uint64_t);
}

/* Runs the whole job. A job that fails leaves no file behind. A write fails with SLAB_BAD_SOURCE if a source is
 * damaged, or if its copy is wrong. */
void slab_job_run(struct slab_job *job, const struct slab_disk *disk);

#endif
