/* SPDX-License-Identifier: MIT */
/* sim_tally.h -- tests how members compare their states. Each node has a "tally", which faults
 * can make wrong.
 *
 * The tally is a sum over the applied commands. It is part of the machine's digest, and an error
 * in it is saved in checkpoints. No client reads the tally, so a wrong one does not disturb the
 * other checkers.
 *
 * A node is a "suspect" from the moment a fault hits it until it runs with the right state
 * again. Normally only a suspect may end as DIVERGED. But once a checkpoint has spread an error
 * to another node, the wrong nodes can be a majority, and any node may end that way.
 */
#ifndef DECREE_SIM_TALLY_H
#define DECREE_SIM_TALLY_H

#include "bytes.h"
#include "engine_compare.h"
#include "engine_members.h"

#define SIM_TALLY_SAVED_BYTES 16u

struct sim_cluster;
struct sim_node;

enum tally_fault {
    TALLY_WRONG_APPLY = 1, /* The next command has a wrong effect. */
    TALLY_SKIP,            /* The next command has no effect. */
    TALLY_FLIP,            /* A bit of the tally flips. Only the peers can show it. */
    TALLY_ROT,             /* The node's background check of its own state finds damage. */
    /* The next start finds a checkpoint that was made from other commands. */
    TALLY_OTHER_COMMANDS
};

/* One node's tally, and the errors that faults have injected into that node. It is all zero at a
 * start. */
struct sim_tally {
    uint64_t sum;
    /* The amount by which faults have falsified the tally. The machine's digest adds it to
     * `sum`. */
    uint64_t error;
    /* The engine has a checksum over the decided commands, which is separate from `sum`. These are
     * the bits that faults have flipped in that checksum, in a checkpoint. 0 means none. */
    uint64_t other;
    uint64_t other_before_load; /* differs from `other` only while a state is being taken */
    decree_slot delivered;      /* the last slot that the core has delivered since the start */
    enum tally_fault next;      /* This fault happens at the next command, unless it is 0. */
    bool is_rotten;
    decree_slot wrong_slot; /* the slot at which `next` has happened */
    uint64_t digests;
};

/* ---- the machine ---- */

struct engine_checks sim_tally_checks(struct sim_node *node);
void sim_tally_apply(struct sim_node *node, decree_slot slot, uint64_t operation);

/* These save and load the tally's errors, only in runs with the option `compare`. A saved state
 * also lists all decided commands (sim_state.h). Load the tally before those are applied again,
 * because the load resets `sum`. */
void sim_tally_save(const struct sim_node *node, struct writer *writer);
void sim_tally_load(struct sim_node *node, struct reader *reader);

/* ---- faults ---- */

/* Injects the fault. The node must not be down. */
void sim_tally_spoil(struct sim_node *node, enum tally_fault fault);

/* Passes a piece of the node's own checkpoint to its engine, and may falsify the checkpoint's
 * checksum of commands on the way. In runs with odd seeds, it flips a bit of the checksum if the
 * fault TALLY_OTHER_COMMANDS is due. In runs with even seeds, it leaves the checksum out at
 * random. */
[[nodiscard]] int sim_tally_load_piece(struct sim_node *node, const uint8_t *data, size_t size);

/* ---- the checker ---- */

/* Call this when the engine has loaded a checkpoint. */
void sim_tally_on_loaded(struct sim_node *node);

/* Call this when the node has taken a peer's state of this slot, before sim_tally_on_loaded(). */
void sim_tally_on_taken(struct sim_node *node, decree_slot slot);

/* Returns true if the node is right to end with this fate, which is ENGINE_FATE_DIVERGED or
 * ENGINE_FATE_ROTTEN. */
bool sim_tally_deserves(const struct sim_node *node, enum engine_fate fate);

void sim_tally_on_event(struct sim_node *node, const struct engine_event *event);

/* Clears is_suspect on each node whose state is right again. Returns true if a suspect is left. */
bool sim_tally_has_suspects(struct sim_cluster *cluster);

/* Tells a node with a wrong state to give that state up, as an operator would after the faults have
 * ended. Returns true when all nodes have the same state, and none objects to another. */
bool sim_tally_settle(struct sim_cluster *cluster);

#endif
