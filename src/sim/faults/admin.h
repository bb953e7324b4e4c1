/* SPDX-License-Identifier: MIT */
/* admin.h -- simulates the operator of a cluster with a roster. It asks for changes, starts
 * newcomers, replaces members whose folder is lost, and wipes the nodes of removed members for
 * their next use.
 *
 * It also knows how many more members the cluster can lose, so that faults and changes together never take
 * away a quorum for ever.
 */
#ifndef DECREE_SIM_ADMIN_H
#define DECREE_SIM_ADMIN_H

#include "sim_cluster.h"

#define ADMIN_REQUESTS_MAX 8u

struct admin_request {
    struct admin *admin;
    bool is_open;
    /* If the request has ended with the error LOST, the change may still happen until the roster of
     * this epoch is decided. */
    uint64_t void_epoch;
    bool removes; /* The request removes a member. */
    bool stops;   /* The request stops a healthy member, whose successor gets its address. */
    /* This is how many lost members the requested voters tolerate. If the request sets no voters,
     * it is the number of nodes. */
    int tolerance;
};

struct admin {
    struct sim_cluster *cluster;
    struct prng prng;
    /* The operator restarts, wipes and replaces nodes as needed, once in a heartbeat. */
    bool tends;
    bool hurries;                /* The operator takes each step at once. */
    enum roster_refusal refusal; /* why the last request was refused, if it was */
    struct admin_request requests[ADMIN_REQUESTS_MAX];
};

/* `cluster` is borrowed, and must be released before the admin. */
void admin_init(struct admin *admin, struct sim_cluster *cluster);

/* Begins to look after the nodes, until `tends` is set to false. */
void admin_start(struct admin *admin);

/* Starts the members that the latest roster has for unused nodes. */
void admin_start_newcomers(struct admin *admin);

/* Fills in a change that makes the nodes in `set` the voters. */
void admin_draft_set(unsigned set, struct roster_quorums quorums, struct roster_change *ret_change);

/* Asks the node for the change, unless it is down or too many requests are open. */
void admin_ask(struct admin *admin, struct sim_node *node, const struct roster_change *change);

/* Returns true if a request has no answer yet. */
bool admin_waits(const struct admin *admin);

/* Takes a step towards a roster without a pending change, in which all nodes vote, with the quorums
 * of the options. Returns true if all nodes have applied it, and no earlier request can change
 * it. */
bool admin_restore(struct admin *admin);

/* ---- admin_risk.c ---- */

struct admin_request admin_describe(struct admin *admin, const struct roster_change *change);

/* Returns true if the request may still take effect. */
bool admin_is_pending(const struct admin *admin, const struct admin_request *request);

/* These return true if every present and planned configuration keeps its quorums and a copy of each
 * record. The first assumes that this change is made, and the second that this node loses its
 * records. */
bool admin_survives_change(struct admin *admin, const struct roster_change *change);
bool admin_survives_loss(const struct admin *admin, const struct sim_node *node);

/* Returns true if all nodes vote, no change of members is pending, and the only fault in their data
 * is damage in slab files. */
bool admin_has_only_rot(const struct admin *admin);

#endif
