/* SPDX-License-Identifier: MIT */
/* register_numbers.h -- ensures that the registers use no number and no ballot twice;
 * paxos/numbers.h does the same for the log.
 *
 * Each incarnation has 2^40 numbers for requests, beginning at incarnation * 2^40. They last for
 * months. Long before they run out, the core records the next incarnation, and later continues
 * into the numbers of that one. Its marks and ballots still carry the incarnation with which it
 * started.
 *
 * The low 24 bits of a ballot's round must differ between the starts of a node. Normally they
 * are the incarnation. But a start on an old copy of the journal repeats an incarnation. So
 * while the engine cannot rule out such a copy, the 24 bits are a 1, then 16 random bits, then
 * the low 7 bits of the incarnation.
 *
 * If members compete for a key all the time, its rounds reach 2^62 after some years. From there
 * on, a round includes only the low 16 of these 24 bits. Rounds then grow more slowly, and the
 * remaining ones last for more than a century.
 */
#ifndef DECREE_REGISTER_NUMBERS_H
#define DECREE_REGISTER_NUMBERS_H

#include <decree/register.h>

/* ---- for the core ---- */

/* Each incarnation of a node has its own range of request numbers. If the present range nears its
 * end, this writes the next incarnation to the journal. Call it at the end of a step. */
void registers_extend_numbers(struct decree_registers *registers);

/* Returns a round above the given one, for a new ballot of this start. */
uint64_t registers_next_round(const struct decree_registers *registers, uint64_t above);

/* ---- for the engine ---- */

/* Makes this start skip this many sequence numbers of marks (mark.h), and this many numbers of
 * requests. Call it before START. `requests` must be less than 2^40. */
void registers_skip_numbers(struct decree_registers *registers, uint64_t sequences,
                            uint64_t requests);

/* Makes new ballots carry the 16 random bits of `mask`, so that a start on an old copy of the
 * journal is unlikely to repeat a ballot. With 0, they carry the incarnation again. May be called
 * at any time. */
void registers_mask_ballots(struct decree_registers *registers, uint64_t mask);

/* Returns the highest incarnation that has a record. */
uint64_t registers_incarnation(const struct decree_registers *registers);

#endif
