/* SPDX-License-Identifier: MIT */
/* register_acceptor.h -- the acceptor of the registers, as in "Paxos Made Simple": one instance for
 * each version of a key.
 *
 *     query    -> state                        reports a vote, promises nothing
 *     prepare  -> promise | refused
 *     accept   -> accepted | refused | decided
 *     decided                                  no answer
 *     compact  -> state                        drops versions below one that is chosen
 *
 * A prepare, an accept or a compact is answered only when its record is durable. The answer to a
 * query waits for the key's records too, because the proposer may count the vote in it. Nothing
 * waits for the record of a decision, which only saves a query after a restart.
 *
 * RUNS (run.h). An accept that depends on the version below is refused unless it has support. A
 * member's accept with the number 0 is for a version of a run other than the last, and gets no
 * answer. A decision that also names a run's first version holds for the whole run.
 *
 * COMPACTION. An acceptor that has dropped a version never promises, votes or reports a vote there
 * again. For that instance of Paxos, it is like an acceptor that has failed for good. Paxos
 * tolerates this, so no second value can be chosen there. An acceptor drops only versions below one
 * that it knows to be chosen, and from then on always reports that version or a later one. So a
 * proposer that asks for the latest version misses nothing.
 *
 * A proposer that is working on a dropped version is told that it is compacted. A reader of that
 * version then gives up, a reader of the latest version asks again, and a writer asks for a new
 * promise. If a compaction has no record, a restart undoes it: the versions come back with their
 * votes.
 */
#ifndef DECREE_REGISTER_ACCEPTOR_H
#define DECREE_REGISTER_ACCEPTOR_H

#include "cell.h"
#include "changes.h"
#include "register_outbox.h"
#include "register_record.h"

struct register_acceptor {
    struct register_outbox *outbox;
    struct changes *changes;
    uint64_t *losses; /* counts the versions that this node has found to be lost since its start */
    uint64_t keep_versions; /* how many versions of each key are kept; 0 keeps all */
    /* The beginning of the journal was deleted, so the first remaining records may refer to
     * deleted ones. Such records are ignored. Nothing is lost, because a later record repeats
     * the state that they changed. */
    bool was_cut;
    bool needs_repair; /* any of this node's records may be lost; see copy.c */
};

/* Returns a record about a cell's key, without mark and value. */
struct register_record register_record_of(const struct cell *cell, enum register_record_kind kind,
                                          uint64_t version, struct decree_ballot ballot);

/* Handles a query, prepare, accept, decision or compaction. It comes from a member, from this node,
 * or from a proposer outside the cluster (node 0). Errors: NOMEM, and then nothing has changed. */
[[nodiscard]] int register_acceptor_on_message(struct register_acceptor *acceptor,
                                               struct cell *cell,
                                               const struct decree_register_message *message);

/* Restores a record from the journal at a start, oldest first. Errors: NOMEM; CORRUPT if it
 * contradicts the records before. */
[[nodiscard]] int register_acceptor_restore(struct register_acceptor *acceptor, struct cell *cell,
                                            const struct register_record *record);

/* Takes in a record of another member's state (copy_stream.h), and appends records only for what
 * is new to this node. Errors: NOMEM; CORRUPT for a record that cannot occur in a copy. */
[[nodiscard]] int register_acceptor_adopt(struct register_acceptor *acceptor, struct cell *cell,
                                          const struct register_record *record);

/* Drops the versions below the higher of `first` and cell->first_wanted. Either limit is ignored if
 * it is above the highest version that is known to be chosen. The compaction is recorded in the
 * journal. The record also covers versions that were dropped earlier, without a record, because of
 * keep_versions. Errors: NOMEM. */
[[nodiscard]] int register_acceptor_compact(struct register_acceptor *acceptor, struct cell *cell,
                                            uint64_t first);

#endif
