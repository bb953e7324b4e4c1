/* SPDX-License-Identifier: MIT */
/* synod_spec.h -- derives the nodes of a synod from their addresses alone, such as ":5001" and
 * ":5002,:5003".
 *
 * A node is identified by its address. The nodes get the ids 1, 2, ... in the order of their
 * addresses, by host and then by port. So each node computes the same ids from its own flags -self
 * and -others.
 *
 * An address is host:port, [host]:port or :port. A missing host and "localhost" mean 127.0.0.1. So
 * if the nodes run on several machines, all of them must use the same host for a node, including
 * that node itself. */
#ifndef DECREE_NODE_SYNOD_SPEC_H
#define DECREE_NODE_SYNOD_SPEC_H

#include "cluster_spec.h"

#define SYNOD_NAME_BYTES (CLUSTER_HOST_BYTES + 8u)

struct synod_member {
    char host[CLUSTER_HOST_BYTES]; /* lower case, without brackets */
    uint16_t port;
    char name[SYNOD_NAME_BYTES]; /* for people: ":5001", "host:5001" or "[::1]:5001" */
};

struct synod_spec {
    uint32_t count;
    decree_node_id self;
    uint32_t prepare_quorum, vote_quorum;
    /* The member with the id i has the index i - 1. */
    struct synod_member members[DECREE_MEMBERS_MAX];
};

/* Parses the addresses of this node and of the others. `others` may be empty or NULL. A quorum size
 * of 0 means a majority. Errors, with a reason in `sentence` (SENTENCE_BYTES): INVALID; QUORUM if
 * the quorum sizes are unsafe. */
[[nodiscard]] int synod_spec_parse(struct synod_spec *ret_spec, const char *self,
                                   const char *others, uint32_t prepare_quorum,
                                   uint32_t vote_quorum, char *sentence);

/* Returns the name of a node, or "?" if no node has this id. */
const char *synod_spec_name(const struct synod_spec *spec, decree_node_id id);

/* Returns the number that identifies this synod on the network and on disk. It is never 0. It is
 * computed from the addresses and the quorum sizes, because nodes that disagree on these must not
 * talk to each other. */
uint64_t synod_spec_id(const struct synod_spec *spec);

/* Reads one address. Errors: INVALID, with a sentence. */
[[nodiscard]] int synod_address_parse(struct synod_member *ret_member, const char *text,
                                      char *sentence);

#endif
