/* SPDX-License-Identifier: MIT */
/* register_record.h -- the journal records of registers, byte by byte.
 *
 *     1 byte   kind
 *     then     1 boot      incarnation
 *              2 promise   key, version, ballot; version 0: for every version
 *              3 vote      key, version, ballot, mark, value; promises the ballot for every version
 *              4 late vote the same, but promises the ballot for this version alone
 *              5 decided   key, version, ballot: the value voted for in that ballot is chosen
 *              6 learned   key, version, ballot, mark, value: chosen, without a vote of this node
 *              7 compact   key, version: the versions below it are dropped
 *              8 fence     era: members' requests of lower eras are ignored
 *              9 salvage   no fields: later records may refer to those of a damaged journal
 *
 * Numbers are varints: 7 bits a byte, lowest first, with the high bit set if more follow. A key is
 * its size and its bytes. A ballot is a round and a node. A mark is a node, an incarnation and a
 * sequence; the incarnation also holds the place in a run (run.h). A value takes the rest of the
 * record.
 *
 * A record that contradicts earlier ones counts as damage, even if the journal's checksum is right.
 */
#ifndef DECREE_REGISTER_RECORD_H
#define DECREE_REGISTER_RECORD_H

#include <decree/register.h>

enum register_record_kind {
    REGISTER_BOOT = 1,
    REGISTER_PROMISE,
    REGISTER_VOTE,
    REGISTER_LATE_VOTE,
    REGISTER_DECIDED,
    REGISTER_LEARNED,
    REGISTER_COMPACT,
    REGISTER_FENCE,
    REGISTER_SALVAGE
};

struct register_record { /* fields that the kind does not have are zero */
    enum register_record_kind kind;
    uint64_t incarnation, era;
    struct decree_register_key key;
    uint64_t version;
    struct decree_ballot ballot;
    struct decree_register_mark mark;
    const uint8_t *value;
    uint32_t value_size;
};

bool register_record_has_key(enum register_record_kind kind);

/* Returns the record's bytes, or NULL if memory runs out. */
struct decree_value *register_record_encode(const struct register_record *record);

/* Decodes a record. Returns false if the bytes are invalid. The record's key and value point into
 * the bytes. */
bool register_record_decode(const struct decree_value *bytes, struct register_record *ret_record);

#endif
