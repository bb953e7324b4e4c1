/* SPDX-License-Identifier: MIT */
/* numbers.h -- ensures that a node never reuses the number of a command, heartbeat or read, even
 * if it runs for years or starts on an old copy of its journal.
 *
 * Each incarnation has 2^32 numbers for heartbeat rounds and batches of reads, beginning at
 * incarnation * 2^32. A busy node uses them up in three days. Before that happens, it records
 * the next incarnation in its journal, and continues into the numbers of that incarnation. Its
 * commands still carry the incarnation with which it started. The next start takes an
 * incarnation above all recorded ones.
 *
 * A start on an old copy of the journal repeats an incarnation. To avoid repeating numbers too,
 * the engine lets sequences and rounds begin at random values. The node may then see a decided
 * command that has its own id, but cannot come from any start that its journal knows. Such a
 * forgotten start is called a twin. member/peers/rollback_check.h has the whole argument.
 */
#ifndef DECREE_PAXOS_NUMBERS_H
#define DECREE_PAXOS_NUMBERS_H

#include <decree/paxos.h>

#define NUMBERS_ROUND_BITS 32u

struct numbers {
    /* After the node starts, the numbering of its heartbeat rounds skips this many numbers; see
     * paxos_skip_numbers(). */
    uint64_t skipped_rounds;
    uint64_t recorded; /* the highest incarnation that has a record */
    /* The lsn of the record that stores the incarnation `recorded`. It becomes 0 when that record
     * is durable. */
    decree_lsn recorded_lsn;
    uint64_t round_end;   /* heartbeat rounds and read batches stay below this */
    uint64_t ballot_leap; /* The node's next ballot skips this many rounds. */
    bool holds_proposals, holds_reads;
};

/* ---- for the core ---- */

/* Returns the incarnation for this start. It is above all incarnations that the journal has
 * recorded, and above the incarnations in this node's own restored commands. These commands can
 * have higher incarnations if the journal is an old copy (paxos_twin()). */
uint64_t numbers_next_incarnation(const struct decree_paxos *paxos);

/* Sets the range of numbers that this start uses for heartbeats and reads. Call it after the BOOT
 * record was appended. */
void numbers_start(struct decree_paxos *paxos);

/* Records the next incarnation if the numbers for heartbeats and reads are about to run out. Each
 * decree_paxos_take() calls this. */
void numbers_extend(struct decree_paxos *paxos);

/* Returns false while the next heartbeat round or read batch must wait until a new incarnation is
 * durable. */
bool numbers_have_round(const struct decree_paxos *paxos);

/* ---- for the engine ---- */

/* Makes this start skip this many numbers for commands (`sequences`), and for heartbeats and reads
 * (`rounds`). Call it before START. `rounds` must be less than 2^32. */
void paxos_skip_numbers(struct decree_paxos *paxos, uint64_t sequences, uint64_t rounds);

/* Makes the round number of this node's next ballot higher by `rounds` than it has to be. */
void paxos_leap_ballot(struct decree_paxos *paxos, uint64_t rounds);

/* Pauses or resumes this node's commands. During the pause they are neither proposed nor sent to
 * the leader. */
void paxos_hold_proposals(struct decree_paxos *paxos, bool hold);

/* Pauses or resumes this node's reads. During the pause it sends out no batch of reads. */
void paxos_hold_reads(struct decree_paxos *paxos, bool hold);

/* Returns the highest incarnation that has a record in the journal. */
uint64_t paxos_last_incarnation(const struct decree_paxos *paxos);

/* Detects an old copy of the journal. A "twin" is a start of this node that its journal does not
 * know. Returns the highest incarnation of a twin in the slots that were delivered or loaded since
 * START, or 0. */
uint64_t paxos_twin(const struct decree_paxos *paxos);

/* Checks the bytes of decree_paxos_save(), before they are loaded, for commands from a start of
 * this node that its journal does not know. It is in save.c. */
void paxos_look_for_twin(struct decree_paxos *paxos, const uint8_t *data, size_t size);

/* Stores the caller's value in the journal. The value is carried by a BOOT record that repeats
 * the last incarnation, so the core ignores it at a restart. This may be called whenever
 * decree_paxos_step() may. Returns false if there is no room; the caller must then take the
 * effects first. */
bool paxos_append_memo(struct decree_paxos *paxos, struct decree_value *value);

#endif
