/* SPDX-License-Identifier: MIT */
/* sim_journal.h -- the executor of journal_driver.h in the simulator: the shipped schedule and its jobs, on a simulated
 * disk and in virtual time.
 *
 * It plays the part of the threads. A job reaches the disk at the end of its time, and meanwhile the other workers and
 * the node continue. A crash may cut off the jobs that are under way. The struct outlives the lives of its node.
 */
#ifndef DECREE_SIM_JOURNAL_H
#define DECREE_SIM_JOURNAL_H

#include "disk_journal.h"
#include "journal.h"

#include "disk.h"
#include "sim_options.h"
#include "world.h"

struct sim_journal_owner {
    void *context;
    void (*notify)(void *context);                  /* the sink was called: take a turn */
    void (*synced)(void *context);                  /* records have become durable */
    void (*fatal)(void *context, const char *text); /* a sync failed: the node must end */
    void (*kept)(void *context, const struct decree_value *members);     /* that file is durable */
    void (*appended)(void *context, const struct decree_record *record); /* may be NULL */
};

struct sim_journal {
    struct journal *port; /* without close(): the functions below end a run */
    struct sim_executor *executor;
    struct world *world;
    struct disk *disk;
    struct disk_journal *journal;
    struct sim_journal_owner owner;
    const struct sim_options *options;
    uint64_t checkpoint_bytes, tail_bytes; /* as the knobs; see sim_node_open.c */
    struct prng prng;                      /* the lab's lessons depend on the order of its draws */
    struct prng luck;                      /* for all other choices */
    uint64_t life; /* grows with every opening and closing: events of before are void */
    uint64_t stalled_until_ns;
    bool frozen;
    bool members_are_unknown; /* to the owner */
    decree_lsn appended_lsn;  /* the last that was queued */
};

/* Once per node. world, disk and options are borrowed. */
void sim_journal_init(struct sim_journal *journal, struct world *world, struct disk *disk,
                      uint64_t seed, const struct sim_options *options,
                      const struct sim_journal_owner *owner);
void sim_journal_release(struct sim_journal *journal);

/* A run begins, and start.h opens journal->journal. After an error of the start, the owner calls sim_journal_kill(). */
void sim_journal_begin(struct sim_journal *journal);

/* All records are restored. */
void sim_journal_start(struct sim_journal *journal, const struct journal_sink *sink);

/* Ends the run in order, on a disk that works. */
void sim_journal_close(struct sim_journal *journal);

/* The run ends as in a crash. */
void sim_journal_kill(struct sim_journal *journal);

/* No job that takes time ends before until_ns. 0 ends a stall, and UINT64_MAX waits for that. */
void sim_journal_stall(struct sim_journal *journal, uint64_t until_ns);

/* A frozen node hears nothing of its disk, which goes on. */
void sim_journal_freeze(struct sim_journal *journal);
void sim_journal_thaw(struct sim_journal *journal);

bool sim_journal_is_syncing(const struct sim_journal *journal);

/* Returns true if a power failure would lose no record of this run. */
bool sim_journal_is_durable(const struct sim_journal *journal);

/* Returns true if the file "members" is about to change. */
bool sim_journal_owes_members(const struct sim_journal *journal);

#endif
