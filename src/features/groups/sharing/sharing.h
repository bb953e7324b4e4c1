/* SPDX-License-Identifier: MIT */
/* sharing.h -- the state that the groups of a process have in common. It has no threads, sockets or
 * clock of its own. Four kinds of work use it:
 *
 *     the centre       polls the shared journal and the transport, and calls the functions below
 *     a group's turn   runs the group's member; see group.h
 *     a group's disk   writes the group's own journal; see group_journal.h
 *     housekeeping     answers other processes' inquiries about groups; see housekeeping.h
 *
 * An executor runs this work: either the threads in threads/, or a simulation. It never runs the same
 * piece of work twice at once. One lock guards the common state. The lock is never held during a
 * system call, or during a call of the user's code. The four kinds pass only bytes to each other, and
 * never share a reference-counted value.
 */
#ifndef DECREE_GROUPS_SHARING_H
#define DECREE_GROUPS_SHARING_H

#include "journal_schedule.h"
#include "lead_spread.h"
#include "logger.h"
#include "shared_links.h"
#include "shared_log.h"
#include "transport.h"
#include "waking_line.h"

struct group;
struct group_journal;
struct sharing;

struct sharing_executor {
    void (*lock)(struct sharing *sharing);
    void (*unlock)(struct sharing *sharing);
    uint64_t (*now_ns)(struct sharing *sharing);
    /* These are called with the lock held. They only schedule the work, which runs later. */
    void (*wake_centre)(struct sharing *sharing);
    void (*wake_group)(struct sharing *sharing, struct group *group);
    void (*wake_disk)(struct sharing *sharing, struct group_journal *journal);
    void (*wake_housekeeping)(struct sharing *sharing);
    /* This is called with the lock held, when `failure` or `is_stuck` has changed. */
    void (*on_trouble)(struct sharing *sharing);
};

struct sharing_limits {
    struct shared_log_limits log;
    struct shared_links_limits links;
    /* These limits are for the groups' own journals. own.checkpoint_bytes is a lower bound for
     * the default that each group computes. */
    struct schedule_limits own;
    /* The segments of each group's own journal grow to this size. */
    uint64_t segment_bytes;
    /* A group's own journal writes without a sync when this many records wait. */
    uint32_t write_records;
    /* This limits how many sleeping groups may wake at the same time (waking_line.h). Groups that
     * wake for a request do not count. */
    uint32_t waking_places;
};

struct sharing {
    const struct sharing_executor *executor;
    struct sharing_limits limits;
    const struct logger *logger; /* may be NULL */

    /* The lock guards the following fields. */
    struct shared_log log;
    struct shared_links links;
    struct waking_line line;
    struct lead_spread spread;
    /* After a failed write of the disk numbers (disk_notes.h), the write is retried at this time.
     * Otherwise this is 0. */
    uint64_t notes_again_ns;
    bool has_logged_lost_disk;
    /*
     * The first failure of any journal is kept here, and ends all groups. Its code is 0 until then.
     */
    struct store_error failure;
    bool is_stuck; /* the shared journal cannot write */
    /* The process is closing, so the groups' journals no longer wait for room on a full disk. */
    bool is_closing;

    /* Only the centre, which polls the shared journal and the transport, uses the following
     * fields. */
    /* The shared journal. The code that opens it, such as groups_host.c, sets this field. */
    struct journal *journal;
    bool is_cutting;
    /* While a checkpoint is being written to shorten the shared journal, this is the first record
     * to keep. The records before it are discarded once the checkpoint is complete. */
    decree_lsn cut_lsn;
};

static inline void sharing_lock(struct sharing *sharing)
{
    sharing->executor->lock(sharing);
}

static inline void sharing_unlock(struct sharing *sharing)
{
    sharing->executor->unlock(sharing);
}

/* Records the first failure. The caller holds the lock. */
static inline void sharing_fail(struct sharing *sharing, const struct store_error *failure)
{
    if (sharing->failure.code != 0)
        return;
    sharing->failure = *failure;
    sharing->executor->on_trouble(sharing);
}

/* Initialises the struct. The caller must have set `executor`, `limits` and `logger`, and zeroed
 * the other fields. `run` is a random number that identifies this start of the process. */
void sharing_init(struct sharing *sharing, const char *name, uint64_t run);

/* Call this before the first group opens. `lsn` is passed to shared_log_init(). */
void sharing_begin_log(struct sharing *sharing, decree_lsn lsn);
void sharing_release(struct sharing *sharing);

struct journal_sink sharing_journal_sink(struct sharing *sharing);
struct transport_sink sharing_transport_sink(struct sharing *sharing);

/* This is the transport's callback for a failed link. Its context is the struct sharing. */
void sharing_on_link_failure(void *context, decree_node_id peer);

/* Does the periodic work on the links. Call it at links.tick_ns, with the lock held. */
void sharing_tick(struct sharing *sharing, uint64_t now_ns);

/* Passes the bundles to the transport, and flushes it. The owner calls sharing_tick() before, when that is due. */
void sharing_flush_links(struct sharing *sharing, struct transport *transport);

/* Passes the groups' waiting records to the shared journal, and continues to cut off its old
 * part. */
void sharing_flush_journal(struct sharing *sharing);

#endif
