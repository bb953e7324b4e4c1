/* SPDX-License-Identifier: MIT */
/* sim_member.h -- the member that a simulated node runs, and the checks of its conduct.
 *
 * A node is a machine with an address: its number is the port of its contact. With a roster it runs one
 * member after the other, each with a new id and a new folder. Without a roster, the id is the node's number.
 */
#ifndef DECREE_SIM_MEMBER_H
#define DECREE_SIM_MEMBER_H

#include "engine_members.h"
#include "start_refusal.h"

#define SIM_FOLDER "/data"

struct sim_cluster;
struct sim_node;

enum sim_folder { /* the truth about a data folder, which the engine must find out by itself */
                  SIM_FOLDER_WHOLE = 1,
                  SIM_FOLDER_DAMAGED, /* until the next start */
                  SIM_FOLDER_EMPTIED,
                  SIM_FOLDER_FOREIGN, /* of another cluster; the checkers ignore its decisions */
                  SIM_FOLDER_OUTDATED /* an old copy; until its repair begins */
};

struct sim_member {
    decree_node_id id; /* 0: the node is unused */
    enum sim_folder folder;
    enum engine_fate fate;     /* that has ended its last run */
    bool recovers;             /* the next start makes a new cluster */
    bool in_doubt, has_spoken; /* in this run */
    uint64_t known_epoch;      /* the first roster that has its folder; 0: none */
    uint64_t last_round;       /* of its heartbeats, in any run */
    /* How far the copy of its disk goes; 0: there is none. */
    uint64_t copy_incarnation;
    decree_lsn copy_lsn;
    bool lacks_witness; /* it runs on that copy, beside members that have not seen a later state */
    bool is_suspect, edits_checkpoint; /* see sim_tally.h */
    uint8_t edited_bits;
    bool has_rot; /* a slab file that its next start may need is damaged */
    /* From the durable file "members". */
    uint64_t kept_epoch;
    bool kept_doubt, can_repair;
};

struct sim_member_counts {
    uint64_t changes; /* that operators have got accepted */
    uint64_t wipes;
    uint64_t old_copies;        /* that were put back */
    uint64_t repairs, renewals; /* the second are a part of the first */
    uint64_t spoiled, noticed,
        conceded; /* states made wrong; fates for that; those that an operator chose */
};

struct roster_contact sim_member_contact(unsigned node);

/* The roster of epoch 0. */
void sim_member_founders(const struct sim_cluster *cluster, struct roster *ret_roster);

/* Stops the node, wipes its disk, and gives it the settings of this member; 0: of no member. */
void sim_member_assign(struct sim_node *node, decree_node_id id);
void sim_member_become(struct sim_node *node, decree_node_id id); /* only the last step */

/* Wipes the disk of a node that is down. Its settings stay. */
void sim_member_wipe(struct sim_node *node);

/* Copies the disk of a node that runs. Later: stops the node, and puts the copy back, any number of times. */
void sim_member_copy(struct sim_node *node);
void sim_member_return_copy(struct sim_node *node);

/* Returns true if the member's folder is gone for ever. */
bool sim_member_is_lost(const struct sim_member *member);

/* Returns true if all others have stored the number of the member's folder. A peer without it takes
 * an empty folder for the first one. */
bool sim_member_is_known(const struct sim_cluster *cluster, const struct sim_member *member);

/* ---- sim_member_witness.c; context is the struct sim_node ---- */

void sim_member_on_kept(void *context, const struct decree_value *contents);
void sim_member_on_event(void *context, const struct engine_event *event);
void sim_member_on_refusal(struct sim_node *node, const struct start_refusal *refusal);
void sim_member_on_send(struct sim_node *node, const struct peer_message *message);

/* A configuration with a roster has taken effect at the first node. */
void sim_member_on_roster(struct sim_cluster *cluster, const struct decree_value *command);

#endif
