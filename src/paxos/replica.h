/* SPDX-License-Identifier: MIT */
/* replica.h -- implements the replica, which proposes the commands of this node's clients and
 * delivers the decisions in order (PMMC section 2.1, process Replica).
 *
 *     proposals   commands of this node's clients, by sequence, until they are performed
 *     decisions   the log up to log.decided; slot_out is log.delivered + 1
 *
 * In the paper a replica gives a slot to each command, and proposes it again if another command
 * wins the slot. Here the leader gives out slots, and the replica sends its proposals to the
 * leader. It sends them again whenever the leader changes, or none was performed for a while.
 *
 * So a command may be decided in two slots, but it is performed (applied) only once. All replicas
 * skip the second slot alike, because each can tell from the log which commands were performed.
 */
#ifndef DECREE_PAXOS_REPLICA_H
#define DECREE_PAXOS_REPLICA_H

#include "log.h"
#include "outbox.h"
#include "requests.h"

struct replica {
    struct log *log;
    struct requests performed;
    /* This node's proposals, in a ring of proposals_max entries that is indexed by sequence. A
     * proposal that is applied has no value any more. */
    struct decree_pvalue *proposals;
    uint64_t incarnation;
    uint64_t skipped; /* how many sequence numbers this start has skipped; see numbers.h */
    /* If not 0, the journal is an old copy: decided commands come from a start of this node that
     * the journal lacks. This is the highest incarnation of such a start; see paxos_twin(). */
    uint64_t twin;
    /* The sequence of the oldest proposal that is not performed, and the first unused sequence. */
    uint64_t first, next;
    uint64_t sent; /* Proposals up to this sequence were sent to the present leader. */
    /* Proposals up to this sequence were sent at least once, so sending them again is a
     * retransmission. */
    uint64_t given;
    /* The wait before proposals are sent again has doubled this many times. Each proposal that is
     * applied undoes one doubling. */
    uint32_t doublings;
    uint64_t bytes;        /* the size of the values of the open proposals */
    decree_node_id detour; /* the peer that forwards proposals to the leader; 0: none is needed */
    decree_lsn boot_lsn;   /* the lsn of this start's BOOT record */
    /* A leader has reported that the votes in its ballot, `hint`, are decided up to the slot
     * hint_last. */
    struct decree_ballot hint;
    decree_slot hint_last;
    /* A command that changes the configuration, from its delivery until the core has switched to
     * it. The replica holds one reference. */
    struct decree_value *configured;
};

/* Takes in a command of a client. `flag` is DECREE_CONFIGURES, DECREE_WRAPPED or 0.
 * Errors: FULL, TOO_LARGE. */
[[nodiscard]] int replica_propose(struct replica *replica, struct decree_value *value,
                                  uint64_t flag, struct outbox *outbox);

/* Returns the next proposal that was not sent to the leader yet, or NULL. Its sequence is
 * replica->sent + 1. */
const struct decree_pvalue *replica_next_proposal(struct replica *replica);

/* Sends the leader all proposals that it has not got yet. Returns false if there was no room for
 * all messages. The caller must then take the effects, and call again. */
bool replica_forward(struct replica *replica, decree_node_id to, struct outbox *outbox);

/* Marks all open proposals as unsent, because a new leader must get them. */
void replica_anew(struct replica *replica, struct outbox *outbox);

/* Makes the replica send all its open proposals again, and wait longer before the next retry. Call
 * this when none of them was applied for a while. */
void replica_again(struct replica *replica, struct outbox *outbox);

/* Notes a leader's report that every slot up to this one is decided. If this node's vote in such
 * a slot has the leader's ballot, the vote is for the decided command. */
void replica_hint(struct replica *replica, struct decree_ballot ballot, decree_slot slot);

/* Decides the slots that replica_hint() has reported as decided. Returns true if there was one. */
bool replica_decide(struct replica *replica, const struct outbox *outbox);

/* Puts the decisions into the outbox, in order. Returns false if there was no room for all. The
 * caller must then take the effects, and call again. */
bool replica_deliver(struct replica *replica, struct outbox *outbox);

/* Checks whether decided commands with this node's id come from a start that its journal does
 * not know (numbers.h), and sets replica.twin if so. The commands have this incarnation, and
 * sequences between `low` and `high`. */
void replica_look_for_twin(struct replica *replica, uint64_t incarnation, uint64_t low,
                           uint64_t high);

/* Returns whether the proposal waits for its decision. */
bool replica_is_open(const struct replica *replica, uint64_t sequence);

/* Drops the proposals that are contained in the snapshot that was just loaded. */
void replica_drop_performed(struct replica *replica, struct outbox *outbox);

void replica_release(struct replica *replica, uint32_t proposals_max);

#endif
