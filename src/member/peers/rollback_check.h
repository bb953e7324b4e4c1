/* SPDX-License-Identifier: MIT */
/* rollback_check.h -- detects a member that runs on an old copy of its data directory, and keeps it from
 * giving wrong answers until then.
 *
 * A member cannot know by itself that its directory is a copy. The member's starts that the copy does
 * not know of are called its twins. A witness is a member that has worked with a twin.
 *
 * WITNESSES. Greetings and votes carry a position, which says how far their sender's journal has come
 * (start_history.h). Each member keeps the latest position of every peer in its journal, and sends it back in its
 * greetings to that peer. The peer compares the position with its history of starts. If the history of starts lacks the position,
 * the peer ends as OUTDATED, and its next start repairs it.
 *
 * Two members exchange nothing but greetings before that comparison, so a copy never works with a
 * witness. A witness records positions only from a start that has passed the comparison, so the copy cannot
 * overwrite the evidence.
 *
 * WAITING FOR THE PEERS. The first peer to answer may have been away, and so be no witness.
 * So after a start, a node takes no part until all peers have answered, or until half an election timeout
 * has passed since the first answer. When all have answered, the start is confirmed: no member knows a twin
 * of it.
 *
 * A node can answer some requests without any peer: those of outside proposers, and all requests if it is a
 * quorum by itself. These answers wait in the same way. If no peer answers, they wait for half an election
 * timeout from the start.
 *
 * UNTIL IT IS CONFIRMED, a start assumes that it has twins:
 *
 *     proposals  It proposes nothing until a linearizable read has brought it all decided commands. If one
 *                of them is from a twin, that exposes the copy (paxos/numbers.h). This also keeps it from
 *                reusing the names of a twin's broadcasts.
 *     ballots    Its first attempt to lead skips a random number of rounds. The ballots of its side core
 *                end with random bits instead of the incarnation.
 *
 * Commands, rounds and requests of a twin may still be under way. So every start begins its sequences and
 * rounds at random numbers. The chance that a twin's command is mistaken for an open one of this start is
 * then 2^-36. Otherwise that command exposes the copy before the machine applies it.
 *
 * WHAT NO PROTOCOL CAN DETECT. If no witness answers, the copy and the members that were away look exactly
 * like a cluster whose other members have failed. If they are a quorum, they continue without the writes that
 * only the twin and the witnesses had. The same happens with a copy from a time when the member had no peers,
 * until a member that was added later greets it. A witness that crashes forgets the positions of its last
 * 80 ms or so.
 *
 * BYTES, as commit 56c9e1cc first writes them. The history of starts and the peers' positions are each stored as a "memo".
 * That is the value of a BOOT record, which earlier releases ignore. A later memo replaces an earlier one of
 * its kind. Each start and each checkpoint appends both kinds.
 *
 *     1, the history of starts
 *     2, then for each peer: its id as a varint, its position, and the varint 1. Releases up to 0.4.0 write 0 for a peer before 0.3.0
 *
 * Votes carry a short form of the position, the stamp of messages.h.
 */
#ifndef DECREE_MEMBER_ROLLBACK_CHECK_H
#define DECREE_MEMBER_ROLLBACK_CHECK_H

#include "log_core.h"
#include "side_core.h"
#include "start_history.h"

/* The id of the linearizable read that must complete before the first proposal of a start. */
#define ROLLBACK_CHECK_READ UINT64_MAX

enum memo_kind { MEMO_START_HISTORY = 1, MEMO_PEERS, MEMO_DIGEST /* see replay_check.h */ };

struct peer_position {
    decree_node_id id; /* 0: the place is free */
    struct journal_position position;
};

struct rollback_check {
    const struct view *view;
    struct effects *out;
    struct log_core *log;
    struct side_core *side;

