/* SPDX-License-Identifier: MIT */
/* log.h -- keeps a node's recent slots in memory, as a ring of pvalues, which each have a slot, a
 * ballot and a command.
 *
 *        first        delivered   decided            last
 *          |              |          |                 |
 *     -----+==============+==========+=================+-----------------
 *          kept for peers  to deliver  accepted, some    may be accepted up to
 *                                     slots empty       min(recorded, delivered) + window
 *
 * A slot holds the pvalue that this node's acceptor accepted last, or the decided one that a peer
 * reported. An empty slot has the zero ballot. The slots up to `decided` are never empty, and
 * `decided` only grows.
 *
 * `recorded` is the slot of the last DECIDE record. No slot is accepted that is more than a window
 * above it. This ensures that the log has enough room when the journal is replayed.
 *
 * `settled` is the slot of the last DECIDE record that is known to be durable. Only slots up to it
 * can be read back from the journal. For a later slot, the journal's last pvalue may be an old one
 * that has been replaced since. So log_trim() drops no slot after `settled`. log_accept() may drop
 * such a slot when the ring is full, and peers must then wait for it until `settled` reaches it.
 *
 * `loaded` is the slot of the last snapshot that was loaded. Slots up to it are never read back,
 * because the journal may have this node's vote for another command than the decided one.
 *
 * `end` is a decided slot that changes the configuration, and is not delivered yet. No later slot
 * is decided until `end` is delivered, because the later slots belong to the new members.
 *
 * Pvalues of successive slots are adjacent in memory, so a message can point to a run of them.
 *
 * The ring may at first use only a small part of its capacity. It doubles only when more than
 * ring >> busy_shift of its slots are not yet settled and delivered. So a log with few commands
 * under way touches little memory.
 */
#ifndef DECREE_PAXOS_LOG_H
#define DECREE_PAXOS_LOG_H

#include <assert.h>

#include <decree/paxos.h>

#include "ballot.h"

struct log {
    struct decree_pvalue *pvalues;
    uint32_t capacity; /* the number of allocated slots, a power of two */
    uint32_t ring;     /* the number of slots that the ring uses now, a power of two */
    /* The ring doubles when more than ring >> busy_shift of its slots are still in use, because
     * they are not yet durably decided and delivered. */
    uint32_t busy_shift;
    uint32_t window; /* half of the capacity, in slots */
    decree_slot first, loaded, settled, delivered, decided, recorded, last;
    /* A decided slot that changes the configuration and is not delivered yet, or 0. */
    decree_slot end;
    uint64_t kept_bytes;  /* the size of the values in [first, delivered] */
    uint64_t ahead_bytes; /* the size of the values after delivered */
};

void log_init(struct log *log, struct decree_pvalue *pvalues, uint32_t capacity);
void log_release(struct log *log);

/* Makes an empty log begin with a small ring, to save memory. The ring grows on demand, so that
 * it has room for at least as many old slots as there are slots under way. */
void log_shrink(struct log *log);

/* Works like log_shrink(), but the ring has room for 63 times as many old slots as there are slots
 * under way. */
void log_keep_recent(struct log *log);

/* Returns the pvalue of a slot in [first, first + ring). */
static inline struct decree_pvalue *log_at(const struct log *log, decree_slot slot)
{
    assert(slot - log->first < log->ring);
    return &log->pvalues[slot & (log->ring - 1)];
}

/* Returns true if the slot is in memory and not empty. */
static inline bool log_has(const struct log *log, decree_slot slot)
{
    return slot >= log->first && slot <= log->last && !ballot_is_bottom(log_at(log, slot)->ballot);
}

/* Returns true if there is room to accept a pvalue for the slot. The log ends at NUMBER_MAX. */
bool log_fits(const struct log *log, decree_slot slot);

/* Replaces the pvalue of an undecided slot; takes a reference on the value. */
void log_accept(struct log *log, const struct decree_pvalue *pvalue);

/* Returns true if the next slot is not empty, and no decided change of the configuration waits for
 * its delivery. */
static inline bool log_may_decide(const struct log *log)
{
    return log->end == 0 && log_has(log, log->decided + 1);
}

/* Marks the next slot as decided. log_may_decide() must be true. `epoch` is that of the slot's
 * configuration. */
void log_decide(struct log *log, uint64_t epoch);

/* Marks the next decided slot as delivered, and returns its pvalue. */
const struct decree_pvalue *log_deliver(struct log *log);

/* Drops slots that are delivered and durably decided, oldest first, until at most bytes_max of
 * values are left. */
void log_trim(struct log *log, uint64_t bytes_max);

/* Drops all slots up to this one, because the state machine was loaded from a snapshot that
 * includes it. The slot must not be delivered yet. */
void log_load(struct log *log, decree_slot slot);

/* Finds the run of consecutive slots from `slot` on that fits into one message, and returns its
 * last slot. The run ends at `last`, before an empty slot, at the end of the ring, or before its
 * values would exceed bytes_max. A run of one slot may exceed bytes_max. Returns slot - 1 if
 * `slot` is empty. */
decree_slot log_run(const struct log *log, decree_slot slot, decree_slot last, uint64_t bytes_max);

#endif
