/* SPDX-License-Identifier: MIT */
/* sim_journal.h -- runs the real journal's jobs on a simulated disk and in virtual time. It is
 * the simulator's executor for journal_driver.h.
 *
 * It replaces the journal's worker threads. Each job has a duration, and changes the disk only
 * when that has passed. Meanwhile the other workers and the node continue. A crash may cut off
 * the jobs that are under way. The struct outlives the restarts of its node.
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
    /* The journal has reported to the engine, so the node needs a turn. */
    void (*notify)(void *context);
    void (*synced)(void *context);                  /* records have become durable */
    void (*fatal)(void *context, const char *text); /* a sync failed: the node must end */
    /* This is called when the file "members" has become durable with these contents. */
    void (*kept)(void *context, const struct decree_value *members);
    void (*appended)(void *context, const struct decree_record *record); /* may be NULL */
};

struct sim_journal {
    /* This port has no close(). Use sim_journal_close() or sim_journal_kill() instead. */
    struct journal *port;
    struct sim_executor *executor;
    struct world *world;
    struct disk *disk;
    struct disk_journal *journal;
    struct sim_journal_owner owner;
    const struct sim_options *options;
    /* Copies of the two options with these names, so that they can differ from node to node; see
     * sim_node_open.c. */
    uint64_t checkpoint_bytes, tail_bytes;
    /* Do not change the order in which numbers are drawn from this generator. The lessons of
     * `decree lab` play simulations with fixed seeds, and rely on what happens in them. */
    struct prng prng;
    /* A second generator, for further random choices. A draw from it does not shift the numbers of
     * `prng`, on which the lessons of `decree lab` rely. */
    struct prng luck;
    /* This grows whenever the journal opens or closes. Events that were scheduled before that are
     * ignored. */
    uint64_t life;
    uint64_t stalled_until_ns;
    bool frozen;
    /* The last write of the file "members" has failed or was cut off, and may still have replaced
     * the file. So the next start reads the file, and reports its contents to owner.kept(). */
    bool members_are_unknown;
    decree_lsn appended_lsn; /* the last record that was queued */
};

/* Call this once for each node. `world`, `disk` and `options` are borrowed. */
void sim_journal_init(struct sim_journal *journal, struct world *world, struct disk *disk,
                      uint64_t seed, const struct sim_options *options,
                      const struct sim_journal_owner *owner);
void sim_journal_release(struct sim_journal *journal);

/* Call this before each start of the node. Then start.h opens journal->journal. If the start
 * fails, the owner must call sim_journal_kill(). */
void sim_journal_begin(struct sim_journal *journal);

/* Starts the journal, after all records have been restored. */
void sim_journal_start(struct sim_journal *journal, const struct journal_sink *sink);

/* Stops the journal in an orderly way. The disk must work. */
void sim_journal_close(struct sim_journal *journal);

/* Stops the journal as a crash would. */
void sim_journal_kill(struct sim_journal *journal);

/* Stalls the disk: no job that takes time ends before until_ns. 0 ends a stall, and UINT64_MAX
 * makes it last until a call with 0. */
void sim_journal_stall(struct sim_journal *journal, uint64_t until_ns);

/* While a node is frozen, its disk keeps working, but the node gets no reports from the journal. */
void sim_journal_freeze(struct sim_journal *journal);
void sim_journal_thaw(struct sim_journal *journal);

bool sim_journal_has_lost_file(const struct sim_journal *journal);
bool sim_journal_is_syncing(const struct sim_journal *journal);

/* Returns true if a power failure would lose none of the records that were appended since the
 * start. */
bool sim_journal_is_durable(const struct sim_journal *journal);

/* Returns true if the file "members" is about to change. */
bool sim_journal_owes_members(const struct sim_journal *journal);

#endif
