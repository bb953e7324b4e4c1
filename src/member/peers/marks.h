/* SPDX-License-Identifier: MIT */
/* marks.h -- detects a member that runs on an old copy of its data directory, and keeps it from
 * giving wrong answers until then.
 *
 * A member cannot know by itself that its directory is a copy. The starts that such a copy has
 * forgotten are called its twins, and a witness is a member that has worked with a twin.
 *
 * WITNESSES. Greetings and votes carry a mark, which says how far their sender's journal has come
 * (lineage.h). Each member keeps the latest mark of every peer in its journal, and repeats it in
 * its greetings. A member whose lineage lacks the mark ends as OUTDATED, and its next start repairs
 * it. Two members exchange nothing but greetings before that comparison, so a copy never works with
 * a witness. A witness takes marks only from a start that has passed the comparison, so the copy
 * cannot replace the evidence.
 *
 * THE HEARING. A member that was away is no witness, and may answer first. So a start takes no part until all
 * peers have answered, or for half an election timeout after the first answer. When all have answered, the
 * start is confirmed: it has no twin that any member knows. Some answers need no peer: those to outside proposers,
 * and all of a node that is a quorum by itself. They wait likewise, or as long from the start if no peer answers.
 *
 * UNTIL IT IS CONFIRMED, a start assumes that it has twins:
 *
 *     names      It proposes nothing until a linearizable read has brought it all decided commands. One of a
 *                twin among them exposes it (paxos/numbers.h). That also protects the names of broadcasts.
 *     ballots    Its first scout leaps by a random number of rounds. The ballots of its registers end with
 *                random bits instead of the incarnation.
 *
 * Commands, rounds and requests of a twin may still be under way. So the sequences and rounds of every start
 * begin at random numbers. A command of a twin is then taken for an open one of this start with a chance of
 * 2^-36, and otherwise exposes the copy before the machine applies it.
 *
 * BEYOND ANY PROTOCOL. If no witness answers, a copy and the members that were away look exactly like a cluster
 * whose other members have failed. If they are a quorum, they continue without the writes that only the twin and
 * the witnesses had. So does a copy from a time when the member had no peers, until a later member greets it.
 * A witness that crashes forgets the marks of its last milliseconds.
 *
 * BYTES, as commit 56c9e1cc first writes them. A memo is the value of a BOOT record, which earlier releases ignore.
 * A later memo replaces an earlier one of its kind. Each start and each checkpoint appends both kinds.
 *
 *     1, the lineage
 *     2, then for each peer: its id as a varint, its mark, and the varint 1 if it runs 0.3.0 or later, else 0
 *
 * Votes carry a short form of the mark, the stamp of messages.h.
 */
#ifndef DECREE_MEMBER_MARKS_H
#define DECREE_MEMBER_MARKS_H

#include "lineage.h"
#include "log_core.h"
#include "register_core.h"

/* The id of the linearizable read that must complete before the first proposal of a start. */
#define MARKS_READ UINT64_MAX

struct peer_mark {
    decree_node_id id; /* 0: the place is free */
    struct greeting_mark mark;
    bool has_release_3; /* The peer ran release 0.3.0 or later in the start that this mark names. */
};

struct marks {
    const struct view *view;
    struct effects *out;
    struct log_core *log;
    struct register_core *registers;

    /* marks_turn() has nothing to do before this time, unless is_waiting is set. */
    uint64_t wake_ns;
    bool is_waiting; /* marks_turn() waits for the journal, or for room in the core. */
    struct lineage lineage;
    struct peer_mark peers[ROSTER_SEATS]; /* indexed by seat */
    /* While the journal is restored, this says that a record with `lineage` has followed that of
     * the last start. */
    bool has_lineage;
    /* These say that `lineage` or `peers` must be written to the journal. */
    bool lineage_due, peers_due;
    /* `peers` is not written to the journal again before this time. */
    uint64_t peers_at_ns;
    decree_lsn peers_lsn; /* the core's lsn of the last record with `peers` */
    bool is_listed;       /* `lineage` includes the present start. */
    /* The core's lsn of the record that adds the present start to the lineage. It is 0 until that
     * record is appended. */
    decree_lsn listed_lsn;
    /* The record at listed_lsn is durable, so this node may tell its peers how far its journal has
     * come. */
    bool gives_marks;
    /* After a start, the node waits until this time for the remaining peers to answer its greeting.
     * It is 0 while no peer has answered. */
    uint64_t hearing_ends_ns;
    bool has_heard, is_confirmed;
    /* The node may give answers that need no peer, because it no longer waits for its peers to
     * check its data directory. */
    bool answers;
    bool read_due;
};

/* ---- the start ---- */

/* Restores a BOOT record. is_salvaged means that it comes from a damaged journal, in which later
 * records may be missing. */
void marks_restore(struct marks *marks, const struct decree_record *record, bool is_salvaged);

/* Call marks_prepare() after the last record is restored; `lsn` is that record's number in the
 * journal. Call marks_start() after the cores have started. */
void marks_prepare(struct marks *marks, const struct engine_numbers *numbers, decree_lsn lsn);
void marks_start(struct marks *marks, const struct engine_numbers *numbers);

/* Appends this node's list of starts and the peers' marks again, so that the older journal can be
 * deleted. Returns false if there is no room. */
bool marks_rewrite(struct marks *marks);

/* ---- this node's marks ---- */

/* Returns this node's mark, which says how far its journal has come. It leaves out records that
 * nobody waits for. Otherwise two members would record each other's new marks for ever. */
static inline struct greeting_mark marks_own(const struct marks *marks)
{
    const struct view *view = marks->view;

    return (struct greeting_mark){view->run, marks->gives_marks ? view->incarnation : 0,
                                  view->persisted < view->awaited ? view->persisted
                                                                  : view->awaited};
}

static inline struct stamp marks_stamp(const struct marks *marks)
{
    return (struct stamp){marks_own(marks).lsn, marks->view->run & STAMP_RUN_MASK};
}

/* Compares this node's journal with how far a peer has seen it come. Returns false, and ends the
 * node, if the data directory lacks that state, and so is an old copy. */
bool marks_compare(struct marks *marks, decree_node_id witness, struct greeting_mark seen);

/* ---- the marks of peers ---- */

/* Returns how far the peer's journal is known to have come, in any of its starts, or all zeros. */
struct peer_mark marks_of_peer(const struct marks *marks, decree_node_id id);

/* These record how far a peer's journal has come, unless a later state of it is known. */
void marks_witness(struct marks *marks, struct peer_mark seen);
void marks_on_stamp(struct marks *marks, decree_node_id id, struct stamp stamp);

/* ---- turns ---- */

/* Notes whether any peer has answered this node's greetings since its start, and whether all
 * have. */
void marks_hear(struct marks *marks, bool any, bool all);

/* Call this when the linearizable read with the id MARKS_READ is complete. It precedes the node's
 * first proposal. */
void marks_on_read(struct marks *marks);

void marks_turn(struct marks *marks);

#endif
