/* SPDX-License-Identifier: MIT */
/* lock_job.h -- runs the program of `decree lock`, and ends all its processes when the lock is lost.
 *
 *     decree lock --> guard --> program --> its children
 *
 * The guard is a process that adopts the job's orphans, so the job is always the set of its
 * descendants. decree tells it until when the lease lasts. When that time passes, or decree dies,
 * the guard sends them all SIGTERM, and after a grace period SIGKILL. It does so too if a signal
 * has ended the program or was passed to it. What a program leaves behind otherwise, such as a
 * daemon, stays.
 *
 * A process group would not do: the job would lose the terminal, and could leave the group.
 */
#ifndef DECREE_CMD_LOCK_JOB_H
#define DECREE_CMD_LOCK_JOB_H

#include <signal.h>
#include <stdint.h>
#include <sys/types.h>

struct lock_job_plan {
    char **program;
    const sigset_t *mask;   /* the signals that the program blocks */
    const sigset_t *passed; /* The guard passes these on to the program. The caller blocks them. */
    uint64_t until_ms;      /* the end of the lease, by lock_job_now_ms() */
    uint64_t grace_ms;
};

struct lock_job {
    pid_t guard; /* 0: no job runs */
    int socket;
};

struct lock_job_end {
    int start_error; /* an errno if the program could not be started */
    int outcome;     /* the program's status, as from waitpid() */
    bool was_cut;    /* The lease ended before the program. */
};

uint64_t lock_job_now_ms(void);

/* Returns 0 or an errno. */
[[nodiscard]] int lock_job_start(struct lock_job *job, const struct lock_job_plan *plan);

/* Tells the guard the new end of the lease. 0 ends the job at once. */
void lock_job_set_end(const struct lock_job *job, uint64_t until_ms);

/* Waits for the end of the job. Returns false if the guard was killed. */
bool lock_job_wait(const struct lock_job *job, struct lock_job_end *ret_end);

#endif
