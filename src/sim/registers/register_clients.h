/* SPDX-License-Identifier: MIT */
/* register_clients.h -- clients that set and read leaderless registers of a simulated cluster,
 * and record every call and return for check_register.h.
 *
 * A client has one operation at a time. It gives up after its timeout, or when its node crashes.
 * The result of a set is then unknown. Half of the requests also carry a deadline for the node.
 *
 * A set may come with a burst of further sets, for which no client waits. The node proposes them
 * as one batch.
 *
 * With the option register_mix, some sets are replaced by deletes. On every second key, others
 * are replaced by sets that name a version near the latest.
 */
#ifndef DECREE_SIM_REGISTER_CLIENTS_H
#define DECREE_SIM_REGISTER_CLIENTS_H

#include "check_register.h"
#include "sim_cluster.h"

#define REGISTER_KEYS_MAX 16u

struct register_clients;

struct register_call {
    struct register_clients *clients;
    struct decree_register_request request; /* The request's key and value are not kept. */
    uint64_t key, token;
    /*
     * These are positions in the order of all calls and returns. `returned` is 0 until the call
     * returns.
     */
    uint64_t called, returned;
    uint64_t called_ns;
    /* This is the highest version of the key that any client had seen at the call. */
    uint64_t highest;
    /* If the call discards old versions, all versions below this one are surely gone when it
     * returns. */
    uint64_t gone;
    /* `client` is 0 if no client waits for the call: in the final reading of all versions, or in a
     * burst of sets. */
    unsigned node, client;
    bool answered;
    /* The call has found that the key does not exist: it was never set, or is deleted. */
    bool absent;
    bool refused; /* The call has certainly had no effect. */
    bool done;    /* The call has done what was asked. */
};

struct register_client {
    struct register_clients *clients;
    unsigned id, node;
    uint64_t call; /* the call that the client waits for; 0: none */
    /* This numbers the client's operations. Events with an earlier number are ignored. */
    uint64_t turn;
    bool rests; /* The client has reached the limit of operations. */
    uint64_t completed;
    uint64_t served_from; /* the value of `completed` when the check of liveness began */
};

/* The progress of register_clients_sweep(), which reads all versions once more at the end of a
 * run. */
struct register_sweep {
    unsigned node;
    uint64_t key;                         /* the next key to read */
    uint64_t versions[REGISTER_KEYS_MAX]; /* the next version to read of each key */
    uint64_t first;                       /* the number of the sweep's first call */
    /* For each key, the versions up to known[key] existed before register_clients_sweep() asked for
     * them. Higher versions that turn up must still be read. */
    uint64_t known[REGISTER_KEYS_MAX];
};

struct register_clients {
    struct sim_cluster *cluster;
    struct prng prng, mix_prng;
    unsigned nodes; /* the set of nodes that clients try */
    bool stopped;
    uint64_t calls_limit;
    struct register_client client[SIM_CLIENTS_MAX + 1]; /* by id, from 1 */
    unsigned client_count;
    struct register_call **calls; /* by number, from 1 */
    uint64_t count;
    size_t room;
    uint64_t moments, acknowledged;
    struct register_history histories[REGISTER_KEYS_MAX];
    uint64_t key_count;
    struct register_sweep sweep;
    /* longest_wait_ns is the longest time that an operation has taken, not counting HISTORY
     * requests, which list a key's versions. longest_gap_ns is the longest time in which no
     * client's call returned, counted from register_clients_start(). Neither is measured while the
     * clients are stopped. */
    uint64_t longest_wait_ns, longest_gap_ns;
    uint64_t last_return_ns;
};

/* `cluster` is borrowed. Keep `clients` until the cluster is released, because the closing nodes
 * complete their open calls, which belong to `clients`. */
void register_clients_init(struct register_clients *clients, struct sim_cluster *cluster);
void register_clients_release(struct register_clients *clients);

/* Starts the clients on this set of nodes. It may be called again after a stop. */
void register_clients_start(struct register_clients *clients, unsigned nodes);

/* Allows each client this many more operations, and wakes clients that rest. */
void register_clients_allow(struct register_clients *clients, uint64_t each);

/* Makes the clients that wait for this node give up, because it hangs. */
void register_clients_leave(struct register_clients *clients, unsigned node);

void register_clients_stop(struct register_clients *clients);
unsigned register_clients_waiting(const struct register_clients *clients);

/* Begins the final reading: through this node, it reads every known version of each key, and
 * also the version after the last known one. */
void register_clients_sweep(struct register_clients *clients, unsigned node);

/* Continues the reads of register_clients_sweep(), as far as the node takes requests. Returns true
 * if all are answered. */
bool register_clients_swept(struct register_clients *clients);

/* Returns the number of versions that clients have seen. */
uint64_t register_clients_versions(const struct register_clients *clients);

/* Checks the history of every key. */
void register_clients_check(struct register_clients *clients);

#endif
