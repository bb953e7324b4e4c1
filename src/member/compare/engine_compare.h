/* SPDX-License-Identifier: MIT */
/* engine_compare.h -- lets members compare checksums of their commands and states, to find one that has diverged.
 *
 *     decision --> sum of commands --+--> sample of a slot --> notes to all peers --> verdict
 *     machine  --> digest -----------+
 *
 *     a majority of the voters has this node's digests     all is well
 *     a majority has others                                ENGINE_FATE_DIVERGED; the next start repairs it
 *     voters differ, and no side has a majority            ENGINE_EVENT_DISPUTE; an operator must decide
 *     the machine's scrub finds rot                        ENGINE_FATE_ROTTEN; the next start reads the folder
 *
 * WHICH SLOTS ARE COMPARED. The members sample the same slots without having to agree on them. A node samples its last slot
 * twice in each election timeout, which is enough in an idle cluster. Under load it also samples by the slot's number: for
 * each k, it samples the slots with k trailing zero bits, if these come at least half an election timeout apart. So a node
 * that applies faster than its peers takes a subset of their samples.
 *
 * THE SUM of commands is saved in each checkpoint (loader.h). If a node loads a checkpoint without a sum, it begins a new sum
 * at that slot, which is called the sum's base. Later it adopts the sum with the oldest base in the cluster. It does so only
 * when all members have sent a sample for one slot, and those with the oldest base agree. Otherwise a wrong sum could spread,
 * and its copies could outvote a right one.
 *
 * THE REPAIR of a diverged node works like that of a node that has lost records (member_repair.h). The node's votes are
 * salvaged, but its checkpoints and its decisions are not used.
 *
 * OBJECTIONS. A node that differs from a voter offers no checkpoint to its peers, because the receiver would become a copy
 * and then vouch for that state. The node records the difference as an objection of that voter. The voter's silence or restart
 * proves nothing, so the objection lasts until one of these happens:
 *
 *   - a majority agrees with this node, at that slot or a later one;
 *   - the voter agrees, or gives up its state;
 *   - an operator removes or replaces the voter. At the node that gets the request, this counts before it is decided,
 *     because the decision may need the vote of the peer that waits for the checkpoint.
 *
 * Objections are only in memory. So after a start, a node offers no checkpoint until its first comparison (is_checked).
 *
 * Only engines with members compare, and only if their settings ask for it.
 */
#ifndef DECREE_MEMBER_ENGINE_COMPARE_H
#define DECREE_MEMBER_ENGINE_COMPARE_H

#include "engine_types.h"
#include "scrub.h"

struct engine;

/* The checks that the state machine offers. Each function may be NULL. */
struct engine_checks {
    void *context;
    /* Identifies the method of `digest`. Only digests of the same kind are compared. */
    uint64_t kind;
    /* Returns the digest of the state after the last command, or 0 if it is unknown at present. It
     * is called a few times in an election timeout, possibly between two commands of one turn. */
    uint64_t (*digest)(void *context);
    /* Called once in a heartbeat, to check a slice of the state. */
    struct scrub_slice (*scrub)(void *context, uint64_t work);
    /* A full check of the state takes at most this long. With 0 it has no deadline, and slows down
     * under load. */
    uint64_t pass_ns;
    /* If this is set, the digests are timed with it, and noted in the journal (replay_check.h).
     * There is no scrub then. */
    uint64_t (*clock_ns)(void *context);
};

struct engine_comparison {
    decree_slot agreed;  /* the latest slot at which a majority had this node's digests; 0: none */
    decree_slot differs; /* the slot of the last difference that was reported */
    /* Says whether the commands or the states differ in the slot `differs`. */
    enum sample_part part;
    decree_slot base; /* commands up to this slot are not compared */
    const char *rot;  /* the damage that the machine's check of its own state has found, or NULL */
    bool is_disputed;
    bool is_contradicted; /* A voter's objection stands, so this node offers no checkpoint. */
    /* The node has ended with ENGINE_FATE_DIVERGED, and its next start will repair it. With a
     * quorum of 1 there is no such repair, so this is false. */
    bool is_repaired_next;
    /* The first comparison since the start has succeeded, or the node has stopped waiting for the
     * peers' samples. */
    bool is_checked;
    /* The number of differences that were reported, by an event or by ending this node. */
    uint64_t differences;
    uint64_t scrubs; /* the number of complete scrubs of the state */
};

/* Sets the machine's functions for digests and scrubs. The struct is copied. Call it at any time
 * outside of turns. */
void engine_set_checks(struct engine *engine, const struct engine_checks *checks);

/* Says how many members share the time that digests may take, including this one. */
void engine_share_digests(struct engine *engine, uint32_t members);

/* Notes the digest of the last state, whatever it costs. This may run a turn. Call it just before
 * the transport and the journal are closed. */
void engine_note_last_state(struct engine *engine);

/* Makes the machine's background check of its state (the scrub) finish its present pass, or else
 * the next, within `within_ns`. */
void engine_scrub_within(struct engine *engine, uint64_t within_ns);

struct engine_comparison engine_comparison(const struct engine *engine);

/* Ends the node as if a majority had other checksums than it has. The engine's owner calls this
 * when members have diverged and no side has a majority. Call it outside of turns. */
void engine_concede(struct engine *engine);

#endif
