/* SPDX-License-Identifier: MIT */
/* synod_journal.h -- stores the state of a synod durably, in the journal of a log with one slot.
 *
 *     synod  -- record: promise, vote, value -->  synod_journal  -- records -->  journal port
 *     synod  <-- version that is durable --                      <-- lsn --
 *
 * A synod uses the journal instead of a small file of its own, because it needs the same from the
 * disk as a log does. The journal writes and syncs on its own thread, tells a torn write from
 * damage, and waits out a full disk. It also locks its directory, and records its owner's name.
 *
 * A synod's record holds its whole state. Only the part that has changed is written, as these
 * journal records:
 *
 *     PROMISE  ballot                      the node has promised this ballot
 *     ACCEPT   ballot, slot 1, value       the node has voted, which also promises the ballot
 *     DECIDE   slot 1, value               the value is chosen; promises and votes no longer matter
 *
 * While a write is under way, only the newest of the later records is kept, because it includes the
 * others. So if the disk hangs, only one record waits, however many ballots come meanwhile.
 */
#ifndef DECREE_NODE_SYNOD_JOURNAL_H
#define DECREE_NODE_SYNOD_JOURNAL_H

#include <decree/synod.h>

#include "journal.h"

struct synod_journal {
    struct journal *port;
    struct decree_synod_record written; /* the last state that was passed to the port */
    /* the next state to write; its version is 0 if there is none */
    struct decree_synod_record waiting;
    decree_lsn written_lsn, persisted_lsn;
};

void synod_journal_init(struct synod_journal *journal);

/* Releases the references to values. The port belongs to the owner, and stays open. */
void synod_journal_release(struct synod_journal *journal);

/* Applies one record of the journal to the restored state. Pass the oldest record first. Returns
 * CORRUPT if a synod cannot have written the record. */
[[nodiscard]] int synod_journal_restore(struct synod_journal *journal,
                                        const struct decree_record *record);

/* Returns the state that the restored records add up to, or NULL if there was no record. The result
 * is borrowed. */
const struct decree_synod_record *synod_journal_restored(const struct synod_journal *journal);

/* Ends the restore. From now on, records are written to `port`, whose last record has the number
 * last_lsn. */
void synod_journal_start(struct synod_journal *journal, struct journal *port, decree_lsn last_lsn);

/* Writes the synod's state. If an earlier write is under way, the new state waits until that write
 * is durable. */
void synod_journal_keep(struct synod_journal *journal, const struct decree_synod_record *record);

/* Call this when the port reports that all records up to lsn are durable. Returns the version of
 * the synod's state that has become durable, or 0 if the write is not complete yet. */
uint64_t synod_journal_persisted(struct synod_journal *journal, decree_lsn lsn);

#endif
