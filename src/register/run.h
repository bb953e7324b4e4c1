/* SPDX-License-Identifier: MIT */
/* run.h -- defines a run: consecutive versions of a key that are proposed in one round and one ballot.
 *
 *     version    7      |   8    9    10   11
 *     place    chosen   |   0    1    2    3      a vote with a place above 0 FOLLOWS the version below
 *
 * Each version keeps its own instance of Paxos, with its own accept and its own record. The accepts
 * leave together, and only the last one asks for an answer. So a run costs one round trip and one sync.
 *
 * BYTES. The place is stored in bits 24 to 31 of the incarnation in the vote's mark, which are free
 * because an incarnation has 24 bits. So it needs no field of its own in messages, records and
 * copies. A place p > 0 at version v also states that version v - p - 1, the run's base, is chosen or
 * is 0. Marks that differ only in their place belong to the same proposal. Commit 55cb0f06 is the
 * first that writes places; all earlier marks have place 0.
 *
 * SUPPORT. Take a vote at version v in ballot b that follows the version below. It is "supported" at
 * an acceptor in either of two cases:
 *   - The acceptor knows that v - 1 is chosen in b or a lower ballot.
 *   - The acceptor has a vote at v - 1 in b, and that vote is supported or has place 0.
 * An acceptor gives and confirms only supported votes. Its records become durable in order, so after
 * a crash it still has the beginning of a run. But a damaged journal may have lost the support. So a
 * proposer counts such a vote only when ACCEPTED confirms it, and never when it is merely reported.
 * Hence:
 *
 *     (R) If a value that follows is chosen at v in b, then v - 1 is chosen in b or a lower ballot.
 *
 * Proof: either a member of the vote quorum knows that v - 1 is chosen in b or a lower ballot, or
 * all of them have voted at v - 1 in b.
 *
 * If a version is chosen in b or a lower ballot, any proposal for it in b has the chosen value. So
 * when the last version of a run is chosen by votes in the run's ballot, all the run's values are
 * chosen.
 *
 * COMPLETION. A prepare in ballot c may find a vote that follows, without knowing whether it is
 * chosen. The proposer then asks for promises for each version from the base to that vote, and keeps
 * the best vote of each, as always.
 *   - A vote that follows an empty version is an "orphan", and so is one that follows an orphan. No
 *     lower ballot can choose the version below, so by (R) none can choose the orphan. By the rule of
 *     Paxos, no other value can be chosen there in a lower ballot either. So its version counts as empty.
 *   - Any other vote is proposed in c as a new run, together with the votes that it follows. Going
 *     down, the new run ends at the first vote that has place 0, is at the base, or lies directly
 *     above a chosen or compacted version. That vote gets place 0, so it needs no support, and (R)
 *     claims nothing for it.
 *
 * A node proposes runs only after registers_allow_runs().
 */
#ifndef DECREE_REGISTER_RUN_H
#define DECREE_REGISTER_RUN_H

#include "round.h"

/* The keys and values that are proposed together have at most this size. */
#define RUN_BYTES_MAX (256u * 1024)

struct run_version {
    /* The best vote so far during a prepare, and the proposal during an accept. */
    struct round_vote vote;
    uint32_t answered; /* the members that have promised, as a set */
    bool compacted;    /* during the prepare, a member has reported the version as dropped */
};

struct run {
    uint64_t first; /* the version of versions[0] */
    uint32_t count;
    /* An accept proposes versions[begin] to versions[end - 1]. */
    uint32_t begin, end;
    struct run_version versions[];
};

/* Creates a run of `count` versions without votes. Returns NULL if memory runs out. */
struct run *run_new(uint64_t first, uint32_t count);
/* Creates a run without votes, for preparing the run that `vote` belongs to. It covers the
 * versions from that run's base, the chosen version below it, up to the vote's version. Returns
 * NULL if memory runs out. */
struct run *run_new_below(const struct round_vote *vote);
void run_free(struct run *run); /* NULL is fine */

/* Returns the run's entry for this version, or NULL if it has no such entry. `run` may be NULL. */
struct run_version *run_find(struct run *run, uint64_t version);

/* Keeps the better vote: one that is known to be chosen, else the one in the higher ballot. */
void run_merge_vote(struct run_version *version, const struct round_vote *vote);

/* Drops the orphans. These are votes that depend on an empty version below them, and so cannot
 * be chosen. Call this after a prepare. */
void run_drop_orphans(struct run *run);

/* Returns the first of the empty versions at the end of the run. The run's first version never
 * counts as empty. Call this after run_drop_orphans(), and only if the last version is empty. */
uint64_t run_empty_from(const struct run *run);

/* Selects the votes to propose in `ballot`, by setting run->begin and run->end. They are the
 * undecided vote at the index `last`, and the votes below it on which it depends; see COMPLETION
 * above. Call this after run_drop_orphans(). */
void run_select(struct run *run, uint32_t last, struct decree_ballot ballot);

#endif
