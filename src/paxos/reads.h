/* SPDX-License-Identifier: MIT */
/* reads.h -- serves linearizable reads without a log entry.
 *
 * A read may be answered from the state at slot s if no slot above s was decided when the read
 * arrived. The leader takes its last decided slot as s, and then checks that it still leads. For
 * that it starts a round of heartbeats. It waits until a read quorum, which includes itself, has
 * answered without naming a higher promise. Other nodes get s by sending a READ to the leader.
 *
 * This is safe because every prepare quorum shares a member with the read quorum. So no higher
 * ballot was adopted before the round began, and the leader knows every slot that was decided by
 * then.
 *
 * The answers name only durable promises, and that is enough. A member sends a p1b only when its
 * promise is durable. So if its answer omits a promise, it has not sent that p1b yet. A ballot
 * that needs this p1b is therefore adopted only after the read arrived.
 *
 * All reads that arrive between two calls of decree_paxos_take() share a batch. When a batch is
 * confirmed with slot s, all earlier batches are confirmed too. A batch is given up if the
 * leader changes or the answer takes too long. Batch numbers are never reused, so a late answer
 * to such a batch is ignored.
 */
#ifndef DECREE_PAXOS_READS_H
#define DECREE_PAXOS_READS_H

#include "outbox.h"

#define READS_OPEN UINT64_MAX
/* A leader has at most this many heartbeat rounds under way to confirm reads. Further reads wait
 * for the next round. */
#define READ_ROUNDS_MAX 64u
/* The wait before reads are sent again doubles at most this many times. */
#define READS_DOUBLINGS_MAX 8u
/* read.node gets this value when a peer's read will not be answered. That peer will ask again. */
#define READS_NOBODY UINT32_MAX

struct read {
    /* the id that the core's caller has given the read, or a peer's batch number */
    uint64_t name;
    decree_node_id node; /* the peer that asked, or 0 for a read of this node */
    uint64_t batch;      /* The number of the read's batch, or READS_OPEN if it is not sent yet. */
    /* The slot from whose state the read may be answered, or 0 until that is confirmed. */
    decree_slot slot;
};

struct read_round { /* a heartbeat round that confirms batches */
    uint64_t round, batch;
    decree_slot slot;
};

struct reads {
    struct read *ring; /* The waiting reads, as a ring, oldest first. */
    uint32_t capacity; /* a power of two */
    /* These are positions in the ring. The reads in [first, open) are sent. Those in [open, end)
     * are the "open" batch, which is sent next. */
    uint64_t first, open, end;
    uint64_t batch;     /* number of the last batch sent */
    uint64_t confirmed; /* Every read before this position is confirmed. */
    /* The reads before this position were sent when the retry timer was set, and should be
     * confirmed when it fires. */
    uint64_t watched;
    uint32_t doublings; /* how often the timer's interval has doubled since a read was confirmed */
    struct read_round rounds[READ_ROUNDS_MAX];
    uint32_t round_count;
};

/* Adds a read of the host or of a peer to the open batch. Errors: FULL. */
[[nodiscard]] int reads_add(struct reads *reads, uint64_t name, decree_node_id node);

/* Returns true if any read waits to be sent. */
bool reads_wait(const struct reads *reads);

/* Marks all waiting reads as sent, in one batch, and returns its number. */
uint64_t reads_close_batch(struct reads *reads);

/* Notes that the leader has started this heartbeat round to confirm the batch. Once the round is
 * answered, the batch may be read from the state at `slot`. */
void reads_expect(struct reads *reads, uint64_t round, uint64_t batch, decree_slot slot);

/* Confirms the batches that have waited for this heartbeat round, which a read quorum has
 * answered. */
void reads_on_round(struct reads *reads, uint64_t round);

/* Notes that the batches up to this one may be answered from the state at slot. */
void reads_confirm(struct reads *reads, uint64_t batch, decree_slot slot);

/* Remembers which reads have been sent so far. Call it when the retry timer is set. */
void reads_watch(struct reads *reads);
/* Returns true if the reads that reads_watch() has noted are confirmed. */
bool reads_have_moved(const struct reads *reads);

/* Marks the unconfirmed reads as unsent, so that they are sent again. Peers repeat their reads
 * themselves. */
void reads_again(struct reads *reads);

/* Answers the confirmed reads. A read of the host is answered when its slot is delivered, and a
 * peer's read at once. `leading` is this node's ballot if it leads. The answer includes it, so
 * that the peer learns which slots are decided. Returns false if there was no room for all
 * answers; the caller must then take the effects, and call again. */
bool reads_release(struct reads *reads, decree_slot delivered, struct decree_ballot leading,
                   struct outbox *outbox);

#endif
