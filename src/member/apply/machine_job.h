/* SPDX-License-Identifier: MIT */
/* machine_job.h -- describes one call of a machine on disk (decree/disk.h), with its arguments and its result.
 *
 * A job uses nothing outside of itself but the machine and the bytes of its commands, so any thread can run it.
 */
#ifndef DECREE_MEMBER_MACHINE_JOB_H
#define DECREE_MEMBER_MACHINE_JOB_H

#include <decree/disk.h>

#include "engine_types.h"
#include "machine_runner.h"
#include "replay_check.h"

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
    JOB_CONVERT,
    JOB_RECALL
};

struct machine_job {
    struct runner_job base;
    struct decree_disk_machine machine;
    void *context;
    struct decree_machine_versions versions; /* its functions may be NULL */
    uint64_t (*wake_at)(void *context);      /* may be NULL */
    uint32_t entered;                        /* the version that the machine was last told, or 0 */
    /* These are true while the machine is open, while it is saving, and while it is loading. */
    bool has_open, has_save, has_load;
    bool syncs_at_close; /* Only the loop thread uses this. */

    enum job_kind kind;
    /* JOB_OPEN returns this position. JOB_LOAD_END and JOB_CONVERT take it. */
    struct decree_position position;
    /* JOB_CONVERT uses both versions. JOB_ENTER and a load use only `version`. */
    uint32_t from, version;
    struct decree_entry *entries; /* the commands of JOB_APPLY */
    uint32_t count;
    /* The buffer has JOB_BUFFER_BYTES. JOB_SAVE_NEXT fills `size` bytes of it, and JOB_LOAD_NEXT
     * reads as many. */
    uint8_t *buffer;
    size_t size;
    struct engine_checks checks; /* for JOB_DIGEST; its function may be NULL */

    uint32_t place; /* for JOB_RECALL */

    bool has_run;
    void *result;     /* of JOB_RECALL */
    uint64_t wake_ms; /* what wake_at has returned for the present state */
    struct timed_digest taken;
    /* This result is the size of a save, or 1 if JOB_SAVE_NEXT has more bytes or JOB_RECALL has a result. */
    uint64_t number;
    int error;
    char text[MACHINE_TEXT_BYTES]; /* After an error, this names the call and the reason. */
};

void machine_job_init(struct machine_job *job, const struct decree_disk_machine *machine,
                      void *context, const struct decree_machine_versions *versions);
void machine_job_run(struct machine_job *job);

/* Ends the machine's open save and load, and closes it. */
void machine_job_close(struct machine_job *job);

#endif
