/* SPDX-License-Identifier: MIT */
/* synod_inside.h -- defines the state of a synod. Only synod.c and synod_open.c include it. */
#ifndef DECREE_PAXOS_SYNOD_INSIDE_H
#define DECREE_PAXOS_SYNOD_INSIDE_H

#include <decree/synod.h>

#include "membership.h"
#include "prng.h"

/* One batch of effects has at most this many messages for a member. Before the decision, these
 * may be an answer, a prepare or an accept, and a request for the value. Afterwards, the
 * decision is sent instead. */
#define MESSAGES_PER_MEMBER 4u

enum synod_phase { SYNOD_IDLE, SYNOD_PREPARING, SYNOD_ACCEPTING };

struct synod_answer {
    enum decree_synod_message_type type; /* DECREE_SYNOD_NONE: there is no answer to send */
    struct decree_ballot ballot;
    uint64_t version; /* The answer is sent when this version of the acceptor's state is durable. */
};

struct decree_synod {
    struct membership members;
    uint64_t retry_after_ns;
    struct prng prng;
    bool begun; /* The synod has handled an event, so it is too late to restore a record. */
    uint64_t now_ns, retry_at_ns;

    struct decree_synod_record state; /* the state of the acceptor */
    /* The acceptor's state is stored as one record, whose versions are numbered. These are the
     * latest version that the caller has taken, and the latest that it has stored. */
    uint64_t handed_out, durable;
    struct synod_answer owed[DECREE_MEMBERS_MAX];

    enum synod_phase phase; /* the phase of the proposer */
    struct decree_ballot ballot, best;
    struct decree_value *proposal, *best_value;
    uint32_t promised, accepted; /* the sets of members that have promised and voted */
    uint64_t backoff;            /* the wait before the next ballot, in units of retry_after_ns */
    uint64_t highest_round;      /* the highest round of any ballot that this node has seen */

    uint32_t known; /* other members that have stored the decision, as a set */
    /* The sets of members that must still get a message: a prepare, an accept, the decided value
     * (to_tell), the news that this node has stored it (to_inform), or a request for it
     * (to_ask). */
    uint32_t to_prepare, to_accept, to_tell, to_inform, to_ask;
    struct decree_synod_record record;
    struct decree_synod_message messages[MESSAGES_PER_MEMBER * DECREE_MEMBERS_MAX];
    uint32_t message_count;
};

#endif
