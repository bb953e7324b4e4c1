/* SPDX-License-Identifier: MIT */
/* replica_wait.h -- runs a replica until it can become a member. It answers on its peer port which
 * data it has, and asks the others until replica_plan.h lets it start. It stores nothing, so a kill
 * leaves nothing behind. A requester (replica_plan.h) only asks the others. */
#ifndef DECREE_IO_REPLICA_WAIT_H
#define DECREE_IO_REPLICA_WAIT_H

#include "peer_network.h"
#include "replica_plan.h"

struct replica_wait_options {    /* all borrowed */
    struct replica_round *round; /* the state of the search (replica_plan.h), not begun yet */
    enum peer_network network;
    const char *listen_host;
    uint16_t listen_port;
    struct tls_policy tls; /* its context must have no open connection and no watch */
    const struct logger *logger;
};

/* Runs the replica until it can become a member. This blocks without a timeout, on a loop of its
 * own. *ret_step is WAIT after SIGTERM or SIGINT. options->round keeps the last answers. Errors,
 * with a text of SENTENCE_BYTES: INVALID, IO, NOMEM. */
int replica_wait(const struct replica_wait_options *options, enum replica_step *ret_step,
                 char *error_text);

#endif
