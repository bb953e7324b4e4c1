/* SPDX-License-Identifier: MIT */
/* journal_jobs.h -- carries out the jobs of journal_schedule.h on the files of a journal, and logs them. It decides
 * nothing, and takes no lock: the schedule never gives two workers jobs that use the same fields. */
#ifndef DECREE_STORE_JOURNAL_JOBS_H
#define DECREE_STORE_JOURNAL_JOBS_H

#include "checkpoint.h"
#include "journal_schedule.h"
#include "journal_thread.h"
#include "segment.h"

struct journal_answer { /* for a peer; it holds the only reference to each value */
    struct journal_answer *next;
    decree_node_id to;
    struct journal_piece piece; /* value NULL: the answer is that of a fetch */
    uint32_t count;
    struct decree_pvalue pvalues[];
};

struct journal_jobs {
    struct journal_thread_options options;
    struct checkpoint_place place;
    struct segment_maker segment;
    struct checkpoint_writer checkpoint;

    /* The writer's; the owner has the disk during a JOB_DIRECT. */
    struct disk_journal *disk;
    struct checkpoint_reader sending;
    struct journal_answer *answer; /* of the last job, for the caller to take; NULL: none */
    uint64_t cut_bytes;            /* of the segments that a cut has deleted so far */
    bool is_direct, members_fail;  /* as the log says */
};

/* Takes over the disk, which is open and recovered. */
void jobs_init(struct journal_jobs *jobs, struct disk_journal *disk,
               const struct journal_thread_options *options, struct schedule_start *ret_start);

/* Drops what is unfinished. The disk belongs to the caller again. */
void jobs_release(struct journal_jobs *jobs);

/* Fills in the outcome of any job but JOB_DIRECT. */
void jobs_run(struct journal_jobs *jobs, struct job *job);

/* Begin that job, and check for its end. Both return true if it has its outcome. */
bool jobs_begin_direct(struct journal_jobs *jobs, struct job *job);
bool jobs_end_direct(struct journal_jobs *jobs, struct job *job, bool wait);

void journal_answer_free(struct journal_answer *answer);

#endif