    /* rollback_check_turn() has nothing to do before this time, unless is_waiting is set. */
    uint64_t wake_ns;
    uint64_t latest_ns; /* rollback_check_turn() must run by this time. It is not before wake_ns. */
    bool is_waiting;    /* rollback_check_turn() waits for the journal, or for room in the core. */
    struct start_history history;
    struct peer_position peers[ROSTER_SEATS]; /* indexed by seat */
    /* Used while the journal is restored. It is true if the latest start so far has written a
     * record with `history`. */
    bool has_history;
    /* These say that `history` or `peers` must be written to the journal. */
    bool history_due, peers_due;
    /* The array `peers` is not written to the journal again before this time. */
    uint64_t peers_at_ns;
    decree_lsn peers_lsn; /* the core's lsn of the last record with `peers` */
    bool is_listed;       /* `history` includes the present start. */
    /* The lsn, in the Paxos core's numbering, of the record that adds the present start to
     * `history`. It is 0 until that record is appended. */
    decree_lsn listed_lsn;
    /* The record at listed_lsn is durable, so this node may tell its peers how far its journal has
     * come. */
    bool gives_positions;
    /* After a start, the node waits until this time for the remaining peers to answer its greeting.
     * It is 0 while no peer has answered. */
    uint64_t wait_ends_ns;
    bool has_heard, is_confirmed;
    /* The node may give answers that need no peer, because it no longer waits for its peers to
     * check its data directory. */
    bool answers;
    bool read_due;
};

/* ---- the start ---- */

/* Restores a BOOT record. is_salvaged means that it comes from a damaged journal, in which later
 * records may be missing. */
void rollback_check_restore(struct rollback_check *check, const struct decree_record *record,
                            bool is_salvaged);

/* Call rollback_check_prepare() after the last record is restored; `lsn` is that record's number in
 * the journal. Call rollback_check_start() after the cores have started. */
void rollback_check_prepare(struct rollback_check *check, const struct engine_numbers *numbers,
                            decree_lsn lsn);
void rollback_check_start(struct rollback_check *check, const struct engine_numbers *numbers);

/* Appends this node's list of starts, and how far each peer's journal has come, to the journal
 * again, so that the older journal can be deleted. Returns false if there is no room. */
bool rollback_check_rewrite(struct rollback_check *check);

/* ---- this node's positions ---- */

/* Returns this node's position, which says how far its journal has come.
 *
 * The position counts only records for which a sync was requested. So recording a peer's position
 * does not advance this node's own. Otherwise two members would record each other's new positions
 * for ever.
 */
static inline struct journal_position rollback_check_position(const struct rollback_check *check)
{
    const struct view *view = check->view;

    return (struct journal_position){view->run, check->gives_positions ? view->incarnation : 0,
                                     view->persisted < view->awaited ? view->persisted
                                                                     : view->awaited};
}

static inline struct stamp rollback_check_stamp(const struct rollback_check *check)
{
    return stamp_of_position(rollback_check_position(check));
}

/* `seen` is the latest point in this node's journal that the peer `witness` remembers. If the
 * journal lacks that point, the data directory is an old copy. The function then ends the node, and
 * returns false. */
bool rollback_check_compare(struct rollback_check *check, decree_node_id witness,
                            struct journal_position seen);

/* ---- the positions of peers ---- */

/* Returns how far the peer's journal is known to have come, in any of its starts, or all zeros. */
struct peer_position rollback_check_of_peer(const struct rollback_check *check, decree_node_id id);

/* These record how far a peer's journal has come, unless a later state of it is known. */
void rollback_check_witness(struct rollback_check *check, struct peer_position seen);
void rollback_check_on_stamp(struct rollback_check *check, decree_node_id id, struct stamp stamp);

/* ---- turns ---- */

/* Notes whether any peer has answered this node's greetings since its start, and whether all
 * have. */
void rollback_check_hear(struct rollback_check *check, bool any, bool all);

/* Call this when the linearizable read with the id ROLLBACK_CHECK_READ is complete. It precedes the
 * node's first proposal. */
void rollback_check_on_read(struct rollback_check *check);

void rollback_check_turn(struct rollback_check *check);

#endif
