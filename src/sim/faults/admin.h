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
    /* A request that has ended with the error LOST may still take effect. Each list of members has
     * a number, its epoch, and a proposed change is valid only as the successor of one list. So the
     * request is void once the cluster's epoch has reached this value. */
    uint64_t void_epoch;
    bool removes; /* The request removes a member. */
    bool stops;   /* The request stops a healthy member, whose successor gets its address. */
    /* If the request sets the voters, this field says how many of them the cluster could then lose.
     * admin_risk.c takes the minimum over all pending requests. So other requests have the number
     * of nodes here, which never lowers that minimum. */
    int tolerance;
};

struct admin {
    struct sim_cluster *cluster;
    struct prng prng;
    /* While this is set, the operator restarts, wipes and replaces nodes as needed, once per
     * heartbeat. */
    bool tends;
    bool hurries;                /* The operator takes each step at once. */
    enum roster_refusal refusal; /* why the last request was refused, if it was */
    struct admin_request requests[ADMIN_REQUESTS_MAX];
};

/* `cluster` is borrowed. Keep `admin` valid until the cluster is released, because the closing
 * nodes complete their open requests, which point into `admin`. */
void admin_init(struct admin *admin, struct sim_cluster *cluster);

/* Begins to check the nodes once per heartbeat, until `tends` is set to false. The operator
 * restarts members that have ended, starts new ones, wipes removed ones, and asks to replace those
 * whose data folder is lost. */
void admin_start(struct admin *admin);

/* Starts the new members. A member is new if the latest list of members assigns it to a simulated
 * host, and that host runs no member yet. */
void admin_start_newcomers(struct admin *admin);

/* Fills in a change that makes the nodes in `set` the voters. */
void admin_draft_set(unsigned set, struct roster_quorums quorums, struct roster_change *ret_change);

/* Asks the node for the change, unless it is down or too many requests are open. */
void admin_ask(struct admin *admin, struct sim_node *node, const struct roster_change *change);

/* Returns true if a request has no answer yet. */
bool admin_waits(const struct admin *admin);

/* Takes one step towards making all nodes voters, with the quorums of the options. Returns true
 * when all nodes have applied a list of members that says so, no change is pending, and no earlier
 * request can still take effect. */
bool admin_restore(struct admin *admin);

/* ---- admin_risk.c ---- */

struct admin_request admin_describe(struct admin *admin, const struct roster_change *change);

/* Returns true if the request may still take effect. */
bool admin_is_pending(const struct admin *admin, const struct admin_request *request);

/* These return true if the cluster would survive one more event. For the first function, the
 * event is this change. For the second, it is that this node loses its records. To survive means
 * that every present and planned configuration keeps its quorums, and a copy of each record. */
bool admin_survives_change(struct admin *admin, const struct roster_change *change);
bool admin_survives_loss(const struct admin *admin, const struct sim_node *node);

/* Returns true if all nodes vote, no change of members is pending, and the only fault in their data
 * is damage in slab files. */
bool admin_has_only_rot(const struct admin *admin);

#endif
