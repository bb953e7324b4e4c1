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
 * WHICH SLOTS ARE COMPARED needs no agreement between the members. A node takes a sample of its last slot twice in an
 * election timeout, which serves an idle cluster. Under load it also samples each slot with k zero bits at its end, if such
 * slots come more rarely than that. So a node that applies faster than its peers takes a subset of their samples.
 *
 * THE SUM of commands is a part of each checkpoint (loader.h). A checkpoint without it makes its slot the
 * base of a new sum. The node then takes over the sum with the oldest base, when all members have reported a
 * slot and those with that base agree. Otherwise copies of a wrong sum could outvote a right one.
 *
 * THE REPAIR is that of a node that has lost records (member_repair.h), but its checkpoints are not used. Its votes are
 * salvaged, but not its decisions. A node that differs from a voter offers no checkpoint until a majority backs it, because
 * the receiver would be a copy and count as a witness. That voter's silence or restart proves nothing. So its objection lasts
 * until a majority backs this node at that slot or a later one, until the voter agrees or gives up its state, or until an
 * operator removes it. Objections are only in memory, so a start offers nothing before is_checked.
 *
 * Only engines with members compare, and only if their settings ask for it.
 */
#ifndef DECREE_NODE_ENGINE_COMPARE_H
#define DECREE_NODE_ENGINE_COMPARE_H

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
};

struct engine_comparison {
    decree_slot agreed;  /* the latest slot at which a majority had this node's digests; 0: none */
    decree_slot differs; /* the slot of the last difference that was reported */
    enum sample_part part; /* the part that differs there */
    decree_slot base;      /* commands up to this slot are not compared */
    const char *rot;       /* the damage that the scrub has found, or NULL */
    bool is_disputed;
    /* After ENGINE_FATE_DIVERGED, the next start repairs the node. This is false with a quorum of
     * 1. */
    bool is_repaired_next;
    /* The first comparison since the start has succeeded, or cannot be expected any more. */
    bool is_checked;
    /* The number of differences that were reported, as an event or as a fate. */
    uint64_t differences;
    uint64_t scrubs; /* the number of complete scrubs of the state */
};

/* Sets the machine's functions for digests and scrubs. The struct is copied. Call it at any time
 * outside of turns. */
void engine_set_checks(struct engine *engine, const struct engine_checks *checks);

/* Makes the present pass of the scrub, or else the next, end within this time. */
void engine_scrub_within(struct engine *engine, uint64_t within_ns);

struct engine_comparison engine_comparison(const struct engine *engine);

/* Ends the node as if a majority differed from it. The owner calls this to settle a dispute in
 * which no side has a majority. Call it outside of turns. */
void engine_concede(struct engine *engine);

#endif
