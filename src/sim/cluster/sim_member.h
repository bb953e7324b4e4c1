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
    /* A fault has damaged files in the folder. The next successful start sets any damage aside, so
     * the folder is SIM_FOLDER_WHOLE from then on, even while the member awaits its repair. */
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
    bool keeps_flags; /* A sole founder is started as at first, although it has lost its folder. */
    uint64_t leap;    /* of that recovery; see member_repair.h */
    /* needs_repair says that the member has lost records. has_spoken says that it has sent a
     * message that relies on the number of its present start, such as a vote; see
     * member_uses_incarnation(). Both concern only the time since its last start. */
    bool needs_repair, has_spoken;
    /* The list of members records the random id of each member's data folder. This is the number
     * ("epoch") of the first list that has the id of this member's folder, or 0 if none has it
     * yet. */
    uint64_t known_epoch;
    uint64_t last_round; /* the round number of its last heartbeat, across restarts */
    /* These describe the moment at which sim_member_copy() saved a copy of the member's disk: the
     * number of the member's start, and that of its last journal record. They are 0 if there is no
     * copy. */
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
    /* A slab file is damaged, and the member may need that file at its next start. */
    bool has_rot;
    /* These come from the durable file "members": the number (epoch) of its list of members,
     * whether the member awaits a repair, and the result of metadata_can_repair(). */
    uint64_t kept_epoch;
    bool kept_needs_repair, can_repair;
};

struct sim_member_counts {
    uint64_t changes; /* the changes of members that were accepted */
    uint64_t wipes;
    uint64_t old_copies; /* the old copies of disks that were put back */
    /* `renewals` counts the repairs in which the leader has helped with a change of the
     * configuration, so that not all peers had to answer (member_repair.h). They also count in
     * `repairs`. */
    uint64_t repairs, renewals;
    /* spoiled: how often a fault was injected to make a node's state wrong (sim_tally.h).
     * noticed: how often a node has ended because it took its state to be wrong.
     * conceded: how often the operator has ended a node with a wrong state, so that its next start
     * repairs it. That is needed when the nodes differ and no side has a majority. */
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

/* Call this once for each command that changes the list of members, as soon as any node applies
 * it. */
void sim_member_on_roster(struct sim_cluster *cluster, const struct decree_value *command);

#endif
