/* SPDX-License-Identifier: MIT */
/* sim_member.h -- tracks which member a simulated node runs, and checks that member's behaviour.
 *
 * A node stands for a computer with an address. The port of that address is the node's number.
 * In a run with a roster, a node may run several members, one after the other, each with a new
 * id and a new folder. Without a roster, the member's id is the node's number.
 */
#ifndef DECREE_SIM_MEMBER_H
#define DECREE_SIM_MEMBER_H

#include "engine_members.h"
#include "start_refusal.h"

#define SIM_FOLDER "/data"

struct sim_cluster;
struct sim_node;

/* The true state of a data folder. The simulator knows it, but the engine must find it out by
 * itself. */
enum sim_folder {
    SIM_FOLDER_WHOLE = 1,
    /* The folder counts as damaged until the next start. */
    SIM_FOLDER_DAMAGED,
    SIM_FOLDER_EMPTIED,
    /* The folder is from another cluster. The checkers ignore its decisions. */
    SIM_FOLDER_FOREIGN,
    /* The folder is an old copy. It stays so until its repair begins. */
    SIM_FOLDER_OUTDATED
};

struct sim_member {
    decree_node_id id; /* 0 if the node runs no member */
    enum sim_folder folder;
    enum engine_fate fate; /* why the member last ended */
    bool recovers;         /* Its next start makes a new cluster, as `decree recover` does. */
    /* in_doubt says that the member awaits a repair. has_spoken says that it has sent a message
     * that depends on its incarnation. Both concern only the time since its last start. */
    bool in_doubt, has_spoken;
    uint64_t known_epoch; /* the epoch of the first roster that names its folder; 0: none */
    uint64_t last_round;  /* the round number of its last heartbeat, across restarts */
    /* These are the incarnation and the last record in the saved copy of its disk. They are 0 if
     * there is no copy. */
    uint64_t copy_incarnation;
    decree_lsn copy_lsn;
    /* The member runs on an old copy of its disk, and no peer can expose that, because none has
     * seen a later state of the member. */
    bool lacks_witness;
    /* is_suspect: a fault may have made the member's state wrong (sim_tally.h).
     * edits_checkpoint: its next start will load an altered checkpoint. edited_bits: the bits
     * that were flipped in that checkpoint. */
    bool is_suspect, edits_checkpoint;
    uint8_t edited_bits;
    bool has_rot; /* a slab file that its next start may need is damaged */
    /* These say what the durable file "members" contains. */
    uint64_t kept_epoch;
    bool kept_doubt, can_repair;
};

struct sim_member_counts {
    uint64_t changes; /* the changes of members that were accepted */
    uint64_t wipes;
    uint64_t old_copies; /* the old copies of disks that were put back */
    /* A renewal is a repair through the leader. It also counts in `repairs`. */
    uint64_t repairs, renewals;
    /* These count the states that faults have made wrong, the nodes that have ended for that
     * reason, and the nodes that an operator has told to give up their state. */
    uint64_t spoiled, noticed, conceded;
};

struct roster_contact sim_member_contact(unsigned node);

/* Fills in the roster of the cluster's first members. */
void sim_member_founders(const struct sim_cluster *cluster, struct roster *ret_roster);

/*
 * Stops the node, wipes its disk, and gives it the settings of this member. The id 0 means no
 * member.
 */
void sim_member_assign(struct sim_node *node, decree_node_id id);
/* Gives the node the settings of this member, but neither stops it nor wipes its disk. */
void sim_member_become(struct sim_node *node, decree_node_id id);

/* Wipes the disk of a node that is down. Its settings stay. */
void sim_member_wipe(struct sim_node *node);

/* The first function copies the disk of a running node. The second stops the node and puts the copy
 * back, and may be called any number of times. */
void sim_member_copy(struct sim_node *node);
void sim_member_return_copy(struct sim_node *node);

/* Returns true if the member's folder is gone for ever. */
bool sim_member_is_lost(const struct sim_member *member);

/* Returns true if all other members have stored the id of this member's folder. Only then can
 * each of them notice that the folder was wiped. A peer without the id would think that the
 * member starts for the first time. */
bool sim_member_is_known(const struct sim_cluster *cluster, const struct sim_member *member);

/* ---- sim_member_witness.c; context is the struct sim_node ---- */

void sim_member_on_kept(void *context, const struct decree_value *contents);
void sim_member_on_event(void *context, const struct engine_event *event);
void sim_member_on_refusal(struct sim_node *node, const struct start_refusal *refusal);
void sim_member_on_send(struct sim_node *node, const struct peer_message *message);

/* Call this when the first node applies a command that changes the roster. */
void sim_member_on_roster(struct sim_cluster *cluster, const struct decree_value *command);

#endif
