/* SPDX-License-Identifier: MIT */
/* replica_wait.h -- runs a replica until it can become a member. Meanwhile the replica reports on
 * its peer port which data it has, and asks the other replicas about theirs, until replica_plan.h
 * lets it start. It stores nothing, so a kill leaves nothing behind. A process that only asks for
 * the cluster to be founded sends requests, but serves none. */
#ifndef DECREE_IO_REPLICA_WAIT_H
#define DECREE_IO_REPLICA_WAIT_H

#include "peer_network.h"
#include "replica_plan.h"

struct replica_wait_options { /* all borrowed */
    /* Collects the answers of the other replicas (replica_plan.h). No round of requests may have
     * begun yet. */
    struct replica_round *round;
    enum peer_network network;
    const char *listen_host;
    uint16_t listen_port;
    const struct peer_address *more_listen; /* further addresses, used if that is possible */
    uint32_t more_listen_count;
    struct tls_policy tls; /* The TLS context must have no open connection and no tls_watch. */
    const struct logger *logger;
    void (*on_pause)(const char *reason); /* is called between two rounds; may be NULL */
};

/* Runs the replica until it can become a member. This blocks without a timeout, on a loop of its
 * own. If SIGTERM or SIGINT ends the wait, *ret_step is REPLICA_WAIT. Afterwards options->round
 * has the last answers of the other replicas. Errors: INVALID, IO, NOMEM. They come with a text
 * in error_text, which has SENTENCE_BYTES. */
[[nodiscard]] int replica_wait(const struct replica_wait_options *options,
                               enum replica_step *ret_step, char *error_text);

#endif
