/* SPDX-License-Identifier: MIT */
/* numbers.h -- ensures that a node never reuses the number of a command, heartbeat or read, even if
 * it runs for years or starts on an old copy of its journal.
 *
 * Rounds of heartbeats and batches of reads count from incarnation * 2^32. A busy node needs 2^32 of them in
 * three days. So it records the next incarnation in time, and counts on into the range of that one. Its
 * commands keep their incarnation, and the next start takes one above both.
 *
 * An old copy of a journal repeats an incarnation. So the engine lets sequences and rounds begin at random
 * numbers. A decided command with this node's id that no start in its journal can have named is that of a
 * twin: a start that the journal has forgotten. member/peers/marks.h has the whole argument.
 */
#ifndef DECREE_PAXOS_NUMBERS_H
#define DECREE_PAXOS_NUMBERS_H

#include <decree/paxos.h>

#define NUMBERS_ROUND_BITS 32u

struct numbers {
    /* This start skips this many numbers of heartbeat rounds at the beginning of its range. */
    uint64_t skipped_rounds;
    uint64_t recorded; /* the highest incarnation that has a record */
    /* The lsn of the record for `recorded` until that is durable, and then 0. */
    decree_lsn recorded_lsn;
    uint64_t round_end;   /* heartbeat rounds and read batches stay below this */
    uint64_t ballot_leap; /* The node's next ballot skips this many rounds. */
    bool holds_proposals, holds_reads;
};

/* ---- for the core ---- */

/* Returns the incarnation for this start. It is above all incarnations in the journal, and above
 * any that restored commands show this node to have had (paxos_twin()). */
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

/* Makes this node's next ballot this many rounds higher than it has to be. */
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

/* Stores the caller's value in the journal, in a BOOT record that repeats the last incarnation. A
 * core ignores that value at a restart. Call it like decree_paxos_step(). Returns false if there is
 * no room until the effects are taken. */
bool paxos_append_memo(struct decree_paxos *paxos, struct decree_value *value);

#endif
