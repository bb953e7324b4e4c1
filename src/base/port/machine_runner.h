/* SPDX-License-Identifier: MIT */
/* machine_runner.h -- the interface to the thread that calls a machine on disk (decree/disk.h).
 *
 * The engine passes a job to start(). The runner calls job->run(job) on any thread, and then wakes the
 * engine's owner. In its next turn, the engine learns from is_done() that the job has finished.
 *
 * An engine has one job at a time, and does not touch it until is_done() has returned true, or wait() has
 * returned. So only the runner needs a lock. start(), is_done() and wait() are called on the engine's thread.
 */
#ifndef DECREE_PORT_MACHINE_RUNNER_H
#define DECREE_PORT_MACHINE_RUNNER_H

struct runner_job {
    void (*run)(struct runner_job *job);
};

/* If this struct is all zeros, the engine runs each job itself, within a turn. */
struct machine_runner {
    void *context;
    void (*start)(void *context, struct runner_job *job);
    bool (*is_done)(void *context); /* must be quick */
    /* The engine calls this only when it closes. It returns when the last job, if any, has run or
     * never will. */
    void (*wait)(void *context);
};

#endif
