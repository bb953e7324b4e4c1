/* SPDX-License-Identifier: MIT */
/* workload.h -- clients that write and read the numbers of sim_machine.h, and record every call and
 * return for the checkers.
 *
 * A client has one operation at a time. After its timeout it begins another; the result of the
 * first is unknown, unless its node reports it later. If a node refuses an operation, the client
 * offers it to other nodes. Once a node has accepted it, the client never repeats it, because the
 * log would apply it twice; but see sim_requests.h. The nodes also broadcast, see broadcasts.h.
 */
#ifndef DECREE_SIM_WORKLOAD_H
#define DECREE_SIM_WORKLOAD_H

#include "sim_requests.h"

#define WORKLOAD_OPERATIONS_MAX 100000u
#define WORKLOAD_KEYS_MAX 4000u

struct workload;
struct workload_operation;

struct workload_client {
    struct workload *workload;
    unsigned id;
    unsigned pinned; /* the only node that this client calls; 0: any of workload.nodes */
    unsigned node;   /* the node that the client calls now */
    struct workload_operation *waiting;
    uint64_t turn; /* counts the client's operations; events of earlier ones are ignored */
    bool rests;    /* The client pauses, because the workload has reached operations_limit. */
    uint64_t completed;
    /* The longest time between two completed operations. For the first operation, the time counts
     * from its call. */
    uint64_t longest_wait_ns;
    uint64_t last_completed_ns;
};

struct workload {
    struct sim_cluster *cluster;
    struct prng prng;
    unsigned nodes; /* the set of nodes that clients try */
    bool stopped;
    uint64_t operations_limit;
    struct workload_client clients[SIM_CLIENTS_MAX + 1]; /* by id, from 1 */
    unsigned client_count;
    struct workload_operation **operations;
    size_t count, capacity;
    uint64_t moments; /* counts all calls and returns, which gives their order */
    uint64_t acknowledged;
    /* For each key, these count all its operations, and those that were given up with an unknown
     * outcome. */
    uint32_t *key_counts, *key_unknown;
    uint32_t *keys; /* the keys in use */
    uint32_t key_count;
    struct sim_requests requests;
};

/* `cluster` is borrowed. Release it before the workload. */
void workload_init(struct workload *workload, struct sim_cluster *cluster);
void workload_release(struct workload *workload);

/* Starts the clients on this set of nodes. It may be called again after workload_stop(). */
void workload_start(struct workload *workload, unsigned nodes);

/* Allows `each` further operations per client, and wakes the clients that have paused at the
 * limit. */
void workload_allow(struct workload *workload, uint64_t each);

/* Makes this client call only this node. */
void workload_pin(struct workload *workload, unsigned client, unsigned node);

/* Makes the clients begin no further operation. */
void workload_stop(struct workload *workload);

/* Returns the number of operations that clients are waiting for. */
unsigned workload_waiting(const struct workload *workload);

/* Checks that the history of each key is linearizable. */
void workload_check(struct workload *workload);

#endif
