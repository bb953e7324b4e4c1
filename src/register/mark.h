/* SPDX-License-Identifier: MIT */
/* mark.h -- defines the mark that each vote of a register carries. A mark identifies the vote's
 * proposal, and gives the vote's place in a run (run.h) and its kind.
 *
 * BYTES. The kind is stored in bits 61 to 63 of the mark's sequence, so it needs no field of its
 * own in messages, records and copies. Votes of the kinds after MARK_NAMED have an empty value.
 * Commit aa5aff4a is the first that writes kinds.
 *
 * BLANKS. A blank is a vote for no value; its kind is MARK_SEAL or MARK_SKIP. A proposer may
 * send a blank wherever it is free to send any value. That is so when its prepare has shown that
 * no lower ballot can choose a value for the version. The blank records this fact for later
 * proposers. So if the highest vote that a proposer finds is a blank, it may safely treat the
 * version as empty.
 *
 * A blank is never decided, and a set of that version replaces it. Once a vote quorum has a
 * blank, every later prepare of that version finds it or a higher vote. So no value from a lower
 * ballot is proposed there again. A question for the latest version ignores blanks.
 */
#ifndef DECREE_REGISTER_MARK_H
#define DECREE_REGISTER_MARK_H

#include <decree/register.h>

#define INCARNATION_BITS 24u
#define RUN_VERSIONS_MAX 256u /* The place of a version in its run must fit into 8 bits. */

#define MARK_KIND_SHIFT 61u

enum mark_kind {
    MARK_VALUE = 0,
    MARK_NAMED, /* a value whose version was given by a client */
    /* The key is deleted, with all lower versions; see DELETION in round.h. */
    MARK_DELETION,
    MARK_LOSS, /* the chosen value is damaged at all members; see LOSS in copy.c */
    /* A placeholder vote without a value. It keeps an append's failed proposal from being chosen at
     * this version later; see HOLES in append.c. */
    MARK_SEAL,
    /* A placeholder vote without a value, at the first version that a set with an explicit version
     * jumps over; see set_version.c. */
    MARK_SKIP
};

static inline bool mark_is(struct decree_register_mark mark, enum mark_kind kind)
{
    return mark.sequence >> MARK_KIND_SHIFT == (uint64_t)kind;
}

static inline bool mark_is_blank(struct decree_register_mark mark)
{
    return mark_is(mark, MARK_SEAL) || mark_is(mark, MARK_SKIP);
}

static inline bool mark_has_value(struct decree_register_mark mark)
{
    return mark_is(mark, MARK_VALUE) || mark_is(mark, MARK_NAMED);
}

/* Returns true for a value whose version was given explicitly by a client. Such a set may have
 * jumped over versions. Proposers outside the cluster always give the version. */
static inline bool mark_is_named(struct decree_register_mark mark)
{
    return mark_is(mark, MARK_NAMED) || (mark_is(mark, MARK_VALUE) && mark.node == 0);
}

static inline struct decree_register_mark mark_of_kind(struct decree_register_mark mark,
                                                       enum mark_kind kind)
{
    mark.sequence %= UINT64_C(1) << MARK_KIND_SHIFT;
    mark.sequence |= (uint64_t)kind << MARK_KIND_SHIFT;
    return mark;
}

static inline uint32_t mark_place(struct decree_register_mark mark)
{
    return (uint32_t)(mark.incarnation >> INCARNATION_BITS) % RUN_VERSIONS_MAX;
}

static inline bool mark_follows(struct decree_register_mark mark)
{
    return mark_place(mark) > 0;
}

static inline struct decree_register_mark mark_at_place(struct decree_register_mark mark,
                                                        uint32_t place)
{
    mark.incarnation ^= (uint64_t)(mark_place(mark) ^ place) << INCARNATION_BITS;
    return mark;
}

#endif
