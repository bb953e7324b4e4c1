/* SPDX-License-Identifier: MIT */
/* sim_requests.h -- sends the writes of the simulated clients as requests with ids, and repeats them.
 *
 * A client repeats its request at any node: after LOST, when it loses patience, and when it pretends that the answer was
 * lost. Now and then it also repeats one of its old requests, or abandons its session, which can then expire.
 *
 * All answers to a request must be equal, and EXPIRED needs a reason. The checker exactly_once (check_log.h) finds a request
 * that is applied twice.
 */
#ifndef DECREE_SIM_REQUESTS_H
#define DECREE_SIM_REQUESTS_H

#include "sim_cluster.h"

struct sim_request;

struct sim_session {
    struct decree_request_id last; /* The session is 0 while the client has none. */
    uint64_t asks_ns;              /* From this time on, the client may ask for a session again. */
};

struct sim_requests {
    struct sim_cluster *cluster;
    const unsigned *nodes; /* the set of nodes that clients try */
    struct prng prng;
    struct sim_session sessions[SIM_CLIENTS_MAX + 1]; /* by the client's id */
    uint64_t opens;                                   /* the sessions that were asked for */
    struct sim_request **all;
    size_t count, capacity;
};

/* Both pointers are borrowed. Release the cluster first. */
void sim_requests_init(struct sim_requests *requests, struct sim_cluster *cluster,
                       const unsigned *nodes);
void sim_requests_release(struct sim_requests *requests);

/* Sends the command of this operation, and repeats it until deadline_ns. done is called at most once, perhaps later than
 * that. It gets the slot in which the command was applied, and operation->node is the node that has answered. */
void sim_requests_send(struct sim_requests *requests, struct sim_operation *operation,
                       struct decree_value *command, uint64_t deadline_ns, decree_done *done);

#endif
