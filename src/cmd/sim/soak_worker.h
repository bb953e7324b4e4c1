/* SPDX-License-Identifier: MIT */
/* soak_worker.h -- a process that runs one simulation after another for `decree sim --forever` (a
 * "soak").
 *
 *     soak --seed, kind--> worker --verdict--> soak
 *
 * A failed assertion, a crash and the limit of CPU time end the process. The soak then finds the reason in its
 * exit status and its stderr. The kernel kills the workers when the soak ends, in whatever way.
 */
#ifndef DECREE_CMD_SOAK_WORKER_H
#define DECREE_CMD_SOAK_WORKER_H

#include <sys/types.h>

#include "finding.h"
#include "soak_plan.h"

struct soak_worker {
    pid_t pid;  /* If this is 0, there is no process, and no descriptor is open. */
    int socket; /* readable when the run has ended */
    int errors; /* This file in memory receives the run's stderr. */
    uint64_t seed;
    unsigned kind;   /* the kind of the current run; 0: none */
    bool was_killed; /* The process has already been killed once in this run. */
};

enum soak_outcome {
    SOAK_RUN_PASSED = 1,
    SOAK_RUN_FAILED,
    SOAK_RUN_KILLED /* The process was killed from outside, so the run must be repeated. */
};

/* Asks the worker to begin the run that worker->seed and worker->kind describe. The options of
 * that run must be valid. If the worker has no process, this starts one, which inherits the
 * signal mask. Returns 0 or a negative errno. */
[[nodiscard]] int soak_worker_ask(struct soak_worker *worker, const struct soak_plan *plan);

/* Waits for the end of the worker's run, and returns its outcome. A run that is killed twice counts
 * as failed, because it may have exhausted the memory. */
enum soak_outcome soak_worker_take(struct soak_worker *worker, const struct soak_plan *plan,
                                   struct finding *ret_finding);

/* Kills the process, if there is one. */
void soak_worker_stop(struct soak_worker *worker);

/* Makes the calling process get SIGPROF after each `ns` of CPU time. 0 means never. */
void soak_limit_cpu(uint64_t ns);

#endif
