/* SPDX-License-Identifier: MIT */
/* register_clients.h -- clients that set and read leaderless registers of a simulated cluster, and
 * record every call and return for check_register.h.
 *
 * A client has one operation at a time. It gives up after its timeout, or when its node crashes;
 * then the result of a set is unknown. Half of the requests carry a deadline for the node, too.
 * A set may come with a burst of further sets, for which no client waits. The node proposes them as a run.
 * With register_mix, some sets become deletes, and on every other key also sets of a named version near the latest.
 */
#ifndef DECREE_SIM_REGISTER_CLIENTS_H
#define DECREE_SIM_REGISTER_CLIENTS_H

#include "check_register.h"
#include "sim_cluster.h"

#define REGISTER_KEYS_MAX 16u

struct register_clients;

struct register_call {
    struct register_clients *clients;
    struct decree_register_request request; /* key and value are not kept */
    uint64_t key, token;
    uint64_t called, returned; /* in the order of all calls and returns; 0: not returned */
    uint64_t called_ns;
    uint64_t highest;      /* version of the key that anybody had seen at the call */
    uint64_t gone;         /* forget: what is surely gone afterwards */
    unsigned node, client; /* client 0: part of a sweep or a burst */
    bool answered;
    bool absent;  /* it has found the key without a version */
    bool refused; /* certainly without effect */
    bool done;    /* as was asked */
};

struct register_client {
    struct register_clients *clients;
    unsigned id, node;
    uint64_t call; /* waits for it; 0: for none */
    uint64_t turn; /* events of an earlier operation are void */
    bool rests;    /* at the limit of operations */
    uint64_t completed;
    uint64_t served_from; /* completed when the check of liveness began */
};

struct register_sweep {
    unsigned node;
    uint64_t key;                         /* the next to be read */
    uint64_t versions[REGISTER_KEYS_MAX]; /* by key: the next to be read */
    uint64_t first;                       /* name of the first call */
    uint64_t known[REGISTER_KEYS_MAX];    /* versions up to it are asked for after they were set */
};

struct register_clients {
    struct sim_cluster *cluster;
    struct prng prng, mix_prng;
    unsigned nodes; /* the set of nodes that clients try */
    bool stopped;
    uint64_t calls_limit;
    struct register_client client[SIM_CLIENTS_MAX + 1]; /* by id, from 1 */
    unsigned client_count;
    struct register_call **calls; /* by name, from 1 */
    uint64_t count;
    size_t room;
    uint64_t moments, acknowledged;
    struct register_history histories[REGISTER_KEYS_MAX];
    uint64_t key_count;
    struct register_sweep sweep;
    /* Until the first stop: of an operation, histories left out; between two returns to any client,
     * not counting those before the last start. */
    uint64_t longest_wait_ns, longest_gap_ns;
    uint64_t last_return_ns;
};

/* cluster is borrowed, and released first. */
void register_clients_init(struct register_clients *clients, struct sim_cluster *cluster);
void register_clients_release(struct register_clients *clients);

/* Clients begin, on these nodes; again after a stop. */
void register_clients_start(struct register_clients *clients, unsigned nodes);

/* Sets the limit to so many more operations for each client, and wakes clients that rest. */
void register_clients_allow(struct register_clients *clients, uint64_t each);

/* Clients that wait for this node give up: it hangs. */
void register_clients_leave(struct register_clients *clients, unsigned node);

void register_clients_stop(struct register_clients *clients);
unsigned register_clients_waiting(const struct register_clients *clients);

/* Begins to read each version of each key through this node, and one more version of each. */
void register_clients_sweep(struct register_clients *clients, unsigned node);

/* Goes on with the sweep as far as the node takes requests. Returns true if all are answered. */
bool register_clients_swept(struct register_clients *clients);

/* The number of versions that clients have seen. */
uint64_t register_clients_versions(const struct register_clients *clients);

/* Judges every key. */
void register_clients_check(struct register_clients *clients);

#endif
