/* SPDX-License-Identifier: MIT */
/* outbox.h -- collects the output of the Paxos roles: records, messages, timers, and replies that
 * wait for the journal.
 *
 * A role appends records, writes messages, holds replies and sets timers. It does not know where
 * they go.
 *
 * The caller may send every message at once (the SEND-NOW rule of <decree/paxos.h>). So the outbox
 * holds back each p1b and p2b, together with the lsn of the last record. It releases the reply
 * when the journal reports that lsn as durable:
 *
 *     hold(p2b, lsn 7)   hold(p2b, lsn 9)   ...      persisted(8) releases the first
 *
 * The message is built only when it leaves, from the acceptor's state at that time. So nothing is
 * copied, and no reply is out of date. Votes for adjacent runs of slots are merged into one p2b if
 * they are held in the same turn.
 *
 * decree_paxos_take() lends the outbox's arrays to its caller. The next call of the core empties
 * them.
 */
#ifndef DECREE_PAXOS_OUTBOX_H
#define DECREE_PAXOS_OUTBOX_H

#include <decree/paxos.h>

#include "membership.h"
#include "prng.h"

#define OUTBOX_MESSAGES_MAX 4096u
#define OUTBOX_HELD_MAX 4096u /* a power of two */
#define OUTBOX_SCRATCH_MAX 8192u
#define OUTBOX_DECISIONS_MAX 4096u

/* Limits the bytes of values that wait for the journal to this many times proposal_bytes_max.
 * Above that, the core refuses messages that carry values. It still takes all other messages,
 * because without heartbeats this node would depose the leader, and the next leader would send
 * all values again. */
#define OUTBOX_WAITING_FACTOR 4u

/* These constants bound what one step of the core adds to the outbox: messages, replies that wait
 * for the journal, and records. In addition, a step may add one record for each pvalue that it
 * receives. The core handles a message only if the outbox has room for all of that. */
#define OUTBOX_STEP_MESSAGES (2 * DECREE_MEMBERS_MAX + 2)
#define OUTBOX_STEP_HELD 2u
#define OUTBOX_STEP_RECORDS 4u

enum timer {
    TIMER_HEARTBEAT, /* send the next round of heartbeats */
    TIMER_SCOUT,     /* start phase 1, because no leader is heard */
    TIMER_PREPARE,   /* repeat p1a to members that have not answered */
    TIMER_VOTE,      /* repeat p2a to members that have not voted */
    TIMER_ANNOUNCE,  /* announce which slots are decided, if no p2a has done so */
    TIMER_PROPOSE,   /* send open proposals again */
    TIMER_READ,      /* send open reads again */
    TIMER_CATCH_UP,  /* ask for decided slots */
    TIMERS
};

struct held {
    decree_lsn lsn;
    enum decree_message_type type; /* P1B or P2B */
    decree_node_id to;
    struct decree_ballot ballot; /* the ballot of the p1a or p2a that is answered */
    /* The acceptor's promise when the reply began to wait. It is durable once `lsn` is. */
    struct decree_ballot promised;
    decree_slot slot;
    /* For P1B, this is the field `count` of the p1a. For P2B, it is the number of slots voted
     * for. */
    uint32_t count;
    uint64_t turn;
};

struct outbox {
    const struct decree_config *config;
    struct membership members;
    uint64_t epoch; /* the epoch of the configuration in `members` */
    struct prng prng;
    uint64_t now_ns;
    uint64_t turn; /* counts the calls of decree_paxos_take() */
    bool taken;

    struct decree_record *records;
    struct decree_message *messages;
    /* Copies of the pvalues that messages point to. They hold references on their values. */
    struct decree_pvalue *scratch;
    struct decree_pvalue *decisions;
    uint64_t *reads;
    struct decree_fetch *fetches;
    uint32_t records_max;
    uint32_t record_count, message_count, scratch_count, decision_count, read_count, fetch_count;

    /* A ring of the acceptor's replies. Those in [held_first, held_released) may be sent, and those
     * in [held_released, held_end) wait for the journal. */
    struct held *held;
    uint64_t held_first, held_released, held_end;
    decree_lsn appended, persisted;
    uint64_t appended_bytes; /* the size of the values in all records so far */
    decree_lsn value_lsn;    /* the lsn of the last record with a value */
    /* A sample for estimating durable_bytes: the records up to marked_lsn have marked_bytes of
     * values. A new sample is taken when marked_lsn becomes durable. */
    decree_lsn marked_lsn;
    uint64_t marked_bytes;
    /* A lower bound for the bytes of values that are durable. It is marked_bytes of the last
     * sample that became durable. */
    uint64_t durable_bytes;
    uint64_t moved_at_ns; /* when the journal last reported progress, or a reply began to wait */

    uint64_t timers_ns[TIMERS];
    uint64_t dropped_messages;
};

/* Empties the arrays of effects that the caller has taken. Call it before a step or a take. */
void outbox_begin(struct outbox *outbox);

/* Returns true if there is room for a step that appends this many pvalues. */
bool outbox_has_room(const struct outbox *outbox, uint32_t pvalue_count);
/* Returns true if there is room for this many messages. */
bool outbox_has_messages(const struct outbox *outbox, uint32_t count);

/* Appends a record. The outbox keeps a reference on its value until the caller has taken the
 * record. */
void outbox_record(struct outbox *outbox, enum decree_record_type type,
                   const struct decree_pvalue *pvalue);

/* Adds a message from this node, for the caller to fill in. */
struct decree_message *outbox_message(struct outbox *outbox, enum decree_message_type type,
                                      decree_node_id to);

/* Copies the pvalues into the outbox, so that outgoing messages can point to them, and raises the
 * reference count of each command's value. Returns the copies, or NULL if there is no room. */
const struct decree_pvalue *outbox_keep(struct outbox *outbox, const struct decree_pvalue *pvalues,
                                        uint32_t count);

/* Holds back a reply of the acceptor until all records appended so far are durable. */
void outbox_hold(struct outbox *outbox, const struct held *held);

/* Notes that the journal is durable up to lsn. */
void outbox_persisted(struct outbox *outbox, decree_lsn lsn);

/* Returns the next waiting reply whose record has become durable, or NULL. The caller delivers
 * replies for this node itself; those for peers stay queued for outbox_next_leaving(). The result
 * is valid until the next outbox_hold(). */
const struct held *outbox_next_released(struct outbox *outbox);

/* Removes and returns the next reply for a peer whose record is durable, or returns NULL. */
const struct held *outbox_next_leaving(struct outbox *outbox);

/* Returns an upper bound for the bytes of values that are not durable. */
uint64_t outbox_waiting_bytes(const struct outbox *outbox);

/* Returns true if a reply has waited for the journal longer than the election timeout. */
bool outbox_is_stalled(const struct outbox *outbox);

void outbox_timer(struct outbox *outbox, enum timer timer, uint64_t at_ns);
bool outbox_is_due(const struct outbox *outbox, enum timer timer);

void outbox_trace(const struct outbox *outbox, enum decree_trace_type type, decree_node_id node,
                  struct decree_ballot ballot, decree_slot slot, uint64_t count);

void outbox_release(struct outbox *outbox);

#endif
