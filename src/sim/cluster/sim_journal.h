/* SPDX-License-Identifier: MIT */
/* sim_journal.h -- the journal port over the shipped journal code, a disk of the simulator, and
 * virtual time.
 *
 *     append -- queue --> disk_journal_write() ... time ... disk_journal_sync() --> persisted
 *
 * Plays the part of journal_thread.h: one batch is under way at a time, and what comes meanwhile
 * forms the next. A crash between write and sync loses what the disk likes to lose. The struct
 * outlives the lives of its node.
 */
#ifndef DECREE_SIM_JOURNAL_H
#define DECREE_SIM_JOURNAL_H

#include "disk_journal.h"
#include "journal.h"

#include "disk.h"
#include "sim_checkpoint.h"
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
    struct journal port; /* first */
    struct world *world;
    struct disk *disk;
    struct disk_journal *journal;
    const struct journal_sink *sink;
    struct sim_journal_owner owner;
    const struct sim_options *options;     /* sync_time and idle_time */
    uint64_t checkpoint_bytes, tail_bytes; /* as the knobs; see sim_settings.h */
    struct prng prng;
    uint64_t life; /* grows with every opening and closing: events of before are void */
    uint64_t stalled_until_ns;
    struct decree_record *queue;
    size_t count, capacity;
    bool busy, frozen, troubled;
    uint64_t start_at_ns;    /* the next try that was asked for; UINT64_MAX: none */
    decree_lsn owed_lsn;     /* to be reported when no longer frozen */
    decree_lsn appended_lsn; /* the last that was queued */
    struct sim_checkpoint checkpoint;
    struct journal_members members; /* to be written, unless contents is NULL, ... */
    decree_lsn members_lsn;         /* ... when this record is durable */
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

/* Ends the run in order, on a disk that works. Records in the queue are lost. */
void sim_journal_close(struct sim_journal *journal);

/* The run ends as in a crash: nothing more reaches the disk. */
void sim_journal_kill(struct sim_journal *journal);

/* No sync ends before until_ns. 0 ends a stall, and UINT64_MAX waits for that. */
void sim_journal_stall(struct sim_journal *journal, uint64_t until_ns);

/* Returns the next time at which a stall may be over. */
uint64_t sim_journal_stall_check_ns(const struct sim_journal *journal);

/* A frozen node hears nothing of its disk, which goes on. */
void sim_journal_freeze(struct sim_journal *journal);
void sim_journal_thaw(struct sim_journal *journal);

/* After work on another file of the folder: a fatal error ends the node. */
void sim_journal_note_error(struct sim_journal *journal, const struct store_error *error);

#endif
