/* SPDX-License-Identifier: MIT */
/* commander.h -- implements the commander, which runs phase 2 for a window of slots in one ballot
 * (PMMC section 2.3, process Commander).
 *
 *        decided       sent                next
 *           |           |                   |
 *     ======+===========+===================+--------
 *           votes come in   proposed, p2a leaves with the next take
 *
 * PMMC has a commander for each slot; this one serves all slots of a ballot. It reads each slot's
 * command from the log, where the leader's own acceptor has accepted it in this ballot. A p2a
 * carries a run of slots, and a p2b votes for a run. A slot is decided when a vote quorum has
 * voted for it and all slots before it are decided. Votes are sets of members, so a repeated vote
 * counts once.
 *
 * Peers learn from the next p2a which slots are decided. If no p2a is sent soon, a separate
 * message announces the decisions. The origin of a decided command gets that message at once,
 * because its client waits. After paxos_announce_promptly(), all members get it at once, as long
 * as proposals are rare.
 *
 * In the paper a commander also sends preempted(b') when a p2b names a higher ballot b', and exits.
 * Here leadership_check_preempted() in leadership.c does both, for scouts and commanders, before a
 * message reaches them. The commander ignores votes in other ballots than its own.
 */
#ifndef DECREE_PAXOS_COMMANDER_H
#define DECREE_PAXOS_COMMANDER_H

#include "log.h"
#include "outbox.h"

struct commander {
    struct decree_ballot ballot;
    decree_slot first;     /* The first slot of this ballot. No votes are counted below it. */
    decree_slot next;      /* first slot without a proposal */
    decree_slot sent;      /* a p2a was sent for every slot up to it */
    decree_slot announced; /* peers know that slots up to it are decided */
    /* The set of members whose commands were decided since the last commander_flush(). */
    uint32_t origins;
    bool is_prompt; /* All members get each decision at once; see paxos_announce_promptly(). */
    /* The number of batches of proposals in a row that were sent in quick succession. */
    uint32_t streak;
    uint64_t proposed_ns; /* when the last batch of proposals was sent */
    /* The slots up to this one were already waiting for votes at the last retry. */
    decree_slot overdue;
    /* The next commander_flush() must repeat the p2a of overdue slots. These messages are not built
     * earlier, because the log may still change. */
    bool retry;
    decree_slot reached; /* log.decided at the last retry */
    /* The time between retries has doubled this many times since log.decided advanced. */
    uint32_t doublings;
    /* For each slot, the set of members that have voted. It is a ring as large as the log. */
    uint32_t *votes;
    struct log *log;
};

void commander_start(struct commander *commander, struct decree_ballot ballot, decree_slot next);

/* Notes that the leader has proposed a command for the slot `next`. The leader's own acceptor votes
 * with a p2b, like the others. */
void commander_proposed(struct commander *commander);

/* Counts the votes in a p2b. Returns true if a slot was decided. */
bool commander_on_p2b(struct commander *commander, const struct decree_message *message,
                      struct outbox *outbox);

/* Decides all slots that have enough votes and no undecided slot below them. Returns true if a
 * slot was decided. This can happen without a new vote, when catch-up has learned the slots
 * below. */
bool commander_decide(struct commander *commander, const struct outbox *outbox);

/* Announces the decisions to all other members at once. There must be room for the messages. */
void commander_announce_all(struct commander *commander, struct outbox *outbox);

/* Makes the next commander_flush() announce the latest decisions, because no p2a has carried them
 * in time. */
void commander_on_announce_timer(struct commander *commander, struct outbox *outbox);

/* Sends p2a for new slots and for those to be repeated, and announces decisions. Returns false if
 * there was no room for all messages. The caller must then take the effects, and flush again. */
bool commander_flush(struct commander *commander, struct outbox *outbox);

/* Makes the next commander_flush() repeat the p2a of slots that have waited since the last retry.
 * The p2a goes to the members whose votes are missing. */
void commander_on_timer(struct commander *commander, struct outbox *outbox);

#endif
