/* SPDX-License-Identifier: MIT */
/* journal_driver.h -- implements the journal's interface (journal.h). It connects the schedule, its
 * jobs and the owner's callbacks. An executor, such as journal_thread.c, adds a lock, a clock, and workers.
 * Each worker runs this loop with the lock held:
 *
 *     job = schedule_next()    if there is one: driver_work(); else sleep until asleep_until_ns or a wake
 *
 * No system call is made under the lock. Only the owner's thread changes the reference counts of values: append()
 * takes a reference, and the poll that reports the record as persisted drops it.
 */
#ifndef DECREE_JOURNAL_JOURNAL_DRIVER_H
#define DECREE_JOURNAL_JOURNAL_DRIVER_H

#include <stdatomic.h>

#include "journal_jobs.h"

struct journal_driver;

struct journal_executor {
    void (*lock)(struct journal_driver *driver);
    void (*unlock)(struct journal_driver *driver);
    uint64_t (*now_ns)(struct journal_driver *driver);
    /* Wakes a worker. The driver calls this without the lock. A woken owner calls driver_poll(),
     * and any other worker calls schedule_next(). */
    void (*wake)(struct journal_driver *driver, enum worker worker);
};

/* A value that the driver references until the record with this lsn is durable. */
struct held_value {
    decree_lsn lsn;
    struct decree_value *value;
};

struct journal_driver {
    struct journal port; /* This must be the first field. */
    /* The code that runs the jobs (struct journal_executor) fills in close(). */
    struct journal_ops ops;
    struct journal_executor executor;
    struct journal_jobs jobs;
    /* The workers may have results for the owner. While this is false, driver_poll() need not take
     * the lock. */
    atomic_bool has_news;

    /* The lock protects these fields. */
    struct journal_schedule schedule;
    struct journal_answer *answers, **answers_end;
    /* The counts of bytes are not kept here. journal_thread_metrics() adds them to its copy. */
    struct journal_metrics metrics;

    /* Only the thread that appends to the journal (the owner) uses these fields. */
    struct held_value *held;
    size_t held_count, held_capacity;
    uint64_t held_bytes;
    struct decree_value *piece; /* a piece of a checkpoint, until it is written */
    decree_lsn delivered;
    /* the failure that a poll has found; its code is 0 if there was none */
    struct store_error failure;
};

/* Sets up the driver for a disk that is open and recovered. The executor then starts the writer. */
void driver_init(struct journal_driver *driver, const struct journal_executor *executor,
                 struct disk_journal *disk, const struct journal_thread_options *options,
                 const struct schedule_limits *limits);

/* Carries out the job that schedule_next() has given to the worker, and releases the lock
 * meanwhile. Returns the present time. */
uint64_t driver_work(struct journal_driver *driver, enum worker worker);

/* Delivers finished writes, fetches and errors to the owner's callbacks. The owner calls it.
 * Returns true if the owner's event loop must run a turn for what was delivered. A call of
 * trouble() alone does not count. */
bool driver_poll(struct journal_driver *driver);

/* The journal's owner calls this to delete the old segments that are kept only for peers or for
 * reuse. */
void driver_trim(struct journal_driver *driver);

/* Waits for a direct write that the owner's thread has begun, and tells the workers to end. Call it
 * on the owner's thread. */
void driver_stop(struct journal_driver *driver);

/* Drops all references. Call it when no worker runs. The disk then belongs to the caller again. */
void driver_release(struct journal_driver *driver);

#endif
