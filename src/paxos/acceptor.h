/* SPDX-License-Identifier: MIT */
/* acceptor.h -- implements the acceptor, which is the fault-tolerant memory of Paxos ("Paxos Made
 * Moderately Complex", or PMMC, section 2.2).
 *
 *     p1a(b):           if b > promised then promised := b
 *                       answer p1b(promised, accepted)
 *     p2a(<b, s, c>):   if b >= promised then promised := b, accepted[s] := <b, c>
 *                       answer p2b(promised)
 *
 * Invariants, by the paper's names:
 *   A1  promised only grows.
 *   A2  A pvalue is accepted only if its ballot is the promised one at that time. The exception is
 *       acceptor_learn(), which accepts a decided pvalue in any ballot. That does no harm, since
 *       all higher ballots propose the same command.
 *   A3  An accepted pvalue is never removed. Of several for a slot, the log keeps the one with the
 *       highest ballot.
 *
 * An answer is held back until its journal record is durable, and it names only a durable promise.
 * So the acceptor has two fields: `promised` is its highest promise, and `durable` is the highest
 * one that is known to be in the journal. `durable` is raised before a p1b is sent. The answers to
 * a leader's heartbeats also name `durable`, so each later one has at least that p1b's ballot.
 *
 * The acceptor never changes the slots up to log.decided, but it still votes for them. As in A2,
 * that does no harm, since all higher ballots propose the decided command.
 */
#ifndef DECREE_PAXOS_ACCEPTOR_H
#define DECREE_PAXOS_ACCEPTOR_H

#include "log.h"
#include "outbox.h"

struct acceptor {
    struct decree_ballot promised;
    /* The highest promise that is durable. The acceptor's messages never report a higher one. */
    struct decree_ballot durable;
    struct log *log;
};

void acceptor_on_p1a(struct acceptor *acceptor, const struct decree_message *message,
                     struct outbox *outbox);
void acceptor_on_p2a(struct acceptor *acceptor, const struct decree_message *message,
                     struct outbox *outbox);

/* Accepts and decides the next slot, whose decided command a peer has reported. */
void acceptor_learn(struct acceptor *acceptor, const struct decree_pvalue *pvalue,
                    struct outbox *outbox);

/* Notes that the promise in a reply is now durable. `held` is that reply, which has waited for the
 * journal. */
void acceptor_on_durable(struct acceptor *acceptor, const struct held *held);

/* Builds the answer to a prepare (p1b) or to an accept (p2b), once the answer no longer has to
 * wait for the journal. The answer shows the acceptor's present state, and borrows its pvalues
 * from the log. Returns false, and builds no p1b, if the acceptor has meanwhile made a higher
 * promise that is not durable yet. */
bool acceptor_answer(const struct acceptor *acceptor, const struct held *held,
                     const struct outbox *outbox, struct decree_message *ret_message);

/* Takes in a journal record while the node restores. Errors: CORRUPT. */
[[nodiscard]] int acceptor_restore(struct acceptor *acceptor, const struct decree_record *record);

/* Restores only the ballot of a vote, because a snapshot already contains the vote's slot. */
[[nodiscard]] int acceptor_restore_promise(struct acceptor *acceptor, struct decree_ballot ballot);

/* Copies another node's vote into this acceptor during a repair, and sends no reply. The
 * acceptor raises its promise to the vote's ballot if it is lower. It accepts the vote unless
 * the slot is decided, or already has a vote with the same or a higher ballot. */
void acceptor_adopt(struct acceptor *acceptor, const struct decree_pvalue *pvalue,
                    struct outbox *outbox);

#endif
