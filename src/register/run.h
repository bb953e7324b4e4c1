/* SPDX-License-Identifier: MIT */
/* run.h -- a run: consecutive versions of a key that are proposed in one round and one ballot.
 *
 *     version    7      |   8    9    10   11
 *     place    chosen   |   0    1    2    3      a vote with a place above 0 FOLLOWS the version below
 *
 * Each version keeps its own instance of Paxos, with its own accept and its own record. The accepts
 * leave together, and only the last one asks for an answer. So a run costs one round trip and one sync.
 *
 * BYTES. The place is bits 24 to 31 of the incarnation in the vote's mark; an incarnation has 24 bits.
 * So it reaches every message, record and copy that has the mark. A place p > 0 at version v also states
 * that version v - p - 1, the base, is chosen or is 0. The place is no part of a proposal's identity.
 * Commit 55cb0f06 is the first that writes places; all earlier marks have place 0.
 *
 * SUPPORT. A vote that follows, at v in ballot b, is supported at an acceptor that knows v - 1 to be
 * chosen in b or a lower ballot, or that has a vote at v - 1 in b which is supported or does not follow.
 * An acceptor gives and confirms only supported votes. A proposer counts such votes only when they are
 * confirmed by ACCEPTED, never from a report, because a damaged journal may have lost the support.
 * Records become durable in order, so a crash leaves the beginning of a run. Hence:
 *
 *     (R) If a value that follows is chosen at v in b, then v - 1 is chosen in b or a lower ballot.
 *
 * Either a member of the vote quorum knows that, or all of them have voted at v - 1 in b. Every proposal
 * in b at a version that is chosen in b or a lower ballot has the chosen value. So when the last version
 * of a run is chosen by votes in the run's ballot, all its values are chosen.
 *
 * COMPLETION. A prepare in ballot c may find a vote that follows and is in doubt. It then asks for
 * promises for each version from the base to that vote, and keeps the best vote of each, as always.
 *   - A vote that follows an empty version is an orphan, and so is one that follows an orphan. No
 *     lower ballot can choose the version below, so by (R) none can choose the orphan. By the rule of
 *     Paxos, no other value can be chosen there in a lower ballot either. So its version counts as empty.
 *   - Any other vote is proposed in c, together with those that it follows, as a run. That run begins
 *     with a vote that does not follow, at the base, or above a version that is chosen or compacted.
 *     Its first vote gets place 0, so that it needs no support, and (R) claims nothing for it.
 *
 * Members of releases without runs neither check support nor complete runs. So a node proposes runs only
 * when all members know them; see registers_allow_runs().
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
/* Returns a run without votes, from the chosen version below the vote's run up to the vote's
 * version. Returns NULL if memory runs out. */
struct run *run_new_below(const struct round_vote *vote);
void run_free(struct run *run); /* NULL is fine */

/* Returns the run's entry for this version, or NULL if it has no such entry. `run` may be NULL. */
struct run_version *run_find(struct run *run, uint64_t version);

/* Keeps the better vote: one that is known to be chosen, else the one in the higher ballot. */
void run_merge_vote(struct run_version *version, const struct round_vote *vote);

/* Drops the votes that depend on an empty version, which cannot be chosen. Call it after a
 * prepare. */
void run_drop_orphans(struct run *run);

/* Returns the lowest version from which on all versions are empty, but never the run's first
 * version. Call it after run_drop_orphans(), if the last version is empty. */
uint64_t run_empty_from(const struct run *run);

/* Selects the undecided vote at the index `last`, and the votes that it follows, to be proposed in
 * this ballot. Call it after run_drop_orphans(). */
void run_select(struct run *run, uint32_t last, struct decree_ballot ballot);

#endif
