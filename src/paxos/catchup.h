/* SPDX-License-Identifier: MIT */
/* catchup.h -- learns decided slots that this node has missed, from any peer.
 *
 * Every message reports how far its sender has decided. If this node has decided less, it waits for
 * a grace period, because the missing decisions may be on their way. Then it asks a peer that has
 * decided more for the run of slots that it lacks. When a run has come, it asks for the next one;
 * when none comes, it asks another peer. A peer answers from memory, or has its host read the slots
 * from the journal.
 *
 * The grace period adapts, because heartbeats are faster than large messages on a slow link. If the
 * missing decisions arrive by themselves, it becomes twice the time that they took. It doubles when
 * a question brings nothing, and halves when a peer answers.
 */
#ifndef DECREE_PAXOS_CATCHUP_H
#define DECREE_PAXOS_CATCHUP_H

#include "log.h"
#include "outbox.h"

struct catchup {
    /* The last decided slot that each member has reported. */
    decree_slot decided[DECREE_MEMBERS_MAX];
    /* The first slot that each member has asked this node for, or 0. */
    decree_slot wanted[DECREE_MEMBERS_MAX];
    decree_slot wanted_last[DECREE_MEMBERS_MAX];
    /* For each member, whether it has asked for the same slots before. */
    bool wanted_again[DECREE_MEMBERS_MAX];
    /* The first slot that this node has asked a peer for and still awaits, or 0. */
    decree_slot asked;
    uint32_t turn;       /* index of the member asked last */
    decree_slot reached; /* the value of log.decided after its last change */
    uint64_t reached_ns; /* the time of that change */
    /* When this node began to lack a slot. It is valid while TIMER_CATCH_UP runs. */
    uint64_t waited_ns;
    /* How long this node waits for missing decisions before it asks for them. */
    uint64_t grace_ns;
    /* The core sends no requests for missing slots, because its caller fetches a snapshot or the
     * decisions for it. */
    bool is_guest;
    struct log *log;
};

/* Notes how far the sender has decided. The core calls this for every message. */
void catchup_note(struct catchup *catchup, const struct decree_message *message,
                  struct outbox *outbox);

/* Call this after every message, because log.decided may have advanced. `answered` means that
 * the message brought slots that this node had asked for. In that case the node asks for the
 * next slots, if the peer has more. */
void catchup_on_progress(struct catchup *catchup, bool answered, struct outbox *outbox);
void catchup_on_timer(struct catchup *catchup, struct outbox *outbox);

void catchup_on_catch_up(struct catchup *catchup, const struct decree_message *message,
                         struct outbox *outbox);

/* Reorders the arrays that are indexed by member, after a change of members. before[i] is the old
 * index of the member that gets index i, or DECREE_MEMBERS_MAX for a new member. */
void catchup_move(struct catchup *catchup, const uint32_t before[DECREE_MEMBERS_MAX]);

/* Returns true if the member has asked for the same slots before. */
bool catchup_is_again(const struct catchup *catchup, decree_node_id to,
                      const struct outbox *outbox);

/* Sends peers the decided slots that they have asked for. */
void catchup_flush(struct catchup *catchup, struct outbox *outbox);

#endif
