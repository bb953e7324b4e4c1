/* SPDX-License-Identifier: MIT */
/* machine_job.h -- one call of a machine on disk, with its arguments and its answer.
 *
 * A job uses nothing outside of itself but the machine and the bytes of its commands, so any thread can run it.
 */
#ifndef DECREE_MEMBER_MACHINE_JOB_H
#define DECREE_MEMBER_MACHINE_JOB_H

#include <decree/disk.h>

#include "engine_types.h"
#include "machine_runner.h"

#define JOB_BUFFER_BYTES (1u << 20)

enum job_kind {
    JOB_OPEN = 1,
    JOB_APPLY,
    JOB_SYNC,
    JOB_DIGEST,
    JOB_SAVE_BEGIN,
    JOB_SAVE_NEXT,
    JOB_SAVE_END,
    JOB_LOAD_BEGIN,
    JOB_LOAD_NEXT,
    JOB_LOAD_END,
    JOB_LOAD_DROP,
    JOB_ENTER,
    JOB_CONVERT
};

struct machine_job {
    struct runner_job base;
    struct decree_disk_machine machine;
    struct decree_machine_versions versions; /* its functions may be NULL */
    bool has_open, has_save, has_load;       /* the machine has begun these, and not ended them */

    enum job_kind kind;
    struct decree_position position; /* from OPEN, and for LOAD_END and CONVERT */
    uint32_t from, version;          /* CONVERT; the second also for ENTER and a load */
    struct decree_entry *entries;    /* APPLY */
    uint32_t count;
    uint8_t *buffer; /* JOB_BUFFER_BYTES, of which SAVE_NEXT fills size, and LOAD_NEXT reads size */
    size_t size;
    decree_digest *digest;
    void *digest_context;

    uint64_t number; /* the digest; the bytes of a save; 1 if SAVE_NEXT has more */
    int error;
    char text[MACHINE_TEXT_BYTES]; /* after an error: the call and its reason */
};

void machine_job_init(struct machine_job *job, const struct decree_disk_machine *machine,
                      const struct decree_machine_versions *versions);
void machine_job_run(struct machine_job *job);

/* Ends all that the machine has begun. */
void machine_job_close(struct machine_job *job);

#endif
