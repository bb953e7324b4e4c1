/* SPDX-License-Identifier: MIT */
/* journal_jobs.h -- carries out the jobs of journal_schedule.h on the files of a journal, and logs them. It decides
 * nothing, and takes no lock: the schedule never gives two workers jobs that use the same fields. */
#ifndef DECREE_JOURNAL_JOURNAL_JOBS_H
#define DECREE_JOURNAL_JOURNAL_JOBS_H

#include "checkpoint.h"
#include "journal_schedule.h"
#include "journal_thread.h"
#include "segment.h"

/* The slots, or the piece of a checkpoint, that were read for a peer. It holds the only reference
 * to each of its values. */
struct journal_answer {
    struct journal_answer *next;
    decree_node_id to;
    struct journal_piece piece; /* If piece.value is NULL, the answer has slots instead. */
    uint32_t count;
    struct decree_pvalue pvalues[];
};

struct journal_jobs {
    struct journal_thread_options options;
    struct checkpoint_place place;
    struct segment_maker segment;
    struct checkpoint_writer checkpoint;
    /* The number of the latest checkpoint, or 0. The worker that checks the files reads it too. */
    _Atomic uint64_t checkpoint_number;
    bool checks_files;

    /* These fields belong to the writer's thread. The exception is a JOB_DIRECT, during which the
     * owner's thread uses `disk` instead of the writer. */
    struct disk_journal *disk;
    struct journal_files watched; /* the segments that options.watch has */
    struct checkpoint_reader sending;
    struct journal_answer *answer; /* the answer of the last job, which the caller takes, or NULL */
    uint64_t cut_bytes;            /* the size of the segments that JOB_CUT has deleted so far */
    /* Whether writes are direct, and whether JOB_MEMBERS and JOB_RENEW fail, as last logged. Only
     * changes are logged. */
    bool is_direct, members_fail, renewal_fails;
};

/* Takes over the disk, which is open and recovered. Without checks_files, another journal checks
 * options->watch, so this one cannot renew missing files. */
void jobs_init(struct journal_jobs *jobs, struct disk_journal *disk,
               const struct journal_thread_options *options, bool checks_files,
               struct schedule_start *ret_start);

/* Abandons unfinished segments and checkpoints. The disk belongs to the caller again. */
void jobs_release(struct journal_jobs *jobs);

/* Carries out any job but JOB_DIRECT, and fills in its outcome. */
void jobs_run(struct journal_jobs *jobs, struct job *job);

/* The first function begins a JOB_DIRECT, and the second checks for its end. Both return true if
 * the job has its outcome. */
bool jobs_begin_direct(struct journal_jobs *jobs, struct job *job);
bool jobs_end_direct(struct journal_jobs *jobs, struct job *job, bool wait);

void journal_answer_free(struct journal_answer *answer);

#endif
